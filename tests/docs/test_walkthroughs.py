"""The walk-throughs and the sample workflow work in a user's own folder."""

import re

import pytest
import yaml
from support.docs.walkthroughs import BLOCK, WALKTHROUGHS, run_shell, shell_environment, with_current_output
from support.paths import ROOT

import kubestow as ks

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("page", WALKTHROUGHS, ids=lambda page: page.stem)
def test_walkthrough_output_is_current(page, tmp_path):
    text = page.read_text(encoding="utf-8")
    assert with_current_output(text, tmp_path) == text, "stale output: make examples"


def write_script(path, body):
    path.write_text(f"#!/bin/sh\n{body}\n")
    path.chmod(0o755)


def write_scheduler(repository, body):
    """Write the user's scheduler: a script that prints a CSV header, and then its placements."""
    write_script(repository / "schedule", f"echo pod,node\n{body}")


def make_origin(origin, feature_scheduler, environment):
    """Create a repository with a regression suite on `main`, and a changed scheduler on `feature`."""
    origin.mkdir()
    (origin / "round.yaml").write_text(
        ks.cluster(ks.node("a", cpu="2"), ks.pod("web").req(cpu="1")).to_manifest()
    )
    write_scheduler(origin, "echo web,a")
    commit = "git add . && git -c user.name=test -c user.email=test@example.com commit -qm change"
    init_suite = "kubestow regress init rounds round.yaml --scheduler ./schedule --work-limit 1"
    assert run_shell(f"git init -qb main && {init_suite} && {commit}", origin, environment).returncode == 0
    write_scheduler(origin, feature_scheduler)
    assert run_shell(f"git checkout -qb feature && {commit}", origin, environment).returncode == 0


GITHUB_CONTEXT = {"github.base_ref": "main", "vars.KUBESTOW": "git+https://example.com/kubestow@v1"}


def documented_workflow():
    """Return the GitHub workflow of docs/regress.md, with its `${{ ... }}` expressions filled in."""
    blocks = BLOCK.finditer((ROOT / "docs/regress.md").read_text(encoding="utf-8"))
    [text] = [block["text"] for block in blocks if block["file"] == "regress.yml"]
    return yaml.safe_load(re.sub(r"\$\{\{ (\S+) }}", lambda match: GITHUB_CONTEXT[match[1]], text))


def run_workflow(origin, workspace, environment):
    """Run the workflow for a pull request from `feature`, and return the result of each step.

    A checkout becomes a `git clone`. Other actions do nothing.
    """
    workspace.mkdir()
    results = []
    for step in documented_workflow()["jobs"]["regress"]["steps"]:
        script, options = step.get("run", "true"), step.get("with", {})
        if step.get("uses", "").startswith("actions/checkout"):
            script = f"git clone -qb {options.get('ref', 'feature')} {origin} {options.get('path', '.')}"
        results.append(run_shell(script, workspace, environment | step.get("env", {})))
    return results


@pytest.mark.parametrize(
    "feature_scheduler, message",
    [
        ("echo web,a # reworded", None),
        ("", "1 worse"),
        ("exit 3", "1 failed"),
        ("sleep 1; echo web,a", "time ratio above 1.5"),
    ],
    ids=["harmless", "worse", "crash", "slower"],
)
def test_workflow_gates_pull_request_in_users_repository(feature_scheduler, message, tmp_path):
    environment = shell_environment(tmp_path / "bin")
    # Tests have no network, so pip only records what it is asked to install.
    write_script(tmp_path / "bin/pip", f'echo "$@" >> {tmp_path}/pip.log')
    make_origin(tmp_path / "origin", feature_scheduler, environment)

    *preparation, gate = run_workflow(tmp_path / "origin", tmp_path / "workspace", environment)

    assert [result.returncode for result in preparation] == [0] * len(preparation)
    assert (tmp_path / "pip.log").read_text() == f"install {GITHUB_CONTEXT['vars.KUBESTOW']}\n"
    if message is None:  # on a busy machine, only the timing can fail
        assert "1 as best known" in gate.stdout
        assert gate.returncode == (1 if "too slow" in gate.stdout else 0)
    else:
        assert gate.returncode == 1
        assert f"does not pass: {message}" in gate.stdout
