"""Preemption for a group, as in kube-scheduler 1.37.

The *proposal* variant follows KEP-5732 as first proposed. It is the default of the 1.34 rounds used here
(`configuration=None`); `RULES_OF_1_37` selects the variant of kube-scheduler 1.37 instead.
"""

import pytest
from support.builders.core import budget, group, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, slice_on
from support.runners.groups import RULES_OF_1_37, GroupRound

from kubestow.framework.workload.preemption import NO_PLUGIN

TWO_NODES = [node("a", cpu="2"), node("b", cpu="2")]
GANG = group("g", gang=2)


def member(name="p", *, priority=10):
    return pod(name).member("g").req(cpu="2").priority(priority)


def running_pod(name, on, *, priority=0, cpu="2"):
    return pod(name).req(cpu=cpu).priority(priority).on(on)


LOW_PODS = (running_pod("v", "a"), running_pod("w", "b"))
DEVICES = [device_class(), slice_on("a", gpu("g0"), gpu("g1")), claim("c0"), claim("c1")]
PAIR = member().times(2)


@pytest.mark.parametrize(
    "objects, steps",
    [
        pytest.param(
            [TWO_NODES, GANG, PAIR, *LOW_PODS],
            ["mark v", "mark w", "leave v", "leave w", "bind p-0 a", "bind p-1 b"],
            id="both nodes are cleared, then both members bind",
        ),
        pytest.param(
            [TWO_NODES, GANG, PAIR, LOW_PODS[0]],
            ["mark v", "leave v", "bind p-0 a", "bind p-1 b"],
            id="member that fits waits for the other's victim",
        ),
        pytest.param(
            [TWO_NODES, GANG, PAIR, LOW_PODS[0], running_pod("peer", "b", priority=10)],
            [],
            id="no eviction for half a gang",
        ),
        pytest.param(
            [TWO_NODES, GANG, PAIR, LOW_PODS[0], member("q").times(2)],
            ["mark v", "leave v", "bind p-0 a", "bind p-1 b"],
            id="the two that fit are enough",
        ),
        pytest.param([TWO_NODES, GANG, PAIR.never(), *LOW_PODS], [], id="members that do not preempt"),
        pytest.param(
            [
                node("a"),
                GANG,
                *DEVICES,
                claim("held", has=[("r", "a", "g0")], at="a", users=["v"]),
                pod_with_claims("p-0", "c0").member("g").priority(10),
                pod_with_claims("p-1", "c1").member("g").priority(10),
                pod_with_claims("v", "held").on("a"),
            ],
            [],
            id="no victim frees a device",
        ),
        pytest.param(
            [TWO_NODES, GANG, member("p"), member("q", priority=0), *LOW_PODS],
            [],
            id="a member of no higher priority",
        ),
        pytest.param(
            [
                node("a", cpu="4"),
                GANG,
                PAIR,
                running_pod("x", "a", cpu="1"),
                running_pod("y", "a", cpu="2"),
                running_pod("z", "a", cpu="1"),
            ],
            ["mark x", "mark y", "mark z", "leave x", "leave y", "leave z", "bind p-0 a", "bind p-1 a"],
            id="all pods of a node are evicted",
        ),
        pytest.param(
            [
                node("a", cpu="3"),
                group("g", gang=1),
                member(),
                running_pod("x", "a", cpu="1"),
                running_pod("y", "a", cpu="2"),
            ],
            ["mark y", "leave y", "bind p a"],
            id="pods that still fit are reprieved in order",
        ),
        pytest.param(
            [
                node("a", cpu="3"),
                group("g", gang=1),
                member(),
                running_pod("x", "a", cpu="1"),
                running_pod("y", "a", cpu="2", priority=1),
            ],
            ["mark y", "leave y", "bind p a"],
            id="higher-priority pod is reprieved first but no longer fits",
        ),
        pytest.param(
            [
                TWO_NODES,
                GANG,
                PAIR,
                running_pod("v", "a").label(app="v"),
                running_pod("w", "b"),
                budget("keep", app="v", allowed=0),
            ],
            ["mark v", "mark w", "leave v", "leave w", "bind p-0 a", "bind p-1 b"],
            id="PDB does not prevent preemption",
        ),
        pytest.param(
            [
                TWO_NODES,
                GANG,
                PAIR,
                running_pod("v", "a").label(app="v").guard(99),
                running_pod("w", "b"),
                budget("keep", app="v", allowed=0),
            ],
            [],
            id="protected pod is not evicted",
        ),
        pytest.param(
            [TWO_NODES, group("g"), PAIR, *LOW_PODS],
            ["mark v", "mark w", "leave v", "leave w", "bind p-0 a", "bind p-1 b"],
            id="basic group with no member that fits",
        ),
        pytest.param(
            [TWO_NODES, group("g"), PAIR, LOW_PODS[0]],
            ["bind p-0 b", "mark v", "leave v", "bind p-1 a"],
            id="basic group that partly fits preempts in next pass",
        ),
        pytest.param(
            [
                TWO_NODES,
                GANG,
                pod("r").member("g").req(cpu="2").priority(10).on("b"),
                member("p"),
                LOW_PODS[0],
            ],
            ["mark v", "leave v", "bind p a"],
            id="the replacement of a member",
        ),
        pytest.param(
            [
                node("a", cpu="4"),
                GANG,
                PAIR,
                running_pod("v", "a").label(app="v"),
                running_pod("w", "a"),
                running_pod("x", "a", cpu="0").label(app="v"),
                budget("keep", app="v", allowed=1),
            ],
            ["mark v", "mark w", "leave v", "leave w", "bind p-0 a", "bind p-1 a"],
            id="a pod that frees nothing is reprieved",
        ),
        # Only one of v and w can stay. Without the PDB it would be w, which has the higher priority.
        pytest.param(
            [
                node("a", cpu="6"),
                GANG,
                PAIR,
                running_pod("v", "a").label(app="v"),
                running_pod("w", "a", priority=5),
                budget("keep", app="v", allowed=0),
            ],
            ["mark w", "leave w", "bind p-0 a", "bind p-1 a"],
            id="PDB-violating pods are reprieved first",
        ),
        pytest.param(
            [
                TWO_NODES,
                GANG,
                PAIR.label(app="p").anti("hostname"),
                pod("v").label(app="p").priority(0).on("a"),
                pod("w").label(app="p").priority(0).on("b"),
            ],
            ["mark v", "mark w", "leave v", "leave w", "bind p-0 a", "bind p-1 b"],
            id="victims with anti-affinity conflict",
        ),
        pytest.param(
            [
                node("a", cpu="2", zone="z"),
                node("b", cpu="2", zone="z"),
                group("g", gang=1),
                member("p").label(app="p").anti("zone", {"app": "v"}).select(hostname="a"),
                pod("v").label(app="v").priority(0).on("b"),
            ],
            ["mark v", "leave v", "bind p a"],
            id="conflicting victims on other nodes",
        ),
        pytest.param(
            [node("a", cpu="2"), GANG, PAIR, running_pod("v", "a").terminating()],
            [],
            id="half a gang with a terminating pod",
        ),
        pytest.param(
            [node("a", cpu="4"), GANG, PAIR, running_pod("v", "a", cpu="4").terminating()],
            ["leave v", "bind p-0 a", "bind p-1 a"],
            id="a terminating victim needs no eviction",
        ),
    ],
)
def test_group_preemption_produces_expected_steps(objects, steps):
    assert GroupRound(*objects, configuration=RULES_OF_1_37).steps == steps


def test_proposal_does_not_preempt_for_groups():
    assert GroupRound(TWO_NODES, GANG, PAIR, *LOW_PODS).steps == []


def test_victims_are_attributed_to_member_on_their_node():
    round_ = GroupRound(TWO_NODES, GANG, PAIR, *LOW_PODS, configuration=RULES_OF_1_37)
    nominations = {
        round_.name(i): [round_.name(j) for j in victims]
        for i, (_, victims) in round_.outcome.nominations.items()
    }
    assert nominations == {"p-0": ["v"], "p-1": ["w"]}
    assert {round_.name(v): round_.name(p) for v, _, p in round_.outcome.victims} == {"v": "p-0", "w": "p-1"}


def test_trace_of_preempting_group_shows_nominations():
    objects = [
        TWO_NODES,
        GANG,
        PAIR,
        running_pod("v", "a").label(app="v"),
        running_pod("w", "b"),
        budget("keep", app="v", allowed=0),
    ]
    cycles = GroupRound(*objects, configuration=RULES_OF_1_37).trace
    assert [(c["result"], c["node"], c["victims"], c["pdbViolations"]) for c in cycles.values()] == [
        ("nominated", "a", ["default/v"], 1),
        ("nominated", "b", ["default/w"], 0),
    ]
    assert {c["message"] for c in cycles.values()} == {"pod group is waiting for preemption to complete"}


def test_a_nominated_group_holds_its_nodes():
    """A later pod of the same priority finds no capacity on them."""
    objects = [TWO_NODES, GANG, PAIR.created(9), *LOW_PODS]
    round_ = GroupRound(
        *objects, pod("late").req(cpu="1").priority(10).created(1), configuration=RULES_OF_1_37
    )
    assert round_.placed == {"p-0": "a", "p-1": "b"}
    assert round_.trace["late"]["result"] == "unschedulable"


def without_preemption():
    return {
        "profiles": [
            {**RULES_OF_1_37["profiles"][0], "plugins": {"postFilter": {"disabled": [{"name": "*"}]}}}
        ]
    }


NOT_HELPFUL = "pod group preemption: Preemption is not helpful for scheduling"


@pytest.mark.parametrize(
    "objects, configuration, text",
    [
        pytest.param([TWO_NODES, GANG, PAIR, *LOW_PODS], without_preemption(), NO_PLUGIN, id="no plugin"),
        pytest.param(
            [TWO_NODES, GANG, PAIR.never(), *LOW_PODS],
            RULES_OF_1_37,
            "pod group preemption: not eligible due to preemptionPolicy=Never.",
            id="members that do not preempt",
        ),
        pytest.param(
            [TWO_NODES, GANG, PAIR, running_pod("v", "a", priority=10), running_pod("w", "b", priority=10)],
            RULES_OF_1_37,
            "pod group preemption: No preemption victims found for incoming pod",
            id="no pod has lower priority",
        ),
        pytest.param(
            [TWO_NODES, GANG, PAIR, running_pod("v", "a"), running_pod("w", "b", priority=10)],
            RULES_OF_1_37,
            NOT_HELPFUL,
            id="too few lower-priority pods",
        ),
    ],
)
def test_failed_group_preemption_reports_reason(objects, configuration, text):
    reason = GroupRound(*objects, configuration=configuration).cycle().rejection_reason
    assert reason.startswith("0/1 placements are available, first placement status: minCount (")
    assert reason.endswith(f", {text}")
