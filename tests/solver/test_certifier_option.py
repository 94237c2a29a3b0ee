"""A caller's own `SolveOptions.certifier`."""

from support.builders.core import cluster, node, pod

from kubestow.solver.api import solve
from kubestow.solver.options import SolveOptions


def test_own_certifier_receives_the_whole_plan():
    received = []

    def certifier(_cluster, plan, _deadline):
        received.append(plan.placed())
        return ()

    solve(cluster(node("a", cpu="1"), pod("p").req(cpu="1")), SolveOptions(certifier=certifier))
    assert received == [{"default/p": "a"}]
