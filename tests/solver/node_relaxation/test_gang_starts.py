"""Branching on the racks of gangs, in a neighbourhood of a plan."""

from itertools import product
from unittest.mock import Mock

import numpy as np
import pytest
from support.generators.variants import without_default_limits
from support.runners.kernels import ensure_compiled, model_of

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.runtime.deadline import NEVER, Deadline
from kubestow.runtime.work import metering
from kubestow.solver.kernel import relaxation as relaxation_kernel
from kubestow.solver.kernel import search as search_kernel
from kubestow.solver.local.search import LocalSearch
from kubestow.solver.node_relaxation import plan_changes, topology_rows
from kubestow.solver.node_relaxation.relaxation import NodeRelaxation
from kubestow.solver.search.relaxation_methods import IntegerProgram

pytestmark = pytest.mark.slow


@pytest.fixture
def first_solution(monkeypatch, request):
    """Yield local search with a first solution, the relaxation, and the costs down to the most victims."""
    monkeypatch.syspath_prepend(ks.__path__[0])  # the benchmarks are not installed
    from benchmarks.gate.rounds import edge_cluster

    if max_rows := getattr(request, "param", None):
        monkeypatch.setattr(topology_rows, "_MAX_ROWS", max_rows)
    model = model_of(without_default_limits(snapshot_of(edge_cluster(1, n_nodes=100))))
    local = LocalSearch(model, ensure_compiled(search_kernel), seed=0)
    relaxation = NodeRelaxation(model, ensure_compiled(relaxation_kernel), seed=0)
    with metering():
        local.construct(None, Deadline.after(0.5))
        costs = local.best.costs[: model.costs.names.index("evicted[priority=1000,victim=10]") + 1]
        while not relaxation.solved_master(costs[:-1]):
            relaxation.improve(costs[:-1], costs[-1], local.best.assignment, Deadline.after(0.3))
        yield local, relaxation, costs


@pytest.mark.parametrize("has_gangs", [True, False])
def test_only_with_gangs_does_the_integer_program_start_from_an_unsolved_pattern_form(has_gangs):
    relaxation = Mock(integer_programs=Mock(has_gangs=has_gangs, size=lambda upper: 100))
    relaxation.solved_master.return_value, relaxation.has_good_guide.return_value = None, True
    state = Mock(deadline=NEVER, costs=(5,))
    problem = Mock(state=state, relaxation=lambda tier: relaxation, costs=lambda tier: (5,))
    assert IntegerProgram(problem, share=1).applies(0) == has_gangs


def test_members_of_a_gang_get_one_rack_and_the_plan_needs_fewer_victims(first_solution):
    local, relaxation, costs = first_solution
    model, master = local.model, relaxation.solved_master(costs[:-1])
    changes = relaxation.plan_changes
    for _ in range(5):
        current = local.best.costs[: len(costs)]
        if hint := changes.move_gangs(master, current, local.best.assignment, 1, NEVER).hint:
            for gang in (gang for gang in model.gangs.gangs if gang.key):
                nodes = hint.nodes[model.items_of(gang.leaves[0].classes)]
                assert len(np.unique(model.keys.domains[gang.key][nodes[nodes >= 0]])) <= 1
            local.adopt(hint, current, Deadline.after(0.3))
    assert local.best.costs[: len(costs)] < costs


@pytest.mark.parametrize(
    "first_solution, kinds",
    [(None, {"members", "membersOnNode"}), (1_000, {"members"}), (1, set())],
    indirect=["first_solution"],
)
def test_dives_keep_each_gang_in_one_rack_however_few_rows_gangs_have(monkeypatch, first_solution, kinds):
    monkeypatch.setattr(plan_changes, "_UNRESTRICTED_CHANCE", 0)  # such dives leave gangs to the repair
    local, relaxation, costs = first_solution
    model, master = local.model, relaxation.solved_master(costs[:-1])
    assert {label.kind for label in relaxation.program.row_labels if "members" in label.kind} == kinds
    changes, plan = relaxation.plan_changes, local.best.assignment
    hints = [changes.improve(master, costs, plan, set(), 1, NEVER).hint for _ in range(20)]
    assert any(hints)
    for hint, gang in product(filter(None, hints), (gang for gang in model.gangs.gangs if gang.key)):
        nodes = hint.nodes[model.items_of(gang.leaves[0].classes)]
        assert len(np.unique(model.keys.domains[gang.key][nodes[nodes >= 0]])) <= 1
    arrays = master._arrays  # noqa: SLF001
    assert (arrays.concavity, len(arrays.available)) == (0, 0)  # either would falsify its bounds


def test_branching_leaves_the_shared_master_unchanged(first_solution):
    local, relaxation, costs = first_solution
    master = relaxation.solved_master(costs[:-1])
    before = [each.copy() for each in (master.upper, master.row_limits, master.columns.pattern)]
    relaxation.plan_changes.move_gangs(master, costs, local.best.assignment, 1, NEVER)
    assert all(map(np.array_equal, before, (master.upper, master.row_limits, master.columns.pattern)))
