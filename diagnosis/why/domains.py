"""Prove by counting that a gang fits in no topology domain.

For each domain, an upper bound on the members that fit is compared with the number needed. The bound adds up,
node by node, the most capacity that can ever be free. A domain that falls short always fails. One that does
not may still fail because of constraints between pods.

The `subject` is the gang in question. A `core` is a set of rules (*reasons*) that apply to it, while all
other rules count as removed (*lifted*). *Fixed* pods are those that no plan evicts.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

import numpy as np

from ...framework.dra.extended import device_backed_resources
from ...framework.index.shortfalls import format_amount
from .counting import NODE_PROPERTY_KINDS, exclusion_by, fixed_pods_of

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from .counting import FixedPods
    from .reasons.base import Reason, Subject

ANYWHERE = "(the whole cluster)"


def domain_counts(subject: Subject, core: Sequence[Reason]) -> list[dict[str, Any]]:
    """Return a row for each domain of a gang, smallest shortfall first.

    A domain has one value of each required key in the core. The gang's other keys count too if they split
    these domains, as blocks do for racks of the same name.

    Returns
    -------
    list of dict
        With these fields:

        - `key`, `domain`: the topology keys, joined by commas, and their values, joined by slashes.
        - `needed`: the gang's minCount.
        - `running`: the members that run in the domain.
        - `room`: the most pending members that fit; 0 if a member that cannot be evicted runs elsewhere.
        - `short`: the new members needed (at least one) minus `room`; 0 if there is enough room.
        - `limitedBy`: the most limiting resource, or None.
    """
    keys = _keys_in_core(subject, core)
    rows = _counts(subject, core, keys)
    if subject.group and 0 < len(keys) < len(subject.group.topology_keys):
        return max(rows, _counts(subject, core, subject.group.topology_keys), key=len)
    return rows


def counts_by_single_keys(subject: Subject, core: Sequence[Reason]) -> list[dict[str, Any]]:
    """Return rows for each required key on its own, which `check` accepts as an equally valid count."""
    return [row for key in sorted(_keys_in_core(subject, core)) for row in _counts(subject, core, [key])]


def _keys_in_core(subject: Subject, core: Sequence[Reason]) -> list[str]:
    if subject.group is None:
        return []
    owner = f"PodGroup {subject.group.key}"
    keys = {reason.facts["key"] for reason in core if reason.kind == "topology" and reason.object == owner}
    return [key for key in subject.group.topology_keys if key in keys]


def _counts(subject: Subject, core: Sequence[Reason], keys: Sequence[str]) -> list[dict[str, Any]]:
    """Return the rows of `domain_counts` for the combination of some keys."""
    group = subject.group
    if group is None or group.min_count is None or not subject.whole:  # the subject is not a whole gang
        return []
    cluster, fixed = subject.cluster, fixed_pods_of(subject, core)
    capacity, by_resource = _member_capacity(subject, core, fixed)
    running_nodes = np.array([cluster.pods[i].initial_node for i in group.running], dtype=np.int64)
    fixed_member_nodes = [cluster.pods[i].initial_node for i in set(group.running).intersection(fixed.pods)]
    # This includes gated members, because a scheduling gate is a separate reason.
    n_members = len(subject.pods)
    rows: list[dict[str, Any]] = []
    for name, inside in _domains(subject, keys):
        running = int(np.count_nonzero(inside[running_nodes]))
        has_member_elsewhere = not inside[fixed_member_nodes].all()
        room = 0 if has_member_elsewhere else min(n_members, int(capacity[inside].sum()))
        row = {
            "key": ",".join(keys),
            "domain": name,
            "needed": group.min_count,
            "running": running,
            "room": room,
            "limitedBy": _limiting_resource(cluster.resources, by_resource, inside, n_members),
            "short": max(0, max(1, group.min_count - running) - room),
        }
        rows.append(row)
    return sorted(rows, key=lambda row: (row["short"], row["domain"]))


def counting_proof_of_group(
    subject: Subject, core: Sequence[Reason], *, by_single_keys: bool = False
) -> dict[str, Any] | None:
    """Return a JSON proof that a gang fits in no domain of the core's required keys, or None."""
    if by_single_keys:
        rows = counts_by_single_keys(subject, core)
    else:
        rows = _counts(subject, core, _keys_in_core(subject, core))
    kinds = {reason.kind for reason in core}
    # A proof needs one of two rules: the minCount, or a topology key by which running members tie the group
    # to their domain.
    is_tied_to_domain = has_running_members(subject) and "topology" in kinds
    if not ("minCount" in kinds or is_tied_to_domain):
        return None
    for key in dict.fromkeys(row["key"] for row in rows):
        key_rows = [row for row in rows if row["key"] == key]
        if "minCount" in kinds:
            fits_nowhere = all(row["short"] > 0 for row in key_rows)
        else:  # with the minCount lifted, one new member would be enough
            fits_nowhere = all(row["room"] == 0 for row in key_rows)
        if fits_nowhere:
            return {"kind": "countingByDomain", "domains": key_rows}
    return None


def group_core_by_counting(subject: Subject, reasons: Sequence[Reason]) -> list[Reason] | None:
    """Return a minimal set of reasons under which counting excludes every domain for a gang, or None.

    Reasons are dropped in list order, as in the search for a core.
    """
    if counting_proof_of_group(subject, reasons) is None:
        return None
    minimal = list(reasons)
    for reason in reasons:
        remaining = [item for item in minimal if item is not reason]
        # If not even one member fits, the size of the gang does not matter.
        fits_none = not any(row["room"] for row in _counts(subject, remaining, ()))
        if fits_none or counting_proof_of_group(subject, remaining) is not None:
            minimal = remaining
    return minimal


def has_running_members(subject: Subject) -> bool:
    """Whether some members of the subject's group are already running."""
    return subject.group is not None and bool(subject.group.running)


def _domains(subject: Subject, keys: Sequence[str]) -> Iterator[tuple[str, Bools]]:
    """Yield the name and the nodes of each combination of the keys' values that some node has."""
    if not keys:
        yield ANYWHERE, np.ones(subject.cluster.n_nodes, dtype=np.bool_)
        return
    levels = [subject.cluster.group_domains(key) for key in keys]
    ids = np.stack([level.ids for level in levels], axis=1)
    combinations, of_node = np.unique(ids, axis=0, return_inverse=True)
    for k, combination in enumerate(combinations.tolist()):
        if min(combination) >= 0:
            values = (level.values[d] for level, d in zip(levels, combination, strict=True))
            yield "/".join(values), of_node.ravel() == k


def _member_capacity(subject: Subject, core: Collection[Reason], fixed: FixedPods) -> tuple[Ints, list[Ints]]:
    """Return an upper bound on the members that fit on each node, int64[N].

    The second result has such a bound for each resource, as if that were the only limit.
    """
    cluster = subject.cluster
    # A reason names a request by its resource and its formatted amount, such as ("cpu", "500m").
    core_requests = {
        (reason.facts["resource"], reason.facts["wanted"]) for reason in core if reason.kind == "request"
    }
    # DRA devices may provide these extended resources, so the allocatable amount does not limit them.
    device_backed = {name for i in subject.pods for name in device_backed_resources(cluster, i)}
    n_members = len(subject.pods)
    capacity = np.full(cluster.n_nodes, n_members, dtype=np.int64)
    by_resource: list[Ints] = []
    for r, name in enumerate(cluster.resources):
        # A request that is not in the core is lifted, so it counts as zero.
        requests = [info.request[r] for info in subject.infos]
        min_request = min(
            number if (name, format_amount(name, number)) in core_requests else 0 for number in requests
        )
        fitting = np.full(cluster.n_nodes, n_members, dtype=np.int64)
        if name not in device_backed and min_request > 0:
            free = np.maximum(cluster.allocatable[r] - fixed.used[r], 0)
            fitting = np.minimum(free // min_request, n_members).astype(np.int64)
        by_resource.append(fitting)
        capacity = np.minimum(capacity, fitting)
    if any(reason.kind == "slot" for reason in core):
        capacity = np.minimum(capacity, np.maximum(cluster.allowed_pods - fixed.count, 0))
    for reason in core:
        # A node property excludes all members only if they are of one class.
        if reason.kind in NODE_PROPERTY_KINDS and len(subject.representatives) == 1:
            capacity[exclusion_by(subject, reason, fixed).nodes] = 0
    return capacity, by_resource


def _limiting_resource(
    resources: Sequence[str], by_resource: Sequence[Ints], inside: Any, n_members: int
) -> str | None:
    """Return the resource of which the nodes marked `inside` hold the fewest members; None if all fit."""
    totals = [(int(fitting[inside].sum()), r) for r, fitting in enumerate(by_resource)]
    fewest, r = min(totals, default=(n_members, 0))
    return resources[r] if fewest < n_members else None
