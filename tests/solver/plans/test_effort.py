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

# Fake CPU seconds. A rehearsal builds and replays a sample of the steps, at 1 s for each step.
REHEARSAL_OVERHEAD = 10
DIAGNOSIS = 3  # to explain why one kind of pod is unscheduled

SAMPLE_STEPS = 256  # the most steps that `effort` rehearses
SECONDS_PER_STEP = (REHEARSAL_OVERHEAD + SAMPLE_STEPS) / SAMPLE_STEPS


def round_of(snapshot):
    """Return the indexed cluster and greedy's outcome."""
    index = build_cluster(snapshot)
    return index, greedy_outcome(index)[0]


@pytest.fixture
def clock(monkeypatch):
    """Fake the CPU time, and drop the factor by which the estimate allows for work outside the sample."""
    now = [0.0]

    def rehearse(index, outcome, moves):
        now[0] += REHEARSAL_OVERHEAD + len(moves)

    def diagnose(index, end, i):
        now[0] += DIAGNOSIS

    monkeypatch.setattr(effort, "_rehearse", rehearse)
    monkeypatch.setattr(effort, "diagnose", diagnose)
    monkeypatch.setattr(effort.time, "thread_time", lambda: now[0])
    monkeypatch.setattr(effort, "_TOTAL_TO_SAMPLED", 1)


@pytest.mark.parametrize(
    "n_pods, node_cpu, greedy_time, expected_seconds",
    [
        pytest.param(10, 10, Duration(wall=1, cpu=1), REHEARSAL_OVERHEAD + 10, id="all steps are rehearsed"),
        pytest.param(
            600, 600, Duration(wall=1, cpu=1), 600 * SECONDS_PER_STEP, id="more steps than are rehearsed"
        ),
        pytest.param(
            600, 600, Duration(wall=12, cpu=3), 12 / 3 * 600 * SECONDS_PER_STEP, id="others use the machine"
        ),
        pytest.param(
            600,
            450,
            Duration(wall=80, cpu=80),
            (450 + 45) * SECONDS_PER_STEP,
            id="a plan is assumed to place a tenth more than greedy's 450 pods",
        ),
        pytest.param(
            10,
            9,
            Duration(wall=80, cpu=80),
            REHEARSAL_OVERHEAD + 9 + DIAGNOSIS,
            id="an unscheduled pod adds a diagnosis",
        ),
        pytest.param(
            10,
            9,
            Duration(wall=20, cpu=20),
            REHEARSAL_OVERHEAD + 9 + 20 / 10,
            id="diagnosing 1 of 10 pods takes at most a tenth of greedy's time",
        ),
    ],
)
def test_estimate_extrapolates_sampled_steps(clock, n_pods, node_cpu, greedy_time, expected_seconds):
    """Each pod requests 1 CPU, and each placed pod is one step."""
    only_node = node("a", cpu=str(node_cpu), pods="1000")
    index, outcome = round_of(cluster(only_node, pod("p").req(cpu="1").times(n_pods)))
    assert seconds_to_finish(index, outcome, greedy_time) == pytest.approx(expected_seconds)


def test_estimate_assumes_free_capacity_is_filled(clock):
    """Half of the pods select a missing zone, but the cluster has capacity for them."""
    placed = pod("p").req(cpu="1").times(300)
    stuck = pod("q").req(cpu="1").nodes("zone", "In", "z").times(300)
    index, outcome = round_of(cluster(node("a", cpu="600", pods="1000"), placed, stuck))
    assert len(outcome.placed) == 300
    assert seconds_to_finish(index, outcome, Duration(wall=80, cpu=80)) == pytest.approx(
        600 * SECONDS_PER_STEP
    )


@pytest.mark.parametrize("greedy_seconds, n_diagnoses", [(1e6, 5), (900, 3), (100, 1)])
def test_diagnosis_sampling_uses_one_percent_of_greedy_time(clock, greedy_seconds, n_diagnoses, monkeypatch):
    """Of five kinds of pods, 1% of 900 s pays for three diagnoses of 3 s. At least one is always timed."""
    diagnose, calls = effort.diagnose, []

    def recording(index, end, i):
        calls.append(index.pods[i].key)
        diagnose(index, end, i)

    monkeypatch.setattr(effort, "diagnose", recording)
    unscheduled = [pod(f"p{k}").req(cpu=str(k)).times(2) for k in range(2, 7)]
    index, outcome = round_of(cluster(node("a", cpu="1"), *unscheduled))
    greedy_time = Duration(wall=greedy_seconds, cpu=greedy_seconds)
    assert seconds_to_finish(index, outcome, greedy_time) == pytest.approx(REHEARSAL_OVERHEAD + 5 * DIAGNOSIS)
    assert len(calls) == n_diagnoses


@pytest.mark.parametrize("wall, cpu, slowdown", [(2, 1, 2), (1, 1, 1), (0.9, 1, 1), (0, 0, 1)])
def test_slowdown_is_wall_time_over_cpu_time_and_at_least_one(wall, cpu, slowdown):
    assert Duration(wall, cpu).slowdown == slowdown


@pytest.mark.parametrize(
    "snapshot",
    [small_devices(3), snapshot_of(racks(1, racks=2, nodes=2, devices=2, gangs=4))],
    ids=["claims", "gangs with claims in racks"],
)
def test_sampled_steps_pass_replay(snapshot, monkeypatch):
    """A failing sample would stop early and underestimate the time."""
    index, outcome = round_of(snapshot)
    errors = []

    def recording(*arguments):
        errors.append(replay_moves(*arguments).error)

    monkeypatch.setattr(effort, "replay_moves", recording)
    seconds_to_finish(index, outcome, Duration(wall=1, cpu=1))
    assert outcome.allocations
    assert errors == ["", ""]  # one rehearsal warms the caches, and one is timed


def test_garbage_collection_is_disabled_while_sampling(monkeypatch):
    """Extrapolation would multiply the time of a collection."""
    index, outcome = round_of(cluster(node("a"), pod("p").req(cpu="1")))
    gc_enabled = []

    def cpu_seconds(work):
        gc_enabled.append(gc.isenabled())
        return 1.0

    monkeypatch.setattr(effort, "_cpu_seconds", cpu_seconds)
    seconds_to_finish(index, outcome, Duration(wall=1, cpu=1))
    assert gc_enabled == [False, False]  # the initial state is timed, and then the rehearsal
    assert gc.isenabled()
