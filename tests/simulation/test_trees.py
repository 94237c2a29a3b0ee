"""Pod group trees in simulation (1.37): they wait, are scheduled and preempt together."""

import random
from collections import defaultdict
from dataclasses import replace

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.builders.core import cluster, composite, group
from support.builders.core import node as build_node
from support.builders.core import pod as build_pod
from support.runners.simulation import Run, overfull
from support.sweeps import few_or_all

from kubestow.models.inputs.scenario import SECOND, Cordon, Delete, Put, Scenario, TimedEvent
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.kubernetes.scheduling import CompositePodGroup, PodGroup, Workload
from kubestow.planners.simulate.simulate import OptimalScheduler
from kubestow.simulation.greedy import GreedyScheduler

BOTH = pytest.mark.parametrize("scheduler", [GreedyScheduler, OptimalScheduler])

ROOT = composite("root", gang=2)
LEFT, RIGHT = group("left", gang=2, parent="root"), group("right", gang=1, parent="root")


def node(name, cpu=4):
    return build_node(name, cpu=str(cpu), pods="9")


def pods(name, count, first=0, cpu=2, priority=0):
    return [
        build_pod(f"{name}-{k}").req(cpu=str(cpu)).priority(priority).member(name).build()
        for k in range(first, first + count)
    ]


def at(seconds, *objects):
    return TimedEvent(seconds * SECOND, Put(tuple(_flat(objects))))


def _flat(objects):
    for item in objects:
        yield from item if isinstance(item, list) else [item.build() if hasattr(item, "build") else item]


def run(objects, *events, scheduler=GreedyScheduler, **options):
    snapshot = cluster(*objects, **{"release": "1.37", **options})
    return Run(Scenario("trees", snapshot, 120 * SECOND, events=tuple(events)), scheduler)


def bind_times(result):
    """Return the whole seconds at which pods were bound, by pod."""
    return {e["pod"].removeprefix("default/"): int(e["t"]) for e in result.of("PodBound")}


def conditions(result, kind):
    return {
        item.name: [(c.type, c.status, c.reason) for c in item.status.conditions]
        for item in result.simulation.world.objects.all(kind)
    }


@BOTH
def test_a_tree_waits_for_its_last_child_and_binds_at_once(scheduler):
    objects = (node("n-0"), node("n-1"), ROOT, LEFT, RIGHT)
    events = (at(5, pods("left", 2)), at(20, pods("right", 1)))
    result = run(objects, *events, scheduler=scheduler)
    assert bind_times(result) == {"left-0": 20, "left-1": 20, "right-0": 20}
    assert len({e["t"] for e in result.of("PodBound")}) == 1
    assert len(result.of("Attempt")) == 3  # no attempt before the last member arrived
    condition = ("PodGroupScheduled", "True", "Scheduled")
    assert conditions(result, PodGroup) == {"left": [condition], "right": [condition]}
    condition = ("CompositePodGroupInitiallyScheduled", "True", "Scheduled")
    assert conditions(result, CompositePodGroup) == {"root": [condition]}


@BOTH
@pytest.mark.parametrize("late", [ROOT, LEFT, RIGHT], ids=["the root", "a child", "the other child"])
def test_members_wait_for_every_object_of_their_tree(scheduler, late):
    objects = [node("n-0"), node("n-1"), *(item for item in (ROOT, LEFT, RIGHT) if item is not late)]
    events = (at(5, pods("left", 2), pods("right", 1)), at(30, late))
    assert set(bind_times(run(objects, *events, scheduler=scheduler)).values()) == {30}


@BOTH
def test_unready_child_does_not_block_siblings(scheduler):
    objects = (node("n-0"), composite("root", gang=1), LEFT, RIGHT)
    result = run(objects, at(5, pods("left", 1), pods("right", 1)), scheduler=scheduler)
    assert bind_times(result) == {"right-0": 5}
    groups = {name: condition for name, [(_, *condition)] in conditions(result, PodGroup).items()}
    assert groups == {"left": ["False", "Unschedulable"], "right": ["True", "Scheduled"]}


@BOTH
def test_a_tree_that_does_not_fit_binds_nothing_until_it_does(scheduler):
    objects = (node("n-0"), ROOT, LEFT, RIGHT)
    events = (at(5, pods("left", 2), pods("right", 1)), at(60, node("n-1")))
    result = run(objects, *events, scheduler=scheduler)
    [at_once] = {e["t"] for e in result.of("PodBound")}
    assert 60 <= at_once <= 70
    assert len(bind_times(result)) == 3
    first, *_ = result.of("CompositePodGroupCondition")
    assert (first["compositePodGroup"], first["status"]) == ("default/root", "False")


@BOTH
def test_tree_preempts_as_a_unit(scheduler):
    running = [build_pod(f"low-{k}").req(cpu="4").priority(0).on(f"n-{k}").build() for k in range(2)]
    objects = (
        node("n-0"),
        node("n-1"),
        *running,
        composite("root", gang=2, priority=100),
        group("left", gang=2, parent="root", priority=100),
        group("right", gang=1, parent="root", priority=100),
    )
    members = [*pods("left", 2, priority=100), *pods("right", 1, priority=100)]
    result = run(objects, at(5, members), scheduler=scheduler)
    assert result.record.evictions == 2
    assert len({e["t"] for e in result.of("PodBound")}) == 1
    assert min(result.times("PodBound")) >= max(result.times("PodGone"))
    assert len(bind_times(result)) == 3


TEMPLATES = {
    "apiVersion": "scheduling.k8s.io/v1alpha3",
    "metadata": {"name": "w"},
    "spec": {
        "compositePodGroupTemplates": [
            {
                "name": "all",
                "schedulingPolicy": {"gang": {"minGroupCount": 2}},
                "podGroupTemplates": [{"name": "lead", "schedulingPolicy": {"basic": {}}}],
                "compositePodGroupTemplates": [
                    {
                        "name": "rest",
                        "schedulingPolicy": {"basic": {}},
                        "podGroupTemplates": [
                            {"name": "workers", "schedulingPolicy": {"gang": {"minCount": 2}}}
                        ],
                    }
                ],
            }
        ]
    },
}
WORKLOAD = Workload.model_validate(TEMPLATES)


@BOTH
def test_workload_creates_and_deletes_its_tree(scheduler):
    events = (at(5, WORKLOAD), at(9, pods("w-lead", 1), pods("w-workers", 2)))
    result = run((node("n-0"), node("n-1")), *events, scheduler=scheduler)
    assert set(bind_times(result).values()) == {9}
    parents = {
        item.name: item.spec.parent_composite_pod_group_name
        for kind in (CompositePodGroup, PodGroup)
        for item in result.simulation.world.objects.all(kind)
    }
    assert parents == {"w-all": None, "w-rest": "w-all", "w-lead": "w-all", "w-workers": "w-rest"}
    after_deletion = run((node("n-0"), WORKLOAD), TimedEvent(9 * SECOND, Delete("Workload", "default/w")))
    assert not after_deletion.simulation.world.objects.all(CompositePodGroup)
    assert not after_deletion.simulation.world.objects.all(PodGroup)


def test_trees_are_ignored_without_gate_or_before_1_37():
    objects = (node("n-0"), WORKLOAD, ROOT, LEFT, RIGHT)
    for options in ({"release": "1.36"}, {"gates": "CompositePodGroup=false"}):
        result = run(objects, at(5, pods("left", 2)), **options)
        assert bind_times(result) == {"left-0": 5, "left-1": 5}
        assert not conditions(result, CompositePodGroup)["root"]
        assert len(result.simulation.world.objects.all(CompositePodGroup)) == 1


def random_trees(seed):
    """Return a random four-minute scenario with trees, and each group's minimum and parent."""
    rng = random.Random(seed)
    items, minimums, parents = [], {}, {}
    for r in range(rng.randint(1, 2)):
        root, priority = f"r{r}", rng.choice([0, 50])
        items.append(composite(root, gang=rng.choice([None, 1, 2, 2, 3]), priority=priority))
        above = [root]
        if rng.random() < 0.6:
            items.append(composite(f"m{r}", gang=rng.choice([None, 1, 2]), parent=root))
            parents[f"m{r}"] = root
            above.append(f"m{r}")
        for g in range(rng.randint(1, 4)):
            name = f"g{r}{g}"
            parents[name] = rng.choice(above)
            items.append(group(name, gang=rng.choice([None, 1, 2, 3]), parent=parents[name]))
            for k in range(rng.choice([0, 1, 2, 3, 3, 4])):
                built = build_pod(f"{name}-{k}").req(cpu=rng.choice("1123")).member(name)
                priority_mismatch = rng.random() < 0.02  # ends every cycle of the tree in an error
                items.append(built.priority(priority + priority_mismatch).build())
    for item in items:
        gang = None if isinstance(item, Pod) else item.spec.scheduling_policy.gang
        minimums[item.name] = 1 if gang is None else gang.min_count or gang.min_group_count or 1
    events = [TimedEvent(rng.randrange(60 * SECOND), Put((item,))) for item in items]
    for k in range(rng.randint(0, 4)):
        other = build_pod(f"p{k}").req(cpu=rng.choice("124")).priority(rng.choice([-5, 0, 20]))
        change = (Delete("Node", "n0"), Cordon("n1"), Put((node(f"x{k}").build(),)))
        events.append(TimedEvent(rng.randrange(60 * SECOND), Put((other.build(),))))
        events.append(TimedEvent(rng.randrange(90 * SECOND), rng.choice(change)))
    events.sort(key=lambda event: event.at)
    nodes = [node(f"n{k}") for k in range(rng.randint(2, 5))]
    snapshot = replace(cluster(*nodes), kube_version=KubeVersion.V1_37)
    return Scenario("trees", snapshot, 240 * SECOND, events=tuple(events)), minimums, parents


def is_satisfied(name, minimums, parents, bound_members):
    """Whether a group has enough bound members, or a composite group enough satisfied children."""
    children = [child for child, parent in parents.items() if parent == name]
    n_satisfied_children = sum(is_satisfied(child, minimums, parents, bound_members) for child in children)
    # A group has either members or children, so one of the two counts is 0.
    return len(bound_members[name]) + n_satisfied_children >= minimums[name]


@pytest.mark.slow
@pytest.mark.parametrize(
    "scheduler",
    [GreedyScheduler, OptimalScheduler],
)
@settings(max_examples=few_or_all(6, 15), deadline=None)
@given(st.integers(0, 10**6))
def test_no_tree_is_ever_bound_in_part(scheduler, seed):
    """Whenever a group gains a bound member, it and all its ancestors are satisfied at that moment."""
    built, minimums, parents = random_trees(seed)
    result = Run(built, scheduler)
    moments = defaultdict(list)
    for entry in result.log:
        moments[entry["t"]].append(entry)
    bound_members = defaultdict(set)
    for entries in moments.values():
        gained = set()
        for entry in entries:
            if entry["event"] in ("PodBound", "PodGone"):
                name = entry["pod"].removeprefix("default/").partition("-")[0]
                if entry["event"] == "PodGone":
                    bound_members[name].discard(entry["pod"])
                elif name in parents:
                    bound_members[name].add(entry["pod"])
                    gained.add(name)
        for name in gained:
            while name is not None:
                assert is_satisfied(name, minimums, parents, bound_members), (name, entries)
                name = parents.get(name)
    assert not overfull(result, capacity=4)
    assert repr(Run(built, scheduler).log) == repr(result.log)
