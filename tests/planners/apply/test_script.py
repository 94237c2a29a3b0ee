"""The generated script never executes plan strings and is a dry run by default."""

import json
import os
import shlex
import stat
import subprocess

import pytest
from support.builders.core import budget, cluster, manifest, node, pod
from support.runners.apply import cluster_of, with_budget_preconditions

from kubestow.planners.apply.places import Place
from kubestow.planners.apply.request import Request, Wait
from kubestow.planners.apply.requests import requests_of
from kubestow.planners.apply.script import script_of
from kubestow.solver.api import solve_both

SHELL_STRINGS = [
    "; touch hit;",
    "$(touch hit)",
    "`touch hit`",
    "' && touch hit && '",
    '"$(touch hit)"',
    "%s%n\\n",
    "a\nb",
    "*",
]
RECORDING_KUBECTL = "#!/bin/sh\nfor word; do printf '%s\\0' \"$word\"; done >> words\n"


def requests_with_text(text):
    """Return one request of each kind, with `text` in every string field."""
    pod_place, claim = (
        Place("v1", "pods", text, text),
        Place("resource.k8s.io/v1", "resourceclaims", "n", text),
    )
    common = {"step": 0, "description": text}
    create = {"verb": "create", "body": {"a": text}}
    binding = {"metadata": {"uid": text}, "target": {"name": text}}
    return [
        Request(**common, action="check", verb="get", place=pod_place,
                expect={"metadata": {"uid": text}}),
        Request(**common, **create, action="evict", may_refuse=True, place=pod_place),
        Request(
            **common, **{**create, "verb": "delete"}, action="delete",
            only_if_eviction_refused=True, place=pod_place,
        ),
        Request(**common, **{**create, "body": binding}, action="bind", place=pod_place),
        Request(**common, action="allocate", verb="patch", body={"a": text}, place=claim,
                subresource="status"),
        Request(**common, action="wait", verb="get", place=pod_place,
                wait=Wait(until="gone", uid=text)),
    ]  # fmt: skip


def run(folder, script, **environment):
    """Run a script with a kubectl that records its arguments and prints nothing."""
    fake = folder / "fake-kubectl"
    fake.write_text(RECORDING_KUBECTL)
    fake.chmod(fake.stat().st_mode | stat.S_IXUSR)
    (folder / "plan.sh").write_text(script)
    settings = {"PATH": os.environ["PATH"], "KUBECTL": str(fake), "WAIT_SECONDS": "5", **environment}
    return subprocess.run(
        ["sh", "plan.sh"], cwd=folder, env=settings, capture_output=True, text=True, timeout=60, check=False
    )


@pytest.mark.parametrize("text", SHELL_STRINGS)
def test_plan_strings_are_never_executed(text, tmp_path):
    check, *others = requests_with_text(text)
    result = run(tmp_path, script_of(text, others), APPLY="1")
    assert result.returncode == 0, result.stderr
    assert not (tmp_path / "hit").exists()
    arguments = (tmp_path / "words").read_text().split("\0")
    assert f"pods/{text}" in arguments
    assert f"resourceclaims.v1.resource.k8s.io/{text}" in arguments
    assert json.dumps({"a": text}, ensure_ascii=False, separators=(",", ":")) in arguments
    assert run(tmp_path, script_of(text, [check]), APPLY="1").returncode == 1
    assert not (tmp_path / "hit").exists()


def test_script_is_dry_run_without_apply(tmp_path):
    _, *others = requests_with_text("x")
    result = run(tmp_path, script_of("x", others))
    assert result.returncode == 0
    assert not (tmp_path / "words").exists()
    assert result.stdout.splitlines() == [
        "plan of x",
        "would x",
        "if that is refused, would x",
        *["would x"] * 3,
        "nothing was changed; set APPLY=1 to apply",
    ]


def test_script_stops_when_kubectl_fails(tmp_path):
    _, evict, _, bind, patch, wait = requests_with_text("x")
    (tmp_path / "kubectl").write_text("#!/bin/sh\necho no >&2\nexit 1\n")
    (tmp_path / "kubectl").chmod(0o755)
    for request in (evict, bind, patch, wait):
        script = script_of("x", [request, bind])
        result = run(tmp_path, script, APPLY="1", KUBECTL=str(tmp_path / "kubectl"))
        assert result.returncode == 1
        assert result.stderr.splitlines()[-1].startswith("plan: x: ")
        assert "done" not in result.stdout


def test_wait_times_out(tmp_path):
    [*_, wait] = requests_with_text("")
    wait = wait.model_copy(update={"description": "wait for it"})
    result = run(tmp_path, script_of("x", [wait]), APPLY="1", WAIT_SECONDS="0", POLL_SECONDS="0")
    assert (result.returncode, result.stderr) == (1, "plan: wait for it: not within 0 seconds\n")


def test_preemption_script_has_expected_commands(tmp_path):
    """Compare the lines after the function definitions, argument by argument."""
    snapshot = cluster(
        node("a", cpu="1"),
        pod("v").label(app="web").req(cpu="1").priority(0).on("a"),
        pod("p").req(cpu="1").priority(10),
        budget("keep", app="web", allowed=0),
    )
    _, snapshot = cluster_of(manifest(snapshot), tmp_path)
    plan = with_budget_preconditions(solve_both(snapshot)[0], snapshot)
    uids = {touched.pod: touched.uid for touched in plan.objects.pods}
    v, p = uids["default/v"], uids["default/p"]
    lines = [
        shlex.split(line)
        for line in script_of("it", requests_of(plan)).rpartition("plan of it")[2].splitlines()[1:-1]
    ]
    condition = {"type": "DisruptionTarget", "status": "True", "reason": "PreemptionByScheduler"}
    condition["message"] = "kubestow: preempting to accommodate pod default/p"
    about = "check that the PDBs of pod default/v are no worse than planned"
    read_budgets = ["check_budgets", about, "default", "pods/v", "keep|0|0"]
    assert [[json.loads(w) if w[:1] == "{" and w[1:2] == '"' else w for w in line] for line in lines] == [
        ["check", "check that pod default/v has the planned UID", "default", "pods/v",
         "{.metadata.uid}", v],
        read_budgets,
        ["check", "check that pod default/p has the planned UID and is pending", "default", "pods/p",
         "{.metadata.uid} {.spec.nodeName}", f"{p} "],
        ["connected=1"],
        ["patch", "nominate pod default/p to node a", "default", "pods/p", "status", "strategic",
         {"metadata": {"uid": p}, "status": {"nominatedNodeName": "a"}}],
        ["evict", "evict pod default/v, which default/keep refuses",
         "/api/v1/namespaces/default/pods/v/eviction",
         {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "v", "namespace": "default"},
          "deleteOptions": {"preconditions": {"uid": v}}}, "1"],
        ["if_refused", *read_budgets],
        ["if_refused", "patch", "mark pod default/v as preempted",
         "default", "pods/v", "status", "strategic",
         {"metadata": {"uid": v}, "status": {"conditions": [condition]}}],
        ["if_refused", "delete", "delete pod default/v", "/api/v1/namespaces/default/pods/v",
         {"apiVersion": "v1", "kind": "DeleteOptions", "preconditions": {"uid": v}}],
        ["await", "wait until pod default/v is gone", "default", "pods/v", "{.metadata.uid}", "not", v],
        ["unless_done", "default", "pods/p", "{.metadata.uid} {.spec.nodeName}", f"{p} a",
         "create", "bind pod default/p to node a", "/api/v1/namespaces/default/pods/p/binding",
         {"apiVersion": "v1", "kind": "Binding", "metadata": {"name": "p", "namespace": "default", "uid": p},
          "target": {"apiVersion": "v1", "kind": "Node", "name": "a"}}],
    ]  # fmt: skip
