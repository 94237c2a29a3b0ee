"""The sequencer finds an order of steps or proves that none exists."""

import pytest
from support.builders.core import cluster, group, node, pod

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.framework.state.moves import Bind, Leave
from kubestow.runtime.deadline import NEVER
from kubestow.solver.decoder.assignment import Assignment
from kubestow.solver.decoder.greedy_order import GreedyOrder
from kubestow.solver.decoder.sequencer import Sequencer

SPREAD = [
    node("a", zone="z1"),
    node("b", zone="z2"),
    pod("p").label(app="x").spread("zone").times(3),
]


def ordered(sequencer, *, nodes):
    """Order the steps that bind the k-th pending pod to the node with index `nodes[k]`."""
    placed = dict(zip(sequencer.context.cluster.pending, nodes, strict=True))
    return sequencer.order(Assignment(placed, frozenset()), NEVER)


def forget_relations(sequencer):
    """Erase the record of which pods depend on which, by which the sequencer orders sets of pods apart."""
    relations = sequencer.context.relations
    relations.components = ()
    relations.component_of_class = {}
    relations.component_of_victim = {}


def sequencer_of(*objects):
    return Sequencer(build_problem(build_cluster(cluster(*objects))))


def test_spread_pods_get_feasible_order():
    assert len(ordered(sequencer_of(*SPREAD), nodes=[0, 1, 0]).moves) == 3


def test_infeasible_order_reports_conflicting_classes():
    result = ordered(sequencer_of(*SPREAD), nodes=[0, 0, 0])
    assert result.moves is None
    assert result.conflict.classes == frozenset({0})


def test_missing_relation_falls_back_to_joint_search():
    """A missing relation only costs time, because all steps are then searched together."""
    sequencer = sequencer_of(*SPREAD, pod("q"))
    forget_relations(sequencer)
    assert len(ordered(sequencer, nodes=[0, 1, 0, 0]).moves) == 4
    result = ordered(sequencer, nodes=[0, 0, 0, 0])
    assert result.moves is None
    assert result.conflict.classes == frozenset(c.index for c in sequencer.context.problem.classes)


def test_pod_with_affinity_to_a_victim_is_ordered_with_or_without_relations():
    """p needs v's label and w's CPU, so it must bind after w has left and before v does."""
    sequencer = sequencer_of(
        node("a", cpu="2"),
        pod("v").label(app="x").req(cpu="1").priority(-10).on("a"),
        pod("w").req(cpu="500m").priority(-10).on("a"),
        pod("p").req(cpu="1").priority(-5).affinity("hostname", {"app": "x"}),
        pod("q").req(cpu="500m").priority(10),
    )
    index = sequencer.context.cluster.pod_index
    placed = {index["default/p"]: 0, index["default/q"]: 0}
    evicting_both = Assignment(placed, frozenset({index["default/v"], index["default/w"]}))
    assert sequencer.order(evicting_both, NEVER).moves is not None
    forget_relations(sequencer)
    assert sequencer.order(evicting_both, NEVER).moves is not None


GROUP_EVICTED_TOGETHER = [
    [node(n, cpu="2") for n in "ab"],
    group("g", disruptionMode="PodGroup"),
    [pod(f"m{n}").label(app="x").req(cpu="2").member("g").on(n) for n in "ab"],
]


def all_leave(sequencer, **placed):
    """Order the eviction of both members and the bindings `placed`, given as pod name = node index."""
    index = sequencer.context.cluster.pod_index
    victims = frozenset(index[f"default/m{n}"] for n in "ab")
    nodes = {index[f"default/{name}"]: n for name, n in placed.items()}
    return sequencer.order(Assignment(nodes, victims), NEVER)


@pytest.mark.parametrize("greedy_order_fails", [False, True], ids=["by the greedy order", "by the search"])
def test_whole_group_leaves_for_preemptor_on_one_node(monkeypatch, greedy_order_fails):
    """Both members leave before the pod binds, although the other node gets no pod."""
    if greedy_order_fails:
        monkeypatch.setattr(GreedyOrder, "run", lambda _: False)
    urgent = pod("u").req(cpu="2").priority(5).anti("hostname", {"app": "x"})
    kinds = [type(move) for move in all_leave(sequencer_of(*GROUP_EVICTED_TOGETHER, urgent), u=0).moves]
    assert kinds.count(Leave) == 2
    assert kinds.index(Bind) == len(kinds) - 1


def test_last_preemptor_binds_after_whole_group_leaves():
    """The pod could bind beside the members, but then it would not be their preemptor."""
    sequencer = sequencer_of(*GROUP_EVICTED_TOGETHER, pod("p").req(cpu="0").priority(5))
    moves = all_leave(sequencer, p=0).moves
    assert isinstance(moves[-1], Bind)
