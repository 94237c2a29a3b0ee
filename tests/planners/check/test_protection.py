"""`check` fails a move answer that disrupts what a later snapshot protects."""

from dataclasses import replace

import pytest
from support.builders.core import cluster, node, pod

import kubestow as ks
from kubestow.models.eviction_limits import PodSelector
from kubestow.models.lifecycle.owners import with_metadata
from kubestow.models.moves import MoveOptions
from kubestow.planners.check.moves import check_moves
from kubestow.planners.moves.move_answers import move_answer

A, B = node("a"), node("b")
WEB = pod("web").owned("ReplicaSet/web").on("a")
PINNED = pod("pinned").owned("ReplicaSet/pinned").on("b").volume(emptyDir={})


def annotated(builder, key, value):
    return builder.changed(lambda manifest: manifest["metadata"].update(annotations={key: value}))


def drain(snapshot, **options):
    return ks.drain(snapshot, ["a"], workers=1, **options)


def rebalance(snapshot, **options):
    return ks.rebalance(snapshot, "free-nodes", workers=1, **options)


def failures(result, snapshot):
    findings = check_moves(snapshot, move_answer(result.to_dict()))
    return " ".join(detail for _, holds, detail in findings if holds is False)


PROTECTED = {
    "do-not-disrupt": annotated(WEB, "karpenter.sh/do-not-disrupt", "true"),
    "safe-to-evict": annotated(WEB, "cluster-autoscaler.kubernetes.io/safe-to-evict", "false"),
    "never-move": WEB.label(keep="yes"),
}


@pytest.mark.parametrize("plan", [drain, rebalance])
@pytest.mark.parametrize("protected", PROTECTED.values(), ids=PROTECTED)
def test_newly_protected_pod_fails_the_check(plan, protected):
    before = cluster(A, B, WEB, PINNED)
    result = plan(before, moves=MoveOptions(never_move=(PodSelector("keep=yes"),)))
    assert not failures(result, before)
    assert "default/web may not move" in failures(result, cluster(A, B, protected, PINNED))


@pytest.mark.parametrize("plan", [drain, rebalance])
def test_protection_that_the_options_lift_passes_the_check(plan):
    result = plan(cluster(A, B, WEB, PINNED), moves=MoveOptions(ignore_annotations=True))
    assert not failures(result, cluster(A, B, PROTECTED["do-not-disrupt"], PINNED))


def test_newly_protected_node_fails_the_check():
    result = rebalance(cluster(A, B, WEB, PINNED))
    later = cluster(A, B, WEB, PINNED)
    annotations = {"cluster-autoscaler.kubernetes.io/scale-down-disabled": "true"}
    later = replace(later, nodes=(with_metadata(later.nodes[0], annotations=annotations), later.nodes[1]))
    assert "node a may not be freed" in failures(result, later)


def test_rolling_drain_of_newly_cordoned_node_fails_the_check():
    result = drain(cluster(A, B, WEB), rolling=1)
    assert "node a has been cordoned" in failures(result, cluster(A.cordoned(), B, WEB))
