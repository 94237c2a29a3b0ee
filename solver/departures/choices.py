"""Enumerate the victim sets ("choices") of each node type and the capacity that each frees.

Nodes of one type accept the same pods and have equal free capacity and equivalent victims. If only one
resource is scarce, the largest victims of a kind go first: any other set costs the same and frees less.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass
from math import prod
from typing import TYPE_CHECKING, NamedTuple, TypeAlias

import numpy as np

if TYPE_CHECKING:
    from collections.abc import Iterable, Sequence

    from ...encoders.problem import Problem
    from ...framework.vocabulary.arrays import Ints
    from .demand import Demand, Scarce
    from .kinds import Kinds
    from .params import DepartureParams

Ladder: TypeAlias = tuple[int, list[tuple[int, ...]]]
"""A victim kind and the resources freed by evicting 0, 1, 2, … pods of it."""


class NodeType(NamedTuple):
    """Equivalent nodes: signature, free capacity, and victims as ((kind, usage), count)."""

    signature: int
    capacity: tuple[int, ...]
    victims: tuple[tuple[tuple[int, tuple[int, ...]], int], ...]


@dataclass(frozen=True)
class Choices:
    """The T node types and their P victim sets.

    - `most` (S, D): per signature, a node's pod limit for each demand row.
    - `signature`, `nodes`, `times` (T,): each type's signature, nodes and node count.
    - `first` (T + 1,): the offset of each type's choices.
    - `capacity` (R, P): free units after the evictions, rounded down; 0 on an overcommitted node.
    - `start` (P + 1,), `kind`, `number` (E,): each choice's victims by kind, as compressed rows.
    - `ladders`: per type; a choice takes one step of each ladder.
    """

    most: Ints
    signature: Ints
    nodes: Sequence[Ints]
    times: Ints
    first: Ints
    capacity: Ints
    start: Ints
    kind: Ints
    number: Ints
    ladders: Sequence[Sequence[Ladder]]

    def steps(self, kind: int, choice: int) -> list[int]:
        """Return a choice's number of victims in each ladder of its node type."""
        shape = [len(freed) for _, freed in self.ladders[kind]]
        place = choice - int(self.first[kind])
        return [int(step) for step in np.unravel_index(place, shape)] if shape else []

    def leaving(self, choice: int, kinds: int) -> Ints:
        """Return a choice's number of victims of each kind."""
        mine = slice(int(self.start[choice]), int(self.start[choice + 1]))
        found = np.zeros(kinds, dtype=np.int64)
        np.add.at(found, self.kind[mine], self.number[mine])
        return found


def list_choices(
    problem: Problem, kinds: Kinds, scarce: Scarce, demand: Demand, params: DepartureParams
) -> Choices | None:
    """Enumerate the victim sets; None if there are too many or no pod has a feasible node."""
    reached = np.flatnonzero((demand.limit > 0).any(axis=0))
    if not len(reached):
        return None
    largest = (
        np.vstack((problem.most_free, problem.most_slots))[list(scarce.rows)][:, reached] // scarce.units
    )
    sign, most = _signatures(demand, reached, largest, params.most_signatures)
    types: dict[NodeType, list[int]] = {}
    for n, s in zip(reached.tolist(), sign.tolist(), strict=True):
        types.setdefault(_type_of(problem, kinds, scarce, n, s), []).append(n)
    ladders = [_ladders(kind.victims, kinds.most, alone=len(scarce.rows) == 1) for kind in types]
    if sum(prod(len(freed) for _, freed in mine) for mine in ladders) > params.most_choices:
        return None
    listed = [_multiply(kind.capacity, mine) for kind, mine in zip(types, ladders, strict=True)]
    lengths = [capacities.shape[1] for capacities, *_ in listed]
    entries = np.concatenate([count for *_, count in listed])
    return Choices(
        most=most,
        signature=np.array([kind.signature for kind in types]),
        nodes=[np.array(nodes) for nodes in types.values()],
        times=np.array([len(nodes) for nodes in types.values()]),
        first=np.concatenate(([0], np.cumsum(lengths))),
        capacity=np.concatenate([np.maximum(capacities, 0) for capacities, *_ in listed], axis=1)
        // scarce.units,
        start=np.concatenate(([0], np.cumsum(entries))),
        kind=np.concatenate([kind for _, kind, _, _ in listed]),
        number=np.concatenate([number for _, _, number, _ in listed]),
        ladders=ladders,
    )


def _signatures(demand: Demand, nodes: Ints, largest: Ints, most_signatures: int) -> tuple[Ints, Ints]:
    """Return each node's signature, and each signature's pod limit per demand row.

    Rows that are excluded from nodes for other reasons than capacity divide them, the largest row first.
    """
    limit, sign = demand.limit[:, nodes], np.zeros_like(nodes)
    for d in np.argsort(-demand.size * demand.need[0], kind="stable").tolist():
        if ((limit[d] == 0) & (demand.need[:, d, None] <= largest).all(axis=0)).any():
            distinct, finer = np.unique(2 * sign + (limit[d] > 0), return_inverse=True)
            sign = finer if len(distinct) <= most_signatures else sign
    return sign, np.array([limit[:, sign == s].max(axis=1) for s in range(sign.max() + 1)])


def _type_of(problem: Problem, kinds: Kinds, scarce: Scarce, n: int, signature: int) -> NodeType:
    capacity, victims = scarce.free[:, n].copy(), Counter[tuple[int, tuple[int, ...]]]()
    for v in problem.victims_on.get(n, ()):
        usage = (*v.usage.tolist(), 1)
        given = tuple(int(usage[r]) for r in scarce.rows)
        kind = kinds.of_victim[v.index]
        if kind < 0:
            capacity += v.size * np.array(given, dtype=np.int64)
        elif any(given) and kinds.most[kind] != 0:
            victims[kind, given] += v.size
    return NodeType(signature, tuple(capacity.tolist()), tuple(sorted(victims.items())))


def _ladders(
    victims: Iterable[tuple[tuple[int, tuple[int, ...]], int]], most: Sequence[int | None], *, alone: bool
) -> list[Ladder]:
    """Build the ladders: one per kind if one resource is scarce, else one per kind and usage."""
    if not alone:
        return [
            (
                kind,
                [
                    tuple(number * amount for amount in given)
                    for number in range(min(size, most[kind] or size) + 1)
                ],
            )
            for (kind, given), size in victims
        ]
    amounts: dict[int, list[int]] = {}
    for (kind, (amount,)), size in victims:
        amounts.setdefault(kind, []).extend([amount] * size)
    return [
        (kind, [(int(total),) for total in np.cumsum([0, *sorted(mine, reverse=True)[: most[kind]]])])
        for kind, mine in amounts.items()
    ]


def _multiply(capacity: Sequence[int], ladders: Sequence[Ladder]) -> tuple[Ints, Ints, Ints, Ints]:
    """Return the ladders' product: free capacities, entry kinds, entry counts and entries per choice."""
    shape = [len(freed) for _, freed in ladders]
    index = np.indices(shape).reshape(len(shape), -1) if shape else np.zeros((0, 1), dtype=np.int64)
    capacities = np.repeat(np.array(capacity, dtype=np.int64)[:, None], index.shape[1], axis=1)
    for (_, freed), number in zip(ladders, index, strict=True):
        capacities += np.array(freed, dtype=np.int64)[number].T
    some = index.T > 0
    kind = np.array([kind for kind, _ in ladders], dtype=np.int64)
    return capacities, np.broadcast_to(kind, some.shape)[some], index.T[some], some.sum(axis=1)
