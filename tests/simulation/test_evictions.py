"""KEP-4664 in simulation: eviction API responses and the scheduler's reaction.

A *guarded* pod is one whose PodDisruptionBudget (PDB) the preemptor's priority is too low to violate.
"""

import json

import pytest
from support.runners.simulation import Run, scenario


def manifest(api_version, kind, name, labels=None, **fields):
    return {
        "apiVersion": api_version,
        "kind": kind,
        "metadata": {"name": name, "labels": labels or {}},
        **fields,
    }


PRIORITY_CLASSES = [
    manifest(
        "scheduling.k8s.io/v1",
        "PriorityClass",
        "low",
        value=100,
        allowDisruptionByPriorityGreaterThanOrEqual=1000,
    ),
    manifest("scheduling.k8s.io/v1", "PriorityClass", "middle", value=200),
    manifest("scheduling.k8s.io/v1", "PriorityClass", "high", value=500),
]


def pdb(name, **limit):
    """Return a PDB that covers the guarded pods."""
    return manifest(
        "policy/v1",
        "PodDisruptionBudget",
        name,
        spec={**limit, "selector": {"matchLabels": {"app": "guarded"}}},
    )


def node(name):
    """Return a node that has room for one pod."""
    status = {"allocatable": {"cpu": "2", "pods": "9"}}
    return manifest("v1", "Node", name, labels={"kubernetes.io/hostname": name}, status=status)


def pod(name, *, app, priority_class, on=None, phase="Running"):
    containers = [{"name": "m", "resources": {"requests": {"cpu": "2"}}}]
    spec = {"priorityClassName": priority_class, "containers": containers}
    if on is None:
        return manifest("v1", "Pod", name, labels={"app": app}, spec=spec)
    return manifest(
        "v1", "Pod", name, labels={"app": app}, spec={**spec, "nodeName": on}, status={"phase": phase}
    )


def guarded_pod(name, *, on, phase="Running"):
    return pod(name, app="guarded", priority_class="low", on=on, phase=phase)


def run(tmp_path, objects, *events, **scenario_fields):
    """Simulate a cluster whose scheduler requests an eviction 2 s after it has chosen the victim."""
    document = {
        "kind": "Scenario",
        "duration": "2m",
        "scheduler": {"preemptionDelay": "2s"},
        "cluster": {"objects": PRIORITY_CLASSES + objects},
        "events": events,
    }
    return Run(scenario(tmp_path, json.dumps(document | scenario_fields)))


KEEP_ONE = pdb("keep", minAvailable=1)
TWO_GUARDED_PODS = [
    KEEP_ONE,
    node("n-1"),
    node("n-2"),
    guarded_pod("v-1", on="n-1"),
    guarded_pod("v-2", on="n-2"),
]
PREEMPTOR_ARRIVES = {"at": "10s", "add": [pod("p", app="urgent", priority_class="high")]}
# This comes between the preemptor's choice of v-1 and its eviction request.
DRAIN_USES_UP_PDB = {"at": "11s", "drain": "n-2"}


def test_a_refused_eviction_leads_to_another_candidate(tmp_path):
    unguarded = pod("w", app="other", priority_class="middle", on="n-3")
    result = run(tmp_path, [*TWO_GUARDED_PODS, node("n-3"), unguarded], PREEMPTOR_ARRIVES, DRAIN_USES_UP_PDB)
    assert [e["node"] for e in result.of("PodNominated")] == ["n-1", "n-3"]
    assert [e["code"] for e in result.of("EvictionRefused", preemptor="default/p")] == [429]
    assert [e["pod"] for e in result.of("PodEvicted", preemptor="default/p")] == ["default/w"]
    # 10 s + the delay of 2 s + w's grace period of 30 s + two scheduling cycles of 1 ms
    assert result.bound("p") == (42.002, "n-3")


def test_a_refused_eviction_without_another_candidate_deletes_nothing(tmp_path):
    result = run(tmp_path, TWO_GUARDED_PODS, PREEMPTOR_ARRIVES, DRAIN_USES_UP_PDB)
    assert result.of("Attempt", result="nominated")[0]["node"] == "n-1"
    assert [e["code"] for e in result.of("EvictionRefused", preemptor="default/p")] == [429]
    assert result.times("PreemptionGivenUp") == [12.001]  # 10 s + a cycle of 1 ms + the delay of 2 s
    assert [e["by"] for e in result.of("PodEvicted")] == ["drain"]
    assert result.simulation.world.pod("default/v-1") is not None
    assert result.record.waiting == 1


def test_drain_retries_until_pdb_allows_eviction(tmp_path):
    """The drain retries every 5 s, and a second pod satisfies the PDB soon after 21 s."""
    objects = [KEEP_ONE, node("n-1"), guarded_pod("v-1", on="n-1")]
    second_pod_arrives = {"at": "21s", "add": [node("n-2"), guarded_pod("v-2", on="n-2")]}
    result = run(tmp_path, objects, {"at": "10s", "drain": "n-1"}, second_pod_arrives)
    assert result.times("EvictionRefused") == [10, 15, 20]
    assert result.times("PodEvicted", pod="default/v-1") == [25]
    assert result.times("PodGone", pod="default/v-1") == [25 + 30]  # after its grace period


def test_two_pdbs_make_eviction_fail_with_500(tmp_path):
    objects = [KEEP_ONE, pdb("keep-too", minAvailable=1), node("n-1"), guarded_pod("v", on="n-1")]
    result = run(tmp_path, objects, {"at": "10s", "drain": "n-1"})
    assert {e["code"] for e in result.of("EvictionRefused")} == {500}


@pytest.mark.parametrize(
    "disrupted_pod, victims",
    [
        pytest.param(
            guarded_pod("v-0", on="n-1", phase="Succeeded"),
            ["default/v-1"],
            id="it has finished, so the one disruption is left for v-1",
        ),
        pytest.param(
            guarded_pod("v-0", on="gone"), [], id="its node is gone, but it still uses up the one disruption"
        ),
    ],
)
def test_pod_listed_as_disrupted_is_not_evicted_again(disrupted_pod, victims, tmp_path):
    """The PDB lists v-0 as disrupted 10 s before the start, but v-0 takes up no node any more."""
    budget = pdb("keep", maxUnavailable=1) | {"status": {"disruptedPods": {"v-0": "2026-01-01T00:00:00Z"}}}
    objects = [budget, node("n-1"), disrupted_pod, guarded_pod("v-1", on="n-1")]
    result = run(tmp_path, objects, PREEMPTOR_ARRIVES, start="2026-01-01T00:00:10Z")
    assert [e["pod"] for e in result.of("PodEvicted", preemptor="default/p")] == victims
