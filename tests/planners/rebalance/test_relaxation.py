"""The aggregate relaxation in the search for moves."""

from support.builders.core import cluster, node, pod

from kubestow.planners.rebalance.api import rebalance
from kubestow.planners.rebalance.round import MoveRequest
from kubestow.solver.options import SolveOptions
from kubestow.solver.search.exact import WholeModel


def test_small_round_gets_the_capacity_bound_if_cp_sat_proves_nothing(monkeypatch):
    monkeypatch.setattr(WholeModel, "applies", lambda *_: False)
    nodes = [node(f"n{k}", cpu="4") for k in range(4)]
    pods = [pod(f"p{k}").owned().req(cpu="1").on(f"n{k % 4}") for k in range(9)]
    answer = rebalance(cluster(*nodes, *pods), MoveRequest(goal="pack"), SolveOptions(workers=1))
    assert (answer.optimal.tiers[0].value, answer.optimal.tiers[0].bound) == (3, 3)
    assert any(method.name == "aggregate relaxation" and method.bounds for method in answer.stats.methods)
