"""Capacities that the jobs running at any one time respect, whichever nodes they have.

A *pool* is a set of nodes with a resource, for the jobs that cannot run elsewhere. Its rows count the amount,
or the whole pieces of some size that fit into each node, into each domain, or into all of it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Iterator

    from numpy.typing import NDArray

    from ....framework.definitions.arrays import Bools, Ints
    from .problem import JobProblem

_MAX_CHOICES: Final = 12  # of node sets, of divisions into domains, and of the sizes of pieces
_MAX_ROWS: Final = 48


class Pools(NamedTuple):
    """What a job of each kind uses of each row, int64[rows, K], and the rows' capacities."""

    usage: Ints
    capacities: Ints


def pools_of(problem: JobProblem) -> Pools:
    """Return the most loaded rows that no other implies."""
    usable = problem.copies > 0
    n_jobs = np.bincount(problem.kinds, minlength=len(usable))
    work = np.bincount(problem.kinds, problem.durations, len(usable))
    node_sets = _distinct(np.vstack((usable.any(axis=0), usable[np.argsort(-work)])))
    rows = [row for nodes in node_sets for row in _rows(problem, nodes) if row[0] @ n_jobs > row[1] > 0]
    rows.sort(key=lambda row: -(row[0] @ work) / row[1])
    usage, capacities = np.zeros((0, len(usable)), np.int64), np.zeros(0, np.int64)
    for amounts, capacity in rows:
        if (
            len(usage) < _MAX_ROWS
            and not (usage / capacities[:, None] >= amounts / capacity).all(axis=1).any()
        ):
            unit = np.gcd.reduce(amounts)
            usage, capacities = np.vstack((usage, amounts // unit)), np.append(capacities, capacity // unit)
    return Pools(usage, capacities)


def _distinct(rows: NDArray[Any]) -> list[NDArray[Any]]:
    return list({row.tobytes(): row for row in rows}.values())[:_MAX_CHOICES]


def _rows(problem: JobProblem, nodes: Bools) -> Iterator[tuple[Ints, int]]:
    usable = problem.copies > 0
    sizes = problem.sizes * (usable.any(axis=1) & ~usable[:, ~nodes].any(axis=1))
    divisions = _distinct(np.vstack((np.zeros(len(nodes), np.int64), problem.domains)))
    # A single pod lies in one domain of any division, and a gang in one of its own.
    is_whole = [
        (sizes == 1) | (not ids.any()) | ((problem.domains == ids) | ~usable).all(axis=1) for ids in divisions
    ]
    for demands, capacities in zip(problem.demands.T, problem.capacities[nodes].T, strict=True):
        for piece in (1, *_largest(demands[sizes > 0])):
            yield sizes * (demands // piece), int((capacities // piece).sum())
        for ids, in_one in zip(divisions, is_whole, strict=True):
            by_domain = np.zeros(len(ids) + 1, np.int64)
            np.add.at(by_domain, ids[nodes], capacities)
            for piece in _largest(totals := sizes * demands * in_one):
                yield totals // piece, int((by_domain // piece).sum())


def _largest(amounts: Ints) -> Ints:
    return np.unique(amounts[amounts > 0])[-_MAX_CHOICES:]
