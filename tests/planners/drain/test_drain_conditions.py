"""An impossible drain is conditional if it becomes possible once a PDB's other pods are ready."""

import pytest
from support.builders.core import cluster, node, pod
from support.runners.drains import drain

from kubestow.models.kubernetes.policy import PodDisruptionBudget
from kubestow.planners.moves.task import DrainOptions
from kubestow.solver.options import SolveOptions

WEB = pod("v").label(app="web").owned().req(cpu="2").on("a")
PAIR = (node("a"), WEB, WEB.named("w"))
REPELLING = WEB.anti("zone")
SWAP = (
    *(node(name, zone=zone) for name, zone in zip("abcd", "1212", strict=True)),
    REPELLING.nodes("zone", "In", "2"),
    REPELLING.named("w").on("b").nodes("zone", "In", "1"),
)
OTHER_NODE = (node("b", cpu="3"), *(WEB.named(name).req(cpu="1").on("b") for name in "xyz"))


def web_budget(allowed, unready):
    status = {"disruptionsAllowed": allowed, "desiredHealthy": 2, "currentHealthy": 2 + allowed}
    return PodDisruptionBudget.model_validate(
        {
            "metadata": {"name": "web"},
            "spec": {"minAvailable": 2, "selector": {"matchLabels": {"app": "web"}}},
            "status": status | {"expectedPods": 2 + allowed + unready},
        }
    )


@pytest.mark.parametrize(
    "objects, nodes, rolling, allowed, unready, is_conditional",
    [
        pytest.param(PAIR, "a", 1, 1, 1, True, id="both pods may then wait for their node"),
        pytest.param(PAIR, "a", 1, 1, 0, False, id="all pods are ready"),
        pytest.param(PAIR, "a", 1, 0, 2, True, id="closed PDB also causes the shortage"),
        pytest.param(PAIR, "a", 1, 0, 1, False, id="one disruption is too few"),
        pytest.param(PAIR, "a", None, 0, 2, False, id="the node never returns"),
        pytest.param((*PAIR, pod("bare").on("a")), "a", 1, 1, 1, False, id="a pod is unmovable"),
        pytest.param((*PAIR, *OTHER_NODE), "ab", 1, 1, 2, True, id="several first nodes"),
        pytest.param(SWAP, "ab", None, 1, 1, True, id="a swap needs two disruptions"),
        pytest.param(SWAP, "ab", None, 1, 0, False, id="a swap with all pods ready"),
    ],
)
def test_condition_matches_the_drain_with_ready_pods(
    objects, nodes, rolling, allowed, unready, is_conditional
):
    def answer(budget, *pending):
        snapshot = cluster(*objects, *pending, budget)
        return drain(snapshot, list(nodes), DrainOptions(rolling=rolling), SolveOptions(workers=1))

    now = answer(web_budget(allowed, unready), *(pod(f"new-{k}").label(app="web") for k in range(unready)))
    assert (now.verdict, bool(now.conditions)) == ("impossible", is_conditional)
    assert answer(web_budget(allowed + unready, 0)).verdict == (
        "possible" if is_conditional else "impossible"
    )
