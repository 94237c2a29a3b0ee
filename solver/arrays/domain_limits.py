"""Weighted limits on sets of nodes, for the rules that the array model has no code of their own for.

They come from the plain rows of encoders, such as those of users' constraints, and from devices that several
nodes can access. Every admissible plan keeps them. A limit on single nodes becomes a capacity dimension.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from dataclasses import replace
from typing import TYPE_CHECKING, Final

import numpy as np

from ...encoders import volume_restrictions
from ...encoders.linear_rules import custom_rows, plain_rows
from ...framework.definitions.arrays import distinct
from ...runtime.checkpoints import with_checkpoints
from .capacities import device_demands, releasing_victim
from .counters import DomainCounter, Rule
from .model import DomainLimit

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ...encoders.linear_rules import PlainRow
    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Ints
    from .model import ArrayModel

# The latest limits into which a row may be merged, and the most that become dimensions.
_MERGED_LIMITS: Final = 8
# The most limits times classes and nodes. The filters alone enforce further ones.
_MAX_ENTRIES: Final = 5_000_000
# Local search counts in 32 bits.
_MAX_TOTAL: Final = 2**31
_ANY: Final = -1


def with_domain_limits(model: ArrayModel) -> ArrayModel:
    """Add the limits of a round to its model."""
    problem = model.problem
    rows = [*custom_rows(problem), *plain_rows(problem, [volume_restrictions.FAMILY])]
    limits = _merged(_of_row(problem, row) for row in with_checkpoints(rows))
    across_nodes, n_dimensions = [], model.demand.shape[1]
    for limit in (*limits, *_of_devices(problem)):
        if not 0 < (total := limit.amounts.astype(object) @ model.class_size) < _MAX_TOTAL:
            continue
        model = replace(model, has_domain_limits=True)
        if (
            len(limit.free) < (limit.domain >= 0).sum()
            or model.demand.shape[1] >= n_dimensions + _MERGED_LIMITS
        ):
            across_nodes.append(limit)
            continue
        model = replace(
            model,
            demand=np.column_stack((model.demand, limit.amounts)),
            capacity=np.column_stack(
                (model.capacity, np.append(_capacities(model, limit), total)[limit.domain])
            ),
            overcommitted=np.pad(model.overcommitted, ((0, 0), (0, 1))),
        )
    counters = [counter for limit in across_nodes for counter in _counters(model, limit)]
    return replace(model, domain_limits=across_nodes, limit_counters=counters)


def _capacities(model: ArrayModel, limit: DomainLimit) -> Ints:
    """Return the free amount of each domain once all victims have left."""
    capacities, first = np.array([*limit.free, 0]), model.n_pod_classes
    np.add.at(capacities, limit.domain[model.victim_node[first:]], (limit.amounts * model.class_size)[first:])
    return capacities[:-1]


def _counters(model: ArrayModel, limit: DomainLimit) -> Iterator[DomainCounter]:
    """Yield a counter of local search for the domains of each capacity."""
    classes, capacities = np.flatnonzero(limit.amounts).tolist(), _capacities(model, limit)
    weights = dict(zip(classes, limit.amounts[classes].tolist(), strict=True))
    for capacity in distinct(capacities).tolist():
        key = model.keys.number(np.where(capacities[limit.domain] == capacity, limit.domain, -1))
        yield DomainCounter(
            Rule.CEILING, key, capacity, classes, classes, np.zeros(0, np.int64), weights=weights
        )


def _of_row(problem: Problem, row: PlainRow) -> DomainLimit:
    """Charge each class the least that it costs on the row's nodes; `_ANY` if it can use none of them."""
    masks = problem.memo("masks by node", lambda: np.array([cls.mask for cls in problem.classes]).T.copy())
    is_inside = np.isin(np.arange(len(masks)), row.nodes)
    n_nodes = np.append(masks[is_inside].sum(axis=0), is_inside[problem.victim_table.nodes])
    amounts = np.full(len(n_nodes), row.amounts.max())
    np.minimum.at(amounts, row.classes, row.amounts)
    amounts[np.bincount(row.classes, minlength=len(amounts)) < n_nodes] = 0
    amounts[n_nodes == 0] = _ANY
    # A row over all nodes of its classes needs no partition of the nodes.
    if is_inside.sum() > 1 and not masks[:, amounts[: masks.shape[1]] > 0][~is_inside].any():
        return DomainLimit(np.zeros(len(masks), np.int64), np.maximum(amounts, 0), [row.limit])
    return DomainLimit(np.where(is_inside, 0, -1), amounts, [row.limit])


def _merged(rows: Iterable[DomainLimit]) -> list[DomainLimit]:
    """Merge the limits on disjoint sets of nodes that agree on the amounts."""
    limits: list[DomainLimit] = []
    for row in rows:
        if len(limits) * (len(row.amounts) + len(row.domain)) > _MAX_ENTRIES:
            break
        for limit in limits[-_MERGED_LIMITS:]:
            conflicts = np.minimum(limit.amounts, row.amounts)[limit.amounts != row.amounts] != _ANY
            if not conflicts.any() and (limit.domain[row.domain == 0] < 0).all():
                np.maximum(limit.amounts, row.amounts, out=limit.amounts)
                limit.domain[row.domain == 0] = len(limit.free)
                limit.free.extend(row.free)
                break
        else:
            limits.append(row)
    return [limit._replace(amounts=np.maximum(limit.amounts, 0)) for limit in limits]


def _of_devices(problem: Problem) -> Iterator[DomainLimit]:
    """Yield a limit for each selected set of exclusive devices that connects some nodes into domains."""
    if (devices := problem.devices) is None:
        return
    for device_set, demand in device_demands(problem).by_devices.items():
        if device_set in device_demands(problem).local or any(devices.kinds[k].shared for _, k in device_set):
            continue
        nodes_of = defaultdict(list)
        for node, kind in sorted(device_set):
            nodes_of[kind].append(node)
        component = np.arange(problem.cluster.n_nodes)
        for linked in with_checkpoints(dict.fromkeys(map(tuple, nodes_of.values()))):
            component[np.isin(component, component[list(linked)])] = component[linked[0]]
        domain = np.unique(component, return_inverse=True)[1]
        free, amounts = [0] * (domain.max() + 1), Counter(demand)
        for kind, nodes in nodes_of.items():
            is_free, victim = releasing_victim(problem, devices.kinds[kind], nodes)
            free[domain[nodes[0]]] += is_free * len(devices.kinds[kind].devices)
            if victim is not None:
                amounts[len(problem.classes) + victim] += len(devices.kinds[kind].devices)
        n_classes = len(problem.classes) + len(problem.victims)
        yield DomainLimit(domain, np.array([amounts[k] for k in range(n_classes)]), free)
