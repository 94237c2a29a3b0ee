"""Attempts whose preemption a guard stops are counted, whatever their messages say."""

from dataclasses import replace

import pytest
from support.builders.scenarios import pod, table, write_scenario

from kubestow.instances.scenarios.loader import load_scenario
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.planners.simulate.scenarios import simulation_of

GUARD = {
    "apiVersion": "scheduling.k8s.io/v1",
    "kind": "PriorityClass",
    "metadata": {"name": "guarded"},
    "value": 1,
    "allowDisruptionByPriorityGreaterThanOrEqual": 100,
}
BUDGET = {
    "apiVersion": "policy/v1",
    "kind": "PodDisruptionBudget",
    "metadata": {"name": "all"},
    "spec": {"minAvailable": 1, "selector": {"matchLabels": {"app": "a"}}},
}


@pytest.mark.parametrize("cpu, is_guarded", [(1, True), (4, False)])
@pytest.mark.parametrize("size", [1, 2])
@pytest.mark.parametrize(
    "scheduler, version",
    [("greedy", KubeVersion.V1_36), ("greedy", max(KubeVersion)), ("optimal", KubeVersion.V1_36)],
)
def test_guarded_attempts_are_counted(tmp_path, monkeypatch, scheduler, version, size, cpu, is_guarded):
    monkeypatch.setattr("kubestow.framework.cycle.preemption.GUARDED", "another text")
    victim = pod("victim", "3", labels={"app": "a"}, nodeName="n-0", priorityClassName="guarded")
    objects = [GUARD, BUDGET, victim | {"status": {"phase": "Running"}}]
    objects.append(pod("high", "1", nodeName="n-0", priority=50))
    event = table(tmp_path, f"arrival,duration,cpu,count,priority\n5,9,{cpu},{size},10")
    scenario = load_scenario(write_scenario(tmp_path, event, objects=objects, duration=20))
    scenario = replace(scenario, snapshot=replace(scenario.snapshot, kube_version=version))
    record = simulation_of(scenario, scheduler).run()
    assert record.wasted >= size
    assert record.metrics.guarded_preemptions == (record.wasted if is_guarded else 0)
