"""Verify a certificate of version 3, 4 or 7, which relaxes a round to one knapsack problem for each node.

A certificate gives multipliers for named *rows*, which are linear inequalities that every plan satisfies.
`Lagrangian` combines them with the tier's cost into an inequality that also holds for every plan:

    scale · cost >= constant − Σ (the maximum profit of each node's knapsack).

`scale` is the common denominator of the multipliers. The certificate is valid if the total profit is so low
that this implies the tier's bound. The knapsacks are solved only as far as is needed to show that.
"""

from __future__ import annotations

import math
import re
from copy import copy
from decimal import Decimal
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.rules.eviction_units import eviction_units
from ...framework.rules.groups import groups
from ...models.certificate import NODE_RELAXATION, NODES_WITH_QUOTAS
from ...outcomes.measures.weights import weights_of
from ...runtime.checkpoints import checkpoint
from ...runtime.memory import collection_paused
from .affinity import affinities_of, bundled_affinities
from .ceilings import ceilings_of
from .claims import InsufficientMultipliers, InvalidCertificate, certifiable, signed_cost
from .lagrangian import Lagrangian
from .model import NodeModel
from .placements import PlacementLimits

if TYPE_CHECKING:
    from collections.abc import Callable, Container, Hashable, Mapping, Sequence

    from ...framework.definitions.arrays import Ints
    from ...framework.index.cluster import Cluster
    from ...models.certificate import Certificate
    from ...models.plan import Tier
    from .dimensions import Dimension
    from .lagrangian import NodeKnapsack

MAX_DECIMALS: Final = 9
MAX_WORK: Final = 200_000_000
"""The work, roughly in states of knapsacks, after which a certificate is refused."""

_DECIMAL: Final = re.compile(rf"-?\d{{1,18}}(\.\d{{1,{MAX_DECIMALS}}})?", re.ASCII)
# The limit on the sum of the integer multipliers, which keeps profits within 64 bits.
_MAX_TOTAL: Final = 2**60
# The work that is charged for building one knapsack.
_KNAPSACK_WORK: Final = 2_000


class NodeVerifier:
    """Verifies the certificates of one round."""

    @collection_paused()
    def __init__(self, cluster: Cluster, version: int = NODE_RELAXATION) -> None:
        self.model = NodeModel(cluster, version)
        self.ceilings = ceilings_of(self.model)  # the limits of anti-affinity and topology spread
        self.affinities = list(affinities_of(self.model))
        self.bundled = bundled_affinities(self.model, self.affinities) if version >= NODES_WITH_QUOTAS else []
        self.placement_limits: PlacementLimits | None = None
        self._stopped: dict[Hashable, tuple[list[NodeKnapsack], int]] = {}

    def assuming(
        self, limits: Mapping[int, Ints], victims: Container[int], dimensions: Sequence[Dimension] = ()
    ) -> NodeVerifier:
        """Return a verifier that takes further facts on trust, and so can reject a bound but not certify it.

        `limits` has, for each pending pod, the most pods like it on each node. Only `victims` can be evicted.
        The knapsacks get further `dimensions`.
        """
        other = copy(self)
        other.model, other.placement_limits = copy(self.model), None
        other._stopped = {}  # noqa: SLF001
        other.model.assumed_limits = limits
        other.model.evictions = {
            ways: [pod for pod in pods if pod in victims] for ways, pods in self.model.evictions.items()
        }
        if dimensions:
            model = other.model
            model.free = np.column_stack((model.free, *(each.free for each in dimensions)))
            model.amounts = np.column_stack((model.amounts, *(each.amount for each in dimensions)))
            model.demand = np.array([model.amounts[pods].max(axis=0) for pods in model.classes])
        return other

    def max_copies(self) -> Ints:
        """Return the most pods of each class on each node, in any plan; int[K, N]."""
        victims = np.flatnonzero(self.model.evictable)
        return PlacementLimits(self.model, self.ceilings, self.affinities, victims, checkpoint).copies

    def verify(
        self,
        tier: Tier,
        certificate: Certificate,
        above: Sequence[Tier],
        spend: Callable[[int], None] = lambda _: None,
    ) -> None:
        """Raise InvalidCertificate unless the certificate proves the tier's bound.

        The bound need hold only for plans that are at least as good as this one in the tiers `above`.
        `spend` receives the work done, and may raise an exception to stop it. Another call resumes there.
        """
        if tier.bound is None or not certifiable(self.model.cluster, tier):
            raise InvalidCertificate("the tier has no bound that a certificate can prove")
        has_branching_conditions = any(case.given for case in certificate.cases)
        if len(certificate.cases) != 1 or has_branching_conditions:
            raise InvalidCertificate("it must have one case, without conditions")
        # The objective enters the Lagrangian as a row that is named after the tier and has the multiplier
        # `scale`. A certificate must not set that multiplier itself.
        if tier.name in certificate.cases[0].multipliers:
            raise InvalidCertificate(f"the input has no row {tier.name}")
        scale, multipliers = _as_integers(certificate.cases[0].multipliers)
        spend, claim = _limited(spend), (tier, certificate.model_dump_json(), *above)
        if claim not in self._stopped:
            self._stopped[claim] = self._knapsacks(tier, above, multipliers, scale, spend)
        knapsacks, max_profit = self._stopped[claim]
        excess = _excess_profit(knapsacks, max_profit, spend)
        del self._stopped[claim]
        if excess > 0:
            message = "its multipliers do not prove the bound"
            if all(knapsack.is_exact for knapsack in knapsacks):
                raise InsufficientMultipliers(message, excess / scale)
            raise InvalidCertificate(message)

    @collection_paused()
    def _knapsacks(
        self,
        tier: Tier,
        above: Sequence[Tier],
        multipliers: Mapping[str, int],
        scale: int,
        spend: Callable[[int], None],
    ) -> tuple[list[NodeKnapsack], int]:
        """Return the nodes' knapsacks, and the most total profit with which they prove a tier's bound."""
        assert tier.bound is not None
        lagrangian = self._lagrangian(tier, above, {**multipliers, tier.name: scale}, spend)
        step = self._step(tier.name)
        # Every cost is a multiple of the step, so it suffices to exceed the last multiple below the bound.
        last_multiple_below = (signed_cost(tier, tier.bound) - 1) // step * step
        min_scaled_cost = scale * last_multiple_below + 1  # the smallest integer that exceeds it, scaled
        max_profit = lagrangian.constant - min_scaled_cost
        knapsacks = []
        for subproblem in lagrangian.node_subproblems(self.bundled):
            if isinstance(subproblem, int):  # a node whose profit is known without a knapsack
                max_profit -= subproblem
            else:
                spend(_KNAPSACK_WORK)
                knapsacks.append(subproblem)
        return knapsacks, max_profit

    def _lagrangian(
        self, tier: Tier, above: Sequence[Tier], multipliers: Mapping[str, int], spend: Callable[[int], None]
    ) -> Lagrangian:
        """Build the relaxation of a tier, given the plan's values in the tiers above."""
        # A tier above becomes the row `cost <= the plan's cost` if the model can express its cost. It can for
        # certifiable tiers, and for others that placed pods add to, like `tiers.KEPT`. Omitting a row only
        # weakens the bound.
        modelled = [
            each for each in above if certifiable(self.model.cluster, each) or each.name in self.model.gains
        ]
        tier_limits = {each.name: signed_cost(each, each.value) for each in modelled}
        tier_limits[tier.name] = 0  # the objective's row has no constant part
        # An eviction is impossible if it would count in a tier above whose value is 0.
        zero_tiers = [each.name for each in modelled if each.value == 0]
        evictions = self.model.possible_evictions(zero_tiers)
        victims = np.array(sorted(pod for pods in evictions.values() for pod in pods), dtype=np.int64)
        if self.placement_limits is None or not np.array_equal(self.placement_limits.victims, victims):
            self.placement_limits = PlacementLimits(
                self.model, self.ceilings, self.affinities, victims, spend
            )
        return Lagrangian(self.model, self.placement_limits, evictions, tier_limits, multipliers)

    def _step(self, tier: str) -> int:
        """Return a number that divides the tier's value in every plan.

        It is the greatest common divisor of the gains, the amounts that placing a pod adds to the tier. A
        gang that needs all its members for its quorum is placed completely or not at all, so only the sum of
        its members' gains enters the divisor.
        """
        model = self.model
        # Such a tier gains 1 for each gang that starts, instead of an amount for each pod.
        is_number_of_gangs = any(gang.tier == tier for gang in weights_of(model.cluster).gangs)
        if is_number_of_gangs:
            return 1
        if tier not in model.gains:
            return self._eviction_step(tier)
        gain_by_class = model.gains[tier]
        gang_gains, gang_classes = [], set()
        for group in groups(model.cluster):
            class_of_each_member = [model.class_of[pod] for pod in group.pending if pod in model.class_of]
            needs_all_members = group.quorum >= len(group.running) + len(class_of_each_member)
            if needs_all_members:
                gang_gains.append(sum(gain_by_class[cls] for cls in class_of_each_member))
                gang_classes.update(class_of_each_member)
        pod_gains = [gain for cls, gain in gain_by_class.items() if cls not in gang_classes]
        return math.gcd(*pod_gains, *gang_gains) or 1

    def _eviction_step(self, tier: str) -> int:
        """Return a divisor of a tier's number of victims, which exceeds 1 only if they leave in groups."""
        victims: set[int] = set()
        for ways, pods in self.model.evictions.items():
            if all(tier in way for way in ways):
                victims.update(pods)
            elif any(tier in way for way in ways):
                return 1
        units = [victims.intersection(unit.evicted_together) for unit in eviction_units(self.model.cluster)]
        return 1 if victims.difference(*units) else math.gcd(*map(len, units)) or 1


def _as_integers(multipliers: Mapping[str, str]) -> tuple[int, dict[str, int]]:
    """Return a common denominator of some decimal numbers, and their numerators."""
    for name, text in multipliers.items():
        if not _DECIMAL.fullmatch(text):
            raise InvalidCertificate(f"the multiplier of {name} is not a decimal number")
    fractions = {text: Decimal(text).as_integer_ratio() for text in set(multipliers.values())}
    scale = math.lcm(*(denominator for _, denominator in fractions.values()))
    scaled = {text: numerator * scale // denominator for text, (numerator, denominator) in fractions.items()}
    integers = {name: scaled[text] for name, text in multipliers.items()}
    if scale + sum(map(abs, integers.values())) >= _MAX_TOTAL:
        raise InvalidCertificate("its multipliers are too large")
    return scale, integers


def _limited(spend: Callable[[int], None]) -> Callable[[int], None]:
    """Wrap `spend` so that it raises InvalidCertificate once the total work exceeds `MAX_WORK`."""
    total = 0

    def count(work: int) -> None:
        nonlocal total
        total += work
        if total > MAX_WORK:
            raise InvalidCertificate("verifying it takes more work than is allowed")
        spend(work)

    return count


def _excess_profit(knapsacks: list[NodeKnapsack], limit: int, spend: Callable[[int], None]) -> int:
    """Try to prove that the knapsacks' total profit is at most `limit`; return the excess that remains.

    The `excess` is the amount by which the sum of their bounds is above `limit`. Each pass asks every
    unfinished knapsack to lower its bound by twice an equal share of the excess, because some will not manage
    it. The requested amount never shrinks, which keeps the number of passes low.
    """
    excess = sum(knapsack.bound for knapsack in knapsacks) - limit
    amount = 0
    while excess > 0:
        knapsacks = [knapsack for knapsack in knapsacks if not knapsack.finished]
        if not knapsacks:
            break
        amount = max(2 * excess // len(knapsacks), amount)
        for knapsack in knapsacks:
            before = knapsack.bound
            knapsack.tighten(min(amount, excess), spend)
            excess -= before - knapsack.bound
            if excess <= 0:
                break
    return excess
