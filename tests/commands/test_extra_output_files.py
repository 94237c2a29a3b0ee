"""Extra output files are validated before the search and do not block the answer."""

import pytest
from click.testing import CliRunner
from support.builders.core import cluster, manifest, node, pod

from kubestow.cli import main

FULL = cluster(node("a", cpu="1"), pod("w").req(cpu="9"))


@pytest.fixture
def instance(tmp_path):
    path = tmp_path / "full.yaml"
    path.write_text(manifest(FULL))
    return str(path)


def run(*arguments):
    result = CliRunner().invoke(main, arguments)
    return result.exit_code, result.stdout, result.stderr


COMMANDS = {
    "suggest": (["w"], "--save"),
    "provision": (["--node-groups", "three-sizes"], "--write-changes"),
    "rebalance": (["--goal", "admit", "--frontier"], "--plot"),
}


@pytest.mark.parametrize("command", COMMANDS)
def test_unwritable_file_is_rejected_before_search(command, instance):
    arguments, option = COMMANDS[command]
    code, out, err = run(command, instance, *arguments, option, "/no/such/folder/x.svg", "-v")
    assert (code, out) == (2, "")
    assert err == "kubestow: error: /no/such/folder/x.svg: cannot be written: No such file or directory\n"


@pytest.mark.parametrize("command", COMMANDS)
def test_file_and_document_cannot_share_stdout(command, instance):
    arguments, option = COMMANDS[command]
    code, out, err = run(command, instance, *arguments, option, "-", "-o", "json")
    assert (code, out) == (2, "")
    assert f"{option} - and -o json cannot both write" in err


def test_save_without_suggestion_writes_no_file_and_exits_0(instance, tmp_path):
    file = tmp_path / "least.yaml"
    code, out, err = run(
        "suggest", instance, "w", "--save", str(file), "--costs", prohibitive_costs(tmp_path)
    )
    assert code == 0
    assert "no available change helps" in " ".join(out.split())
    assert f"{file} was not written: there is no suggestion" in " ".join(err.split())
    assert not file.exists()


def prohibitive_costs(folder):
    """Write a costs file that forbids every helpful step, and return its path."""
    path = folder / "costs.yaml"
    path.write_text("costs: {request: never, addNode: never}")
    return str(path)
