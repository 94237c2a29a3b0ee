"""The rows of the node relaxation that hold in topology domains: spread, affinity and the domains of gangs.

A pod that has a constraint in its spec is its *carrier*, and a pod that the constraint selects is *matching*.
A *ceiling* limits the matching pods in each domain that receives a carrier (`rules`). A *fixed* pod runs in
every plan. A *key* is a numbered partition of the nodes into domains.

With the `RowBuilder`, `label` names the rows that follow, for certificates. `add_rows` adds one row for each
domain of a key, and returns the first. `add_variable` takes a term for each single row that the variable is
in; its key is `CLUSTER_KEY`, since the row does not depend on a node.

A constraint that gets no rows here is dropped, which keeps every bound valid. Among those are the domains of
trees of groups, and affinity by node among more than two pending classes.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ...runtime.checkpoints import with_checkpoints
from ..arrays.counters import CLUSTER_KEY
from .rules import affinities, count_pods, running_by_domain

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...framework.definitions.arrays import Ints
    from ..arrays.gangs import Gang
    from .row_builder import RowBuilder, Term
    from .rules import Ceiling

# A ceiling or an affinity with at most this many domains gets rows for each domain.
_MAX_DOMAINS: Final = 32
# Gangs, and spread constraints with more domains than that, get rows only within this limit on rows.
_MAX_ROWS: Final = 150_000
# The rows of a spread constraint in each domain: `ceiling`, `skew` and `minimum`.
_SPREAD_ROWS: Final = 3
# The most pods of a class that pricing bundles with their supporter, the pending pod that their affinity
# needs. Each number of them up to the class's size is one knapsack item.
_MAX_BUNDLE: Final = 16


class _CeilingRows:
    """The rows of one ceiling. They limit the new pods that both carry and match it.

    The ceiling's `limit` assumes that the minimum of a spread constraint rises from `low` by all of the
    possible `rise`. A variable `risen` in [0, 1] is the part of that rise which happens. In each domain:

        ceiling:  new <= limit - fixed
        skew:     new - evicted <= (1 - risen) · slots at the lowest minimum + risen · slots at the highest
        minimum:  running + placed matching pods >= low + risen · rise

    The *slots* of a domain are the new pods that it takes without an eviction. For example, take maxSkew 1,
    two empty zones, and pods enough to raise the minimum from 0 to 3. Then `limit` is 4, and a zone has 1
    slot at the lowest minimum and 4 at the highest.
    """

    def __init__(self, builder: RowBuilder, ceiling: Ceiling) -> None:
        model, counter, minimum = builder.model, ceiling.counter, ceiling.minimum
        self._builder, self._counter, self._minimum = builder, counter, minimum
        self._carriers = sorted(set(counter.carriers).intersection(counter.matching))
        self._victims = [k for k in counter.matching if k >= model.n_pod_classes]  # they follow the pods
        self._n_pods = count_pods(model, self._carriers)
        self._rise = 0 if minimum is None else minimum.high - minimum.low

    def add(self) -> None:
        """Add rows by domain if there are few enough, and else one row for their total."""
        builder, model, counter = self._builder, self._builder.model, self._counter
        key, carriers, victims = counter.key, self._carriers, self._victims
        is_per_node = model.keys.is_per_node(key)
        if not carriers:
            return
        fixed, running = running_by_domain(model, counter, victims)
        slots_without_victims = np.maximum(counter.limit - fixed, 0)
        n_domains = model.keys.sizes[key]
        is_worth_many_rows = self._rise > 0 and len(builder.limits) + _SPREAD_ROWS * n_domains <= _MAX_ROWS
        if n_domains > _MAX_DOMAINS and not is_worth_many_rows:
            if self._stays_within_domains() and not is_per_node:
                builder.label("total", counter)
                builder.add_row(int(slots_without_victims.sum()), (carriers, 1))
            return
        if self._n_pods + running.max(initial=0) <= counter.limit - self._rise:
            return  # no domain can reach the limit
        if victims or self._rise:  # otherwise the `skew` rows are the same
            builder.label("ceiling", counter, key)
            builder.add_rows(slots_without_victims.tolist(), key, (carriers, 1))
        builder.label("skew", counter, key)
        skew_row = builder.add_rows(self._slots(running, 0).tolist(), key, (carriers, 1), (victims, -1))
        if self._rise:
            self._add_rising_minimum(running, skew_row)

    def _stays_within_domains(self) -> bool:
        """Whether no carrier may use a node that is in no domain, so that the domains' total limits them."""
        outside = self._builder.model.keys.domains[self._counter.key] < 0
        return not any((self._builder.masks[c] & outside).any() for c in self._carriers)

    def _slots(self, running: Ints, steps: int) -> Ints:
        """Return the slots of each domain once the minimum has risen by some steps."""
        return np.maximum(self._counter.limit - self._rise + steps - running, 0)

    def _add_rising_minimum(self, running: Ints, skew_row: int) -> None:
        """Add the variable `risen`, the `minimum` rows, and the cut of `_last_step_line`."""
        builder, counter, minimum, rise = self._builder, self._counter, self._minimum, self._rise
        assert minimum is not None
        builder.label("minimum", counter, counter.key)
        above_low = (minimum.running - minimum.low).tolist()
        minimum_row = builder.add_rows(above_low, counter.key, (minimum.raising_classes, -1))
        gained_slots = (self._slots(running, rise) - self._slots(running, 0)).tolist()
        terms = [(skew_row + d, CLUSTER_KEY, -gain) for d, gain in enumerate(gained_slots) if gain]
        terms += [(minimum_row + d, CLUSTER_KEY, rise) for d in range(len(running))]
        risen = builder.add_variable(1, terms)
        builder.denominators[risen] = rise  # the minimum rises in whole steps
        total_slots = [int(self._slots(running, steps).sum()) for steps in range(rise + 1)]
        line = _last_step_line(total_slots, self._n_pods)
        if line is not None and self._stays_within_domains():
            intercept, slope = line
            builder.label("lastStep", counter)
            builder.add_row(intercept, (self._carriers, 1), (self._victims, -1), ([risen], -slope * rise))


def _last_step_line(slots: Sequence[int], n_pods: int) -> tuple[int, int] | None:
    """Return (a, b) with `min(n_pods, slots[r]) <= a + b * r` for every rise r of a spread's minimum.

    `slots[r]` is the number of new pods that all domains together take once the minimum has risen by r.

    The minimum rises in whole steps, and the last step admits only the pods that are left. Without this cut,
    a small rise in every domain would admit them. The line reaches `n_pods` at the first rise that admits
    all pods, and only grows after it. Return None if no rise, or every rise, admits them all.
    """
    insufficient = [rise for rise, total in enumerate(slots) if total < n_pods]
    if not insufficient or len(insufficient) == len(slots):
        return None
    slope = n_pods - slots[insufficient[-1]]
    return max(slots[rise] - slope * rise for rise in insufficient), slope


def add_ceiling_rows(builder: RowBuilder) -> None:
    """Add the rows of topology spread, and of anti-affinity over several nodes."""
    for ceiling in with_checkpoints(builder.ceilings):
        # Pricing enforces a constant limit on one node.
        if ceiling.minimum is not None or not builder.model.keys.is_per_node(ceiling.counter.key):
            _CeilingRows(builder, ceiling).add()


def add_affinity_rows(builder: RowBuilder) -> None:
    """Require a pending match in each domain that receives a carrier and has no running match.

    If the domains are nodes and only two classes take part, pricing enforces that: it bundles the carriers
    with a matching pod, their *supporter*. Otherwise, if there are few domains, each gets the row
    `placed carriers <= all carriers · placed matches`.
    """
    model = builder.model
    bundled: set[int] = set()  # the classes that have or are a supporter
    for counter, matching, has_running_match in affinities(model):
        classes = {*counter.carriers, *matching}
        n_carriers = count_pods(model, counter.carriers)
        # Carriers never match here, so two classes are one of each.
        is_pair = len(classes) == 2 and n_carriers <= _MAX_BUNDLE and classes.isdisjoint(bundled)
        if model.keys.is_per_node(counter.key) and is_pair:
            builder.supporters[counter.carriers[0]] = (
                matching[0],
                builder.mask_table.index_of(has_running_match),
            )
            bundled |= classes
        elif model.keys.sizes[counter.key] <= _MAX_DOMAINS:
            key = model.keys.number(np.where(has_running_match, -1, model.keys.domains[counter.key]))
            builder.label("affinity", counter.carriers[0], key)
            builder.add_rows([0] * model.keys.sizes[key], key, (counter.carriers, 1), (matching, -n_carriers))
        else:
            builder.omitted_classes |= classes
            continue
        # A class's row in `program` says only `placed + absent >= size`, so the LP could invent matching
        # pods. This row forbids that. It also keeps the class from being merged with another.
        for cls in matching:
            builder.label("size", cls)
            builder.add_row(int(model.class_size[cls]), ([cls], 1))


def _max_pods_by_node(builder: RowBuilder, cls: int) -> Ints:
    model = builder.model
    limits = np.minimum(model.problem.classes[cls].limit, model.class_size[cls])
    return np.asarray(limits * builder.masks[cls], dtype=np.int64)


def _equivalent_gangs(builder: RowBuilder) -> list[list[Gang]]:
    """Group the equivalent gangs that choose a domain. One with more pods than its quorum stays alone."""
    model = builder.model
    groups = defaultdict(list)
    for number, gang in with_checkpoints(enumerate(model.gangs.gangs)):
        if gang.key != CLUSTER_KEY and gang.quorum > 1 and not gang.is_tree:
            classes = gang.leaves[0].classes
            members = [
                (builder.signature(c), model.class_size[c], _max_pods_by_node(builder, c).tobytes())
                for c in classes
            ]
            needs_all_pods = gang.quorum == model.class_size[classes].sum()
            groups[gang.key, *members, None if needs_all_pods else number].append(gang)
    return list(groups.values())


def add_gang_domain_rows(builder: RowBuilder) -> None:
    """Add rows so that a gang starts in at most one domain, with its quorum, and has no pod elsewhere."""
    groups = _equivalent_gangs(builder)
    if not groups:
        return
    keys, n_roles = builder.model.keys, [len(gangs[0].leaves[0].classes) for gangs in groups]
    pool_of_node = builder.node_types({gangs[0].key for gangs in groups})
    pool_key = keys.number(pool_of_node) if sum(n_roles) * (pool_of_node.max() + 1) <= _MAX_ROWS else None
    n_rows = sum((n + 1) * keys.sizes[gangs[0].key] for n, gangs in zip(n_roles, groups, strict=True))
    if pool_key is not None or n_rows <= _MAX_ROWS:
        for gangs in with_checkpoints(groups):
            _add_equivalent_gangs(builder, gangs, pool_key)


def _add_equivalent_gangs(builder: RowBuilder, gangs: Sequence[Gang], pool_key: int | None) -> None:
    """Add the rows of some equivalent gangs. A variable `started[d]` counts those that start in domain d.

    A *role* is the corresponding class of each of the gangs, and a *pool* is a set of interchangeable nodes.

                        Σ_d started[d] <= the number of gangs
        quorum:         members in d >= quorum · started[d]
        members:        pods of a role in d <= the role's size · started[d]
        membersOnNode:  pods of a role on a pool of d <= what the pool holds of one gang · started[d]

    The last rows keep a fraction of a gang from taking only the best nodes of its domain. They are by far
    the most, and are omitted without a `pool_key`.
    """
    model, gang = builder.model, gangs[0]
    roles = list(zip(*(each.leaves[0].classes for each in gangs), strict=True))
    classes = [c for role in roles for c in role]
    domain_of_node = model.keys.domains[gang.key]
    feasible_nodes = np.logical_or.reduce([builder.masks[role[0]] for role in roles])
    zeros = [0] * model.keys.sizes[gang.key]
    builder.label("starts")
    total_row = builder.add_row(len(gangs))
    builder.label("quorum", roles[0], gang.key)
    quorum_row = builder.add_rows(zeros, gang.key, (classes, -1))
    started_terms: dict[int, list[Term]] = {
        d: [(total_row, CLUSTER_KEY, 1), (quorum_row + d, CLUSTER_KEY, gang.quorum)]
        for d in np.unique(domain_of_node[feasible_nodes]).tolist()
    }
    for role in roles:
        builder.label("members", role, gang.key)
        members_row = builder.add_rows(zeros, gang.key, (role, 1))
        for d, terms in started_terms.items():
            terms.append((members_row + d, CLUSTER_KEY, -int(model.class_size[role[0]])))
        if pool_key is not None:
            builder.label("membersOnNode", role, pool_key)
            pool_row = builder.add_rows([0] * model.keys.sizes[pool_key], pool_key, (role, 1))
            max_pods = np.bincount(model.keys.domains[pool_key], _max_pods_by_node(builder, role[0]))
            _, node_of_pool = np.unique(model.keys.domains[pool_key], return_index=True)
            for pool in np.flatnonzero(max_pods).tolist():
                d = domain_of_node[node_of_pool[pool]]
                started_terms[d].append((pool_row + pool, CLUSTER_KEY, -int(max_pods[pool])))
        if len(gangs) > 1:  # their pods are counted together, and must be divided among the gangs again
            builder.gang_keys.update(dict.fromkeys(role, gang.key))
    for terms in started_terms.values():
        builder.add_variable(len(gangs), terms)
