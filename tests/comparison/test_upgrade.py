"""What an upgrade of kube-scheduler changes for a cluster."""

import pytest
from support.builders.core import cluster, node, pod

from kubestow.comparison.upgrade import _tiers, upgrade
from kubestow.models.kubernetes.kube_version import KubeVersion

# 1.34 scores a node's resource balance with the pod, 1.36 the change in that balance.
EVEN = [
    node("a", cpu="10", memory="10Gi"),
    node("b", cpu="10", memory="10Gi"),
    pod("r").req(cpu="2", memory="2Gi").on("a"),
    pod("s").req(cpu="1", memory="3Gi").on("b"),
]
P = pod("p").req(cpu="2", memory="1Gi").priority(10)
FILLS_B = pod("q").req(cpu="9", memory="1Gi")


def changes(*objects, before=KubeVersion.V1_34, after=KubeVersion.V1_36):
    answer = upgrade(cluster(*objects, release=before), after)
    return {item.pod.partition("/")[2]: (item.change, item.before, item.after) for item in answer.pods}


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(EVEN, {}, id="no pending pods"),
        pytest.param([*EVEN, P], {"p": ("moves", "a", "b")}, id="another score sends a pod elsewhere"),
        pytest.param(
            [*EVEN, P, FILLS_B],
            {"p": ("moves", "a", "b"), "q": ("waits", "b", None)},
            id="the moved pod displaces a later one",
        ),
    ],
)
def test_upgrade_reports_changed_pods(objects, expected):
    assert changes(*objects) == expected


def test_downgrade_reports_opposite_changes():
    answer = changes(*EVEN, P, FILLS_B, before=KubeVersion.V1_36, after=KubeVersion.V1_34)
    assert answer == {"p": ("moves", "b", "a"), "q": ("starts", None, "b")}


def test_upgrade_reports_pod_evicted_in_one_release_only():
    q = pod("q").req(cpu="8").priority(5).select({"kubernetes.io/hostname": "b"})
    assert changes(*EVEN, P, q) == {"p": ("moves", "a", "b"), "s": ("evicted", None, None)}


def test_upgrade_compares_tiers_of_both_plans():
    answer = upgrade(cluster(*EVEN, P, FILLS_B, release="1.34"), KubeVersion.V1_36)
    assert [(t.name, t.before, t.after) for t in answer.tiers if t.sense == "max"] == [
        ("scheduled[priority=10]", 1, 1),
        ("scheduled[priority=0]", 1, 0),
    ]
    assert answer.first_difference == "scheduled[priority=0]"
    assert (answer.kube_version, answer.against) == ("1.34", "1.36")


def test_tier_of_the_old_release_only_keeps_its_rank():
    after = upgrade(cluster(*EVEN, FILLS_B, release="1.34"), KubeVersion.V1_36).after
    before = upgrade(cluster(*EVEN, P, FILLS_B, release="1.34"), KubeVersion.V1_36).before
    changed = [(tier.name, tier.before, tier.after) for tier in _tiers(before, after)]
    assert changed[0] == ("scheduled[priority=10]", 1, 0)
