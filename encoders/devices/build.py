"""Build the `DeviceProblem` of a round: sort claims into private and common ones, and devices into kinds.

A ResourceClaim is *private* if it has one user, does not belong to a pod group, and is neither allocated nor
reserved. Every other claim is *common*. A *kind* is a set of equivalent devices.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.dra.index import device_index
from ...framework.dra.pod_claims import UnusableClaimError
from ...runtime.checkpoints import with_checkpoints
from ..device_problem import DeviceProblem
from .identity import identities_matter

if TYPE_CHECKING:
    from collections.abc import Container

    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State


def device_problem(
    cluster: Cluster, state: State, movable: Container[int] | None = None
) -> DeviceProblem | None:
    """Classify the claims of a round; None if no pending pod needs devices."""
    index = device_index(cluster)
    if index is None or state.claims is None or not any(index.needs_devices(i) for i in cluster.pending):
        return None
    problem = DeviceProblem(cluster, index, state.claims, movable)
    users: dict[str, list[int]] = {}  # claim key -> the unscheduled pods that use it
    group_claims: set[str] = set()
    needing = [i for i in cluster.pending if index.needs_devices(i)]
    # These pods use claims, but their profile has no device filter, so other pods must allocate the claims.
    following = [i for i in cluster.pending if index.needs_allocated_claims(i)]
    for i in with_checkpoints((*needing, *following, *cluster.gated, *cluster.untried)):
        try:
            claims = index.claims_of(i)
        except UnusableClaimError:
            problem.blocked.add(i)
            continue
        for claim in claims:
            users.setdefault(claim.key, []).append(i)
            if claim.group:
                group_claims.add(claim.key)
    needing_set = set(needing)
    problem.private_claims = dict.fromkeys(cluster.pending, ())
    for i in with_checkpoints(needing):
        claim_keys = () if i in problem.blocked else tuple(claim.key for claim in index.claims_of(i))
        problem.private_claims[i] = tuple(
            key
            for key in claim_keys
            if users[key] == [i]
            and key not in group_claims
            and key not in state.claims.allocations
            and not state.claims.reserved.get(key)
        )
        for key in claim_keys:
            if key not in problem.private_claims[i]:
                problem.common[key] = [j for j in users[key] if j in needing_set]
    problem.classify_devices(identity_matters=identities_matter(problem))
    return problem
