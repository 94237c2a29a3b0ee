"""The independent Boolean model agrees with exhaustive search and handles larger rounds."""

import json
from dataclasses import replace

import pytest
from support.assertions.plans import failure_report as words
from support.builders.core import cluster, group, node, pod
from support.builders.devices import (
    alternative,
    claim,
    device_class,
    first_of,
    gpu,
    model,
    pod_with_claims,
    request,
    slice_on,
)
from support.generators.devices import tiny_devices, tiny_mixed
from support.generators.group_trees import tiny_trees
from support.generators.groups import tiny_groups
from support.generators.guards import tiny_guards
from support.generators.rounds import tiny
from support.generators.volumes import tiny_volumes
from support.generators.why import OPTIONS
from support.oracle.placing import places_any
from support.sweeps import few_or_all

from kubestow.diagnosis.why.question import why
from kubestow.framework.build import build_cluster
from kubestow.models.kubernetes.resource_api import ResourceClaim
from kubestow.planners.check.booleans.resolve import is_queried_pod_placeable
from kubestow.planners.check.documents import check_document
from kubestow.planners.check.exhaustive import MAX_NODES

CORE_CLAIM = "no plan places it while all of them apply"
FAMILIES = (tiny_devices, tiny_mixed, tiny_groups, tiny_guards, tiny, tiny_volumes, tiny_trees)


def checked_verdicts(snapshot):
    """Check the model's verdict on each pending pod against exhaustive search; return the verdicts."""
    answers = []
    for i in build_cluster(snapshot).pending:
        key = build_cluster(snapshot).pods[i].key
        queried = build_cluster(replace(snapshot, asked=(key,)))
        if (verdict := is_queried_pod_placeable(queried)) is not None:
            assert verdict == places_any(queried), words(snapshot, f"{key} has a place: {verdict}")
        answers.append(verdict)
    return answers


@pytest.mark.slow
@pytest.mark.parametrize("make", FAMILIES)
def test_boolean_model_matches_exhaustive_search(make):
    verdicts = {answer for seed in range(5, 8) for answer in checked_verdicts(make(seed))}
    assert verdicts & {True, False}


@pytest.mark.slow
@pytest.mark.parametrize("make", FAMILIES)
def test_boolean_model_matches_exhaustive_search_on_many_seeds(make):
    answers = [answer for seed in range(8, few_or_all(20, 150)) for answer in checked_verdicts(make(seed))]
    assert {True, False} <= {*answers}


def is_placeable(*objects, queried="default/p"):
    """Return the model's verdict for a pod on a node with two GPUs of different models."""
    cards = gpu("x", model="one"), gpu("y", model="two")
    snapshot = cluster(node("n"), device_class(), slice_on("n", *cards), *objects)
    return is_queried_pod_placeable(build_cluster(replace(snapshot, asked=(queried,))))


HELD = [
    claim("held", has=[("r", "n", "x")], at="n", users=("v",)),
    pod_with_claims("v", "held").on("n").priority(9),
]


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param([claim("c", request("r", mode="All"))], True, id="all devices are free"),
        pytest.param(
            [claim("c", request("r", mode="All")), *HELD], False, id="mode All with one device in use"
        ),
        pytest.param([claim("c", request("r", count=2)), *HELD], False, id="two requested with one in use"),
        pytest.param(
            [claim("c", request("r", count=2, admin=True)), *HELD],
            True,
            id="admin access ignores other allocations",
        ),
        pytest.param(
            [claim("c", request("r", mode="All"), match="model")], False, id="mode All with different models"
        ),
        pytest.param(
            [claim("c", request("r", count=2), distinct="model")], True, id="two devices that differ"
        ),
        pytest.param(
            [claim("c", first_of("r", alternative("a", model("none")), alternative("b")))],
            True,
            id="second alternative is available",
        ),
        pytest.param(
            [claim("c", first_of("r", alternative("a", model("none")), alternative("b", count=3)))],
            False,
            id="no alternative is available",
        ),
        pytest.param([claim("c", request("r", of="none"))], False, id="missing class"),
        pytest.param([claim("c", has=[("r", "n", "x")], at="n")], True, id="claim is already allocated"),
        pytest.param(
            [claim("c", has=[("r", "m", "x")], at="m")], True, id="allocation on another node is released"
        ),
        pytest.param(
            [claim("c", request("r", model("one"))), claim("d", request("r", model("one")))],
            True,
            id="a claim of another pod",
        ),
    ],
)
def test_boolean_model_decides_every_claim_kind(objects, expected):
    assert is_placeable(*objects, pod_with_claims("p", "c")) is expected


def test_pod_needs_access_to_its_allocated_devices():
    """A running pod holds the devices, which the second node cannot access."""
    shared = claim("c", has=[("r", "n", "x")], at="n", users=("q",))
    running = pod_with_claims("q", "c").on("n").priority(9)
    away = pod_with_claims("p", "c").select({"kubernetes.io/hostname": "m"})
    assert is_placeable(node("m"), shared, running, away) is False
    assert is_placeable(node("m"), shared, running, pod_with_claims("p", "c")) is True


# -- rounds that are too large for a search --

CARDS = 4


def large(*, members=3, cards=3):
    """Return 30 nodes with four GPUs each, and a gang whose members each need `cards` GPUs of one model.

    Each node has two GPUs of each model, and runs a pod that the gang may evict.
    """
    nodes = [node(f"n{k}", cpu="8") for k in range(MAX_NODES)]
    slices = [
        slice_on(f"n{k}", *(gpu(f"g{c}", model=f"m{c % 2}") for c in range(CARDS))) for k in range(MAX_NODES)
    ]
    victims = [pod(f"v{k}").req(cpu="1").on(f"n{k}") for k in range(MAX_NODES)]
    gang = [
        part
        for k in range(members)
        for part in (
            claim(f"c{k}", request("r", count=cards), match="model"),
            pod_with_claims(f"p{k}", f"c{k}").req(cpu="1").member("g").priority(5),
        )
    ]
    return [*nodes, device_class(), *slices, *victims, group("g", gang=members), *gang]


def unconstrained(item):
    """Remove the constraints of a ResourceClaim; return other objects unchanged."""
    if not isinstance(item, ResourceClaim):
        return item
    devices = item.spec.devices.model_copy(update={"constraints": ()})
    return item.model_copy(update={"spec": item.spec.model_copy(update={"devices": devices})})


def why_document(objects, name):
    """Return the JSON output of `explain --why`."""
    return json.loads(json.dumps(why(cluster(*objects), name, OPTIONS)))


def core_finding(objects, document):
    [finding] = [item for item in check_document(cluster(*objects), document) if item.claim == CORE_CLAIM]
    return finding


@pytest.mark.slow
def test_device_core_on_thirty_nodes_is_solved_again():
    objects = large()
    document = why_document(objects, "g")
    assert document["proof"]["kind"] == "search"
    assert core_finding(objects, document) == (
        CORE_CLAIM,
        True,
        "solved again with an independent Boolean model",
    )


@pytest.mark.slow
def test_wrong_device_core_on_thirty_nodes_is_refused():
    """Without the constraint, each claim can get three GPUs, so `check` finds a plan for the gang."""
    objects = large()
    document = why_document(objects, "g")
    document["core"] = [row for row in document["core"] if row["kind"] != "deviceConstraint"]
    assert document["core"]
    finding = core_finding(objects, document)
    assert finding.holds is False
    gang = ("default/p0", "default/p1", "default/p2")
    loose = [unconstrained(item) for item in objects]
    assert is_queried_pod_placeable(build_cluster(replace(cluster(*loose), asked=gang))) is True


@pytest.mark.slow
def test_an_answer_about_another_round_is_refused():
    """Two GPUs of one model exist, but the answer is for a round that requested three."""
    document = why_document(large(), "g")
    assert any(not item.holds for item in check_document(cluster(*large(cards=2)), document))
