"""Gangs of other systems, from their manifests to the answers of each command.

The builders name their queue, job or group "acme", and its pods acme-0, acme-1, ... `queue()` returns Kueue's
Topology, ResourceFlavors, ClusterQueue and LocalQueue; its keywords are the flavors.
"""

import json
from dataclasses import replace

import pytest
from support.builders.ecosystem import (
    BLOCK,
    HOST,
    KUEUE,
    LEVELS,
    RACK,
    hypernode,
    job,
    nodes,
    obj,
    pod_set,
    pods,
    queue,
    solve,
    template,
    workload,
)
from support.releases import each_release  # noqa: F401

import kubestow
from kubestow.instances.anonymous.secrets import without_secrets
from kubestow.instances.anonymous.snapshot import Anonymiser, anonymous
from kubestow.instances.manifests import snapshot_of
from kubestow.instances.writing import snapshot_json
from kubestow.models.errors import InputError
from kubestow.models.kubernetes.kube_version import KubeVersion

# Each pod requests one core. `a1x=2` is host x in rack 1 of block a, with 2 cores. So the racks a1, a2 and b1
# have 3, 3 and 2 cores, and block a has 6. The rack label is only the digit, so a1 and b1 share its value.
NODES = nodes(a1x=2, a1y=1, a2x=3, b1x=2)
SETTINGS = [
    *queue(),
    obj("kai.scheduler/v1alpha1", "Topology", "acme", levels=[LEVELS[0], LEVELS[1] | {"alias": "rack"}]),
    hypernode("acme-1", 1, {"regexMatch": {"pattern": "^a1"}}),
    hypernode("acme-2", 1, {"labelMatch": {"matchLabels": {RACK: "2"}}}),
    hypernode("acme-3", 1, {"exactMatch": {"name": "b1x"}}),
    hypernode("acme-a", 2, {"exactMatch": {"name": "acme-1"}}, {"exactMatch": {"name": "acme-2"}}),
]
KAI_RACK = {"topology": "acme", "requiredTopologyLevel": "rack"}
TIER_1 = {"highestTierAllowed": 1}


def coscheduling(count, *, min_member):
    group = obj("scheduling.x-k8s.io/v1alpha1", "PodGroup", "acme", minMember=min_member)
    return [group, *pods("acme", count, {"scheduling.x-k8s.io/pod-group": "acme"})]


def volcano(tasks, **spec):
    """Return a Volcano PodGroup and its pods; `tasks` maps each task to its number of pods."""
    objects = [obj("scheduling.volcano.sh/v1beta1", "PodGroup", "acme", **spec)]
    for name, count in tasks.items():
        objects += pods(
            name,
            count,
            {"volcano.sh/task-spec": name},
            {"scheduling.k8s.io/group-name": "acme"},
            schedulerName="volcano",
        )
    return objects


def volcano_job(replicas, *, partition_size):
    policy = {"partitionSize": partition_size, "networkTopology": TIER_1}
    task = {"name": "acme", "replicas": replicas, "template": template(), "partitionPolicy": policy}
    return [obj("batch.volcano.sh/v1alpha1", "Job", "acme", tasks=[task])]


def kai(sizes, **spec):
    """Return a KAI PodGroup and its pods; `sizes` maps each subgroup, which needs one rack, to its pods."""
    subgroups = [{"name": name, "minMember": n, "topologyConstraint": KAI_RACK} for name, n in sizes.items()]
    objects = [obj("scheduling.run.ai/v2alpha2", "PodGroup", "acme", **{"subGroups": subgroups, **spec})]
    for name, count in sizes.items():
        objects += pods(
            name,
            count,
            {"kai.scheduler/subgroup-name": name},
            {"pod-group-name": "acme"},
            schedulerName="kai-scheduler",
        )
    return objects


def kueue_pod_group(count, *, total):
    annotations = {KUEUE + "pod-group-total-count": str(total), KUEUE + "podset-required-topology": RACK}
    return pods(
        "acme",
        count,
        {KUEUE + "pod-group-name": "acme"},
        annotations,
        schedulingGates=[{"name": KUEUE + "admission"}],
    )


def sliced(count, *, slice_size, **request):
    """Return a Kueue Workload whose pods form slices that must each be in one rack."""
    return workload(pod_set(count, podSetSliceRequiredTopology=RACK, podSetSliceSize=slice_size, **request))


def layered(count):
    """Return a Job whose pods form slices of 4 per block, and within those of 2 per host."""
    layers = [{"topology": BLOCK, "size": 4}, {"topology": HOST, "size": 2}]
    return job(count, {"podset-slice-required-topology-constraints": json.dumps(layers)})


# name -> (objects, number of pods placed)
CASES = {
    "coscheduling: too large": (coscheduling(9, min_member=9), 0),
    "coscheduling: above the minimum": (coscheduling(9, min_member=3), 8),
    "coscheduling: PodGroup missing": (coscheduling(2, min_member=2)[1:], 0),
    "kueue: one rack": ([workload(pod_set(3, required=RACK))], 3),
    "kueue: racks of one name are two racks": ([workload(pod_set(4, required=RACK))], 0),
    "kueue: preferred rack": ([workload(pod_set(4, preferred=RACK))], 4),
    "kueue: partial admission": ([workload(pod_set(5, required=RACK) | {"minCount": 2})], 3),
    "kueue: every pod set": ([workload(pod_set(1, "lead"), pod_set(4, required=RACK))], 0),
    "kueue: a rack for each pod set": ([workload(*(pod_set(2, n, required=RACK) for n in "pq"))], 4),
    "kueue: pod set group": (
        [workload(*(pod_set(2, n, required=RACK, podSetGroupName="g") for n in "pq"))],
        0,
    ),
    "kueue: slices": ([sliced(6, slice_size=3, required=BLOCK)], 6),
    "kueue: slices that waste cores": ([sliced(6, slice_size=2, required=BLOCK)], 0),
    "kueue: slice layers": ([layered(4)], 4),
    "kueue: slice layers, too large": ([layered(8)], 0),
    "kueue: PriorityClass missing": (
        [workload(pod_set(2) | {"template": template(priorityClassName="gone")})],
        2,
    ),
    "kueue: a single pod needs no slice size": ([sliced(1, slice_size=None)], 1),
    "kueue: slice size missing": ([sliced(2, slice_size=None)], 0),
    "kueue: inactive": ([workload(pod_set(1), active=False)], 0),
    "kueue: unknown level": ([workload(pod_set(1, preferred="acme.io/row"))], 0),
    "kueue: suspended Job": ([job(3, {"podset-required-topology": RACK})], 3),
    "kueue: gated pods": (kueue_pod_group(3, total=3), 3),
    "kueue: incomplete pod group": (kueue_pod_group(2, total=3), 0),
    "volcano: tier 1": (volcano({"p": 4}, minMember=4, networkTopology=TIER_1), 0),
    "volcano: tier 2": (volcano({"p": 8}, minMember=4, networkTopology={"highestTierAllowed": 2}), 6),
    "volcano: hard without a tier": (volcano({"p": 7}, minMember=7, networkTopology={"mode": "hard"}), 7),
    "volcano: soft": (volcano({"p": 7}, minMember=7, networkTopology={"mode": "soft"}), 7),
    "volcano: task minimum": (volcano({"p": 1, "q": 3}, minMember=3, minTaskMember={"p": 2}), 0),
    "volcano: minMember above the tasks": (volcano({"p": 1, "q": 9}, minMember=9, minTaskMember={"p": 1}), 0),
    "volcano: partitions": (volcano_job(6, partition_size=2), 6),
    "volcano: too many partitions": (volcano_job(8, partition_size=2), 0),
    "kai: no PodGroup yet": (pods("p", 2, {"kai.scheduler/queue": "q"}, schedulerName="kai-scheduler"), 2),
    "kai: subgroups": (kai({"p": 3, "q": 3}), 6),
    "kai: every subgroup": (kai({"p": 3, "q": 4}), 0),
    "kai: minSubGroup": (kai({"p": 3, "q": 4}, minSubGroup=1), 3),
    "kai: parent level": (kai({"p": 2, "q": 2}, topologyConstraint=KAI_RACK), 0),
}


@pytest.mark.slow
@pytest.mark.parametrize("case", CASES)
def test_gang_places_same_pods_after_anonymising_or_rewriting(case):
    gang, expected = CASES[case]
    objects = [*NODES, *SETTINGS, *gang]
    anonymised = list(anonymous(without_secrets(objects), Anonymiser()))
    assert "acme" not in json.dumps(anonymised)
    for variant in (objects, anonymised, [json.loads(snapshot_json(snapshot_of(objects)))]):
        solution = solve(variant)
        assert (len(solution.placed), solution.proven) == (expected, True)


@pytest.mark.parametrize("version", KubeVersion)
def test_mixed_priority_workload_is_all_or_nothing_in_every_release(version):
    for count, expected in ((3, 4), (4, 0)):
        leader = pod_set(1, "lead") | {"template": template(priority=5)}
        snapshot = snapshot_of([*NODES, *queue(), workload(leader, pod_set(count, required=RACK))])
        for scheduler in (kubestow.greedy, kubestow.solve):
            assert len(scheduler(replace(snapshot, kube_version=version)).placed) == expected


def test_a_preferred_level_is_kept_if_possible():
    placed = solve([*NODES, *queue(), workload(pod_set(3, preferred=RACK))]).placed
    assert len({node[:2] for node in placed.values()}) == 1


@pytest.mark.parametrize("count, expected", [(3, {"a2x"}), (4, set())])
def test_a_pod_set_takes_one_flavor_with_its_tolerations(count, expected):
    cluster = [*nodes({"gpu": "old"}, a1x=2), *nodes({"gpu": "new"}, a2x=3), *nodes({"gpu": "none"}, b1x=9)]
    cluster[1]["spec"]["taints"] = [{"key": "new", "effect": "NoSchedule"}]
    flavors = queue(
        old={"nodeLabels": {"gpu": "old"}},
        new={"nodeLabels": {"gpu": "new"}, "tolerations": [{"key": "new"}]},
    )
    assert set(solve([*cluster, *flavors, workload(pod_set(count))]).placed.values()) == expected


def test_job_and_its_workload_give_one_set_of_pods():
    owned = workload(pod_set(2))
    owned["metadata"]["ownerReferences"] = pods("acme", 1)[0]["metadata"]["ownerReferences"]
    solution = solve([*NODES, *queue(), job(2, {}), owned], expand=True)
    assert len(solution.placed) == 2
    assert any("Kueue's quota" in note and "(2 pods)" in note for note in solution.notes)


@pytest.mark.parametrize("preemptibility, evicted", [("preemptible", 1), ("non-preemptible", 0)])
def test_non_preemptible_pods_are_not_evicted(preemptibility, evicted):
    group, member = kai({"p": 1}, subGroups=[], preemptibility=preemptibility)
    member["spec"]["nodeName"] = "a1x"
    objects = [*nodes(a1x=1), group, member, *pods("vip", 1, priority=9)]
    assert len(solve(objects).evicted) == evicted
    if not evicted:
        assert "non-preemptible" in str(kubestow.why(snapshot_of(objects), "vip-0", workers=1).to_dict())


@pytest.mark.slow
@pytest.mark.parametrize(
    "gang, copies",
    [
        ([job(2, {"podset-required-topology": RACK})], 3),
        ([sliced(4, slice_size=2)], 1),
        (volcano_job(3, partition_size=3), 2),
        (kai({"p": 2, "q": 1}), 2),
        (kueue_pod_group(1, total=2), 3),
    ],
)
def test_fit_copies_the_whole_gang(tmp_path, gang, copies):
    (file := tmp_path / "gang.json").write_text(json.dumps(gang))
    answer = kubestow.fit(snapshot_of([*NODES, *SETTINGS]), file, workers=1).to_dict()
    assert answer["optimal"]["copies"] == copies


@pytest.mark.slow
def test_fit_copies_a_gang_of_the_cluster():
    snapshot = snapshot_of([*nodes(a1x=5, b1x=9), *queue(), layered(4)])
    assert kubestow.fit(snapshot, "job/acme", workers=1).to_dict()["optimal"]["copies"] == 2


def test_given_placements_match_slices_in_index_order():
    snapshot = snapshot_of([*NODES, *queue(), sliced(4, slice_size=2)])
    given = {f"default/acme-{k}": node for k, node in enumerate(("a1x", "a1x", "a2x", "a2x"))}
    assert kubestow.compare(snapshot, placements=given, workers=1).given.placed == given


@pytest.mark.slow
def test_why_names_blocking_topology_level():
    snapshot = snapshot_of([*NODES, *queue(), sliced(6, slice_size=2, required=BLOCK)])
    assert RACK in str(kubestow.why(snapshot, "acme-0", workers=1).to_dict())


def test_drain_moves_an_admitted_workload_to_another_rack_as_one():
    admitted = workload(pod_set(2, required=RACK)) | {"status": {"admission": {}}}
    running = [
        pods(n, 1, None, {KUEUE + "workload": "acme"}, nodeName=n, nodeSelector={HOST: n})[0]
        for n in ("a1x", "a1y")
    ]
    snapshot = snapshot_of([*nodes(a1x=1, a1y=1, a2x=1, b1x=2), *queue(), admitted, *running])
    moves = kubestow.drain(snapshot, ["a1x", "a1y"], workers=1).to_frame()
    assert list(moves["target"]) == ["b1x", "b1x"]


def test_rebalance_frees_racks_for_slices():
    snapshot = snapshot_of([*NODES, *queue(), sliced(6, slice_size=3), *pods("web", 1, nodeName="a2x")])
    assert list(kubestow.rebalance(snapshot, goal="admit", workers=1).to_frame()["target"]) == ["b1x"]


@pytest.mark.slow
@pytest.mark.parametrize(
    "gang",
    [[workload(pod_set(5, required=RACK))], [sliced(5, slice_size=5)], volcano_job(5, partition_size=5)],
)
def test_provision_completes_a_rack(tmp_path, gang):
    group = {"name": "more", "template": {"labels": {BLOCK: "a", RACK: "2"}, "allocatable": {"cpu": "1"}}}
    (file := tmp_path / "groups.json").write_text(json.dumps({"nodeGroups": [group]}))
    purchase = kubestow.provision(
        snapshot_of([*NODES, *SETTINGS, *gang]), [str(file)], workers=1
    ).answer.purchase
    assert (purchase.nodes, purchase.scheduled) == (2, 5)


@pytest.mark.parametrize("parallelism, expected", [(8, 8), (9, 0)])
def test_job_with_gang_policy_is_all_or_nothing(parallelism, expected):
    gang = obj(
        "batch/v1",
        "Job",
        "j",
        parallelism=parallelism,
        template=template(),
        scheduling={"schedulingPolicy": {"gang": {}}},
    )
    assert len(solve([*NODES, gang], expand=True).placed) == expected


@pytest.mark.parametrize(
    "objects, message",
    [
        (coscheduling(1, min_member="3"), "PodGroup default/acme: spec.minMember"),
        ([workload()], "spec.podSets"),
        ([workload(pod_set(2**31 - 1))], "the limit is"),
        (volcano_job(2**31 - 1, partition_size=2**20), "the limit is"),
        ([workload(pod_set(1) | {"template": {}})], "template.spec.containers"),
        ([sliced(4, slice_size=0)], "podSetSliceSize"),
        ([job(2, {"podset-slice-size": "two"})], "Job default/acme: .*podset-slice-size"),
        (kai({}, subGroups=[{"name": "p", "parent": "p"}]), "form a tree"),
        (
            [obj("batch.volcano.sh/v1alpha1", "Job", "j", tasks=[{"name": "t", "template": template()}] * 2)],
            "unique name",
        ),
        ([hypernode("h", 1, {"regexMatch": {"pattern": "("}})], "not a regular expression"),
        ([hypernode("h", 2, {"exactMatch": {"name": "h"}})], "lower tier"),
    ],
)
def test_malformed_objects_are_refused(objects, message):
    with pytest.raises(InputError, match=message):
        snapshot_of(objects)


def priority_class(name, value, **fields):
    return {
        "apiVersion": "scheduling.k8s.io/v1",
        "kind": "PriorityClass",
        "metadata": {"name": name},
        "value": value,
        **fields,
    }


CLASSES = [priority_class("low", 1, globalDefault=True), priority_class("build", 100)]


def is_protected(objects):
    return "kubestow/non-preemptible" in snapshot_of(objects).pods[0].metadata.annotations


@pytest.mark.parametrize("text, protected", [("False", True), ("0", True), ("no", True), ("True", False)])
def test_volcano_reads_preemptable_as_a_go_boolean(text, protected):
    group, member = volcano({"p": 1})
    member["metadata"]["labels"]["volcano.sh/preemptable"] = text
    assert is_protected([group, member]) == protected


def test_a_gangs_priority_class_overrides_the_global_default():
    assert is_protected([*CLASSES, *kai({"p": 1}, priorityClassName="build")])
    [queued] = volcano_job(1, partition_size=1)
    queued["spec"]["priorityClassName"] = "build"
    assert snapshot_of([*CLASSES, queued]).pods[0].priority == 100


def test_kai_pods_without_a_node_pool_stay_out_of_the_pools():
    cluster = [*nodes(a1x=1), *nodes({"kai.scheduler/node-pool": "gpu"}, a2x=4)]
    assert len(solve([*cluster, *kai({"p": 3}, subGroups=[])]).to_dict()["bindings"]) == 1


def test_kai_reads_topology_and_priority_from_a_stateful_set():
    meta = {
        "annotations": {"kai.scheduler/topology-required-placement": RACK},
        "labels": {"priorityClassName": "build"},
    }
    member = template(restartPolicy="Always") | {"metadata": {"labels": {"app": "db"}}}
    spec = {"replicas": 3, "podManagementPolicy": "Parallel", "selector": {"matchLabels": {"app": "db"}}}
    cluster = [
        CLASSES[1],
        *nodes(a1x=2, a2x=2),
        obj("apps/v1", "StatefulSet", "db", meta, template=member, **spec),
    ]
    assert len(solve(cluster, expand=True).to_dict()["bindings"]) == 2
    assert snapshot_of(cluster, expand=True).pods[0].priority == 100


@pytest.mark.parametrize("uid, expand, placed", [("", False, 3), ("", True, 3), ("started", False, 0)])
def test_kueue_suspends_a_job_manifest(uid, expand, placed):
    manifest = job(3, {"podset-required-topology": RACK})
    del manifest["spec"]["suspend"]
    manifest["metadata"]["uid"] = uid
    result = solve([*nodes(a1x=2, a2x=6), *queue(), manifest], expand=expand)
    assert len(result.placed) == placed
    assert any("--expand" in note for note in result.notes) == (not placed)


def test_volcano_min_member_raises_the_minimum_of_every_subgroup():
    policy = {"name": "s", "subGroupSize": 1, "minSubGroups": 1, "matchLabelKeys": ["volcano.sh/task-spec"]}
    snapshot = snapshot_of([*NODES, *volcano({"a": 4, "b": 4}, minMember=8, subGroupPolicy=[policy])])
    assert sum(group.spec.scheduling_policy.gang.min_count for group in snapshot.pod_groups) == 8
