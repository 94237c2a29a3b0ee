"""The entry point of the compiled node relaxation, which `solver.node_relaxation.master` calls.

One entry point with a task number compiles faster than several. `master_state` describes the arrays `m`.
There, a *block* is a set of columns whose weights have a constant sum, a *free variable* belongs to no block,
and a *pattern* is a column with the pods to place and evict on one node.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from .knapsack import improve_block, price_block
from .master import (
    add_activities,
    expand_columns,
    measure_activities,
    sweep,
    update_block_cost,
    variable_price,
)

if TYPE_CHECKING:
    from .master_state import MasterArrays
    from .tables import IntVector

LOAD: Final = 0  # build the matrix from the columns' patterns, and the dual values from their weights
SWEEP: Final = 1  # improve the solution of the master problem
REDUCED_COSTS: Final = 2  # compute the lowest reduced cost of each block, and that of each free variable
PRICE: Final = 3  # find the best column of each block, and a bound on its reduced cost
IMPROVE: Final = 4  # find good columns quickly, and give them weight at once


def run_task(
    m: MasterArrays, task: int, blocks: IntVector, amount: int, _unused: int, _also_unused: int
) -> int:
    """Run a task on some blocks. The results are stored in the arrays.

    `amount` is the number of sweeps, or the `work` of `price_block`. The last two arguments and the
    return value only give this function the same signature as `search.run_task`.
    """
    if task == LOAD:
        expand_columns(m)
        add_activities(m)
    elif task == SWEEP:
        sweep(m, amount)
        measure_activities(m)
    elif task == REDUCED_COSTS:
        for block in range(len(m.block_start) - 1):
            update_block_cost(m, block)
        for k, variable in enumerate(m.free_variables):
            m.free_variable_cost[k] = variable_price(m, variable, m.node_type[variable])
    elif task == PRICE:
        needs_bound = True
        for block in blocks:
            price_block(m, block, amount, needs_bound)
    else:
        for block in blocks:
            improve_block(m, block, amount)
    return 0
