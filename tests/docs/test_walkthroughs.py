"""The walk-throughs and the sample workflow work in a user's own folder."""

import re

import pytest
import yaml
from support.docs.walkthroughs import BLOCK, WALKTHROUGHS, follow, run_shell, shell_environment
from support.paths import ROOT

import kubestow as ks

pytestmark = pytest.mark.slow


@pytest.mark.parametrize("page", WALKTHROUGHS, ids=lambda page: page.stem)
def test_walkthrough_output_is_current(page, tmp_path):
    text = page.read_text(encoding="utf-8")
    assert follow(text, tmp_path) == text, "stale output: make examples"


SCHEDULER = "#!/bin/sh\necho pod,node\n{}\n"


@pytest.mark.parametrize(
    "change, message",
    [
        ("echo web,a # reworded", None),
        ("", "1 worse"),
        ("exit 3", "1 failed"),
        ("sleep 1; echo web,a", "time ratio above 1.5"),
    ],
    ids=["harmless", "worse", "crash", "slower"],
)
def test_workflow_gates_pull_request_in_users_repository(change, message, tmp_path):
    environment = shell_environment(tmp_path / "bin")
    # Tests have no network, so pip only records what it is asked to install.
    (tmp_path / "bin/pip").write_text(f'#!/bin/sh\necho "$@" >> {tmp_path}/pip.log\n')
    (tmp_path / "bin/pip").chmod(0o755)
    origin, workspace = tmp_path / "origin", tmp_path / "workspace"
    origin.mkdir()
    (origin / "round.yaml").write_text(
        ks.cluster(ks.node("a", cpu="2"), ks.pod("web").req(cpu="1")).to_manifest()
    )
    (origin / "schedule").write_text(SCHEDULER.format("echo web,a"))
    commit = "git add . && git -c user.name=test -c user.email=test@example.com commit -qm change"
    setup = (
        "git init -qb main && chmod +x schedule && "
        f"kubestow regress init rounds round.yaml --scheduler ./schedule --work-limit 1 && {commit}"
    )
    assert run_shell(setup, origin, environment).returncode == 0
    (origin / "schedule").write_text(SCHEDULER.format(change))
    assert run_shell(f"git checkout -qb feature && {commit}", origin, environment).returncode == 0

    blocks = BLOCK.finditer((ROOT / "docs/regress.md").read_text(encoding="utf-8"))
    [text] = [block["text"] for block in blocks if block["file"] == "regress.yml"]
    context = {"github.base_ref": "main", "vars.KUBESTOW": "git+https://example.com/kubestow@v1"}
    workflow = yaml.safe_load(re.sub(r"\$\{\{ (\S+) }}", lambda name: context[name[1]], text))
    workspace.mkdir()
    results = []
    for step in workflow["jobs"]["regress"]["steps"]:
        script, options = step.get("run", "true"), step.get("with", {})
        if step.get("uses", "").startswith("actions/checkout"):
            script = f"git clone -qb {options.get('ref', 'feature')} {origin} {options.get('path', '.')}"
        results.append(run_shell(script, workspace, environment | step.get("env", {})))

    *preparation, gate = results
    assert [result.returncode for result in preparation] == [0] * len(preparation)
    assert (tmp_path / "pip.log").read_text() == f"install {context['vars.KUBESTOW']}\n"
    if message is None:  # on a busy machine, only the timing can fail
        assert "1 as best known" in gate.stdout
        assert gate.returncode == ("too slow" in gate.stdout)
    else:
        assert gate.returncode == 1
        assert f"does not pass: {message}" in gate.stdout
