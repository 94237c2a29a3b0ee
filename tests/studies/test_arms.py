"""Comparisons of any two schedulers or variants, totals over priorities, and the calibration of the tests."""

import numpy as np
import pytest

import kubestow as ks
from kubestow.models.errors import KubestowError
from kubestow.models.results.study_row import StudyRow
from kubestow.reports.plots.studies import figure_of
from kubestow.reports.studies.formats import statistics_csv, statistics_markdown
from kubestow.studies.caveats import EXTRA_RIGHTS, UNKNOWN_RIGHTS
from kubestow.studies.folder import StudyContents
from kubestow.studies.report import statistics_of
from kubestow.studies.results import results_of
from kubestow.studies.statistics.contests import contests
from kubestow.studies.statistics.matchups import matchups

COMMON = {
    **dict.fromkeys(("input_hash", "kube_version", "kubestow", "ortools", "python"), ""),
    **dict.fromkeys(("time_limit", "threads", "nodes", "pending", "running", "seconds"), 1),
    "admissible": True,
}


def run(instance, values, scheduler="greedy", variant="a", seed=None, family="f", status="FEASIBLE"):
    field = "measurement" if status == "SIMULATED" else "value"
    names = {"instance": str(instance), "scheduler": scheduler, "variant": variant, "seed": seed}
    return [
        StudyRow(
            **COMMON | names | {field: value, "family": family, "status": status},
            run=repr(names),
            number=number,
            tier=tier,
            sense="max" if tier.startswith("scheduled") else "min",
        )
        for number, (tier, value) in enumerate(values.items())
    ]


def report(*runs, **options):
    rows = {each[0].run: each for each in runs}
    return statistics_of(StudyContents("s", list(rows), {}, {}, rows), **options)


def test_means_by_priority_add_up_to_the_total():
    both, high = {"violations[priority=2]": 1, "violations[priority=1]": 4}, {"violations[priority=2]": 3}
    means = {item.tier: item.mean for item in report(run(0, both), run(1, high)).values if item.mean}
    assert means == {"violations[priority=2]": 2, "violations[priority=1]": 2, "violations": 4}
    assert report(run(0, both), tier=["violations[*]", "violations"]).tiers == (*both, "violations")


def four_arms(**options):
    placed = {("greedy", "a"): [1, 2], ("mine", "a"): [2, 4], ("greedy", "b"): [4, 7], ("mine", "b"): [1, 1]}
    runs = [
        run(k, {"scheduled[priority=0]": n}, *arm) for arm, ns in placed.items() for k, n in enumerate(ns)
    ]
    return report(*runs, tier="scheduled", **options)


@pytest.mark.parametrize(
    "baseline, expected",
    [
        (
            None,
            {"mine/a greedy/a": 1.5, "greedy/b greedy/a": 4, "mine/b greedy/b": -4.5, "mine/b mine/a": -2},
        ),
        ("b", {"mine/a greedy/a": 1.5, "greedy/a greedy/b": -4, "mine/b greedy/b": -4.5, "mine/a mine/b": 2}),
        ("mine/b", {"greedy/a mine/b": 0.5, "mine/a mine/b": 2, "greedy/b mine/b": 4.5}),
    ],
)
def test_differences_from_the_baseline(baseline, expected):
    assert {
        f"{d.scheduler}/{d.variant} {d.baseline_scheduler}/{d.baseline_variant}": d.mean
        for d in four_arms(baseline=baseline).differences
    } == expected


def test_unknown_baseline_is_rejected():
    with pytest.raises(KubestowError, match="baseline c is in no run; choose from a, b, greedy"):
        four_arms(baseline="c")


def test_tables_show_the_difference_between_variants():
    assert "| a | 4.00 | -8.71 to 16.71 | 2-0-0 | 0.500 |" in statistics_markdown(four_arms())
    assert "differences,b,f,greedy,greedy/b,greedy/a,scheduled[priority=0],,2,mean,,4.0" in statistics_csv(
        four_arms()
    )


@pytest.mark.slow
def test_variants_share_a_panel():
    _, _, axes = figure_of(four_arms(), "values").axes
    assert [label.get_text() for label in axes.get_xticklabels()] == [
        "greedy/a",
        "mine/a",
        "greedy/b",
        "mine/b",
    ]


def test_search_seeds_of_a_simulation_are_averaged():
    runs = [run(0, {"wait": wait}, "optimal", seed=wait, status="SIMULATED") for wait in (1, 5)]
    [matchup] = report(*runs, run(0, {"wait": 2}, status="SIMULATED")).matchups
    assert (matchup.first, matchup.wins) == ("greedy", 1)


@pytest.mark.slow
def test_equal_arms_are_told_apart_at_most_as_often_as_claimed():
    random, rejections = np.random.default_rng(0), []
    arms = [("greedy", "a", None), ("greedy", "b", None), *(("optimal", "a", seed) for seed in range(3))]
    for _ in range(300):
        rows = [
            row
            for k, difficulty in enumerate(random.exponential(size=18))
            for arm in arms
            for row in run(k, {"wait": difficulty + random.normal()}, *arm, f"f{k % 2}", "SIMULATED")
        ]
        results = results_of(rows)
        overall, *by_family = matchups(results)
        p_values = overall.p, min(item.adjusted_p for item in by_family), contests(results)[0].p
        rejections.append([p <= 0.1 for p in p_values])
    assert all(0.02 < share <= 0.13 for share in np.mean(rejections, axis=0))


@pytest.mark.parametrize("wait, expected", [(10.002, (0, 1, 0)), (10.2, (0, 0, 1)), (9.8, (1, 0, 0))])
def test_differences_below_the_resolution_tie(wait, expected):
    runs = [
        run(0, {"waitMeanSeconds": seconds, "nodeHours": seconds / 100}, name, status="SIMULATED")
        for name, seconds in (("greedy", 10), ("mine", wait))
    ]
    result = report(*runs)
    comparisons = [*result.matchups, *result.findings, *(each for each in result.differences if each.mean)]
    assert [(each.wins, each.ties, each.losses) for each in comparisons] == [expected] * 4


@pytest.mark.parametrize("tier", [None, "scheduled"])
@pytest.mark.parametrize(
    "note, verb", [(EXTRA_RIGHTS, "uses"), (UNKNOWN_RIGHTS, "may use")], ids=["extra", "unknown"]
)
def test_report_opens_with_rights_and_every_scheduler(note, verb, tier):
    placed = {"greedy": [2, 2, 2], "mine": [3, 3, 1], "other": [1, 1, 1], "optimal": [4, 4, 4]}
    runs = [
        run(k, {"scheduled[priority=0]": n}, name, family=str(k))
        for name, counts in placed.items()
        for k, n in enumerate(counts)
    ]
    runs[-1] = [runs[-1][0].model_copy(update={"notes": note})]
    headline, caveats, findings = statistics_markdown(report(*runs, tier=tier)).split("\n## ")[:3]
    assert f"optimal {verb} extra rights in 1 run" in headline
    assert "optimal, 3 of 3 runs: not proven" in caveats
    assert "| 2.33 | 2.00 | 2-0-1 | 1.000 | 1 of 3 |" in findings
    assert all(f"| {name} |" in findings for name in placed)
    assert "intervals from fewer than 10 instances are unreliable" in findings


@pytest.mark.slow
def test_panels_of_one_measure_share_a_scale():
    runs = [run(n, {"scheduled[priority=0]": n}, family=str(n)) for n in (2, 90)]
    small, large = figure_of(report(*runs), "values").axes
    assert small.get_ylim() == large.get_ylim()
    assert small.get_ylim()[0] <= 0 < 90 <= small.get_ylim()[1]
    assert small.get_ylabel().startswith("pods scheduled")


@pytest.mark.slow
def test_every_frame_has_instance_variant_and_parameters(tmp_path):
    source = {"generate": "packing", "seeds": 1, "with": {"nodes": [1, 2], "pods_per_node": 2}}
    study = ks.Study([source], variants=[{"name": "a"}, {"name": "b"}], work_limit=1, workers=1)
    result = study.run(into=tmp_path / "out")
    loaded = ks.Study.load(tmp_path / "out")
    expected = {(f"packing nodes={n} pods_per_node=2 seed=0", variant, n) for n in (1, 2) for variant in "ab"}
    for frame in (result.to_frame(), result.runs(), loaded.to_frame()):
        assert (
            set(zip(frame["instance_name"], frame["variant"], frame["knob_nodes"], strict=True)) == expected
        )
    assert "nodes" in {axes.get_xlabel() for axes in loaded.plot().axes}


def test_pending_jobs_and_unproven_rounds_are_caveats():
    runs = [run(k, {"pending": k, "unprovenRounds": 1}, "optimal", status="SIMULATED") for k in range(3)]
    assert [(c.kind, c.runs, c.n) for c in report(*runs).caveats] == [
        ("jobsPending", 2, 3),
        ("unproven", 3, 3),
    ]


def test_hindsight_is_qualified_in_every_format():
    waits = {"greedy": 9, "hindsight": 2}
    result = report(*(run(0, {"waitMeanSeconds": s}, name, status="SIMULATED") for name, s in waits.items()))
    for text in (statistics_markdown(result), statistics_csv(result)):
        assert "hindsight, 1 of 1 run: knows all arrivals" in text
    assert "findings,a,,hindsight,hindsight/a,greedy/a,waitMeanSeconds,,1,wins,,1" in statistics_csv(result)
