"""DynamicResources in full scheduling cycles: allocations and rejection messages.

In expected statuses, "UAU" is the code UnschedulableAndUnresolvable: preemption cannot help.

`of=2` on a slice says that its pool has two slices, so the pool is incomplete if only one is given. `of=` on
a request names its device class. `claim(has=[(request, pool, device)], at=node)` is already allocated.
"""

import pytest
from support.builders.core import cluster, node, pod
from support.builders.devices import (
    allocated,
    alternative,
    claim,
    device_class,
    first_of,
    gpu,
    pod_with_claims,
    request,
    slice_,
    slice_on,
    zone,
)
from support.runners.filters import PodProbe, run_pass

from kubestow.framework.build import build_cluster
from kubestow.framework.runs.trace import trace
from kubestow.models.errors import InputError
from kubestow.solver.api import solve
from kubestow.solver.options import SolveOptions

NOT_HELPFUL = "Preemption is not helpful for scheduling."
CLUSTER = [node("a", zone="z1"), node("b", zone="z2"), device_class()]


def summarise(cycle):
    """A cycle's node and allocations, or its message."""
    if cycle["result"] != "bound":
        return cycle["message"]
    claims = {
        item["claim"].partition("/")[2]: [device["device"] for device in item["devices"]]
        for item in cycle.get("allocations", ())
    }
    return cycle["node"], claims


def cycles(*objects, **more):
    return {name: summarise(cycle) for name, cycle in run_pass(*CLUSTER, *objects, **more).items()}


def test_second_pod_is_rejected_when_only_device_is_allocated():
    results = cycles(
        slice_on("a", gpu("g0")), pod_with_claims("p", "c"), pod_with_claims("q", "d"), claim("c"), claim("d")
    )
    assert results == {
        "p": ("a", {"c": ["g0"]}),
        "q": "0/2 nodes are available: 2 cannot allocate all claims. still not schedulable, preemption: "
        f"0/2 nodes are available: 2 {NOT_HELPFUL}",
    }


def test_shared_claim_is_allocated_once_and_restricts_nodes():
    net = slice_("net", gpu("g0"), nodeSelector=zone("z2"))
    results = cycles(
        net,
        pod_with_claims("p", "c"),
        pod_with_claims("q", "c"),
        pod_with_claims("r", "c").select(zone="z1"),
        claim("c"),
    )
    assert results == {
        "p": ("b", {"c": ["g0"]}),
        "q": ("b", {}),
        "r": "0/2 nodes are available: 1 node(s) didn't match Pod's node affinity/selector, "
        "1 resourceclaim not available on the node. still not schedulable, preemption: "
        f"0/2 nodes are available: 2 {NOT_HELPFUL}",
    }


def test_allocation_failure_is_reported_before_inaccessible_claim():
    claim_on_b = claim("c", has=[("r", "b", "g1")], at="b")
    probe = PodProbe(
        *CLUSTER, slice_on("b", gpu("g1")), pod_with_claims("p", "c", "d"), claim_on_b, claim("d")
    )
    assert set(probe.rejected.values()) == {"UAU DynamicResources: cannot allocate all claims"}


CLAIM_ON_B = claim("c", has=[("r", "b", "g1")], at="b")


@pytest.mark.parametrize(
    "allocated_claim, message, freed",
    [
        pytest.param(CLAIM_ON_B, "deallocation of ResourceClaim completed", ["default/c"], id="not reserved"),
        pytest.param(
            claim("c", has=[("r", "b", "g1")], at="b", users=["p"]),
            "deallocation of ResourceClaim completed",
            ["default/c"],
            id="reserved for this pod alone",
        ),
        pytest.param(
            claim("c", has=[("r", "b", "g1")], at="b", users=["gone"]),
            "still not schedulable",
            None,
            id="reserved for another pod",
        ),
    ],
)
def test_blocking_claim_is_deallocated_unless_others_reserve_it(allocated_claim, message, freed):
    full = pod("filler").req(cpu="4").on("b")
    cycle = run_pass(
        *CLUSTER,
        slice_on("b", gpu("g1")),
        full,
        pod_with_claims("p", "c").req(cpu="1").priority(-1),
        allocated_claim,
    )["p"]
    assert f". {message}, preemption: " in cycle["message"]
    assert cycle.get("deallocated") == freed


def test_deallocated_claim_is_reallocated_in_next_cycle():
    slices = [slice_on("a", gpu("g0")), slice_on("b", gpu("g1"))]
    full = pod("filler").req(cpu="4").on("b").priority(10)
    pods = [pod_with_claims("p", "c").req(cpu="1").priority(5), pod_with_claims("q", "c").req(cpu="1")]
    results = cycles(*slices, full, *pods, CLAIM_ON_B)
    assert "deallocation of ResourceClaim completed" in results["p"]
    assert results["q"] == ("a", {"c": ["g0"]})


def test_first_of_two_blocking_claims_is_deallocated():
    claims_on_b = [claim(name, has=[("r", "b", f"g{name}")], at="b") for name in ("d", "c")]
    slice_on_b = slice_on("b", gpu("gc"), gpu("gd"))
    pod_for_a = pod_with_claims("p", "d", "c").select(zone="z1")
    cycle = run_pass(*CLUSTER, slice_on_b, pod_for_a, *claims_on_b)["p"]
    assert cycle["deallocated"] == ["default/d"]


def test_claim_that_blocked_no_node_stays_allocated():
    """An earlier filter rejects the node before its devices are checked."""
    results = cycles(slice_on("b", gpu("g1")), pod_with_claims("p", "c").select(zone="z3"), CLAIM_ON_B)
    assert ". still not schedulable, preemption" in results["p"]


def test_pod_without_claims_deallocates_nothing():
    assert ". no new claims to deallocate, preemption" in cycles(pod("p").req(cpu="9"))["p"]


def test_pod_with_missing_device_class_deallocates_nothing():
    message = cycles(pod_with_claims("p", "c"), claim("c", request("r", of="none")))["p"]
    assert message == (
        "0/2 nodes are available: request r: device class none does not exist. no new claims to deallocate, "
        f"preemption: 0/2 nodes are available: 2 {NOT_HELPFUL}"
    )


def test_post_filter_reports_not_found_if_an_earlier_pre_filter_rejects():
    """NodeAffinity rejects the pod before the PreFilter of DynamicResources writes its cycle state.

    As upstream, its PostFilter then fails to read that state, and appends the error "not found".
    """

    def require_both_nodes(doc):
        both = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": [n]} for n in "ab"]}
        affinity = {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [both]}}
        doc["spec"]["affinity"] = {"nodeAffinity": affinity}

    message = cycles(pod_with_claims("p", "c").changed(require_both_nodes), claim("c"))["p"]
    assert message == "0/2 nodes are available: pod affinity terms conflict. not found"


def test_allocation_error_ends_attempt():
    resource_claim = claim("c", request("r", mode="All"))
    low = pod("low").req(cpu="4").on("a").priority(-5)
    cycle = run_pass(
        *CLUSTER, slice_on("a", gpu("g0"), of=2), low, pod_with_claims("p", "c"), resource_claim
    )["p"]
    assert cycle == {
        "pod": "default/p",
        "filter": {},
        "feasible": [],
        "result": "unschedulable",
        "node": None,
        "victims": [],
        "pdbViolations": 0,
        "message": 'running "DynamicResources" filter plugin: claim default/c, request r: asks for all '
        "devices, but resource pool gpu.example.com/a is currently being updated",
        "error": True,
    }


def test_allocation_error_on_filtered_node_is_ignored():
    resource_claim = claim("c", request("r", mode="All"))
    slices = [slice_on("a", gpu("g0"), of=2), slice_on("b", gpu("g1"))]
    assert cycles(*slices, pod_with_claims("p", "c").select(zone="z2"), resource_claim)["p"] == (
        "b",
        {"c": ["g1"]},
    )


def test_an_error_clears_a_nomination():
    resource_claim = claim("c", request("r", mode="All"))
    slices = slice_on("a", gpu("g0"), of=2)
    stale = pod_with_claims("p", "c").priority(5).nominated("b")
    results = run_pass(*CLUSTER, slices, stale, resource_claim, pod("q").req(cpu="4").select(zone="z2"))
    assert results["p"]["error"]
    assert results["q"]["result"] == "bound"


def test_a_claim_has_at_most_256_users():
    allocated_claim = claim("c", has=[("r", "a", "g0")], at="a", users=[f"u{k}" for k in range(256)])
    results = cycles(
        slice_on("a", gpu("g0")), pod_with_claims("p", "c"), pod_with_claims("u7", "c"), allocated_claim
    )
    assert results["p"].startswith("0/2 nodes are available: resourceclaim in use. ")
    assert results["u7"] == ("a", {})


def test_search_over_step_limit_times_out(monkeypatch):
    monkeypatch.setattr("kubestow.framework.dra.search.MAX_STEPS", 3)
    resource_claim = claim("c", request("r", count=2), match="n")
    devices = [gpu(f"g{k}", n=k) for k in range(5)]
    assert allocated(*CLUSTER, slice_on("a", *devices), pod_with_claims("p", "c"), resource_claim) == (
        "UAU DynamicResources: timed out trying to allocate devices"
    )


def test_equivalent_devices_are_not_permuted():
    """The last of 10 requests matches none of 20 devices. Upstream would try every permutation first."""
    devices = [gpu(f"g{k:02}", kind=k % 2) for k in range(20)]
    resource_claim = claim("c", *(request(f"r{k}", count=1) for k in range(9)), request("last", "false"))
    assert allocated(*CLUSTER, slice_on("a", *devices), pod_with_claims("p", "c"), resource_claim) == (
        "UAU DynamicResources: cannot allocate all claims"
    )


@pytest.mark.parametrize(
    "release, node, device",
    [
        pytest.param("1.34", "a", "g0", id="the second choice is as good as the first in 1.34"),
        pytest.param("1.36", "b", "g1", id="the first choice scores more since 1.36"),
    ],
)
def test_first_alternative_scores_higher_since_1_36(release, node, device):
    slices = [slice_on("a", gpu("g0", kind=2)), slice_on("b", gpu("g1", kind=1))]
    kinds = [f'device.attributes["gpu.example.com"].kind == {k}' for k in (1, 2)]
    resource_claim = claim("c", first_of("r", alternative("best", kinds[0]), alternative("good", kinds[1])))
    assert cycles(*slices, pod_with_claims("p", "c"), resource_claim, release=release)["p"] == (
        node,
        {"c": [device]},
    )


@pytest.mark.parametrize(
    "broken, message_start, message_part",
    [
        pytest.param(
            device_class("odd", "device.drivr == 1"),
            "DeviceClass odd: spec.selectors[0].cel.expression: does not compile: ",
            "'device.drivr'",
            id="a class",
        ),
        pytest.param(
            claim("d", request("r", "true", "1 +")),
            "ResourceClaim default/d: spec.devices.requests[0].exactly.selectors[1].cel.expression: ",
            "does not compile",
            id="a claim",
        ),
        pytest.param(
            claim("d", first_of("r", alternative("x"), alternative("y", '"x"'))),
            "ResourceClaim default/d: spec.devices.requests[0].firstAvailable[1].selectors[0].cel.expression"
            ": does not compile: ",
            "does not compile: must evaluate to bool or the unknown type, not string",
            id="an alternative",
        ),
    ],
)
def test_a_selector_that_does_not_compile_is_an_input_error(broken, message_start, message_part):
    snapshot = cluster(*CLUSTER, pod_with_claims("p", "c"), claim("c"), broken, name="dump.yaml")
    with pytest.raises(InputError) as raised:
        trace(snapshot)
    assert str(raised.value).startswith(f"dump.yaml: {message_start}")
    assert message_part in str(raised.value)


def test_pods_with_own_claims_are_in_different_classes():
    pods = [pod_with_claims(f"p{k}", made=[("e", f"p{k}-e")]) for k in range(2)]
    claims = [claim(f"p{k}-e", owner=f"p{k}") for k in range(2)]
    infos = build_cluster(cluster(*CLUSTER, *pods, *claims)).pods
    assert infos[0].cls != infos[1].cls
    results = cycles(slice_on("a", gpu("g0"), gpu("g1")), *pods, *claims)
    assert results == {"p0": ("a", {"p0-e": ["g0"]}), "p1": ("a", {"p1-e": ["g1"]})}


def test_pod_with_claim_is_unschedulable_without_nodes():
    cards = slice_("s", gpu("g"), allNodes=True)
    snapshot = cluster(device_class(), cards, claim("c", request("r")), pod_with_claims("p", "c"))
    [cycle] = trace(snapshot)["cycles"]
    assert cycle["result"] == "unschedulable"
    [unscheduled] = solve(snapshot, SolveOptions(workers=1)).unschedulable
    assert unscheduled.pod == "default/p"
