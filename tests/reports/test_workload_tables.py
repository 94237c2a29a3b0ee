"""A round with too many pods for the screen is shown by workload, with its harm and decisions first."""

import io
import json
import re
import sys
from functools import cache

import click
import pytest
from rich.text import Text
from support.builders.core import cluster, node, pod
from support.paths import ROOT

import kubestow as ks
from kubestow.commands.printing import Printing
from kubestow.commands.stderr import note
from kubestow.instances.manifests import snapshot_of
from kubestow.models.plan import Plan
from kubestow.reports.rounds.plan import plan_report
from kubestow.reports.terminal.output import show
from kubestow.reports.terminal.page import Layout
from kubestow.reports.terminal.view import View

ZONE = "topology.kubernetes.io/zone"
NO_CPU = "not enough free cpu on eligible nodes"


@pytest.fixture(autouse=True)
def terminal(monkeypatch):
    monkeypatch.setenv("COLUMNS", "100")
    monkeypatch.setenv("LINES", "40")
    monkeypatch.setenv("NO_COLOR", "1")


def screen(report, n_notes=0, *, show_all=False):
    file = io.StringIO()
    show(report, file, Layout(show_all, notes=["note"] * n_notes))
    return file.getvalue()


def words(text):
    return " ".join(text.split())


def plan(n=1, *, batch="batch", ml="ml", shop="shop", cause=NO_CPU, **fields):
    """Each kind of row has `n` workloads."""
    rows = {name: [] for name in ("bindings", "evictions", "fallbacks", "placements", "pendingCauses")}
    pending = []
    for name in "abcdefghijklmnopqrstuvwxyz"[:n] if n > 1 else [""]:
        web, train = f"{shop}/web{name}", f"{ml}/train{name}"
        sizes = {web: 3, train: 4, f"{shop}/api{name}": 40}
        rows["bindings"] += [
            {"pod": f"{w}-{k}", "node": "n1"} for w, size in sizes.items() for k in range(size)
        ]
        rows["evictions"] += [
            {"pod": f"{batch}/{kind}{name}-{k}", "node": "n1", "preemptor": f"{train}-0", "violates": pdbs}
            for kind, size, pdbs in (("etl", 5, []), ("index", 2, [f"{batch}/keep{name}"]))
            for k in range(size)
        ]
        rows["fallbacks"].append(
            {"pod": f"{web}-0", "topologyKey": ZONE, "criteria": [], "applied": True, "skew": 2, "maxSkew": 1}
        )
        rows["placements"].append(
            {"podGroup": train, "key": "example.com/rack", "domain": f"r{name}-3", "scheduled": 4}
        )
        pods = [f"{ml}/embed{name}-{k}" for k in range(6)]
        rows["pendingCauses"].append({"kind": "order", "text": cause + f" ({name})" * (n > 1), "pods": pods})
        pending += [{"pod": each, "message": ""} for each in pods]
    header = {"instance": "dump.yaml", "scheduler": "optimal", "status": "OPTIMAL", "tiers": [], "stats": {}}
    return Plan.model_validate(header | rows | {"unschedulable": pending} | fields)


TABLES = """\
EVICT          PODS  FOR         HARM
batch/index-*     2  ml/train-*  2 violate PDB batch/keep
batch/etl-*       5  ml/train-*

WORKLOAD    BIND  PENDING  DECISION
shop/web-*     3        -  1 falls back: zone skew 2, maxSkew 1
ml/train-*     4        -  placed in rack r-3
shop/api-*    40        -
ml/embed-*     -        6

LEAVE PENDING  PODS  CAUSE
ml/embed-*        6  not enough free cpu on eligible nodes
"""


def test_tables_match_expected_text():
    assert f"\n\n{TABLES}\n" in screen(plan_report(plan()))
    assert TABLES in (ROOT / "docs/output.md").read_text(encoding="utf-8")


def n_rows(text):
    """Count the rows of harm, other victims, fallbacks, domains, causes and plain counts."""
    patterns = ("violate PDB", r"etl\w-\*", "falls back", "placed in rack", NO_CPU, r"api\w-\*")
    return [len(re.findall(pattern, text)) for pattern in patterns]


@pytest.mark.parametrize("n_notes", range(0, 23, 2))
def test_rows_are_cut_from_the_least_important(n_notes):
    text = screen(plan_report(plan(4)), n_notes)
    harm, victims, fallbacks, domains, causes, counts = n_rows(text)
    assert len(text.splitlines()) + n_notes <= 38
    assert min(harm, fallbacks, domains, causes) >= 1
    assert harm == 4 or max(victims, fallbacks - 1, domains - 1) == 0
    assert min(victims, fallbacks, domains) == 4 or causes == 1
    assert causes == 4 or counts == 0


def test_last_row_sums_the_omitted_workloads_and_counts_their_decisions():
    text = words(screen(plan_report(plan(26))))
    harm, _, fallbacks, domains, _, _ = n_rows(text)
    assert f"{52 - harm} more workloads {26 * 7 - 2 * harm} {26 - harm} with a violated PDB" in text
    assert (fallbacks, domains) == (1, 1)
    assert "102 more workloads 1215 156 25 with a fallback, 25 kept in one rack" in text
    assert "25 more causes 150" in text


def test_victims_without_a_controller_do_not_displace_decisions_but_static_pods_come_first():
    evictions = [{"pod": f"batch/bare{k}", "node": "n1", "preemptor": "shop/weba-0"} for k in range(50)]
    protected = [{"pod": each["pod"], "protection": "noController"} for each in evictions]
    protected[-1]["protection"] = "static"
    text = screen(plan_report(plan(4, evictions=evictions, protectedVictims=protected)))
    assert n_rows(text)[2:4] == [4, 4]
    assert "HARM batch/bare49 1 shop/weba-* protected: static pod" in words(text)


def test_long_cause_is_truncated_after_a_word_only_if_lines_are_short():
    cause = "too few devices " * 20 + "at all"
    assert cause in words(screen(plan_report(plan(cause=cause))))
    text = screen(plan_report(plan(8, cause=cause)))
    assert re.search(r" (too|few|devices) \.\.\.\n7 more causes", text)
    assert max(map(len, text.splitlines())) <= 100


def test_namespace_of_all_pods_is_omitted():
    text = screen(plan_report(plan(batch="team", ml="team", shop="team")))
    assert re.sub(r"(batch|ml|shop)/", "", words(TABLES)) in words(text)


def test_selected_namespace_is_omitted_and_others_are_kept():
    text = words(screen(plan_report(plan(4), View(namespace="ml"))))
    assert "batch/indexa-* 2 traina-* 2 violate PDB batch/keepa" in text
    assert "weba" not in text


@pytest.mark.parametrize(
    "member, name", [(pod("x").member("job"), "job"), (pod("x").replica("job", "workers"), "job/workers")]
)
def test_members_of_a_pod_group_share_the_row_of_its_domain(member, name):
    pods = {f"ml/train-{k}": member.priority(7).build() for k in range(4)}
    placement = {"podGroup": f"default/{name}", "key": "rack", "domain": "r-3", "scheduled": 4}
    text = words(screen(plan_report(plan(placements=[placement]), View(pods=pods))))
    assert f"default/{name} 7 4 - placed in rack r-3" in text
    assert "train-*" not in text


def test_all_lists_every_pod_with_its_node():
    large = plan(4)
    text = words(screen(plan_report(large, View(show_all=True)), show_all=True))
    assert all(f"{each.pod} on n1" in text for each in large.bindings)
    assert all(f"{each.pod} from n1" in text for each in large.evictions)
    assert "WORKLOAD" not in text


@cache
def generated(shape, n_nodes):
    with pytest.MonkeyPatch.context() as patch:
        patch.syspath_prepend(ks.__path__[0])  # the benchmarks are not installed
        from benchmarks.gate.campus import campus_cluster
        from benchmarks.gate.edge.cluster import edge_cluster
        from benchmarks.gate.inference.cluster import inference_cluster

    make = {"campus": campus_cluster, "edge": edge_cluster, "inference": inference_cluster}[shape]
    return snapshot_of(make(0, n_nodes))


@pytest.mark.slow
@pytest.mark.parametrize("command", ["solve", "compare"])
@pytest.mark.parametrize("n_nodes", [12, 30])
@pytest.mark.parametrize("shape", ["campus", "edge", "inference"])
def test_generated_round_shows_its_pdb_rack_fallback_and_cause_on_one_screen(shape, n_nodes, command):
    snapshot = generated(shape, n_nodes)
    result = getattr(ks, command)(snapshot, work_limit=0.5)
    best = result.plan if command == "solve" else result.comparison.optimal
    text = screen(result.report(View(pods={each.key: each for each in snapshot.pods})), n_notes=1)
    assert len(text.splitlines()) <= 37
    assert max(len(line) for line in text.splitlines() if not line.startswith("next:")) <= 100
    pdbs = {pdb for each in best.evictions for pdb in each.violates}
    assert not pdbs or any(f"PDB {pdb}" in words(text) for pdb in pdbs)
    assert not best.placements or any(f" {each.domain}" in text for each in best.placements)
    assert any(each.applied for each in best.fallbacks) == bool(re.search(r"\d falls? back: ", text))
    assert any(each.text[:40] in words(text) for each in best.pending_causes)


STATIC = cluster(
    node("a", cpu="4"),
    pod("etcd").req(cpu="4").annotate("kubernetes.io/config.mirror", "1").on("a"),
    pod("urgent").req(cpu="4").priority(100),
)
PROTECTED = [{"pod": "default/etcd", "protection": "static"}]


def test_protected_victim_is_in_the_document_and_the_report():
    solved = ks.solve(STATIC, work_limit=1)
    assert solved.to_dict()["protectedVictims"] == PROTECTED
    assert "1 protected pod evicted" in str(solved)
    assert "for default/urgent; protected: static pod" in words(str(solved))


def test_comparison_records_the_protected_victims_of_both_plans():
    compared = ks.compare(STATIC, work_limit=1)
    assert [compared.to_dict()[name]["protectedVictims"] for name in ("optimal", "greedy")] == [PROTECTED] * 2
    assert "protected pods evicted 1 1" in words(str(compared))


def test_plan_of_an_earlier_release_opens_without_protected_victims():
    document = json.loads((ROOT / "tests/data/compat/0.7.0/plan.json").read_text())
    stored = Plan.model_validate(document)
    assert stored.protected_victims == ()
    assert "protectedVictims" not in stored.model_dump(by_alias=True)
    assert "protected" not in screen(plan_report(stored))


@pytest.mark.parametrize(
    "gain, tier, line",
    [
        (0, "scheduled[priority=5]", "Worse than kube-scheduler: 1 more eviction"),
        (2, "scheduled[priority=5]", "schedules 2 more pods of priority 5. Cost: 1 more eviction"),
        (1, "violations[priority=5]", ": 1 fewer PDB violation to schedule the pods of priority 5."),
        (
            2,
            "evicted[priority=5,victim=1]",
            ": 2 fewer victims of priority 1 to schedule the pods of priority 5.",
        ),
    ],
)
def test_cost_follows_the_gain_if_that_is_recorded(gain, tier, line):
    losses = {"violations": 0, "evictions": 1, "runningPods": 0, "firstDifference": tier, "gain": gain}
    assert line in words(screen(plan_report(plan(losses=losses))))


class Terminal(io.StringIO):
    def isatty(self):
        return True


def with_notes(report, notes, monkeypatch):
    """Return a terminal's text after a report and its notes."""
    with monkeypatch.context() as patch, click.Context(click.Command("solve")):
        patch.setattr(sys, "stdout", terminal := Terminal())
        patch.setattr(sys, "stderr", terminal)
        for each in notes:
            note(each, waits=True)
        Printing(output="table").emit({}, lambda: report)
    return terminal.getvalue()


def test_terminal_wraps_a_note_between_words(monkeypatch):
    text = with_notes(Text("answer"), ["kube-scheduler " * 15], monkeypatch)
    assert text.split() == ["kubestow:", "note:", *["kube-scheduler"] * 15, "answer"]
    assert max(map(len, text.splitlines())) <= 100


@pytest.mark.parametrize("n_workloads, n_shown", [(1, 3), (8, 1)])
def test_notes_are_folded_only_if_they_would_displace_a_decision(n_workloads, n_shown, monkeypatch):
    text = with_notes(plan_report(plan(n_workloads)), [f"remark {k} " * 12 for k in range(3)], monkeypatch)
    assert text.count("kubestow: note:") == n_shown
    assert ("-v shows 2 more notes" in words(text)) == (n_shown == 1)
    assert len(text.splitlines()) <= 38
