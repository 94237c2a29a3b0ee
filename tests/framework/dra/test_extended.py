"""Extended resources that are backed by devices, and their handling in NodeResourcesFit.

In expected statuses, "UAU" is the code UnschedulableAndUnresolvable: preemption cannot help.
"""

import pytest
from support.builders.core import cluster, group, node, pod
from support.builders.devices import allocated, claim, device_class, gpu, pod_with_claims, request, slice_on
from support.runners.filters import PodProbe, run_pass

from kubestow.framework.build import build_cluster
from kubestow.framework.dra.extended import class_by_resource
from kubestow.solver.api import solve_both
from kubestow.solver.options import SolveOptions

GPU = "example.com/gpu"
GPU_CLASS = device_class("gpu", serves=GPU)
TWO_GPUS = slice_on("a", gpu("g0"), gpu("g1"))


def pod_requesting(*containers, name="p"):
    """Return a pod with one container for each of these resource requests."""
    return pod(name).changed(
        lambda d: d["spec"].update(
            containers=[
                {"name": f"c{k}", "resources": {"requests": requests}}
                for k, requests in enumerate(containers)
            ]
        )
    )


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(
            [GPU_CLASS, TWO_GPUS, pod_requesting({GPU: "2"})],
            {"p-extended-resources": ["container-0-request-0=g0", "container-0-request-0=g1"]},
            id="by the class's extended resource name",
        ),
        pytest.param(
            [device_class(), TWO_GPUS, pod_requesting({"deviceclass.resource.kubernetes.io/gpu": "1"})],
            {"p-extended-resources": ["container-0-request-0=g0"]},
            id="by the implicit class resource name",
        ),
        pytest.param(
            [GPU_CLASS, TWO_GPUS, pod_requesting({"cpu": "1", GPU: "1"}, {GPU: "1", "memory": "1Gi"})],
            {"p-extended-resources": ["container-0-request-1=g0", "container-1-request-0=g1"]},
            id="each container has its own request, numbered by resource name",
        ),
        pytest.param(
            [GPU_CLASS, TWO_GPUS, pod_requesting({GPU: "3"})],
            "UAU DynamicResources: cannot allocate all claims",
            id="more devices than exist",
        ),
        pytest.param(
            [device_class(), TWO_GPUS, pod_requesting({GPU: "1"})],
            "UAU NodeResourcesFit: Insufficient example.com/gpu",
            id="a resource that no class serves",
        ),
        pytest.param(
            [
                GPU_CLASS,
                TWO_GPUS,
                claim("c", request("r")),
                pod_with_claims("p", "c").req({GPU: "1"}),
            ],
            {"c": ["r=g0"], "p-extended-resources": ["container-0-request-0=g1"]},
            id="together with a claim",
        ),
    ],
)
def test_extended_resource_request_allocates_devices(objects, expected):
    assert allocated(node("a"), *objects) == expected


def test_a_node_that_offers_the_resource_is_left_to_node_resources_fit():
    probe = PodProbe(
        node("a"),
        node("b").offer({GPU: "1"}),
        node("c").offer({GPU: "4"}),
        node("d"),
        GPU_CLASS,
        TWO_GPUS,
        pod_requesting({GPU: "2"}),
    )
    assert probe.rejected == {
        "b": "UAU NodeResourcesFit: Insufficient example.com/gpu",
        "d": "UAU DynamicResources: cannot allocate all claims",
    }
    assert probe.framework.reserve(probe.state, probe.pod, probe.node("c")) == {}


@pytest.mark.parametrize(
    "release, rejected",
    [
        pytest.param("1.34", "ac", id="1.34 leaves the resource to the device plugin"),
        pytest.param("1.36", "c", id="1.36 uses devices if node capacity is zero"),
    ],
)
def test_zero_capacity_falls_back_to_devices_since_1_36(release, rejected):
    probe = PodProbe(
        node("a").offer({GPU: "0"}),
        node("b"),
        node("c").offer({GPU: "0"}),
        GPU_CLASS,
        TWO_GPUS,
        slice_on("b", gpu("g0"), gpu("g1")),
        pod_requesting({GPU: "1"}),
        release=release,
    )
    text = {
        "1.34": "UAU NodeResourcesFit: Insufficient example.com/gpu",
        "1.36": "UAU DynamicResources: cannot allocate all claims",
    }[release]
    assert probe.rejected == dict.fromkeys(rejected, text)
    assert list(probe.framework.reserve(probe.state, probe.pod, probe.node("b"))) == [
        "default/p-extended-resources"
    ]


@pytest.mark.parametrize("copies", [2, 3, 5, 6])
@pytest.mark.parametrize("release, capacity", [("1.34", 3), ("1.36", 5)])
def test_both_schedulers_handle_zero_plugin_capacity(release, capacity, copies):
    """Node b has two devices and c has one from a device plugin. Only 1.36 can use the two on a."""
    snapshot = cluster(
        node("a").offer({GPU: "0"}),
        node("b"),
        node("c").offer({GPU: "1"}),
        GPU_CLASS,
        TWO_GPUS,
        slice_on("b", gpu("g0"), gpu("g1")),
        pod_requesting({GPU: "1"}).times(copies),
        release=release,
    )
    for plan in solve_both(snapshot, SolveOptions(workers=1)):
        assert len(plan.placed()) == min(copies, capacity)
        assert release == "1.36" or "a" not in plan.placed().values()
        assert plan.scheduler == "greedy" or plan.status == "OPTIMAL"


def test_gang_can_use_device_backed_resource():
    """The capacity check of a rack ignores resources that devices provide."""
    snapshot = cluster(
        [node(name).label(rack="r") for name in "ab"],
        GPU_CLASS,
        TWO_GPUS,
        slice_on("b", gpu("h0")),
        group("g", "rack", gang=3),
        pod_requesting({GPU: "1"}).member("g").times(3),
    )
    for plan in solve_both(snapshot, SolveOptions(workers=1)):
        assert len(plan.placed()) == 3


def test_extended_resource_is_insufficient_without_gate():
    result = allocated(
        node("a"), GPU_CLASS, TWO_GPUS, pod_requesting({GPU: "1"}), gates="DRAExtendedResource=false"
    )
    assert result == "UAU NodeResourcesFit: Insufficient example.com/gpu"


def test_pool_with_duplicate_device_is_an_error_in_1_34():
    # Both slices of the pool list g0.
    duplicate_slices = slice_on("a", gpu("g0"), of=2), slice_on("a", gpu("g0"), name="other", of=2)
    assert allocated(node("a"), GPU_CLASS, *duplicate_slices, pod_requesting({GPU: "1"}), release="1.34") == (
        "error: pool a is invalid: duplicate device name g0"
    )


def test_failing_class_selector_is_an_error():
    failing_class = device_class("odd", 'device.attributes["gpu.example.com"].nothing == 1', serves=GPU)
    assert allocated(node("a"), failing_class, TWO_GPUS, pod_requesting({GPU: "1"})) == (
        "error: class odd: selector #0: CEL runtime error: no such key: nothing"
    )


def test_error_for_too_many_devices_names_the_in_memory_claim():
    assert allocated(node("a"), GPU_CLASS, TWO_GPUS, pod_requesting({GPU: "33"})) == (
        "error: claim default/<extended-resources>: number of requested devices 33 exceeds the claim limit "
        "of 32"
    )


def test_differently_split_requests_give_different_classes():
    pods = [pod_requesting({GPU: "2"}, {}), pod_requesting({GPU: "1"}, {GPU: "1"}, name="q")]
    infos = build_cluster(cluster(node("a"), GPU_CLASS, *pods)).pods
    assert infos[0].request == infos[1].request
    assert infos[0].cls != infos[1].cls


def test_device_of_a_bound_pod_is_unavailable_to_the_next_pod():
    cycles = run_pass(
        node("a"), GPU_CLASS, TWO_GPUS, pod_requesting({GPU: "1"}), pod_requesting({GPU: "2"}, name="q")
    )
    assert cycles["p"]["result"] == "bound"
    assert "cannot allocate all claims" in cycles["q"]["message"]


def test_removed_pod_releases_its_extended_resource_claim():
    probe = PodProbe(node("a"), GPU_CLASS, TWO_GPUS, pod_requesting({GPU: "1"}))
    assert probe.state.claims.allocations == {}
    probe.state.place(probe.pod, 0, probe.framework.reserve(probe.state, probe.pod, 0))
    assert list(probe.state.claims.allocations) == ["default/p-extended-resources"]
    probe.state.remove(probe.pod)
    assert probe.state.claims.allocations == {}


def stale_claim(**more):
    claim_annotations = {"resource.kubernetes.io/extended-resource-claim": "true"}
    return claim("p-extended-resources-x", owner="p", annotations=claim_annotations, **more)


def test_the_claim_of_an_earlier_attempt_is_deleted_first():
    stale = stale_claim(has=[("r", "a", "g0")], at="a")  # it holds g0 of node a
    cycle = run_pass(node("a"), GPU_CLASS, TWO_GPUS, pod_requesting({GPU: "2"}), stale)["p"]
    assert cycle["message"].startswith(
        "0/1 nodes are available: 1 cannot schedule extended resource claim. deletion of ResourceClaim "
        "completed, "
    )
    assert cycle["deallocated"] == ["default/p-extended-resources-x"]
    probe = PodProbe(node("a"), GPU_CLASS, TWO_GPUS, pod_requesting({GPU: "2"}), stale)
    probe.state.deallocate("default/p-extended-resources-x")
    assert probe.rejected == {}


def test_newest_device_class_provides_shared_resource_name():
    def created_at(item, text):
        stamp = item.metadata.model_validate({"name": item.name, "creationTimestamp": text})
        return item.model_copy(update={"metadata": stamp})

    old, new = device_class("a", serves=GPU), device_class("b", serves=GPU)
    assert class_by_resource([old, new])[GPU] == "a"
    newer = created_at(new, "2026-03-01T00:00:00Z")
    assert class_by_resource([created_at(old, "2026-02-01T00:00:00Z"), newer])[GPU] == "b"
