"""Derive necessary conditions from topology constraints and gangs, in the forms that the relaxation uses.

The array model describes a constraint between pods as a *counter* of the *matching* pods in each topology
domain. A *carrier* is a pod that has the constraint in its spec, and a *fixed* pod runs in every plan.

Spread, anti-affinity and host ports become a *ceiling*: a limit on the matching pods in each domain that
receives a carrier. Within one node, pricing enforces it exactly. Across nodes it becomes rows of `program`.
A node outside all domains has the domain -1, so arrays by domain get an extra last entry for it.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...models.checkpoints import with_checkpoints
from ..arrays.counters import DomainCounter, Rule

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ..arrays.model import ArrayModel


@dataclass(frozen=True)
class Minimum:
    """The minimum of a spread constraint: `low` if nothing is placed, and at most `high`.

    `running` counts the matching pods of each domain, victims included. `raising_classes` lists the pod
    classes that match.
    """

    low: int
    high: int
    running: Ints
    raising_classes: Sequence[int]


@dataclass(frozen=True)
class Ceiling:
    """A counter with the rule CEILING. For topology spread, its limit assumes the highest minimum."""

    counter: DomainCounter
    minimum: Minimum | None = None


class Affinity(NamedTuple):
    """An affinity counter, the pending classes that match it, and the nodes that need none of those."""

    counter: DomainCounter
    matching: list[int]
    supported: Bools


def by_domain(model: ArrayModel, key: int, nodes: Ints, amounts: Ints | None = None) -> Ints:
    """Sum amounts on some nodes over the domains of a key."""
    domains = model.keys.domains[key][nodes]
    weights = None if amounts is None else amounts[domains >= 0]
    return np.bincount(domains[domains >= 0], weights, model.keys.sizes[key]).astype(np.int64)


def ceilings(model: ArrayModel) -> Iterator[Ceiling]:
    """Yield the ceilings that every admissible plan respects."""
    for counter in with_checkpoints(model.counters):
        if counter.necessary and counter.spread:
            yield _spread_ceiling(model, counter)
        elif counter.necessary and counter.rule is Rule.CEILING:
            yield Ceiling(counter)


def _spread_ceiling(model: ArrayModel, counter: DomainCounter) -> Ceiling:
    """Relax spread as `encoders.topology_spread` does.

    Matching pods without the constraint may be bound last, and victims may leave late. Both raise the
    minimum, but do not count against the limit.
    """
    pending = [k for k in counter.matching if k < model.n_pod_classes]
    victims = [k for k in counter.matching if k >= model.n_pod_classes]
    counted = sorted(set(pending).intersection(counter.carriers))
    relaxed = replace(counter, rule=Rule.CEILING, matching=[*counted, *victims])
    if counter.rule is Rule.CEILING:
        return Ceiling(relaxed)
    running = by_domain(model, counter.key, counter.nodes_of_fixed_pods)
    running += by_domain(model, counter.key, model.victim_node[victims], model.class_size[victims])
    reachable = np.zeros_like(running)
    for k in pending:
        reachable += model.class_size[k] * (
            by_domain(model, counter.key, np.flatnonzero(_mask(model, k))) > 0
        )
    # A carrier that matches sees the minimum without itself.
    pods = int(model.class_size[pending].sum())
    if len(counted) == len(counter.carriers):
        pods = max(pods - 1, 0)
    # For each k, the minimum is at most the mean of the k lowest domains with all these pods in them.
    level = ((np.cumsum(np.sort(running)) + pods) // np.arange(1, len(running) + 1)).min()
    high = int(min(level, (running + reachable).min()))
    return Ceiling(
        replace(relaxed, limit=counter.limit + high), Minimum(int(running.min()), high, running, pending)
    )


def affinities(model: ArrayModel) -> Iterator[Affinity]:
    """Yield the affinities that pending pods can satisfy. A victim satisfies one too: it may leave last."""
    for counter in with_checkpoints(model.counters):
        if counter.rule is Rule.AFFINITY and counter.necessary:
            victims = [k for k in counter.matching if k >= model.n_pod_classes]
            running = (
                by_domain(
                    model, counter.key, np.append(counter.nodes_of_fixed_pods, model.victim_node[victims])
                )
                > 0
            )
            matching = [k for k in counter.matching if k < model.n_pod_classes]
            if matching and not running.all():
                yield Affinity(counter, matching, np.append(running, True)[model.keys.domains[counter.key]])


def _mask(model: ArrayModel, cls: int) -> Bools:
    return model.node_masks[int(model.mask_of_class[cls])]


def possible_nodes(model: ArrayModel, limits: Sequence[Ceiling]) -> list[Bools]:
    """Return each pod class's feasible nodes, without the domains in which no plan can place it.

    Those are full of fixed pods, cannot satisfy its affinity, or cannot hold its gang.
    """
    masks = [_mask(model, c) for c in range(model.n_pod_classes)]

    def keep(cls: int, key: int, domains: Bools) -> None:
        if not domains.all():
            masks[cls] = masks[cls] & np.append(domains, True)[model.keys.domains[key]]

    for counter in (ceiling.counter for ceiling in limits):
        if len(counter.nodes_of_fixed_pods) and not model.keys.is_per_node(counter.key):
            fixed = by_domain(model, counter.key, counter.nodes_of_fixed_pods)
            matching = set(counter.matching)
            for cls in counter.carriers:
                with_new_pod = fixed + 1 if cls in matching else fixed
                keep(cls, counter.key, with_new_pod <= counter.limit)
    for counter in with_checkpoints(model.counters):
        if counter.rule is Rule.AFFINITY and counter.necessary:
            nodes = [
                np.flatnonzero(masks[k]) if k < model.n_pod_classes else model.victim_node[[k]]
                for k in counter.matching
            ]
            supported = (
                by_domain(model, counter.key, np.concatenate((counter.nodes_of_fixed_pods, *nodes))) > 0
            )
            for cls in counter.carriers:
                keep(cls, counter.key, supported)
    _restrict_gangs(model, masks)
    return masks


def _restrict_gangs(model: ArrayModel, masks: list[Bools]) -> None:
    """Remove the domains that cannot hold a pod group's quorum, and all nodes of a blocked group."""
    classes = model.problem.classes
    for gang in with_checkpoints(model.gangs.gangs):
        members = [c for leaf in gang.leaves for c in leaf.classes if c < model.n_pod_classes]
        if gang.is_tree or not members:
            continue
        slots = np.zeros(model.keys.sizes[gang.key], dtype=np.int64)
        for c in members:
            nodes = np.flatnonzero(masks[c])
            slots += np.minimum(
                by_domain(model, gang.key, nodes, classes[c].limit[nodes]), model.class_size[c]
            )
        usable = np.append((slots >= gang.quorum) & (not gang.blocked), False)[model.keys.domains[gang.key]]
        for c in members:
            masks[c] = masks[c] & usable
