"""The benchmark shows the real Kueue's results only for the inputs on which they were recorded."""

from kubestow.benchmarks.kueue import KUEUE, recorded_pods


def test_every_case_has_a_record_and_another_input_has_none():
    assert all(map(recorded_pods, KUEUE.cases))
    assert recorded_pods({**KUEUE.cases[0], "workloads": 99}) is None
