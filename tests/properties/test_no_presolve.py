"""Small rounds have the same tier values with and without CP-SAT's presolve.

A presolve bug, such as google/or-tools#5293, gives a wrong "OPTIMAL" that replaying the plan cannot detect.
"""

import pytest
from ortools.sat.python import cp_model
from support.applicable import require, retry_until_applicable
from support.assertions.plans import SHORT_SOLVE_OPTIONS, check_bounds_agree
from support.builders.core import cluster, node, pod
from support.generators.devices import tiny_devices, tiny_mixed
from support.generators.groups import tiny_groups
from support.generators.rounds import small, tiny
from support.sweeps import few_or_all

from kubestow.solver.api import solve

ROUNDS = [
    *((tiny, seed) for seed in range(few_or_all(40, 100))),
    *((small, seed) for seed in range(few_or_all(8, 25))),
    *((make, seed) for make in (tiny_groups, tiny_devices, tiny_mixed) for seed in range(few_or_all(15, 40))),
]


def compare_without_presolve(snapshot):
    """Solve with and without presolve, and compare every tier; return the second run's CP-SAT calls."""
    presolved = solve(snapshot, SHORT_SOLVE_OPTIONS)
    original_solve = cp_model.CpSolver.solve
    calls = 0

    def solve_without_presolve(self, *args):
        nonlocal calls
        calls += 1
        self.parameters.cp_model_presolve = False
        return original_solve(self, *args)

    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(cp_model.CpSolver, "solve", solve_without_presolve)
        check_bounds_agree(snapshot, presolved, solve(snapshot, SHORT_SOLVE_OPTIONS))
    return calls


@pytest.mark.parametrize("make, seed", ROUNDS)
@retry_until_applicable
def test_values_are_same_without_presolve(make, seed):
    cp_sat_calls = compare_without_presolve(make(seed))
    require(cp_sat_calls > 0)


def test_wide_memory_rows_are_same_without_presolve():
    """Amounts above 2**31 without a common divisor, on an over-committed node, need enforced digit rows."""
    snapshot = cluster(
        node("a", cpu="8", memory="8589934593"),
        node("b", cpu="8", memory="4294967297"),
        pod("v").req(memory="8589934599").priority(0).on("a"),
        pod("w").req(memory="2147483659").priority(0).on("b"),
        pod("p").req(memory="2147483647").priority(10).times(3),
        pod("q").req(memory="4294967291").priority(5),
        pod("r").req(cpu="1").priority(5).times(2),
    )
    assert compare_without_presolve(snapshot) > 0
