"""The linear program behind the node relaxation: variables, and the rows that couple nodes.

Variables count the placed pods of equivalent classes on a node type, the evictions of a victim class, or are
auxiliary. Every row has the form `activity <= limit`. In order, the rows are:

- one for each tier, whose activity is its cost;
- PodDisruptionBudgets, limits on evictions, quotas, gangs, and ceilings and affinity over several nodes;
- for each pending variable, `-placed - absent <= -size`;
- for each dimension and node type, its capacity.

Constraints without a row or a node rule are dropped, which keeps every bound valid. Among them are the
domains of trees of groups, and affinity by node among more than two pending classes.

A constraint with a row for each topology domain has consecutive rows. A variable's *term* names the first of
them and the topology *key*, and the node's domain selects the row. `CLUSTER_KEY` has one domain with all
nodes. A *node rule* is a limit within one node, which pricing enforces. `rules` defines *ceiling* and
*carrier*. A pod's *supporter* is the pending pod that satisfies its affinity by node.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass
from math import gcd
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from ...framework.rules.eviction_units import preemptor_nodes
from ...models.checkpoints import with_checkpoints
from ..arrays.costs import FORBIDDEN_TIER
from ..arrays.counters import CLUSTER_KEY
from ..arrays.model import Regions
from ..kernel.search_state import NO_PRIORITY, NONE
from ..kernel.tables import Lists, group_by, lists_of
from .dimensions import relevant_dimensions
from .rules import Affinity, Ceiling, affinities, by_domain, ceilings, possible_nodes

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ..arrays.costs import Cost
    from ..arrays.gangs import Gang
    from ..arrays.model import ArrayModel
    from ..kernel.tables import FloatMatrix, FloatVector, SmallMatrix

# Domains of a ceiling up to which each gets rows of its own.
_MAX_DOMAINS: Final = 32
# Rows up to which gangs, and spread constraints with more domains, get one for each node.
_MAX_ROWS: Final = 150_000
# Pods of a class up to which pricing bundles each number of them with their supporter.
_MAX_BUNDLE: Final = 16

Term = tuple[int, int, int]
"""The first row, the key whose domain offsets it, and the coefficient."""


class RowLabel(NamedTuple):
    """The meaning of the rows from `first` on, one for each domain of `key`. Certificates name rows by it."""

    kind: str
    subject: Any
    first: int
    key: int


@dataclass(frozen=True, eq=False)
class Program:
    """The relaxation of one round. Fields that `MasterArrays` has too are described there.

    Attributes
    ----------
    classes : list of list of int
        The pod classes behind each pending variable. Victim class v is variable `len(classes) + v`.
    nodes : Lists
        The nodes of each node type.
    type_of : int64[N]
        The type of each node.
    enables_others : bool[pending variables]
        Whether placing such pods can let others be placed.
    gang_key : int64[pending variables]
        If the variable merges members of equivalent gangs, their topology key; else `CLUSTER_KEY`.
    denominator : int64[J]
        In a plan, a variable is a multiple of one over this. It is 1, except for the rise of a minimum.
    dimensions : int64[D]
        The position of each dimension in the array model; the extra ones of `cards` follow the model's.
    limit : float[R]
        The limit of each row.
    first_class_row, first_capacity_row : int
        Where the last two groups of rows in the module docstring start.
    first_absent : int
        The variable that counts the absent pods of pending variable 0; the others follow.
    unavoidable_cost : int64[T]
        The cost of pods that have no node, which the tier rows omit.
    tier_granularity : int64[T]
        A divisor of each tier's number of placed pods, and of their weight.
    row_labels : list of RowLabel
        For the rows between the tiers and `first_class_row`. Certificates omit rows without a label.
    """

    classes: list[list[int]]
    nodes: Lists
    type_of: Ints
    enables_others: Bools
    priority: Ints
    supporter: Ints
    region_without_supporter: Ints
    gang_key: Ints
    denominator: Ints
    dimensions: Ints
    terms: Lists
    coefficients: FloatVector
    domain: SmallMatrix
    node_type: Ints
    upper: Ints
    demand: FloatMatrix
    capacity: FloatMatrix
    region: Ints
    allowed: Bools
    victims: Lists
    rules: Lists
    rule_limit: Ints
    rule_key: Ints
    fixed_counts: Lists
    limit: FloatVector
    first_class_row: int
    first_capacity_row: int
    first_absent: int
    unavoidable_cost: Ints
    tier_granularity: Ints
    row_labels: list[RowLabel]


def build_program(model: ArrayModel) -> Program:
    """Return the relaxation of a round."""
    return _ProgramBuilder(model).program()


class _ProgramBuilder:
    """Collects terms by class, and then merges equivalent classes and nodes."""

    def __init__(self, model: ArrayModel) -> None:
        self._model = model
        self._limits: list[int] = [0] * (len(model.costs.names) + 1)
        self._terms: list[list[Term]] = [[] for _ in model.class_size]  # auxiliary variables are appended
        self._upper: list[int] = model.class_size.tolist()
        self._denominators: dict[int, int] = {}  # `Program.denominator`, if it is not 1
        self._rules: list[Ceiling] = []  # the node rules
        self._supporting: set[int] = set()
        self._labels: list[RowLabel] = []
        limits = list(ceilings(model))
        self._masks = possible_nodes(model, limits)
        self._regions = Regions()
        self._gang_keys: dict[int, int] = {}  # `Program.gang_key`, by class
        self._region = np.array(
            [self._regions.number(mask) for mask in with_checkpoints(self._masks)], dtype=np.int64
        )
        self._dimensions = relevant_dimensions(model, self._region, np.array(self._regions.masks))
        self._add_evictions()
        self._add_quotas()
        self._add_weighted_gangs()
        for terms, limit in model.costs.rows:
            self._rows([limit], CLUSTER_KEY, *(([k], amount) for k, amount in terms.items()))
            self._supporting.update(k for k, amount in terms.items() if amount < 0)
        for ceiling in with_checkpoints(limits):
            if model.keys.is_per_node(ceiling.counter.key):
                self._rules.append(ceiling)
            self._add_ceiling(ceiling)
        self._supports: dict[int, tuple[int, int]] = {}  # by class: its supporter, and `supported_region`
        self._bundled: set[int] = set()  # the classes that have or are a supporter
        for affinity in affinities(model):
            self._add_affinity(affinity)
        self._links = self._rule_links()
        self._add_gang_domains()

    def _signature(self, cls: int) -> Hashable:
        """Return what distinguishes a pod class, given the rows so far."""
        model, demand = self._model, self._dimensions.demand[cls].tobytes()
        rows = tuple(self._terms[cls]), tuple(self._links[cls]), self._supports.get(cls)
        return (
            self._region[cls],
            model.costs.absence_cost[cls],
            model.problem.classes[cls].preempts,
            demand,
            rows,
        )

    def _variable(self, upper: int, terms: Iterable[Term] = ()) -> int:
        """Add an auxiliary variable, and return its number."""
        self._terms.append(list(terms))
        self._upper.append(upper)
        return len(self._upper) - 1

    def _rows(self, limits: Iterable[int], key: int, *groups: tuple[Iterable[int], int]) -> int:
        """Add a row per domain of a key, with a coefficient per group of variables; return the first row."""
        first = len(self._limits)
        self._limits += limits
        for variables, coefficient in groups:
            for variable in variables:
                self._terms[variable].append((first, key, coefficient))
        return first

    def _label(self, kind: str, subject: object = None, key: int = CLUSTER_KEY) -> None:
        """Label the rows that are added next."""
        self._labels.append(RowLabel(kind, subject, len(self._limits), key))

    def _add_evictions(self) -> None:
        """Add the costs and limits of evictions, PodDisruptionBudgets, and groups that are evicted whole."""
        model, costs = self._model, self._model.costs
        for k in range(model.n_pod_classes, len(model.class_size)):
            self._terms[k] += _in_tiers(costs.absence_cost[k])
        budget_rows: dict[int, list[int]] = defaultdict(list)
        for limit in costs.limits:
            self._label("maxEvictions")
            self._rows([min(limit.limit, 2**31)], CLUSTER_KEY, (limit.classes, 1))
        for number, budget in enumerate(costs.budgets):
            self._label("pdb", number)
            row = self._rows([budget.limit], CLUSTER_KEY, (budget.classes, 1))
            for k in budget.classes:
                budget_rows[k].append(row)
        # Victims with equal costs and budgets share a variable for violations, which relaxes those budgets.
        equivalent: dict[tuple[Cost, tuple[int, ...]], list[int]] = defaultdict(list)
        for k, cost in costs.violation.items():
            equivalent[cost, tuple(budget_rows[k])].append(k)
        violations = []
        for (cost, rows), classes in equivalent.items():
            terms = [*_in_tiers(cost), *((row, CLUSTER_KEY, -1) for row in rows)]
            violations.append(self._variable(int(model.class_size[classes].sum()), terms))
            if len(cost) > 1:  # it lowers the cost of another tier, so it must be an eviction
                self._rows([0], CLUSTER_KEY, (violations[-1:], 1), (classes, -1))
        if costs.max_violations is not None:
            self._label("maxViolations")
            self._rows([min(costs.max_violations, 2**31)], CLUSTER_KEY, (violations, 1))
        for gang in model.gangs.gangs:
            members = gang.leaves[0].classes
            if members[0] >= model.n_pod_classes and len(members) > 1:
                evicted = self._variable(1)
                for k in members:
                    self._label("unitMember", k)
                    self._rows([0], CLUSTER_KEY, ([k], 1), ([evicted], -self._upper[k]))
                self._label("unit", members)
                self._rows([0], CLUSTER_KEY, (members, -1), ([evicted], gang.quorum))

    def _add_quotas(self) -> None:
        """Add a row for each quota. If a class uses it only on some nodes, these form its term's domain."""
        model = self._model
        for _, placed, released, limit in with_checkpoints(model.costs.quotas):
            unit = gcd(*(amount for _, _, amount in placed), *(amount for _, amount in released)) or 1
            victims = (([model.n_pod_classes + v.index], -amount // unit) for v, amount in released)
            row = self._rows([limit // unit], CLUSTER_KEY, *victims)
            for cls, nodes, amount in placed:
                key = model.keys.number(np.where(nodes, 0, -1)) if (cls.mask > nodes).any() else CLUSTER_KEY
                self._terms[cls.index].append((row, key, amount // unit))

    def _add_weighted_gangs(self) -> None:
        """For each gang that a tier counts, add a variable that costs 1 unless the gang has its quorum."""
        for tier, classes, needed in self._model.costs.gang_tiers:
            absent = self._variable(1, [(tier, CLUSTER_KEY, 1)])
            self._supporting.update(classes)
            self._label("gang", classes)
            self._rows([-needed], CLUSTER_KEY, (classes, -1), ([absent], -needed))

    def _equivalent_gangs(self) -> list[list[Gang]]:
        """Group the equivalent gangs that choose a domain. One with more pods than its quorum stays alone."""
        model = self._model
        groups = defaultdict(list)
        for number, gang in with_checkpoints(enumerate(model.gangs.gangs)):
            if gang.key != CLUSTER_KEY and gang.quorum > 1 and not gang.is_tree:
                classes = gang.leaves[0].classes
                members = [
                    (self._signature(c), model.class_size[c], self._on_node(c).tobytes()) for c in classes
                ]
                is_whole = gang.quorum == model.class_size[classes].sum()
                groups[gang.key, *members, -1 if is_whole else number].append(gang)
        return list(groups.values())

    def _on_node(self, cls: int) -> Ints:
        """Return the most pods of a class that each node holds."""
        limits = np.minimum(self._model.problem.classes[cls].limit, self._model.class_size[cls])
        return np.asarray(limits * self._masks[cls], dtype=np.int64)

    def _add_gang_domains(self) -> None:
        """Add rows so that a gang starts in at most one domain, with its quorum, and has no pod elsewhere.

        Equivalent gangs share their rows, and a variable counts those that start in a domain. Each pool of
        interchangeable nodes has a row too, so that a fraction of a gang cannot take only the best nodes.
        """
        model, groups = self._model, self._equivalent_gangs()
        if not groups:
            return
        pools = self._node_types(self._dimensions.capacity, self._regions.masks, {g[0].key for g in groups})
        pool_key = model.keys.number(pools)
        first_nodes = np.unique(pools, return_index=True)[1]
        if sum(len(gangs[0].leaves[0].classes) for gangs in groups) * len(first_nodes) > _MAX_ROWS:
            return
        for gangs in with_checkpoints(groups):
            gang = gangs[0]
            # A role is the corresponding class of each of the equivalent gangs.
            roles = list(zip(*(each.leaves[0].classes for each in gangs), strict=True))
            classes = [c for role in roles for c in role]
            domains = model.keys.domains[gang.key]
            feasible_nodes = np.logical_or.reduce([self._masks[role[0]] for role in roles])
            usable = np.unique(domains[feasible_nodes]).tolist()
            # Members that count in a lower tier may be needed for the quorum of those in a higher one.
            if (
                len({model.costs.absence_cost[c][-1] for c in classes}) > 1
                or model.problem.cluster.protected_pods
            ):
                self._supporting.update(classes)
            zeros = [0] * model.keys.sizes[gang.key]
            starts = self._rows([len(gangs)], CLUSTER_KEY)
            self._label("quorum", roles[0], gang.key)
            quorum = self._rows(zeros, gang.key, (classes, -1))
            # The terms of the variable that counts the gangs which start in each domain.
            terms = {d: [(starts, CLUSTER_KEY, 1), (quorum + d, CLUSTER_KEY, gang.quorum)] for d in usable}
            for role in roles:
                size = int(model.class_size[role[0]])
                self._label("members", role, gang.key)
                in_domain = self._rows(zeros, gang.key, (role, 1))
                for d in usable:
                    terms[d].append((in_domain + d, CLUSTER_KEY, -size))
                self._label("membersOnNode", role, pool_key)
                on_nodes = self._rows([0] * len(first_nodes), pool_key, (role, 1))
                limits = np.bincount(pools, self._on_node(role[0])).astype(np.int64)
                for pool in np.flatnonzero(limits).tolist():
                    terms[domains[first_nodes[pool]]].append(
                        (on_nodes + pool, CLUSTER_KEY, -int(limits[pool]))
                    )
                if len(gangs) > 1:
                    self._gang_keys.update(dict.fromkeys(role, gang.key))
            for each in terms.values():
                self._variable(len(gangs), each)

    def _add_ceiling(self, ceiling: Ceiling) -> None:
        """Limit the new carriers that count toward a ceiling: by domain if there are few, else in total.

        For topology spread, a variable in [0, 1] says how much of its possible `rise` the minimum makes. The
        labelled rows are those of `planners.certificates.by_node.lagrangian`, which has their formulas.
        """
        model, counter, minimum = self._model, ceiling.counter, ceiling.minimum
        carriers = sorted(set(counter.carriers).intersection(counter.matching))
        victims = [k for k in counter.matching if k >= model.n_pod_classes]
        key = counter.key
        domains = model.keys.sizes[key]
        pods = int(model.class_size[carriers].sum())
        if not carriers or (model.keys.is_per_node(key) and minimum is None):
            return
        fixed = by_domain(model, key, counter.nodes_of_fixed_pods)
        running = fixed + by_domain(model, key, model.victim_node[victims], model.class_size[victims])
        rise = 0 if minimum is None else minimum.high - minimum.low
        outside = model.keys.domains[key] < 0
        confined = not any((self._masks[c] & outside).any() for c in carriers)
        fits_row_limit = len(self._limits) + 3 * domains <= _MAX_ROWS
        if domains > _MAX_DOMAINS and not (rise and fits_row_limit):
            if confined and not model.keys.is_per_node(key):
                self._label("total", counter)
                self._rows([int(np.maximum(counter.limit - fixed, 0).sum())], CLUSTER_KEY, (carriers, 1))
            return
        if pods + running.max(initial=0) <= counter.limit - rise:
            return  # no domain can reach the limit
        if victims or rise:
            self._label("ceiling", counter, key)
            self._rows(np.maximum(counter.limit - fixed, 0).tolist(), key, (carriers, 1))
        self._label("skew", counter, key)
        # The pods that each domain can take with the lowest minimum, and with the highest.
        at_low, at_high = (np.maximum(counter.limit - less - running, 0) for less in (rise, 0))
        first = self._rows(at_low.tolist(), key, (carriers, 1), (victims, -1))
        if minimum is not None and rise:
            self._label("minimum", counter, key)
            raised = self._rows((minimum.running - minimum.low).tolist(), key, (minimum.raising_classes, -1))
            self._supporting.update(minimum.raising_classes)
            rows = [*enumerate((at_low - at_high).tolist(), first), *enumerate([rise] * domains, raised)]
            rising = self._variable(1, ((row, CLUSTER_KEY, amount) for row, amount in rows if amount))
            self._denominators[rising] = rise
            capacities = np.maximum(counter.limit - np.arange(rise, -1, -1)[:, None] - running, 0).sum(axis=1)
            if confined and (cut := _last_step(capacities.tolist(), pods)) is not None:
                self._label("lastStep", counter)
                intercept, slope = cut
                self._rows([intercept], CLUSTER_KEY, (carriers, 1), (victims, -1), ([rising], -slope * rise))

    def _add_affinity(self, affinity: Affinity) -> None:
        """Require a pending match in each domain without a running one: by rows, or by a rule of patterns.

        Class rows let the master place more pods than exist, which would supply matches for nothing. So each
        matching class gets an upper limit too. That row also keeps it from being merged with another class.
        """
        model = self._model
        counter, matching, supported = affinity
        classes = {*counter.carriers, *matching}
        pods = int(model.class_size[list(counter.carriers)].sum())
        is_pair = len(classes) == 2 and pods <= _MAX_BUNDLE and classes.isdisjoint(self._bundled)
        if model.keys.is_per_node(counter.key) and is_pair:
            self._supports[counter.carriers[0]] = matching[0], self._regions.number(supported)
            self._bundled |= classes
        elif model.keys.sizes[counter.key] <= _MAX_DOMAINS:
            key = model.keys.number(np.where(supported, -1, model.keys.domains[counter.key]))
            self._rows([0] * model.keys.sizes[key], key, (counter.carriers, 1), (matching, -pods))
        else:
            return
        self._supporting.update(matching)
        for cls in matching:
            self._rows([int(model.class_size[cls])], CLUSTER_KEY, ([cls], 1))

    def _rule_links(self) -> list[list[tuple[int, int, int]]]:
        """Return, by class, its node rules as (rule, whether it matches, whether it carries)."""
        links: list[list[tuple[int, int, int]]] = [[] for _ in self._model.class_size]
        for rule, ceiling in with_checkpoints(enumerate(self._rules)):
            matching, carriers = set(ceiling.counter.matching), set(ceiling.counter.carriers)
            for k in matching | carriers:
                links[k].append((rule, k in matching, k in carriers))
        return links

    def _node_types(self, capacity: Ints, masks: Sequence[Bools], keys: Iterable[int]) -> Ints:
        """Give interchangeable nodes the same number. A node with victims is unlike any other."""
        model = self._model
        unique = np.full(len(capacity), -1)
        homes = (
            model.victim_node[model.n_pod_classes :],
            *(ceiling.counter.nodes_of_fixed_pods for ceiling in self._rules),
        )
        for nodes in homes:
            unique[nodes] = nodes
        inside = [model.keys.domains[key] >= 0 for key in {ceiling.counter.key for ceiling in self._rules}]
        numbers = np.column_stack((unique, capacity, *(model.keys.domains[key] for key in keys)))
        flags = np.packbits(np.array([*masks, *inside], dtype=np.bool_), axis=0).T
        types: dict[bytes, int] = {}
        signatures = (a.tobytes() + b.tobytes() for a, b in zip(numbers, flags, strict=True))
        return np.array([types.setdefault(signature, len(types)) for signature in signatures])

    def _steps(self) -> Ints:
        """Return a divisor of each tier's cost. A gang that needs all its pods is placed as a whole."""
        model = self._model
        steps = [0] * (len(model.costs.names) + 1)
        whole = {
            c
            for gang in model.gangs.gangs
            if not gang.is_tree and gang.quorum >= model.class_size[gang.leaves[0].classes].sum()
            for c in gang.leaves[0].classes
        }
        for k, absence in enumerate(model.costs.absence_cost):
            for tier, amount in absence:
                steps[tier] = gcd(steps[tier], amount * int(model.class_size[k]) if k in whole else amount)
        for cost in model.costs.violation.values():
            for tier, _ in cost:
                steps[tier] = 1
        for tier, _, _ in model.costs.gang_tiers:
            steps[tier] = 1
        return np.maximum(steps, 1)

    def program(self) -> Program:
        """Merge equivalent classes and nodes, add the rows of classes and capacities, and pack the arrays."""
        model, links, regions = self._model, self._links, self._regions
        demand, capacity, _ = self._dimensions
        merged: dict[Hashable, list[int]] = defaultdict(list)
        for c in with_checkpoints(range(model.n_pod_classes)):
            merged[self._signature(c)].append(c)
        classes = list(merged.values())
        region = self._region[[members[0] for members in classes]]
        # The builder's number of each variable, from before the merging.
        originals = [*(members[0] for members in classes), *range(model.n_pod_classes, len(self._upper))]
        terms = [list(self._terms[k]) for k in originals]
        upper = [self._upper[k] for k in originals]

        # Add each class's row, and the variable that counts its absent pods.
        forced = np.zeros(len(model.costs.names) + 1, np.int64)
        first_class_row = len(self._limits)
        first_absent = len(terms)
        for j, members in with_checkpoints(enumerate(classes)):
            size = int(model.class_size[members].sum())
            has_nodes = regions.masks[region[j]].any()
            upper[j] = sum(model.problem.classes[c].placeable for c in members) if has_nodes else 0
            absence = model.costs.absence_cost[members[0]]
            for tier, amount in absence:
                forced[tier] += amount * (size - upper[j])
            class_term = first_class_row + j, CLUSTER_KEY, -1
            terms[j].append(class_term)
            terms.append([class_term, *_in_tiers(absence)])
            upper.append(upper[j])

        # Merge the nodes into types, and add a capacity row for each dimension and type.
        keys = sorted({key for each in terms for _, key, _ in each})
        type_of = self._node_types(capacity, regions.masks, keys)
        nodes = group_by(type_of, np.arange(len(type_of)), int(type_of.max()) + 1)
        first = nodes.values[nodes.start[:-1]]  # one node of each type
        n_placed = len(classes) + len(model.problem.victims)  # the variables of pods and victims
        first_capacity_row = first_class_row + len(classes)
        by_type = len(model.keys.domains)  # an extra key, whose domains are the node types
        variable_demand = np.zeros((len(terms), demand.shape[1]))
        variable_demand[:n_placed] = demand[originals[:n_placed]]
        for j, amounts in with_checkpoints(enumerate(variable_demand[:n_placed].astype(np.int64).tolist())):
            sign = 1 if j < len(classes) else -1
            terms[j] += [
                (first_capacity_row + d * len(first), by_type, sign * a) for d, a in enumerate(amounts) if a
            ]
        node_type = np.zeros(len(terms), dtype=np.int64)
        homes = type_of[model.victim_node[model.n_pod_classes :]]
        node_type[len(classes) : n_placed] = homes
        free = capacity[first] * np.diff(nodes.start)[:, None].astype(float)
        np.subtract.at(free, homes, (demand * model.class_size[:, None].astype(float))[model.n_pod_classes :])

        flat = np.array([term for each in terms for term in each], dtype=np.int64).reshape(-1, 3)
        supporter, supported_region = self._supporters(classes, len(terms))
        return Program(
            classes=classes,
            nodes=nodes,
            type_of=type_of,
            enables_others=np.array([members[0] in self._supporting for members in classes], dtype=np.bool_),
            priority=self._priorities(originals[: len(classes)], len(terms)),
            supporter=supporter,
            region_without_supporter=supported_region,
            gang_key=np.array([self._gang_keys.get(c, CLUSTER_KEY) for c in originals[: len(classes)]]),
            denominator=np.array([*(self._denominators.get(k, 1) for k in originals), *[1] * len(classes)]),
            dimensions=self._dimensions.original,
            terms=Lists(np.cumsum([0, *map(len, terms)]), np.ascontiguousarray(flat[:, :2], dtype=np.int32)),
            coefficients=flat[:, 2].astype(float),
            domain=np.ascontiguousarray(
                [*(d[first] for d in model.keys.domains), np.arange(len(first))], np.int32
            ),
            node_type=node_type,
            upper=np.array(upper, dtype=np.int64),
            demand=variable_demand,
            capacity=np.ascontiguousarray(capacity[first], dtype=float),
            region=region,
            allowed=np.ascontiguousarray([mask[first] for mask in regions.masks]),
            victims=group_by(homes, np.arange(len(classes), n_placed), len(first)),
            rules=lists_of([*(links[k] for k in originals[:n_placed]), *[[]] * (len(terms) - n_placed)], 3),
            rule_limit=np.array([min(each.counter.limit, 2**31) for each in self._rules], dtype=np.int64),
            rule_key=np.array([each.counter.key for each in self._rules], dtype=np.int64),
            fixed_counts=self._fixed_counts(type_of, len(first)),
            limit=np.concatenate(
                (self._limits, -np.array(upper[: len(classes)], dtype=float), free.T.ravel())
            ),
            first_class_row=first_class_row,
            first_capacity_row=first_capacity_row,
            first_absent=first_absent,
            unavoidable_cost=forced,
            tier_granularity=self._steps(),
            row_labels=self._labels,
        )

    def _priorities(self, classes: Sequence[int], variables: int) -> Ints:
        """Return `Program.priority`. A victim has one only if its preemptor must be on its own node."""
        problem, priority = self._model.problem, np.full(variables, NO_PRIORITY)
        for j, cls in enumerate(problem.classes[c] for c in classes):
            priority[j] = cls.priority if cls.preempts else NO_PRIORITY
        for j, v in enumerate(problem.victims, start=len(classes)):
            if not v.terminating and v.unit is None and preemptor_nodes(problem.cluster, v.pod) == (v.node,):
                priority[j] = v.min_preemptor_priority
        return priority

    def _supporters(self, classes: Sequence[Sequence[int]], variables: int) -> tuple[Ints, Ints]:
        """Return `supporter` and `supported_region`. The classes concerned have variables of their own."""
        supporter, region = np.full(variables, NONE), np.zeros(variables, dtype=np.int64)
        variable_of = {members[0]: j for j, members in enumerate(classes)}
        for carrier, (cls, supported) in self._supports.items():
            supporter[variable_of[carrier]] = variable_of[cls]
            region[variable_of[carrier]] = supported
        return supporter, region

    def _fixed_counts(self, type_of: Ints, types: int) -> Lists:
        """Return, by node type, a row (rule, 1) for each matching pod that runs there in every plan."""
        nodes = [ceiling.counter.nodes_of_fixed_pods for ceiling in self._rules]
        rules = np.repeat(np.arange(len(nodes)), [len(each) for each in nodes]).astype(np.int64)
        owners = type_of[np.concatenate([np.zeros(0, dtype=np.int64), *nodes])]
        return group_by(owners, np.column_stack((rules, np.ones_like(rules))), types)


def _last_step(capacities: Sequence[int], pods: int) -> tuple[int, int] | None:
    """Return (a, b) with `min(pods, capacities[r]) <= a + b * r` for every rise r of a spread's minimum.

    The minimum rises in whole steps, and the last step admits only the pods that are left. Without this cut,
    a small rise in every domain would admit them.
    """
    below = [rise for rise, capacity in enumerate(capacities) if capacity < pods]
    if not below or len(below) == len(capacities):
        return None
    slope = pods - capacities[below[-1]]
    return max(capacities[rise] - slope * rise for rise in below), slope


def _in_tiers(cost: Cost) -> list[Term]:
    """Return the terms that add a cost to the rows of its tiers."""
    return [(tier, CLUSTER_KEY, amount) for tier, amount in cost if tier != FORBIDDEN_TIER]
