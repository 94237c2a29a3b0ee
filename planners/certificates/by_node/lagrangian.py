"""Build the Lagrangian relaxation of a tier from a certificate's multipliers.

Adding multiples of the named rows to the tier's cost leaves an independent knapsack on each node.

The cost of a tier that is maximised is minus its value. For every plan that satisfies the rows,

    scale · cost >= constant − Σ_n (the maximum profit of new pods and remaining victims on node n).

`scale` is the common denominator that makes the multipliers integers. A victim that remains has the profit
of the eviction cost that it avoids. `ceilings` defines the terms *ceiling* and *carrier*.

A *row* is a linear inequality that every plan satisfies, and a *victim* is a running pod that may be evicted.
Each `_add_*` method adds one kind of row: its constant part goes to `constant`, and its coefficients change
the profits of new pods and the costs of evictions. `node_subproblems` then builds the knapsacks from those.
"""

from __future__ import annotations

import re
from collections import defaultdict
from functools import partial
from typing import TYPE_CHECKING, Final

import numpy as np

from ....framework.planning.measures.weights import weights_of
from ....framework.rules.eviction_units import eviction_units
from ..verifier import InvalidCertificate
from .gangs import GANG_ROW, gang_terms
from .knapsack import Items, Knapsack

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ....framework.definitions.arrays import Ints
    from .ceilings import Ceiling
    from .model import Eviction, NodeModel
    from .placements import Placements

_DOMAIN_ROW: Final = re.compile(r"(ceiling|skew|minimum)\[([^,]+,\w+=\d+)(?:,domain=(.*))?\]")
# The prefixes of the rows whose multipliers may be negative.
_SIGNED: Final = ("pod[", "unit[")


class Lagrangian:
    """The `constant` and the per-node knapsacks of the inequality in the module docstring.

    Parameters
    ----------
    evictions : mapping
        From `NodeModel.possible_evictions`.
    given : mapping
        The limit on the cost of each tier above. The tier itself has the limit 0; its multiplier is
        the scale.
    multipliers : mapping
        Integers by row name, whose absolute values add up to less than 2^60.
    """

    def __init__(
        self,
        model: NodeModel,
        placements: Placements,
        evictions: Mapping[tuple[Eviction, ...], list[int]],
        given: Mapping[str, int],
        multipliers: Mapping[str, int],
    ) -> None:
        if negative := [name for name, y in multipliers.items() if y < 0 and not name.startswith(_SIGNED)]:
            raise InvalidCertificate(f"the multiplier of {negative[0]} is negative")
        self._model = model
        self._placements = placements
        self._unused = dict(multipliers)  # each step below removes the rows that it adds
        # A pod's profit is that of its class, plus a local profit by class and node.
        self._class_profit = np.zeros(len(model.classes), dtype=np.int64)
        self._local_profit: dict[int, Ints] = defaultdict(lambda: np.zeros(len(model.free), np.int64))
        self._eviction_cost = np.zeros(len(model.initial_nodes), dtype=np.int64)
        limits = {**model.limits, **given}
        # The multipliers of the tiers and of the limits on evictions.
        prices = {name: self._unused.pop(name, 0) for name in limits}
        self.constant = -sum(prices[name] * limit for name, limit in limits.items())
        for ways, pods in evictions.items():  # a way lists the rows in which the eviction counts
            self._eviction_cost[pods] = min(sum(prices.get(row, 0) for row in way) for way in ways)
        self._add_pods(prices)
        self._add_gangs(prices)
        self._add_gang_domains()
        self._add_units()
        self._add_domain_rows()
        self.constant += sum(self._eviction_cost[placements.victims].tolist())

    def node_subproblems(self) -> Iterator[Knapsack | int]:
        """Yield each node's knapsack, or just its profit if no pending pod is profitable there."""
        model, placements = self._model, self._placements
        profitable = np.flatnonzero(self._class_profit > 0)
        classes = np.union1d(profitable, list(self._local_profit)).astype(np.int64)
        profits = np.repeat(self._class_profit[classes, None], model.cluster.n_nodes, axis=1)
        for cls, local in self._local_profit.items():
            profits[np.searchsorted(classes, cls)] += local
        copies = (placements.copies[classes] * (profits > 0)).T
        first_pods = np.array([model.classes[cls][0] for cls in classes.tolist()], dtype=np.int64)
        victims = placements.victims[self._eviction_cost[placements.victims] > 0]
        victims = victims[np.argsort(model.initial_nodes[victims], kind="stable")]
        # The victims of node n are `victims[starts[n] : starts[n + 1]]`.
        starts = np.searchsorted(model.initial_nodes[victims], np.arange(model.cluster.n_nodes + 1))
        for node, capacity in enumerate(placements.capacity):
            new = np.flatnonzero(copies[node])
            running = victims[starts[node] : starts[node + 1]]
            if not len(new):  # all victims can stay
                yield sum(self._eviction_cost[running].tolist())
                continue
            pods = np.append(first_pods[new], running)
            profit = np.append(profits[new, node], self._eviction_cost[running])
            items = Items(profit, model.amounts[pods], np.append(copies[node, new], np.ones_like(running)))
            yield Knapsack(items, capacity, partial(placements.rules, node, pods.tolist()))

    def _pop_multiplier(self, kind: str, pod: int) -> int:
        """Remove and return the multiplier of the row `kind[pod]`, or 0 if it is omitted."""
        return self._unused.pop(f"{kind}[{self._model.cluster.pods[pod].key}]", 0)

    def _add_pods(self, prices: Mapping[str, int]) -> None:
        """Add the row that limits the placed pods of each class.

        The certificate gives the value of one pod. The row's multiplier is the pod's gain minus that value.
        """
        model = self._model
        gains = [0] * len(model.classes)
        for tier, price in prices.items():
            for cls, gain in model.gains.get(tier, {}).items():
                gains[cls] += price * gain
        for cls, placeable in enumerate(self._placements.placeable.tolist()):
            value = min(self._pop_multiplier("pod", model.classes[cls][0]), gains[cls])
            self._class_profit[cls] = value
            self.constant -= (gains[cls] - value) * placeable

    def _add_gangs(self, prices: Mapping[str, int]) -> None:
        """Add the rows `needed·started − placed <= 0`, so that a gang counts only with its quorum."""
        for gang in weights_of(self._model.cluster).gangs:
            multiplier = self._pop_multiplier("gang", gang.members[0])
            self._class_profit[list({self._model.class_of[pod] for pod in gang.members})] += multiplier
            self.constant += min(multiplier * gang.needed - prices.get(gang.tier, 0), 0)

    def _add_gang_domains(self) -> None:
        """Add the rows of pod groups that must be in one topology domain; see `gangs`."""
        rows = {name: self._unused.pop(name) for name in list(self._unused) if GANG_ROW.fullmatch(name)}
        constant, profits = gang_terms(self._model, self._placements, rows)
        self.constant += constant
        for cls, profit in profits.items():
            self._local_profit[cls] += profit

    def _add_units(self) -> None:
        """Add the rows of groups that are evicted as a whole: a member is evicted exactly if its group is."""
        for group in eviction_units(self._model.cluster):
            multipliers = [self._pop_multiplier("unit", pod) for pod in group.evicted_together]
            self._eviction_cost[list(group.evicted_together)] += multipliers
            if self._placements.is_victim[group.evicted_together[0]]:
                self.constant += min(-sum(multipliers), 0)

    def _add_domain_rows(self) -> None:
        """Add the remaining rows, which must belong to ceilings.

        A row whose name has no domain is the sum of the rows of all domains.
        """
        ceilings = {ceiling.name: ceiling for ceiling in self._placements.occupancy}
        last_steps = {
            ceiling: self._unused.pop(f"lastStep[{name}]", 0) for name, ceiling in ceilings.items() if name
        }
        multipliers: dict[Ceiling, dict[str, Ints]] = defaultdict(dict)  # by ceiling, kind of row and domain
        multipliers.update((ceiling, {}) for ceiling, multiplier in last_steps.items() if multiplier)
        for name, multiplier in self._unused.items():
            match = _DOMAIN_ROW.fullmatch(name)
            if match is None or (ceiling := ceilings.get(match[2])) is None:
                raise InvalidCertificate(f"the input has no row {name}")
            kind, _, domain_name = match.groups()
            selected = ceiling.existing_domains()
            if domain_name is not None:
                number = self._model.cluster.domains(ceiling.key).numbers.get(domain_name, -1)
                selected &= np.arange(len(selected)) == number
            if not selected.any():
                raise InvalidCertificate(f"the input has no row {name}")
            multipliers[ceiling][kind] = multipliers[ceiling].get(kind, 0) + selected * multiplier
        for ceiling, rows in multipliers.items():
            zero = np.zeros_like(self._placements.occupancy[ceiling].running)
            absolute, skew, minimum = (rows.get(kind, zero) for kind in ("ceiling", "skew", "minimum"))
            self._add_ceiling(ceiling, absolute, skew, minimum, last_steps[ceiling])

    def _add_ceiling(
        self, ceiling: Ceiling, absolute: Ints, skew: Ints, minimum: Ints, last_step: int
    ) -> None:
        """Add a ceiling's rows, whose multipliers by domain are `absolute`, `skew` and `minimum`.

        `low`, `high`, `running` and `staying` are those of `Occupancy`, and `new` counts the placed carriers.
        A variable t in [0, 1] gives the minimum over all domains as low + t·(high − low). Each domain has:

        ceiling:  new                            <= max(limit + high − staying, 0)
        skew:     new − evicted                  <= (1 − t)·free(low) + t·free(high)
        minimum:  t·(high − low) − raising pods  <= running − low

        `free(minimum)` is max(limit + minimum − running, 0). It is convex, so its chord is above it. One more
        row holds for the sum over all domains, with the line of `_last_step_line`:

        lastStep: new − evicted                  <= intercept + slope·t·(high − low)
        """
        low, high, running, _ = self._placements.occupancy[ceiling]
        at_low, at_high = (np.maximum(ceiling.limit + level - running, 0) for level in (low, high))
        for multipliers, limits in (
            (absolute, np.maximum(self._placements.spare(ceiling), 0)),
            (skew, at_low),
            (minimum, running - low),
        ):
            self.constant -= _exact_dot(multipliers, limits)
        growth = _exact_dot(skew, at_high - at_low)  # how much the rows' limits grow from t = 0 to t = 1
        if last_step:
            intercept, slope = self._last_step_line(ceiling)
            self.constant -= last_step * intercept
            growth += last_step * slope * (high - low)
            is_domain = np.arange(len(skew)) < len(skew) - 1  # the last entry is for uncounted nodes
            skew = skew + last_step * is_domain
        # The Lagrangian is linear in t, so its minimum is at t = 0 or t = 1.
        self.constant += min((high - low) * sum(minimum.tolist()) - growth, 0)
        for cls in set(ceiling.carriers).intersection(ceiling.counted):
            self._local_profit[cls] -= (absolute + skew)[ceiling.domain]
        for cls in ceiling.raising_classes or ():
            self._local_profit[cls] += minimum[ceiling.domain]
        running_domains = ceiling.domain[self._model.initial_nodes[ceiling.running]]
        self._eviction_cost[ceiling.running] -= skew[running_domains]

    def _last_step_line(self, ceiling: Ceiling) -> tuple[int, int]:
        """Return the intercept and slope of a linear upper bound on the carriers that all domains admit.

        The line is a function of the integer rise of the minimum. Any slope gives a valid row. This one is
        the slope of the last rise, which admits only the pods that remain to be placed.
        """
        low, high, running, _ = self._placements.occupancy[ceiling]
        running = running[ceiling.existing_domains()]
        pods = int(self._model.sizes[list(set(ceiling.carriers).intersection(ceiling.counted))].sum())
        admitted = [
            min(int(np.maximum(ceiling.limit + level - running, 0).sum()), pods)
            for level in range(low, high + 1)
        ]
        slope = pods - max((count for count in admitted if count < pods), default=pods)
        return max(count - slope * rise for rise, count in enumerate(admitted)), slope


def _exact_dot(first: Ints, second: Ints) -> int:
    """Return the dot product in Python's integers, which cannot overflow."""
    return sum(a * b for a, b in zip(first.tolist(), second.tolist(), strict=True))
