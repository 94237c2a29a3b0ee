"""Build the Lagrangian relaxation of a tier from a certificate's multipliers.

Adding multiples of the named rows to the tier's cost leaves an independent knapsack on each node.

The cost of a tier that is maximised is minus its value. For every plan that satisfies the rows,

    scale · cost >= constant − Σ_n (the maximum profit of new pods and remaining victims on node n).

`scale` is the common denominator that makes the multipliers integers. A *row* is a linear inequality that
every plan satisfies. A *victim* is a running pod that may be evicted; if it remains, its profit is the
eviction cost that it avoids. A *ceiling* limits the pods in each topology domain, for an anti-affinity term
or a spread constraint, and its *carriers* are the pending pods that have that constraint.

Each `_add_*` method adds one kind of row: its constant part goes to `constant`, and its coefficients change
the profits of new pods and the costs of evictions. `node_subproblems` then builds the knapsacks from those.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from functools import partial
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.rules.eviction_units import eviction_units
from ...outcomes.measures.weights import weights_of
from .affinity import Affinity, with_bundles
from .card_knapsack import CardKnapsack
from .cards import card_columns
from .claims import InvalidCertificate
from .gangs import GANG_ROW, gang_terms
from .knapsack import ConditionalLimits, Items, Knapsack
from .partition import UNLISTED, Partition
from .quotas import Quotas

if TYPE_CHECKING:
    from collections.abc import Callable, Iterator, Mapping, Sequence

    from ...framework.definitions.arrays import Ints
    from .ceilings import Ceiling
    from .model import EvictionWay, NodeModel
    from .placements import PlacementLimits

NodeKnapsack = Knapsack | CardKnapsack

# For example, `skew[default/web-0,spread=0,domain=zone-a]` belongs to the ceiling `default/web-0,spread=0`.
_DOMAIN_ROW: Final = re.compile(
    r"(?P<kind>ceiling|skew|minimum)\[(?P<ceiling>[^,]+,\w+=\d+)(?:,domain=(?P<domain>.*))?\]"
)
# The prefixes of the rows whose multipliers may be negative.
_SIGNED: Final = ("pod[", "unit[")
# With larger profits, that of a bundle could overflow.
_MAX_BUNDLED_PROFIT: Final = 2**57


class Lagrangian:
    """The `constant` and the per-node knapsacks of the inequality in the module docstring.

    Parameters
    ----------
    evictions : mapping
        The victims, grouped by the ways to evict them. A way is a tuple of the names of the rows that count
        the eviction. For example, a pod that can be evicted within its PodDisruptionBudget or in violation
        of it has the key `(("maxEvictions", …, "pdb[default/web]"), ("maxEvictions", …, "maxViolations"))`.
    tier_limits : mapping
        The right-hand side of each tier's row, `cost <= limit`. For the tiers above, it is the plan's cost.
        The tier to certify has the limit 0 and the multiplier `scale`, which adds the objective itself.
    multipliers : mapping
        Integers by row name, whose absolute values add up to less than 2^60. An entry `pod[POD]` is not a
        multiplier but the profit of placing a pod of POD's class, from which `_add_pods` derives one.
    """

    def __init__(
        self,
        model: NodeModel,
        placement_limits: PlacementLimits,
        evictions: Mapping[tuple[EvictionWay, ...], list[int]],
        tier_limits: Mapping[str, int],
        multipliers: Mapping[str, int],
    ) -> None:
        if negative := [name for name, y in multipliers.items() if y < 0 and not name.startswith(_SIGNED)]:
            raise InvalidCertificate(f"the multiplier of {negative[0]} is negative")
        self._model = model
        self._placement_limits = placement_limits
        self._unused = dict(multipliers)  # each step below removes the rows that it adds
        # Placing a pod of class c on node n earns `_class_profit[c] + _local_profit[c][n]`, plus the value of
        # the node's domain in each of `_domain_profits[c]`.
        self._class_profit = np.zeros(len(model.classes), dtype=np.int64)
        self._local_profit: dict[int, Ints] = defaultdict(lambda: np.zeros(len(model.free), np.int64))
        self._domain_profits: dict[int, list[tuple[Partition, dict[int, int]]]] = defaultdict(list)
        self._eviction_cost = np.zeros(len(model.initial_nodes), dtype=np.int64)  # by pod
        # Add the rows of the tiers and of the limits on evictions.
        limits = {**model.limits, **tier_limits}
        limit_multipliers = {name: self._unused.pop(name, 0) for name in limits}
        self.constant = -sum(limit_multipliers[name] * limit for name, limit in limits.items())
        for ways, pods in evictions.items():
            # A plan may use any of the ways, so a lower bound must assume the cheapest.
            self._eviction_cost[pods] = min(sum(limit_multipliers.get(row, 0) for row in way) for way in ways)
        self._add_pods(limit_multipliers)
        self._add_gangs(limit_multipliers)
        self._add_gang_domains()
        self._add_whole_group_evictions()
        self._add_quotas()
        self._add_affinities()
        self._add_domain_rows()
        # Charge every eviction here. A victim that remains earns its cost back as profit.
        self.constant += sum(self._eviction_cost[placement_limits.victims].tolist())

    def node_subproblems(self, bundled: Sequence[Affinity]) -> Iterator[NodeKnapsack | int]:
        """Yield each node's knapsack, or just its profit if no pending pod is profitable there."""
        model, placement_limits = self._model, self._placement_limits
        classes, profits, bundled = self._items(bundled)
        copies = (placement_limits.copies[classes] * (profits > 0)).T  # by node, then position in `classes`
        pairs = defaultdict(list)  # by node: the positions of a carrier and of the match that it needs
        for affinity in bundled:
            if affinity.carriers[0] in classes:
                carrier, match = np.searchsorted(classes, [*affinity.carriers, *affinity.matching])
                available = placement_limits.copies[affinity.matching[0]]
                for node in np.flatnonzero(
                    (copies[:, carrier] > 0) & (available > 0) & ~affinity.is_satisfied
                ).tolist():
                    copies[node, match] = available[node]  # even without a profit of its own
                    pairs[node].append((carrier, match))
        first_pods = np.array([model.classes[cls][0] for cls in classes.tolist()], dtype=np.int64)
        victims = placement_limits.victims[self._eviction_cost[placement_limits.victims] > 0]
        victims = victims[np.argsort(model.initial_nodes[victims], kind="stable")]
        # The victims of node n are `victims[starts[n] : starts[n + 1]]`.
        starts = np.searchsorted(model.initial_nodes[victims], np.arange(model.cluster.n_nodes + 1))
        for node in range(model.cluster.n_nodes):
            new = np.flatnonzero(copies[node])
            running = victims[starts[node] : starts[node + 1]]
            if not len(new):  # all victims can stay
                yield sum(self._eviction_cost[running].tolist())
                continue
            pods = np.append(first_pods[new], running)
            profit = np.append(profits[new, node], self._eviction_cost[running])
            demand = model.amounts.take(pods, axis=0)
            items = Items(profit, demand, np.append(copies[node, new], np.ones_like(running)))
            rules: Callable[[], ConditionalLimits] = partial(placement_limits.rules, node, pods)
            yield self._knapsack(
                node, pods, items, rules, [np.searchsorted(new, p).tolist() for p in pairs[node]]
            )

    def _knapsack(
        self,
        node: int,
        pods: Ints,
        items: Items,
        rules: Callable[[], ConditionalLimits],
        pairs: Sequence[tuple[int, int]],
    ) -> NodeKnapsack | int:
        """Return the knapsack of a node's items, each of which stands for one of `pods`."""
        cards, limits = self._model.cards, self._placement_limits
        capacity, columns = limits.capacity[node], card_columns(cards, node, pods)
        if pairs:
            items, rules, (carrier, match) = with_bundles(items, capacity, rules, pairs)
            columns = columns[
                np.where(columns[carrier, 0] > 0, carrier, match)
            ]  # only one pod's share counts
        if not columns[:, 0].any():
            return Knapsack(items, capacity, rules) if len(items.profit) else 0
        on_node = cards.on_node(node, limits.is_victim)
        return CardKnapsack(
            items, capacity, rules, on_node, columns, self._model.n_resources, may_repeat=cards.may_repeat
        )

    def _items(self, bundled: Sequence[Affinity]) -> tuple[Ints, Ints, Sequence[Affinity]]:
        """Return the classes that may be in a knapsack, their profits by node, and the affinities to bundle.

        Such a class is profitable on a node that can hold it, or is the match in a bundle.
        """
        matches = {each.matching[0] for each in bundled}
        profitable = np.flatnonzero(self._class_profit > 0).tolist()
        candidates = sorted({*profitable, *self._local_profit, *self._domain_profits, *matches})
        classes: list[int] = []
        profits = np.empty((len(candidates), self._model.cluster.n_nodes), dtype=np.int64)
        for cls in candidates:
            profit = profits[len(classes)]  # the next candidate overwrites it unless this one is kept
            profit[:] = self._class_profit[cls] + self._local_profit.get(cls, 0)
            for partition, by_domain in self._domain_profits.get(cls, ()):
                if any(by_domain.values()):
                    profit += partition.on_nodes(by_domain)
            if bundled and np.abs(profit).max() >= _MAX_BUNDLED_PROFIT:
                bundled = ()
            if cls in matches or np.count_nonzero(self._placement_limits.copies[cls] * (profit > 0)):
                classes.append(cls)
        return np.array(classes, dtype=np.int64), profits[: len(classes)], bundled

    def _pop_multiplier(self, kind: str, pod: int) -> int:
        """Remove and return the multiplier of the row `kind[pod]`, or 0 if it is omitted."""
        return self._unused.pop(f"{kind}[{self._model.cluster.pods[pod].key}]", 0)

    def _add_pods(self, tier_multipliers: Mapping[str, int]) -> None:
        """Add the row `placed <= placeable` of each class, where `placeable` is the most pods that fit.

        A placed pod earns its *gain*: the amount that it adds to each tier, times that tier's multiplier. It
        pays the multiplier of this row. The difference is the pod's profit, which the certificate states as
        `pod[POD]`.
        """
        model = self._model
        gains = [0] * len(model.classes)
        for tier, tier_multiplier in tier_multipliers.items():
            for cls, gain in model.gains.get(tier, {}).items():
                gains[cls] += tier_multiplier * gain
        for cls, placeable in enumerate(self._placement_limits.placeable.tolist()):
            stated_profit = self._pop_multiplier("pod", model.classes[cls][0])
            multiplier = max(gains[cls] - stated_profit, 0)  # that of an inequality must not be negative
            self._class_profit[cls] = gains[cls] - multiplier
            self.constant -= multiplier * placeable

    def _add_gangs(self, tier_multipliers: Mapping[str, int]) -> None:
        """Add the rows `needed·started − placed <= 0`, so that a gang counts only with its quorum.

        `needed` is the number of members that the gang lacks for its quorum. The variable `started` is 0 or
        1, and is the gang's contribution to its tier.
        """
        for gang in weights_of(self._model.cluster).gangs:
            multiplier = self._pop_multiplier("gang", gang.members[0])
            self._class_profit[list({self._model.class_of[pod] for pod in gang.members})] += multiplier
            cost_if_started = multiplier * gang.needed - tier_multipliers.get(gang.tier, 0)
            self.constant += min(cost_if_started, 0)  # the cheaper value of `started`

    def _add_gang_domains(self) -> None:
        """Add the rows of pod groups that must be in one topology domain; see `gangs`."""
        rows = {name: self._unused.pop(name) for name in list(self._unused) if GANG_ROW.fullmatch(name)}
        constant, profits = gang_terms(self._model, self._placement_limits, rows)
        self.constant += constant
        for cls, profit in profits.items():
            self._local_profit[cls] += profit

    def _add_whole_group_evictions(self) -> None:
        """Add the rows `member evicted − group evicted = 0` of groups that can only be evicted as a whole.

        Both variables are 0 or 1. A member's row is named `unit[POD]`.
        """
        for group in eviction_units(self._model.cluster):
            multipliers = [self._pop_multiplier("unit", pod) for pod in group.evicted_together]
            self._eviction_cost[list(group.evicted_together)] += multipliers
            if self._placement_limits.is_victim[group.evicted_together[0]]:
                cost_if_evicted = -sum(multipliers)
                self.constant += min(cost_if_evicted, 0)  # the cheaper value of `group evicted`

    def _add_affinities(self) -> None:
        """Add the rows of required pod affinity; see `affinity`."""
        model = self._model
        affinities, max_profit = (
            {f"affinity[{each.name}": each for each in self._placement_limits.affinities},
            0,
        )
        for name in [name for name in self._unused if name.startswith("affinity[")]:
            prefix, _, node_name = name.removesuffix("]").partition(",node=")
            affinity, node = affinities.get(prefix), model.cluster.node_index.get(node_name)
            if affinity is None or node is None or affinity.is_satisfied[node]:
                raise InvalidCertificate(f"the input has no row {name}")
            multiplier, n_carriers = self._unused.pop(name), int(model.sizes[affinity.carriers].sum())
            if (max_profit := max_profit + multiplier * n_carriers) >= 2**60:
                raise InvalidCertificate("its multipliers are too large")
            in_domain = affinity.domain == affinity.domain[node]
            for cls in affinity.carriers:
                self._local_profit[cls][in_domain] -= multiplier
            for cls in affinity.matching:
                self._local_profit[cls][in_domain] += multiplier * n_carriers

    def _add_quotas(self) -> None:
        """Add the rows of queues' quotas; see `quotas`."""
        names = [name for name in self._unused if name.startswith("quota[")]
        if not names:
            return
        model, limits, max_profit = self._model, self._placement_limits, 0
        quotas = Quotas(
            model.cluster, [pods[0] for pods in model.classes], limits.copies, limits.victims.tolist()
        )
        for name in names:
            row, multiplier = quotas.named(name), self._unused.pop(name)
            amounts = (*row.releases.values(), *(int(each.max()) for each in row.charges.values()))
            max_profit += multiplier * max(amounts, default=0)
            if max_profit >= 2**60:
                raise InvalidCertificate("its multipliers are too large")
            self.constant -= multiplier * row.limit
            for cls, charges in row.charges.items():
                self._local_profit[cls] -= multiplier * charges
            for pod, amount in row.releases.items():
                self._eviction_cost[pod] -= multiplier * amount

    def _add_domain_rows(self) -> None:
        """Add the remaining rows, which must belong to ceilings.

        A row whose name has no domain is the sum of the rows of all domains.
        """
        # A ceiling without a name comes from a running pod's anti-affinity, and has no rows.
        ceilings = {ceiling.name: ceiling for ceiling in self._placement_limits.ceilings if ceiling.name}
        multipliers: dict[Ceiling, dict[tuple[str, int | None], int]] = defaultdict(dict)
        for name in ceilings:
            if last_step := self._unused.pop(f"lastStep[{name}]", 0):
                multipliers[ceilings[name]]["lastStep", None] = last_step
        for name, multiplier in self._unused.items():
            match = _DOMAIN_ROW.fullmatch(name)
            if match is None or (ceiling := ceilings.get(match["ceiling"])) is None:
                raise InvalidCertificate(f"the input has no row {name}")
            domain, existing = None, ceiling.partition.nodes
            if match["domain"] is not None:
                domain = self._model.cluster.domains(ceiling.key).numbers.get(match["domain"], -1)
            if not existing or (domain is not None and domain not in existing):
                raise InvalidCertificate(f"the input has no row {name}")
            multipliers[ceiling][match["kind"], domain] = multiplier
        for ceiling, rows in multipliers.items():
            self._add_ceiling(ceiling, rows)

    def _add_ceiling(self, ceiling: Ceiling, rows: Mapping[tuple[str, int | None], int]) -> None:
        """Add a ceiling's rows, which are of the four kinds listed below.

        `rows` has the multipliers by kind and domain. The domain None stands for the sum over all domains.

        A domain that receives a carrier may end with `limit` more counted pods than the minimum over all
        domains. That minimum is between `low` and `high`, so a variable t in [0, 1] gives it as
        low + t·(high − low). In each domain,

        - `running` is the number of counted running pods, of which `staying` cannot be evicted;
        - `evicted` is the number of them that the plan evicts;
        - `new` is the number of placed carriers that the ceiling counts;
        - `raising` is the number of placed pods that count toward the minimum, carriers or not.

        The rows of each domain are:

        ceiling:  new                            <= max(limit + high − staying, 0)
        skew:     new − evicted                  <= (1 − t)·free(low) + t·free(high)
        minimum:  t·(high − low) − raising       <= running − low

        `free(m)` is max(limit + m − running, 0), the places left in the domain if the minimum is m. It is
        convex, so the straight line from free(low) to free(high) is never below it. One more row holds for
        the sum over all domains, with the line of `_last_step_line`:

        lastStep: new − evicted                  <= intercept + slope·t·(high − low)
        """
        low, high = self._placement_limits.minimum_ranges[ceiling]
        spare = self._placement_limits.spare[ceiling]  # limit + high − staying
        running, last_step = Counter(ceiling.running.values()), rows.get(("lastStep", None), 0)
        # The domains without running pods and without multipliers of their own all have the same terms.
        listed = {*running, *(domain for _, domain in rows if domain is not None)}
        multiplicities = dict.fromkeys(listed, 1) | {UNLISTED: len(ceiling.partition.nodes) - len(listed)}
        cost_of_t = 0
        new_profit, raising_profit, eviction_profit = {}, {}, {}  # by domain
        for domain, multiplicity in multiplicities.items():
            cap, skew, minimum = (
                rows.get((kind, domain), 0) + rows.get((kind, None), 0)
                for kind in ("ceiling", "skew", "minimum")
            )
            n_running = running.get(domain, 0)
            free_at_low = max(ceiling.limit + low - n_running, 0)
            free_at_high = max(ceiling.limit + high - n_running, 0)
            max_new = max(spare.get(domain, spare[UNLISTED]), 0)
            # The right-hand sides at t = 0.
            self.constant -= multiplicity * (cap * max_new + skew * free_at_low + minimum * (n_running - low))
            cost_of_t += multiplicity * (minimum * (high - low) - skew * (free_at_high - free_at_low))
            # The left-hand side of lastStep is the sum of those of the skew rows.
            new_profit[domain] = -(cap + skew + last_step)
            eviction_profit[domain] = skew + last_step
            raising_profit[domain] = minimum
        if last_step:
            intercept, slope = self._last_step_line(ceiling)
            self.constant -= last_step * intercept
            cost_of_t -= last_step * slope * (high - low)
        self.constant += min(cost_of_t, 0)  # the Lagrangian is linear in t, so its minimum is at 0 or 1
        for cls in ceiling.counted_carriers:
            self._domain_profits[cls].append((ceiling.partition, new_profit))
        for cls in ceiling.raising_classes or ():
            self._domain_profits[cls].append((ceiling.partition, raising_profit))
        for pod, domain in ceiling.running.items():
            self._eviction_cost[pod] -= eviction_profit[domain]

    def _last_step_line(self, ceiling: Ceiling) -> tuple[int, int]:
        """Return the intercept and slope of a line that bounds the new carriers of all domains together.

        The line is a function of the *rise*, the integer by which the minimum exceeds `low`. For example,
        take 7 carriers with maxSkew 1 and 3 empty domains. Rises of 0, 1 and 2 admit 3, 6 and 7 of them.
        The last step adds only 1, which becomes the slope. The lowest line with that slope that is not below
        any of these points is 5 + rise. Any other slope would give a valid row too.
        """
        low, high = self._placement_limits.minimum_ranges[ceiling]
        running = np.zeros(len(ceiling.partition.nodes), dtype=np.int64)  # by domain, in any order
        occupied = Counter(ceiling.running.values())
        running[: len(occupied)] = list(occupied.values())
        n_carriers = int(self._model.sizes[list(ceiling.counted_carriers)].sum())
        admitted_by_rise = [
            min(int(np.maximum(ceiling.limit + minimum - running, 0).sum()), n_carriers)
            for minimum in range(low, high + 1)
        ]
        before_last_step = max(
            (count for count in admitted_by_rise if count < n_carriers), default=n_carriers
        )
        slope = n_carriers - before_last_step
        intercept = max(count - slope * rise for rise, count in enumerate(admitted_by_rise))
        return intercept, slope
