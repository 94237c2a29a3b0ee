"""The model of a rebalance has rows (constraints) on the final number of pods in each spread domain.

They exclude no valid plan, and are tight enough to prove the optimum of small rounds.
"""

from random import Random

import numpy as np
import pytest
from support.builders.core import cluster, node, pod
from support.oracle.exhaustive_moves import best_moves
from support.sweeps import seeds

from kubestow.encoders.build import build_problem
from kubestow.planners.rebalance.decoding import outcome_of, replay_error
from kubestow.planners.rebalance.round import MoveRequest, move_round
from kubestow.planners.rebalance.search import MoveSearch
from kubestow.planners.rebalance.starts import try_moving
from kubestow.solver.decoder.decoding import count_by_class
from kubestow.solver.model.round_model import Completion
from kubestow.solver.options import SolveOptions

OPTIONS = SolveOptions(time_limit=60, workers=1)


def search_with_replicas(counts, max_skew, key="hostname", first_pod=None):
    """Return a search that frees nodes; node n runs `counts[n]` replicas that are spread over `key`.

    `first_pod`, if given, takes the place of the first replica.
    """
    web = pod("web").label(app="x").owned().spread(key, select={"app": "x"}, max_skew=max_skew)
    hosts = [f"n{n}" for n, count in enumerate(counts) for _ in range(count)]
    templates = [web] * len(hosts)
    if first_pod is not None:
        templates[0] = first_pod
    pods = [templates[k].named(f"p{k}").on(host) for k, host in enumerate(hosts)]
    nodes = [node(f"n{n}", zone="abc"[n % 3]) for n in range(len(counts))]
    round_ = move_round(cluster(*nodes, *pods), MoveRequest(goal="free-nodes"))
    return MoveSearch(build_problem(round_.cluster, mobility=round_.mobility), OPTIONS)


def model_optimum(search):
    """Return the bound on free nodes from the model alone, without the cuts that a search adds."""
    return search.state.model.search(["freeNodes"], 60, lambda *_: None, repeatable_work=60).bound


@pytest.mark.slow
@pytest.mark.parametrize(
    "counts, max_skew, free_nodes",
    [([1, 1, 1, 1], 1, 0), ([2, 2, 1], 1, 0), ([2, 2, 1], 2, 1), ([2, 1, 1], 2, 1)],
)
def test_model_alone_gives_the_exhaustive_optimum(counts, max_skew, free_nodes):
    search = search_with_replicas(counts, max_skew)
    problem = search.state.problem
    assert model_optimum(search) == free_nodes
    assert (
        best_moves(problem.cluster, problem.mobility.replacement_by_pod, "free-nodes").costs[0] == -free_nodes
    )


@pytest.mark.parametrize("seed", seeds(few=30, full=1500))
def test_model_accepts_random_valid_plans(seed):
    """Move the pods in random batches. After each batch, the model must accept the plan so far."""
    random = Random(seed)
    counts = [random.randint(1, 4) for _ in range(random.randint(3, 6))]
    without_constraint = pod("plain").label(app="x").owned() if seed % 5 == 0 else None
    search = search_with_replicas(
        counts,
        max_skew=random.randint(1, 3),
        key=random.choice(["hostname", "zone"]),
        first_pod=without_constraint,
    )
    problem = search.state.problem
    movable_pods = list(problem.mobility.replacement_by_pod.keys())
    random.shuffle(movable_pods)
    all_nodes = np.ones(len(counts), dtype=np.bool_)

    def nearly_fullest_node(state, _pod, nodes):
        """Prefer full nodes, which pushes the skew to its limit. The noise varies the plans."""
        return max(nodes.tolist(), key=lambda n: state.pod_count[n] + 2 * random.random())

    cluster_state, plan_steps = problem.state.copy(), []
    while movable_pods:
        batch_size = min(len(movable_pods), random.choice([1, 1, 2]))
        batch = [movable_pods.pop() for _ in range(batch_size)]
        cluster_state, batch_steps = try_moving(problem, cluster_state, batch, all_nodes, nearly_fullest_node)
        if batch_steps is not None:  # otherwise the batch fits nowhere, and stays
            plan_steps += batch_steps
        assert not replay_error(problem, plan_steps)
        outcome, _ = outcome_of(problem, plan_steps)
        placed, evicted = count_by_class(problem, outcome)
        # `complete` fixes these counts, and looks for values of the model's other variables.
        assert (
            search.state.model.solve_auxiliaries(placed, evicted, ["freeNodes"], seconds=60)
            is Completion.COMPLETE
        )
