"""The time series that are computed from a simulation's event log."""

import json
import re

import pytest
from click.testing import CliRunner
from hypothesis import given, settings
from hypothesis import strategies as st

from kubestow.cli import main
from kubestow.models.errors import InputError
from kubestow.reports.html.page import simulation_page
from kubestow.reports.html.reading import read_document
from kubestow.reports.html.timeline import BOUND, EVICTED, NODES, PENDING, SERIES, WASTED, timelines


def run_totals(**pods):
    return {
        "seconds": 60.0,
        "pods": {"created": 0, "scheduled": 0, "waiting": 0, "deleted": 0, **pods},
        "timeToSchedule": {"p50": None, "p99": None, "max": None},
        "attempts": {"total": 0, "wasted": 0},
        "evictions": 0,
        "violations": 0,
        "fallbacks": 0,
        "nodeHours": 0.5,
        "rounds": 0,
        "hints": {"asked": 0, "queue": 0, "run": 0},
        "notes": ["a note"],
    }


def simulation_document(**runs):
    document = {"scenario": "s", "title": "t", "seconds": 60.0, "seed": 0, "runs": runs}
    return read_document("simulation.json", document)


def log(*entries):
    return "\n".join(json.dumps(entry) for entry in entries).encode()


def event(t, kind, **more):
    return {"t": t, "event": kind, **more}


SAMPLE_EVENTS = [
    event(0.0, "NodeAdded", node="n"),
    event(0.0, "PodCreated", pod="a"),
    event(1.0, "PodCreated", pod="b"),
    event(1.0, "Attempt", pod="a", result="unschedulable"),
    event(2.0, "PodBound", pod="a", node="n"),
    event(3.0, "PodEvicted", pod="a"),
    event(3.0, "PodGone", pod="a", node="n"),
    event(4.0, "PodGone", pod="b"),
    event(5.0, "NodeDeleted", node="n"),
    event(6.0, "Attempt", pod="c", result="scheduled"),
]


def test_every_number_is_counted_from_its_events():
    timeline = timelines(simulation_document(greedy=run_totals(created=2)), "log", log(*SAMPLE_EVENTS))[
        "greedy"
    ]
    assert timeline.seconds == [0.0, 1.0, 2.0, 3.0, 4.0, 5.0, 60.0]
    assert timeline.series == {
        PENDING: [1, 2, 1, 1, 0, 0, 0],
        BOUND: [0, 0, 1, 1, 1, 1, 1],
        NODES: [1, 1, 1, 1, 1, 0, 0],
        EVICTED: [0, 0, 0, 1, 1, 1, 1],
        WASTED: [0, 1, 1, 1, 1, 1, 1],
    }


def test_log_entries_are_split_by_scheduler():
    entries = [{"scheduler": name, **entry} for name in ("greedy", "optimal") for entry in SAMPLE_EVENTS[:2]]
    pods = {"created": 1, "waiting": 1}
    by_scheduler = timelines(
        simulation_document(greedy=run_totals(**pods), optimal=run_totals(**pods)), "log", log(*entries)
    )
    assert by_scheduler["greedy"] == by_scheduler["optimal"]
    assert by_scheduler["greedy"].series[PENDING] == [1, 1]


@pytest.mark.parametrize(
    "content, message",
    [
        pytest.param(b"{}", "log: line 1: not an event", id="no event"),
        pytest.param(b"no json", "log: line 1: not an event", id="no JSON"),
        pytest.param(
            log(event(0.0, "A", scheduler="best")), "scheduler: matches no run", id="another scheduler"
        ),
        pytest.param(
            log(event(0.0, "PodCreated", pod="a")),
            "log: is the log of a different run: 1 pods created, but 0 in the document (greedy)",
            id="the log of another run",
        ),
    ],
)
def test_invalid_or_mismatched_log_is_rejected(content, message):
    with pytest.raises(InputError) as failure:
        timelines(simulation_document(greedy=run_totals()), "log", content)
    assert message in str(failure.value)


EVENTS = st.lists(
    st.tuples(
        st.sampled_from(["PodCreated", "PodBound", "PodGone", "Attempt", "Note"]), st.sampled_from("abc")
    ),
    max_size=12,
)


@pytest.mark.slow
@settings(max_examples=40)
@given(EVENTS)
def test_pending_count_is_never_negative(events):
    """Each pod is created once, and then bound or deleted at most once. Other events change no count."""
    state, entries = {}, []
    for kind, pod in events:
        allowed = {"PodCreated": None, "PodBound": "waits", "PodGone": "waits"}
        if kind in allowed and state.get(pod) != allowed[kind]:
            continue
        if kind in allowed:
            state[pod] = "waits" if kind == "PodCreated" else kind
        entries.append(event(float(len(entries)), kind, pod=pod))
    waiting = sum(value == "waits" for value in state.values())
    pods = {"created": len(state), "waiting": waiting}
    timeline = timelines(simulation_document(greedy=run_totals(**pods)), "log", log(*entries))["greedy"]
    assert min(timeline.series[PENDING]) >= 0
    assert timeline.series[BOUND][-1] == sum(value == "PodBound" for value in state.values())
    assert {len(values) for values in timeline.series.values()} == {len(timeline.seconds)}


def test_charts_require_log():
    document = simulation_document(greedy=run_totals(created=2))
    without_log, with_log = (
        simulation_page(document, lines) for lines in (None, timelines(document, "log", log(*SAMPLE_EVENTS)))
    )
    assert "stepChart" in with_log
    assert "For charts, pass --log" in without_log
    assert "For charts, pass --log" not in with_log
    assert "stepChart" not in without_log
    assert all(name in with_log for name in SERIES)
    rows = {
        kind: int(count)
        for kind, count in re.findall(r'<th scope="row">(\w+)</th><td class="n">(\d+)</td></tr>', with_log)
    }
    assert rows["PodGone"] == rows["Attempt"] == rows["PodCreated"] == 2
    assert rows["PodBound"] == 1
    assert "a note" in without_log


@pytest.mark.parametrize("scenario", ["balloons-make-room", "guarded-service"])
def test_series_end_at_document_totals(scenario, tmp_path):
    file = tmp_path / "log.jsonl"
    result = CliRunner().invoke(main, ["simulate", scenario, "--log", str(file), "-o", "json"])
    document = read_document("simulation.json", json.loads(result.stdout))
    series = timelines(document, "log", file.read_bytes())["greedy"].series
    totals = document.runs["greedy"]
    assert {name: values[-1] for name, values in series.items() if name != NODES} == {
        PENDING: totals.pods.waiting,
        BOUND: totals.pods.scheduled,
        EVICTED: totals.evictions,
        WASTED: totals.attempts.wasted,
    }
    assert totals.evictions
    assert totals.attempts.wasted


def test_page_shows_the_conditions_of_a_simulation():
    document = simulation_document(greedy=run_totals()).model_dump(by_alias=True)
    document["conditions"] = [{"cause": "not modelled: x", "pods": []}]
    assert "conditional: not modelled: x" in simulation_page(read_document("simulation.json", document))
