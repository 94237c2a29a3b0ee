"""The verdict before a placement's cost is known, and costs that are not proven."""

from dataclasses import replace

import pytest
from support.builders.core import cluster, node, pod
from support.generators.why import OPTIONS

from kubestow.diagnosis.why.price import placement_cost_at_tier
from kubestow.diagnosis.why.question import why
from kubestow.models.eviction_limits import EvictionLimits, PodSelector
from kubestow.models.plan import Tier
from kubestow.planners.check.documents import check_document

P = pod("p").req(cpu="2").priority(10)
FULL_NODE = [node("n", cpu="2"), pod("v").req(cpu="2").on("n"), P, P.named("q")]


def test_verdict_is_reported_before_cost():
    verdicts = []
    document = why(cluster(*FULL_NODE), "q", OPTIONS, on_placeable=verdicts.append)
    [first] = verdicts
    assert (first["answer"], first["placed"], first["evicted"]) == (
        "placeable",
        {"default/q": "n"},
        ["default/v"],
    )
    assert document["answer"] in ("placed", "atACost")


def test_a_headline_is_the_verdict_alone():
    document = why(cluster(*FULL_NODE), "q", OPTIONS, headline=True)
    assert document["answer"] == "placeable"
    assert [item for item in check_document(cluster(*FULL_NODE), document) if item.holds is False] == []


def test_without_time_the_verdict_is_the_answer():
    document = why(cluster(*FULL_NODE), "q", replace(OPTIONS, time_limit=1e-6))
    assert document["answer"] == "placeable"


@pytest.mark.parametrize(
    "limits, field",
    [
        pytest.param(EvictionLimits(evictions=0), "--max-evictions", id="no evictions"),
        pytest.param(
            EvictionLimits(never=(PodSelector.parse("default:"),)),
            "--never-evict",
            id="namespace is never evicted",
        ),
    ],
)
def test_eviction_limit_appears_in_core(limits, field):
    document = why(cluster(*FULL_NODE), "q", replace(OPTIONS, limits=limits))
    assert [row["field"] for row in document["core"] if row["kind"] == "limit"] == [field]
    assert [item for item in check_document(cluster(*FULL_NODE), document) if item.holds is False] == []


def tier(value, bound, sense="max"):
    return Tier(name="t", sense=sense, value=value, bound=bound, proven=bound == value)


PROVEN_ABOVE, UNPROVEN_ABOVE = tier(5, bound=5), tier(5, bound=6)


@pytest.mark.parametrize(
    "above, best, forced, proven, certain",
    [
        pytest.param(PROVEN_ABOVE, tier(3, bound=3), tier(2, bound=2), True, True, id="both are proven"),
        pytest.param(
            PROVEN_ABOVE,
            tier(3, bound=4),
            tier(1, bound=2),
            False,
            True,
            id="bound is worse than the best plan",
        ),
        pytest.param(
            PROVEN_ABOVE, tier(3, bound=3), tier(1, bound=3), False, False, id="bound equals the best plan"
        ),
        pytest.param(
            UNPROVEN_ABOVE,
            tier(3, bound=3),
            tier(2, bound=2),
            False,
            False,
            id="a tier above that is not proven",
        ),
        pytest.param(
            PROVEN_ABOVE,
            tier(1, bound=1, sense="min"),
            tier(3, bound=2, sense="min"),
            False,
            True,
            id="evictions that are bounded from below",
        ),
    ],
)
def test_cost_is_proven_or_certain_according_to_bounds(above, best, forced, proven, certain):
    """The best plan and the plan that is forced to place the pod share the tier `above`, and differ next.

    The cost is *proven* if its amount is exact. It is *certain* if there is some cost: even the forced plan's
    bound is worse than the best plan's value.
    """
    cost = placement_cost_at_tier([(above, above), (best, forced)], k=1)
    assert (cost["proven"], cost["certain"]) == (proven, certain)
