"""Cases in which device identity matters, so that counting devices by kind is not enough.

The model merges interchangeable devices into one *kind*. If it matters which of them a claim gets, each
device becomes its own kind (`distinct_devices`). Above `MAX_DISTINCT_DEVICES` they are merged all the same,
which `ignores_identity` records.
"""

import pytest
from support.builders.core import cluster, node, pod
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

from kubestow.encoders import device_problem
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.runtime.deadline import NEVER
from kubestow.solver.decoder.assignment import Assignment
from kubestow.solver.decoder.sequencer import Sequencer

A, GPU = node("a"), device_class()
p, q = pod_with_claims("p", "x"), pod_with_claims("q", "y")
LINKED = [gpu("g0", link=0), gpu("g1", link=1), gpu("g2", link=0)]
ALL_OR_ONE = first_of("r", alternative("all", mode="All"), alternative("one"))

# name -> (the node's devices, claims and pods, whether device identity matters)
ROUNDS = {
    "one each": ([gpu("g0"), gpu("g1")], [claim("x"), claim("y"), p, q], False),
    "fixed count with matchAttribute": (LINKED, [claim("x", request("r", count=2), match="link"), p], False),
    "adminAccess": ([gpu("g0"), gpu("g1")], [claim("x", request("r", admin=True)), p], True),
    "adminAccess on a claim without pending pod": (
        [gpu("g0"), gpu("g1")],
        [claim("x", request("r", admin=True)), claim("y"), q],
        False,
    ),
    "a selector that fails": (
        [gpu("g0", model="m"), gpu("g1")],
        [claim("x", request("r", model("m"))), p],
        True,
    ),
    "selector that does not fail": ([gpu("g0", model="m")], [claim("x", request("r", model("m"))), p], False),
    "mode All with devices that may not match": (LINKED, [claim("x", ALL_OR_ONE, match="link"), p], True),
    "mode All with matching devices": (LINKED[::2], [claim("x", ALL_OR_ONE, match="link"), p], False),
    "mode All with devices that are not distinct": (
        LINKED,
        [claim("x", ALL_OR_ONE, distinct="link"), p],
        True,
    ),
    "mode All without the attribute": ([gpu("g0")], [claim("x", ALL_OR_ONE, match="link"), p], True),
    "an extended resource": (
        [gpu("g0"), gpu("g1")],
        [device_class("served", serves="example.com/gpu"), pod("p").req({"example.com/gpu": "1"})],
        False,
    ),
    "extended resource whose class selector fails": (
        [gpu("g0", model="m"), gpu("g1")],
        [
            device_class("served", model("m"), serves="example.com/gpu"),
            pod("p").req({"example.com/gpu": "1"}),
        ],
        True,
    ),
}


def problem_of(name):
    devices, objects, _ = ROUNDS[name]
    return build_problem(build_cluster(cluster(A, GPU, slice_on("a", *devices), objects)))


@pytest.mark.parametrize("name", ROUNDS)
def test_devices_are_not_merged_if_identity_matters(name):
    devices = problem_of(name).devices
    _, _, matters = ROUNDS[name]
    assert devices.distinct_devices == matters
    assert not devices.ignores_identity  # these rounds are below the limit
    if matters:
        assert all(len(kind.devices) == 1 for kind in devices.kinds)


def test_equal_requests_share_class_unless_identity_matters():
    assert len(problem_of("one each").classes) == 1
    claims = [claim(name, request("r", model("m"))) for name in "xy"]
    devices = [gpu("g0", model="m"), gpu("g1")]
    problem = build_problem(build_cluster(cluster(A, GPU, slice_on("a", *devices), claims, p, q)))
    assert len(problem.classes) == 2


@pytest.mark.parametrize("name", ["adminAccess", "a selector that fails"])
@pytest.mark.parametrize("limit, has_conflict", [(1, False), (64, True)])
def test_no_conflict_is_derived_above_distinct_device_limit(name, limit, has_conflict, monkeypatch):
    """A conflict tells the model to exclude an assignment for which no binding order was found.

    With merged devices that would be wrong: the order may have failed only for one choice of devices.
    """
    monkeypatch.setattr(device_problem, "MAX_DISTINCT_DEVICES", limit)
    problem = problem_of(name)
    assert problem.devices.ignores_identity == (not has_conflict)
    sequencer = Sequencer(problem)
    sequencer.context.fits = lambda *_: False  # every binding order fails
    monkeypatch.setattr("kubestow.solver.decoder.deferring.fits", sequencer.context.fits)
    [pending_pod] = problem.cluster.pending
    on_first_node_without_victims = Assignment({pending_pod: 0}, frozenset())
    result = sequencer.order(on_first_node_without_victims, NEVER)
    assert result.moves is None
    assert (result.conflict is not None) == has_conflict
