"""Verify certificates of versions 1, 2 and 5 in integer arithmetic, on rows rebuilt from the input.

A certificate has one or more *cases*, which together cover every plan. Each has conditions (`given`) such as
`placed[default/web]<=3`, and multipliers that prove the bound under those conditions.

These versions aggregate nodes into *pools*; `relaxation` says how they differ.
Besides the rows of the relaxation, a case may use the cuts of `rounding`, which say that a pod cannot be
split across the nodes of a pool. The name of such a row has the parameters from which it is rebuilt.
"""

from __future__ import annotations

import re
from fractions import Fraction
from functools import cache, partial
from typing import TYPE_CHECKING, Final

import numpy as np

from ...models.certificate import POOL_RELAXATION_VERSION
from ..knapsacks.claims import InvalidCertificate, certifiable, signed_cost
from .group_rows import add_group_rows, add_quota_rows
from .program import Program, Row
from .relaxation import Relaxation
from .rounding import Rounding
from .topology_rows import add_topology_rows

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.index.cluster import Cluster
    from ...models.certificate import Case, Certificate
    from ...models.plan import Tier

_RATIONAL: Final = re.compile(r"\d{1,60}(/[1-9]\d{0,59})?")
_CONDITION: Final = re.compile(r"(.+)(<=|>)(\d{1,18})")
_ROUNDING: Final = re.compile(
    r"rounding\[pool=(\d\d?),priority=(-?\d{1,10}),slope=(\d{1,9}),size=((?:\d{1,18}:)*\d{1,18})\]"
)


class CaseVerifier:
    """Computes the bounds that cases prove on any program."""

    model: Program

    def proven_cost(self, tier: str, certificate: Certificate) -> int:
        """Return the lower bound on a tier's cost that a certificate proves, or raise InvalidCertificate."""
        if not _exhaustive(certificate.cases):
            raise InvalidCertificate("its cases do not cover every plan")
        return min(self.lower_bound(tier, case) for case in certificate.cases)

    def lower_bound(self, tier: str, case: Case) -> int:
        """Return the lower bound on a tier's cost that a case's multipliers prove."""
        for name, text in case.multipliers.items():
            if not _RATIONAL.fullmatch(text):
                raise InvalidCertificate(f"the multiplier of {name} is not a non-negative rational")
        rows = [(self.row(name, case.given), Fraction(text)) for name, text in case.multipliers.items()]
        return self.model.lower_bound(tier, rows)

    def row(self, name: str, given: Sequence[str]) -> Row:
        """Return a row of the relaxation, or one of the `given` conditions."""
        model = self.model
        if name in model.rows:
            return model.rows[name]
        if name in given and (match := _CONDITION.fullmatch(name)) and match[1] in model.branchable_sums:
            variables, threshold = model.branchable_sums[match[1]], int(match[3])
            if match[2] == "<=":
                return Row(dict.fromkeys(variables, 1), threshold)
            return Row(dict.fromkeys(variables, -1), -threshold - 1)
        raise InvalidCertificate(f"the input has no row {name}")


class Verifier(CaseVerifier):
    """Verifies the certificates of one round.

    Go through the plan's tiers in order: call `verify` if a tier has a certificate, then
    `assume_tier_value`.
    """

    model: Relaxation

    def __init__(self, cluster: Cluster, version: int = POOL_RELAXATION_VERSION) -> None:
        self.model = Relaxation(cluster, version)
        add_topology_rows(self.model)
        if self.model.follows_groups:
            add_group_rows(self.model)
            add_quota_rows(self.model)
        self.rounding = cache(partial(Rounding, self.model))

    def assume_tier_value(self, tier: Tier) -> None:
        """Consider only plans that are at least as good in this tier from now on."""
        self.model.limit_cost(tier.name, signed_cost(tier, tier.value))
        self.rounding.cache_clear()

    def verify(self, tier: Tier, certificate: Certificate) -> None:
        """Raise InvalidCertificate unless a certificate proves the tier's bound."""
        if tier.bound is None or not certifiable(self.model.cluster, tier):
            raise InvalidCertificate("the tier has no bound that a certificate can prove")
        lower_bound = self.proven_cost(tier.name, certificate)
        if lower_bound < signed_cost(tier, tier.bound):
            raise InvalidCertificate(f"it proves only {signed_cost(tier, lower_bound)}")

    def row(self, name: str, given: Sequence[str]) -> Row:
        """Return a cut, a row of the relaxation, or one of the `given` conditions."""
        model = self.model
        if (match := _ROUNDING.fullmatch(name)) and int(match[1]) in model.pools:
            pool, priority, slope = int(match[1]), int(match[2]), int(match[3])
            size = np.array([int(amount) for amount in match[4].split(":")], dtype=np.int64)
            if len(size) == len(model.dimensions) and size.any():
                return self.rounding(pool, priority).row(size, slope)
        return super().row(name, given)


def _exhaustive(cases: Sequence[Case]) -> bool:
    """Whether the cases cover every plan, because they are the leaves of a tree of branches, in order.

    For example, these conditions do: `(a<=1,)`, then `(a>1, b<=0)`, then `(a>1, b>0)`.
    """
    # The stack has the conditions of complete subtrees. A `>` subtree and its sibling make their parent.
    stack: list[tuple[str, ...]] = []
    for case in cases:
        path = case.given
        while path and (last := _CONDITION.fullmatch(path[-1])) and last[2] == ">":
            path = path[:-1]
            if not stack or stack.pop() != (*path, f"{last[1]}<={last[3]}"):
                return False
        stack.append(path)
    return stack == [()]
