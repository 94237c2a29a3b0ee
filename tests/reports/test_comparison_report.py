"""The text of a comparison: tiers side by side, and the conclusion."""

import io

import pytest

from kubestow.models.plan import Comparison, Step
from kubestow.reports.rounds.comparison import comparison_report
from kubestow.reports.rounds.verdict import comparison_conclusion
from kubestow.reports.terminal.output import show
from kubestow.reports.terminal.view import View


def plan(scheduler, status="OPTIMAL", admissible=True, bindings=(), evictions=(), unschedulable=()):
    return {
        "instance": "dump.yaml", "scheduler": scheduler, "status": status, "tiers": [],
        "bindings": [{"pod": p, "node": n} for p, n in bindings],
        "evictions": [{"pod": p, "node": "n1", "preemptor": None, "violates": v} for p, v in evictions],
        "unschedulable": [{"pod": p, "message": "", "blockedBy": []} for p in unschedulable],
        "stats": {"wallSeconds": 1.26, "verified": True, "admissible": admissible},
    }  # fmt: skip


def tier(name, optimal, greedy, sense="max", proven=True):
    bound = optimal if proven else optimal + 2
    return {
        "name": name,
        "sense": sense,
        "optimal": optimal,
        "bound": bound,
        "proven": proven,
        "greedy": greedy,
    }


def comparison(tiers=(), first=None, pods=(), **plans):
    differ = [{"pod": p, "greedy": g, "optimal": o} for p, g, o in pods]
    optimal = plan("optimal", **plans.get("optimal", {}))
    greedy = plan("greedy", "FEASIBLE", **plans.get("greedy", {}))
    return Comparison.model_validate(
        {"optimal": optimal, "greedy": greedy, "tiers": tiers, "firstDifference": first, "pods": differ}
    )


STRANDED = comparison(
    [
        tier("scheduled[priority=1000]", 1, 1),
        tier("violations[priority=1000]", 0, 0, "min"),
        tier("scheduled[priority=100]", 3, 1),
        tier("evicted[priority=100,victim=0]", 0, 1, "min"),
    ],
    "scheduled[priority=100]",
    [("shop/web-0", "n1", "n2"), ("shop/web-1", None, "n1"), ("shop/web-2", None, "n3")],
    optimal={
        "bindings": [("shop/g", "n1"), ("shop/web-0", "n2"), ("shop/web-1", "n1"), ("shop/web-2", "n3")]
    },
    greedy={
        "bindings": [("shop/g", "n1"), ("shop/web-0", "n1")],
        "evictions": [("shop/old", ["shop/keep"])],
        "unschedulable": ["shop/web-1", "shop/web-2"],
    },
)

REPORT = """\
dump.yaml: The optimum schedules 2 more pods of priority 100 than greedy: shop/web-1, shop/web-2.

                         greedy   optimal
  ───────────────────────────────────────
  pods scheduled, of 4   2        4 (+2)
  evictions              1        0 (-1)
  PDB violations         1        0 (-1)
greedy: kube-scheduler's algorithm.
optimal: proven optimal, 1.3 s.

The optimal plan:
Bind now (4 pods)
  shop/g       on n1
  shop/web-0   on n2
  shop/web-1   on n1
  shop/web-2   on n3

Greedy evicts (1 pod, 1 violating a PDB)
  shop/old   from n1, for no pod (wasted); violates PDB shop/keep
Greedy leaves pending (2 pods)
  shop/web-1
  shop/web-2

--all lists every pod with its node, and each objective with its bound.
"""


def report(result: Comparison, *, show_all=False) -> str:
    file = io.StringIO()
    show(comparison_report(result, View(show_all=show_all)), file)
    return file.getvalue()


def test_comparison_report_matches_expected_text():
    assert report(STRANDED) == REPORT


@pytest.mark.parametrize(
    "first, sentence",
    [
        (tier("violations[priority=7]", 0, 2, "min"),
         "causes fewer PDB violations than greedy to schedule the pods of priority 7: 0 against 2."),
        (tier("evicted[priority=7,victim=-5]", 1, 3, "min"),
         "evicts fewer pods of priority -5 than greedy to schedule the pods of priority 7: 1 against 3."),
        (tier("scheduled[priority=7]", 5, 4), "schedules 1 more pod of priority 7 than greedy."),
        (tier("fallback", 0, 2, "min"), "beats greedy in skew beyond maxSkew: 0 against 2."),
        (tier("firstAvailable", 1, 4, "min"), "beats greedy in skipped firstAvailable choices: 1 against 4."),
        (tier("desiredCount", 0, 1, "min"), "beats greedy in pods short of desiredCount: 0 against 1."),
        (tier("pack", 3, 5, "min"), "beats greedy in pack: 3 against 5."),
    ],
)  # fmt: skip
def test_conclusion_describes_first_difference(first, sentence):
    assert comparison_conclusion(comparison([first], first["name"])) == f"The optimum {sentence}"


def test_equal_and_proven_means_that_greedy_is_optimal():
    result = comparison([tier("scheduled[priority=0]", 3, 3)])
    assert comparison_conclusion(result) == "Greedy is optimal here: no plan is better."


def test_equal_and_not_proven_claims_nothing():
    result = comparison([tier("scheduled[priority=0]", 3, 3, proven=False)], optimal={"status": "FEASIBLE"})
    assert (
        comparison_conclusion(result)
        == "No plan better than greedy's was found in the time limit; one may exist."
    )
    assert "5 (open)" in report(result, show_all=True)


def test_legend_counts_the_victims_that_greedy_had_just_bound():
    result = comparison(greedy={"admissible": False, "evictions": [("a/new", []), ("a/old", [])]})
    greedy = result.greedy.model_copy(update={"steps": (Step(bind="a/new", node="n1"),)})
    text = report(result.model_copy(update={"greedy": greedy}))
    assert "such as of 1 pod that it has just bound" in " ".join(text.split())


def test_inadmissible_greedy_outcome_is_reported():
    text = report(comparison(greedy={"admissible": False}))
    assert "It makes needless or invalid evictions" in text
    assert "Greedy is optimal here" not in text


def test_pod_that_only_greedy_places_is_shown():
    assert "runs only with greedy" in report(comparison(pods=[("shop/a", "n1", None)]), show_all=True)
