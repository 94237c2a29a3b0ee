"""The pricing problem: the most valuable pods and device patterns for one node of a type.

    maximise Σ_c gain_c·x_c
    Σ_c request_r(c)·x_c <= free_r              each resource, and pod slots
    Σ_{c of size s} devices_c·x_c <= Σ_p a_ps·λ_p       each size s of shares
    Σ_{p of units u} λ_p <= devices_u           devices with u units left

Counting patterns instead of modelling each device removes the symmetry between equivalent devices.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np
from ortools.sat.python import cp_model

from ...encoders.linear import add_at_most
from ..colgen.pricing import Pricer
from .device_patterns import number_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..backends import cpsat
    from ..backends.sparse_rows import Ints
    from .device_patterns import DevicePattern, Pattern
    from .round import LikeNodes, TypeRound


class Column(NamedTuple):
    """One node's pod counts, (classes,), and the free units and pattern of each device used."""

    pods: Ints
    devices: tuple[tuple[int, Pattern], ...]


class Pricing(Pricer):
    """The model of one node of a type."""

    def __init__(
        self,
        round_: TypeRound,
        kind: LikeNodes,
        patterns: Sequence[DevicePattern],
        new_solver: cpsat.SolverFactory,
    ) -> None:
        super().__init__(model := cp_model.CpModel(), new_solver, maximize=True, tight_lp=True)
        self._patterns = patterns
        self._most = most = np.minimum(round_.sizes, kind.limits)
        self.classes = np.flatnonzero(most > 0)
        self._pods = {c: model.new_int_var(0, int(most[c]), "") for c in self.classes.tolist()}
        self._taken = [model.new_int_var(0, number_of(kind, p.units), "") for p in patterns]
        for r, capacity in enumerate(kind.capacity.tolist()):
            asking = [c for c in self._pods if round_.requests[c, r] > 0]
            amounts = [int(round_.requests[c, r]) for c in asking]
            add_at_most(
                model, amounts, [self._pods[c] for c in asking], [int(most[c]) for c in asking], capacity
            )
        shares: dict[int, tuple[list[cp_model.IntVar], list[int]]] = {}
        for c, variable in self._pods.items():
            if kind.sizes[c]:
                variables, amounts = shares.setdefault(int(kind.sizes[c]), ([], []))
                variables.append(variable)
                amounts.append(int(round_.devices[c]))
        for pattern, count in zip(patterns, self._taken, strict=True):
            for size, number in pattern.shares:
                if size in shares:
                    shares[size][0].append(count)
                    shares[size][1].append(-number)
        for variables, amounts in shares.values():
            model.add(cp_model.LinearExpr.weighted_sum(variables, amounts) <= 0)
        for units, number in kind.devices:
            mine = [v for p, v in zip(patterns, self._taken, strict=True) if p.units == units]
            model.add(cp_model.LinearExpr.sum(mine) <= number)

    def best(
        self, gains: Ints, left: Ints, seconds: float, gap: float = 0.0
    ) -> tuple[int | None, list[Column]]:
        """Maximise the gain with at most `left` pods of each class; the result is as for `solve`."""
        for c, variable in self._pods.items():
            variable.proto.domain[1] = min(int(self._most[c]), int(left[c]) if gains[c] > 0 else 0)
        bound, found = self.solve(gains[self.classes].tolist(), seconds, gap)
        return bound, [self._read(values.tolist()) for values in found]

    def _read(self, values: list[int]) -> Column:
        pods = np.zeros(len(self._most), dtype=np.int64)
        pods[self.classes] = values[: len(self.classes)]
        taken = values[len(self.classes) :][: len(self._patterns)]
        devices = ((p.units, p.shares) for p, n in zip(self._patterns, taken, strict=True) for _ in range(n))
        return Column(pods, tuple(devices))
