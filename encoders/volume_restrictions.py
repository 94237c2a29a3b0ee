"""Encode VolumeRestrictions: no disk conflicts on a node, and one pod per ReadWriteOncePod claim.

y[c,n] counts the pods of class c placed on node n, and is_placed(c,n) is true if there are any:

    Σ is_placed(c,n) <= 1                           over classes c whose disks all conflict
    y[c,n] <= 1                                     for a class whose own pods' disks conflict
    is_placed(c,n) -> every running pod of n with a conflicting disk is evicted
    Σ_c Σ_n y[c,n] <= 1                             over the classes that use a ReadWriteOncePod claim
    is_placed(c,any node) -> every running pod that uses the claim is evicted

Checking the final state is enough: conflicts are symmetric, and victims may be evicted before any binding.

Source: kube-scheduler 1.34.1 plugins/volumerestrictions.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ..framework.definitions import names
from ..framework.volumes.disks import conflict
from ..framework.volumes.pod_volumes import VolumeUses, uses_of
from ..framework.volumes.storage import storage_of
from .conflicts import exclude_on_each_node, require_eviction
from .family import Family, lacks_filter

if TYPE_CHECKING:
    from collections.abc import Sequence

    from .context import Context
    from .problem import PodClass, Problem

name = names.VOLUME_RESTRICTIONS


def applies(problem: Problem) -> bool:
    """Whether a pending pod has a disk or a claim that only one pod can have."""
    uses = uses_of(problem.cluster)
    return any(uses.of(c.pod).disks for c in problem.classes) or bool(
        _exclusive_claims(problem, problem.classes)
    )


def encode(ctx: Context) -> None:
    """Exclude conflicting disks on each node, and second users of exclusive claims."""
    problem = ctx.problem
    filtered_classes = problem.classes_filtered_by(name, problem.classes)
    uses = uses_of(problem.cluster)
    exclude_on_each_node(ctx, name, lambda pod: uses.of(pod).disks, conflict)
    for key, users in _exclusive_claims(problem, filtered_classes).items():
        _encode_claim(ctx, key, users, uses)


def _exclusive_claims(
    problem: Problem, classes: list[PodClass] | tuple[PodClass, ...]
) -> dict[str, list[PodClass]]:
    """Return the classes that use each ReadWriteOncePod claim."""
    claims = storage_of(problem.cluster).claims
    users: dict[str, list[PodClass]] = {}
    for cls in classes:
        for key in dict.fromkeys(use.key for use in uses_of(problem.cluster).of(cls.pod).named_claims):
            if key in claims and "ReadWriteOncePod" in claims[key].spec.access_modes:
                users.setdefault(key, []).append(cls)
    return users


def _encode_claim(ctx: Context, key: str, users: list[PodClass], uses: VolumeUses) -> None:
    """Allow one new user of a ReadWriteOncePod claim, and only if its running users are evicted."""
    problem = ctx.problem
    placed = ctx.placed(users)
    holders = {p for p in uses.users.get(key, ()) if any(u.key == key for u in uses.of(p).named_claims)}
    if holders & problem.staying_pods:
        ctx.model.add(placed.expression() == 0).with_name(f"claim[{key}]")
        return
    if placed.high > 1:  # more than one user could be placed
        ctx.model.add(placed.expression() <= 1).with_name(f"claim[{key}]")
    everywhere = np.ones(problem.cluster.n_nodes, dtype=np.bool_)
    for victim in problem.victims_among(holders):
        for cls in users:
            require_eviction(ctx, cls, everywhere, [victim])


def must_bind_last(problem: Problem, cls: PodClass, others: Sequence[PodClass]) -> bool:
    """Whether a class has disks or claims and lacks this filter, while one of `others` has the filter.

    Bound first, it could block the others. Bound last, it still passes, because nothing checks it.
    """
    uses = uses_of(problem.cluster).of(cls.pod)
    return bool(uses.disks or uses.claims) and lacks_filter(problem, name, cls, others)


# `heedless` is the hook for classes that must be bound last.
FAMILY = Family(name, applies, encode, heedless=must_bind_last)
