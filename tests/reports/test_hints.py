"""The report of `kubestow hints`."""

from datetime import UTC, datetime

import kubestow as ks
from kubestow.models.inputs.recordings import HintCase
from kubestow.reports.diagnosis.hints import _change


def test_time_case_is_described_as_time_passing():
    now = datetime(2026, 1, 1, tzinfo=UTC)
    case = HintCase("timeout", "PodTopologySpread", ks.pod("p").build(), None, None, (), time=now)
    assert _change(case) == "time passed"
