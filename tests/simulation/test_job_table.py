"""The table of a simulation's jobs, and the figures for a paper."""

import csv

import pandas as pd
import pytest
from support.builders.scenarios import write_scenario

import kubestow as ks
from kubestow.reports.plots.completion_times import completion_times
from kubestow.studies.measures import description_of

pytestmark = pytest.mark.slow


@pytest.fixture
def scenario(tmp_path):
    """On one node, `b` preempts `a`, which is lost. Then `c` runs, and `d` is pending at the end."""
    rows = ["a,0,100,4,0,x", "b,10,20,4,5,y", "c,15,500,4,0,x", "d,20,5,4,0,x"]
    (tmp_path / "jobs.csv").write_text("\n".join(["name,arrival,duration,cpu,priority,label.team", *rows]))
    return write_scenario(
        tmp_path, {"at": 0, "jobs": {"file": "jobs.csv", "onEviction": "drop"}}, duration=100
    )


def test_each_job_has_a_row_that_agrees_with_the_statistics(scenario):
    result = ks.simulate(scenario)
    jobs = result.jobs()
    assert list(jobs["job"]) == ["default/a", "default/b", "default/c", "default/d"]
    assert list(jobs["state"]) == ["lost", "completed", "running", "pending"]
    assert list(jobs["startSeconds"].fillna(-1)) == [0, 10, 30, -1]
    assert list(jobs["endSeconds"].fillna(-1)) == [-1, 30, -1, -1]
    assert list(jobs["waitSeconds"]) == [90, 0, 15, 80]
    assert list(jobs["interruptions"]) == [1, 0, 0, 0]
    assert (list(jobs["label.team"]), set(jobs["requests.cpu"])) == (list("xyxx"), {4000})
    statistics = result.to_dict()["runs"]["greedy"]["jobs"]
    for column in ("waitSeconds", "completionSeconds", "slowdown"):
        assert jobs[column].mean() == pytest.approx(statistics[column]["mean"], abs=0.001)


@pytest.mark.parametrize("name, read", [("out.csv", pd.read_csv), ("out.parquet", pd.read_parquet)])
def test_the_file_has_the_rows_of_the_frame(scenario, tmp_path, name, read):
    result = ks.simulate(scenario, scheduler="both", jobs=tmp_path / name)
    pd.testing.assert_frame_equal(read(tmp_path / name), result.jobs())
    assert list(result.jobs()["scheduler"]) == ["greedy"] * 4 + ["optimal"] * 4


def test_a_name_does_not_become_a_formula(scenario, tmp_path):
    ks.simulate(scenario, scheduler={"=1+1": ks.greedy}, jobs=tmp_path / "out.csv")
    with (tmp_path / "out.csv").open() as file:
        assert {row["scheduler"] for row in csv.DictReader(file)} == {"'=1+1"}


def test_an_unknown_format_is_refused_before_the_run(scenario, tmp_path):
    with pytest.raises(ks.KubestowError, match=r"must end in \.csv or \.parquet"):
        ks.simulate(scenario, jobs=tmp_path / "out.xlsx", log=tmp_path / "log")
    assert not (tmp_path / "log").exists()


def test_unfinished_jobs_keep_the_distribution_below_100_percent(scenario, tmp_path):
    result = ks.simulate(scenario)
    [axes] = completion_times(result.jobs().to_dict("records")).axes
    [line] = axes.lines
    assert (line.get_xdata()[-1], line.get_ydata()[-1]) == (20, 25)
    assert (axes.get_xlim()[0], axes.get_ylim()[0]) == (0, 0)
    assert axes.get_xlabel() == "time from arrival to completion (seconds)"
    result.plot(tmp_path / "completion.svg")
    assert "<svg" in (tmp_path / "completion.svg").read_text()


@pytest.mark.parametrize(
    "measure, words, unit",
    [
        ("waitMeanSeconds", "mean wait", "seconds"),
        ("completionP99Seconds[team=x]", "99th percentile of completion time, team=x", "seconds"),
        ("utilisation[cpu]", "utilisation, cpu", "%"),
        ("power", "power", ""),
    ],
)
def test_an_axis_names_a_measure_in_words_with_its_unit(measure, words, unit):
    assert description_of(measure) == (words, unit)
