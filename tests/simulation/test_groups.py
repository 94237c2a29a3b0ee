"""Pod groups in simulation: members wait, are scheduled and preempt together."""

import json
import random
from collections import Counter, defaultdict
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.builders.core import NOW
from support.builders.core import node as build_node
from support.builders.core import pod as build_pod
from support.runners.simulation import Run, overfull, scenario
from support.sweeps import few_or_all

from kubestow.models.inputs.scenario import SECOND, Cordon, Delete, Put, Scenario, TimedEvent
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.kubernetes.scheduling import PodGroup
from kubestow.models.snapshot import Snapshot
from kubestow.planners.simulate.simulate import OptimalScheduler
from kubestow.simulation import groups as simulated_groups
from kubestow.simulation.greedy import GreedyScheduler

BOTH = pytest.mark.parametrize("scheduler", [GreedyScheduler, OptimalScheduler])


def manifest(api_version, kind, name, labels=None, **fields):
    """Return a list of one object. Every builder below returns a list, so that `+` joins them."""
    metadata = {"name": name, "labels": labels or {}}
    return [{"apiVersion": api_version, "kind": kind, "metadata": metadata, **fields}]


def group(min_count=3, **spec):
    """Return the PodGroup g: a gang, or a basic group if `min_count` is None."""
    policy = {"basic": {}} if min_count is None else {"gang": {"minCount": min_count}}
    return manifest("scheduling.k8s.io/v1alpha2", "PodGroup", "g", spec={**spec, "schedulingPolicy": policy})


def node(name, **labels):
    """Return a node with 4 CPUs, which holds two members of the default size."""
    return manifest("v1", "Node", name, labels, status={"allocatable": {"cpu": "4", "pods": "9"}})


def containers(cpu):
    return [{"name": "m", "resources": {"requests": {"cpu": str(cpu)}}}]


def members(names, cpu=2, of="g", **spec):
    """Return a pending member of a group for each letter of `names`."""
    spec = {**spec, "schedulingGroup": {"podGroupName": of}, "containers": containers(cpu)}
    return [item for name in names for item in manifest("v1", "Pod", name, spec=spec)]


def running(name, node_name):
    """Return a pod of priority 0 that fills a node."""
    spec = {"priority": 0, "nodeName": node_name, "containers": containers(cpu=4)}
    return manifest("v1", "Pod", name, spec=spec, status={"phase": "Running"})


def at(seconds, objects):
    """Return the event that adds objects, or replaces those of the same name."""
    return {"at": f"{seconds}s", "add": objects}


def run(tmp_path, objects, *events, scheduler=GreedyScheduler, gates="", version=KubeVersion.V1_36):
    document = {"kind": "Scenario", "duration": "2m", "cluster": {"objects": objects}, "events": events}
    if gates:
        document["scheduler"] = {"featureGates": gates}
    built = scenario(tmp_path, json.dumps(document))
    return Run(replace(built, snapshot=replace(built.snapshot, kube_version=version)), scheduler)


def bind_times(result, *names):
    """Return the whole seconds at which pods were bound, None for one that was not."""
    times = {e["pod"].removeprefix("default/"): int(e["t"]) for e in result.of("PodBound")}
    return [times.get(name) for name in names]


def condition(result):
    [group_condition] = [
        c for g in result.simulation.world.objects.all(PodGroup) for c in g.status.conditions
    ]
    return group_condition.status, group_condition.reason


@BOTH
def test_a_gang_waits_for_its_members_and_binds_at_once(tmp_path, scheduler):
    objects = node("n-0") + node("n-1") + group()
    result = run(tmp_path, objects, at(5, members("ab")), at(20, members("c")), scheduler=scheduler)
    assert bind_times(result, "a", "b", "c") == [20, 20, 20]
    assert len({e["t"] for e in result.of("PodBound")}) == 1
    assert len(result.of("Attempt")) == 3  # no attempt before the last member arrived
    assert condition(result) == ("True", "Scheduled")


@BOTH
@pytest.mark.parametrize("min_count", [2, None], ids=["gang", "basic"])
def test_members_wait_for_their_group(tmp_path, scheduler, min_count):
    result = run(tmp_path, node("n-0"), at(5, members("ab")), at(30, group(min_count)), scheduler=scheduler)
    assert bind_times(result, "a", "b") == [30, 30]


@pytest.mark.slow
@BOTH
def test_gang_binds_no_member_until_all_fit(tmp_path, scheduler):
    result = run(
        tmp_path, node("n-0") + group(), at(5, members("abc")), at(60, node("n-1")), scheduler=scheduler
    )
    assert result.of("PodGroupCondition")[0] | {"t": 0} == {
        "t": 0,
        "event": "PodGroupCondition",
        "podGroup": "default/g",
        "status": "False",
        "reason": "Unschedulable",
    }
    assert len({e["t"] for e in result.of("PodBound")}) == 1
    assert 60 <= bind_times(result, "a")[0] <= 70
    assert condition(result) == ("True", "Scheduled")


def test_members_rejected_by_group_wait_for_the_hints(tmp_path):
    result = run(tmp_path, node("n-0") + group(), at(5, members("abc")))
    first = {e["pod"]: e for e in result.of("Attempt") if e["attempt"] == 1}
    assert [first[f"default/{name}"]["plugins"] for name in "abc"] == [[], [], ["NodeResourcesFit"]]
    assert "pod group is unschedulable" in first["default/a"]["message"]
    assert result.times("Attempt", pod="default/a") == result.times("Attempt", pod="default/c") == [5.001]


@BOTH
def test_a_gated_member_counts_and_is_not_tried(tmp_path, scheduler):
    gated = members("c", schedulingGates=[{"name": "later"}])
    objects = node("n-0") + node("n-1") + group(min_count=2)
    result = run(tmp_path, objects, at(5, members("a") + gated), at(30, members("c")), scheduler=scheduler)
    assert bind_times(result, "a", "c") == [30, 30]


@BOTH
def test_group_preempts_as_a_unit(tmp_path, scheduler):
    objects = node("n-0") + node("n-1") + group(min_count=2, priority=100)
    objects += running("low-0", "n-0") + running("low-1", "n-1")
    result = run(tmp_path, objects, at(5, members("ab", cpu=3)), scheduler=scheduler)
    assert result.record.evictions == 2
    (a_bound_at, _), (b_bound_at, _) = result.bound("a"), result.bound("b")
    assert a_bound_at == b_bound_at
    deleted_at = max(result.times("PodGone"))
    assert all(t >= deleted_at for t in result.times("PodBound"))
    assert condition(result) == ("True", "Scheduled")


@BOTH
def test_group_without_priority_does_not_preempt(tmp_path, scheduler):
    objects = node("n-0") + group(min_count=2) + running("low-0", "n-0")
    result = run(tmp_path, objects, at(5, members("ab")), scheduler=scheduler)
    assert (result.record.evictions, bind_times(result, "a", "b")) == (0, [None, None])


@BOTH
def test_scheduled_condition_survives_unschedulable_new_member(tmp_path, scheduler):
    objects = node("n-0") + group(min_count=2)
    result = run(tmp_path, objects, at(5, members("ab")), at(20, members("c")), scheduler=scheduler)
    assert bind_times(result, "a", "b", "c") == [5, 5, None]
    assert condition(result) == ("True", "Scheduled")


@BOTH
def test_a_topology_constraint_keeps_a_group_in_one_rack(tmp_path, scheduler):
    objects = node("n-0", rack="r1") + node("n-1", rack="r2") + node("n-2", rack="r2")
    objects += group(schedulingConstraints={"topology": [{"key": "rack"}]})
    result = run(tmp_path, objects, at(5, members("abc")), scheduler=scheduler)
    assert {e["node"] for e in result.of("PodBound")} == {"n-1", "n-2"}


def test_members_are_plain_pods_without_feature_gate(tmp_path):
    result = run(tmp_path, node("n-0") + group(), at(5, members("ab")), gates="GenericWorkload=false")
    assert bind_times(result, "a", "b") == [5, 5]


@BOTH
@pytest.mark.parametrize("version", [KubeVersion.V1_35, KubeVersion.V1_36, KubeVersion.V1_37])
@pytest.mark.parametrize("workload_time, start", [(1, 10), (20, 20)])
def test_v1alpha1_gang_waits_for_its_members_and_workload(tmp_path, scheduler, version, workload_time, start):
    templates = [{"name": "g", "policy": {"gang": {"minCount": 2}}}]
    parent = manifest("scheduling.k8s.io/v1alpha1", "Workload", "w", spec={"podGroups": templates})

    def member(name, replica):
        reference = {"name": "w", "podGroup": "g", "podGroupReplicaKey": replica}
        return manifest("v1", "Pod", name, spec={"workloadRef": reference, "containers": containers(cpu=1)})

    events = at(workload_time, parent), at(5, member("a", "x") + member("c", "y")), at(10, member("b", "x"))
    result = run(tmp_path, node("n-0"), *events, scheduler=scheduler, version=version)
    assert bind_times(result, "a", "b", "c") == [start, start, None]


def job(**spec):
    """Return the Job `train`, which runs three pods of 2 CPUs at once."""
    template = {"spec": {"restartPolicy": "Never", "containers": containers(cpu=2)}}
    return manifest(
        "batch/v1", "Job", "train", spec={"parallelism": 3, "completions": 3, "template": template, **spec}
    )


INDEXED_JOB = job(completionMode="Indexed")


@BOTH
def test_an_indexed_job_is_a_gang(tmp_path, scheduler):
    result = run(tmp_path, node("n-0"), at(5, INDEXED_JOB), at(30, node("n-1")), scheduler=scheduler)
    [job_group] = result.simulation.world.objects.all(PodGroup)
    assert (job_group.name, job_group.spec.scheduling_policy.gang.min_count) == ("train", 3)
    assert len({e["t"] for e in result.of("PodBound")}) == 1
    assert bind_times(result, "train-0")[0] >= 30


@pytest.mark.parametrize(
    "the_job, gates",
    [
        pytest.param(job(), "", id="a Job without indexes"),
        pytest.param(INDEXED_JOB, "EnableWorkloadWithJob=false", id="the gate is off"),
    ],
)
def test_job_is_no_gang_without_indexes_or_feature_gate(tmp_path, the_job, gates):
    result = run(tmp_path, node("n-0"), at(5, the_job), gates=gates)
    assert result.simulation.world.objects.all(PodGroup) == []
    assert bind_times(result, "train-0", "train-1", "train-2") == [5, 5, None]


@pytest.mark.parametrize("version", [KubeVersion.V1_34, KubeVersion.V1_37])
def test_indexed_job_is_implicit_gang_only_in_1_36(tmp_path, version):
    result = run(tmp_path, node("n-0"), at(5, INDEXED_JOB), version=version)
    assert result.simulation.world.objects.all(PodGroup) == []
    assert bind_times(result, "train-0", "train-1", "train-2") == [5, 5, None]


def workload(**spec):
    """Return the Workload w, from which the gang `w-workers` is created."""
    templates = [{"name": "workers", "schedulingPolicy": {"gang": {"minCount": 2}}}]
    return manifest(
        "scheduling.k8s.io/v1alpha2", "Workload", "w", spec={**spec, "podGroupTemplates": templates}
    )


def test_workload_creates_and_deletes_its_groups(tmp_path):
    result = run(tmp_path, node("n-0"), at(5, workload()), at(6, members("ab", of="w-workers")))
    assert bind_times(result, "a", "b") == [6, 6]
    result = run(tmp_path, node("n-0"), at(5, workload()), {"at": "9s", "delete": "Workload default/w"})
    assert result.simulation.world.objects.all(PodGroup) == []


def test_a_job_joins_the_workload_that_refers_to_it(tmp_path):
    job_reference = {"apiGroup": "batch", "kind": "Job", "name": "train"}
    result = run(tmp_path, node("n-0") + workload(controllerRef=job_reference), at(5, INDEXED_JOB))
    assert [pod_group.name for pod_group in result.simulation.world.objects.all(PodGroup)] == ["w-workers"]
    assert bind_times(result, "train-0", "train-1", "train-2") == [5, 5, None]


def test_endless_group_retry_adds_note(tmp_path, monkeypatch):
    monkeypatch.setattr(simulated_groups, "_RETRY_NOTE_THRESHOLD", 1)
    result = run(tmp_path, node("n-0") + group(), at(5, members("abc")))
    [note] = result.record.notes
    assert note.startswith("PodGroup default/g is retried immediately without backoff")


def max_simultaneous_rounds(result):
    """Return the maximum number of optimal rounds at one instant."""
    return max(Counter(result.times("Round")).values())


def test_members_that_preempt_each_other_cause_at_most_two_rounds_at_once(tmp_path):
    """A preemptor has its group's priority and a victim its own, so z may evict the members x and y.

    At 10 s, z evicts x. At 40 s, after its grace period of 30 s, x is gone, and y binds before z evicts it.
    """
    objects = node("n-0") + group(min_count=1, priority=100)
    y_and_z = members("y", cpu=3, priority=10) + members("z", cpu=3, priority=0)
    events = at(5, members("x", cpu=2, priority=10)), at(10, y_and_z)
    result = run(tmp_path, objects, *events, scheduler=OptimalScheduler)
    assert result.times("PodEvicted", pod="default/x") == [10.001]
    assert bind_times(result, "y") == [10 + 30]
    assert max_simultaneous_rounds(result) <= 2


def test_members_bind_together_after_terminating_pod_leaves(tmp_path):
    objects = node("n-0") + running("low", "n-0") + group(min_count=2, priority=100)
    events = {"at": "5s", "delete": "Pod default/low"}, at(6, members("ab"))
    result = run(tmp_path, objects, *events, scheduler=OptimalScheduler)
    [deleted_at] = result.times("PodGone", pod="default/low")
    assert set(result.times("PodBound")) == {deleted_at + 0.001}
    assert result.record.evictions == 0
    assert not overfull(result, capacity=4)
    assert max_simultaneous_rounds(result) == 1


def random_groups(seed):
    """Return a random four-minute scenario with gangs, and each gang's minCount."""
    rng = random.Random(seed)
    min_counts = {}
    events = []
    for g in range(rng.randint(1, 3)):
        size = rng.randint(1, 5)
        min_counts[f"g{g}"] = rng.randint(1, size)
        spec = {
            "schedulingPolicy": {"gang": {"minCount": min_counts[f"g{g}"]}},
            "priority": rng.choice([0, 50, 100]),
            "disruptionMode": rng.choice(["Pod", "PodGroup"]),
        }
        if rng.random() < 0.3:
            spec["schedulingConstraints"] = {"topology": [{"key": "zone"}]}
        document = {"apiVersion": "scheduling.k8s.io/v1alpha2", "metadata": {"name": f"g{g}"}, "spec": spec}
        events.append(TimedEvent(rng.randrange(30 * SECOND), Put((PodGroup.model_validate(document),))))
        for k in range(size):
            member = build_pod(f"g{g}-{k}").req(cpu=rng.choice("123")).priority(rng.choice([0, 10]))
            name = {"podGroupName": f"g{g}"}
            member = member.changed(lambda d, name=name: d["spec"].update(schedulingGroup=name))
            events.append(TimedEvent(rng.randrange(60 * SECOND), Put((member.build(),))))
    for k in range(rng.randint(0, 4)):
        other = build_pod(f"p{k}").req(cpu=rng.choice("124")).priority(rng.choice([-5, 0, 20]))
        change = (Delete("Node", "n0"), Cordon("n1"), Put((build_node(f"m{k}", zone="z0", cpu="4").build(),)))
        events.append(TimedEvent(rng.randrange(60 * SECOND), Put((other.build(),))))
        events.append(TimedEvent(rng.randrange(90 * SECOND), rng.choice(change)))
    events.sort(key=lambda event: event.at)
    nodes = tuple(build_node(f"n{k}", zone=f"z{k % 2}", cpu="4").build() for k in range(rng.randint(2, 4)))
    snapshot = Snapshot(name="groups", now=NOW, nodes=nodes)
    return Scenario("groups", snapshot, 240 * SECOND, events=tuple(events)), min_counts


@pytest.mark.slow
@pytest.mark.parametrize(
    "scheduler",
    [GreedyScheduler, pytest.param(OptimalScheduler, marks=pytest.mark.slow)],
)
@settings(max_examples=few_or_all(8, 20), deadline=None)
@given(st.integers(0, 10**6))
def test_no_gang_is_ever_bound_in_part(scheduler, seed):
    built, min_counts = random_groups(seed)
    result = Run(built, scheduler)
    moments = defaultdict(list)
    for entry in result.log:
        moments[entry["t"]].append(entry)
    bound_members = defaultdict(set)
    for entries in moments.values():
        gained = set()
        for entry in entries:
            if entry["event"] not in ("PodBound", "PodGone"):
                continue
            gang = entry["pod"].removeprefix("default/").partition("-")[0]
            if entry["event"] == "PodGone":
                bound_members[gang].discard(entry["pod"])
            elif gang in min_counts:
                bound_members[gang].add(entry["pod"])
                gained.add(gang)
        assert all(len(bound_members[gang]) >= min_counts[gang] for gang in gained)
    assert not overfull(result, capacity=4)
    assert repr(Run(built, scheduler).log) == repr(result.log)


def test_member_with_fallback_binds_in_first_group_cycle(tmp_path):
    spread = {
        "maxSkew": 1,
        "topologyKey": "zone",
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": {"matchLabels": {"app": "x"}},
        "fallbackCriteria": ["PreemptionFailed"],
    }
    member = members("a", topologySpreadConstraints=[spread])
    result = run(tmp_path, node("n", zone="z"), at(1, group(min_count=1) + member))
    assert bind_times(result, "a") == [1]
