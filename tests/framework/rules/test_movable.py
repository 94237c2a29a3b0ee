"""Which running pods can move, and the reason for each that cannot."""

import pytest
from support.builders.core import budget, cluster, group, node, pod

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.movable import DELETED_WITH_NODE, DESCRIPTIONS, movable
from kubestow.models.eviction_limits import PodSelector
from kubestow.models.moves import MoveOptions

SAFE_TO_EVICT = "cluster-autoscaler.kubernetes.io/safe-to-evict"
DO_NOT_DISRUPT = "karpenter.sh/do-not-disrupt"
MOVABLE = pod("p").label(app="web").owned().on("a")

CASES = {
    "a pod with a controller moves": (MOVABLE, None),
    "a StatefulSet's pod moves": (MOVABLE.owned("StatefulSet/db"), None),
    "a pod without a controller stays": (pod("p").on("a"), "no-controller"),
    "a DaemonSet's pod stays": (MOVABLE.owned("DaemonSet/log"), "daemon"),
    "pod owned by its node stays": (MOVABLE.owned("Node/a"), "mirror"),
    "mirror pod stays": (MOVABLE.annotate("kubernetes.io/config.mirror", "1"), "mirror"),
    "a terminating pod stays": (MOVABLE.terminating(), "terminating"),
    "a pod of another scheduler stays": (MOVABLE.scheduler("theirs"), "other-scheduler"),
    "pod with emptyDir stays": (MOVABLE.volume(emptyDir={}), "empty-dir"),
    "pod with hostPath stays": (MOVABLE.volume(hostPath={"path": "/x"}), "host-path"),
    "pod with a config map moves": (MOVABLE.volume(configMap={"name": "c"}), None),
    "pod with safe-to-evict false stays": (MOVABLE.annotate(SAFE_TO_EVICT, "false"), "safe-to-evict"),
    "pod with safe-to-evict true moves": (MOVABLE.annotate(SAFE_TO_EVICT, "true"), None),
    "pod with do-not-disrupt true stays": (MOVABLE.annotate(DO_NOT_DISRUPT, "true"), "do-not-disrupt"),
    "pod with do-not-disrupt false moves": (MOVABLE.annotate(DO_NOT_DISRUPT, "false"), None),
}


def immovable_reason(*objects, **options):
    """Return why pod p cannot move, or None if it can."""
    cluster_index = build_cluster(cluster(node("a"), *objects))
    movability = movable(cluster_index, MoveOptions(**options))
    i = cluster_index.pod_index["default/p"]
    assert (i in movability.pods) != (i in movability.unmovable_reasons)
    return movability.unmovable_reasons.get(i)


@pytest.mark.parametrize("builder, reason", CASES.values(), ids=CASES)
def test_pod_spec_determines_movability(builder, reason):
    assert immovable_reason(builder) == reason


@pytest.mark.parametrize(
    "builder, options, reason",
    [
        pytest.param(
            MOVABLE.volume(emptyDir={}),
            {"delete_emptydir_data": True},
            None,
            id="emptyDir data may be deleted",
        ),
        pytest.param(
            MOVABLE.volume(hostPath={}),
            {"delete_emptydir_data": True},
            "host-path",
            id="deleting emptyDir data does not cover hostPath",
        ),
        pytest.param(
            MOVABLE.volume(hostPath={}), {"ignore_host_path": True}, None, id="hostPath can be ignored"
        ),
        pytest.param(
            MOVABLE.annotate(SAFE_TO_EVICT, "false"),
            {"ignore_annotations": True},
            None,
            id="annotations can be ignored",
        ),
        pytest.param(
            MOVABLE,
            {"never_move": (PodSelector.parse("app=web"),)},
            "never-move",
            id="never-move selector matches",
        ),
        pytest.param(
            MOVABLE,
            {"never_move": (PodSelector.parse("app=db"),)},
            None,
            id="never-move selector does not match",
        ),
    ],
)
def test_move_options_change_movability(builder, options, reason):
    assert immovable_reason(builder, **options) == reason


@pytest.mark.parametrize(
    "budgets, reason",
    [
        pytest.param([], None, id="no PDB"),
        pytest.param([budget("one", allowed=0, app="web")], None, id="one exhausted PDB"),
        pytest.param(
            [budget("one", allowed=1, app="web"), budget("all", {}, allowed=1)],
            "several-budgets",
            id="two matching PDBs",
        ),
        pytest.param(
            [budget("one", allowed=1, app="web"), budget("db", allowed=1, app="db")],
            None,
            id="only one of two PDBs matches",
        ),
    ],
)
def test_the_eviction_api_refuses_pods_of_several_budgets(budgets, reason):
    assert immovable_reason(MOVABLE, *budgets) == reason


def test_members_of_a_group_that_is_evicted_whole_stay():
    atomic_group = group("g", disruptionMode={"all": {}}, version="v1alpha3")
    assert immovable_reason(atomic_group, MOVABLE.member("g")) == "evicted-whole"
    assert immovable_reason(group("g", version="v1alpha3"), MOVABLE.member("g")) is None


def test_only_pods_not_tied_to_node_block_emptying():
    cluster_index = build_cluster(
        cluster(
            node("a"),
            MOVABLE.named("d").owned("DaemonSet/log"),
            pod("alone").on("a"),
            MOVABLE.named("t").terminating(),
        )
    )
    movability = movable(cluster_index, MoveOptions())
    assert {cluster_index.pods[i].pod.name: reason for i, reason in movability.blocking().items()} == {
        "alone": "no-controller"
    }


def test_every_reason_has_description():
    assert set(DESCRIPTIONS) >= {reason for _, reason in CASES.values() if reason} | DELETED_WITH_NODE
