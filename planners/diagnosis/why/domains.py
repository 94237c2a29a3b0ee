"""Domains in which a group could start: an upper bound on the members that fit, and the number needed.

Capacity is counted by resource, node by node, from the most that can ever be free, so it is never
underestimated. A domain with enough capacity may still fail on constraints between pods; one without enough
always fails.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as np

from ....framework.dra.extended import requested
from ....framework.index.shortfalls import amount
from .counting import rejected, staying

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from ....framework.definitions.arrays import Ints
    from ....framework.rules.groups import Group
    from .counting import Staying
    from .reasons import Reason, Subject

ANYWHERE = "(the whole cluster)"

MARKS = ("taint", "unschedulable", "nodeSelector", "nodeAffinity", "volumeReach")
"""Kinds of reasons that exclude a node for the whole group, if they hold for all members."""


def domain_counts(subject: Subject, core: Sequence[Reason]) -> list[dict[str, Any]]:
    """Return a row for each domain of each required key of a gang, the one that misses least first.

    Returns
    -------
    list of dict
        `key`, `domain`, `needed` (minCount), `running` (members there), `room` (the most pending members that
        fit; none if members stay elsewhere), `short` (the shortfall, with at least one new member required; 0
        if counting shows none), `limitedBy` (the most limiting resource, or null).
    """
    group = subject.group
    if group is None or group.min_count is None or not subject.whole:
        return []
    stays = staying(subject, core)
    rows = [
        {**row, "short": max(0, max(1, row["needed"] - row["running"]) - row["room"])}
        for row in _rows(subject, group, core, stays)
    ]
    return sorted(rows, key=lambda row: (row["key"], row["short"], row["domain"]))


def counting_proof_of_group(subject: Subject, core: Sequence[Reason]) -> dict[str, Any] | None:
    """Return a JSON proof that a gang fits in no domain of some required key, or None."""
    rows = domain_counts(subject, core)
    kinds = {reason.kind for reason in core}
    if "minCount" not in kinds and not (group_runs(subject) and "topology" in kinds):
        return None
    for key in dict.fromkeys(row["key"] for row in rows):
        mine = [row for row in rows if row["key"] == key]
        if all(row["short"] for row in mine):
            return {"kind": "countingByDomain", "domains": mine}
    return None


def covering_of_group(subject: Subject, reasons: Sequence[Reason]) -> list[Reason] | None:
    """Return a minimal set of reasons under which counting excludes every domain for a gang, or None.

    They are given up in the order of the list, as a core is.
    """
    if counting_proof_of_group(subject, reasons) is None:
        return None
    kept = list(reasons)
    for reason in reasons:
        less = [item for item in kept if item is not reason]
        if counting_proof_of_group(subject, less) is not None:
            kept = less
    return kept


def group_runs(subject: Subject) -> bool:
    """Whether members of the group already run, so that counting for one new member is enough."""
    return subject.group is not None and bool(subject.group.running)


def _rows(
    subject: Subject, group: Group, core: Collection[Reason], stays: Staying
) -> Iterator[dict[str, Any]]:
    cluster = subject.cluster
    capacity, tightest = _member_capacity(subject, core, stays)
    running = np.array([cluster.pods[i].initial_node for i in group.running], dtype=np.int64)
    most = len(subject.pods)  # gated members too: a gate is a rule of its own, not a lack of capacity
    held = {
        reason.facts["key"] for reason in core if reason.kind == "topology" and group.key in reason.object
    }
    keys = [key for key in group.topology_keys if key in held]
    for key in keys or [""]:
        ids = cluster.domains(key).ids if key else np.zeros(cluster.n_nodes, dtype=np.int32)
        names = cluster.domains(key).values if key else (ANYWHERE,)
        for d, name in enumerate(names):
            inside = ids == d
            elsewhere = any(
                not inside[cluster.pods[i].initial_node] for i in group.running if i in stays.pods
            )
            yield {
                "key": key,
                "domain": name,
                "needed": group.min_count,
                "running": int(np.count_nonzero(inside[running])) if len(running) else 0,
                "room": 0 if elsewhere else int(min(most, capacity[inside].sum())),
                "limitedBy": _limit(cluster.resources, tightest, inside, most),
            }


def _member_capacity(subject: Subject, core: Collection[Reason], stays: Staying) -> tuple[Ints, list[Ints]]:
    """Return an upper bound on the members that fit on each node, int64[N], and one for each resource."""
    cluster = subject.cluster
    wanted = {
        (reason.facts["resource"], reason.facts["wanted"]) for reason in core if reason.kind == "request"
    }
    served = {name for i in subject.pods for name in requested(cluster, i)}
    most = len(subject.pods)
    capacity = np.full(cluster.n_nodes, most, dtype=np.int64)
    by_resource: list[Ints] = []
    for r, name in enumerate(cluster.resources):
        # A pod whose request is not in the core requests nothing here.
        asked = [info.request[r] for info in subject.infos]
        least = min(number if (name, amount(name, number)) in wanted else 0 for number in asked)
        alone = np.full(cluster.n_nodes, most, dtype=np.int64)
        if name not in served and least > 0:
            free = np.maximum(cluster.allocatable[r] - stays.used[r], 0)
            alone = np.minimum(free // least, most).astype(np.int64)
        by_resource.append(alone)
        capacity = np.minimum(capacity, alone)
    if any(reason.kind == "slot" for reason in core):
        capacity = np.minimum(capacity, np.maximum(cluster.allowed_pods - stays.count, 0))
    for reason in core:
        # A mark keeps all members out only where all members are of one kind.
        if reason.kind in MARKS and len(subject.kinds) == 1:
            mask = rejected(subject, reason, stays)
            if mask is not None:
                capacity = np.where(mask, 0, capacity)
    return capacity, by_resource


def _limit(resources: Sequence[str], by_resource: Sequence[Ints], inside: Any, most: int) -> str | None:
    """Return the resource that most limits the members in a domain; None if none limits them."""
    sums = [(int(alone[inside].sum()), r) for r, alone in enumerate(by_resource)]
    fewest, r = min(sums, default=(most, 0))
    return resources[r] if fewest < most else None
