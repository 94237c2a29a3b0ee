"""A replacement may return to its node with another device."""

from support.builders.core import cluster, node
from support.builders.devices import (
    claim,
    device_class,
    gpu,
    model,
    pod_with_claims,
    request,
    slice_on,
    template,
)

from kubestow.planners.rebalance import api
from kubestow.planners.rebalance.round import MoveRequest
from kubestow.solver.options import SolveOptions


def test_a_pod_gives_up_the_only_device_that_a_pending_pod_can_use():
    snapshot = cluster(
        node("n"),
        slice_on("n", gpu("old", model="t4"), gpu("new", model="h100")),
        device_class(),
        template("t"),
        claim("held", has=[("r", "n", "new")], at="n", users=["any"], owner="any"),
        pod_with_claims("any", made=[("e", "held")]).owned().on("n"),
        claim("wanted", request("r", model("h100"))),
        pod_with_claims("picky", "wanted"),
    )
    best = api.rebalance(snapshot, MoveRequest(goal="admit"), SolveOptions(time_limit=60, workers=1)).optimal
    assert [(move.source, move.target) for move in best.moves] == [("n", "n")]
    assert ([binding.pod for binding in best.bindings], best.proven) == (["default/picky"], True)
