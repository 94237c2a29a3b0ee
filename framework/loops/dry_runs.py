"""Preemption's search for the cheapest candidate, node by node. `cycle.capacity_dry_runs` has the arrays.

The spare capacity is a tuple, so that it stays in registers: three requested resources, the pod slots, and
the one other capacity that a filter may add. Their bitwise OR is negative if one of them is.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ..definitions.arrays import Bools, Ints
    from .types import DenseTable, Table

MAX_RESOURCES: Final = 3

# The last columns of the table of pods.
WEIGHT: Final = -2
EARLINESS: Final = -1


N_RESULT_COLUMNS: Final = 11
"""A row of `results` has the spare capacity, the forced victim, and then the cost."""

type _Five = tuple[int, int, int, int, int]


def search_candidates(
    start: int,
    n_missing: int,
    has_compliant: bool,
    promising: Bools,
    special: Bools,
    is_stale: Bools,
    free: DenseTable,
    demands: Table,
    other_spare: Ints,
    other_usage: Ints,
    forced: Ints,
    pods: DenseTable,
    sizes: Ints,
    n_compliant: Ints,
    usage: DenseTable,
    name_ranks: Ints,
    versions: Ints,
    result_versions: Ints,
    results: DenseTable,
    victims: Ints,
) -> tuple[int, int, int, int, int]:
    """Run dry runs on the `promising` nodes from `start`, until the search ends or a node needs the caller.

    The search ends with `n_missing` further candidates, once one violates no PDB (`has_compliant`). The
    caller handles a node that is `special`, whose row of `pods` `is_stale`, or that fits without a victim.

    `demands` has a row with the index and the amount of each requested resource: one to `MAX_RESOURCES`.
    `other_spare`, `other_usage` and `forced` are empty if they do not apply. A pod's row of `usage` ends with
    its `WEIGHT` and `EARLINESS`, so that all its numbers are close in memory. `results` keeps the last dry
    run on each node, which is reused while its inputs and the version of the node's pods are the same.

    Returns
    -------
    stop : int
        The node that needs the caller, or -1.
    n_missing : int
    node, n_victims, n_violations : int
        The cheapest candidate of this call; the node is -1 if there is none. `victims` receives its victims.
    """
    last = len(demands) - 1
    middle = last // 2  # with fewer than three resources, one is tested twice
    r1, r2, r3 = rows = max(demands[0, 0], 0), max(demands[middle, 0], 0), max(demands[last, 0], 0)
    stop, best = -1, -1
    lowest = best_spare = r1, r1, r1, r1, r1  # placeholders until there is a `best`
    for n in range(max(start, 0), len(promising)):  # `max` spares the tests for negative indices
        if not promising[n]:
            continue
        if n_missing <= 0 and has_compliant:
            break
        spare = (
            free[r1, n] - demands[0, 1],
            free[r2, n] - demands[middle, 1],
            free[r3, n] - demands[last, 1],
            free[len(free) - 1, n] - 1,
            other_spare[n] if len(other_spare) else 0,
        )
        forced_victim = forced[n] if len(forced) else -1
        if special[n] or is_stale[n] or not (forced_victim >= 0 or _is_short(spare)):
            stop = n
            break
        row = results[n]
        if result_versions[n] != versions[n] or _five(row, 0) != spare or row[5] != forced_victim:
            result_versions[n], row[5] = versions[n], forced_victim
            row[0], row[1], row[2], row[3], row[4] = spare
            row[6], row[7], row[8], row[9], row[10] = _dry_run(
                spare, forced_victim, pods[n], sizes[n], n_compliant[n], rows, usage, other_usage, victims
            )
        n_violations, _, _, n_victims, _ = cost = _five(row, 6)
        if n_victims:
            n_missing, has_compliant = n_missing - 1, has_compliant or n_violations == 0
            if best < 0 or cost < lowest or (cost == lowest and name_ranks[n] < name_ranks[best]):
                best, lowest, best_spare = n, cost, spare
    if best >= 0:
        n = best
        _dry_run(
            best_spare, results[n, 5], pods[n], sizes[n], n_compliant[n], rows, usage, other_usage, victims
        )
    return stop, n_missing, best, lowest[3], lowest[0]


def _dry_run(
    spare: _Five,
    forced_victim: int,
    pods: Ints,
    size: int,
    n_compliant: int,
    rows: tuple[int, int, int],
    usage: DenseTable,
    other_usage: Ints,
    victims: Ints,
) -> _Five:
    """Return a node's cost, ordered as `CandidateCost` is; zeros if no eviction helps.

    `victims` receives the victims, in the order of reprieve.
    """
    # Remove only the least important pods that make room, because all others would be reprieved.
    depth, keeps_forced_victim = 0, forced_victim >= 0
    while depth < size and (keeps_forced_victim or _is_short(spare)):
        spare = _after(spare, max(pods[depth], 0), 1, rows, usage, other_usage)
        keeps_forced_victim &= pods[depth] != forced_victim
        depth += 1
    n_violations, highest, total, n_victims, earliest = 0, 0, 0, 0, 0
    for position in range(-1 if keeps_forced_victim or _is_short(spare) else depth - 1, -1, -1):
        pod = max(pods[position], 0)
        reprieved = _after(spare, pod, -1, rows, usage, other_usage)
        if not _is_short(reprieved) and pod != forced_victim:
            spare = reprieved
            continue
        victims[n_victims] = pod
        n_violations += position >= n_compliant
        highest, earliest = max(highest, usage[pod, WEIGHT]), max(earliest, usage[pod, EARLINESS])
        total, n_victims = total + usage[pod, WEIGHT], n_victims + 1
    return n_violations, highest, total, n_victims, earliest


def _after(
    spare: _Five, pod: int, sign: int, rows: tuple[int, int, int], usage: DenseTable, other_usage: Ints
) -> _Five:
    """Return the spare capacity after a pod leaves (`sign` is 1) or comes back (-1)."""
    return (
        spare[0] + sign * usage[pod, rows[0]],
        spare[1] + sign * usage[pod, rows[1]],
        spare[2] + sign * usage[pod, rows[2]],
        spare[3] + sign,
        spare[4] + (sign * other_usage[pod] if len(other_usage) else 0),
    )


def _is_short(spare: _Five) -> bool:
    return (spare[0] | spare[1] | spare[2] | spare[3] | spare[4]) < 0


def _five(row: Ints, start: int) -> _Five:
    return row[start], row[start + 1], row[start + 2], row[start + 3], row[start + 4]
