"""Help, version output and shell completion."""

import re
import subprocess
import sys
from pathlib import Path

import pytest
from click.testing import CliRunner

import kubestow
from kubestow.cli import main
from kubestow.commands.group import BAD_INPUT, BROKEN_PIPE, BUG, DONE, INCOMPLETE, INTERRUPTED
from kubestow.instances import catalogue, scenarios
from kubestow.instances.dump import DUMP_TO_FILE, REQUESTED_KINDS
from kubestow.models.kubernetes.kinds import KINDS


def run(*arguments: str, **environment: str) -> str:
    result = CliRunner().invoke(main, arguments, env=environment)
    assert result.exit_code == 0, result.output
    return result.stdout


def test_help_imports_no_heavy_library():
    command = [sys.executable, "-X", "importtime", "-m", "kubestow", "--help"]
    lines = subprocess.run(command, check=True, capture_output=True, text=True).stderr.splitlines()
    imported = {line.rpartition("|")[2].strip() for line in lines}
    assert "click" in imported
    assert not imported & {"numba", "numpy", "ortools", "pydantic"}


def test_help_lists_commands_and_how_to_complete_them():
    text = run("--help")
    assert all(f"  {name} " in text for name in main.commands)
    assert "_KUBESTOW_COMPLETE=bash_source kubestow" in text


@pytest.mark.parametrize("command", sorted(main.commands))
def test_every_command_explains_every_option(command):
    for parameter in main.commands[command].params:
        if parameter.param_type_name == "option" and parameter.name not in ("scheduler", "output"):
            assert parameter.help, f"{command} {parameter.opts} has no help"
    assert main.commands[command].help


def test_help_has_every_exit_code():
    text = run("--help")
    documented = {
        int(code) for code in re.findall(r"^ +(\d+) +", text.partition("Exit codes:")[2], re.MULTILINE)
    }
    assert documented == {DONE, INCOMPLETE, BAD_INPUT, BUG, INTERRUPTED, BROKEN_PIPE}


def test_version_flag_and_command_print_version():
    assert run("--version") == f"kubestow, version {kubestow.__version__}\n"
    assert run("version").startswith(f"kubestow {kubestow.__version__} (ortools 9.15.")


@pytest.mark.parametrize(
    "is_usable, code, message", [(True, 0, "is compiled"), (False, 2, "Numba is disabled")]
)
def test_compile_option_says_whether_it_succeeded(monkeypatch, is_usable, code, message):
    monkeypatch.setattr("kubestow.api.installation.compile_all", lambda: is_usable)
    result = CliRunner().invoke(main, ["--compile"])
    assert (result.exit_code, message in result.output) == (code, True)


def test_cli_script_runs_from_checkout():
    script = f"{kubestow.__path__[0]}/cli.py"
    result = subprocess.run([sys.executable, script, "--version"], check=True, capture_output=True, text=True)
    assert result.stdout == run("--version")


def test_bundled_names_and_files_are_completed():
    completion = {"COMP_WORDS": "kubestow solve guard-t", "COMP_CWORD": "2"}
    result = CliRunner().invoke(
        main, [], env={"_KUBESTOW_COMPLETE": "bash_complete", **completion}, prog_name="kubestow"
    )
    assert result.stdout.split() == ["plain,guard-training-job", "plain,guard-two-needed", "file,guard-t"]


@pytest.mark.parametrize(
    "command_line, offered",
    [
        pytest.param(
            "explain zone-spread-d",
            ["plain,zone-spread-dead-end", "file,zone-spread-d"],
            id="first argument is an instance",
        ),
        pytest.param(
            "solve --kube-version 1.", [f"plain,1.{minor}" for minor in range(33, 39)], id="every release"
        ),
        pytest.param("generate vol", ["plain,volumes"], id="generator family"),
        pytest.param(
            "generate spread --set m",
            ["plain,max_skew=2", "plain,min_domains=0.3", "plain,missing_domains=0"],
            id="its parameters",
        ),
        pytest.param("simulate --kube-version 1.37", ["plain,1.37"], id="a release that is spelled out"),
        pytest.param(
            "compare --against 1.",
            [f"plain,1.{minor}" for minor in range(33, 39)],
            id="any release if none is chosen",
        ),
        pytest.param(
            "compare --kube-version 1.34 --against 1.",
            ["plain,1.33", "plain,1.35", "plain,1.36", "plain,1.37", "plain,1.38"],
            id="another release than the chosen one",
        ),
        pytest.param(
            "explain zone-spread-dead-end shop/web-1",
            ["plain,shop/web-1"],
            id="second argument is a pending pod",
        ),
        pytest.param(
            "explain -n shop zone-spread-dead-end web-1", ["plain,web-1"], id="by name in a namespace"
        ),
        pytest.param("suggest zone-spread-dead-end shop/web-1", ["plain,shop/web-1"], id="pod for suggest"),
        pytest.param("drain drain-one-order east-1", ["plain,east-1"], id="node to drain"),
        pytest.param("drain drain-one-order west-1 east-1", ["plain,east-1"], id="further node to drain"),
        pytest.param("drain drain-one-order east-1 east-1", [], id="no node twice"),
        pytest.param(
            "drain drain-one-o", ["plain,drain-one-order", "file,drain-one-o"], id="cluster to drain"
        ),
        pytest.param("explain -n batch zone-spread-dead-end web-1", [], id="no pods in another namespace"),
        pytest.param("explain no-such-file.yaml w", [], id="no pods for an unreadable instance"),
        pytest.param("simulate hour-o", ["plain,hour-of-arrivals", "file,hour-o"], id="scenarios"),
    ],
)
def test_completion_offers_expected_values(command_line, offered):
    environment = {
        "_KUBESTOW_COMPLETE": "bash_complete",
        "COMP_WORDS": f"kubestow {command_line}",
        "COMP_CWORD": str(len(command_line.split())),
    }
    result = CliRunner().invoke(main, [], env=environment, prog_name="kubestow")
    assert result.stdout.split() == offered


def test_instances_are_listed_with_their_titles():
    text = run("instances", COLUMNS="200")
    assert all(name in text and catalogue.describe(name).title in text for name in catalogue.names())


def test_instance_details_show_title_story_and_source():
    text = run("instances", "guard-training-job", COLUMNS="200")
    entry = catalogue.describe("guard-training-job")
    assert entry.title in text
    assert " ".join(entry.story.split()) in " ".join(text.split())
    assert f"source: {entry.source}" in text


def test_path_option_prints_instance_file():
    assert run("instances", "guard-service", "--path").strip() == str(catalogue.path("guard-service"))
    assert len(run("instances", "--path").split()) == len(catalogue.names()) + len(scenarios.NAMES)


WITH_A_CLUSTER = ["solve", "compare", "trace", "explain", "study", "simulate"]


@pytest.mark.parametrize("command", [[], *([name] for name in WITH_A_CLUSTER)], ids=str)
def test_help_says_how_to_save_a_cluster_without_the_long_dump_command(command):
    text = run(*command, "--help")
    assert "kubestow snapshot" in " ".join(text.split())
    assert "kubectl get" not in text


def test_dump_has_every_kind_that_is_read():
    resources = set(re.split(r"[\s,']", " ".join(DUMP_TO_FILE)))
    assert all({item.name, item.resource} & resources for item in REQUESTED_KINDS)
    assert set(KINDS) - {item.kind for item in REQUESTED_KINDS} == {
        "KubeSchedulerConfiguration",
        "SnapshotInfo",
    }


ROOT = Path(kubestow.__path__[0])
PAGES = [ROOT / "README.md", *sorted((ROOT / "docs").glob("*.md"))]


@pytest.mark.parametrize("page", PAGES, ids=lambda page: page.name)
def test_docs_show_only_the_standard_dump_commands(page):
    shown = re.findall(
        r"^ +((?:echo .*)?kubectl get (?!pod ).*)$", page.read_text(encoding="utf-8"), re.MULTILINE
    )
    assert set(shown) <= set(DUMP_TO_FILE)
    assert not shown or "\n".join(DUMP_TO_FILE).replace("\n", "\n    ") in page.read_text(encoding="utf-8")
    assert bool(shown) == (page.name == "input.md")


def test_every_summary_fits_on_one_line_of_80_columns():
    lines = run("--help", COLUMNS="80").splitlines()
    for name, command in main.commands.items():
        [line] = [line for line in lines if line.startswith(f"  {name} ")]
        assert line.endswith(command.help.splitlines()[0])
        assert len(line) <= 80


@pytest.mark.parametrize(
    "command, new, old",
    [
        ("solve", "--time-limit 1m30s --output-format json", "--time-limit 90 -o json"),
        ("solve", "--input-format openb --pod-selector a=b", "--format openb -l a=b"),
        ("study", "--scheduler-timeout 5m", "--scheduler-timeout 300"),
        ("compare", "--against-version 1.34", "--against 1.34"),
        ("drain", "--node-selector a=b", "-l a=b"),
        ("generate", "--output-file x --output-format json", "-o x --format json"),
    ],
)
def test_spellings_are_equivalent(command, new, old):
    parse = main.commands[command].make_context
    assert parse(command, new.split()).params == parse(command, old.split()).params


def test_format_given_as_file_name_is_refused(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    result = CliRunner().invoke(main, ["snapshot", "guard-service", "-o", "json"])
    assert "names a file, not a format" in result.stderr
    assert result.exit_code == 2
    assert not (tmp_path / "json").exists()
