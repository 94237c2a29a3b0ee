"""The greedy baseline against fixed samples of cycles recorded from the real kube-scheduler, by release."""

import pytest
from support.assertions.recorded_traces import (
    SAMPLES,
    computed_trace,
    normalised_cycle,
    normalised_group,
    recorded,
    trace_id,
    traces,
)

TRACES = [
    pytest.param(version, path, id=f"{version}/{trace_id(path)}")
    for version in SAMPLES
    for path in traces(version)
]


@pytest.mark.parametrize("version, path", TRACES)
def test_every_cycle_matches_real_scheduler(version, path):
    real, actual = recorded(path), computed_trace(version, path)
    assert list(map(normalised_cycle, actual["cycles"])) == list(map(normalised_cycle, real["cycles"]))
    assert list(map(normalised_group, actual.get("groups", []))) == list(
        map(normalised_group, real.get("groups", []))
    )
    assert actual.get("gated", []) == real.get("gated", [])


@pytest.mark.parametrize(
    "version, number, families", [("1.34.1", 72, "abcdefghi"), ("1.36.2", 50, "abcdefghiklmnp")]
)
def test_the_samples_are_complete(version, number, families):
    paths = traces(version)
    assert len(paths) == number
    assert {path.parent.name[0] for path in paths} == set(families)
