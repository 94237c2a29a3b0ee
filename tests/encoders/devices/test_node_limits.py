"""Nodes share the bound on their claims only if their devices are equivalent."""

from support.builders.core import cluster, node
from support.builders.devices import claim, device_class, gpu, model, pod_with_claims, request, slice_on

from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster


def test_limit_distinguishes_nodes_by_model_taint_and_holder():
    snapshot = cluster(
        *map(node, "abcde"),
        device_class(),
        *(slice_on(name, gpu("g", model="m")) for name in "ade"),
        slice_on("b", gpu("g", model="other")),
        slice_on("c", gpu("g", model="m", taints=[("broken", "NoSchedule")])),
        claim("held", has=[("r", "d", "g")], at="d", users=["holder"]),
        pod_with_claims("holder", "held").on("d"),
        claim("x", request("r", model("m"))),
        pod_with_claims("p", "x"),
    )
    [pending] = build_problem(build_cluster(snapshot)).classes
    assert pending.limit.tolist() == [1, 0, 0, 0, 1]
