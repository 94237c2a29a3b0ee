"""The deadlines that follow from given estimates."""

import pytest

from kubestow.models import tiers
from kubestow.solver.options import SolveOptions
from kubestow.solver.plans.objective import ObjectiveVector, TierValue
from kubestow.solver.predictions import Prediction
from kubestow.solver.round_timetable import RoundTimetable


@pytest.mark.parametrize("violations, output_seconds, end", [(0, 2, 60), (1, 2, 57), (1, 20, 54)])
def test_caller_gets_limited_time_after_a_plan_with_violations(violations, output_seconds, end):
    timetable = RoundTimetable(SolveOptions(time_limit=60), lambda: 1, lambda: output_seconds)
    timetable.follow_up = Prediction(1.5)
    tier = TierValue(name=tiers.violations(1), sense="min", value=violations)
    value = ObjectiveVector((tier,), {}, within_limits=True)
    assert timetable.end_of_run(value).at - timetable.start == pytest.approx(end)
    assert timetable.end_of_search(0, value).at - timetable.start < end - output_seconds


def test_final_bounds_leave_time_to_print_and_compare_the_plans():
    timetable = RoundTimetable(SolveOptions(time_limit=60), lambda: 1, lambda: 8)
    assert timetable.end_of_waiting(None).at - timetable.start == pytest.approx(57.6)
    timetable.n_printed_plans = 2
    assert timetable.end_of_waiting(None).at - timetable.start == pytest.approx(49.2)
    assert timetable.end_of_bounds(None) < timetable.end_of_waiting(None)
