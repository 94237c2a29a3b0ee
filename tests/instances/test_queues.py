"""The quotas, eligibility and preemption policies of Kueue, Volcano and KAI.

Quotas are in cores, and a pod requests one core unless `cpu` says otherwise. `nodes(a1x=20)` is a node named
a1x with 20 cores. `kueue_job(name, queue)` and `kai_job(name, queue)` are pending, or with `on=` have a
running pod on each of those nodes. "cpu (any)" in a message is the CPU quota of the flavor named "any".
"""

import json
from typing import NamedTuple

import pytest
from support.builders.ecosystem import HOST, KUEUE, kueue, nodes, obj, pods, queue, solve, template
from support.builders.what_if import changed
from support.generators.quotas import (
    ANY_FLAVOR,
    cluster_queue,
    cpu_pod,
    kai_job,
    kai_queue,
    kueue_job,
    resource_groups,
)
from support.releases import each_release  # noqa: F401

import kubestow
from kubestow.api.notes import conditions_on
from kubestow.diagnosis.why.question import why
from kubestow.instances.anonymous.secrets import without_secrets
from kubestow.instances.anonymous.snapshot import Anonymiser, anonymous
from kubestow.instances.manifests import parse_snapshot, snapshot_of
from kubestow.instances.writing import snapshot_json
from kubestow.models.errors import InputError
from kubestow.models.inputs.template import Template
from kubestow.models.quota_tree import QuotaUsage

LARGE_CLUSTER = [*nodes(a1x=20, a1y=20), ANY_FLAVOR]
MILLICORES = 1000
PREEMPT_LOWER = {"withinClusterQueue": "LowerPriority"}
RECLAIM = {"reclaimWithinCohort": "Any"}


class Quota(NamedTuple):
    """A Kueue quota for one flavor. A limit of None is no limit."""

    nominal: int
    borrowing_limit: int | None = None
    lending_limit: int | None = None


def jobs_of(keys):
    """Return the jobs of these pods: "default/old-0" belongs to "old"."""
    return sorted({key.partition("/")[2].rpartition("-")[0] for key in keys})


def volcano_job(name, queue_name, count):
    tasks = [{"name": "t", "replicas": count, "template": template()}]
    return obj("batch.volcano.sh/v1alpha1", "Job", name, queue=queue_name, tasks=tasks)


def volcano_queue(name, cpu, parent=None):
    return obj("scheduling.volcano.sh/v1beta1", "Queue", name, capability={"cpu": cpu}, parent=parent)


def in_cohort(name, nominal, *, borrowing_limit=None, lending_limit=None, **spec):
    """Return a ClusterQueue in the cohort "all", and its LocalQueue."""
    return cluster_queue(name, nominal, borrowing_limit, lending_limit, cohortName="all", **spec)


def admitted_without_pods(name, queue_name, **job):
    """Return only the Workload of a running `kueue_job`."""
    workload, *_pods = kueue_job(name, queue_name, **job)
    return workload


def test_available_quota_follows_lending_and_borrowing_limits():
    objects = [
        ANY_FLAVOR,
        kueue(
            "Cohort", "all", parentName="top", resourceGroups=resource_groups(any=Quota(1, borrowing_limit=2))
        ),
        kueue("Cohort", "top", resourceGroups=resource_groups(any=Quota(50))),
        *in_cohort("p", 4),
        *in_cohort("q", 10, borrowing_limit=1, lending_limit=3),
        *kueue_job("old", "q", cpu=8, on=["a1x"]),
    ]
    usage = QuotaUsage(snapshot_of(objects).quotas)
    # The cohort has 1 core of its own, 4 from p and the 3 that q lends, and may borrow 2 from "top": 10.
    # q keeps 10 - 3 = 7 for itself, so its job of 8 takes 1 of the cohort's.
    assert usage.available("cpu (any) in ClusterQueue p") == (10 - 1) * MILLICORES
    # q may use its own 10 and borrow 1.
    assert usage.available("cpu (any) in ClusterQueue q") == (10 + 1 - 8) * MILLICORES


def test_exceeded_cohort_takes_from_retained_quota():
    objects = [
        ANY_FLAVOR,
        *in_cohort("p", 2),
        *in_cohort("q", 5, lending_limit=0),
        *kueue_job("old", "p", cpu=4, on=["a1x"]),
    ]
    usage = QuotaUsage(snapshot_of(objects).quotas)
    # q lends nothing, but p already runs 2 cores over its quota, and they have to come from q.
    assert usage.available("cpu (any) in ClusterQueue q") == (5 - 2) * MILLICORES


# name -> (objects, jobs that start, jobs that are evicted)
CASES = {
    "an admitted Workload holds quota without pods": (
        [
            *cluster_queue("p", 4),
            admitted_without_pods("old", "p", cpu=3, on=["a1x"]),
            *kueue_job("new", "p", cpu=2),
        ],
        ["old"],
        [],
    ),
    "the higher Workload priority wins": (
        [*cluster_queue("p", 4), *kueue_job("many", "p", count=4), *kueue_job("urgent", "p", priority=5)],
        ["urgent"],
        [],
    ),
    "no preemption by default": (
        [
            *cluster_queue("p", 2),
            *kueue_job("old", "p", on=["a1x", "a1y"]),
            *kueue_job("new", "p", priority=5),
        ],
        [],
        [],
    ),
    "victim is evicted whole, wherever the preemptor goes": (
        [
            *nodes(b1x=30),
            *cluster_queue("p", 25, preemption=PREEMPT_LOWER),
            *kueue_job("old", "p", on=["a1x", "a1y"]),
            *kueue_job("new", "p", cpu=24, priority=5),
        ],
        ["new"],
        ["old"],
    ),
    "a newer Workload of equal priority is a victim": (
        [
            *cluster_queue("p", 2, preemption={"withinClusterQueue": "LowerOrNewerEqualPriority"}),
            *kueue_job("older", "p", on=["a1x"]),
            *kueue_job("newer", "p", on=["a1x"], created=2),
            *kueue_job("new", "p", created=1),
        ],
        ["new"],
        ["newer"],
    ),
    "only borrowed quota is reclaimed, from any priority": (
        [
            *in_cohort("p", 2, preemption=RECLAIM),
            *in_cohort("q", 2),
            *kueue_job("own", "q", cpu=2, priority=9, on=["a1x"]),
            *kueue_job("extra", "q", cpu=2, priority=8, on=["a1x"]),
            *kueue_job("new", "p", cpu=2),
        ],
        ["new"],
        ["extra"],
    ),
    "a borrower does not reclaim": (
        [
            *in_cohort("p", 1, preemption=RECLAIM),
            *in_cohort("q", 1),
            *kueue_job("old", "q", cpu=2, on=["a1x"]),
            *kueue_job("new", "p", cpu=2, priority=5),
        ],
        [],
        [],
    ),
    "borrowWithinCohort lets a borrower preempt": (
        [
            *in_cohort("p", 1, preemption=RECLAIM | {"borrowWithinCohort": {"policy": "LowerPriority"}}),
            *in_cohort("q", 1),
            *kueue_job("old", "q", cpu=2, on=["a1x"]),
            *kueue_job("new", "p", cpu=2, priority=5),
        ],
        ["new"],
        ["old"],
    ),
    "flavors with the same nodes add up": (
        [
            kueue("ResourceFlavor", "spot"),
            *cluster_queue("p", groups=resource_groups(any=Quota(2), spot=Quota(3))),
            *kueue_job("one", "p", count=3),
            *kueue_job("two", "p", count=2),
        ],
        ["one", "two"],
        [],
    ),
    "a parent's capability limits a Volcano queue": (
        [
            *(
                volcano_queue("top", cpu=3),
                volcano_queue("p", cpu=9, parent="top"),
                volcano_queue("q", cpu=9, parent="top"),
            ),
            *(volcano_job("one", "p", count=3), volcano_job("two", "q", count=2)),
        ],
        ["one-t"],
        [],
    ),
    "a cpu capability of 0 is no limit": (
        [volcano_queue("p", cpu=0), volcano_job("one", "p", count=3)],
        ["one-t"],
        [],
    ),
    "KAI's quota limits non-preemptible groups": (
        [
            kai_queue("p", limit=9, quota=1),
            *kai_job("serve", "p", count=2, priority=100),
            *kai_job("train", "p", count=2),
        ],
        ["train"],
        [],
    ),
    "KAI preempts a whole gang of its own queue": (
        [
            *(kai_queue("top", limit=4), kai_queue("p", parent="top"), kai_queue("q", parent="top")),
            *kai_job("own", "p", on=["a1x", "a1y"], priority=1),
            *kai_job("other", "q", on=["a1x", "a1y"]),
            *kai_job("new", "p", priority=50),
        ],
        ["new"],
        ["own"],
    ),
}


@pytest.mark.parametrize("case", CASES)
def test_queues_decide_admissions_and_evictions(case):
    objects, started, evicted = CASES[case]
    solution = solve([*LARGE_CLUSTER, *objects])
    assert (jobs_of(solution.placed), jobs_of(solution.evicted), solution.proven) == (started, evicted, True)


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES)
def test_anonymous_and_rewritten_inputs_have_the_same_tiers(case):
    objects = [*LARGE_CLUSTER, *CASES[case][0]]
    rewritten = parse_snapshot([("file", snapshot_json(snapshot_of(objects)))], name="file")
    tiers = solve(objects).plan.tiers
    assert solve(list(anonymous(objects, Anonymiser()))).plan.tiers == tiers
    assert kubestow.solve(rewritten, workers=1).plan.tiers == tiers


@pytest.mark.parametrize(
    "spec,reason",
    [
        ({"stopPolicy": "Hold"}, "ClusterQueue p has the stopPolicy Hold"),
        ({"namespaceSelector": None}, "does not select default"),
        ({"groups": resource_groups(lost=Quota(4))}, "ResourceFlavor lost does not exist"),
        ({"groups": [{"coveredResources": ["memory"], "flavors": []}]}, "has no quota for cpu"),
    ],
)
def test_explain_says_why_a_workload_is_never_admitted(spec, reason):
    snapshot = snapshot_of([*LARGE_CLUSTER, *cluster_queue("p", 4, **spec), *kueue_job("new", "p")])
    assert reason in kubestow.explain(snapshot, "new-0").document["message"]


TWO_CORES_LEFT = [*LARGE_CLUSTER, *cluster_queue("p", 3), *kueue_job("old", "p", on=["a1x"])]
[GANG_OF_THREE] = kueue_job("new", "p", count=3)
OVER_QUOTA = [*TWO_CORES_LEFT, GANG_OF_THREE]


def test_explain_names_the_quota_and_quotes_the_status():
    condition = {"type": "QuotaReserved", "status": "False", "message": "1 more needed"}
    later = {"type": "Admitted", "status": "False", "message": "The workload has no reservation"}
    objects = [*TWO_CORES_LEFT, GANG_OF_THREE | {"status": {"conditions": [condition, later]}}]
    text = str(kubestow.explain(snapshot_of(objects), "new-0"))
    assert "Workload default/new reports: 1 more needed" in text
    assert "its gang of 3 pods needs 3 cpu (any) in ClusterQueue p, whose quota is 3 with 1 in use" in text


def test_why_names_the_quota_and_check_confirms_it():
    snapshot = snapshot_of(OVER_QUOTA)
    answer = kubestow.why(snapshot, "new-0", workers=1)
    assert ("quota", "ClusterQueue p") in [(row["kind"], row["object"]) for row in answer.document["core"]]
    assert kubestow.check(answer.to_dict(), snapshot).holds


@pytest.mark.parametrize(
    "objects,pod,patch",
    [
        (OVER_QUOTA, "new-0", '"nominalQuota":"4"'),
        ([*LARGE_CLUSTER, kai_queue("p", limit=2), *kai_job("new", "p", count=3)], "new-0", '"limit":3000'),
        (
            [*LARGE_CLUSTER, volcano_queue("p", cpu=2), volcano_job("new", "p", count=3)],
            "new-t-0",
            '"cpu":"3"',
        ),
    ],
)
@pytest.mark.slow
def test_suggest_raises_the_quota_and_what_if_agrees(objects, pod, patch, tmp_path):
    snapshot = snapshot_of(objects)
    suggestions = kubestow.suggest(snapshot, pod, workers=1).answer.answers[0].suggestions
    [quota_suggestion] = [item for item in suggestions if item.steps[0].kind == "quota"]
    assert patch in quota_suggestion.kubectl[0]
    (tmp_path / "changes.json").write_text(json.dumps(quota_suggestion.changes), encoding="utf-8")
    [scenario] = kubestow.what_if(snapshot, tmp_path / "changes.json", workers=1).answer.scenarios
    assert len(scenario.after.optimal.placed()) == 3


def test_check_ignores_quotas_if_the_result_did():
    """A result records in its notes that it ignored quotas. Without the note, `check` enforces them."""
    snapshot = snapshot_of(OVER_QUOTA)
    result = kubestow.solve(kubestow.Cluster(snapshot).without_quotas(), workers=1).to_dict()
    assert kubestow.check(result, snapshot).holds
    assert not kubestow.check(result | {"notes": []}, snapshot).holds


def test_explain_finds_queued_job_by_name():
    meta = {"labels": {KUEUE + "queue-name": "p"}}
    job = obj("batch/v1", "Job", "batch", meta, suspend=True, template=template())
    snapshot = snapshot_of([*LARGE_CLUSTER, *cluster_queue("p", 0), job, *kueue_job("bare", "p", count=2)])
    assert kubestow.explain(snapshot, "batch").document["pod"] == "default/batch-0"
    assert kubestow.explain(snapshot, "default/bare").document["pod"] == "default/bare-0"


def test_why_names_the_stopped_queue_of_a_gang():
    snapshot = snapshot_of(
        [*LARGE_CLUSTER, *cluster_queue("p", 9, stopPolicy="Hold"), *kueue_job("new", "p", count=3)]
    )
    answer = kubestow.why(snapshot, "new", workers=1)
    [rule] = answer.document["core"]
    assert rule["text"].endswith("ClusterQueue p has the stopPolicy Hold")
    assert kubestow.check(answer.to_dict(), snapshot).holds


def test_negative_quota_is_rejected():
    with pytest.raises(InputError, match="nominalQuota: must be 0 or more, not -4"):
        snapshot_of(cluster_queue("p", -4))


@pytest.mark.slow
def test_autoscaler_estimate_buys_only_for_admitted_jobs():
    """The quota of 16 cores admits the job of 8 or that of 12. Each pod fills a node, and one node exists.

    The optimum admits the three pods and buys two nodes. The estimates admit the older job, and buy one.
    """
    jobs = [*kueue_job("older", "p", count=2, cpu=4), *kueue_job("larger", "p", count=3, cpu=4, created=1)]
    snapshot = snapshot_of([*nodes(a1x=4), ANY_FLAVOR, *cluster_queue("p", 16), *jobs])
    answer = kubestow.provision(snapshot, workers=1).answer
    assert answer.purchase.nodes == 2
    assert [estimate.purchase.nodes for estimate in answer.heuristics] == [1, 1]


@pytest.mark.slow
def test_provision_names_the_quota_that_a_whole_gang_exceeds():
    text = " ".join(str(kubestow.provision(snapshot_of(OVER_QUOTA), workers=1).to_dict()).split())
    assert "its gang of 3 pods needs 3 cpu (any) in ClusterQueue p" in text


@pytest.mark.slow
@pytest.mark.parametrize("flavors", ["a", "ab"])
def test_suggest_keeps_flavors_and_patches_no_translated_group(flavors):
    objects = [item for pool in "abc" for item in nodes({"pool": pool}, **{f"{pool}1x": 9})]
    objects += [kueue("ResourceFlavor", pool, nodeLabels={"pool": pool}) for pool in flavors]
    objects += cluster_queue("p", groups=resource_groups(**dict.fromkeys(flavors, Quota(2))))
    snapshot = snapshot_of([*objects, *kueue_job("new", "p", count=3)])
    suggestions = kubestow.suggest(snapshot, "new", workers=1).answer.answers[0].suggestions
    # A flavor becomes a node selector or affinity of the pods. No step may propose to go without it.
    assert not [step for item in suggestions for step in item.steps if step.text.startswith("without node")]
    lines = [line for item in suggestions for line in item.kubectl]
    assert not [line for line in lines if "patch podgroup" in line]
    assert any(line.startswith("# change Workload/new, so that its gang") for line in lines)


def test_quotas_can_be_ignored():
    cluster = kubestow.Cluster(snapshot_of(OVER_QUOTA)).without_quotas()
    assert len(kubestow.solve(cluster, workers=1).placed) == 3


@pytest.mark.slow
def test_planners_respect_quotas():
    snapshot = snapshot_of(OVER_QUOTA)
    assert kubestow.fit(snapshot, "old-0", workers=1).fit.optimal.copies == 2  # the cores left in the quota
    assert kubestow.provision(snapshot, ["three-sizes"], workers=1).answer.purchase.nodes == 0
    assert not kubestow.rebalance(snapshot, goal="admit", workers=1).answer.optimal.bindings


def test_admitted_workload_keeps_its_assigned_nodes():
    admitted = admitted_without_pods("old", "acme", on=["a1y"], flavor="acme")
    hosts = {
        "valuesPerLevel": [{"individual": {"prefix": "a1", "roots": ["y"]}}],
        "podCounts": {"universal": 1},
    }
    admitted["status"]["admission"]["podSetAssignments"][0]["topologyAssignment"] = {
        "levels": [HOST],
        "slices": [hosts],
    }
    topology, flavor, *_queues = queue()
    objects = [
        *nodes(a1x=1, a1y=2),
        topology,
        flavor,
        *cluster_queue("acme", groups=resource_groups(acme=Quota(9))),
    ]
    objects += [admitted, *kueue_job("new", "acme", count=3)]
    assert solve(objects).placed == {"default/old-0": "a1y"}
    # Anonymising changes the names of the pod and its node, so only the count can be compared.
    assert len(solve(list(anonymous(objects, Anonymiser()))).placed) == 1


@pytest.mark.parametrize("quota,placed", [(3, 2), (2, 0)])
def test_elastic_workload_needs_quota_only_for_added_pods(quota, placed):
    annotations = {KUEUE + "workload-slice-name": "old"}
    first, running = kueue_job("old", "p", on=["a1x"])
    [second] = kueue_job("grown", "p", count=3, created=1)
    for item in (first, second):
        item["metadata"]["annotations"] = annotations
    gates = [{"name": KUEUE + "elastic-job"}]
    added = [
        cpu_pod(f"old-{k}", annotations={KUEUE + "workload": "old"}, schedulingGates=gates) for k in (1, 2)
    ]
    assert (
        len(solve([*LARGE_CLUSTER, *cluster_queue("p", quota), first, second, running, *added]).placed)
        == placed
    )


def test_multi_kueue_job_has_no_pods_here():
    meta = {"labels": {KUEUE + "queue-name": "p"}}
    job = obj("batch/v1", "Job", "far", meta, managedBy=KUEUE + "multikueue", template=template())
    assert not snapshot_of([*LARGE_CLUSTER, *cluster_queue("p", 4), job], expand=True).pods


@pytest.mark.parametrize(
    "objects",
    [
        [kueue("Cohort", "a", parentName="b"), kueue("Cohort", "b", parentName="a")],
        [kai_queue("a", parent="a")],
        [volcano_queue("a", cpu=1, parent="a")],
    ],
)
def test_cycle_of_queues_is_rejected(objects):
    with pytest.raises(InputError, match="must form a tree"):
        snapshot_of(objects)


def test_kai_snapshot_is_read():
    def untyped(items):
        return [{key: item[key] for key in item.keys() - {"kind", "apiVersion"}} for item in items]

    group, *pods = kai_job("new", "p", count=3)
    lists = {
        "nodes": nodes(a1x=4),
        "pods": pods,
        "podGroups": [group],
        "queues": [kai_queue("p", limit=2)],
        "topologies": [],
    }
    content = json.dumps({"rawObjects": {name: untyped(items) for name, items in lists.items()}}).encode()
    snapshot = parse_snapshot([("snapshot.json", content)], name="snapshot.json")
    assert (len(snapshot.pods), kubestow.greedy(snapshot).placed) == (3, {})


@pytest.mark.slow
def test_suggest_raises_a_quota_no_further_than_needed():
    jobs = [
        *kueue_job("kept", "p", count=4),
        *kueue_job("new", "p", count=5),
        *kueue_job("large", "p", cpu=19),
    ]
    snapshot = snapshot_of([*LARGE_CLUSTER, *cluster_queue("p", 4), *jobs])
    [best, *_] = kubestow.suggest(snapshot, "new", workers=1).answer.answers[0].suggestions
    assert [step.text for step in best.steps] == ["raise the quota: nominalQuota of cpu (any) from 4 to 9"]


@pytest.mark.slow
def test_suggested_quota_counts_what_the_queue_may_borrow():
    """The job needs 12 GPUs. Its queue has 2 and may borrow 2."""
    [best, *_] = kubestow.suggest("queued-jobs", "detect", workers=1).answer.answers[0].suggestions
    assert [step.text.rpartition(" from ")[2] for step in best.steps] == ["2 to 10"]


def test_fit_names_the_quota_that_limits_it():
    [quota] = kubestow.fit(snapshot_of(OVER_QUOTA), "old-0", workers=1).fit.quotas
    assert "cpu (any) in ClusterQueue p" in quota
    ample_quota = snapshot_of([*nodes(a1x=3), ANY_FLAVOR, *cluster_queue("p", 9), *kueue_job("new", "p")])
    assert not kubestow.fit(ample_quota, "new-0", workers=1).fit.quotas


def blocking_rules(objects):
    answer = why(snapshot_of(objects), "new")
    assert kubestow.check(answer, snapshot_of(objects)).holds
    return {row["object"]: row["text"] for row in answer["core"]}


def test_why_names_the_lending_limit_of_another_queue():
    rules = blocking_rules(
        [
            *LARGE_CLUSTER,
            *in_cohort("p", 2),
            *in_cohort("q", 8, lending_limit=1),
            *kueue_job("new", "p", count=5),
        ]
    )
    assert rules["ClusterQueue q"] == "lending limit of 1 cpu (any), which keeps 7 idle"


@pytest.mark.parametrize(
    "flavors, source, text",
    [
        ("a", "ResourceFlavor a", "the flavor's nodes have pool=a"),
        ("ab", "ResourceFlavor a, b", "only the nodes of its queue's flavors"),
    ],
)
def test_why_attributes_node_labels_to_their_flavors(flavors, source, text):
    sizes = {"a": 1, "b": 1, "c": 9}
    objects = [item for pool, cpu in sizes.items() for item in nodes({"pool": pool}, **{f"{pool}1x": cpu})]
    objects += [kueue("ResourceFlavor", pool, nodeLabels={"pool": pool}) for pool in flavors]
    objects += cluster_queue("p", groups=resource_groups(**dict.fromkeys(flavors, Quota(9))))
    assert blocking_rules([*objects, *kueue_job("new", "p", cpu=4)])[source] == text


@pytest.mark.parametrize(
    "objects, message",
    [
        (in_cohort("p", 2, lending_limit=3), "lendingLimit: must be at most the nominalQuota"),
        (cluster_queue("p", *Quota(2, borrowing_limit=1)), "borrowingLimit: requires spec.cohortName"),
        (cluster_queue("p", groups=2 * resource_groups(any=Quota(1))), "cpu is in two groups"),
        (
            in_cohort("p", 2, preemption={"borrowWithinCohort": {"policy": "LowerPriority"}}),
            "requires a reclaim",
        ),
    ],
)
def test_queues_that_kueue_rejects_are_rejected(objects, message):
    with pytest.raises(InputError, match=message):
        snapshot_of(objects)


@pytest.mark.parametrize(
    "reason, n_victims", [("PodsReadyTimeout", 0), ("AdmissionCheck", 0), ("Preempted", 1)]
)
def test_some_evictions_make_a_workload_newer_than_a_running_one(reason, n_victims):
    [requeued] = kueue_job("requeued", "p", created=1)
    eviction = {"type": "Evicted", "status": "True", "lastTransitionTime": "2026-01-01T00:05:00Z"}
    requeued["status"] = {"conditions": [eviction | {"reason": reason}]}
    queue = cluster_queue("p", 1, preemption={"withinClusterQueue": "LowerOrNewerEqualPriority"})
    objects = [*nodes(a1x=9), *queue, *kueue_job("running", "p", on=["a1x"], created=3), requeued]
    assert len(solve(objects).plan.evictions) == n_victims


def test_preferring_preemption_to_another_flavor_is_a_condition():
    objects = [item for pool in "ab" for item in nodes({"pool": pool}, **{f"{pool}1x": 9})]
    objects += [kueue("ResourceFlavor", pool, nodeLabels={"pool": pool}) for pool in ("a", "b")]
    spec = {"preemption": PREEMPT_LOWER, "flavorFungibility": {"whenCanPreempt": "MayStopSearch"}}
    objects += cluster_queue("p", groups=resource_groups(a=Quota(2), b=Quota(2)), **spec)
    old = pods("old", 2, {KUEUE + "queue-name": "p"}, nodeName="a1x")
    plan = solve([*objects, *old, *kueue_job("new", "p", priority=5)]).plan
    assert any("flavorFungibility" in item.cause for item in plan.conditions)


@pytest.mark.parametrize(
    "objects, annotations, placed",
    [
        ([], None, 0),
        ([volcano_queue("default", cpu=9)], None, 1),
        ([], {"volcano.sh/preemptable": "true"}, 1),
    ],
)
def test_bare_volcano_pod_needs_volcano_in_input(objects, annotations, placed):
    pod = obj("v1", "Pod", "bare", {"annotations": annotations}, **template(schedulerName="volcano")["spec"])
    assert len(kubestow.solve(snapshot_of([*nodes(a1x=4), *objects, pod]), workers=1).placed) == placed


def test_borrowing_from_queue_with_pending_job_is_conditional():
    jobs = [*kueue_job("old", "p", on=["a1x"]), *kueue_job("big", "p", cpu=2), *kueue_job("guest", "q")]
    plan = solve([*LARGE_CLUSTER, *in_cohort("p", 2), *in_cohort("q", 0), *jobs]).plan
    assert [item.pods for item in plan.conditions if "keeps free" in item.cause] == [("default/guest-0",)]


def test_queues_own_pending_job_adds_no_condition():
    jobs = [*kueue_job("old", "p", on=["a1x"]), *kueue_job("big", "p", cpu=2), *kueue_job("own", "p", cpu=1)]
    snapshot = snapshot_of([*LARGE_CLUSTER, *in_cohort("p", 2), *in_cohort("q", 0), *jobs])
    assert conditions_on(snapshot, placed=True) == ()


@pytest.mark.parametrize("anonymise", [False, True])
def test_snapshot_keeps_the_assigned_nodes(anonymise):
    workload = admitted_without_pods("old", "p", on=["a1y"])
    domains = {
        "valuesPerLevel": [{"individual": {"prefix": "a1", "roots": ["y"]}}],
        "podCounts": {"universal": 1},
    }
    [assigned] = workload["status"]["admission"]["podSetAssignments"]
    assigned["topologyAssignment"] = {"levels": [HOST], "slices": [domains]}
    saved = without_secrets([*nodes(a1x=9, a1y=1), ANY_FLAVOR, *cluster_queue("p", 4), workload])
    snapshot = snapshot_of(anonymous(saved, Anonymiser()) if anonymise else saved)
    assert snapshot.pods[0].spec.node_selector == {HOST: snapshot.nodes[1].name}


@pytest.mark.parametrize("policy, gated", [("None", False), ("HoldAndDrain", True)])
def test_what_if_releases_pods_once_their_queue_admits_them(policy, gated):
    before = snapshot_of([*LARGE_CLUSTER, *cluster_queue("q", 4, stopPolicy="Hold"), *kueue_job("new", "q")])
    assert before.pods[0].spec.scheduling_gates
    after = changed(before, {"set": "clusterqueue/q", "field": "spec.stopPolicy", "value": policy})
    assert bool(after.snapshot.pods[0].spec.scheduling_gates) == gated


@pytest.mark.parametrize("victim_priority, may_evict", [(49, True), (99, True), (100, False)])
def test_adding_copies_keeps_the_victims_of_queued_pods(victim_priority, may_evict):
    queued = cpu_pod("queued", 1, labels={KUEUE + "queue-name": "q"})
    victim = cpu_pod("victim", 1, "a1x")
    queued["spec"]["priority"], victim["spec"]["priority"] = 100, victim_priority
    snapshot = snapshot_of([*LARGE_CLUSTER, *cluster_queue("q", 4), victim, queued])
    _, queued_pod = snapshot.pods
    running, original, copy = Template(queued_pod).add_copies(snapshot, 1).snapshot.pods
    for pod in (original, copy):
        assert (running.priority < pod.spec.queueing.evicts_below) == may_evict
