"""A victim frees no device whose claim is also reserved for something that is not a pod."""

from dataclasses import replace

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node
from support.builders.devices import claim, device_class, gpu, pod_with_claims, slice_on
from support.runners.kernels import ensure_compiled

from kubestow.models.kubernetes.resource_api import ResourceClaimConsumerReference
from kubestow.solver.api import solve
from kubestow.solver.kernel import relaxation, search


def held_node(name, priority, *, shared, consumers=()):
    share = [{"shareID": "1", "consumedCapacity": {"memory": "8Gi"}}] if shared else []
    held = claim(name, has=[("r", name, "g", *share)], at=name, users=[name])
    status = held.status.model_copy(update={"reserved_for": (*held.status.reserved_for, *consumers)})
    return [
        node(name),
        slice_on(name, gpu("g", shared=shared, capacity={"memory": "8Gi"})),
        pod_with_claims(name, name).priority(priority).on(name),
        held.model_copy(update={"status": status}),
    ]


@pytest.mark.parametrize("shared", [False, True])
def test_compiled_engines_choose_the_victim_that_frees_its_device(shared):
    ensure_compiled(search)
    ensure_compiled(relaxation)
    other = ResourceClaimConsumerReference(api_group="example.com", resource="machines", name="vm", uid="1")
    snapshot = cluster(
        device_class(),
        *held_node("a", 0, shared=shared, consumers=[other]),
        *held_node("b", 5, shared=shared),
        pod_with_claims("new", "wanted").priority(10),
        claim("wanted"),
    )
    plan = solve(snapshot, replace(OPTIONS, work_limit=2, methods=("local-search", "node-relaxation")))
    assert (plan.status, plan.placed()) == ("OPTIMAL", {"default/new": "b"})
