"""Estimating the time to build and replay a plan from a sample of greedy's steps."""

import gc

import pytest
from support.builders.core import cluster, node, pod
from support.generators.devices import small_devices

from kubestow.framework.build import build_cluster
from kubestow.instances.generators.racks import racks
from kubestow.instances.manifests import snapshot_of
from kubestow.solver.plans import effort
from kubestow.solver.plans.effort import Duration, seconds_to_finish
from kubestow.solver.plans.greedy_baseline import greedy_outcome
from kubestow.solver.plans.replay import replay_moves

MANY = (10 + 256) * 600 / 256
"""Seconds for 600 steps, extrapolated from 256 sampled steps and the fixed cost."""


def round_of(snapshot):
    index = build_cluster(snapshot)
    return index, greedy_outcome(index)[0]


@pytest.fixture
def clock(monkeypatch):
    """Fake CPU time: 1 s per sampled step, 10 s of fixed cost and 3 s per diagnosis."""
    now = [0.0]

    def rehearse(index, outcome, moves):
        now[0] += 10 + len(moves)

    def diagnose(index, end, i):
        now[0] += 3

    monkeypatch.setattr(effort, "_rehearse", rehearse)
    monkeypatch.setattr(effort, "diagnose", diagnose)
    monkeypatch.setattr(effort.time, "thread_time", lambda: now[0])
    monkeypatch.setattr(effort, "_TOTAL_TO_SAMPLED", 1)


@pytest.mark.parametrize(
    "pods, cpu, greedy, seconds",
    [
        pytest.param(10, 10, Duration(1, 1), 10 + 10, id="as many steps as are rehearsed"),
        pytest.param(600, 600, Duration(1, 1), MANY, id="more steps than are rehearsed"),
        pytest.param(600, 600, Duration(12, 3), 4 * MANY, id="others use the machine"),
        pytest.param(
            600, 450, Duration(80, 80), MANY * 495 / 600, id="a quarter is unscheduled, with a tenth added"
        ),
        pytest.param(10, 9, Duration(80, 80), 10 + 9 + 3, id="an unscheduled pod adds a diagnosis"),
        pytest.param(10, 9, Duration(20, 20), 10 + 9 + 2, id="greedy's time caps the diagnosis"),
    ],
)
def test_estimate_extrapolates_sampled_steps(clock, pods, cpu, greedy, seconds):
    nodes = node("a", cpu=str(cpu), pods="1000")
    index, outcome = round_of(cluster(nodes, pod("p").req(cpu="1").times(pods)))
    assert seconds_to_finish(index, outcome, greedy) == pytest.approx(seconds)


def test_estimate_assumes_free_capacity_is_filled(clock):
    """Half of the pods select a missing zone, but the cluster has capacity for them."""
    placed = pod("p").req(cpu="1").times(300)
    stuck = pod("q").req(cpu="1").nodes("zone", "In", "z").times(300)
    index, outcome = round_of(cluster(node("a", cpu="600", pods="1000"), placed, stuck))
    assert len(outcome.placed) == 300
    assert seconds_to_finish(index, outcome, Duration(80, 80)) == pytest.approx(MANY)


@pytest.mark.parametrize("greedy, n_diagnoses", [(1e6, 5), (900, 3), (100, 1)])
def test_diagnosis_sampling_uses_one_percent_of_greedy_time(clock, greedy, n_diagnoses, monkeypatch):
    diagnose, calls = effort.diagnose, []

    def heard(index, end, i):
        calls.append(index.pods[i].key)
        diagnose(index, end, i)

    monkeypatch.setattr(effort, "diagnose", heard)
    unscheduled = [pod(f"p{k}").req(cpu=str(k)).times(2) for k in range(2, 7)]
    index, outcome = round_of(cluster(node("a", cpu="1"), *unscheduled))
    assert seconds_to_finish(index, outcome, Duration(greedy, greedy)) == pytest.approx(10 + 5 * 3)
    assert len(calls) == n_diagnoses


def test_stretch_is_wall_time_over_cpu_time_and_at_least_one():
    assert [Duration(*each).slowdown for each in ((2, 1), (1, 1), (0.9, 1), (0, 0))] == [2, 1, 1, 1]


@pytest.mark.parametrize(
    "snapshot",
    [small_devices(3), snapshot_of(racks(1, racks=2, nodes=2, devices=2, gangs=4))],
    ids=["claims", "gangs with claims in racks"],
)
def test_sampled_steps_pass_replay(snapshot, monkeypatch):
    """A failing sample would stop early and underestimate the time."""
    errors, index, outcome = [], *round_of(snapshot)

    def heard(*arguments):
        errors.append(replay_moves(*arguments).error)

    monkeypatch.setattr(effort, "replay_moves", heard)
    seconds_to_finish(index, outcome, Duration(1, 1))
    assert outcome.allocations
    assert errors == ["", ""]


def test_garbage_collection_is_disabled_while_sampling(monkeypatch):
    """Extrapolation would multiply the time of a collection."""
    index, outcome = round_of(cluster(node("a"), pod("p").req(cpu="1")))
    calls = []
    monkeypatch.setattr(effort, "_cpu_seconds", lambda work: calls.append(gc.isenabled()) or 1.0)
    seconds_to_finish(index, outcome, Duration(1, 1))
    assert calls == [False, False]
    assert gc.isenabled()
