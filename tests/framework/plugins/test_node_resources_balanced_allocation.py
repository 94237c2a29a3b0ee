"""NodeResourcesBalancedAllocation scores in 1.34 and 1.36."""

import pytest
from support.builders.core import node, pod
from support.runners.filters import PodProbe, profile

GPU = "example.com/gpu"
THREE_RESOURCES = profile(
    args={
        "NodeResourcesBalancedAllocation": {
            "resources": [{"name": name, "weight": 1} for name in ("cpu", "memory", GPU)]
        }
    }
)


NAME = "NodeResourcesBalancedAllocation"


@pytest.mark.parametrize(
    "configuration, running, p, in_1_34, in_1_36",
    [
        pytest.param(
            None,
            [],
            pod("p").req(cpu="1", memory="1Gi"),
            93,
            71,
            id="shares of 1/4 and 1/8 deviate by 1/16",
        ),
        pytest.param(
            None, [], pod("p").req(cpu="1", memory="2Gi"), 100, 75, id="equal shares on an empty node"
        ),
        pytest.param(
            None,
            [],
            pod("p").req(cpu="4"),
            50,
            50,
            id="one full and one unused resource scores half",
        ),
        pytest.param(
            None,
            [pod("v").req(cpu="4")],
            pod("p").req(memory="8Gi"),
            100,
            100,
            id="pod improves the balance",
        ),
        pytest.param(
            None,
            [pod("v").req(cpu="2")],
            pod("p").req(cpu="1", memory="2Gi"),
            75,
            75,
            id="pod leaves the imbalance unchanged",
        ),
        pytest.param(None, [], pod("p"), None, None, id="a pod without requests is skipped"),
        pytest.param(
            None,
            [],
            pod("p").req({GPU: "1"}),
            None,
            None,
            id="a pod with only unscored resources is skipped",
        ),
        pytest.param(
            None,
            [pod("v").req(cpu="3")],
            pod("p").req(cpu="3", memory="8Gi"),
            100,
            94,
            id="share is capped at 1",
        ),
        pytest.param(
            None,
            [pod("v")],
            pod("p").req(cpu="1", memory="2Gi"),
            100,
            75,
            id="defaults for missing requests do not count here",
        ),
        pytest.param(
            THREE_RESOURCES,
            [],
            pod("p").req({"cpu": "1", "memory": "2Gi", GPU: "2"}),
            64,
            57,
            id="three shares: standard deviation",
        ),
        pytest.param(
            THREE_RESOURCES,
            [],
            pod("p").req({"cpu": "1", "memory": "1Gi"}),
            93,
            71,
            id="extended resource counts only if requested",
        ),
    ],
)
def test_score_reflects_balance_of_resource_shares(configuration, running, p, in_1_34, in_1_36):
    """1.34 scores the shares, 1.36 their change."""
    target = node("a", cpu="4", memory="8Gi").offer({GPU: "2"})
    for release, score in (("1.34", in_1_34), ("1.36", in_1_36)):
        scores = PodProbe(
            target, *(v.on("a") for v in running), p, configuration=configuration, release=release
        ).scores(NAME)
        assert scores == (None if score is None else {"a": score})


def test_resource_missing_on_node_is_ignored():
    p = pod("p").req({"cpu": "1", "memory": "1Gi", GPU: "1"})
    assert PodProbe(node("a"), p, configuration=THREE_RESOURCES, release="1.34").scores(NAME) == {"a": 93}


def test_a_node_with_one_resource_only_has_no_deviation():
    p = pod("p").req(cpu="1")
    assert PodProbe(node("a", memory="0"), p, release="1.34").scores(NAME) == {"a": 100}
