"""Pods are in different classes only if a selector can tell their labels apart."""

from dataclasses import replace

import pytest
from support.builders.core import budget, cluster, node, pod

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.budgets import budgets_of
from kubestow.framework.state import counters
from kubestow.framework.state.state import State
from kubestow.models.eviction_limits import EvictionLimits, PodSelector
from kubestow.models.kubernetes.label_selectors import compile_requirements, requirement

REPLICAS = [pod(f"db-{k}").label(app="db", ordinal=str(k)) for k in range(4)]


def replica_classes(snapshot):
    return [info.cls for info in build_cluster(snapshot).pods if info.labels.get("app") == "db"]


def test_label_that_no_selector_reads_does_not_split_a_class():
    assert len(set(replica_classes(cluster(node("n"), REPLICAS, budget("b", app="db", allowed=1))))) == 1


@pytest.mark.parametrize(
    "reader",
    [
        pytest.param(budget("b", ordinal="0", allowed=1), id="PDB"),
        pytest.param(pod("other").anti("hostname", {"ordinal": "0"}), id="anti-affinity"),
        pytest.param(pod("other").affinity("hostname", {"ordinal": "0"}), id="affinity"),
    ],
)
def test_selector_splits_off_only_the_value_that_it_names(reader):
    first, *others = replica_classes(cluster(node("n"), REPLICAS, reader))
    assert first not in others
    assert len(set(others)) == 1


def test_never_evict_selector_splits_a_class():
    limits = EvictionLimits(never=(PodSelector.parse("ordinal=0"),))
    assert len(set(replica_classes(replace(cluster(node("n"), REPLICAS), limits=limits)))) == 2


def test_reused_pods_are_split_by_a_new_pdb():
    before = cluster(node("n"), REPLICAS)
    pdbs = cluster(budget("b", ordinal="0", allowed=1)).pod_disruption_budgets
    # `like` makes the new index reuse what the earlier one has parsed.
    after = build_cluster(replace(before, pod_disruption_budgets=pdbs), like=build_cluster(before))
    assert [len(budgets_of(after, i)) for i in range(4)] == [1, 0, 0, 0]


def test_dropped_counters_are_rebuilt_with_current_counts(monkeypatch):
    """A state caches, for each selector, the number of matching pods on each node.

    With a size limit of 1, creating the counter of one selector drops that of the other.
    """
    monkeypatch.setattr(counters, "_MAX_CELLS", 1)
    monkeypatch.setattr(counters, "_SHORT", 0)
    pods = [pod(f"{app}{k}").label(app=app).anti("hostname", {"app": app}) for app in "xy" for k in range(2)]
    index = build_cluster(cluster(node("a"), node("b"), pods))
    all_namespaces = None
    matchers = {
        app: index.matchers.pods(all_namespaces, compile_requirements((requirement("app", "In", (app,)),)))
        for app in "xy"
    }
    state = State.initial(index)
    expected = {"x": [0, 0], "y": [0, 0]}  # by app, the pods on nodes a and b
    for name, app, n in (("x0", "x", 0), ("y0", "y", 1), ("x1", "x", 1), ("y1", "y", 1)):
        state.place(index.pod_index[f"default/{name}"], n)
        expected[app][n] += 1
        assert {app: state.counts(matcher).tolist() for app, matcher in matchers.items()} == expected


def test_selectors_that_match_the_same_pods_share_their_counts():
    budgets = budget("all", app="db", allowed=1), budget("first", ordinal="0", allowed=1)
    index = build_cluster(cluster(node("n"), REPLICAS, *budgets))
    by_app, first = requirement("app", "In", ("db",)), requirement("ordinal", "In", ("0",))
    everywhere, in_namespace, only_first = (
        index.matchers.pods(namespaces, compile_requirements((item,)))
        for namespaces, item in ((None, by_app), (frozenset({"default"}), by_app), (None, first))
    )
    assert everywhere is in_namespace
    assert everywhere.number != only_first.number
