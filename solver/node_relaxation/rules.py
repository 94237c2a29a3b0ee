"""Derive necessary conditions from topology constraints and gangs, in the forms that the relaxation uses.

The array model describes a constraint between pods as a *counter* of the *matching* pods in each topology
domain. A *carrier* is a pod that has the constraint in its spec, and a *fixed* pod runs in every plan.

Spread, anti-affinity and host ports become a *ceiling*: a limit on the matching pods in each domain that
receives a carrier. For spread, that limit is maxSkew plus the *minimum*, the lowest count of any domain.
If the domains are single nodes, the knapsack that prices a node enforces the ceiling exactly. A ceiling
across nodes becomes rows (`topology_rows`).

The array model numbers the classes of pending pods first, and then those of victims.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import accumulate
from typing import TYPE_CHECKING, NamedTuple

import numpy as np

from ...models.lazy_dataclass import dataclass
from ...runtime.checkpoints import with_checkpoints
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
    """An affinity counter, its matching pending classes, and the nodes whose domain has a running match."""

    counter: DomainCounter
    matching: list[int]
    has_running_match: Bools


def by_domain(model: ArrayModel, key: int, nodes: Ints, amounts: Ints | None = None) -> Ints:
    """Sum amounts on some nodes over the domains of a key."""
    sums = np.bincount(model.keys.domains[key][nodes] + 1, amounts, model.keys.sizes[key] + 1)
    return sums[1:].astype(np.int64, copy=False)  # the first is that of the nodes in no domain


def running_by_domain(model: ArrayModel, counter: DomainCounter, victims: list[int]) -> tuple[Ints, Ints]:
    """Count a counter's fixed pods in each domain, and those together with some classes of victims."""
    fixed = by_domain(model, counter.key, counter.nodes_of_fixed_pods)
    if not victims:
        return fixed, fixed
    classes = np.array(victims)
    return fixed, fixed + by_domain(model, counter.key, model.victim_node[classes], model.class_size[classes])


def count_pods(model: ArrayModel, classes: Sequence[int]) -> int:
    """Return the pods of some classes."""
    return sum(map(model.class_size.item, classes))


def ceilings(model: ArrayModel) -> Iterator[Ceiling]:
    """Yield the ceilings that every admissible plan respects."""
    for counter in with_checkpoints(model.counters):
        if counter.necessary and counter.spread:  # whatever its `rule`
            yield _spread_ceiling(model, counter)
        elif counter.necessary and counter.rule is Rule.CEILING:
            yield Ceiling(counter)


def _split_classes(model: ArrayModel, classes: Sequence[int]) -> tuple[list[int], list[int]]:
    """Return the pending classes, and the victim classes, among some classes."""
    return [k for k in classes if k < model.n_pod_classes], [k for k in classes if k >= model.n_pod_classes]


def _to_nodes(model: ArrayModel, key: int, domains: Bools, *, outside: bool) -> Bools:
    """Turn a mask of domains into one of nodes. A node in no domain, numbered -1, gets `outside`."""
    return np.asarray(np.append(domains, outside)[model.keys.domains[key]])


def _mask(model: ArrayModel, cls: int) -> Bools:
    return model.node_masks[int(model.mask_of_class[cls])]


def _spread_ceiling(model: ArrayModel, counter: DomainCounter) -> Ceiling:
    """Relax spread as `encoders.topology_spread` does.

    Matching pods without the constraint may be bound last, and victims may leave late. Both raise the
    minimum, but do not count against the limit.
    """
    pending, victims = _split_classes(model, counter.matching)
    matching_carriers = sorted(set(pending).intersection(counter.carriers))
    relaxed = replace(counter, rule=Rule.CEILING, matching=[*matching_carriers, *victims])
    if counter.rule is Rule.CEILING:  # the minimum is always 0, because of minDomains or too few pods
        return Ceiling(relaxed)
    _, running = running_by_domain(model, counter, victims)
    n_raising_pods = count_pods(model, pending)
    if len(matching_carriers) == len(counter.carriers):
        # The filter reads the minimum before it adds the pod, so the last carrier does not raise its own.
        n_raising_pods = max(n_raising_pods - 1, 0)
    counts = running.tolist()
    high = _highest_minimum(model, counter.key, counts, pending, n_raising_pods)
    high = high if counter.highest_minimum is None else min(high, counter.highest_minimum)
    minimum = Minimum(low=min(counts), high=high, running=running, raising_classes=pending)
    return Ceiling(replace(relaxed, limit=counter.limit + high), minimum)


def _highest_minimum(
    model: ArrayModel, key: int, running: list[int], classes: Sequence[int], n_pods: int
) -> int:
    """Bound the lowest count of any domain, once `n_pods` pods of some classes have joined the `running`."""
    # For each n, the minimum is at most the mean of the n lowest domains with all the pods in them.
    lowest_mean = min((total + n_pods) // n for n, total in enumerate(accumulate(sorted(running)), 1))
    # No domain gets more than all pods that may use it.
    max_counts = np.array(running)
    for k in classes:
        if max_counts.item(max_counts.argmin()) >= lowest_mean:
            return lowest_mean
        max_counts += _usable_domains(model, key, k) * model.class_size.item(k)
    return min(lowest_mean, int(max_counts.min()))


def _usable_domains(model: ArrayModel, key: int, cls: int) -> Bools:
    """Return the domains in which a class has a feasible node."""
    mask = _mask(model, cls)
    return model.problem.memo(  # the entry holds both arrays, so that their ids stay unique
        ("usable domains", id(domains := model.keys.domains[key]), id(mask)),
        lambda: (by_domain(model, key, np.flatnonzero(mask)) > 0, domains, mask),
    )[0]


def affinities(model: ArrayModel) -> Iterator[Affinity]:
    """Yield the affinities that pending pods can satisfy. A victim satisfies one too: it may leave last."""
    for counter in with_checkpoints(model.counters):
        if counter.rule is Rule.AFFINITY and counter.necessary:
            matching, victims = _split_classes(model, counter.matching)
            running_nodes = np.append(counter.nodes_of_fixed_pods, model.victim_node[victims])
            has_match = by_domain(model, counter.key, running_nodes) > 0
            if matching and not has_match.all():
                # Nodes outside all domains need no row, since the carriers' masks exclude them.
                yield Affinity(counter, matching, _to_nodes(model, counter.key, has_match, outside=True))


def classes_with_omitted_rules(model: ArrayModel) -> set[int]:
    """Return the classes under a hard rule that local search has, and the relaxation lacks."""
    counters = (each for each in model.counters if not (each.necessary or each.soft or each.spread))
    return {k for each in counters for k in (*each.carriers, *each.matching)}


def possible_nodes(model: ArrayModel, limits: Sequence[Ceiling]) -> list[Bools]:
    """Return each pod class's feasible nodes, without the domains in which no plan can place it.

    Those are full of fixed pods, cannot satisfy its affinity, or cannot hold its gang.
    """
    masks = [_mask(model, c) for c in range(model.n_pod_classes)]

    def restrict(cls: int, key: int, domains: Bools) -> None:
        """Remove a class's nodes in other domains. A counter says nothing about nodes in no domain."""
        if not domains.all():
            masks[cls] = masks[cls] & _to_nodes(model, key, domains, outside=True)

    for counter in (ceiling.counter for ceiling in limits):
        # The knapsacks handle the ceilings of single nodes.
        if len(counter.nodes_of_fixed_pods) and not model.keys.is_per_node(counter.key):
            fixed = by_domain(model, counter.key, counter.nodes_of_fixed_pods)
            if fixed.max(initial=0) < counter.limit:
                continue  # no domain is full
            matching = set(counter.matching)
            for cls in counter.carriers:
                with_new_pod = fixed + 1 if cls in matching else fixed
                restrict(cls, counter.key, with_new_pod <= counter.limit)
    for counter in with_checkpoints(model.counters):
        if counter.rule is Rule.AFFINITY and counter.necessary:
            pending, victims = _split_classes(model, counter.matching)
            nodes = [counter.nodes_of_fixed_pods, model.victim_node[victims]]
            nodes += [np.flatnonzero(masks[k]) for k in pending]
            may_have_match = by_domain(model, counter.key, np.concatenate(nodes)) > 0
            for cls in counter.carriers:
                restrict(cls, counter.key, may_have_match)
    _restrict_gangs(model, masks)
    return masks


def _restrict_gangs(model: ArrayModel, masks: list[Bools]) -> None:
    """Remove the domains that cannot hold a pod group's quorum, and all nodes of a blocked group.

    A gang without a topology constraint has one domain, the cluster. Trees of groups are skipped: the array
    model asks for all their pods, which is more than the scheduler requires.
    """
    classes = model.problem.classes
    for gang in with_checkpoints(model.gangs.gangs):
        members, _ = _split_classes(model, [c for leaf in gang.leaves for c in leaf.classes])
        if gang.is_tree or not members:
            continue
        max_members = np.zeros(model.keys.sizes[gang.key], dtype=np.int64)
        for c in members:
            nodes = np.flatnonzero(masks[c])
            slots = by_domain(model, gang.key, nodes, classes[c].limit[nodes])
            max_members += np.minimum(slots, model.class_size[c])
        can_start = (max_members >= gang.quorum) & (not gang.blocked)
        usable = _to_nodes(model, gang.key, can_start, outside=False)  # members need the topology label
        for c in members:
            masks[c] = masks[c] & usable
