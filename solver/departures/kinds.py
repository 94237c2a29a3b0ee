"""Victim costs. Victims that charge the same PodDisruptionBudgets and tiers are of one kind.

With N_k victims of kind k evicted within their budgets and W_k in violation of one:

    Σ over the kinds k that charge budget b of N_k <= disruptionsAllowed(b)
    tier: Σ_k (within_tk·N_k + breaking_tk·W_k)

A violation needs a budget that its victims could exceed and, for a guarded victim, a pending pod whose
priority reaches the guard (`encoders.eviction`).
"""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...encoders.eviction import breakable
from ...models import tiers

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping

    from ...encoders.problem import Problem, VictimClass
    from ...framework.vocabulary.arrays import Bools, Ints


class Kind(NamedTuple):
    """A victim's binding budgets, priority and guard."""

    budgets: tuple[int, ...]
    priority: int
    guard: int | None


class Kinds:
    """The K kinds of victims that have a cost.

    - `of_victim`: each victim class's kind; -1 if it is already terminating.
    - `budgets`, `allowed` (B,): the binding budgets' indices and allowed disruptions.
    - `charged` (B, K), `may_break` (K,): whether a kind charges each budget, and may violate one.
    - `within`, `breaking`: per tier, the cost (K,) of a compliant and of a violating eviction.
    - `most`: how many of each kind can be evicted while the tiers in `zero` stay 0; None for all.
    """

    def __init__(self, problem: Problem, zero: Collection[str] = ()) -> None:
        binding = {budget.index for budget, _ in breakable(problem)}
        numbers: dict[Kind, int] = {}
        self.of_victim = [
            -1 if v.free else numbers.setdefault(_kind(v, binding), len(numbers)) for v in problem.victims
        ]
        self.kinds = list(numbers)
        self.budgets = sorted({b for kind in self.kinds for b in kind.budgets})
        self.allowed: Ints = np.array([problem.budgets[b].allowed for b in self.budgets], dtype=np.int64)
        self.charged: Bools = np.array(
            [[b in kind.budgets for kind in self.kinds] for b in self.budgets], dtype=bool
        ).reshape(len(self.budgets), len(self.kinds))
        self.may_break: Bools = np.zeros(len(self.kinds), dtype=bool)
        self.within: dict[str, Ints] = {}
        self.breaking: dict[str, Ints] = {}
        for k, kind in enumerate(self.kinds):
            level = problem.belongs_to(kind.priority)
            if level is not None:
                _count(self.within, tiers.evicted(level, kind.priority), k, len(self.kinds))
            broken = problem.belongs_to(kind.priority, kind.guard)
            if kind.budgets and broken is not None:
                self.may_break[k] = True
                _count(self.breaking, tiers.violations(broken), k, len(self.kinds))
                _count(self.breaking, tiers.evicted(broken, kind.priority), k, len(self.kinds))
        self.most = [self._most(k, zero) for k in range(len(self.kinds))]

    def _most(self, k: int, zero: Collection[str]) -> int | None:
        if self.may_break[k] and not any(self.breaking[t][k] for t in zero if t in self.breaking):
            return None
        if any(self.within[t][k] for t in zero if t in self.within):
            return 0
        return min(np.maximum(self.allowed[self.charged[:, k]], 0).tolist(), default=None)

    @property
    def tiers(self) -> set[str]:
        """The tiers in which some victim counts."""
        return {*self.within, *self.breaking}

    def costs(self, weights: Mapping[str, int], budgets: Ints) -> Ints:
        """Return each kind's minimum cost, (K,), given the dual values of tiers and budgets."""
        within = budgets @ self.charged.astype(np.int64)
        breaking = np.zeros(len(self.kinds), dtype=np.int64)
        for name, weight in weights.items():
            if name in self.within:
                within += weight * self.within[name]
            if name in self.breaking:
                breaking += weight * self.breaking[name]
        return np.where(self.may_break, np.minimum(within, breaking), within)


def _kind(v: VictimClass, binding: set[int]) -> Kind:
    return Kind(tuple(b for b in v.charges if b in binding), v.priority, v.guard)


def _count(counted: dict[str, Ints], name: str, kind: int, kinds: int) -> None:
    counted.setdefault(name, np.zeros(kinds, dtype=np.int64))[kind] += 1
