"""Choose the nodes whose variables a step of large-neighbourhood search may change.

Each *operator* chooses nodes in a different way:

    any        nodes drawn uniformly
    scarce     nodes with the most free capacity for a class with unscheduled pods
    occupied   nodes where pods of such a class are placed, and nodes with capacity for it
    evicting   nodes with evictions, and others
    domain     nodes of one domain of a topology key that a constraint or a group names
    group      one or two whole domains, for a pod group

Operators are drawn in proportion to their improvements per second. Each adapts the number of nodes that it
chooses so that the submodel can be solved in about `step_seconds`.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import numpy as np

from ...framework.rules.groups import groups
from ...framework.rules.spread import hard_constraints
from .params import DEFAULT

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..backends.sparse_rows import Ints
    from ..model.variable_index import VariableIndex
    from .params import LnsParams


@dataclass
class NeighbourhoodOperator:
    """A way to draw `size` nodes; `improvements` and `seconds` record its results with exponential decay."""

    name: str
    draw: Callable[[int], Ints]
    params: LnsParams

    def __post_init__(self) -> None:
        self.size: float = self.params.first_size
        self.improvements, self.seconds = self.params.prior_gains, self.params.prior_seconds

    def learn(self, improved: bool, seconds: float, step_seconds: float, *, proven: bool) -> None:
        """Record a step; grow the size after a quick proof, shrink it after a slow or unfinished search."""
        params = self.params
        self.improvements = params.decay * self.improvements + improved
        self.seconds = params.decay * self.seconds + seconds
        if proven and seconds < step_seconds:
            self.size = min(self.size * params.growth, params.max_size)
        elif not proven or seconds > params.slow_factor * step_seconds:
            self.size = max(self.size * params.shrinkage, params.min_size)


@dataclass
class Neighbourhoods:
    """Draws nodes given the current solution; `step_seconds` is a step's target time in seconds."""

    variable_index: VariableIndex
    seed: int
    params: LnsParams = DEFAULT
    step_seconds: float = field(init=False)
    operators: list[NeighbourhoodOperator] = field(init=False)

    def __post_init__(self) -> None:
        self.step_seconds = self.params.step_seconds
        problem = self.variable_index.problem
        self._random = np.random.default_rng(self.seed)
        # Floats, because amounts may exceed 64 bits and only their ratios matter here.
        self._request = np.array([c.request for c in problem.classes], dtype=float)
        self._request = self._request.reshape(len(problem.classes), -1)
        self._sizes = np.array([c.size for c in problem.classes], dtype=np.int64)
        usage = [-v.usage for v in problem.victims]
        # What one unit of a variable takes from its node, by class; an eviction gives capacity back.
        self._usage = np.array([*self._request, *usage], dtype=float)
        self._steps_since_improvement = 0
        self._domains = self._domain_keys()
        self._groups = self._group_domains()
        draws: list[Callable[[int], Ints]] = [self._any, self._scarce, self._occupied]
        draws += [self._evicting] if len(self.variable_index.victim) else []
        draws += [self._domain] if self._domains else []
        draws += [self._group] if self._groups else []
        self.operators = [
            NeighbourhoodOperator(draw.__name__.strip("_"), draw, self.params) for draw in draws
        ]

    def start(self, x: Ints) -> None:
        """Start from the variable values `x`. The caller changes them in place and reports it to `update`."""
        self._x = x
        self._unplaced = self._sizes.copy()
        self._capacity = self.variable_index.problem.initial_free.astype(float)
        variables = self.variable_index.decision_variables
        nonzero = variables[x[variables] != 0]
        self.update(nonzero, x[nonzero])

    def update(self, variables: Ints, change: Ints) -> None:
        """Update the unscheduled pods and the free capacity after some counts and evictions changed."""
        index = self.variable_index
        classes = index.class_of(variables)  # victim classes are numbered after the pod classes
        node, is_placement = index.node_of(variables), classes < len(self._sizes)
        np.subtract.at(self._unplaced, classes[is_placement], change[is_placement])
        for r, request in enumerate(self._usage.T):
            np.subtract.at(self._capacity[r], node, request[classes] * change)

    def draw(self) -> tuple[NeighbourhoodOperator, Ints]:
        """Choose an operator and let it choose nodes."""
        rates = np.array([operator.improvements / operator.seconds for operator in self.operators])
        uniform = self.params.exploration
        chances = (1 - uniform) * rates / rates.sum() + uniform / len(rates)
        operator = self.operators[int(self._random.choice(len(self.operators), p=chances))]
        return operator, operator.draw(min(int(operator.size), len(self.variable_index.nodes)))

    @property
    def stall_limit(self) -> int:
        """The number of consecutive steps without an improvement after which neighbourhoods grow."""
        params = self.params
        return params.stall_sweeps * len(self.variable_index.nodes) // params.first_size + params.stall_steps

    @property
    def step_time_limit(self) -> float:
        """Seconds after which a step is given up."""
        return self.params.step_time_factor * self.step_seconds

    def learn(self, operator: NeighbourhoodOperator, seconds: float, *, improved: bool, proven: bool) -> None:
        """Record a step; after a stall, allow larger neighbourhoods."""
        params = self.params
        operator.learn(improved, seconds, self.step_seconds, proven=proven)
        self._steps_since_improvement = 0 if improved else self._steps_since_improvement + 1
        if improved:
            self.step_seconds = max(self.step_seconds / params.step_seconds_shrinkage, params.step_seconds)
        elif self._steps_since_improvement % self.stall_limit == 0:
            self.step_seconds = min(params.step_seconds_growth * self.step_seconds, params.max_step_seconds)

    # -- operators --

    def _any(self, size: int) -> Ints:
        return self._sample(self.variable_index.nodes, size)

    def _scarce(self, size: int) -> Ints:
        cls = self._unplaced_class()
        return self._any(size) if cls is None else self._freest_nodes(cls, size)

    def _occupied(self, size: int) -> Ints:
        cls = self._unplaced_class()
        if cls is None:
            return self._any(size)
        picked = self._sample(self.variable_index.nodes_with(cls, self._x), size // 2)
        return self._filled_up(picked, self._freest_nodes(cls, size), size)

    def _evicting(self, size: int) -> Ints:
        evicting = np.unique(self.variable_index.victim_node[self._x[self.variable_index.evictions] > 0])
        picked = self._sample(evicting, size // 2)
        cls = self._unplaced_class()
        return self._filled_up(
            picked, self._any(size) if cls is None else self._freest_nodes(cls, size), size
        )

    def _domain(self, size: int) -> Ints:
        ids = self._domains[int(self._random.integers(len(self._domains)))]
        domains = ids[self.variable_index.nodes]
        domain = self._random.choice(self._domains_in_model(ids))
        return self._sample(self.variable_index.nodes[domains == domain], size)

    def _group(self, size: int) -> Ints:
        """Draw one or two whole domains that a group may use, preferring groups with unplaced members."""
        incomplete = [k for k, (classes, _) in enumerate(self._groups) if self._unplaced[classes].any()]
        all_groups = list(range(len(self._groups)))
        pool = (
            incomplete if incomplete and self._random.random() < self.params.group_preference else all_groups
        )
        _, ids = self._groups[pool[int(self._random.integers(len(pool)))]]
        domains = ids[self.variable_index.nodes]
        chosen = self._sample(self._domains_in_model(ids), 1 + int(self._random.integers(2)))
        return self.variable_index.nodes[np.isin(domains, chosen)][: self.params.max_size]

    def _unplaced_class(self) -> int | None:
        """Draw a class in proportion to its unplaced pods; None if all pods are placed."""
        total = self._unplaced.sum()
        if total <= 0:
            return None
        return int(self._random.choice(len(self._unplaced), p=self._unplaced / total))

    def _freest_nodes(self, cls: int, size: int) -> Ints:
        """Draw the nodes whose free capacity comes closest to fitting a pod of a class, with noise."""
        request = self._request[cls]
        requested = np.flatnonzero(request > 0)
        nodes = np.flatnonzero(self.variable_index.problem.classes[cls].mask)
        share = np.ones(len(nodes))
        if len(requested):
            by_resource = self._capacity[np.ix_(requested, nodes)] / request[requested, None]
            share = np.minimum(by_resource, 1.0).min(axis=0)
        share += self._random.gumbel(size=len(nodes)) * self._random.choice(self.params.noises)
        return nodes[np.argsort(-share, kind="stable")[:size]]

    def _filled_up(self, picked: Ints, others: Ints, size: int) -> Ints:
        return np.concatenate((picked, others[~np.isin(others, picked)]))[:size]

    def _sample(self, nodes: Ints, size: int) -> Ints:
        return self._random.choice(nodes, size=min(size, len(nodes)), replace=False)

    def _domain_keys(self) -> list[Ints]:
        """Return each node's domain, for every topology key whose domains average more than two nodes."""
        problem = self.variable_index.problem
        cluster = problem.cluster
        keys = {c.topology_key for cls in problem.classes for c in hard_constraints(cluster, cls.pod)}
        keys |= {key for group in groups(cluster) for key in group.topology_keys}
        divisions = [np.asarray(cluster.domains(key).ids, dtype=np.int64) for key in sorted(keys)]
        return [
            ids
            for ids in divisions
            if 1 < len(self._domains_in_model(ids)) < len(self.variable_index.nodes) / 2
        ]

    def _domains_in_model(self, ids: Ints) -> Ints:
        """Return the domains that contain a node of the model. `ids` has each node's domain, or -1."""
        domains = ids[self.variable_index.nodes]
        return np.unique(domains[domains >= 0])

    def _group_domains(self) -> list[tuple[Ints, Ints]]:
        """Return, for each pending group and topology key, the group's classes and each node's domain."""
        problem = self.variable_index.problem
        class_of = {i: c.index for c in problem.classes for i in c.pods}
        group_domains = []
        for group in groups(problem.cluster):
            classes = sorted({class_of[i] for i in group.pending if i in class_of})
            if classes:
                for key in group.topology_keys:
                    ids = np.asarray(problem.cluster.domains(key).ids, dtype=np.int64)
                    if len(self._domains_in_model(ids)):
                        group_domains.append((np.array(classes, dtype=np.int64), ids))
        return group_domains
