"""Equal pods reuse index slots, and forks of the index are unaffected by later changes.

A *slot* is a pod's position in the index. Pods have the same *shape* if the index cannot tell them apart.
"""

from typing import NamedTuple

import pytest
from support.builders.core import NOW, node, pod
from support.runners.simulation import Run

from kubestow.models.inputs.scenario import (
    SECOND,
    Arrivals,
    ArrivalType,
    Cordon,
    Delete,
    Put,
    Scenario,
    TimedEvent,
)
from kubestow.models.snapshot import Snapshot
from kubestow.simulation.slots import Slots


class Occupant(NamedTuple):
    key: str
    uid: str
    shape: str


def test_released_slot_is_reused_by_same_shape():
    slots = Slots([Occupant("a", uid="1", shape="x"), Occupant("b", uid="2", shape="y")], spare=["x"])
    x, y = slots.of_shape("x"), slots.of_shape("y")
    assert (x.slots, x.free, y.slots, y.free) == ([0, 2], [2], [1], [])
    assert slots.acquire("c", uid="3", shape_slots=x).index == 2
    slots.release("a")
    assert (len(slots), x.free) == (2, [0])
    assert slots.acquire("d", uid="4", shape_slots=x).index == 0
    assert [slot.index for slot in slots.by_pod.values()] == [1, 2, 0]


def test_full_shape_gets_more_slots():
    slots = Slots([Occupant(f"p{k}", uid=str(k), shape="x") for k in range(20)])
    x = slots.of_shape("x")
    assert (Slots.growth(x), slots.of_shape("y")) == (20, None)
    Slots.add(x, range(20, 40))
    assert slots.acquire("new", uid="20", shape_slots=x).index == 39
    assert len(x.slots) == 40


def test_fork_is_unaffected_by_later_cordons():
    nodes = tuple(node(name, cpu="4").build() for name in "ab")
    arrivals = Arrivals(1.0, 10 * SECOND, (ArrivalType(pod("p").req(cpu="1").build(), 1.0, 2 * SECOND),))
    events = (TimedEvent(0, arrivals), TimedEvent(5 * SECOND, Cordon("a", on=True)))
    run = Run(Scenario("s", Snapshot(name="s", now=NOW, nodes=nodes), 10 * SECOND, events=events))
    world = run.simulation.world
    cluster, _ = world.index.current()
    fork = cluster.fork()
    world.change(world.node("a"), nodes[0])
    world.change(
        world.node("b"),
        nodes[1].model_copy(update={"spec": nodes[1].spec.model_copy(update={"unschedulable": True})}),
    )
    again, _ = world.index.current()
    assert again is cluster
    assert [n.spec.unschedulable for n in cluster.nodes] == [False, True]
    assert [n.spec.unschedulable for n in fork.nodes] == [True, False]
    assert fork.cordoned.tolist() == [True, False]


def running(cpu, **labels):
    built = pod("a").label(**labels).req(cpu=cpu).on("n1").build()
    return built.model_copy(update={"metadata": built.metadata.model_copy(update={"uid": "u"})})


@pytest.mark.parametrize(
    "changed_pod",
    [
        pytest.param(running("1", app="y"), id="its new label repels p3"),
        pytest.param(running("4", app="x"), id="its new request fills the node"),
    ],
)
def test_index_follows_changed_labels_and_requests(changed_pod):
    """New pods prefer the larger node n1, until the pod that runs there changes."""

    def with_anti_affinity(name):
        return pod(name).req(cpu="1").anti("hostname", {"app": "y"}).build()

    # Earlier pods of this shape left free slots, so the last one needs no rebuild of the index.
    nodes = (node("n1", cpu="4").build(), node("n2", cpu="2").build())
    snapshot = Snapshot(name="s", now=NOW, nodes=nodes, pods=(running("1", app="x"),))
    actions = [
        Put((with_anti_affinity("p1"), with_anti_affinity("p2"))),
        Delete("Pod", "default/p1"),
        Delete("Pod", "default/p2"),
    ]
    actions += [Put((changed_pod,)), Put((with_anti_affinity("p3"),))]
    events = tuple(TimedEvent(40 * k * SECOND, action) for k, action in enumerate(actions))
    run = Run(Scenario("s", snapshot, 200 * SECOND, events=events))
    _, node_before_change = run.bound("p1")
    _, node_after_change = run.bound("p3")
    assert (node_before_change, node_after_change) == ("n1", "n2")
