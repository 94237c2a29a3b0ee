"""The search history: every point was valid at its time, and the last one matches the plan."""

import pytest
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node, pod
from support.runners.decomposition import ALWAYS_SPLIT, NEVER_SPLIT

from kubestow.framework.build import build_cluster
from kubestow.models.plan import Plan, Tier
from kubestow.models.search_point import SearchPoint
from kubestow.outcomes.objective import TierValue
from kubestow.runtime.deadline import monotonic
from kubestow.solver.api import solve
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.decomposition.records import PartTiers, added_up
from kubestow.solver.decomposition.search import search_round
from kubestow.solver.record import MAX_POINTS, Record, progress_of, thinned


def point(seconds, value, bound=9, tier="t"):
    return SearchPoint(seconds=seconds, tier=tier, value=value, bound=bound)


def tier(value, bound, name="t"):
    return Tier(name=name, sense="max", value=value, bound=bound, proven=value == bound)


def test_point_is_added_only_on_change():
    moments = iter((1.0, 2.0, 3.00049, 4.0, 5.0))
    record = Record(1.0, lambda: next(moments))
    for value, bound in ((3, None), (3, None), (3, 5), (3, 5), (4, 5)):
        record.note({"t": (value, bound)})
    assert record.points() == (point(0.0, 3, None), point(2.0, 3, 5), point(4.0, 4, 5))


@pytest.mark.parametrize(
    "points, expected",
    [
        pytest.param([], [], id="none"),
        pytest.param([(3, 1), (3, 2), (3, 3), (3, 4)], [(3, 1), (3, 4)], id="all of one moment"),
        pytest.param([(3, 1), (3, 2)], [(3, 1), (3, 2)], id="few of one moment"),
        pytest.param([(0, 1), (1, 2), (9, 3)], [(0, 1), (1, 2), (9, 3)], id="as many as there may be"),
        pytest.param(
            [(0, 1), (0, 2), (1, 3), (1, 4)],
            [(0, 1), (0, 2), (1, 4)],
            id="the first, and the last of each half",
        ),
        pytest.param(
            [(0, 1), (1, 2), (2, 3), (9, 4), (10, 5)],
            [(0, 1), (2, 3), (10, 5)],
            id="halves of the time, not of the points",
        ),
    ],
)
def test_thinning_limits_points_per_tier(points, expected):
    assert thinned([point(*item) for item in points], 3) == [point(*item) for item in expected]


def test_thinning_keeps_first_and_last_point():
    history = thinned([point(k / 1000, k) for k in range(5000)])
    assert (history[0].value, history[-1].value, len(history)) == (0, 4999, MAX_POINTS)
    assert [p.seconds for p in history] == sorted(p.seconds for p in history)


@pytest.mark.parametrize(
    "points, plan, expected",
    [
        pytest.param([point(1, 9)], tier(9, 9), [], id="a tier proven from the start"),
        pytest.param([], tier(9, 9), [], id="a tier without recorded points"),
        pytest.param(
            [point(1, 8)], tier(8, 9), [point(1, 8), point(5, 8)], id="a search without improvement"
        ),
        pytest.param(
            [point(1, 8), point(2, 9)],
            tier(9, 9),
            [point(1, 8), point(2, 9), point(5, 9)],
            id="an improvement keeps its points and gets a final one",
        ),
        pytest.param(
            [point(1, 8)], tier(9, 9), [point(1, 8), point(5, 9)], id="a value that only the plan has"
        ),
    ],
)
def test_progress_omits_tiers_proven_from_start(points, plan, expected):
    """The search ends at 5 s, where each remaining tier gets a point with the plan's value and bound."""
    assert list(progress_of(points, [plan], 5.0004)) == expected


def test_points_are_sorted_by_time_and_tier():
    points = [point(1, 1, tier="b"), point(2, 2, tier="b"), point(1, 1, tier="a"), point(3, 2, tier="a")]
    history = progress_of(points, [tier(2, 9, "a"), tier(2, 9, "b")], 3)
    assert [(p.seconds, p.tier) for p in history] == [(1, "a"), (1, "b"), (2, "b"), (3, "a"), (3, "b")]


def test_component_histories_add_up_with_conditional_bounds():
    base = [TierValue("t", "max", 1), TierValue("cost", "min", 0)]
    first = [point(1, 3, 5), point(1, 7, 2, "cost"), point(2, 5, 5)]
    second = [point(3, 4, 4), point(3, 6, 1, "cost")]
    parts = [
        PartTiers({"t": value, "cost": 0}, {"t": bound, "cost": 0}, {"t": bound, "cost": 0})
        for value, bound in ((1, 6), (2, 9))
    ]
    points = [(each.seconds, k, each) for k, history in enumerate((first, second)) for each in history]
    assert list(added_up(base, parts, points)) == [
        # Each component includes the base value 1: the value is 3 + 2 - 1, the bound 5 + 9 - 1.
        *(point(1, 4, 13), point(1, 7, 0, "cost")),
        point(2, 6, 13),
        # both parts have proven the first tier: now their bounds of the second hold together
        *(point(3, 8, 8), point(3, 13, 3, "cost")),
    ]


def packed(rack):
    """Return two nodes of a rack and pods that greedy spreads although they need packing."""
    nodes = [node(f"{rack}{k}", cpu="4").label(rack=rack) for k in range(2)]
    pods = [pod(f"{rack}-p{k}").req(cpu="2").priority(5) for k in range(2)]
    return [*nodes, *(p.select({"rack": rack}) for p in [*pods, pod(f"{rack}-q").req(cpu="4").priority(5)])]


ROUND = cluster(*packed("r"), *packed("s"))


def cost(tier_value, value):
    """Return a value of that tier as a cost, for which lower is better."""
    return TierValue(tier_value.name, tier_value.sense, value).cost


def states_over_time(points):
    """Yield, for each moment of a history, the latest point of each tier, by name."""
    latest = {}
    for moment in sorted({p.seconds for p in points}):
        latest = latest | {p.tier: p for p in points if p.seconds == moment}
        yield latest


def assert_bounds_admit(final_tiers, latest):
    """Check each bound against the final plan, as long as the tiers above already have their final values."""
    for final in final_tiers:
        assert cost(final, latest[final.name].bound) <= final.cost
        if latest[final.name].value != final.value:
            break


@pytest.mark.parametrize("min_weight", [NEVER_SPLIT, ALWAYS_SPLIT], ids=["as a whole", "by its parts"])
def test_every_point_has_valid_value_and_bound(min_weight):
    index = build_cluster(ROUND)
    greedy, _ = greedy_outcome(index, "none")
    result = search_round(index, greedy, OPTIONS, progress=None, start=monotonic(), min_weight=min_weight)
    final_tiers, states = result.valuation.tiers, list(states_over_time(result.points))
    for latest in states:
        assert_bounds_admit(final_tiers, latest)
    costs_over_time = [[cost(final, latest[final.name].value) for final in final_tiers] for latest in states]
    assert costs_over_time == sorted(costs_over_time, reverse=True)
    for final in final_tiers:
        last_point = states[-1][final.name]
        final_bound = result.bounds[final.name].value
        assert (last_point.value, last_point.bound) == (final.value, final_bound)
    assert result.valuation.by_name()["scheduled[priority=5]"] == 2 * 3  # all pods of both racks


def test_plan_progress_ends_at_final_tiers():
    plan = solve(ROUND, OPTIONS)
    last = {p.tier: (p.value, p.bound) for p in plan.stats.progress}
    assert last == {t.name: (t.value, t.bound) for t in plan.tiers if t.name in last}
    assert "scheduled[priority=5]" in last
    document = plan.model_dump(by_alias=True)
    assert set(document["stats"]["progress"][0]) == {"seconds", "tier", "value", "bound"}
    assert Plan.model_validate(document) == plan


def test_plan_without_search_has_no_progress():
    plan = solve(cluster(node("n"), pod("p").req(cpu="1")), OPTIONS)
    assert "progress" not in plan.model_dump(by_alias=True)["stats"]
