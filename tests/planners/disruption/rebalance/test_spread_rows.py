"""The rows for the final counts of topology spread exclude no plan, and let small rounds be proven."""

from random import Random

import numpy as np
import pytest
from support.builders.core import cluster, node, pod
from support.oracle.exhaustive_moves import best_moves
from support.sweeps import seeds

from kubestow.encoders.build import build_problem
from kubestow.planners.disruption.rebalance.decoding import outcome_of, replay_error
from kubestow.planners.disruption.rebalance.round import MoveRequest, move_round
from kubestow.planners.disruption.rebalance.search import MoveSearch
from kubestow.planners.disruption.rebalance.starts import try_moving
from kubestow.solver.model.round_model import Completion
from kubestow.solver.options import SolveOptions
from kubestow.solver.ordering.decoding import count_by_class

OPTIONS = SolveOptions(time_limit=60, workers=1)


def replicas(counts, max_skew, key="hostname", zones="abcabc", other=None):
    """Return a search on nodes with so many replicas each. `other` is the template of the first one."""
    web = pod("web").label(app="x").owned().spread(key, select={"app": "x"}, max_skew=max_skew)
    hosts = [f"n{n}" for n, count in enumerate(counts) for _ in range(count)]
    pods = [((k == 0 and other) or web).named(f"p{k}").on(host) for k, host in enumerate(hosts)]
    nodes = [node(f"n{n}", zone=zones[n]) for n in range(len(counts))]
    round_ = move_round(cluster(*nodes, *pods), MoveRequest(goal="free-nodes"))
    return MoveSearch(build_problem(round_.cluster, mobility=round_.mobility), OPTIONS)


def model_optimum(search):
    """Return the most free nodes in the model alone, before any solution is excluded."""
    return search.state.model.search(["freeNodes"], 60, lambda *_: None, 1).bound


@pytest.mark.slow
@pytest.mark.parametrize(
    "counts, max_skew, free_nodes",
    [([1, 1, 1, 1], 1, 0), ([2, 2, 1], 1, 0), ([2, 2, 1], 2, 1), ([2, 1, 1], 2, 1)],
)
def test_model_alone_gives_the_exhaustive_optimum(counts, max_skew, free_nodes):
    search = replicas(counts, max_skew)
    problem = search.state.problem
    assert model_optimum(search) == free_nodes
    assert (
        best_moves(problem.cluster, problem.mobility.replacement_by_pod, "free-nodes").costs[0] == -free_nodes
    )


@pytest.mark.parametrize("seed", seeds(30, 1500))
def test_model_accepts_random_valid_plans(seed):
    random = Random(seed)
    counts = [random.randint(1, 4) for _ in range(random.randint(3, 6))]
    plain = pod("plain").label(app="x").owned() if seed % 5 == 0 else None
    state = replicas(counts, random.randint(1, 3), random.choice(["hostname", "zone"]), other=plain).state
    problem, end, moves = state.problem, state.problem.state.copy(), []
    pods, everywhere = list(problem.mobility.replacement_by_pod), np.ones(len(counts), dtype=np.bool_)
    random.shuffle(pods)

    def fullest(current, _, nodes):
        return max(nodes.tolist(), key=lambda n: current.pod_count[n] + 2 * random.random())

    while pods:
        batch = [pods.pop() for _ in range(min(len(pods), random.choice([1, 1, 2])))]
        end, steps = try_moving(problem, end, batch, everywhere, fullest)
        moves += steps or ()
        assert not replay_error(problem, moves)
        plan = count_by_class(problem, outcome_of(problem, moves)[0])
        assert state.model.complete(*plan, ["freeNodes"], 60) is Completion.COMPLETE
