"""A plan is the same whether it is built on greedy's own last state, or on its moves applied again."""

import pytest
from support.generators.families import TINY, cluster_or_skip
from support.sweeps import seeds

from kubestow.models.plan import Stats
from kubestow.outcomes.document import build_plan
from kubestow.outcomes.objective import end_state
from kubestow.solver.baseline import greedy_outcome


@pytest.mark.parametrize("generate", TINY, ids=lambda generate: generate.__name__)
@pytest.mark.parametrize("seed", seeds(6, 300))
def test_plans_are_equal(generate, seed):
    cluster = cluster_or_skip(generate(seed))
    outcome, value = greedy_outcome(cluster)
    on_kept, on_applied = (build_plan(cluster, outcome, value, None, "greedy", Stats()) for _ in range(2))
    assert on_kept == on_applied


def test_each_caller_gets_its_own_state():
    cluster = cluster_or_skip(TINY[0](0))
    outcome, _ = greedy_outcome(cluster)
    first, second = end_state(cluster, outcome), end_state(cluster, outcome)
    assert first is not second
    assert first.node_of.tolist() == second.node_of.tolist()
