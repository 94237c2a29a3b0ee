"""The nodes that stay open to kube-scheduler while a plan is applied."""

import pytest
from support.builders.core import cluster, node, pod

from kubestow.framework.build import build_cluster
from kubestow.models.plan import Step
from kubestow.outcomes.applying.open_nodes import open_nodes
from kubestow.solver.api import solve_both

ZONE = "topology.kubernetes.io/zone"
NODES = [node(name, cpu="2").label({ZONE: name[0]}) for name in ("a1", "b1", "b2", "b3")]
WEB = pod("web").label(app="web").req(cpu="1").priority(10)
SPREADING = WEB.changed(
    lambda manifest: manifest["spec"].update(
        topologySpreadConstraints=[
            {
                "maxSkew": 1,
                "topologyKey": ZONE,
                "whenUnsatisfiable": "DoNotSchedule",
                "labelSelector": {"matchLabels": {"app": "web"}},
            }
        ]
    )
)
FULL_B1 = WEB.named("old").req(cpu="2").on("b1")
FILLER = pod("filler").req(cpu="2").priority(0)
CASES = {
    "spread keeps the pod out of a zone": ([FULL_B1, SPREADING], ["web"], ("b1", "b2", "b3")),
    "the pod fits on empty nodes": ([FULL_B1, WEB], ["web"], ("b1",)),
    "the first binding opens the zone": (
        [FULL_B1, SPREADING, SPREADING.named("next")],
        ["web", "next"],
        ("b1",),
    ),
    "the pod could preempt": ([FULL_B1, FILLER.on("b2"), WEB], ["web"], ("b1",)),
    "the pod cannot preempt": ([FULL_B1, FILLER.priority(10).on("b2"), WEB], ["web"], ("b1", "b2")),
    "preemption would not satisfy the spread": (
        [FULL_B1, FILLER.on("b2"), SPREADING],
        ["web"],
        ("b1", "b2", "b3"),
    ),
}


@pytest.mark.parametrize("pods, bound_to_a1, expected", CASES.values(), ids=CASES)
def test_node_stays_open_if_no_planned_pod_can_reach_it(pods, bound_to_a1, expected):
    snapshot = cluster(NODES, pods)
    steps = tuple(Step(bind=f"default/{name}", node="a1") for name in bound_to_a1)
    plan = solve_both(snapshot)[1].model_copy(update={"steps": steps})
    assert open_nodes(build_cluster(snapshot), plan) == expected
