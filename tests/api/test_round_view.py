"""`RoundView`, the interface on which users write schedulers in Python."""

import re

import pytest
from support.paths import ROOT

import kubestow as ks

GIB = 2**30


def full_cluster():
    return ks.cluster(
        ks.node("a", cpu="2", memory="4Gi"),
        ks.pod("old").req(cpu="1500m", memory="1Gi").priority(0).on("a"),
        ks.pod("new").req(cpu="1").priority(10).label(app="web"),
    )


def test_requests_and_capacity_are_in_millicores_and_bytes():
    view = ks.RoundView(full_cluster())
    [node], [pod] = view.nodes, view.pending
    assert (pod.key, pod.priority, pod.labels, pod.group) == ("default/new", 10, {"app": "web"}, None)
    assert (pod.requests["cpu"], pod.requests["memory"]) == (1000, 0)
    assert (node.allocatable["cpu"], node.free["cpu"], node.free["memory"]) == (2000, 500, 3 * GIB)
    assert node.free["pods"] == node.allocatable["pods"] - 1


def test_preemption_frees_node_and_scores_as_valid_plan():
    view = ks.RoundView(full_cluster())
    [node], [pod] = view.nodes, view.pending
    assert view.feasible(pod) == []
    with pytest.raises(ks.KubestowError, match="default/new cannot be bound to a: Insufficient cpu"):
        view.bind(pod, node)
    view.evict(node.pods[0])
    view.bind(pod, *view.feasible(pod))
    assert view.placements == {"default/old": None, "default/new": "a"}
    given = ks.compare(full_cluster(), placements=view.placements, workers=1).comparison.given
    assert (given.stats.admissible, len(given.evictions)) == (True, 1)


def test_feasibility_follows_bindings_and_their_undoing():
    pods = ks.pod("web").label(app="web").spread("zone", max_skew=1).times(2)
    view = ks.RoundView(ks.cluster(ks.node("a", zone="a"), ks.node("b", zone="b"), pods))
    (first, second), (a, b) = view.pending, view.nodes
    view.bind(first, a)
    assert (view.feasible(second), a.pods) == ([b], (first,))
    for misuse in (lambda: view.bind(first, b), lambda: view.unbind(second), lambda: view.evict(first)):
        with pytest.raises(ks.KubestowError, match="default/web"):
            misuse()
    view.unbind(first)
    assert (view.feasible(second), a.pods, view.placements) == ([a, b], (), {})


@pytest.mark.parametrize("family", ["packing", "spread", "volumes", "devices"])
@pytest.mark.slow
def test_manuals_best_fit_gives_placements_that_replay(family):
    page = (ROOT / "docs/schedulers.md").read_text(encoding="utf-8")
    [source] = [block for block in re.findall(r"(?s)```python\n(.*?)```", page) if "def schedule" in block]
    namespace = {}
    exec(source, namespace)
    cluster = ks.generate(family, seed=1)
    placements = namespace["schedule"](cluster)
    given = ks.compare(cluster, placements=placements, time_limit=0.5, workers=1).comparison.given
    assert placements
    decisions = given.placed() | {eviction.pod: None for eviction in given.evictions}
    assert (decisions, given.stats.admissible) == (placements, True)
