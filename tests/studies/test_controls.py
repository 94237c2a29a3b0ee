"""A study with a control: its pairs, effects, table and figure, and the bundled study."""

import csv
import io
import re

import pytest
from click.testing import CliRunner
from support.paths import ROOT

import kubestow as ks
from kubestow.cli import main
from kubestow.models.errors import KubestowError
from kubestow.models.results.study_row import StudyRow
from kubestow.reports.plots.studies import figure_of
from kubestow.reports.studies.formats import statistics_csv, statistics_latex, statistics_markdown
from kubestow.studies.controls import controls_of
from kubestow.studies.folder import StudyContents
from kubestow.studies.plan import plan_of
from kubestow.studies.reading import read_study, validate_study
from kubestow.studies.report import statistics_of

COMMON = {
    **dict.fromkeys(("input_hash", "kube_version", "kubestow", "ortools", "python"), ""),
    **dict.fromkeys(("time_limit", "threads", "nodes", "pending", "running", "seconds"), 1),
    **{"admissible": True, "variant": "a", "seed": None},
}
TIERS = (("scheduled[priority=1]", "max"), ("evicted[priority=1,victim=0]", "min"))


def runs(instance, optimal, greedy, status="OPTIMAL"):
    """Return both schedulers' runs by id, given their pods and victims."""
    fields = COMMON | {"instance": instance, "family": instance.split()[0]}
    return {
        f"{instance}/{name}": [
            StudyRow(
                **fields,
                run=f"{instance}/{name}",
                scheduler=name,
                status=state,
                number=k,
                tier=tier,
                sense=sense,
                value=values[k],
            )
            for k, (tier, sense) in enumerate(TIERS)
        ]
        for name, values, state in (("optimal", optimal, status), ("greedy", greedy, "FEASIBLE"))
    }


def report(*more, **options):
    """Greedy loses 1 and 5 pods on the controls, and 3 and 8 with the rule."""
    rows = {}
    for each in (
        runs("f rule=off seed=0", (9, 0), (8, 2)),
        runs("f rule=off seed=1", (9, 0), (4, 0)),
        runs("f rule=on seed=1", (8, 1), (0, 0), "FEASIBLE"),
        runs("f rule=on seed=0", (7, 0), (4, 1)),
        *more,
    ):
        rows |= each
    return statistics_of(StudyContents("s", list(rows), {}, {}, rows, {"rule": "off"}), **options)


def test_effect_is_the_loss_minus_that_of_the_same_seeds_control():
    effects = {(each.axes["rule"], each.tier): each for each in report().effects}
    assert {key: (each.loss, each.mean) for key, each in effects.items()} == {
        ("off", "scheduled"): (3, 3),
        ("off", "evicted"): (1, 1),
        ("off", "violations"): (0, 0),
        ("on", "scheduled"): (5.5, 2.5),
        ("on", "evicted"): (0, -1),
        ("on", "violations"): (0, 0),
    }
    pods = effects["on", "scheduled"]
    assert (pods.n, pods.unproven, pods.is_control) == (2, 1, False)
    assert pods.high == pytest.approx(2.5 + 12.706 / 2, abs=0.001)  # of the differences 2 and 3
    assert effects["on", "violations"].high is None


def test_selected_tier_replaces_the_totals():
    assert {each.tier for each in report(tier="evicted[*]").effects} == {TIERS[1][0]}


def test_pair_with_a_failed_run_is_left_out_and_counted():
    failed = report(
        runs("f rule=off seed=2", (0, 0), (1, 0), "ERROR"), runs("f rule=on seed=2", (9, 0), (0, 0))
    )
    assert {(each.n, each.failed) for each in failed.effects} == {(2, 1)}
    assert "pairs with a failed run are not in n" in statistics_markdown(failed, "effects")


def test_control_has_the_same_family_seed_and_other_arguments():
    names = ["f x=0.0 load=1 seed=0", "f x=1 load=1 seed=0", "f x=1 load=2 seed=0", "f x=1 load=1 seed=1"]
    families = dict.fromkeys(names, "f") | {"g x=1 load=1 seed=0": "g"}
    assert controls_of(families, {"x": 0}) == {names[0]: names[0], names[1]: names[0]}


def test_report_opens_with_the_effects_and_exports_them_alone():
    titles = re.findall(r"(?m)^## (.*)", statistics_markdown(report()))
    assert titles[:2] == ["Caveats", "What greedy loses against the optimum, beyond the control rule=off"]
    assert statistics_latex(report(), "effects").count(r"\begin{table}") == 1
    header, _, treated = csv.reader(io.StringIO(statistics_csv(report(), "effects")))
    assert header == ["rule", "proven", "pods", "victims", "violations"]
    assert treated == ["on", "1", "2.5 (-3.9,8.9)", "-1.0 (-1.8,-0.2)", "0"]
    with pytest.raises(KubestowError, match="table x is not in this report; choose from caveats, effects"):
        statistics_markdown(report(), "x")


@pytest.mark.slow
def test_figure_draws_the_effects_and_names_a_family_without_a_control():
    statistics = report(runs("other seed=0", (1, 0), (1, 0)))
    assert "without an effect, in: other" in statistics.notes[-1]
    figure = figure_of(statistics, "effects")
    assert [axes.containers[0].lines[0].get_ydata()[0] for axes in figure.axes] == [2.5, -1, 0]
    assert figure.get_supxlabel() == "Not shown, without a control: other"
    assert figure_of(statistics, "gaps").get_supxlabel() == "Not shown, without a gap: other"


@pytest.mark.slow
def test_sweep_has_panels_for_families_with_another_axis_or_none():
    others = (runs(name, (1, 0), (1, 0)) for name in ("g n=1 seed=0", "g n=2 seed=0", "h seed=0"))
    panels = figure_of(report(*others), "sweep").axes
    assert [(axes.get_title(), axes.get_xlabel()) for axes in panels] == [
        ("f", "rule"),
        ("g", "n"),
        ("h", ""),
    ]


@pytest.mark.parametrize(
    "fields, message",
    [
        ({"control": {"rule": "none"}}, "rule is not swept; choose from nodes"),
        ({"control": {"nodes": 4}}, "only in having nodes=4; choose from 2, 3"),
        ({"control": {"nodes": 2, "priorities": 1}}, "must name one argument"),
        ({"control": {"nodes": [2]}}, "must be a number"),
        ({"control": {"nodes": 2}, "schedulers": ["greedy"]}, "list optimal and another scheduler"),
    ],
)
def test_invalid_control_is_refused_before_any_run(fields, message):
    instances = [{"generate": "packing", "with": {"nodes": [2, 3]}}]
    with pytest.raises(KubestowError, match=message):
        plan_of(validate_study("s.yaml", {"instances": instances, **fields}), "s.yaml")


@pytest.mark.slow
def test_folder_and_python_give_the_same_effects(tmp_path):
    source = {"generate": "five-constraints", "seeds": 2, "with": {"rule": ["none", "rack"], "load": 0.9}}
    studied = ks.Study([source], control={"rule": "none"}, work_limit=1, workers=1).run(into=tmp_path / "out")
    assert {each.family for each in studied.statistics.effects} == {
        "five-constraints rule=none",
        "five-constraints rule=rack",
    }
    result = CliRunner().invoke(
        main, f"study-report {tmp_path}/out --table effects -o csv --plot {tmp_path}/f.svg"
    )
    assert result.stdout == studied.tables("csv", table="effects")
    assert "rule=rack" in (tmp_path / "f.svg").read_text()
    assert CliRunner().invoke(main, f"study-report {tmp_path}/out --table effects -o json").exit_code == 2


def test_bundled_study_has_every_rule_under_both_rights():
    file, study = read_study("five-constraints")
    assert len(plan_of(study, file)) == 6 * 3 * 20 * 2 * 2
    assert {variant.rights for variant in study.variants} == {"full", "kube-scheduler"}
    assert "run it with --into DIR" in CliRunner().invoke(main, "study five-constraints").output


def test_readme_quotes_effects_of_the_manuals_table():
    table = (ROOT / "docs/five-constraints.md").read_text(encoding="utf-8").split("<!-- effects:")[1]
    readme = (ROOT / "README.md").read_text(encoding="utf-8")
    quoted = re.findall(
        r"(\d\.\d) more [\w ]+ \((?:95% interval )?(-?\d\.\d) to (\d\.\d)\)", " ".join(readme.split())
    )
    assert len(quoted) == 3
    assert [each for each in quoted if "{} ({},{})".format(*each) not in table] == []
