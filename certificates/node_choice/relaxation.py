"""An integer program that the final state of every plan of moves and purchases satisfies.

`used` says whether an existing node is not freed, and counts the nodes bought of an offer. `stays` counts the
movable pods of a class that remain on a node. `arrives` counts the pending pods or replacements of a class
that are bound in a *pool* of similar nodes. The order of steps is ignored.

This shares no code with the encoders or with the planners' own relaxations.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.rules.affinity import incoming_term_matches, required_anti_affinity
from ...models import tiers
from ...outcomes.moves.ready_replicas import ReadyReplicas
from ..knapsacks.claims import InvalidCertificate
from ..knapsacks.dimensions import Dimension, dimensions
from ..pools.program import Program, Row
from .round import round_of

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterator, Mapping

    from ...framework.definitions.arrays import Bools
    from ...models.certificate import Premises
    from ...models.snapshot import Snapshot

_MAX_UNPOOLED_NODES: Final = 32
_MAX_PAIRS: Final = 10_000  # of a class and a pool
# How many of the largest demands in each dimension serve as the unit of a rounded capacity row.
_N_UNITS: Final = 4


@dataclass(eq=False)
class PodClass:
    """Equivalent pods: `new` is a pending one, and `old` the pod that it replaces, or else itself.

    `origins` counts the `members` by their node, which is -1 for pending pods. `stays` has a variable by
    node, and `arrives` one by the first node of a pool.
    """

    old: int
    new: int
    mask: Bools
    origins: Counter[int] = field(default_factory=Counter)
    members: list[int] = field(default_factory=list)
    stays: dict[int, int] = field(default_factory=dict)
    arrives: dict[int, int] = field(default_factory=dict)


class NodeChoice(Program):
    """The variables, costs and capacity rows. `tick` is called often, and may raise to abort."""

    def __init__(self, snapshot: Snapshot, premises: Premises, tick: Callable[[], None]) -> None:
        super().__init__()
        self.premises, self.tick = premises, tick
        self.cluster, self.replacement_by_pod = round_of(snapshot, premises)
        named = {*premises.stock, *premises.kept, *(n for limit in premises.limits for n in limit.weights)}
        if missing := named - self.cluster.node_index.keys():
            raise InvalidCertificate(f"the input has no node {min(missing)}")
        if self.cluster.dtype is not np.int64:
            raise InvalidCertificate("the quantities exceed 64 bits")
        tick()
        capacities = dimensions(self.cluster)
        self.classes = self._classes(capacities)
        self.pools = self._pools()
        if len(self.classes) * len(self.pools) > _MAX_PAIRS:
            raise InvalidCertificate("the round is too large")
        self._add_nodes()
        self._add_pods()
        for dimension in capacities:
            self._add_capacity(dimension)
        for dimension in self._anti_affinities():
            self._add_capacity(dimension)

    def add_row(self, name: str, terms: Mapping[int, int], limit: int) -> None:
        """Add `terms <= limit`."""
        self.tick()
        self.rows[name] = Row(terms, limit).reduced()

    def add_variable(self, name: str, upper: int) -> int:
        """Add a block of one variable."""
        return self.add_variables(name, max_total=upper, uppers=[upper])[0]

    def _classes(self, capacities: list[Dimension]) -> list[PodClass]:
        cluster, pods = self.cluster, self.cluster.pods
        amounts = np.stack([each.amount for each in capacities], axis=1)
        original = {new: old for old, new in self.replacement_by_pod.items()}
        by_key: dict[Hashable, PodClass] = {}
        for new in sorted({*cluster.pending, *original}):
            self.tick()
            old, mask = original.get(new, new), framework_for(cluster, new).static_mask(new)
            rules = pods[new].certificate_class, pods[new].priority, mask.tobytes()
            key = (
                old == new,
                rules,
                pods[old].certificate_label_class,
                pods[new].certificate_label_class,
                amounts[[old, new]].tobytes(),
            )
            cls = by_key.setdefault(key, PodClass(old, new, mask))
            cls.members.append(old)
            cls.origins[pods[old].initial_node] += 1
        return list(by_key.values())

    def _pools(self) -> dict[int, list[int]]:
        """Return the pools by their first node. Any partition is valid."""
        cluster = self.cluster
        specs = (cluster.pods[cls.old].pod.spec for cls in self.classes)
        keys = {each.topology_key for spec in specs for each in spec.topology_spread_constraints}
        features = [*(cls.mask for cls in self.classes), *(cluster.domains(key).ids for key in keys)]
        by_key = defaultdict(list)
        for n, column in enumerate(np.vstack([cluster.allocatable, *features]).T):
            is_alone = cluster.n_nodes <= _MAX_UNPOOLED_NODES or cluster.node_names[n] in self.premises.stock
            by_key[n if is_alone else column.tobytes()].append(n)
        return {nodes[0]: nodes for nodes in by_key.values()}

    def _add_nodes(self) -> None:
        premises, node_names = self.premises, self.cluster.node_names
        # Further nodes of an offer would be empty, and no minimum size would need them.
        useful = len(self.cluster.pending) + sum(max(-limit.maximum, 0) for limit in premises.limits)
        stocks = (premises.stock.get(name, 1) for name in node_names)
        uppers = [useful if stock is None else min(stock, useful + 1) for stock in stocks]
        self.used = self.add_variables("used", max_total=sum(uppers), uppers=uppers)
        used = dict(zip(node_names, self.used, strict=True))
        self.costs["nodes"].update(used[name] for name in premises.stock)
        self.costs[tiers.PRICE].update(
            {x: premises.prices[n] for n, x in used.items() if premises.prices.get(n)}
        )
        for x, price in self.costs[tiers.PRICE].items():
            self.branchable_sums.setdefault(f"used[price={price}]", []).append(x)
        kept = used.keys() - premises.stock.keys() if premises.unmovable is None else set(premises.kept)
        self.add_row("kept", {x: -1 for name, x in used.items() if name in kept}, -len(kept))
        for k, limit in enumerate(premises.limits):
            self.add_row(f"limit[{k}]", {used[name]: a for name, a in limit.weights.items()}, limit.maximum)
        if not premises.stock:
            freed = self.add_variable("freed", len(used))
            self.costs[tiers.FREE_NODES][freed] = -1
            self.add_row("freed", dict.fromkeys([freed, *self.used], 1), len(used))

    def _add_pods(self) -> None:
        moves = self.costs[tiers.MOVES]
        for cls in self.classes:
            info, size = self.cluster.pods[cls.old], cls.origins.total()
            pools = [first for first, nodes in self.pools.items() if cls.mask[nodes].any()]
            arrives = self.add_variables(f"arrives[{info.key}]", max_total=size, uppers=[size] * len(pools))
            cls.arrives = dict(zip(pools, arrives, strict=True))
            if cls.old == cls.new:
                self.costs[tiers.scheduled(info.priority)].subtract(arrives)
                continue
            moves.update(arrives)
            stays = self.add_variables(f"stays[{info.key}]", max_total=size, uppers=cls.origins.values())
            cls.stays = dict(zip(cls.origins, stays, strict=True))
            self.add_row(f"allRun[{info.key}]", dict.fromkeys([*arrives, *stays], -1), -size)
            self.add_row(f"runOnce[{info.key}]", dict.fromkeys([*arrives, *stays], 1), size)
            for n, x in cls.stays.items():
                name = f"inUse[{info.key},node={self.cluster.node_names[n]}]"
                self.add_row(name, {x: 1, self.used[n]: -cls.origins[n]}, 0)
        if self.premises.max_moves is not None:
            self.add_row("maxMoves", moves, self.premises.max_moves)

    def add_outages(self) -> None:
        """Add the tier `outages`: a node's only replicas of a class, less that class's pods that stay."""
        only_replicas = set(ReadyReplicas(self.cluster, self.replacement_by_pod).only_replicas)
        pods, names = self.cluster.pods, self.cluster.node_names
        for cls in self.classes:
            for n, count in Counter(pods[i].initial_node for i in cls.members if i in only_replicas).items():
                name = f"outages[{pods[cls.old].key},node={names[n]}]"
                stopped = self.add_variable(name, count)
                self.costs[tiers.OUTAGES][stopped] = 1
                self.add_row(name, {stopped: -1, cls.stays[n]: -1}, -count)

    def _anti_affinities(self) -> Iterator[Dimension]:
        """Yield a dimension for each term that selects its own pod: such a pod joins no matching one."""
        cluster, carriers = self.cluster, defaultdict(list)
        for cls in self.classes:
            if cluster.profile(cls.new).filters(names.INTER_POD_AFFINITY):
                for term in required_anti_affinity(cluster, cls.new):
                    has_key = cluster.domains(term.topology_key).present[cls.mask].all()
                    if has_key and incoming_term_matches(cluster, term, cls.new):
                        carriers[term].append(cls.new)
        for k, (term, pods) in enumerate(carriers.items()):
            free, amount = np.ones(cluster.n_nodes, np.int64), np.zeros(len(cluster.pods), np.int64)
            amount[pods] = 1
            for i in cluster.bound:
                if incoming_term_matches(cluster, term, i):
                    amount[i] = 1
                    free[cluster.pods[i].initial_node] -= 1
            yield Dimension(f"antiAffinity{k}", free, amount)

    def _add_capacity(self, dimension: Dimension) -> None:
        """Add each pool's row, also in whole units of large demands: ⌊a/u⌋ + ⌊b/u⌋ <= ⌊(a + b)/u⌋."""
        self.tick()
        cluster, amount, free = self.cluster, dimension.amount.tolist(), dimension.free.tolist()
        for i in cluster.bound:
            if cluster.pods[i].terminating:
                free[cluster.pods[i].initial_node] += amount[i]
        capacity = [max(each, 0) for each in free]  # all pods of an overcommitted node may stay
        staying: dict[int, dict[int, int]] = defaultdict(dict)
        for cls in self.classes:
            for n, x in cls.stays.items():
                capacity[n] += cls.origins[n] * amount[cls.old]
                staying[n][x] = amount[cls.old]
        for first, nodes in self.pools.items():
            demands = {cls.arrives[first]: amount[cls.new] for cls in self.classes if first in cls.arrives}
            largest = max(capacity[n] for n in nodes)
            for x, demand in demands.items():
                if demand > largest:
                    self.upper[x] = 0
            demands |= {x: a for n in nodes for x, a in staying[n].items()}
            demands = {x: a for x, a in demands.items() if a and self.upper[x]}
            for unit in sorted({1, *sorted(set(demands.values()))[-_N_UNITS:]}) if demands else ():
                terms = {x: a // unit for x, a in demands.items()}
                terms |= {self.used[n]: -(capacity[n] // unit) for n in nodes}
                self.add_row(
                    f"capacity[{dimension.name},pool={cluster.node_names[first]},unit={unit}]", terms, 0
                )
