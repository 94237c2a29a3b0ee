"""A cluster derived from an earlier one equals a cluster built from scratch."""

from dataclasses import fields, replace
from random import Random

import numpy as np
import pytest
from support.applicable import require, retry_until_applicable
from support.builders.core import cluster, node, pod
from support.generators.devices import small_mixed
from support.generators.why import round_with_queried_pod
from support.runners.simulation import Run, bundled

import kubestow as ks
from kubestow.diagnosis.why.reasons import lifted, reasons_of
from kubestow.diagnosis.why.subjects import find_subject
from kubestow.framework.build import build_cluster, with_added_pods
from kubestow.framework.cycle.cycle import apply, schedule_one
from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.index.pod_columns import pod_column
from kubestow.framework.index.podinfo import PodInfo
from kubestow.framework.state.state import State
from kubestow.framework.volumes.attachments import attachments_of
from kubestow.framework.volumes.claims import claims_of
from kubestow.framework.volumes.storage import storage_of
from kubestow.models.lifecycle.replacements import with_replacements
from kubestow.planners.simulate import round_planner
from kubestow.planners.simulate.simulate import OptimalScheduler
from kubestow.solver.api import solve_round

SEEDS = [0, 2, 3, 4, 6, 8, 9]
"""One round of each family at least, with pods that wait."""


@pytest.mark.parametrize("seed", SEEDS)
@retry_until_applicable
def test_derived_cluster_equals_fresh_cluster(seed):
    snapshot = round_with_queried_pod(seed)
    first = build_cluster(snapshot)
    reasons = list(reasons_of(find_subject(first, snapshot.asked[0])))
    require(reasons)
    for reason in reasons:
        changed = lifted(snapshot, [reason])
        fresh, derived = build_cluster(changed), build_cluster(changed, like=first)
        assert [comparable_fields(info) for info in derived.pods] == [
            comparable_fields(info) for info in fresh.pods
        ]
        assert np.array_equal(derived.allocatable, fresh.allocatable)
        assert np.array_equal(derived.usage, fresh.usage)
        assert (derived.pending, derived.bound, derived.resources) == (
            fresh.pending,
            fresh.bound,
            fresh.resources,
        )


def test_derived_cluster_equals_fresh_after_time_change():
    snapshot = round_with_queried_pod(SEEDS[0])
    first = build_cluster(snapshot)
    later = replace(snapshot, now=snapshot.now.replace(year=snapshot.now.year + 1))
    fresh, derived = build_cluster(later), build_cluster(later, like=first)
    assert [comparable_fields(info) for info in derived.pods] == [
        comparable_fields(info) for info in fresh.pods
    ]


@pytest.mark.parametrize("seed", range(6))
def test_derived_classes_equal_fresh_after_pod_churn(seed):
    """Some pods are removed, pods of another round are added, and their order is shuffled."""
    snapshot, other, rng = small_mixed(seed), small_mixed(seed + 100), Random(seed)
    existing_keys = {pod.key for pod in snapshot.pods}
    pods = [pod for pod in snapshot.pods if rng.random() < 0.8]
    pods += [pod for pod in other.pods if pod.key not in existing_keys]
    rng.shuffle(pods)
    changed = replace(snapshot, pods=tuple(pods))
    fresh, derived = build_cluster(changed), build_cluster(changed, like=build_cluster(snapshot))
    assert [comparable_fields(info) for info in derived.pods] == [
        comparable_fields(info) for info in fresh.pods
    ]
    assert derived.count_class_representatives == fresh.count_class_representatives


@pytest.mark.parametrize("name", ["guarded-service", "stockout-falls-back", "a-driver-prepares-a-claim"])
def test_derived_cluster_equals_fresh_in_each_simulation_round(name, monkeypatch):
    """Pods are added, bound, updated and deleted, time passes, and constraints fall back."""
    last, rounds = None, 0

    def solve(snapshot, options, after=None):
        nonlocal last, rounds
        fresh, last = build_cluster(snapshot), build_cluster(snapshot, like=last)
        rounds += 1
        assert [comparable_fields(info) for info in last.pods] == [
            comparable_fields(info) for info in fresh.pods
        ]
        assert np.array_equal(last.allocatable, fresh.allocatable)
        return solve_round(snapshot, options)

    monkeypatch.setattr(round_planner, "solve_round", solve)
    monkeypatch.setattr(round_planner.RoundPlanner, "_live_round", lambda *_: None)
    Run(bundled(name), OptimalScheduler)
    assert rounds > 1


def comparable_fields(info):
    """Return a pod's indexed fields, except the signature, whose number is specific to one cluster."""
    return {item.name: getattr(info, item.name) for item in fields(PodInfo) if item.name != "signature"}


def cycles_of(index, keys):
    state, pdb_tracker, results = State.initial(index), PdbTracker(index), []
    for i in map(index.pod_index.get, keys):
        cycle = schedule_one(framework_for(index, i), state, i, pdb_tracker)
        results.append((cycle.node, cycle.victims, cycle.message(index.n_nodes)))
        apply(state, cycle, pdb_tracker)
    return results


@pytest.mark.parametrize("shape", ["saas", "stateful", "ml"])
def test_added_pods_are_scheduled_as_on_a_fresh_cluster(shape):
    first = build_cluster(ks.generate("fleet", shape=shape).snapshot)
    before = [comparable_fields(info) for info in first.pods]
    added = with_replacements(first.snapshot, [first.pods[i].key for i in first.bound])
    extended, fresh = with_added_pods(first, added.snapshot), build_cluster(added.snapshot)
    assert extended.pods[0] is first.pods[0]
    assert [comparable_fields(info) for info in first.pods] == before
    assert (sorted(extended.pending), extended.pod_index) == (sorted(fresh.pending), fresh.pod_index)
    assert cycles_of(extended, added.replacement.values()) == cycles_of(fresh, added.replacement.values())


@pytest.mark.parametrize(
    "added",
    [pod("new").anti("hostname", {"app": "web"}), pod("new").req({"example.com/gpu": "1"})],
    ids=["a new selector", "a new resource"],
)
def test_added_pod_that_reads_more_gets_a_new_index(added):
    first = cluster(
        node("a"), node("b"), pod("db").label(app="db").on("b"), pod("web").label(app="web").on("a")
    )
    snapshot = replace(first, pods=(*first.pods, *cluster(node("a"), added).pods))
    extended = with_added_pods(build_cluster(first), snapshot)
    assert cycles_of(extended, ["default/new"]) == cycles_of(build_cluster(snapshot), ["default/new"])


def test_pod_column_reads_only_the_added_pods():
    read = []

    @pod_column(np.int64)
    def priorities(pods):
        read.extend(info.key for info in pods)
        return [info.priority for info in pods]

    first = build_cluster(cluster(node("a"), pod("old").priority(3).on("a"), pod("waiting").priority(5)))
    assert priorities(first).tolist() == [3, 5]
    extended = with_added_pods(first, with_replacements(first.snapshot, ["default/old"]).snapshot)
    assert priorities(extended).tolist() == [3, 5, 3]
    assert read == ["default/old", "default/waiting", "default/old-moved"]


def test_added_pods_start_from_the_volumes_of_a_fresh_cluster():
    first = build_cluster(ks.generate("fleet", shape="stateful").snapshot)
    before = attachments_of(first).volume_kinds.has_irregular.tolist()
    snapshot = with_replacements(first.snapshot, [first.pods[i].key for i in first.bound]).snapshot
    extended, fresh = with_added_pods(first, snapshot), build_cluster(snapshot)
    assert storage_of(extended) is storage_of(first)
    own, expected = (State.initial(each).volumes for each in (extended, fresh))
    np.testing.assert_equal(
        (own.users, own.attached, own.counts), (expected.users, expected.attached, expected.counts)
    )
    np.testing.assert_equal(attachments_of(extended).volume_kinds, attachments_of(fresh).volume_kinds)
    assert attachments_of(first).volume_kinds.has_irregular.tolist() == before
    for i in range(len(fresh.pods)):
        assert claims_of(extended).of(i) == claims_of(fresh).of(i)
