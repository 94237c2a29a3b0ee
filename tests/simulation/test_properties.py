"""Every run is repeatable, keeps its index current and leaves no feasible pod pending."""

import random

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st
from support.builders.core import NOW, node, pod
from support.builders.core import cluster as snapshot_with
from support.runners.simulation import Run, bundled

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.cycle import find_node
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.state.state import State
from kubestow.models.inputs.scenario import SECOND, Cordon, Delete, Put, Scenario, TimedEvent
from kubestow.models.kubernetes.node import Taint
from kubestow.models.snapshot import Snapshot
from kubestow.simulation.greedy import GreedyScheduler
from kubestow.simulation.prometheus import prometheus
from kubestow.simulation.snapshots import snapshot_of_store

ZONES = ("z1", "z2", "z3")


def random_scenario(seed):
    """Return two minutes of random changes to nodes and pods, followed by seven minutes without events."""
    rng = random.Random(seed)
    nodes = [node(f"n{k}", zone=ZONES[k % 3], cpu="4").build() for k in range(4)]
    events = []
    for k in range(30):
        at = rng.randrange(120 * SECOND)
        pick = rng.random()
        if pick < 0.55:
            new = pod(f"p{k}").req(cpu=rng.choice(["1", "2", "3"])).label(app=rng.choice("xy"))
            new = new.priority(rng.choice([0, 0, 10]))
            if rng.random() < 0.4:
                new = new.spread("zone", max_skew=1)
            events.append(TimedEvent(at, Put((new.build(),))))
        elif pick < 0.7:
            events.append(TimedEvent(at, Delete("Pod", f"default/p{rng.randrange(30)}")))
        elif pick < 0.8:
            extra = node(f"m{k}", zone=rng.choice(ZONES), cpu="4").build()
            events.append(TimedEvent(at, Put((extra,))))
        elif pick < 0.9:
            events.append(TimedEvent(at, Cordon(f"n{rng.randrange(4)}", on=rng.random() < 0.5)))
        else:
            events.append(TimedEvent(at, Delete("Node", f"n{rng.randrange(4)}")))
    events.sort(key=lambda event: event.at)
    snapshot = Snapshot(name="random", now=NOW, nodes=tuple(nodes))
    return Scenario("random", snapshot, 540 * SECOND, events=tuple(events))


def final_index(run):
    """Index the final cluster of a run from scratch; return it and its state."""
    world = run.simulation.world
    snapshot = snapshot_of_store(world.objects, world.scenario.snapshot, world.now)
    cluster = build_cluster(snapshot)
    return cluster, State.initial(cluster, nominations=True)


@settings(max_examples=25, deadline=None)
@given(st.integers(0, 10**6))
@pytest.mark.slow
def test_no_feasible_pod_stays_pending(seed):
    # The run ends over five minutes after the last event, so the periodic flush has retried every pod, even
    # those that no queueing hint woke.
    run = Run(random_scenario(seed))
    cluster, state = final_index(run)
    for item in run.simulation.world.queue.unschedulable:
        i = cluster.pod_index[item.key]
        feasible = framework_for(cluster, i).filter_all(state, i, nominated=True).feasible
        assert not len(feasible), f"{item.key} fits"


@pytest.mark.slow
@settings(max_examples=25, deadline=None)
@given(st.integers(0, 10**6))
def test_incremental_index_equals_rebuilt_index(seed):
    run = Run(random_scenario(seed))
    world = run.simulation.world
    live, live_state = world.index.current()
    cluster, state = final_index(run)
    assert live.node_names == cluster.node_names
    assert (live.allocatable == cluster.allocatable).all()
    assert (live_state.requested == state.requested).all()
    assert (live_state.pod_count == state.pod_count).all()
    for info in cluster.pods:
        i = world.index.index_of(info.key)
        assert live_state.node_of[i] == state.node_of[info.index]
        assert live_state.terminating[i] == state.terminating[info.index]
        if live_state.node_of[i] < 0 and info.key in {cluster.pods[j].key for j in cluster.pending}:
            incremental = framework_for(live, i).filter_all(live_state, i, nominated=True)
            from_scratch = framework_for(cluster, info.index).filter_all(state, info.index, nominated=True)
            assert (incremental.codes == from_scratch.codes).all()


def node_change_scenario(seed):
    """Return a minute of pod arrivals and repeated node cordons, taints and resizes."""
    rng = random.Random(seed)
    taints = (
        Taint(key="maintenance", effect="NoSchedule"),
        Taint(key="old", value="yes", effect="NoExecute"),
        Taint(key="busy", effect="PreferNoSchedule"),
    )
    policy = rng.choice(["Ignore", "Honor", "Honor"])
    events = []
    for k in range(40):
        at, n = rng.randrange(60 * SECOND), rng.randrange(5)
        if rng.random() < 0.5:
            new = pod(f"p{k}").req(cpu=rng.choice(["1", "2"])).label(app=rng.choice("xy"))
            if rng.random() < 0.4:
                new = new.tolerate("maintenance")
            if rng.random() < 0.7:
                new = new.spread("zone", max_skew=1, node_taints=policy)
            events.append(TimedEvent(at, Put((new.build(),))))
        else:
            changed = node(f"n{n}", zone=ZONES[n % 3], cpu=rng.choice(["4", "4", "6"])).build()
            spec = changed.spec.model_copy(
                update={
                    "unschedulable": rng.random() < 0.3,
                    "taints": tuple(taint for taint in taints if rng.random() < 0.3),
                }
            )
            events.append(TimedEvent(at, Put((changed.model_copy(update={"spec": spec}),))))
    events.sort(key=lambda event: event.at)
    nodes = tuple(node(f"n{k}", zone=ZONES[k % 3], cpu="4").build() for k in range(5))
    snapshot = Snapshot(name="closing", now=NOW, nodes=nodes)
    return Scenario("closing", snapshot, 60 * SECOND, events=tuple(events))


@pytest.mark.slow
@settings(max_examples=10, deadline=None)
@given(st.integers(0, 10**6))
def test_cycle_gives_same_result_on_rebuilt_index(seed):
    class Checked(GreedyScheduler):
        def _cycle(self, cluster, state, i):
            incremental = super()._cycle(cluster, state, i)
            base = self._world.scenario.snapshot
            rebuilt = build_cluster(snapshot_of_store(self._world.objects, base, self._world.now))
            j = rebuilt.pod_index[cluster.pods[i].key]
            from_scratch = find_node(framework_for(rebuilt, j), State.initial(rebuilt, nominations=True), j)
            assert (incremental.outcome == "bound") == (from_scratch.outcome == "bound")
            if incremental.outcome == "bound":
                assert cluster.node_names[incremental.node] == rebuilt.node_names[from_scratch.node]
            return incremental

    assert Run(node_change_scenario(seed), Checked).record.metrics.attempts["scheduled"]


@pytest.mark.parametrize("name", ["guarded-service", "zone-outage", "stockout-falls-back"])
def test_repeated_run_has_identical_log_and_metrics(name):
    first, second = Run(bundled(name)), Run(bundled(name))
    assert repr(first.log) == repr(second.log)
    assert prometheus({"greedy": first.simulation}) == prometheus({"greedy": second.simulation})


@pytest.mark.parametrize("gates", ["", "SchedulerQueueingHints=false"])
def test_nodes_that_miss_the_node_selector_cause_no_attempts(gates):
    """Two pods each fail once, and are tried again only when a node matches their selector.

    Without hints, the queue's coarse check of each new node has the same effect.
    """
    attempts = Run(bundled("a-matching-node-comes", gates)).record.metrics.attempts
    assert attempts == {"unschedulable": 2, "scheduled": 2}


@pytest.mark.parametrize("gates, n_attempts", [("", 1), ("SchedulerQueueingHints=false", 1 + 3)])
def test_only_hints_save_the_attempts_after_nodes_that_cannot_satisfy_affinity(gates, n_attempts):
    """Three nodes without a zone arrive. They pass the coarse check, which ignores pod affinity."""
    snapshot = snapshot_with(node("n0", zone="a"), pod("p").affinity("zone", {"app": "absent"}), gates=gates)
    events = tuple(TimedEvent(20 * k * SECOND, Put((node(f"n{k}").build(),))) for k in (1, 2, 3))
    run = Run(Scenario("hints", snapshot, 80 * SECOND, events=events))
    assert run.record.metrics.attempts == {"unschedulable": n_attempts}
