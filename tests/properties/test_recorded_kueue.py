"""Bounds and scores, against what the real Kueue did.

The data has generated rounds, each with the outcome of Kueue (commit ff69552e, with its webhooks) beside the
Job controller and kube-scheduler 1.34.3: admissions, victims, and the number of pods that were bound.
"""

import json
import lzma
from collections import Counter
from copy import deepcopy
from pathlib import Path

import pytest

import kubestow as ks
from kubestow.instances.manifests import snapshot_of

ROUNDS = json.loads(lzma.decompress((Path(__file__).parents[1] / "data/kueue-rounds.json.xz").read_bytes()))
CONDITIONS = {
    "reclaim-after-a-new-borrower": "may reclaim more",
    "fitting-job-frees-quota-for-a-guest": "evicts only for a job that does not fit",
    "never-preempts-beside-one-that-may": "evicts only for a job that does not fit",
    "cordoned-node-tolerated": "no node that is cordoned",
    "quota-admits-a-job-in-part": "only some pods find a node",
    "topology-without-hosts": "only some pods find a node",
}


def cluster_of(name):
    return snapshot_of(deepcopy(ROUNDS[name]["items"]))


def other_than_timeouts(conditions):
    """No pod of the recorded rounds is ready, but no timeout ran out, so that excuses no outcome."""
    return [item for item in conditions if "waitForPodsReady" not in item.cause]


def slow_unless_conditional(names):
    cases = []
    for name in names:
        marks = [] if name in CONDITIONS else [pytest.mark.slow]
        cases.append(pytest.param(name, marks=marks))
    return cases


def recorded_tiers(snapshot, outcome):
    """Count Kueue's placements and victims. A bare Workload has no pods, so its admission counts."""
    tiers = Counter()
    pending = {pod.metadata.controller.name: pod.priority for pod in snapshot.pods if not pod.spec.node_name}
    for job, pod_sets in outcome["admitted"].items():
        n_admitted = sum(each["count"] for each in pod_sets.values())
        tiers[f"scheduled[priority={pending[job]}]"] += outcome["boundPods"].get(job, n_admitted)
    for pod in snapshot.pods:
        if pod.metadata.controller and pod.metadata.controller.name in outcome["evicted"]:
            level = min(priority for priority in pending.values() if priority > pod.priority)
            tiers[f"evicted[priority={level},victim={pod.priority}]"] += 1
    return tiers


@pytest.mark.parametrize("name", slow_unless_conditional(ROUNDS))
def test_no_recorded_outcome_beats_an_unconditional_bound(name):
    snapshot = cluster_of(name)
    plan, recorded = ks.solve(snapshot, work_limit=5).plan, recorded_tiers(snapshot, ROUNDS[name]["outcome"])
    assert plan.status == "OPTIMAL"
    signed = [(-1 if t.sense == "max" else 1, t) for t in plan.tiers if t.name.startswith(("sched", "evict"))]
    holds = [s * recorded[t.name] for s, t in signed] >= [s * t.bound for s, t in signed]
    assert holds or other_than_timeouts(plan.conditions)


@pytest.mark.parametrize("name", CONDITIONS)
def test_condition_names_how_kueue_differs(name):
    [condition] = other_than_timeouts(ks.solve(cluster_of(name), work_limit=5).conditions)
    assert CONDITIONS[name] in condition.cause


@pytest.mark.parametrize(
    "name", ["preempt-in-queue", "preempt-while-borrowing", "victim-moves-to-another-rack"]
)
def test_eviction_that_kueue_makes_is_unconditional(name):
    solution = ks.solve(cluster_of(name), work_limit=5)
    assert solution.evicted
    assert not solution.conditions


def assigns_hosts(name):
    pod_sets = [each for job in ROUNDS[name]["outcome"]["admitted"].values() for each in job.values()]
    cannot_be_bound = name in ("topology-without-hosts", "anti-affinity-in-a-rack")
    return pod_sets and all("domains" in each for each in pod_sets) and not cannot_be_bound


def later_workloads(name):
    """Yield a round's Workloads with their status after it."""
    outcome = ROUNDS[name]["outcome"]
    for item in (deepcopy(each) for each in ROUNDS[name]["items"] if each["kind"] == "Workload"):
        job = item["metadata"].get("ownerReferences", [item["metadata"]])[0]["name"]
        if job in outcome["evicted"]:
            item["status"] = {"conditions": [{"type": "Evicted", "status": "True"}]}
        elif job in outcome["admitted"]:
            assignments = []
            for pod_set, each in outcome["admitted"][job].items():
                domains = [{"values": [host], "count": n} for host, n in each["domains"].items()]
                hosts = {"levels": ["kubernetes.io/hostname"], "domains": domains}
                assignments.append({"name": pod_set, "count": each["count"], "topologyAssignment": hosts})
            item["status"] = {"admission": {"podSetAssignments": assignments}}
        yield item


@pytest.mark.parametrize("name", slow_unless_conditional(filter(assigns_hosts, ROUNDS)))
def test_dump_of_workloads_scores_as_recorded(name):
    snapshot, later = cluster_of(name), ks.Cluster(snapshot_of(later_workloads(name)))
    result = ks.compare(snapshot, placements=later, work_limit=1)
    given, recorded = result.given.plan, recorded_tiers(snapshot, ROUNDS[name]["outcome"])
    assert len(given.placed()) + len(given.evictions) == recorded.total()
    assert other_than_timeouts(result.optimal.conditions) or result.optimal >= result.given
    assert ks.check(result.to_dict(), snapshot).holds


@pytest.mark.parametrize(
    "name, job, text",
    [
        ("excluded-resource", "train", "It fits on 1 of 2 nodes"),
        ("deactivated", "paused", "its Workload is deactivated"),
        ("missing-topology", "train", "is inactive, because Topology"),
    ],
)
def test_explain_gives_kueues_reason(name, job, text):
    answer = " ".join(str(ks.explain(cluster_of(name), job)).split())
    assert text in answer
    assert "no quota" not in answer


def test_comparison_says_that_greedy_is_not_kueue():
    first_screen = str(ks.compare(cluster_of("small-pods-share-a-node"), work_limit=5)).partition("\n\n")[0]
    assert "Greedy is not Kueue" in first_screen


def test_study_says_that_greedy_is_not_kueue():
    studied = ks.Study(["queued-jobs"], work_limit=0.1).run()
    for notes in (studied.notes, studied.statistics.notes):
        assert sum("not Kueue" in note for note in notes) == 1
