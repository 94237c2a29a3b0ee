"""The searches on the integer form, mostly on racks that hold one and a half gangs each."""

from functools import partial

import numpy as np
import pytest
from support.builders.core import cluster, group, node, pod
from support.runners.kernels import ensure_compiled, model_of

from kubestow.solver.arrays.decoding import assignment_of
from kubestow.solver.arrays.model import OUT
from kubestow.solver.backends.cpsat import new_solver
from kubestow.solver.deadline import Deadline
from kubestow.solver.kernel import relaxation as relaxation_kernel
from kubestow.solver.node_relaxation.relaxation import NodeRelaxation
from kubestow.solver.options import SolveOptions
from kubestow.solver.plans.outcome import Outcome
from kubestow.solver.work import metering

RACKS = cluster(
    [node(f"n{k}", cpu="1").label(rack=f"r{k // 3}") for k in range(6)],
    [group(name, "rack", gang=2) for name in "abc"],
    [pod(f"{name}{k}").req(cpu="1").member(name) for name in "abc" for k in range(2)],
)
"""Two of the three gangs can start, so two pods stay pending."""

SOLVER = partial(new_solver, SolveOptions(workers=1))


@pytest.fixture
def started():
    """The model, the empty plan, and a relaxation whose master has converged."""
    model = model_of(RACKS)
    relaxation, empty = (
        NodeRelaxation(model, ensure_compiled(relaxation_kernel), 0),
        assignment_of(model, Outcome()),
    )
    with metering():
        relaxation.improve((), 6, empty, Deadline.after(1))
        yield model, empty, relaxation


def racks_of_gangs(model, assignment):
    nodes = (assignment.nodes[model.items_of(gang.leaves[0].classes)] for gang in model.gangs.gangs)
    return sorted(tuple(np.where(each == OUT, OUT, each // 3)) for each in nodes)


def test_branching_proves_what_the_master_cannot(started):
    model, empty, relaxation = started
    bound, hint, complete = relaxation.integer.solve_whole((), 6, empty, SOLVER(5))
    assert (relaxation.bound(()), bound, complete) == (0, 2, True)
    assert racks_of_gangs(model, hint) == [(OUT, OUT), (0, 0), (1, 1)]


def test_rack_neighbourhoods_place_whole_gangs(started):
    model, empty, relaxation = started
    hint = relaxation.integer.search_racks((), 6, empty, SOLVER, Deadline.after(5))
    assert racks_of_gangs(model, hint) == [(OUT, OUT), (0, 0), (1, 1)]


@pytest.mark.parametrize("slots", [(2, 9), (3, 9), (2, 4, 9), (5, 3, 4), (1, 1), (9, 9)])
@pytest.mark.parametrize("max_skew", [1, 2])
def test_bound_is_exact_if_capacity_limits_the_rise_of_a_spread_minimum(slots, max_skew):
    n_pods = 14
    snapshot = cluster(
        [node(f"n{k}", cpu=str(cpu), zone=f"z{k}") for k, cpu in enumerate(slots)],
        [pod(f"p{k}").req(cpu="1").label(app="web").spread("zone", max_skew=max_skew) for k in range(n_pods)],
    )
    model = model_of(snapshot)
    relaxation, empty = (
        NodeRelaxation(model, ensure_compiled(relaxation_kernel), 0),
        assignment_of(model, Outcome()),
    )
    bound, _, complete = relaxation.integer.solve_whole((), n_pods, empty, SOLVER(5))
    placeable = sum(min(cpu, min(slots) + max_skew) for cpu in slots)
    assert (bound, complete) == (max(n_pods - placeable, 0), True)
