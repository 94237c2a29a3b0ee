"""The linear program behind the node relaxation, packed into arrays.

A *node type* is a set of interchangeable nodes. The variables are, in order:

- *pending variables*, each the placed pods of some equivalent classes on a node type;
- the evictions of each victim class;
- auxiliary variables of the coupling rows;
- for each pending variable, its *absent* pods, which get no node.

Every row has the form `activity <= limit`. The rows are, in order:

- an unused row 0, and then one for each tier, whose activity is the tier's cost;
- the rows that couple nodes (`row_builder`, `topology_rows`);
- for each pending variable, its class row `-placed - absent <= -size`;
- for each capacity dimension and node type, its capacity.

A constraint within one node is no row but a *node rule*, which pricing enforces.
"""

from __future__ import annotations

from collections import defaultdict
from itertools import chain
from math import gcd
from typing import TYPE_CHECKING

import numpy as np

from ...framework.rules.eviction_units import preemptor_nodes
from ...models.lazy_dataclass import dataclass
from ...runtime.checkpoints import with_checkpoints
from ...runtime.memory import collection_paused
from ..arrays.counters import CLUSTER_KEY
from ..kernel.search_state import NO_PRIORITY, NONE
from ..kernel.tables import Lists, group_by, lists_of
from . import row_builder, topology_rows
from .bins import Bins, build_bins
from .row_builder import MAX_LIMIT, RowBuilder, RowLabel, cost_terms
from .rules import count_pods

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ...framework.definitions.arrays import Bools, Ints
    from ..arrays.model import ArrayModel
    from ..device_model.model import DeviceModel
    from ..kernel.tables import FloatMatrix, FloatVector, SmallMatrix


@dataclass(frozen=True, eq=False)
class Program:
    """The relaxation of one round.

    Shapes use N for nodes, B for node types, J for variables, R for rows and D for capacity dimensions.
    """

    # The nodes.
    nodes_by_type: Lists  # by node type: its nodes
    type_of_node: Ints  # [N]
    domain: SmallMatrix  # [keys, B]: a node type's domain under each topology key; -1 if it has none
    capacity: FloatMatrix  # float[B, D]: of one node, once all victims have left
    dimensions: Ints  # [D]: each one's number in the array model
    allowed: Bools  # bool[any, B]: sets of node types, called regions
    victims: Lists  # by node type: its eviction variables

    # The pending variables.
    classes: list[list[int]]  # the pod classes behind each; victim class v is variable `len(classes) + v`
    region: Ints  # the row of `allowed` with its feasible node types
    gang_key: Ints  # for the pods of several equal gangs, the key of the domain that each gang stays in

    # All variables.
    variable_of_class: Ints  # for each class of pods and of victims
    first_absent: int  # the variable that counts the absent pods of pending variable 0
    upper: Ints  # [J]
    denominator: Ints  # [J]: 1, except for a variable that takes fractions such as 1/3 even in a plan
    node_type: Ints  # [J]: where a victim class runs; 0 for other variables
    demand: FloatMatrix  # float[J, D]: of one pod
    priority: Ints  # [J]: a pending pod's priority; for a victim, the lowest that may preempt it
    supporter: Ints  # [J]: the pending variable that its affinity needs on the same node, or NONE
    region_without_supporter: Ints  # [J]: the row of `allowed` where running pods satisfy that affinity

    # The rows. A term's row is its first row plus the domain of the node type under its key.
    terms: Lists  # by variable: (first row, key)
    coefficients: FloatVector  # of each term
    limit: FloatVector  # float[R]
    first_class_row: int
    first_capacity_row: int
    row_labels: list[RowLabel]  # the meaning of the coupling rows; certificates omit rows without a label
    omitted_classes: set[int]  # the pod classes of the affinities that get no rows

    # The node rules. A pod that has the rule *carries* it, and one that the rule counts *matches* it.
    rules: Lists  # by variable: (rule, whether it matches, whether it carries)
    rule_limit: Ints  # the most matching pods on a node that has a carrier
    rule_key: Ints  # a rule does not apply to nodes without this topology key
    fixed_counts: Lists  # by node type: (rule, matching pods that run in every plan)

    devices: DeviceModel
    bins: Bins

    # By tier, from position 1.
    unavoidable_cost: Ints  # of the pods that no plan places, which the tier's row omits
    tier_granularity: Ints  # every cost of the tier is a multiple of this

    @property
    def n_types(self) -> int:
        """The number of node types, B."""
        return len(self.capacity)

    @property
    def n_pending(self) -> int:
        """The number of pending variables."""
        return len(self.classes)

    @property
    def first_coupling_row(self) -> int:
        """The row after those of the tiers."""
        return len(self.unavoidable_cost)

    @property
    def first_node_of_type(self) -> Ints:
        """One node of each type."""
        return np.asarray(self.nodes_by_type.values[self.nodes_by_type.start[:-1]], dtype=np.int64)

    @property
    def first_auxiliary(self) -> int:
        """The first variable that counts neither placements nor evictions."""
        return len(self.classes) + len(self.victims.values)

    def may_use(self, types: Bools) -> Bools:
        """Return which pending variables may use any of some node types."""
        by_region: Bools = np.asarray((self.allowed & types).any(axis=1))
        return by_region[self.region]


@collection_paused()
def build_program(model: ArrayModel) -> Program:
    """Return the relaxation of a round."""
    builder = RowBuilder(model)
    row_builder.add_eviction_rows(builder)
    row_builder.add_eviction_unit_rows(builder)
    row_builder.add_quota_rows(builder)
    row_builder.add_domain_limit_rows(builder)
    row_builder.add_gang_tier_rows(builder)
    row_builder.add_planner_rows(builder)
    topology_rows.add_ceiling_rows(builder)
    topology_rows.add_affinity_rows(builder)
    topology_rows.add_gang_domain_rows(builder)  # last, since it compares gangs by their other rows
    return _Packer(builder).program()


class _Packer:
    """Merges a builder's equivalent classes and nodes, and adds the class rows and the capacity rows."""

    def __init__(self, builder: RowBuilder) -> None:
        self._builder = builder
        self._model = model = builder.model
        merged: dict[Hashable, list[int]] = defaultdict(list)
        for c in with_checkpoints(range(model.n_pod_classes)):
            merged[builder.signature(c)].append(c)
        self._classes = list(merged.values())
        self._first_classes = [members[0] for members in self._classes]
        self._n_pending = len(self._classes)
        self._first_auxiliary = self._n_pending + len(model.problem.victims)
        # For each variable of the program, the builder's variable that it comes from.
        self._builder_variables = [*self._first_classes, *range(model.n_pod_classes, len(builder.upper))]
        self._terms = [list(builder.terms[k]) for k in self._builder_variables]
        self._upper = [builder.upper[k] for k in self._builder_variables]

    def program(self) -> Program:
        """Return the program. Call this only once."""
        builder, model, n_pending = self._builder, self._model, self._n_pending
        first_absent, first_class_row = len(self._terms), len(builder.limits)
        # This appends the variables of the absent pods, so `n_variables` is known only afterwards.
        unavoidable_cost = self._add_class_rows(first_class_row)
        n_variables = len(self._terms)

        type_of = builder.node_types(sorted({key for terms in self._terms for _, key, _ in terms}))
        n_types = int(type_of.max()) + 1
        nodes = group_by(type_of, np.arange(len(type_of)), n_types)
        node_of_type = nodes.values[nodes.start[:-1]]
        victims = np.arange(n_pending, self._first_auxiliary)
        node_type = np.zeros(n_variables, dtype=np.int64)
        node_type[victims] = type_of[model.victim_node[model.n_pod_classes :]]
        # An extra last key has the node types as its domains, for the capacity rows.
        domains = [*(by_node[node_of_type] for by_node in model.keys.domains), np.arange(n_types)]

        pod_and_victim_classes = self._builder_variables[: self._first_auxiliary]
        demand = np.zeros((n_variables, builder.dimensions.demand.shape[1]))
        demand[: len(pod_and_victim_classes)] = builder.dimensions.demand[pod_and_victim_classes]
        capacity = np.ascontiguousarray(builder.dimensions.capacity[node_of_type], dtype=float)
        first_capacity_row = first_class_row + n_pending
        start, terms = self._all_terms(demand, first_capacity_row, n_types, type_key=len(domains) - 1)
        # A capacity row says `placed - evicted <= free` for all nodes of the type. `capacity` assumes that
        # the victims have left, so their usage is subtracted.
        free = capacity * np.diff(nodes.start)[:, None]
        victim_usage = demand[victims] * model.class_size[model.n_pod_classes :, None]
        np.subtract.at(free, node_type[victims], victim_usage)
        class_limits = -np.array(self._upper[:n_pending], dtype=float)

        rows_and_keys, coefficients = terms[:, :2], terms[:, 2]
        supporter, region_without_supporter = self._supporters()
        # Only pods and victims have node rules.
        rule_links = [builder.rule_links[k] for k in pod_and_victim_classes] + [[]] * (
            n_variables - len(pod_and_victim_classes)
        )
        counters = [ceiling.counter for ceiling in builder.node_rules]
        variable_of_class = np.arange(len(model.class_size)) - model.n_pod_classes + n_pending
        for variable, classes in enumerate(self._classes):
            for cls in classes:
                variable_of_class[cls] = variable
        return Program(
            nodes_by_type=nodes,
            type_of_node=type_of,
            domain=np.ascontiguousarray(domains, np.int32),
            capacity=capacity,
            dimensions=builder.dimensions.original,
            allowed=np.ascontiguousarray([mask[node_of_type] for mask in builder.mask_table.masks]),
            victims=group_by(node_type[victims], victims, n_types),
            classes=self._classes,
            region=builder.mask_of_class[self._first_classes],
            gang_key=np.array([builder.gang_keys.get(c, CLUSTER_KEY) for c in self._first_classes]),
            variable_of_class=variable_of_class,
            first_absent=first_absent,
            upper=np.array(self._upper, dtype=np.int64),
            denominator=np.array(
                [builder.denominators.get(k, 1) for k in self._builder_variables] + [1] * n_pending
            ),
            node_type=node_type,
            demand=demand,
            priority=self._priorities(),
            supporter=supporter,
            region_without_supporter=region_without_supporter,
            terms=Lists(start, np.ascontiguousarray(rows_and_keys, np.int32)),
            coefficients=coefficients.astype(float),
            limit=np.concatenate((builder.limits, class_limits, free.T.ravel())),
            first_class_row=first_class_row,
            first_capacity_row=first_capacity_row,
            row_labels=builder.labels,
            omitted_classes=builder.omitted_classes,
            rules=lists_of(rule_links, width=3),
            rule_limit=np.array([min(counter.limit, MAX_LIMIT) for counter in counters], dtype=np.int64),
            rule_key=np.array([counter.key for counter in counters], dtype=np.int64),
            fixed_counts=self._fixed_counts(type_of, n_types),
            devices=model.devices,
            bins=build_bins(model, self._first_classes, n_variables, type_of, node_of_type.astype(np.int64)),
            unavoidable_cost=unavoidable_cost,
            tier_granularity=_tier_granularity(model),
        )

    def _add_class_rows(self, first_row: int) -> Ints:
        """Add each pending variable's class row, and the variable that counts its absent pods.

        Pods that no plan can place are left out of both. Return their cost by tier.
        """
        builder, model = self._builder, self._model
        unavoidable_cost = np.zeros(len(model.costs.names) + 1, np.int64)
        is_usable = [np.count_nonzero(mask) > 0 for mask in builder.mask_table.masks]
        for j, members in with_checkpoints(enumerate(self._classes)):
            has_nodes = is_usable[builder.mask_of_class[members[0]]]
            n_placeable = sum(model.problem.classes[c].placeable for c in members) if has_nodes else 0
            n_unplaceable = count_pods(model, members) - n_placeable
            absence_cost = model.costs.absence_cost[members[0]]
            for tier, amount in absence_cost:
                unavoidable_cost[tier] += amount * n_unplaceable
            class_term = first_row + j, CLUSTER_KEY, -1
            self._terms[j].append(class_term)
            self._upper[j] = n_placeable
            self._terms.append([class_term, *cost_terms(absence_cost)])  # the variable of its absent pods
            self._upper.append(n_placeable)
        return unavoidable_cost

    def _all_terms(
        self, demand: FloatMatrix, first_row: int, n_types: int, type_key: int
    ) -> tuple[Ints, Ints]:
        """Return where each variable's terms start, and all terms, with those of the capacity rows added."""
        coupling = np.fromiter(chain.from_iterable(chain.from_iterable(self._terms)), np.int64).reshape(-1, 3)
        users, dimensions = demand.nonzero()
        amounts = demand[users, dimensions].astype(np.int64) * np.where(users < self._n_pending, 1, -1)
        capacity = np.column_stack((first_row + dimensions * n_types, np.full(len(users), type_key), amounts))
        variables = np.append(np.repeat(np.arange(len(demand)), list(map(len, self._terms))), users)
        # As `group_by`, whose 32 bits cannot hold amounts of memory.
        start = np.append(0, np.bincount(variables, minlength=len(demand)).cumsum())
        return start, np.vstack((coupling, capacity))[variables.argsort(kind="stable")]

    def _priorities(self) -> Ints:
        """Return `Program.priority`. A victim has one only if its preemptor must be on its own node."""
        problem, priority = self._model.problem, np.full(len(self._terms), NO_PRIORITY)
        for j, cls in enumerate(problem.classes[c] for c in self._first_classes):
            priority[j] = cls.priority if cls.preempts else NO_PRIORITY
        for j, v in enumerate(problem.victims, start=self._n_pending):
            if not v.terminating and v.unit is None and preemptor_nodes(problem.cluster, v.pod) == (v.node,):
                priority[j] = v.min_preemptor_priority
        return priority

    def _supporters(self) -> tuple[Ints, Ints]:
        """Return `Program.supporter` and `region_without_supporter`.

        A class that has or is a supporter is never merged with another, so it is a variable of its own.
        """
        supporter = np.full(len(self._terms), NONE)
        region = np.zeros(len(self._terms), dtype=np.int64)
        variable_of = {cls: j for j, cls in enumerate(self._first_classes)}
        for carrier, (supporting_class, region_without) in self._builder.supporters.items():
            supporter[variable_of[carrier]] = variable_of[supporting_class]
            region[variable_of[carrier]] = region_without
        return supporter, region

    def _fixed_counts(self, type_of: Ints, n_types: int) -> Lists:
        """Return, by node type, a pair (rule, 1) for each matching pod that runs there in every plan."""
        nodes = [ceiling.counter.nodes_of_fixed_pods for ceiling in self._builder.node_rules]
        rules = np.repeat(np.arange(len(nodes)), [len(each) for each in nodes]).astype(np.int64)
        types = type_of[np.concatenate([np.zeros(0, dtype=np.int64), *nodes])]
        return group_by(types, np.column_stack((rules, np.ones_like(rules))), n_types)


def _tier_granularity(model: ArrayModel) -> Ints:
    """Return a divisor of each tier's cost. A gang that needs all its pods is placed as a whole."""
    divisors = [0] * (len(model.costs.names) + 1)
    all_or_none = {
        c
        for gang in model.gangs.gangs
        if not gang.is_tree and gang.quorum >= model.class_size[gang.leaves[0].classes].sum()
        for c in gang.leaves[0].classes
    }
    for k, absence_cost in enumerate(model.costs.absence_cost):
        pods_at_once = int(model.class_size[k]) if k in all_or_none else 1
        for tier, amount in absence_cost:
            divisors[tier] = gcd(divisors[tier], amount * pods_at_once)
    for tier, _, amount in (term for terms in model.costs.placement_costs for term in terms):
        divisors[tier] = gcd(divisors[tier], amount)
    # Violations of PDBs, and gangs that a tier counts as one, change a cost by 1 at a time.
    for cost in model.costs.violation_cost.values():
        for tier, _ in cost:
            divisors[tier] = 1
    for tier, _, _ in model.costs.gang_tiers:
        divisors[tier] = 1
    return np.maximum(divisors, 1)
