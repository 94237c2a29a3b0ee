"""The part of a round on a few nodes."""

from support.builders.core import budget, cluster, node, pod

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.polish.subround import Subround


def test_subround_has_only_its_nodes_pods_and_what_is_left_of_a_budget():
    nodes = [node(f"n{k}", cpu="1") for k in range(3)]
    running = [pod(f"old-{k}").label(app="old").req(cpu="1").on(f"n{k}") for k in range(3)]
    pdb = budget("old", app="old", allowed=2)
    indexed = build_cluster(cluster(*nodes, *running, pdb, pod("new").priority(1).req(cpu="1").times(3)))
    problem, (plan, _) = build_problem(indexed), greedy_outcome(indexed)
    subround = Subround.around(problem, plan, {0}, ())
    [cls], [victim] = subround.problem.classes, subround.problem.victims
    assert (cls.size, cls.mask.tolist(), victim.node) == (1, [True, False, False], 0)
    assert (subround.problem.budgets[0].allowed, len(subround.fixed_moves)) == (0, 6)
