"""A ResourceClaim is reserved for at most 256 consumers, and a pod group counts as one."""

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, group, node
from support.builders.devices import claim, device_class, gpu, pod_with_claims, slice_
from support.oracle.feasibility import admits

from kubestow.framework.build import build_cluster
from kubestow.solver.api import solve

NODES = [node(name) for name in "abc"]
SHARED = [*NODES, device_class(), slice_("all", gpu("g0"), allNodes=True), claim("x")]


def owner(name):
    return group(name, resourceClaims=[{"name": "e0", "resourceClaimName": "x"}])


@pytest.mark.parametrize(
    "members, others, admitted", [(0, 256, True), (0, 257, False), (30, 255, True), (30, 256, False)]
)
def test_model_counts_a_group_as_one_consumer(members, others, admitted):
    grouped = [owner("g"), pod_with_claims("m", "x").member("g").times(members)] if members else []
    index = build_cluster(cluster(SHARED, grouped, pod_with_claims("p", "x").times(others)))
    assert admits(index, {pod: pod % len(NODES) for pod in index.pending}) == admitted


def test_round_with_more_than_256_members_on_one_claim_is_solved():
    """A rival pod needs the same device, so only the model proves that it cannot run."""
    members = pod_with_claims("m", "x").member("g").times(260)
    rival = pod_with_claims("r", "y")
    plan = solve(cluster(SHARED, claim("y"), owner("g"), members, rival), OPTIONS)
    assert (plan.status, len(plan.placed())) == ("OPTIMAL", 260)
