"""Convert between plans and assignments of the array model, which give each pod a node (see `model`).

Decoding passes every binding through the framework's filters, since the model omits some rules. A class is
*pinned* if the search left its pods as they are in an earlier plan.

An *item* is a pod of the model: the pending pods come first, and then the victims. Its *cards* are its choice
of devices (`device_model.choices`).
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

import numpy as np

from ...framework.dra.index import claim_keys
from ...framework.state.moves import Bind, Deallocate, Leave, Mark
from ...outcomes.apply import unallocated_claims
from ..decoder.deferring import apply_with_retries
from ..device_model.choices import Choices
from ..device_model.occupancy import outranked_idle_claims
from .capacities import capacities_of
from .counters import Rule
from .model import OUT, Assignment

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.dra.allocation import Allocation
    from ...framework.state.moves import Move
    from ...outcomes.outcome import Outcome
    from ..decoder.deferring import Attempt
    from .model import ArrayModel


def assignment_of(model: ArrayModel, plan: Outcome) -> Assignment:
    """Return the assignment of a plan."""
    problem = model.problem
    node_of = problem.state.node_of.astype(np.int64)
    node_of[list(plan.placed)] = list(plan.placed.values())
    node_of[list(plan.victims)] = OUT
    nodes = node_of[model.pods]  # `State` also has -1, which is `OUT`, for a pod without a node
    cards = np.zeros_like(nodes)
    if model.devices.slots:
        choices = Choices(problem, model.devices)
        for item in model.items_of(list(model.devices.slots)):
            if (node := nodes.item(item)) != OUT:
                cls, pod = model.item_class.item(item), model.pods.item(item)
                cards[item] = choices.choice_of(cls, pod, node, plan.allocations)
    return Assignment(nodes, cards)


def decode(model: ArrayModel, assignment: Assignment, pinned: Bools, base: Outcome) -> Attempt:
    """Turn an assignment into steps, and apply them through the filters.

    All victims are evicted first. The pods of `pinned` classes are then bound as in the plan `base`, and the
    other pods last.
    """
    problem, cluster = model.problem, model.problem.cluster
    absent = np.bincount(model.item_class[assignment.nodes == OUT], minlength=len(model.class_size))
    evicted = absent[model.n_pod_classes :]  # the number of evictions in each victim class
    moves: list[Move] = []
    for victims in sorted((problem.victims[v] for v in np.flatnonzero(evicted)), key=lambda v: v.priority):
        for pod in victims.pods[: evicted[victims.index]]:
            moves += [Leave(pod)] if victims.terminating else [Mark(pod), Leave(pod)]
    pinned_pods = {
        pod for c in np.flatnonzero(pinned[: model.n_pod_classes]) for pod in problem.classes[c].pods
    }
    moves += [move for move in base.moves if isinstance(move, Deallocate) or move.pod in pinned_pods]
    claims = {key for pod in pinned_pods for key in unallocated_claims(cluster, problem.state, pod)}
    allocations: dict[str, Allocation] = {
        k: devices for k, devices in base.allocations.items() if k in claims
    }
    bindings = list(_bindings(model, assignment, pinned))
    allocations = with_chosen_devices(model, assignment, bindings, allocations)
    moves += [Bind(pod, node) for _, pod, node, _ in bindings]
    return apply_with_retries(cluster, [*_deallocations(model, allocations), *moves], allocations)


def _deallocations(model: ArrayModel, allocations: dict[str, Allocation]) -> list[Move]:
    """Free the outranked idle claims that hold a chosen device, or counters in its pool."""
    problem = model.problem
    if (devices := problem.devices) is None or not (idle := outranked_idle_claims(problem, devices)):
        return []
    chosen = {result.id for allocation in allocations.values() for result in allocation.results}
    pools = {(each.driver, each.pool) for each in chosen}
    chosen.update(
        d.id for d in devices.index.inventory.devices if d.counters and (d.id.driver, d.id.pool) in pools
    )
    return [
        Deallocate(number)
        for number, key in enumerate(claim_keys(problem.cluster))
        if key in idle and any(result.id in chosen for result in devices.claims.allocations[key].results)
    ]


def with_chosen_devices(
    model: ArrayModel,
    assignment: Assignment,
    bindings: Iterable[tuple[int, int, int, int]],
    allocations: dict[str, Allocation],
) -> dict[str, Allocation]:
    """Add the allocations of some (class, pod, node, cards) of an assignment to those of its other pods."""
    if not model.devices.slots:
        return allocations
    n_present = np.bincount(model.item_class[assignment.nodes != OUT], minlength=len(model.class_size))
    choices = Choices(model.problem, model.devices)
    return allocations | choices.allocations(bindings, n_present[model.n_pod_classes :], allocations.values())


def _bindings(
    model: ArrayModel, assignment: Assignment, pinned: Bools
) -> Iterator[tuple[int, int, int, int]]:
    """Yield the class, pod, node and cards of each binding, taking the pods of a class in queue order.

    The allocator chooses the devices of claims that the model omits, and could take those of another pod. So
    their pods come last.
    """
    problem, classes = model.problem, model.item_class
    items = np.flatnonzero((assignment.nodes != OUT) & (classes < model.n_pod_classes) & ~pinned[classes])
    is_last = np.zeros(model.n_pod_classes, dtype=np.bool_)
    if model.devices.slots:
        is_last[list(capacities_of(problem).uncounted - model.devices.complete)] = True
    else:  # the numbers of devices allow for the smallest alternative
        is_last[:] = [has_alternatives(problem, cls.pod) for cls in problem.classes]
    priority = np.array([cls.priority for cls in problem.classes], dtype=np.int64)
    classes, nodes = classes[items], assignment.nodes[items]
    ranks = round_robin_ranks(model, assignment.nodes)[items]
    # The last key is the most significant.
    order = np.lexsort((nodes, classes, ranks, -priority[classes], is_last[classes]))
    queues = [iter(cls.pods) for cls in problem.classes]
    for cls, node, cards in np.column_stack((classes, nodes, assignment.cards[items]))[order].tolist():
        yield cls, next(queues[cls]), node, cards


def round_robin_ranks(model: ArrayModel, nodes: Ints) -> Ints:
    """Rank the items so that pods with a spread constraint are bound round-robin over their domains.

    A pod's rank is its position among the matching pods of its domain, after those that already run there,
    summed over its constraints. Binding by rank keeps the domains level at every step.
    """
    ranks, node_of = [0] * len(nodes), nodes.tolist()
    first_victim = int(model.first_item[model.n_pod_classes])
    for counter in model.counters:
        if counter.late or (counter.rule is Rule.SPREAD and not counter.soft):
            domain_of = model.keys.domains[counter.key].item
            classes = sorted(counter.matching, key=counter.late.__contains__)
            items = [item for item in model.items_of(classes) if node_of[item] != OUT]
            victim_nodes = [node_of[item] for item in items if item >= first_victim]
            counts = Counter(map(domain_of, counter.nodes_of_fixed_pods.tolist() + victim_nodes))
            for item in items:
                if item < first_victim:
                    counts[domain := domain_of(node_of[item])] += 1
                    ranks[item] += counts[domain]
    return np.array(ranks, dtype=np.int64)


def has_alternatives(problem: Problem, pod: int) -> bool:
    """Whether a pod has a device request with several alternatives."""
    if (devices := problem.devices) is None:
        return False
    specs = map(devices.spec, devices.private_claims.get(pod, ()))
    return any(len(request.alternatives) > 1 for spec in specs for request in spec.requests)
