"""The reports of `solve` and `compare` fit a terminal of 100 by 40, and no shortening hides a loss."""

import io
import re

import pytest
from rich.console import Group
from support.docs.manual import run

import kubestow as ks
from kubestow.models.plan import Comparison, Plan
from kubestow.reports.rounds.comparison import comparison_report
from kubestow.reports.rounds.plan import plan_report
from kubestow.reports.terminal.evictions import evictions_section
from kubestow.reports.terminal.output import section, show
from kubestow.reports.terminal.page import Layout
from kubestow.reports.terminal.text import Loss
from kubestow.reports.terminal.view import EVERYTHING

TIER = "scheduled[priority=30]"
PODS = [f"team-{k // 3}/inference-server-{k}" for k in range(120)]


@pytest.fixture(autouse=True)
def terminal(monkeypatch):
    for name, value in {"COLUMNS": "100", "FORCE_COLOR": "1", "TERM": "xterm", "NO_COLOR": ""}.items():
        monkeypatch.setenv(name, value)


def screen(report, notes=()):
    file = io.StringIO()
    show(report, file, Layout(notes=notes))
    return re.sub(r"\x1b\[[\d;]*m", "", file.getvalue()).splitlines()


def joined(lines):
    return " ".join(" ".join(lines).split())


def plan(scheduler, n_placed, n_evicted, n_violations, **fields):
    """The last victims violate a PDB."""
    evictions = [
        {"pod": f"batch/job{k}", "node": "n", "preemptor": PODS[k],
         "violates": ["batch/keep"] * (k >= n_evicted - n_violations)}
        for k in range(n_evicted)
    ]  # fmt: skip
    return Plan(
        instance="dump.yaml",
        scheduler=scheduler,
        status="FEASIBLE",
        tiers=[{"name": TIER, "sense": "max", "value": n_placed, "bound": 120, "proven": False}],
        bindings=[{"pod": pod, "node": "n"} for pod in PODS[n_evicted:n_placed]],
        nominations=[{"pod": e["preemptor"], "node": "n", "victims": [e["pod"]]} for e in evictions],
        evictions=evictions,
        unschedulable=[{"pod": pod, "message": "no node"} for pod in PODS[n_placed:]],
        stats={},
        **fields,
    )


OPTIMAL = plan("optimal", 100, 70, 2, extra_rights=[{"right": "device", "priority": 30, "pods": PODS[:9]}])
GREEDY = plan("greedy", 80, 40, 1)
COMPARISON = Comparison(
    optimal=OPTIMAL,
    greedy=GREEDY,
    equal_rights=plan("optimal", 85, 40, 0),
    tiers=[{"name": TIER, "sense": "max", "optimal": 100, "bound": 120, "proven": False, "greedy": 80}],
    first_difference=TIER,
    pods=[],
    running=[
        {"priority": p, "before": 50, "greedy": 50, "equalRights": 50, "optimal": 51 if p else 10}
        for p in range(30, -1, -1)
    ],
)


@pytest.mark.parametrize("n_notes", [0, 3])
@pytest.mark.parametrize("command", ["solve", "compare"])
def test_large_round_fits_the_screen_with_its_notes_and_shows_its_violations(command, n_notes):
    report = plan_report(OPTIMAL) if command == "solve" else comparison_report(COMPARISON)
    lines = screen(report, ["x" * 250] * n_notes)
    assert 35 <= len(lines) + 3 * n_notes <= 38
    assert max(map(len, lines)) <= 100
    assert re.search(r"HARM batch/job68 1 \S+ 1 violates PDB batch/keep batch/job69", joined(lines))


@pytest.mark.parametrize("n_notes", [0, 30])
def test_verdict_has_both_gains_and_every_loss_with_its_option(n_notes):
    text = joined(screen(comparison_report(COMPARISON), ["note"] * n_notes))
    assert text.startswith(
        "dump.yaml: The best plan found schedules 20 more pods of priority 30 than greedy. Under "
        "kube-scheduler's preemption rules (same-rules), a plan schedules 5 more pods of priority 30 "
        "than greedy. "
        "Cost, compared with greedy: 1 more PDB violation (forbid with --max-violations 1); 30 more "
        "evictions (forbid with --max-evictions 40); 10 fewer running pods (to schedule more important "
        "pods). greedy same-rules optimal"
    )
    assert "of priority 0 50 50 10 (-40)" in text


@pytest.mark.parametrize("n_notes", [0, 3])
def test_comparison_of_a_small_round_lists_every_pod_with_its_node(n_notes):
    optimal = plan("optimal", 4, 1, 1).model_copy(update={"unschedulable": ()})
    comparison = COMPARISON.model_copy(update={"optimal": optimal, "equal_rights": None})
    lines = screen(comparison_report(comparison), ["note"] * n_notes)
    assert len(lines) + n_notes <= 38
    assert all(f"{pod} on n" in joined(lines) for pod in optimal.placed())
    assert "batch/job0 from n" in joined(lines)


@pytest.mark.parametrize("n_notes", [0, 30])
@pytest.mark.parametrize("command", ["solve", "compare"])
def test_large_round_keeps_its_totals_and_names_the_option_for_the_rest(command, n_notes):
    optimal = plan("optimal", 120, 70, 0)
    comparison = COMPARISON.model_copy(update={"optimal": optimal})
    report = plan_report(optimal) if command == "solve" else comparison_report(comparison)
    text = joined(screen(report, ["note"] * n_notes))
    assert "WORKLOAD BIND NOMINATE 40 workloads 50 70" in text
    assert "--all lists every pod with its node" in text


def test_many_device_allocations_do_not_fill_the_screen():
    device = {"request": "gpu", "pool": "n", "device": "gpu-0"}
    claims = [{"claim": f"ml/claim{k}", "devices": [device]} for k in range(100)]
    optimal = plan("optimal", 1, 0, 0, allocations=claims).model_copy(update={"unschedulable": ()})
    text = joined(screen(plan_report(optimal)))
    assert "Allocate devices (100 claims)" in text
    assert text.count("gpu=n/gpu-0") <= 3


def test_rights_that_were_not_counted_qualify_the_headline_of_a_crowded_screen():
    changes = {"optimal": plan("optimal", 100, 70, 2, extra_rights_unknown=True), "equal_rights": None}
    lines = screen(comparison_report(COMPARISON.model_copy(update=changes)), ["note"] * 30)
    assert "may need preemptions that kube-scheduler does not make" in joined(lines[:2])
    assert "no time to check" in joined(lines)


def test_given_schedulers_pending_pods_are_explained_instead_of_greedys():
    causes = [{"kind": "order", "text": "its own cause", "pods": PODS[79:]}]
    given = plan("given", 79, 40, 1, pending_causes=causes)
    text = joined(screen(comparison_report(COMPARISON.model_copy(update={"given": given}))))
    assert f"Unlike greedy, it leaves {PODS[79]} pending." in text
    assert "its own cause" in text
    assert "Greedy leaves" not in text


def test_shortened_tables_keep_their_losses():
    rows = [(f"shop/web-{k}", Loss("lost") if k == 99 else "moved") for k in range(100)]
    assert "shop/web-99 lost" in joined(screen(Group(*section("Pods", ("pod", ""), rows, max_rows=3))))
    victims = evictions_section("Evictions", OPTIMAL.evictions, EVERYTHING)
    assert "batch/job69" in screen(Group(*victims))[5]


def test_table_is_not_padded_beyond_the_terminal():
    lines = screen(Group(*section("Pods", ("pod", "why"), [("shop/a", "word " * 30)])))
    assert max(map(len, lines)) == 100


@pytest.mark.slow
def test_page_has_three_outcomes_and_their_roles(tmp_path):
    file, page = tmp_path / "result.json", tmp_path / "page.html"
    file.write_text(
        ks.compare("tree-makes-room-as-one", work_limit=2).comparison.model_dump_json(by_alias=True)
    )
    assert run(f"kubestow report {file} -o {page}").exit_code == 0
    html = page.read_text()
    assert re.findall(r'<li class="card ([\w-]+)"', html) == ["optimal", "greedy", "same-rules"]
    assert html.count(" to bind now, ") == 3
    assert "Resource requests" in html
