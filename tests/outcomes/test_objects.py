"""The objects that a plan touches, and their validation in the replay."""

import json

import pytest
from support.assertions.expected_optima import high
from support.builders.core import budget, cluster, node, pod
from support.builders.devices import (
    alternative,
    claim,
    device_class,
    first_of,
    gpu,
    pod_with_claims,
    request,
    slice_on,
)

from kubestow.framework.build import build_cluster
from kubestow.models.kubernetes.resource_api import DeviceClass, ResourceClaim
from kubestow.models.plan import Step, in_request_order
from kubestow.outcomes.replay import ReplayFailure, replay
from kubestow.solver.api import solve_both

web = pod("v").label(app="web").req(cpu="1").priority(0)


def objects(*parts):
    optimal, _ = solve_both(cluster(*parts))
    return optimal.objects


def refusals(*parts):
    """Return evicted pod -> (its budgets, whether the eviction API refuses)."""
    return {
        touched.pod.partition("/")[2]: ([key.partition("/")[2] for key in touched.budgets], touched.refused)
        for touched in objects(*parts).pods
        if not touched.pod.endswith("/p")
    }


@pytest.mark.parametrize(
    "parts, expected",
    [
        pytest.param([web.on("a")], {"v": ([], False)}, id="a victim without a budget"),
        pytest.param(
            [web.on("a"), budget("app", app="web", allowed=1)],
            {"v": (["app"], False)},
            id="a budget that honours it",
        ),
        pytest.param(
            [web.on("a"), budget("app", app="web", allowed=0)],
            {"v": (["app"], True)},
            id="a budget that refuses it",
        ),
        pytest.param(
            [web.on("a"), budget("app", app="web", allowed=0).disrupted("v")],
            {"v": (["app"], False)},
            id="a PDB that lists it as disrupted",
        ),
        pytest.param(
            [web.on("a"), budget("all", allowed=0)],
            {"v": (["all"], True)},
            id="an empty selector, which takes all pods for the eviction API and none for preemption",
        ),
        # The eviction API does not evaluate the PDBs of a pod that has several, so none of them refuses.
        pytest.param(
            [
                web.label(tier="x").on("a"),
                budget("app", app="web", allowed=0),
                budget("x", tier="x", allowed=9),
            ],
            {"v": (["app", "x"], False)},
            id="several budgets, of which one allows nothing",
        ),
        pytest.param(
            [web.on("a"), budget("app", app="web", allowed=0, namespace="other")],
            {"v": ([], False)},
            id="a budget of another namespace",
        ),
    ],
)
def test_victim_lists_its_pdbs_and_eviction_refusal(parts, expected):
    assert refusals(node("a", cpu="1"), high.named("p").req(cpu="1"), *parts) == expected


def step(text):
    kind, name = text.split()
    return Step(**{kind: name}, **({"node": "n"} if kind == "bind" else {}))


@pytest.mark.parametrize(
    "given, expected_order",
    [
        pytest.param("mark v, mark w", "mark w, mark v", id="honoured marks come first"),
        pytest.param("mark w, mark x", "mark w, mark x", id="among equals the order of the plan holds"),
        pytest.param("mark v, bind p, mark w", "mark v, bind p, mark w", id="not across a binding"),
        pytest.param("mark v, leave v, mark w", "mark v, leave v, mark w", id="nor across a departure"),
        pytest.param("bind p, bind q", "bind p, bind q", id="bindings keep their order"),
    ],
)
def test_adjacent_marks_put_non_violating_victims_first(given, expected_order):
    """v violates its budget."""
    steps, expected = ([step(text) for text in line.split(", ")] for line in (given, expected_order))
    assert in_request_order(steps, {"v"}) == expected


def opaque(label, **fields):
    """Return a device configuration. Its driver's name serves only as a label to recognise it by."""
    return {**fields, "opaque": {"driver": label, "parameters": {"of": label}}}


def configured(item, kind, *config):
    """Return a DeviceClass or ResourceClaim with these device configurations."""
    document = json.loads(item.model_dump_json(by_alias=True, exclude_defaults=True))
    parent = document["spec"] if kind is DeviceClass else document["spec"]["devices"]
    parent["config"] = list(config)
    return kind.model_validate(document)


def test_allocation_has_api_shape():
    """It includes the request's tolerations, the applicable configuration and the node."""
    device_request = first_of(
        "r",
        alternative("big", 'device.attributes["gpu.example.com"].model == "b"'),
        alternative("any", of="other", tolerate=["x"]),
    )
    [touched] = objects(
        node("a"),
        configured(device_class(), DeviceClass, opaque("unused-class")),
        configured(device_class("other"), DeviceClass, opaque("chosen-class")),
        slice_on("a", gpu("g0", model="a", taints=[("x", "NoSchedule")])),
        configured(
            claim("c", device_request),
            ResourceClaim,
            opaque("whole-claim"),
            opaque("request", requests=["r"]),
            opaque("unused-alternative", requests=["r/big"]),
        ),
        pod_with_claims("p", "c"),
    ).claims
    result = {"request": "r/any", "driver": "gpu.example.com", "pool": "a", "device": "g0"}
    by_name = {"key": "metadata.name", "operator": "In", "values": ["a"]}
    assert json.loads(json.dumps(touched.allocation)) == {
        "devices": {
            "results": [{**result, "tolerations": [{"key": "x", "operator": "Exists"}]}],
            "config": [
                opaque("chosen-class", source="FromClass", requests=["r/any"]),
                opaque("whole-claim", source="FromClaim"),
                opaque("request", source="FromClaim", requests=["r"]),
            ],
        },
        "nodeSelector": {"nodeSelectorTerms": [{"matchFields": [by_name]}]},
    }
    assert (touched.api_version, touched.allocated, touched.consumers) == ("resource.k8s.io/v1", False, ())


def test_opaque_config_does_not_change_allocations():
    parts = [
        node("a"),
        device_class(),
        slice_on("a", gpu("g0"), gpu("g1"), gpu("g2")),
        pod_with_claims("p", "c"),
        pod_with_claims("q", "d"),
    ]
    plain = [claim("c", request("r", count=2)), claim("d")]
    with_config = [configured(item, ResourceClaim, opaque(item.name)) for item in plain]
    (one, _), (other, _) = (solve_both(cluster(*parts, *claims)) for claims in (plain, with_config))
    assert one.allocations == other.allocations
    assert one.vector() == other.vector()


def test_plan_with_wrong_objects_fails_replay():
    snapshot = cluster(node("a", cpu="1"), web.on("a"), high.named("p").req(cpu="1"))
    plan, _ = solve_both(snapshot)
    tampered = plan.objects.model_copy(
        update={"pods": tuple(p.model_copy(update={"uid": "other"}) for p in plan.objects.pods)}
    )
    with pytest.raises(ReplayFailure, match="objects do not match the steps"):
        replay(build_cluster(snapshot), plan.model_copy(update={"objects": tampered}))
    # A plan may omit its objects; the replay then does not raise.
    replay(build_cluster(snapshot), plan.model_copy(update={"objects": None}))
