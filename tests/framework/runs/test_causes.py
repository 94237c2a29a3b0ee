"""Causes reported in addition to upstream's message: guards, terminating pods and exhausted counters."""

import pytest
from support.builders.core import budget, cluster, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on

from kubestow.diagnosis.trace import explain

GATES = "DRAPartitionableDevices=true"
PREEMPTOR = pod("p").req(cpu="2").priority(10)
TWO_CPU_NODE = node("n", cpu="2")
HALF = {"cards": {"memory": "20"}}
WHOLE = {"cards": {"memory": "40"}}


def low_priority_pod(name):
    return pod(name).req(cpu="2").label(app="low").on("n")


def node_with_card(*claims):
    return [
        node("n"),
        device_class("gpu"),
        slice_on(
            "n",
            gpu("whole", takes=WHOLE, model="whole"),
            gpu("half", takes=HALF, model="half"),
            counters={"cards": {"memory": "40"}},
        ),
        *claims,
    ]


HALF_IN_USE = [
    claim("held", has=[("r", "n", "half")], at="n", users=["w"]),
    pod_with_claims("w", "held").on("n"),
]
WHOLE_CARD_SELECTOR = 'device.attributes["gpu.example.com"].model == "whole"'


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(
            [TWO_CPU_NODE, low_priority_pod("v").guard(1000), budget("k", allowed=0, app="low"), PREEMPTOR],
            [
                "lower-priority pods on n are guarded: only priority 1000 or higher may "
                "evict them in violation of their budgets"
            ],
            id="blocking guard is named",
        ),
        pytest.param(
            [TWO_CPU_NODE, low_priority_pod("v").guard(1000), budget("k", allowed=1, app="low"), PREEMPTOR],
            [],
            id="guard with remaining allowance is not named",
        ),
        pytest.param(
            [TWO_CPU_NODE, low_priority_pod("v").priority(10).terminating(), PREEMPTOR],
            ["n fits it once default/v, which is being deleted, is gone"],
            id="blocking terminating pod is named",
        ),
        pytest.param(
            [
                TWO_CPU_NODE,
                low_priority_pod("v").priority(10).terminating(),
                low_priority_pod("w").priority(10),
                PREEMPTOR,
            ],
            [],
            id="terminating pod is not named if another pod also blocks",
        ),
        pytest.param(
            [node("n"), low_priority_pod("v").priority(10).terminating(), PREEMPTOR],
            [],
            id="pod that fits has no cause",
        ),
        pytest.param(
            [
                *node_with_card(claim("c", request("r", WHOLE_CARD_SELECTOR)), *HALF_IN_USE),
                pod_with_claims("p", "c"),
            ],
            ["counter memory of cards has 20 of 40 left: too little"],
            id="exhausted device counter is named",
        ),
    ],
)
def test_explain_reports_cause_of_rejection(objects, expected):
    assert [cause["text"] for cause in explain(cluster(*objects, gates=GATES), "p")["causes"]] == expected
