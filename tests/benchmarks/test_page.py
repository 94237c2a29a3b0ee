"""The benchmarks still run, and each writes only its own section of the page."""

import importlib
import itertools
import math
import os
import re
import subprocess
import sys
from pathlib import Path

import pytest

import kubestow
from kubestow.cli import main

ROOT = Path(kubestow.__file__).parent


@pytest.fixture
def benchmarks(monkeypatch):
    """The benchmarks package, imported from the checkout."""
    monkeypatch.syspath_prepend(str(ROOT))
    return importlib.import_module("benchmarks")


@pytest.mark.slow
@pytest.mark.timeout(1800)  # it runs over fifty benchmarks
def test_small_case_of_every_benchmark_runs(benchmarks):
    specs = benchmarks.load_all()
    page = importlib.import_module("benchmarks.page")
    assert specs
    for spec in specs.values():
        assert spec.quick_cases
        rows = [{**case, **spec.measure(**case), "peak_mb": 1.0} for case in spec.quick_cases]
        heading, rule, *lines = page.table(spec, rows)
        assert lines
        assert {line.count("|") for line in (heading, rule, *lines)} == {len(spec.columns) + 1}
        assert page.tables(spec, rows)[0] == heading


@pytest.mark.slow
def test_backlog_is_compared_with_another_checkout(benchmarks, tmp_path):
    (tmp_path / "kubestow").symlink_to(ROOT)
    lines = list(importlib.import_module("benchmarks.backlog").compare_checkouts(tmp_path, None, quick=True))
    assert lines[-1] == "the same bindings, times and counts"


def test_full_and_quick_cases_have_same_arguments(benchmarks):
    for spec in benchmarks.load_all().values():
        assert {frozenset(case) for case in spec.cases} == {frozenset(case) for case in spec.quick_cases}


def test_duplicate_benchmark_name_is_rejected(benchmarks):
    spec = next(iter(benchmarks.load_all().values()))
    with pytest.raises(ValueError, match=f"two benchmarks are called '{spec.name}'"):
        benchmarks.register(spec)


@pytest.mark.parametrize("file", ["benchmarks.md", "self-checks.md", "../benchmarks/results.md"])
def test_every_page_section_belongs_to_benchmark(benchmarks, file):
    text = (ROOT / "docs" / file).read_text().replace("](../docs/", "](")
    specs = benchmarks.load_all()
    names = re.findall(r"<!-- benchmark: (.*) -->", text)
    assert names
    for name in names:
        spec = specs[name]
        begin, end = f"<!-- benchmark: {spec.name} -->", f"<!-- end: {spec.name} -->"
        section = text.partition(begin)[2].partition(end)[0]
        assert spec.title in section
        assert spec.description.strip() in section
        assert f"python -m benchmarks {spec.name} --write" in section


PAGE = """# Page

<!-- benchmark: a -->
old
<!-- end: a -->

<!-- benchmark: b -->
other
<!-- end: b -->
"""


@pytest.mark.parametrize(
    "name, expected",
    [
        pytest.param("a", PAGE.replace("old", "new"), id="existing section is replaced in place"),
        pytest.param(
            "c",
            PAGE + "\n<!-- benchmark: c -->\nnew\n<!-- end: c -->\n",
            id="new section is appended",
        ),
    ],
)
def test_section_is_replaced_or_appended(benchmarks, name, expected):
    page = importlib.import_module("benchmarks.page")
    assert page.replace_section(PAGE, name, "new") == expected


def test_further_table_has_only_the_rows_with_its_key(benchmarks):
    page, registry = map(importlib.import_module, ("benchmarks.page", "benchmarks.registry"))
    further = registry.FurtherTable("Open:", (registry.Column("gap", "{gap}"),), only_with="gap")
    spec = registry.BenchSpec(
        "a", "A", "", (), (), dict, (registry.Column("n", "{n}"),), further_table=further
    )
    lines = page.tables(spec, [{"n": 1}, {"n": 2, "gap": 7}])
    assert lines == ["| n |", "|--:|", "| 1 |", "| 2 |", "", "Open:", "", "| gap |", "|----:|", "|   7 |"]


def test_section_without_end_marker_raises(benchmarks):
    page = importlib.import_module("benchmarks.page")
    with pytest.raises(ValueError, match="the section of a has no end marker"):
        page.replace_section("<!-- benchmark: a -->\nold\n", "a", "new")


@pytest.mark.slow
def test_list_option_prints_every_benchmark(benchmarks):
    command = [sys.executable, "-m", "benchmarks", "--list"]
    listed = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    assert {line.partition(":")[0] for line in listed.splitlines()} == set(benchmarks.load_all())


@pytest.mark.slow
def test_unknown_benchmark_exits_2(benchmarks):
    command = [sys.executable, "-m", "benchmarks", "nothing"]
    result = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=False)
    assert result.returncode == 2
    assert f"no benchmark 'nothing'; there are {min(benchmarks.load_all())}" in result.stderr


def test_tables_name_the_cpu(benchmarks, tmp_path):
    page = importlib.import_module("benchmarks.page")
    (tmp_path / "cpuinfo").write_text("model : 1\nmodel name : Example 9000\n")
    assert page.cpu_model(tmp_path / "cpuinfo") == "Example 9000"
    assert page.cpu_model() in page.environment_summary()


@pytest.mark.parametrize(
    "changed, suffix",
    [
        ("docs/img/figure.svg", ""),
        ("README.md", ""),
        ("tests/test_new.py", ""),
        ("solver/api.py", " with uncommitted changes"),
        ("solver/untracked.py", " with uncommitted changes"),
        ("benchmarks/gaps.py", " with uncommitted changes"),
    ],
)
def test_revision_names_the_commit_and_marks_changed_code(benchmarks, tmp_path, monkeypatch, changed, suffix):
    def git(*arguments):
        identity = ["-c", "user.name=test", "-c", "user.email=test@example.com"]
        return subprocess.check_output(["git", *identity, *arguments], cwd=tmp_path, text=True)

    def write(name, text):
        (tmp_path / name).parent.mkdir(parents=True, exist_ok=True)
        (tmp_path / name).write_text(text)

    for name in [name for name in os.environ if name.startswith("GIT_")]:
        monkeypatch.delenv(name)  # a git hook sets these to the real repository
    monkeypatch.setenv("GIT_CONFIG_GLOBAL", os.devnull)
    describe_revision = importlib.import_module("benchmarks.revision").describe_revision
    assert describe_revision(tmp_path) == "an unknown commit"
    write("solver/api.py", "old")
    git("init", "--quiet")
    git("add", ".")
    git("commit", "--quiet", "--message", "Start")
    write(changed, "new")
    assert describe_revision(tmp_path) == f"commit {git('rev-parse', 'HEAD')[:8]}{suffix}"


def test_table_outside_the_manual_is_stored_with_working_links(benchmarks, tmp_path, monkeypatch):
    page = importlib.import_module("benchmarks.page")
    monkeypatch.setattr(page, "STORED", tmp_path / "results.md")
    page.STORED.write_text("# Results\n")
    page.write_section("new", "[a](model.md#rights) [b](#local)")
    assert "[a](../docs/model.md#rights) [b](#local)" in page.STORED.read_text()


def test_campus_row_describes_the_first_unproven_tier(benchmarks):
    first_open_tier = importlib.import_module("benchmarks.campus").first_open_tier
    compared = kubestow.compare("zone-spread-dead-end", work_limit=5)
    plan, greedy = compared.optimal.plan, compared.greedy.plan
    assert first_open_tier(plan, greedy) == {"open_tier": "none", "open_values": "–"}
    unproven = {"scheduled[priority=100]": {"bound": 8, "proven": False}}
    tiers = tuple(tier.model_copy(update=unproven.get(tier.name)) for tier in plan.tiers)
    cells = first_open_tier(plan.model_copy(update={"tiers": tiers}), greedy)
    assert cells == {"open_tier": "`scheduled[priority=100]`", "open_values": "7 / 8 / 5"}


def test_table_names_the_commit_that_measured_its_rows(benchmarks, tmp_path, monkeypatch):
    page, runner = map(importlib.import_module, ("benchmarks.page", "benchmarks.runner"))
    spec = benchmarks.BenchSpec("a", "A", "", ({"n": 1},), (), dict, (benchmarks.Column("run", "{run}"),))
    runs = itertools.count()
    monkeypatch.setattr(runner, "RESULTS", tmp_path)
    monkeypatch.setattr(runner, "_run_in_process", lambda spec, case: {"run": next(runs)})

    def resume_at(revision):
        monkeypatch.setattr(runner, "describe_revision", lambda: revision)
        return [row["run"] for row in runner.run(spec, resume=True)]

    assert [resume_at("commit 1a"), resume_at("commit 1a"), resume_at("commit 2b")] == [[0], [0], [1]]
    assert "--write`, commit 2b, " in page.section(spec, runner.stored_rows_in_order(spec))


@pytest.mark.parametrize(
    "instance, expected",
    [
        ("zone-spread-dead-end", ["`scheduled[priority=100]`", "5", "7 (7)", "3 / 1"]),
        ("min-domains-three-nodes", ["none", "–", "–", "0 / 0"]),
    ],
)
def test_gaps_row_compares_with_greedy_at_the_first_difference(benchmarks, instance, expected):
    compared = kubestow.compare(instance, work_limit=5)
    compare_with_greedy = importlib.import_module("benchmarks.gaps").compare_with_greedy
    assert list(compare_with_greedy(compared.optimal.plan, compared.greedy.plan).values()) == expected


@pytest.mark.slow
def test_features_are_timed_in_both_checkouts(benchmarks, tmp_path):
    package, log = tmp_path / "any-name", tmp_path / "log"
    package.mkdir()
    (package / "__init__.py").touch()
    (package / "__main__.py").write_text(f"import sys; print(sys.argv[1], file=open({str(log)!r}, 'a'))")
    rows = importlib.import_module("benchmarks.features").measure(["greedy"], None, package)
    (_, command), (_, (missing_call, call)) = rows
    assert log.read_text().split() == ["solve"]
    assert command[1] > 0
    assert call > 0
    assert math.isnan(missing_call)


def test_every_command_has_a_feature_row(benchmarks):
    features = importlib.import_module("benchmarks.features").FEATURES
    assert {feature.command.split()[0] for feature in features.values()} == set(main.commands)


@pytest.mark.slow
def test_every_feature_runs_on_the_small_input(benchmarks):
    features = importlib.import_module("benchmarks.features")
    rows = dict(features.measure(list(features.FEATURES), None, None))
    assert [label for label, (seconds,) in rows.items() if math.isnan(seconds)] == []
