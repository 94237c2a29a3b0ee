"""The exact text of the what-if report."""

import io

import pytest
from support.builders.what_if import changed, cluster, node, pod

from kubestow.models.results.what_if import WhatIf
from kubestow.planners.what_if.answer import what_if
from kubestow.reports.diagnosis.wording import worded
from kubestow.reports.html.page import changes_page
from kubestow.reports.rounds.what_if import what_if_report
from kubestow.reports.terminal.output import show
from kubestow.reports.terminal.page import LINES, Layout
from kubestow.solver.options import SolveOptions

PAGE = """\
cluster: scheduling before and after a change
  pods are affected in 1 of 2 scenarios

Rounds
           scheduled   evictions   violations   greedy              first difference         proof
  ─────────────────────────────────────────────────────────────────────────────────────────────────────────
  before      1 of 1           0            0   1 of 1, 0 evicted                            proven optimal
  test        1 of 1           0            0   1 of 1, 0 evicted   none                     proven optimal
  test        0 of 2           0            0   0 of 2, 0 evicted   scheduled[priority=10]   proven optimal

test
  note: Pod shop/p: the change does not affect scheduling
Nothing changes for any pod.

Tiers, most important first
  tier                     before         bound   greedy   after         bound   greedy
  ─────────────────────────────────────────────────────────────────────────────────────
  scheduled[priority=10]        1   1 (counted)        1       1   1 (counted)        1

test
  removed nodes: n2
  recreated pods: shop/r
Best plan: 2 pods left pending.
Greedy: 2 pods left pending.

Tiers, most important first
  tier                     before         bound   greedy   after             bound   greedy
  ───────────────────────────────────────────────────────────────────────────────────────────────────────────────
  scheduled[priority=10]        1   1 (counted)        1       0   0 (solver only)        0   \
<- first difference

Affected pods
  pod      before   after
  ──────────────────────────────────────────────────
  shop/p   n2       -       pending after the change
  shop/r   n2       -       pending after the change

Why pods are pending after the change
  2 pods: more cpu is requested than any of the eligible nodes has
    shop/p, shop/r
    shop/p needs 2 cpu; n1 has 1 allocatable

Assumptions
  - new pods equal the old ones, as the input lacks their controller: ReplicaSet shop/r
  - the Node objects are deleted, and their pods with them: n2
"""


DIFFERS = "scheduled[priority=10]"


def answer() -> WhatIf:
    before = cluster(
        node("n1", cpu="1"),
        node("n2"),
        pod("p", cpu="2", priority=10),
        pod("r", "n2", "ReplicaSet/r", cpu="2", priority=0),
    )
    no_op = {"set": "pod/p", "field": "spec.priority", "value": 10}
    scenarios = [changed(before, no_op), changed(before, {"remove": "n2"})]
    return worded(what_if(before, scenarios, SolveOptions(workers=1)))


def render(result: WhatIf) -> str:
    file = io.StringIO()
    show(what_if_report(result), file)
    return file.getvalue()


@pytest.mark.slow
def test_many_scenarios_get_row_each_with_most_harmful_first():
    two = answer()
    harmless, harmful = two.scenarios
    many = two.model_copy(update={"scenarios": (*[harmless] * 70, harmful)})
    lines = render(many).splitlines()
    assert len(lines) <= LINES
    assert lines[1] == "  pods are affected in 1 of 71 scenarios"
    assert "2 pods left pending" in lines[7]
    assert lines[-1].startswith("--all shows each scenario's")
    file = io.StringIO()
    show(what_if_report(many), file, Layout(show_all=True))
    assert file.getvalue().count("Tiers, most important first") == 71


def test_what_if_report_matches_expected_text():
    assert render(answer()) == PAGE


def test_unproven_tier_is_marked_open_with_its_gap():
    result = answer()
    scenario = result.scenarios[1]
    tiers = [
        tier.model_copy(update={"after": tier.after.model_copy(update={"bound": 1, "proven": False})})
        if tier.name == DIFFERS
        else tier
        for tier in scenario.tiers
    ]
    plan = scenario.after.optimal
    open_tiers = [
        tier.model_copy(update={"bound": 1, "proven": False}) if tier.name == DIFFERS else tier
        for tier in plan.tiers
    ]
    plan = plan.model_copy(update={"tiers": tuple(open_tiers), "status": "FEASIBLE"})
    after = scenario.after.model_copy(update={"optimal": plan})
    scenario = scenario.model_copy(update={"tiers": tuple(tiers), "after": after})
    page = render(result.model_copy(update={"scenarios": (scenario,)}))
    assert "scheduled pods of priority 10: 0, the optimum has 0 to 1" in " ".join(page.split())
    assert "1 (open)" in page
    assert "after the change: 2 pods left pending (not proven optimal)" in page


def test_html_page_starts_with_headline():
    page = changes_page(answer())
    assert page.index("pods are affected in 1 of 2 scenarios") < page.index("<table")
