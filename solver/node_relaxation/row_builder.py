"""Collect the rows of the node relaxation that couple nodes, and add those of evictions, quotas and tiers.

Every row has the form `activity <= limit`. Here a *variable* is a class of the array model, or an auxiliary
variable after those. The pod classes come first, and count their placed pods; the cost of their absent pods
is added later. From `n_pod_classes` on come the victim classes, which count their evictions. `topology_rows`
adds more rows, and `program` then merges equivalent classes and packs the result.

A constraint with a row for each topology domain has consecutive rows. A variable's `Term` names the first of
them and the topology *key*, and the domain of the pod's node selects the row. `CLUSTER_KEY` has one domain.
"""

from __future__ import annotations

from collections import defaultdict
from math import gcd
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from ...runtime.checkpoints import with_checkpoints
from ..arrays.costs import FORBIDDEN_TIER
from ..arrays.counters import CLUSTER_KEY
from ..arrays.model import MaskTable
from .bins import device_signatures
from .dimensions import relevant_dimensions
from .rules import ceilings, classes_with_omitted_rules, possible_nodes

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable

    from ...framework.definitions.arrays import Ints
    from ..arrays.costs import Cost
    from ..arrays.model import ArrayModel

# Stands for any larger limit on a number of pods.
MAX_LIMIT: Final = 2**31

Term = tuple[int, int, int]
"""The first row, the key whose domain offsets it, and the coefficient."""


class RowLabel(NamedTuple):
    """The meaning of the rows from `first` on, one for each domain of `key`. Certificates name rows by it."""

    kind: str
    subject: Any
    first: int
    key: int


def cost_terms(cost: Cost) -> list[Term]:
    """Return the terms that add a cost to the rows of its tiers. Row t is the cost of tier t."""
    return [(tier, CLUSTER_KEY, amount) for tier, amount in cost if tier != FORBIDDEN_TIER]


class RowBuilder:
    """The rows and variables so far, with what is known about each class.

    Attributes
    ----------
    limits, labels : list
        The limit of each row, and the meaning of those that certificates know.
    terms, upper : list
        The terms and the upper bound of each variable.
    denominators : dict
        For a variable that is fractional even in a plan, the denominator of its values.
    ceilings, node_rules : list of Ceiling
        The limits on matching pods per domain (`rules`), and those among them whose domains are nodes.
    rule_links : list
        For each class, its node rules as (rule, whether it matches, whether it carries).
    masks : list
        Each pod class's feasible nodes.
    mask_table, mask_of_class
        The distinct masks, and the number of each class's mask among them.
    dimensions : Dimensions
        The capacities and demands.
    gang_keys : dict
        For a class whose gang shares its rows with equal gangs, their topology key. `rounding` needs it to
        divide their pods among those gangs.
    omitted_classes : set
        The pod classes of the affinities that get no rows.
    supporters : dict
        For a class whose affinity needs another pending class on its node: that class, and the number of
        the mask of the nodes on which running pods suffice.
    """

    def __init__(self, model: ArrayModel) -> None:
        self.model = model
        self.limits: list[int] = [0] * (len(model.costs.names) + 1)  # the tiers count from 1; row 0 is unused
        self.labels: list[RowLabel] = []
        self.terms: list[list[Term]] = [[] for _ in model.class_size]
        for terms, costs in zip(self.terms, model.costs.placement_costs, strict=False):
            terms += costs
        self.upper: list[int] = model.class_size.tolist()
        self.denominators: dict[int, int] = {}
        self.omitted_classes: set[int] = set()
        self.ceilings = list(ceilings(model))
        self.node_rules = [each for each in self.ceilings if model.keys.is_per_node(each.counter.key)]
        self.masks = possible_nodes(model, self.ceilings)
        self.mask_table = MaskTable()
        self.mask_of_class = np.array(
            [self.mask_table.index_of(mask) for mask in with_checkpoints(self.masks)], np.int64
        )
        self.dimensions = relevant_dimensions(model, self.mask_of_class, np.array(self.mask_table.masks))
        self.rule_links = self._rule_links()
        self._unmerged = classes_with_omitted_rules(model) if model.is_round else set()
        self.gang_keys: dict[int, int] = {}
        self.supporters: dict[int, tuple[int, int]] = {}

    def _rule_links(self) -> list[list[tuple[int, int, int]]]:
        links: list[list[tuple[int, int, int]]] = [[] for _ in self.model.class_size]
        for rule, ceiling in with_checkpoints(enumerate(self.node_rules)):
            matching, carriers = set(ceiling.counter.matching), set(ceiling.counter.carriers)
            for k in matching | carriers:
                links[k].append((rule, k in matching, k in carriers))
        return links

    def add_variable(self, upper: int, terms: Iterable[Term] = ()) -> int:
        """Add an auxiliary variable, and return its number."""
        self.terms.append(list(terms))
        self.upper.append(upper)
        return len(self.upper) - 1

    def add_rows(self, limits: Iterable[int], key: int, *groups: tuple[Iterable[int], int]) -> int:
        """Add a row for each domain of a key, each with its entry of `limits`; return the first row.

        Each group is (variables, coefficient): `([a, b], 1), ([c], -2)` gives `a + b - 2c <= limit`.
        """
        first = len(self.limits)
        self.limits += limits
        for variables, coefficient in groups:
            for variable in variables:
                self.terms[variable].append((first, key, coefficient))
        return first

    def add_row(self, limit: int, *groups: tuple[Iterable[int], int]) -> int:
        """Add one row for the whole cluster, and return it."""
        return self.add_rows([limit], CLUSTER_KEY, *groups)

    def label(self, kind: str, subject: object = None, key: int = CLUSTER_KEY) -> None:
        """Label the rows that are added next."""
        self.labels.append(RowLabel(kind, subject, len(self.limits), key))

    def signature(self, cls: int) -> Hashable:
        """Return a value that is equal for pod classes that the rows so far cannot tell apart."""
        if cls in self._unmerged:  # a solution could not say which of the merged pods it means
            return cls
        model, demand = self.model, self.dimensions.demand[cls].tobytes()
        constraints = tuple(self.terms[cls]), tuple(self.rule_links[cls]), self.supporters.get(cls)
        preempts = model.problem.classes[cls].preempts
        shape = model.devices.shape_of.item(cls)
        return self.mask_of_class[cls], model.costs.absence_cost[cls], preempts, demand, shape, constraints

    def node_types(self, keys: Iterable[int]) -> Ints:
        """Give interchangeable nodes the same number, if they are also in the same domains of some keys."""
        model, counters = self.model, [ceiling.counter for ceiling in self.node_rules]
        # A node with victims, or with running pods that a node rule counts, is unlike any other.
        identity = np.full(len(self.dimensions.capacity), -1)
        for nodes in (model.victim_node[model.n_pod_classes :], *(c.nodes_of_fixed_pods for c in counters)):
            identity[nodes] = nodes
        has_rule_key = [model.keys.domains[key] >= 0 for key in {counter.key for counter in counters}]
        # Other nodes are equal if they agree in capacity, domains and masks. Each node gets one row of
        # numbers and one of packed bits, whose bytes are its signature.
        numbers = np.column_stack(
            (
                identity,
                self.dimensions.capacity,
                device_signatures(model.devices),
                *(model.keys.domains[k] for k in keys),
            )
        )
        flags = np.packbits(np.array([*self.mask_table.masks, *has_rule_key], dtype=np.bool_), axis=0).T
        types: dict[bytes, int] = {}
        signatures = (a.tobytes() + b.tobytes() for a, b in zip(numbers, flags, strict=True))
        return np.array([types.setdefault(signature, len(types)) for signature in signatures])


def add_eviction_rows(builder: RowBuilder) -> None:
    """Add the costs and limits of evictions, and PodDisruptionBudgets (PDBs).

    For each PDB: `evictions - violations <= allowed`, where a violation is a variable with its own cost.
    """
    model, costs = builder.model, builder.model.costs
    for k in range(model.n_pod_classes, len(model.class_size)):
        builder.terms[k] += cost_terms(costs.absence_cost[k])
    for limit in costs.eviction_limits:
        builder.label("limit", limit.name)
        builder.add_row(min(limit.limit, MAX_LIMIT), (limit.classes, 1))
    pdb_rows: dict[int, list[int]] = defaultdict(list)  # by victim class
    for number, budget in enumerate(costs.budgets):
        builder.label("pdb", number)
        row = builder.add_row(budget.limit, (budget.classes, 1))
        for k in budget.classes:
            pdb_rows[k].append(row)
    # Victims with equal costs and PDBs share one variable for their violations.
    equivalent: dict[tuple[Cost, tuple[int, ...]], list[int]] = defaultdict(list)
    for k, cost in costs.violation_cost.items():
        equivalent[cost, tuple(pdb_rows[k])].append(k)
    violations = []
    for (cost, rows), classes in equivalent.items():
        terms = [*cost_terms(cost), *((row, CLUSTER_KEY, -1) for row in rows)]
        violation = builder.add_variable(int(model.class_size[classes].sum()), terms)
        violations.append(violation)
        # A violation may move its eviction to another tier (KEP-4664), which lowers the cost of its usual
        # tier. `violations <= evictions` keeps the relaxation from taking that discount without an eviction.
        if any(amount < 0 for _, amount in cost):
            builder.add_row(0, ([violation], 1), (classes, -1))
    if costs.max_violations is not None:
        builder.label("limit", "maxViolations")
        builder.add_row(min(costs.max_violations, MAX_LIMIT), (violations, 1))


def add_eviction_unit_rows(builder: RowBuilder) -> None:
    """Evict a running pod group whole, with a variable `evicted` in [0, 1].

    unitMember:  evictions of a class <= its size · evicted
    unit:        evictions of all classes >= the group's size · evicted
    """
    model = builder.model
    for gang in model.gangs.gangs:
        members = gang.leaves[0].classes
        is_running = members[0] >= model.n_pod_classes
        # Such a gang has one leaf, and its quorum is its size. A single class needs no row: any part of it
        # can be mixed from evicting all and none.
        if is_running and len(members) > 1:
            evicted = builder.add_variable(1)
            for k in members:
                builder.label("unitMember", k)
                builder.add_row(0, ([k], 1), ([evicted], -builder.upper[k]))
            builder.label("unit", members)
            builder.add_row(0, (members, -1), ([evicted], gang.quorum))


def add_quota_rows(builder: RowBuilder) -> None:
    """Add `charges of placed pods - releases of victims <= limit` for each quota."""
    model = builder.model
    # `placed` has (class, the nodes on which it is charged, amount), and `released` (victim class, amount).
    for name, placed, released, limit, without in with_checkpoints(model.costs.quotas):
        unit = gcd(*(amount for _, _, amount in placed), *(amount for _, amount in released)) or 1
        victims = (([model.n_pod_classes + v.index], -amount // unit) for v, amount in released)
        builder.label("quota", (name, unit, without))
        row = builder.add_row(limit // unit, *victims)
        for cls, charged_nodes, amount in placed:
            key = CLUSTER_KEY
            if (cls.mask & ~charged_nodes).any():  # use a key whose only domain is the charged nodes
                key = model.keys.number(np.where(charged_nodes, 0, -1))
            builder.terms[cls.index].append((row, key, amount // unit))


def add_domain_limit_rows(builder: RowBuilder) -> None:
    """Add the weighted limits on sets of nodes."""
    model = builder.model
    for domain, amounts, free in with_checkpoints(model.domain_limits):
        classes = np.flatnonzero(amounts).tolist()
        terms = (([k], amounts.item(k) if k < model.n_pod_classes else -amounts.item(k)) for k in classes)
        builder.add_rows(free, model.keys.number(domain), *terms)


def add_gang_tier_rows(builder: RowBuilder) -> None:
    """For each gang that a tier counts as one, add `placed + needed · absent >= needed`; absent costs 1."""
    for tier, classes, needed in builder.model.costs.gang_tiers:
        absent = builder.add_variable(1, [(tier, CLUSTER_KEY, 1)])
        builder.label("gang", classes)
        builder.add_row(-needed, (classes, -1), ([absent], -needed))


def add_planner_rows(builder: RowBuilder) -> None:
    """Add the rows that a planner has put into the model, such as a limit on new nodes or on moves."""
    for coefficients, limit in builder.model.costs.planner_rows:
        builder.add_row(limit, *(([k], amount) for k, amount in coefficients.items()))
