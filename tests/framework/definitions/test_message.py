"""Messages and ordering of scheduling cycles."""

import pytest
from support.builders.core import cluster, node, pod
from support.runners.filters import run_pass

from kubestow.framework.definitions.message import fit_error
from kubestow.framework.runs.trace import trace


def filter_message(too_small, tainted):
    nodes = [node(f"s{k}", cpu="1") for k in range(too_small)] + [
        node(f"t{k}").taint("x", "y") for k in range(tainted)
    ]
    return run_pass(*nodes, pod("p").req(cpu="2").never())["p"]["message"].partition(". ")[0]


@pytest.mark.parametrize(
    "too_small, tainted, body",
    [
        pytest.param(
            10,
            1,
            "1 node(s) had untolerated taint(s), 10 Insufficient cpu",
            id="space sorts before a digit",
        ),
        pytest.param(
            10,
            2,
            "10 Insufficient cpu, 2 node(s) had untolerated taint(s)",
            id="counts sort as text, not as numbers",
        ),
        pytest.param(
            2, 1, "1 node(s) had untolerated taint(s), 2 Insufficient cpu", id="by count, then by reason"
        ),
    ],
)
def test_reasons_are_counted_and_sorted(too_small, tainted, body):
    assert filter_message(too_small, tainted) == f"0/{too_small + tainted} nodes are available: {body}"


def test_reasons_are_sorted_as_text_and_omitted_without_nodes():
    reasons = {"Too many pods": 2, "Insufficient cpu": 10, "Insufficient memory": 0}
    assert fit_error(12, reasons) == "0/12 nodes are available: 10 Insufficient cpu, 2 Too many pods."


def test_cluster_without_nodes_reports_no_nodes_available():
    cycle = run_pass(pod("p"))["p"]
    assert (cycle["message"], cycle["result"]) == ("no nodes available to schedule pods", "unschedulable")
    assert "error" not in cycle


def test_message_omits_claims_without_dra():
    cycle = run_pass(node("a", cpu="1"), pod("p").req(cpu="2"), gates="DynamicResourceAllocation=false")["p"]
    assert cycle["message"] == (
        "0/1 nodes are available: 1 Insufficient cpu. "
        "preemption: 0/1 nodes are available: 1 Preemption is not helpful for scheduling."
    )


def test_pass_visits_pods_in_queue_order():
    document = trace(
        cluster(
            node("a"),
            pod("late").created(1),
            pod("early").created(9),
            pod("high").priority(5).created(1),
            pod("gated").gated(),
            pod("gone").terminating(),
            pod("elsewhere").scheduler("other"),
            pod("ghost").on("nowhere"),
        )
    )
    assert [cycle["pod"] for cycle in document["cycles"]] == ["default/high", "default/early", "default/late"]


def test_equal_totals_go_to_the_smallest_name():
    cycle = run_pass(node("n7"), node("n12"), pod("p"))["p"]
    assert cycle["totals"]["n7"] == cycle["totals"]["n12"]
    assert cycle["node"] == "n12"
