"""Virtual time always advances, and an interrupt ends a run."""

from types import SimpleNamespace

import pytest
from support.runners.simulation import Run, bundled, scenario

from kubestow.models.inputs.scenario import SECOND
from kubestow.planners.simulate import round_planner
from kubestow.planners.simulate.simulate import OptimalScheduler

# Two PDBs cover the victim, so the eviction API returns 500, and its guard forbids deletion.
TWO_BUDGETS = """
kind: Scenario
duration: 60s
cluster:
  objects:
  - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: low}, value: 100, allowDisruptionByPriorityGreaterThanOrEqual: 1000}
  - {apiVersion: scheduling.k8s.io/v1, kind: PriorityClass, metadata: {name: high}, value: 500}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: one}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: low}}}}
  - {apiVersion: policy/v1, kind: PodDisruptionBudget, metadata: {name: two}, spec: {maxUnavailable: 1, selector: {matchLabels: {app: low}}}}
  - {apiVersion: v1, kind: Node, metadata: {name: n-1}, status: {allocatable: {cpu: "2", pods: "9"}}}
  - apiVersion: apps/v1
    kind: ReplicaSet
    metadata: {name: v}
    spec:
      replicas: 1
      selector: {matchLabels: {app: low}}
      template:
        metadata: {labels: {app: low}}
        spec: {priorityClassName: low, containers: [{name: m, resources: {requests: {cpu: "2"}}}]}
events:
- at: 10s
  add:
  - {apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {priorityClassName: high, containers: [{name: m, resources: {requests: {cpu: "2"}}}]}}
"""  # noqa: E501


def test_a_refused_preemptor_backs_off(tmp_path):
    result = Run(scenario(tmp_path, TWO_BUDGETS))
    assert {e["code"] for e in result.of("EvictionRefused")} == {500}
    # The backoff is 1, 2, 4, 8, 10, ... seconds, rounded up to a whole second. No other pod is tried.
    times = result.times("Attempt", pod="default/p")
    assert times == [10.001, 12.001, 15.001, 20.001, 29.001, 40.001, 51.001]
    assert result.of("PodEvicted") == []


def test_optimal_rounds_go_on_while_evictions_are_refused(tmp_path):
    result = Run(scenario(tmp_path, TWO_BUDGETS), OptimalScheduler)
    times = result.times("Attempt", pod="default/p")
    assert times == sorted(set(times))
    assert result.simulation.world.clock.now == 60 * SECOND


@pytest.mark.slow
@pytest.mark.parametrize("every, rounds", [("5s", 10 * 13), ("0s", 12 + 13 + 59)])
def test_clock_advances_if_rounds_wake_their_own_pods(tmp_path, every, rounds):
    class Restless(OptimalScheduler):
        def apply(self, popped):
            for item in popped:
                self._world.queue.fail(item, ("NodeName",))
                self._world.queue.activate([item.pod])
            return True

    result = Run(scenario(tmp_path, f"{TWO_BUDGETS}scheduler: {{optimal: {{every: {every}}}}}"), Restless)
    assert result.simulation.world.clock.now == 60 * SECOND
    assert result.record.rounds == rounds  # ten at each interval, or a burst per arrival and one a second


def test_an_interrupt_ends_the_run_and_not_a_round(tmp_path, monkeypatch):
    interrupted = SimpleNamespace(plan=SimpleNamespace(stats=SimpleNamespace(interrupted=True)))
    monkeypatch.setattr(round_planner, "solve_round", lambda *given, after: interrupted)
    with pytest.raises(KeyboardInterrupt):
        Run(scenario(tmp_path, TWO_BUDGETS), OptimalScheduler)


def test_driver_delay_applies_to_optimal_rounds():
    result = Run(bundled("a-driver-prepares-a-claim"), OptimalScheduler)
    first, second = result.of("Attempt")
    assert (first["result"], first["plugins"]) == ("unschedulable", ["DynamicResources"])
    assert second["result"] == "scheduled"
    assert second["t"] - first["t"] >= result.simulation.world.delays.driver / SECOND > 0
