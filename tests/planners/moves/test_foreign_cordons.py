"""A rolling drain keeps the cordon of a node that it selects without naming it."""

import pytest
from support.builders.core import cluster, node, pod

import kubestow as ks
from kubestow.models.errors import InputError

SNAPSHOT = cluster(
    node("a").label(pool="old", faulty="yes").cordoned(),
    node("b").label(pool="old"),
    node("c"),
    pod("web").owned("ReplicaSet/web").on("a"),
    pod("api").owned("ReplicaSet/api").on("b"),
)


@pytest.mark.parametrize("selector", [None, "pool=old"])
def test_unnamed_cordoned_node_is_skipped(selector):
    result = ks.drain(SNAPSHOT, selector=selector, rolling=1, workers=1)
    answer = result.answer
    assert (answer.verdict, answer.skipped) == ("possible", ("a",))
    assert all("a" not in (step.uncordon, step.node) for step in answer.steps)
    assert "skipped 1 cordoned node: a" in str(result)


def test_named_cordoned_node_is_drained_and_uncordoned():
    answer = ks.drain(SNAPSHOT, ["node/a"], selector="pool=old", rolling=1, workers=1).answer
    assert (answer.nodes, answer.skipped, answer.uncordoned) == (("a", "b"), (), ("a",))


def test_drain_without_rolling_empties_cordoned_node():
    assert ks.drain(SNAPSHOT, selector="pool=old", workers=1).answer.nodes == ("a", "b")


def test_selection_of_only_cordoned_nodes_is_refused():
    with pytest.raises(InputError, match="name the nodes"):
        ks.drain(SNAPSHOT, selector="faulty=yes", rolling=1)
