"""Moves of several pods at once: a gang, or a pod with its dependants. The kernel runs as plain Python."""

from collections import Counter
from itertools import product

import numpy as np
import pytest
from support.builders.core import cluster, group, node, pod
from support.builders.storage import PROVISIONING_CLASS, claim
from support.runners.kernels import model_of

from kubestow.outcomes.outcome import Outcome
from kubestow.solver.arrays.decoding import assignment_of
from kubestow.solver.kernel import gang_insertion, search
from kubestow.solver.kernel.assignment import move, passes_filters, undo_all
from kubestow.solver.kernel.dependants import remove_with_dependants
from kubestow.solver.kernel.search_state import ANY_CARDS, HARD, NONE, TARGET_NODE
from kubestow.solver.local.search import empty_state
from kubestow.solver.local.state import copy_state

ZONES = [node(name, cpu="100", zone=name) for name in "abc"]


class Search:
    """A state in which the first pods of some workloads are on given nodes, or absent for `NONE`."""

    def __init__(self, snapshot, **nodes_by_workload):
        model = model_of(snapshot)
        self.workloads = np.array([model.problem.cluster.pods[i].labels["app"] for i in model.pods])
        self.state = copy_state(empty_state(model, search.run_task), seed=0)
        self.state.target[:, TARGET_NODE] = assignment_of(model, Outcome()).nodes
        for workload, nodes in nodes_by_workload.items():
            self.state.target[self.items(workload)[: len(nodes)], TARGET_NODE] = nodes
        search.run_task(self.state, search.ASSIGN, np.arange(len(model.pods)), 0, 0, 0)

    def items(self, workload):
        return np.flatnonzero(self.workloads == workload)

    def run(self, task, workload, tier=1):
        search.run_task(self.state, task, self.items(workload), tier, patience=64, steps=300)

    def present(self):
        assert not self.state.cost[HARD]
        assert not self.state.n_exceeded.any()
        return Counter(self.workloads[self.state.node != NONE].tolist())


def replica(app, cpu, name=None):
    return pod(name or app).label(app=app).req(cpu=str(cpu))


@pytest.mark.parametrize("task", [search.INSERT, search.CHAINS])
def test_small_replicas_take_a_scarce_zone_from_a_large_one(task):
    large, small = replica("large", 4).spread("zone").times(6), replica("small", 1).spread("zone").times(14)
    snapshot = cluster(ZONES[:2], node("c", cpu="4", zone="c"), large, small)
    local = Search(snapshot, large=[0, 0, 1, 1, 2], small=[0, 1])
    for _ in range(3):
        local.run(task, "small")
    assert local.present() == {"large": 2, "small": 14}


def test_a_pod_leaves_with_the_pods_whose_affinity_needs_it():
    clients = replica("client", 1).affinity("zone", {"app": "server"}).times(3)
    local = Search(cluster(ZONES, replica("server", 1).times(2), clients), server=[0, 1], client=[0, 0, 1])
    remove_with_dependants(local.state, local.items("server")[0])
    assert local.present() == {"server": 1, "client": 1}


@pytest.mark.parametrize("skew", [1, 2])
def test_the_filter_allows_exactly_the_relocations_that_keep_the_skew(skew):
    snapshot = cluster(ZONES, replica("web", 1).spread("zone", max_skew=skew).times(9))
    for counts in product(range(1, skew + 2), repeat=3):
        state = Search(snapshot, web=np.arange(3).repeat(counts)).state
        is_allowed = passes_filters(state, 0, 1, NONE)
        move(state, 0, 1, ANY_CARDS)
        assert is_allowed == (state.cost[HARD] == 0), counts
        undo_all(state)


RACK = [node(f"a{k}", cpu="8").label(rack="a") for k in range(2)]
SMALL_NODES = [node(f"b{k}", cpu="2").label(rack="b") for k in range(8)]


def test_an_inserted_gang_moves_many_small_pods_out_of_its_rack():
    gang = group("g", "rack", gang=2), replica("gang", 8).member("g").times(2)
    local = Search(cluster(RACK, SMALL_NODES, gang, replica("small", 1).times(16)), small=[0, 1] * 8)
    local.run(search.INSERT, "gang")
    local.run(search.INSERT, "small")
    assert local.present() == {"gang": 2, "small": 16}


def test_a_gang_is_inserted_into_the_best_domain_that_was_tried(monkeypatch):
    racks = [node(f"n{k}", cpu=str(8 - k)).label(rack=f"r{k}") for k in range(4)]
    gang = group("g", "rack", gang=2), replica("gang", 1).member("g").times(2)
    small = [replica("small", 1, f"small-{k}") for k in range(20)]
    local = Search(cluster(racks, gang, small), small=[0, 1, 2, 3] * 5)
    tried, draw = [], gang_insertion.random_node
    monkeypatch.setattr(gang_insertion, "random_node", lambda *args: tried.append(draw(*args)) or tried[-1])
    for seed in range(20):
        tried.clear()
        state = copy_state(local.state, seed)
        assert gang_insertion.overfill_gang(state, local.items("gang")[0])
        overloads = [0, 0, 1, 2]  # by rack, with the gang
        assert overloads[state.node[local.items("gang")[0]]] == min(overloads[n] for n in tried)


def test_an_evicted_gang_returns_if_its_preemptors_fit_elsewhere():
    members = [replica("gang", 8, f"gang-{k}").member("g").on(f"a{k}") for k in range(2)]
    small = replica("small", 1).priority(9).times(16)
    snapshot = cluster(RACK, SMALL_NODES, group("g", gang=2, disruptionMode="PodGroup"), members, small)
    local = Search(snapshot, small=[0, 1] * 8, gang=[NONE, NONE])
    local.run(search.INSERT, "gang", tier=int(local.state.cost.argmax()))
    assert local.present() == {"gang": 2, "small": 16}


def test_users_of_an_unprovisioned_volume_share_a_node():
    users = replica("user", 60).claim("data").times(3)
    local = Search(cluster(ZONES, PROVISIONING_CLASS, claim("data", storage="make"), users))
    local.run(search.FILL, "user")
    assert local.present() == {"user": 1}


def test_users_of_a_volume_move_together_to_a_node_that_holds_all():
    nodes, users = [node("a", cpu="2"), node("b", cpu="3")], replica("user", 1).claim("data").times(3)
    local = Search(cluster(nodes, PROVISIONING_CLASS, claim("data", storage="make"), users), user=[0, 0])
    local.run(search.INSERT, "user")
    assert local.state.node.tolist() == [1, 1, 1]
