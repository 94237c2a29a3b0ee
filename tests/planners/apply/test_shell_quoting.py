"""Shell metacharacters in a plan: invalid names are refused, and other strings are quoted."""

import json
import os
import subprocess

import pytest
from click.testing import CliRunner
from support.builders.core import budget, cluster, manifest, node, pod
from support.runners.apply import cluster_of

from kubestow.cli import main
from kubestow.planners.apply.reading import plan_in, read_answer
from kubestow.planners.apply.requests import requests_of
from kubestow.planners.apply.script import script_of
from kubestow.solver.api import solve_both

HOSTILE = [
    "'; touch hit; '",
    '"; touch hit; "',
    "$(touch hit)",
    "`touch hit`",
    "a\ntouch hit\nb",
    "-n",
    "--kubeconfig=hit",
    "../../../secrets/x",
    "$HOME",
    "\\",
]

# Answers the nth `get` with the file answer-n and accepts all other commands.
KUBECTL = """#!/bin/sh
for word; do printf '%s\\0' "$word"; done >> words
if [ "$1" = get ]; then
  number=$(($(cat number) + 1))
  echo "$number" > number
  cat "answer-$number"
else
  cat > /dev/null
fi
"""


@pytest.fixture(scope="module")
def document(tmp_path_factory):
    """A plan with an eviction that a PDB allows, solved from a cluster dump."""
    snapshot = cluster(
        node("a", cpu="1"),
        pod("victim", namespace="shop").label(app="web").req(cpu="1").priority(0).on("a"),
        pod("preemptor", namespace="shop").req(cpu="1").priority(10),
        budget("keep", app="web", allowed=1, namespace="shop"),
    )
    _, snapshot = cluster_of(manifest(snapshot), tmp_path_factory.mktemp("hostile"))
    return solve_both(snapshot)[0].model_dump(by_alias=True)


def replace_string(value, old, new):
    """Replace a string wherever it is a whole name or one part of a key."""
    if isinstance(value, dict):
        return {name: replace_string(item, old, new) for name, item in value.items()}
    if isinstance(value, (list, tuple)):
        return [replace_string(item, old, new) for item in value]
    if not isinstance(value, str):
        return value
    return "/".join(new if part == old else part for part in value.split("/"))


def script(document, folder):
    (folder / "plan.json").write_text(json.dumps(document))
    return CliRunner().invoke(main, ["apply-plan", str(folder / "plan.json"), "-o", "script"])


@pytest.mark.parametrize("hostile", HOSTILE)
@pytest.mark.parametrize("name", ["victim", "preemptor", "a", "shop"])
def test_invalid_name_is_refused_before_script_is_written(name, hostile, document, tmp_path):
    result = script(replace_string(document, name, hostile), tmp_path)
    assert result.exit_code == 2
    assert result.stdout == ""
    assert result.stderr.startswith(f"kubestow: error: {tmp_path / 'plan.json'}: ")
    assert "metadata.name" in result.stderr or "is not among" in result.stderr
    assert result.stderr.count("\n") == 1


def uids(document):
    return [item["uid"] for item in document["objects"]["pods"]]


@pytest.mark.parametrize("hostile", HOSTILE)
def test_other_strings_are_quoted_in_script(hostile, document, tmp_path):
    modified = replace_string({**document, "instance": hostile}, "keep", hostile)
    for number, uid in enumerate(uids(document)):
        modified = replace_string(modified, uid, f"{number}{hostile}")
    (tmp_path / "number").write_text("0\n")
    (tmp_path / "kubectl").write_text(KUBECTL)
    (tmp_path / "kubectl").chmod(0o755)
    (tmp_path / "plan.json").write_text(json.dumps(modified))
    plan = plan_in(*read_answer(str(tmp_path / "plan.json")), None)
    (tmp_path / "plan.sh").write_text(script_of(plan.instance, requests_of(plan)))
    get_requests = [request for request in requests_of(plan) if request.verb == "get"]
    for number, request in enumerate(get_requests, 1):
        fields = [value or "" for section in (request.expect or {}).values() for value in section.values()]
        (tmp_path / f"answer-{number}").write_text(" ".join(fields))
    settings = {"PATH": f"{tmp_path}:{os.environ['PATH']}", "APPLY": "1", "HOME": "/home-of-nobody"}
    run = subprocess.run(
        ["sh", "plan.sh"], cwd=tmp_path, env=settings, capture_output=True, text=True, timeout=60, check=False
    )
    assert (run.returncode, run.stderr) == (0, "")
    assert not (tmp_path / "hit").exists()
    assert (tmp_path / "number").read_text() == f"{len(get_requests)}\n"
    arguments = (tmp_path / "words").read_text().split("\0")
    assert "/home-of-nobody" not in arguments
    assert [word for word in arguments if word in ("get", "create", "patch", "delete")] == [
        *("get", "get", "patch", "create", "get", "create")
    ]
