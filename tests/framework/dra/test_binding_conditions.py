"""Claims whose devices have binding conditions (KEP-5007)."""

import pytest
from support.assertions.plans import check_optimal
from support.builders.core import ago, cluster, node
from support.builders.devices import allocated, claim, device_class, gpu, pod_with_claims, request, slice_on
from support.runners.filters import run_pass

from kubestow.models.kubernetes.resource_api import ResourceClaim

NOT_AVAILABLE = "UAU DynamicResources: resourceclaim not available on the node"
READY, BROKEN = "example.com/ready", "example.com/broken"
BINDING = gpu("g0", extra={"bindingConditions": [READY], "bindingFailureConditions": [BROKEN]})


def allocated_claim(*conditions, minutes=1, users=(), has_binding_fields=True):
    """Return a claim that was allocated g0 `minutes` ago, with these conditions true.

    If `has_binding_fields` is false, the allocation lists no binding or failure conditions.
    """
    binding_fields = (
        {"bindingConditions": [READY], "bindingFailureConditions": [BROKEN]} if has_binding_fields else {}
    )
    item = claim("c", has=[("r", "a", "g0", binding_fields)], at="a", users=users)
    document = item.model_dump(by_alias=True, mode="json", exclude_none=True)
    document["status"]["allocation"]["allocationTimestamp"] = ago(minutes)
    document["status"]["devices"] = [
        {
            "driver": "gpu.example.com",
            "pool": "a",
            "device": "g0",
            "conditions": [{"type": kind, "status": "True"} for kind in conditions],
        }
    ]
    return ResourceClaim.model_validate(document)


BASE_OBJECTS = [node("a"), device_class(), slice_on("a", BINDING, gpu("g1"))]


@pytest.mark.parametrize(
    "item, fails",
    [
        pytest.param(allocated_claim(READY), False, id="ready"),
        pytest.param(allocated_claim(), False, id="not ready yet"),
        pytest.param(allocated_claim(minutes=11), True, id="not ready after ten minutes"),
        pytest.param(allocated_claim(READY, minutes=11), False, id="ready after any delay"),
        pytest.param(allocated_claim(READY, BROKEN), True, id="failure condition overrides readiness"),
        pytest.param(
            allocated_claim(BROKEN, has_binding_fields=False),
            False,
            id="conditions that the allocation does not name",
        ),
    ],
)
def test_failed_or_timed_out_binding_rejects_node(item, fails):
    assert allocated(*BASE_OBJECTS, pod_with_claims("p", "c"), item) == (NOT_AVAILABLE if fails else {})
    without_gate = allocated(
        *BASE_OBJECTS, pod_with_claims("p", "c"), item, gates="DRADeviceBindingConditions=false"
    )
    assert without_gate == {}


def test_failed_claim_is_deallocated():
    cycle = run_pass(*BASE_OBJECTS, pod_with_claims("p", "c"), allocated_claim(BROKEN, users=["p"]))["p"]
    assert cycle["deallocated"] == ["default/c"]
    assert "deallocation of ResourceClaim completed" in cycle["message"]
    check_optimal(cluster(*BASE_OBJECTS, pod_with_claims("p", "c"), allocated_claim(BROKEN, users=["p"])))


def test_failed_claim_of_running_pod_stays_allocated():
    objects = [
        *BASE_OBJECTS,
        pod_with_claims("v", "c").on("a"),
        pod_with_claims("p", "c"),
        allocated_claim(BROKEN, users=["v"]),
    ]
    assert run_pass(*objects)["p"]["result"] == "unschedulable"
    check_optimal(cluster(*objects))


@pytest.mark.parametrize(
    "request_options, with_gate, without_gate",
    [
        pytest.param({}, ["r=g0"], ["r=g1"], id="one device"),
        pytest.param({"mode": "All"}, ["r=g0", "r=g1"], ["r=g1"], id="all devices"),
    ],
)
def test_devices_with_conditions_are_ignored_without_gate(request_options, with_gate, without_gate):
    objects = [*BASE_OBJECTS, pod_with_claims("p", "c"), claim("c", request("r", **request_options))]
    assert allocated(*objects) == {"c": with_gate}
    assert allocated(*objects, gates="DRADeviceBindingConditions=false") == {"c": without_gate}
