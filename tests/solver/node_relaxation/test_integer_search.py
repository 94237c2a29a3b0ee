"""The searches on the integer form, mostly on racks that hold one and a half gangs each."""

from unittest.mock import Mock

import numpy as np
import pytest
from support.builders.core import cluster, group, node, pod
from support.runners.kernels import ensure_compiled, model_of

from kubestow.outcomes.outcome import Outcome
from kubestow.runtime.deadline import NEVER, Deadline
from kubestow.runtime.work import charge, metering
from kubestow.solver.arrays.decoding import assignment_of
from kubestow.solver.arrays.model import OUT
from kubestow.solver.kernel import relaxation as relaxation_kernel
from kubestow.solver.node_relaxation.integer_form import IntegerForm
from kubestow.solver.node_relaxation.program import build_program
from kubestow.solver.node_relaxation.relaxation import NodeRelaxation
from kubestow.solver.node_relaxation.tier_program import TierProgram
from kubestow.solver.options import SolveOptions
from kubestow.solver.search.relaxation_methods import IntegerProgram

NODES_PER_RACK = 3
RACKS = cluster(
    [node(f"n{k}", cpu="1").label(rack=f"r{k // NODES_PER_RACK}") for k in range(6)],
    [group(name, "rack", gang=2) for name in "abc"],
    [pod(f"{name}{k}").req(cpu="1").member(name) for name in "abc" for k in range(2)],
)
"""Two of the three gangs can start, so two pods stay pending."""

EMPTY_PLAN_COST = 6  # the first tier's cost is the number of pods that stay pending
FIRST_TIER = ()  # a tier is identified by the costs of the tiers above it


@pytest.fixture
def started():
    """The model, the empty plan, and a relaxation whose master has converged."""
    model = model_of(RACKS)
    relaxation = NodeRelaxation(model, ensure_compiled(relaxation_kernel), seed=0)
    empty = assignment_of(model, Outcome())
    with metering():
        relaxation.improve(FIRST_TIER, EMPTY_PLAN_COST, empty, Deadline.after(1))
        yield model, empty, relaxation


def racks_of_gangs(model, assignment):
    """Return, for each gang, the rack of each member, or OUT for a member that stays pending."""
    racks = []
    for gang in model.gangs.gangs:
        [pod_group] = gang.leaves
        nodes = assignment.nodes[model.items_of(pod_group.classes)]
        racks.append(tuple(np.where(nodes == OUT, OUT, nodes // NODES_PER_RACK)))
    return sorted(racks)


def test_branching_proves_what_the_master_cannot(started):
    model, empty, relaxation = started
    master = relaxation.solved_master(FIRST_TIER)
    bound, hint, complete = relaxation.integer_programs.branch(master, [EMPTY_PLAN_COST], empty, 5, NEVER)
    assert relaxation.bound(FIRST_TIER) == 0  # the master may put half a gang in each rack
    assert (bound, complete) == (2, True)
    assert racks_of_gangs(model, hint) == [(OUT, OUT), (0, 0), (1, 1)]


@pytest.mark.parametrize("zone_cpus", [(2, 9), (3, 9), (2, 4, 9), (5, 3, 4), (1, 1), (9, 9)])
@pytest.mark.parametrize("max_skew", [1, 2])
def test_bound_is_exact_if_capacity_limits_the_rise_of_a_spread_minimum(zone_cpus, max_skew):
    n_pods = 14
    snapshot = cluster(
        [node(f"n{k}", cpu=str(cpu), zone=f"z{k}") for k, cpu in enumerate(zone_cpus)],
        [pod(f"p{k}").req(cpu="1").label(app="web").spread("zone", max_skew=max_skew) for k in range(n_pods)],
    )
    program = build_program(model_of(snapshot))
    form = IntegerForm(TierProgram(program, FIRST_TIER), [n_pods], np.ones(program.n_types, dtype=bool))
    bound, _, complete = form.solve(seconds=5, seed=0)
    # No zone can exceed the smallest by more than the skew.
    placeable = sum(min(cpu, min(zone_cpus) + max_skew) for cpu in zone_cpus)
    assert (bound, complete) == (max(n_pods - placeable, 0), True)


def test_unfinished_turns_double_their_time_and_stop_when_less_is_left():
    turns = []

    def branch(_master, _costs, _plan, seconds, _deadline):
        turns.append(seconds)
        charge(seconds)
        return None, None, False

    with metering():
        problem = Mock(state=Mock(costs=(1,), options=SolveOptions(), deadline=Deadline.after(10)))
        problem.costs.return_value = (1,)
        problem.relaxation.return_value.integer_programs = Mock(branch=branch, size=lambda _: 1)
        method = IntegerProgram(problem, share=1)
        while method.applies(0):
            method.run(0, Deadline.after(1))
    assert list(map(round, turns)) == [1, 2, 4]
