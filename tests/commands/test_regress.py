"""`kubestow regress`: creating, running, checking and updating suites."""

import json
import re
import shutil

import pytest
import yaml
from click.testing import CliRunner
from support.builders.core import cluster, manifest, node, pod
from support.paths import ROOT

from kubestow import __version__
from kubestow.cli import main
from kubestow.commands.help import SharedOption
from kubestow.commands.regress import regress
from kubestow.instances import catalogue
from kubestow.instances.suites.best_known import load_known
from kubestow.instances.suites.file import load_suite
from kubestow.models.tiers import LEVEL_TIER_PATTERN
from kubestow.studies.regress.timing import Installed

POD = pod("p").req(cpu="1")


def run(*arguments, code=0):
    result = CliRunner().invoke(main, ["regress", *map(str, arguments)])
    assert result.exit_code == code, result.output
    return result


def round_of(cpu, pods):
    return manifest(cluster(node("n", cpu=str(cpu)), POD.times(pods)))


def greedy_trap():
    """A round in which greedy spreads the small pod onto the only node that takes the large one."""
    nodes = node("small", cpu="1"), node("large", cpu="2")
    return manifest(cluster(*nodes, POD, pod("q").req(cpu="2")))


@pytest.fixture(scope="module")
def initial_suite(tmp_path_factory):
    """A suite created by `init`, with an oversubscribed round, an easy round and a greedy trap."""
    folder = tmp_path_factory.mktemp("made")
    (folder / "full.yaml").write_text(round_of(2, 3))
    (folder / "free.yaml").write_text(round_of(2, 1))
    (folder / "trap.yaml").write_text(greedy_trap())
    files = (folder / f"{name}.yaml" for name in ("full", "free", "trap"))
    run("init", folder / "rounds", *files, "--workers", 1)
    return folder


@pytest.fixture
def suite(initial_suite, tmp_path):
    """A writable copy of the initial suite."""
    folder = tmp_path / "suite"
    shutil.copytree(initial_suite, folder)
    return folder / "rounds"


def single_line(text):
    """Collapse whitespace, since line wrapping depends on the length of the suite's path."""
    return " ".join(text.split())


def best_known(suite):
    return yaml.safe_load((suite / "best-known.yaml").read_text())["instances"]


def rewrite(suite, scheduler, name="full", **fields):
    """Change fields of an instance's first tier in best-known.yaml, and return the file's new text."""
    file = suite / "best-known.yaml"
    document = yaml.safe_load(file.read_text())
    document["instances"][f"../{name}.yaml"][scheduler][0].update(fields)
    file.write_text(yaml.safe_dump(document, sort_keys=False))
    return file.read_text()


def results_by_instance(suite, *options, code=0, command="check"):
    document = json.loads(run(command, suite, "-o", "json", "-q", *options, code=code).stdout)
    return {item["instance"]: item for item in document["instances"]}


@pytest.mark.slow
def test_init_writes_instances_and_options(initial_suite):
    document = yaml.safe_load((initial_suite / "rounds/suite.yaml").read_text())
    assert document == {
        "formatVersion": 1,
        "kind": "Suite",
        "workLimit": 60.0,
        "workers": 1,
        "seed": 0,
        "instances": ["../full.yaml", "../free.yaml", "../trap.yaml"],
    }


def test_init_records_both_schedulers_and_optimal_bounds(initial_suite):
    item = best_known(initial_suite / "rounds")["../full.yaml"]
    first = {"tier": "scheduled[priority=0]", "sense": "max", "value": 2, "by": __version__}
    assert item["greedy"][0] == first
    assert item["optimal"][0] == {**first, "bound": 2}


def test_init_refuses_to_overwrite_suite(suite):
    before = (suite / "suite.yaml").read_text()
    message = run("init", suite, "guard-service", code=2).stderr
    assert message.startswith(f"kubestow: error: {suite}: {suite / 'suite.yaml'} already exists")
    assert (suite / "suite.yaml").read_text() == before


def test_init_with_unreadable_input_creates_nothing(tmp_path):
    (tmp_path / "bad.yaml").write_text("kind: [")
    assert "bad.yaml" in run("init", tmp_path / "rounds", tmp_path / "bad.yaml", code=2).stderr
    assert not (tmp_path / "rounds").exists()


@pytest.mark.slow
def test_new_suite_passes_and_update_changes_nothing(suite):
    before = (suite / "best-known.yaml").read_text()
    assert single_line(run("check", suite, "-q").stdout) == f"3 instances of {suite}: 3 as best known"
    run("run", suite, "--update", "--accept-worse", "-q")
    assert (suite / "best-known.yaml").read_text() == before


CHANGES = [
    ("greedy was better", "trap", "greedy", {"value": 2}, {"greedy": "worse"}),
    ("greedy was worse", "full", "greedy", {"value": 1}, {"greedy": "better"}),
    ("greedy was beyond a bound", "full", "greedy", {"value": 3}, {"greedy": "contradiction"}),
    ("optimal was worse", "full", "optimal", {"value": 1, "bound": 3}, {"optimal": "better"}),
    ("the bound was looser", "full", "optimal", {"bound": 3}, {"optimal": "tighter"}),
    (
        "both schedulers exceed the stored bound",
        "full",
        "optimal",
        {"value": 1, "bound": 1},
        {"greedy": "contradiction", "optimal": "contradiction"},
    ),
    (
        "optimal exceeds the stored bound",
        "trap",
        "optimal",
        {"value": 1, "bound": 1},
        {"optimal": "contradiction"},
    ),
    (
        "stored value exceeds the new bound",
        "full",
        "optimal",
        {"value": 4, "bound": 4},
        {"optimal": "contradiction"},
    ),
]


@pytest.mark.slow
@pytest.mark.parametrize(
    "name, scheduler, fields, verdicts", [row[1:] for row in CHANGES], ids=[row[0] for row in CHANGES]
)
def test_check_gives_verdict_and_update_stores_only_improvements(suite, name, scheduler, fields, verdicts):
    file, fails = f"../{name}.yaml", bool({"worse", "contradiction"} & set(verdicts.values()))
    only = ("--only", file, "-q")
    untouched = best_known(suite)
    changed = rewrite(suite, scheduler, name, **fields)
    result = run("check", suite, "-o", "json", *only, code=int(fails))
    [item] = json.loads(result.stdout)["instances"]
    actual_verdicts = {r["scheduler"]: r["verdict"] for r in item["rounds"]}
    assert actual_verdicts == {"greedy": "equal", "optimal": "equal", **verdicts}
    assert run("run", suite, "-o", "name", *only).stdout == (f"{file}\n" if fails else "")
    run("run", suite, "--update", *only)
    after = best_known(suite)
    assert after == (yaml.safe_load(changed)["instances"] if fails else untouched)
    run("run", suite, "--update", "--accept-worse", *only)
    assert best_known(suite) == (after if "contradiction" in verdicts.values() else untouched)


@pytest.mark.slow
def test_contradiction_names_instance_and_both_versions(suite):
    rewrite(suite, "optimal", value=1, bound=1, by="0.0.1")
    result = run("check", suite, "-q", code=1)
    assert (
        f"contradiction: ../full.yaml, optimal: scheduled[priority=0] is 2 by {__version__}, "
        "beyond the bound 1 that 0.0.1 proved\n"
    ) in result.stdout
    assert result.stderr == f"kubestow: {suite} does not pass: 1 in contradiction\n"


@pytest.mark.slow
def test_table_has_tiers_that_differ(suite):
    rewrite(suite, "greedy", "trap", value=2)
    text = run("check", suite, "-q", code=1).stdout
    assert single_line(text).startswith(f"3 instances of {suite}: 2 as best known, 1 worse ")
    lines = text.splitlines()
    rows = [line.split() for line in lines if line.startswith("  ../")]
    assert rows == [["../trap.yaml", "greedy", "worse", "scheduled[priority=0]", "2", "1"]]


@pytest.mark.slow
def test_greedy_beyond_bound_of_any_plan_is_contradiction(suite):
    """Greedy cannot have placed three pods if two is a proven upper bound."""
    rewrite(suite, "greedy", value=3)
    rewrite(suite, "optimal", value=2, bound=2, by="0.0.1")
    result = run("check", suite, "-q", code=1)
    message = "greedy's scheduled[priority=0] was 3, beyond the bound 2 that 0.0.1 proved of any plan"
    assert f"contradiction: ../full.yaml, greedy: {message} " in f"{single_line(result.stdout)} "
    assert result.stderr == f"kubestow: {suite} does not pass: 1 in contradiction\n"


def test_tier_of_wrong_sense_is_refused(suite):
    rewrite(suite, "greedy", sense="min")
    stderr = run("check", suite, "-q", code=2).stderr
    assert f"{suite / 'best-known.yaml'}: instances" in stderr
    assert "greedy[0].sense: must be max for the tier scheduled[priority=0], not 'min'" in stderr
    assert stderr.count("\n") == 1


def test_tier_without_name_is_refused(suite):
    rewrite(suite, "greedy", tier="")
    stderr = run("check", suite, "-q", code=2).stderr
    assert "greedy[0].tier: must name a tier, like scheduled[priority=0]" in stderr
    assert stderr.count("\n") == 1


@pytest.mark.slow
def test_deleted_tier_is_reported_and_restored_by_update(suite):
    file = suite / "best-known.yaml"
    before = file.read_text()
    [line] = re.findall(r'^    - \{tier: "?fallback.*\n', before[before.index("../trap") :], re.MULTILINE)[:1]
    head, rest = before[: before.index('"../trap')], before[before.index('"../trap') :]
    file.write_text(head + rest.replace(line, "", 1))
    result = run("check", suite, "-q", code=1)
    assert result.stderr == f"kubestow: {suite} does not pass: 1 recorded with different tiers\n"
    rows = [row.split() for row in result.stdout.splitlines() if row.startswith("  ../")]
    assert rows == [["../trap.yaml", "greedy", "not", "recorded", "fallback", "0"]]
    run("run", suite, "--update", "-q")
    assert file.read_text() == before


@pytest.mark.slow
def test_changed_instance_is_updated_only_with_accept_worse(suite):
    (suite.parent / "full.yaml").write_text(round_of(1, 3))
    item = results_by_instance(suite, code=1)["../full.yaml"]
    assert (item["state"], item["rounds"], item["effects"][0]["verdict"]) == ("changed", [], "worse")
    assert "its files changed" in item["reason"]
    before = best_known(suite)
    run("run", suite, "--update", "-q")
    assert best_known(suite) == before
    run("run", suite, "--update", "--accept-worse", "-q")
    assert best_known(suite)["../full.yaml"]["greedy"][0]["value"] == 1
    run("check", suite, "-q")


@pytest.mark.slow
def test_different_release_marks_instances_changed(suite):
    text = (suite / "suite.yaml").read_text()
    (suite / "suite.yaml").write_text(text + "kubeVersion: '1.34'\n")
    results = results_by_instance(suite, code=1)
    assert {item["state"] for item in results.values()} == {"changed"}
    assert (
        "kube-scheduler 1.36, default limits was recorded, kube-scheduler 1.34, default limits is requested"
        in results["../free.yaml"]["reason"]
    )


@pytest.mark.slow
def test_missing_file_fails_and_keeps_its_record(suite):
    (suite.parent / "free.yaml").unlink()
    assert results_by_instance(suite, code=1)["../free.yaml"]["state"] == "missing"
    before = best_known(suite)
    message = run("run", suite, "--update", "--accept-worse", "-q", code=1).stderr
    assert message == "kubestow: ../free.yaml could not be solved\n"
    assert best_known(suite) == before


@pytest.mark.slow
def test_new_instance_fails_until_recorded(suite):
    text = (suite / "suite.yaml").read_text()
    (suite / "suite.yaml").write_text(text + "- {name: again, source: ../free.yaml}\n")
    assert results_by_instance(suite, code=1)["again"]["state"] == "new"
    run("run", suite, "--update", "-q")
    assert results_by_instance(suite)["again"]["state"] == "compared"


@pytest.mark.slow
def test_dropped_instance_fails_until_accepted(suite):
    text = (suite / "suite.yaml").read_text()
    (suite / "suite.yaml").write_text(text.replace("- ../free.yaml\n", ""))
    assert results_by_instance(suite, code=1)["../free.yaml"]["state"] == "dropped"
    assert set(results_by_instance(suite, "--only", "../full.yaml")) == {"../full.yaml"}
    run("run", suite, "--update", "-q")
    assert "../free.yaml" in best_known(suite)
    run("run", suite, "--update", "--accept-worse", "-q")
    assert set(best_known(suite)) == {"../full.yaml", "../trap.yaml"}


@pytest.mark.slow
def test_interrupted_suite_writes_nothing(suite, monkeypatch):
    def interrupt(*_, **__):
        raise KeyboardInterrupt

    rewrite(suite, "greedy", value=1)
    before = (suite / "best-known.yaml").read_text()
    monkeypatch.setattr("kubestow.studies.regress.running.solve_both_rounds", interrupt)
    result = run("run", suite, "--update", "-q", code=130)
    assert "nothing was written" in result.stderr
    assert (suite / "best-known.yaml").read_text() == before


USAGE_ERRORS = [
    (["check", "NOWHERE"], "is not a suite: there is no"),
    (["check", "SUITE", "--only", "x"], "has no instance 'x'"),
    (["check", "SUITE", "--max-ratio", "2"], "--max-ratio requires --against"),
    (["check", "SUITE", "--against-scheduler", "x"], "--against-scheduler requires --scheduler"),
    (["check", "SUITE", "--scheduler-timeout", "1"], "--scheduler-timeout requires --scheduler"),
    (
        ["check", "SUITE", "--against", "x", "--max-ratio", "nan"],
        "'--max-ratio': 'nan' is not a finite number",
    ),
    (
        ["check", "SUITE", "--against", "x", "--max-ratio", "inf"],
        "'--max-ratio': 'inf' is not a finite number",
    ),
    (["run", "SUITE", "--accept-worse"], "--accept-worse requires --update"),
    (["check", "SUITE", "--against", "nowhere"], "--against: nowhere is neither a kubestow executable"),
    (["init", "NOWHERE", "-"], "a suite requires files, not standard input"),
    (["init", "NOWHERE"], "Missing argument 'INSTANCE...'"),
]


@pytest.mark.parametrize(
    "arguments, message", USAGE_ERRORS, ids=[" ".join(arguments) for arguments, _ in USAGE_ERRORS]
)
def test_bad_usage_is_one_line(arguments, message, suite):
    placeholders = {"SUITE": str(suite), "NOWHERE": str(suite / "nowhere")}
    result = run(*(placeholders.get(word, word) for word in arguments), code=2)
    assert result.stderr.startswith("kubestow: error: ")
    assert result.stderr.count("\n") == 1
    assert message in result.stderr


def other_version(folder, work, name="kubestow-before"):
    """Write an executable that reports kubestow 0.0.9 and otherwise runs the given shell code."""
    path = folder / name
    version = 'echo "kubestow, version 0.0.9"'
    path.write_text(f'#!/bin/sh\ncase "$*" in *--version) {version}; exit;; esac\n{work}\n')
    path.chmod(0o755)
    return path


@pytest.mark.slow
def test_interrupted_timing_still_prints_verdicts(suite, tmp_path, monkeypatch):
    def interrupt(*_, **__):
        raise KeyboardInterrupt

    monkeypatch.setattr("kubestow.api.suites.time_installations", interrupt)
    result = run("check", suite, "--against", other_version(tmp_path, "exit 0"), "-q", code=130)
    assert single_line(result.stdout) == f"3 instances of {suite}: 3 as best known; interrupted"


@pytest.fixture
def busy(monkeypatch):
    """Replace the current installation with a CPU-bound script."""
    script = "i=0; while [ $i -lt 60000 ]; do i=$((i+1)); done"
    installation = Installed(("sh", "-c", script), __version__)
    monkeypatch.setattr("kubestow.api.suites.this_kubestow", lambda version: installation)


@pytest.mark.slow
def test_version_slower_than_max_ratio_fails(suite, tmp_path, busy):
    other = other_version(tmp_path, "exit 0")
    options = ["--only", "../free.yaml", "--against", other, "--repeats", "1", "--max-ratio", "2", "-q"]
    result = run("check", suite, *options, code=1)
    assert "does not pass: time ratio above 2: ../free.yaml, all together\n" in result.stderr
    assert re.search(rf"^  instance +{re.escape(__version__)} +0\.0\.9 +ratio$", result.stdout, re.MULTILINE)


@pytest.mark.slow
def test_failure_of_other_version_is_reported(suite, tmp_path, busy):
    other = other_version(tmp_path, "echo no such option >&2; exit 2")
    result = run("check", suite, "--only", "../free.yaml", "--against", other, "--repeats", "1", code=1)
    assert "not timed: ../free.yaml" in result.stderr
    assert "kubestow 0.0.9 failed: no such option" in result.stdout


SHARED_OPTIONS = {"--output-format", "--all", "--no-headers", "--quiet", "--verbose"}


@pytest.mark.parametrize("command", sorted(regress.commands))
def test_subcommand_has_shared_options_examples_and_help(command):
    subcommand = regress.commands[command]
    assert {
        param.opts[-1] for param in subcommand.params if isinstance(param, SharedOption)
    } == SHARED_OPTIONS
    assert all(param.help for param in subcommand.params if param.param_type_name == "option")
    assert f"  kubestow regress {command} " in run(command, "--help").stdout


def test_missing_subcommand_prints_help():
    assert "  check " in run().stdout


def test_bundled_suite_has_shell_completion():
    completion = {"COMP_WORDS": "kubestow regress check cat", "COMP_CWORD": "3"}
    environment = {"_KUBESTOW_COMPLETE": "bash_complete", **completion}
    result = CliRunner().invoke(main, [], env=environment, prog_name="kubestow")
    assert result.stdout.split() == ["plain,catalogue", "file,cat"]


NAMES = catalogue.names()


@pytest.mark.slow
def test_sample_of_catalogue_is_as_good_as_best_known():
    only = [word for name in NAMES[::8] for word in ("--only", name)]
    assert run("check", "catalogue", *only).stdout.endswith(f"{len(NAMES[::8])} as best known\n")


@pytest.mark.slow
def test_catalogue_is_as_good_as_best_known():
    assert run("check", "catalogue").stdout.endswith(f"{len(NAMES)} as best known\n")


@pytest.mark.parametrize("name", NAMES)
def test_best_known_values_match_catalogue_expectations(name):
    records = load_known(load_suite("catalogue").known_file)
    assert name in records, "a new instance: kubestow regress run catalogue --update"
    record = records[name]
    for scheduler, outcome in record.tiers.items():
        expected = getattr(catalogue.describe(name).expect, scheduler)
        totals = dict.fromkeys(("scheduled", "violations", "fallback"), 0)
        for tier in outcome:
            level = LEVEL_TIER_PATTERN.fullmatch(tier.name)
            kind = level[1] if level else tier.name
            totals[kind] = totals.get(kind, 0) + tier.value
        expected_totals = (expected.scheduled, expected.violations, expected.fallbacks)
        assert (totals["scheduled"], totals["violations"], totals["fallback"]) == expected_totals


PAGE = (ROOT / "docs/regress.md").read_text(encoding="utf-8")


def blocks(title):
    return re.findall(rf'```yaml title="{re.escape(title)}"\n(.*?)```', PAGE, re.DOTALL)


def test_documented_suite_loads(tmp_path):
    [text] = blocks("suite.yaml")
    (tmp_path / "suite.yaml").write_text(text)
    names = [each.name for each in load_suite(str(tmp_path)).instances]
    assert names == ["guard-service", *(f"packing seed={seed}" for seed in range(3)), "old-rules"]


@pytest.fixture
def workflow():
    [text] = blocks("regress.yml")
    return text, yaml.safe_load(text)


def test_workflow_pins_every_action_to_commit_and_may_only_read(workflow):
    text, document = workflow
    assert document["permissions"] == {"contents": "read"}
    uses = re.findall(r"uses: (\S+)(.*)", text)
    assert uses
    for action, comment in uses:
        assert re.fullmatch(r"[\w.-]+/[\w.-]+@[0-9a-f]{40}", action)
        assert re.fullmatch(r" # v\d+(\.\d+)*", comment)
    for job in document["jobs"].values():
        assert {"runs-on", "timeout-minutes", "steps"} <= set(job)
        assert all(("uses" in step) != ("run" in step) for step in job["steps"])
        assert not [step for step in job["steps"] if "${{" in step.get("run", "")]
