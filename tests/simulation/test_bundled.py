"""Each bundled scenario behaves as its description says."""

import pytest
from support.runners.simulation import Run, bundled

from kubestow.instances import scenarios


@pytest.mark.parametrize("name", scenarios.NAMES)
def test_every_scenario_has_description(name):
    story = scenarios.describe(name)
    assert all(story)
    assert bundled(name).name == name


def test_every_file_is_listed():
    folder = scenarios.path(scenarios.NAMES[0]).parent
    assert sorted(scenarios.NAMES) == sorted(p.stem for p in folder.glob("*.yaml"))


def test_only_matching_nodes_wake_the_pods():
    result = Run(bundled("a-matching-node-comes"))
    assert result.bound("on-flash") == (30.001, "plain-1")
    assert result.bound("on-tape") == (40.001, "tape-1")
    assert result.record.wasted == 2  # only the first attempts


def test_without_hints_every_node_wakes_the_pods():
    gates = "SchedulerQueueingHints=false"
    quiet, noisy = Run(bundled("zone-outage")), Run(bundled("zone-outage", gates))
    assert noisy.record.wasted > quiet.record.wasted


def test_a_pending_pod_skips_its_backoff():
    result = Run(bundled("a-driver-prepares-a-claim"))
    assert [(e["t"], e["result"]) for e in result.of("Attempt")] == [
        (0.001, "unschedulable"),
        (3.002, "scheduled"),
    ]
    incoming = result.simulation.world.queue.counts.incoming
    assert all(queue != "backoff" for queue, _ in incoming)


def test_guarded_pdb_is_violated_only_by_sufficient_priority():
    result = Run(bundled("guarded-service"))
    first, *others = result.of("PodEvicted")
    assert (first["preemptor"], first["by"], first["violates"]) == ("default/urgent-0", "eviction", False)
    assert result.bound("urgent-1") == (60.001, "n-3")
    assert [(e["preemptor"].removeprefix("default/"), e["by"]) for e in others] == [
        ("vital-0", "eviction"),
        ("vital-1", "eviction"),
        ("vital-2", "eviction"),
        ("vital-3", "deletion"),
    ]
    assert result.record.violations == 1
    assert result.bound("urgent-0") == (15.002, "n-2")  # five seconds of grace


def test_urgent_pod_violates_pdb_without_feature_gate():
    result = Run(bundled("guarded-service", "DisruptionPolicyInPriorityClass=false"))
    assert result.record.violations > 1
    assert {e["by"] for e in result.of("PodEvicted")} == {"deletion"}


def test_guarded_training_job_is_never_evicted():
    result = Run(bundled("guarded-training-job"))
    assert result.record.evictions == 0
    assert result.bound("urgent-0")[0] > 90
    assert len(result.of("PodFinished")) == 5


def test_the_rollout_ends_with_new_pods_only():
    result = Run(bundled("rolling-update"))
    bound = {e["pod"] for e in result.of("PodBound")}
    deleted = {e["pod"] for e in result.of("PodGone")}
    assert len(bound) == 18
    assert len(bound - deleted) == 9
    assert len({pod.rsplit("-", 1)[0] for pod in bound - deleted}) == 1


def test_zone_outage_delays_only_pods_that_count_the_zone():
    result = Run(bundled("zone-outage"))
    late = [e["pod"] for e in result.of("PodBound") if e["t"] > 160]
    assert late
    assert all(pod.startswith("default/web-") for pod in late)
    assert {int(e["t"]) for e in result.of("PodBound") if e["t"] > 160} == {240}
    rebound = [e["pod"] for e in result.of("PodBound") if 150 <= e["t"] < 160]
    assert len([pod for pod in rebound if pod.startswith("default/api-")]) == 4


@pytest.mark.slow
def test_hour_of_arrivals_ends_without_pending_pods():
    result = Run(bundled("hour-of-arrivals"))
    assert result.record.waiting == 0
    assert len(result.record.waits) > 2000
    assert result.record.node_hours > 200
    assert result.of("StockOut")
