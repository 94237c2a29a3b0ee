"""The replay rejects tampered plans: each row changes one thing and gives the expected message."""

import pytest
from support.applicable import require, retry_until_applicable
from support.assertions.expected_optima import high, low
from support.assertions.plans import OPTIONS
from support.assertions.tampering import Tampering, set_fields, tier, with_steps
from support.builders.core import budget, cluster, node
from support.generators.rounds import small
from support.generators.variants import without_default_limits

from kubestow.framework.build import build_cluster
from kubestow.models.plan import Binding, Eviction, Fallback, Nomination, Step
from kubestow.outcomes.replay import ReplayFailure, replay
from kubestow.solver.api import solve, solve_greedy

# v runs on a and p preempts it; r fits on b; q fits nowhere; g is gated
ROUND = cluster(
    node("a", cpu="1"),
    node("b", cpu="1"),
    low.named("v").on("a"),
    high.named("p").nodes("hostname", "In", "a"),
    low.named("r").nodes("hostname", "In", "b"),
    low.named("q").req(cpu="4"),
    high.named("g").gated(),
)

MARK, LEAVE = Step(mark="default/v"), Step(leave="default/v")
BIND_P, BIND_R = Step(bind="default/p", node="a"), Step(bind="default/r", node="b")
STEPS = (MARK, LEAVE, BIND_P, BIND_R)


TAMPERINGS = [
    Tampering(
        "an unknown pod",
        with_steps(*STEPS, Step(bind="default/x", node="a")),
        "step 4 names an unknown pod or node",
    ),
    Tampering(
        "an unknown node",
        with_steps(Step(bind="default/p", node="x")),
        "step 0 names an unknown pod or node",
    ),
    Tampering(
        "a pod bound twice", with_steps(*STEPS, BIND_R), "step 4 binds default/r, which is not pending"
    ),
    Tampering(
        "a gated pod bound",
        with_steps(Step(bind="default/g", node="b")),
        "step 0 binds default/g, which is not pending",
    ),
    Tampering(
        "a running pod bound",
        with_steps(Step(bind="default/v", node="b")),
        "step 0 binds default/v, which is not pending",
    ),
    Tampering(
        "bound before the victim has left",
        with_steps(MARK, BIND_P, LEAVE, BIND_R),
        "step 1 binds default/p to a: NodeResourcesFit: Insufficient cpu",
    ),
    Tampering(
        "bound to a node that a static filter rejects",
        with_steps(Step(bind="default/p", node="b")),
        "step 0 binds default/p to b: NodeAffinity: node(s) didn't match Pod's node affinity/selector",
    ),
    Tampering(
        "removed before it is marked",
        with_steps(LEAVE, BIND_P),
        "step 0 removes default/v before it is marked",
    ),
    Tampering("marked twice", with_steps(MARK, MARK), "step 1 marks default/v, which is already terminating"),
    Tampering(
        "removed twice", with_steps(MARK, LEAVE, LEAVE), "step 2 moves default/v, which is not running"
    ),
    Tampering(
        "a pending pod is marked",
        with_steps(Step(mark="default/q")),
        "step 0 moves default/q, which is not running",
    ),
    Tampering(
        "marked but never removed",
        with_steps(MARK, BIND_R),
        "default/v is marked for eviction but never removed",
    ),
    Tampering(
        "a wasted eviction",
        with_steps(MARK, LEAVE, BIND_R),
        "default/v is evicted but no preemptor is placed on its node",
    ),
    Tampering(
        "a newly bound pod evicted",
        with_steps(*STEPS, Step(mark="default/r"), Step(leave="default/r")),
        "default/r is bound and evicted in the same round",
    ),
    Tampering(
        "a binding is not listed", set_fields(bindings=lambda _: ()), "bindings and nominations do not match"
    ),
    Tampering(
        "a binding without a step",
        set_fields(bindings=lambda plan: (*plan.bindings, Binding(pod="default/q", node="b"))),
        "bindings and nominations do not match",
    ),
    Tampering(
        "a nomination to another node",
        set_fields(nominations=lambda _: (Nomination(pod="default/p", node="b", victims=("default/v",)),)),
        "bindings and nominations do not match",
    ),
    Tampering("an eviction is not listed", set_fields(evictions=lambda _: ()), "evictions do not match"),
    Tampering(
        "an eviction listed twice",
        set_fields(evictions=lambda plan: plan.evictions * 2),
        "evictions do not match",
    ),
    Tampering(
        "an unscheduled pod is not listed",
        set_fields(unschedulable=lambda _: ()),
        "unschedulable does not match",
    ),
    Tampering("an overstated tier value", tier(0, value=2), "do not match the recomputed values"),
    Tampering(
        "a tier of another name", tier(0, name="scheduled[priority=7]"), "do not match the recomputed values"
    ),
    Tampering("a tier of the other sense", tier(1, sense="max"), "do not match the recomputed values"),
    Tampering(
        "a tier is missing",
        set_fields(tiers=lambda plan: plan.tiers[1:]),
        "do not match the recomputed values",
    ),
    Tampering("a bound that the plan beats", tier(0, bound=0), "has value 1 beyond its bound 0"),
    Tampering("an empty step", with_steps(*STEPS, Step()), "step 4 must specify exactly one action"),
    Tampering(
        "a nomination listed as a binding",
        set_fields(
            bindings=lambda plan: (*plan.bindings, Binding(pod="default/p", node="a")),
            nominations=lambda _: (),
        ),
        "nominations do not match the steps",
    ),
    Tampering(
        "a binding listed twice",
        set_fields(bindings=lambda plan: plan.bindings * 2),
        "bindings and nominations do not match",
    ),
    Tampering(
        "a nomination without its victim",
        set_fields(nominations=lambda _: (Nomination(pod="default/p", node="a"),)),
        "nominations do not match the steps",
    ),
    Tampering(
        "an eviction with the wrong preemptor",
        set_fields(evictions=lambda _: (Eviction(pod="default/v", node="a", preemptor="default/r"),)),
        "node or preemptor does not match",
    ),
    Tampering(
        "an eviction on another node",
        set_fields(evictions=lambda _: (Eviction(pod="default/v", node="b", preemptor="default/p"),)),
        "node or preemptor does not match",
    ),
    Tampering(
        "a reported violation that does not occur",
        set_fields(
            evictions=lambda plan: tuple(
                e.model_copy(update={"violates": ("default/none",)}) for e in plan.evictions
            )
        ),
        "violates does not match the PDBs",
    ),
    Tampering(
        "a reported fallback that does not occur",
        set_fields(
            fallbacks=lambda _: (
                Fallback(pod="default/p", topology_key="zone", criteria=(), applied=True, skew=2, max_skew=1),
            )
        ),
        "fallbacks do not match the steps",
    ),
    Tampering(
        "two actions in one step",
        with_steps(MARK.model_copy(update={"leave": "default/v"}), *STEPS[1:]),
        "step 0 must specify exactly one action",
    ),
    Tampering("a tier at its bound marked unproven", tier(0, proven=False), "proven flag contradicts"),
    Tampering(
        "a status that contradicts the tiers",
        set_fields(status=lambda _: "FEASIBLE"),
        "status FEASIBLE does not follow",
    ),
]


@pytest.fixture(scope="module")
def plan():
    """The round's plan with the steps in a fixed order, and without the objects derived from them."""
    return with_steps(*STEPS)(solve(ROUND, OPTIONS)).model_copy(update={"objects": None})


def test_untampered_plan_replays(plan):
    replay(build_cluster(ROUND), plan)


@pytest.mark.parametrize("row", TAMPERINGS, ids=Tampering.title)
def test_tampered_plan_is_rejected(plan, row):
    """The failure has exit code 1 and the row's message."""
    with pytest.raises(ReplayFailure) as failure:
        replay(build_cluster(ROUND), row.change(plan))
    assert row.message in str(failure.value)
    assert failure.value.exit_code == 1


def test_replay_rejects_guarded_victim_that_violates_pdb():
    """KEP-4664: only a preemptor that reaches the guard's priority may violate the PDB."""
    snapshot = cluster(
        node("a", cpu="1"),
        low.named("v").label(app="web").guard(100).on("a"),
        high.named("p").priority(50),
        budget("app", app="web", allowed=0),
    )
    snapshot = without_default_limits(snapshot)
    valid = solve(snapshot, OPTIONS)
    assert not valid.evictions
    forged = valid.model_copy(
        update={
            "steps": (MARK, LEAVE, BIND_P),
            "nominations": (Nomination(pod="default/p", node="a", victims=("default/v",)),),
            "evictions": (Eviction(pod="default/v", node="a", preemptor="default/p"),),
            "unschedulable": (),
            "objects": None,
        }
    )
    with pytest.raises(ReplayFailure, match="a guarded victim violates its PDB"):
        replay(build_cluster(snapshot), forged)


def test_inadmissible_outcome_is_still_checked_against_its_steps():
    """A wasted eviction is allowed in such an outcome, but its lists must match its steps."""
    outcome = with_steps(MARK, LEAVE, BIND_R)(solve(ROUND, OPTIONS))
    stats = outcome.stats.model_copy(update={"admissible": False})
    with pytest.raises(ReplayFailure, match="bindings and nominations do not match the steps"):
        replay(build_cluster(ROUND), outcome.model_copy(update={"stats": stats}))


@pytest.mark.parametrize("seed", range(40))
@retry_until_applicable
def test_plan_missing_any_step_is_rejected(seed):
    snapshot = small(seed)
    full_plan = solve_greedy(snapshot)
    require(full_plan.steps)
    for number in range(len(full_plan.steps)):
        drop_step = with_steps(*full_plan.steps[:number], *full_plan.steps[number + 1 :])
        with pytest.raises(ReplayFailure):
            replay(build_cluster(snapshot), drop_step(full_plan))


def test_cost_below_its_lower_bound_is_rejected(plan):
    position = next(k for k, each in enumerate(plan.tiers) if each.sense == "min")
    forged = tier(position, bound=plan.tiers[position].value + 1, proven=False)(plan)
    with pytest.raises(ReplayFailure, match="beyond its bound"):
        replay(build_cluster(ROUND), forged.model_copy(update={"status": "FEASIBLE"}))
