"""NodeUnschedulable: cordoned nodes."""

import pytest
from support.builders.core import node, pod
from support.runners.filters import PodProbe, profile

CORDONED = "UAU NodeUnschedulable: node(s) were unschedulable"


@pytest.mark.parametrize(
    "p, rejected",
    [
        pytest.param(pod("p"), {"a": CORDONED}, id="cordoned node rejects pods"),
        pytest.param(
            pod("p").tolerate("node.kubernetes.io/unschedulable"),
            {},
            id="toleration of the cordon taint is accepted",
        ),
        pytest.param(
            pod("p").tolerate("node.kubernetes.io/unschedulable", effect="NoExecute"),
            {"a": CORDONED},
            id="the toleration must be of NoSchedule",
        ),
        pytest.param(pod("p").tolerate(), {}, id="a wildcard toleration is accepted"),
    ],
)
def test_cordoned_node_needs_toleration(p, rejected):
    assert PodProbe(node("a").cordoned(), node("b"), p).rejected == rejected


def test_profile_can_disable_node_unschedulable():
    disabled = profile(filter={"disabled": [{"name": "NodeUnschedulable"}]})
    assert PodProbe(node("a").cordoned(), pod("p"), configuration=disabled).rejected == {}
