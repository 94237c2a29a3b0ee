"""The exporter's metrics, server loop and deployment manifests."""

import json
import os
import re
import signal
import time
import urllib.request
from pathlib import Path

import pytest
import yaml
from click.testing import CliRunner
from kubernetes_validate import ValidationError, validate
from prometheus_client.parser import text_string_to_metric_families
from support.builders.core import cluster

import kubestow
from kubestow.cli import main
from kubestow.framework.build import build_cluster
from kubestow.instances import catalogue
from kubestow.instances.manifests import load_snapshot
from kubestow.models.errors import KubestowError
from kubestow.outcomes.free_nodes import FreeNodes, free_nodes
from kubestow.planners.round_measures import RoundMeasures, SchedulerMeasures
from kubestow.reports.metrics import COUNTERS, GAUGES, Metrics

DOCS = Path(kubestow.__path__[0]) / "docs"
EXPORTED = {*GAUGES, *COUNTERS}
INSTANCE = "guard-at-the-value"
MEASURES = RoundMeasures(
    pending=5,
    schedulers={"optimal": SchedulerMeasures(4, 3, 0), "greedy": SchedulerMeasures(3, 5, 2)},
    gaps={"scheduled[priority=1]": 1, "fallback": 0},
    proven=False,
    fragmentation={"cpu": 0.25},
    nodes=FreeNodes(1, 2, 3, (), build_cluster(cluster())),
)


def run(*arguments):
    return CliRunner().invoke(main, ["exporter", *arguments])


def samples(text):
    return {
        (sample.name, *sample.labels.values()): sample.value
        for family in text_string_to_metric_families(text)
        for sample in family.samples
    }


def test_solved_round_exports_every_metric():
    metrics = Metrics()
    metrics.record_start()
    metrics.solved(MEASURES, 1.5, 1000.0)
    assert {name for name, *_ in samples(metrics.text())} == EXPORTED
    assert samples(metrics.text()) == {
        ("kubestow_pods_admitted_by_moves",): 0,
        ("kubestow_pods_pending",): 5,
        ("kubestow_pods_placed", "optimal"): 4,
        ("kubestow_pods_placed", "greedy"): 3,
        ("kubestow_evictions", "optimal"): 3,
        ("kubestow_evictions", "greedy"): 5,
        ("kubestow_budget_violations", "optimal"): 0,
        ("kubestow_budget_violations", "greedy"): 2,
        ("kubestow_needless_evictions",): 2,
        ("kubestow_needless_budget_violations",): 2,
        ("kubestow_round_proven",): 0,
        ("kubestow_round_conditions",): 0,
        ("kubestow_tier_gap", "scheduled[priority=1]"): 1,
        ("kubestow_tier_gap", "fallback"): 0,
        ("kubestow_fragmentation_ratio", "cpu"): 0.25,
        ("kubestow_nodes_free",): 1,
        ("kubestow_nodes_freeable_by_greedy",): 2,
        ("kubestow_nodes_freeable_at_most",): 3,
        ("kubestow_round_duration_seconds",): 1.5,
        ("kubestow_last_success_timestamp_seconds",): 1000,
        ("kubestow_rounds_total",): 1,
        ("kubestow_round_errors_total",): 0,
    }


def test_only_counters_exist_before_first_round():
    assert {name for name, *_ in samples(Metrics().text())} == set(COUNTERS)


def test_stale_series_are_removed_and_errors_keep_gauges():
    metrics = Metrics()
    metrics.solved(MEASURES, 1.0, 1.0)
    metrics.solved(MEASURES._replace(gaps={"fallback": 0}, fragmentation={}), 1.0, 2.0)
    before = samples(metrics.text())
    assert ("kubestow_tier_gap", "scheduled[priority=1]") not in before
    assert ("kubestow_fragmentation_ratio", "cpu") not in before
    metrics.failed()
    assert samples(metrics.text()) == before | {("kubestow_round_errors_total",): 1}


def test_evictions_that_place_more_pods_are_not_needless():
    metrics = Metrics()
    schedulers = {"optimal": SchedulerMeasures(4, 3, 2), "greedy": SchedulerMeasures(3, 1, 1)}
    metrics.solved(MEASURES._replace(schedulers=schedulers), 1.0, 1.0)
    values = samples(metrics.text())
    assert values["kubestow_needless_evictions",] == values["kubestow_needless_budget_violations",] == 0


@pytest.mark.slow
def test_once_metrics_match_compare():
    result = run(INSTANCE, "--once")
    assert result.exit_code == 0, result.output
    values = samples(result.stdout)
    document = json.loads(CliRunner().invoke(main, ["compare", INSTANCE, "-o", "json"]).stdout)
    for name in ("optimal", "greedy"):
        plan = document[name]
        placed = len(plan["bindings"]) + len(plan["nominations"])
        assert values["kubestow_pods_placed", name] == placed
        assert values["kubestow_evictions", name] == len(plan["evictions"]) > 0
        assert values["kubestow_budget_violations", name] == sum(
            bool(e["violates"]) for e in plan["evictions"]
        )
    assert values["kubestow_round_proven",] == 1
    nodes = free_nodes(load_snapshot(catalogue.locate(INSTANCE)))
    counted = [values[name,] for name in GAUGES if name.startswith("kubestow_nodes_")]
    assert counted == [nodes.free, nodes.emptied, nodes.at_most]
    gaps = {
        tier: value for (name, *tier), value in values.items() if name == "kubestow_tier_gap" for tier in tier
    }
    assert gaps == {tier["name"]: abs(tier["optimal"] - tier["bound"]) for tier in document["tiers"]}


class StopLoop(Exception):
    """Ends the loop of the exporter."""


@pytest.mark.parametrize("error, prefix", [(KubestowError, ""), (MemoryError, "MemoryError: ")])
def test_server_survives_error_and_serves_last_round(error, prefix, monkeypatch):
    """The second round fails. The server keeps running, and still serves the first round's metrics."""
    ports, sleeps, rounds = [], [], []
    serve = Metrics.serve
    monkeypatch.setattr(Metrics, "serve", lambda self, *where: ports.append(serve(self, *where)) or ports[0])

    def solve(snapshot, options):
        rounds.append(options.time_limit)
        if len(rounds) == 2:
            raise error("no such thing")
        return MEASURES

    def sleep(seconds):
        sleeps.append(seconds)
        if len(sleeps) == 2:
            raise StopLoop

    monkeypatch.setattr("kubestow.planners.round_measures.measured", solve)
    monkeypatch.setattr("kubestow.commands.exporter.rest", sleep)
    result = run(INSTANCE, "--interval", "1h", "--listen", "127.0.0.1:0", "--time-limit", "7", "-q")
    assert result.exit_code == 70  # the test's own exception
    assert f"kubestow: error: {prefix}no such thing\n" in result.stderr
    assert rounds == [7, 7]
    assert all(0 < seconds <= 3600 for seconds in sleeps)
    with urllib.request.urlopen(f"http://127.0.0.1:{ports[0]}/metrics", timeout=30) as answer:
        values = samples(answer.read().decode())
    assert values["kubestow_rounds_total",] == 2
    assert values["kubestow_round_errors_total",] == 1
    assert values["kubestow_pods_pending",] == 5


def interrupted_round(signum):
    os.kill(os.getpid(), signum)
    return MEASURES._replace(interrupted=True)


def failed_round(signum):
    try:
        os.kill(os.getpid(), signum)
        time.sleep(60)
    except KeyboardInterrupt:
        raise KubestowError("the connection is gone") from None


@pytest.mark.parametrize(
    "signum, code, message",
    [(signal.SIGTERM, 0, "terminated"), (signal.SIGINT, 130, "interrupted")],
    ids=["SIGTERM", "Ctrl-C"],
)
@pytest.mark.parametrize(
    "solve, sleep",
    [
        pytest.param(
            lambda signum: MEASURES, lambda signum: os.kill(os.getpid(), signum), id="between rounds"
        ),
        pytest.param(interrupted_round, None, id="while a round is solved"),
        pytest.param(failed_round, None, id="interrupt causes a read error"),
    ],
)
def test_server_exit_code_depends_on_signal(signum, code, message, solve, sleep, monkeypatch):
    monkeypatch.setattr("kubestow.planners.round_measures.measured", lambda *_: solve(signum))
    monkeypatch.setattr("kubestow.commands.exporter.rest", lambda seconds: sleep(signum))
    result = run(INSTANCE, "--listen", "127.0.0.1:0", "-q")
    assert (result.exit_code, result.stderr.splitlines()[-1]) == (code, f"kubestow: {message}")


def test_once_exits_130_on_sigterm(monkeypatch):
    monkeypatch.setattr(
        "kubestow.planners.round_measures.measured", lambda *_: interrupted_round(signal.SIGTERM)
    )
    assert run(INSTANCE, "--once").exit_code == 130


def test_interrupted_once_prints_metrics_of_best_plan(monkeypatch):
    measures = MEASURES._replace(interrupted=True)
    monkeypatch.setattr("kubestow.planners.round_measures.measured", lambda *_: measures)
    result = run(INSTANCE, "--once")
    assert result.exit_code == 130
    assert samples(result.stdout)["kubestow_pods_placed", "optimal"] == 4
    assert result.stderr == "kubestow: interrupted; these metrics describe the best plan so far\n"


@pytest.mark.parametrize(
    "arguments, message",
    [
        ([], "specify --live or an INSTANCE"),
        ([INSTANCE, "--interval", "often"], "Invalid value for '--interval': 'often' is not a duration"),
        ([INSTANCE, "--interval", "0s"], "Invalid value for '--interval': '0s' is out of range"),
        (
            [INSTANCE, "--interval", "1000000000h"],
            "Invalid value for '--interval': '1000000000h' is out of range",
        ),
        (["-"], "standard input requires --once"),
        ([INSTANCE, "--listen", ":²"], "Invalid value for '--listen': ':²' is not an address"),
        ([INSTANCE, "--listen", "nowhere"], "Invalid value for '--listen': 'nowhere' is not an address"),
        ([INSTANCE, "--listen", ":70000"], "Invalid value for '--listen': ':70000' is not an address"),
    ],
)
def test_bad_usage_is_one_line(arguments, message):
    result = run(*arguments)
    assert result.exit_code == 2
    assert result.stderr.startswith(f"kubestow: error: {message}")
    assert result.stderr.count("\n") == 1


# -- deployment manifests and dashboard --

MANIFEST = {
    item["kind"]: item for item in yaml.safe_load_all((DOCS / "deploy" / "exporter.yaml").read_text())
}


def test_dashboard_queries_exactly_the_exported_metrics():
    dashboard = json.loads((DOCS / "deploy" / "dashboard.json").read_text())
    queries = [target["expr"] for panel in dashboard["panels"] for target in panel["targets"]]
    assert set(re.findall(r"kubestow_\w+", " ".join(queries))) == EXPORTED


def test_dashboard_panels_fit_without_overlap():
    dashboard = json.loads((DOCS / "deploy" / "dashboard.json").read_text())
    panels = dashboard["panels"]
    assert len({panel["id"] for panel in panels}) == len(panels)
    cells = [
        (panel["gridPos"]["x"] + dx, panel["gridPos"]["y"] + dy)
        for panel in panels
        for dx in range(panel["gridPos"]["w"])
        for dy in range(panel["gridPos"]["h"])
    ]
    assert len(set(cells)) == len(cells)
    assert all(x < 24 for x, _ in cells)
    for panel in panels:
        refs = [target["refId"] for target in panel["targets"]]
        assert len(set(refs)) == len(refs)
        assert panel["datasource"] == {"type": "prometheus", "uid": "${datasource}"}


def test_docs_list_exactly_the_exported_metrics():
    page = (DOCS / "report.md").read_text()
    assert set(re.findall(r"`(kubestow_\w+)`", page)) == EXPORTED


def test_cluster_role_matches_documented_live_role():
    [role_yaml] = re.findall(r"```yaml\n(apiVersion: rbac.*?)```", (DOCS / "live.md").read_text(), re.DOTALL)
    assert MANIFEST["ClusterRole"]["rules"] == yaml.safe_load(role_yaml)["rules"]
    assert all(rule["verbs"] == ["list"] for rule in MANIFEST["ClusterRole"]["rules"])


@pytest.mark.parametrize("kind", MANIFEST)
def test_manifest_matches_kubernetes_schema(kind):
    validate(MANIFEST[kind], "1.34", strict=True)
    with pytest.raises(ValidationError):
        validate({**MANIFEST[kind], "specs": {}}, "1.34", strict=True)


def test_manifest_references_are_consistent():
    account, binding = MANIFEST["ServiceAccount"]["metadata"], MANIFEST["ClusterRoleBinding"]
    assert binding["roleRef"]["name"] == MANIFEST["ClusterRole"]["metadata"]["name"]
    assert binding["subjects"] == [{"kind": "ServiceAccount", **account}]
    template = MANIFEST["Deployment"]["spec"]["template"]
    assert template["spec"]["serviceAccountName"] == account["name"]
    labels = template["metadata"]["labels"]
    assert MANIFEST["Deployment"]["spec"]["selector"]["matchLabels"] == labels
    assert MANIFEST["Service"]["spec"]["selector"] == labels
    [container] = template["spec"]["containers"]
    [port] = MANIFEST["Service"]["spec"]["ports"]
    assert [p["name"] for p in container["ports"]] == [port["targetPort"]]
    assert container["ports"][0]["containerPort"] == port["port"]


def test_deployment_arguments_parse(monkeypatch):
    """The container's arguments go through the real command-line parser."""
    [container] = MANIFEST["Deployment"]["spec"]["template"]["spec"]["containers"]
    parsed = {}
    monkeypatch.setattr(main.commands["exporter"], "callback", lambda **given: parsed.update(given))
    result = CliRunner().invoke(main, container["args"])
    assert result.exit_code == 0, result.output
    assert container["command"] == ["kubestow"]
    port = container["ports"][0]["containerPort"]
    assert (parsed["live"], parsed["listen"], parsed["interval"]) == (True, ("0.0.0.0", port), 300)
