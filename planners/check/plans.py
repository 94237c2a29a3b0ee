"""Check a plan: replay its steps, and verify its bounds by certificates or by counting.

A plan states a value and a bound for each *tier*, a term of the lexicographic objective. A *certificate* is a
stored proof of one bound. A plan is *admissible* if, besides passing the filters, it follows the rules for
preemption and pod groups (docs/model.md). *Greedy* is kube-scheduler's algorithm.
"""

from __future__ import annotations

from contextlib import suppress
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ...certificates.knapsacks.claims import InvalidCertificate, certifiable, signed_cost
from ...certificates.knapsacks.verifier import NodeVerifier
from ...certificates.pools.verifier import Verifier
from ...diagnosis.why.counting import core_by_counting
from ...diagnosis.why.reasons import reasons_of
from ...diagnosis.why.reasons.base import Subject
from ...framework.build import build_cluster
from ...framework.cycle.cycle import schedule_one
from ...framework.cycle.pdb_tracker import PdbTracker
from ...framework.cycle.runtime import framework_for
from ...framework.rules.rights import is_held
from ...framework.state.moves import pods_leaving
from ...framework.state.state import State
from ...models import tiers
from ...models.certificate import NODE_RELAXATIONS, VERIFIABLE_RELAXATIONS
from ...models.other_systems import without_reservations
from ...models.plan_model import FormerRule
from ...outcomes.default_limits import exceeded_default_limit, greedy_harm, may_do_harm
from ...outcomes.device_allocations import chosen_devices
from ...outcomes.measures.preferences import nodes_in_use
from ...outcomes.measures.weights import placed_weight
from ...outcomes.objective import evaluate_outcome
from ...outcomes.replay import ReplayFailure, broken_rule_of, moves_of, outcome_of, replay, replay_moves
from ...outcomes.role_errors import binding_errors
from ...solver.baseline import greedy_outcome
from ...solver.greedy_variants import varied
from ...solver.steering.run import is_steered_run
from .answers import Finding

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...framework.index.cluster import Cluster
    from ...framework.state.moves import Move
    from ...models.certificate import Certificate
    from ...models.plan import Plan, Tier
    from ...models.snapshot import Snapshot


_EVERY_STEP: Final = "every step passes every filter"
_STATED_PLAN: Final = "the steps form the stated plan"


def check_plan(snapshot: Snapshot, plan: Plan) -> list[Finding]:
    """Replay a plan of `solve -o json` and check its bounds."""
    cluster = build_cluster(without_reservations(snapshot, plan.valid_releases()))
    prefer = tiers.preference_among([tier.name for tier in plan.tiers])
    replayed = Finding(_EVERY_STEP, True, f"{len(plan.steps)} steps replayed")
    try:
        replay(cluster, plan, prefer)
    except ReplayFailure as error:
        may_count_all_pods = prefer == "pack" and FormerRule.PACK_COUNTS_ALL_PODS in plan.former_rules
        if may_count_all_pods and (rest := _without_pack_of_all_pods(cluster, plan)):
            detail = "it counts nodes that run only DaemonSet or terminating pods; solve again to check it"
            return [*check_plan(snapshot, rest), Finding("the tier pack", None, detail)]
        claim = _refuted_claim(cluster, plan, prefer)
        # A plan's lists and values follow from its steps and the input, so either may be at fault.
        detail = f"either the input has changed, or {error}" if claim == _STATED_PLAN else str(error)
        refuted = Finding(claim, False, detail)
        findings = [refuted] if refuted.claim == _EVERY_STEP else [replayed, refuted]
        return [*findings, *_check_bounds(cluster, plan, prefer), _unchecked_fields(plan)]
    return [
        replayed,
        *_check_inadmissible(cluster, plan),
        *_check_default_limits(cluster, plan),
        *_check_rights(cluster, plan),
        *_check_waiting_bindings(cluster, plan),
        *_unchecked_objects(plan),
        *_check_bounds(cluster, plan, prefer),
        _unchecked_fields(plan),
    ]


def _without_pack_of_all_pods(cluster: Cluster, plan: Plan) -> Plan | None:
    """Return a plan without its last tier, if that counts the nodes with any pod."""
    with suppress(ReplayFailure):
        end = replay_moves(cluster, moves_of(cluster, plan), chosen_devices(cluster, plan)).end
        if plan.tiers[-1].value == (end.pod_count > 0).sum() != nodes_in_use(cluster, end, {}):
            status = "OPTIMAL" if all(tier.proven for tier in plan.tiers[:-1]) else plan.status
            return plan.model_copy(update={"tiers": plan.tiers[:-1], "status": status})
    return None


def _unchecked_fields(plan: Plan) -> Finding:
    """Name the parts of a plan that come without evidence."""
    summaries = {
        "pendingCauses": plan.pending_causes,
        "withoutViolations": plan.without_violations,
        "losses": plan.losses,
        "brokenGangs": plan.broken_gangs,
        "protectedVictims": plan.protected_victims,
    }
    present = [name for name, summary in summaries.items() if summary]
    claim = "; ".join(["stats: how the plan was found, how long it took", *present])
    return Finding(claim, None, "not examined")


def _refuted_claim(cluster: Cluster, plan: Plan, prefer: str) -> str:
    """Return the claim that a failed replay refutes.

    Two weaker checks locate the failure: the steps alone, and then the whole plan without its bounds. `claim`
    always names the check that is about to run, so a `ReplayFailure` leaves it at the one that failed.
    """
    claim = _EVERY_STEP
    with suppress(ReplayFailure):
        if replay_moves(cluster, moves_of(cluster, plan), chosen_devices(cluster, plan)).error:
            return claim
        claim = _STATED_PLAN
        unbounded = tuple(tier.model_copy(update={"bound": None, "proven": False}) for tier in plan.tiers)
        replay(cluster, plan.model_copy(update={"tiers": unbounded, "status": "FEASIBLE"}), prefer)
        claim = "the bounds agree with the values, the proven flags and the status"
    return claim


def _check_inadmissible(cluster: Cluster, plan: Plan) -> Iterator[Finding]:
    """Check a plan that reports itself as inadmissible; the replay covers all other plans.

    The solver may return an inadmissible plan only if that is greedy's own outcome and beats every admissible
    plan found, because its result is never worse than greedy's.
    """
    if plan.stats.admissible:
        return
    moves = moves_of(cluster, plan)
    outcome = outcome_of(plan, moves, chosen_devices(cluster, plan))
    broken_rule = broken_rule_of(cluster, moves, evaluate_outcome(cluster, outcome))
    if released := plan.valid_releases():
        broken_rule = f"it assumes that the quota of Workload {released[0]} is free"
    if not broken_rule:
        yield Finding("the plan is not admissible", False, "no rule of a plan is broken")
    elif plan.scheduler == "optimal" and _greedy_moves(cluster, plan) != tuple(moves):
        yield Finding("the plan is admissible, or greedy's outcome", False, broken_rule)
    else:
        yield Finding("the plan is not admissible", True, broken_rule)


def _greedy_moves(cluster: Cluster, plan: Plan) -> tuple[Move, ...]:
    """Return the steps of greedy, or of the variant that a plan names."""
    return greedy_outcome(varied(cluster, plan.greedy_variant) if plan.greedy_variant else cluster)[0].moves


def _check_default_limits(cluster: Cluster, plan: Plan) -> Iterator[Finding]:
    """Compare an optimal plan and its recorded default limits with a new run of greedy."""
    if plan.scheduler != "optimal" or not may_do_harm(cluster):
        return
    snapshot = cluster.snapshot
    fresh = build_cluster(replace(snapshot, limits=replace(snapshot.limits, greedy_harm=None)), like=cluster)
    excess = exceeded_default_limit(fresh, pods_leaving(moves_of(cluster, plan)))
    yield Finding("the plan does no more harm than greedy", not excess, excess or "greedy was run again")
    if not excess and greedy_harm(fresh) != greedy_harm(cluster):
        detail = "its run now differs, so the bounds hold only within the recorded limits"
        yield Finding("the default limits are greedy's", None, detail)


def _check_rights(cluster: Cluster, plan: Plan) -> Iterator[Finding]:
    """Repeat the preemptions of a plan that is held to kube-scheduler's rights."""
    if plan.scheduler == "optimal" and plan.stats.admissible and plan.evictions and is_held(cluster):
        outcome = outcome_of(plan, moves_of(cluster, plan), chosen_devices(cluster, plan))
        holds = is_steered_run(cluster, outcome) or _greedy_moves(cluster, plan) == outcome.moves
        detail = (
            "its cycles were repeated" if holds else "its cycles choose other victims, or none; solve again"
        )
        yield Finding("kube-scheduler could make these preemptions", holds, detail)


def _check_waiting_bindings(cluster: Cluster, plan: Plan) -> Iterator[Finding]:
    """Warn if a plan without `immediate_bindings` lists bindings that have to wait."""
    if plan.scheduler == "optimal" and plan.nominations and not plan.immediate_bindings:
        outcome = outcome_of(plan, moves_of(cluster, plan), chosen_devices(cluster, plan))
        if error := next(binding_errors(cluster, plan, outcome), ""):
            detail = f"the plan does not promise that, so follow the steps: {error}"
            yield Finding("the bindings can be made before any eviction", None, detail)


def _unchecked_objects(plan: Plan) -> Iterator[Finding]:
    if plan.objects is None:
        yield Finding("objects match the steps", None, "the document has none")


def _check_bounds(cluster: Cluster, plan: Plan, prefer: str) -> Iterator[Finding]:
    """Report whether each bound is refuted, verified, or relies on the solver."""
    if not plan.certificates and all(tier.bound is None for tier in plan.tiers):
        return
    greedy_better = _greedy_where_better(cluster, plan, prefer)
    unused_certificates = {
        each.tier: each for each in plan.certificates if each.relaxation in VERIFIABLE_RELAXATIONS
    }
    # Each version of the certificate format has its own relaxation, and so its own verifier.
    versions = {each.relaxation for each in unused_certificates.values()}
    verifiers: dict[int, Verifier | NodeVerifier] = {}
    if any(certifiable(cluster, tier) for tier in plan.tiers):
        for version in versions:
            is_by_node = version in NODE_RELAXATIONS
            verifiers[version] = NodeVerifier(cluster, version) if is_by_node else Verifier(cluster, version)
    for position, tier in enumerate(plan.tiers):
        claim = f"{tier.name} is {'at most' if tier.sense == 'max' else 'at least'} {tier.bound}"
        greedy_value = greedy_better.get(tier.name)
        if tier.bound is None:
            pass
        elif greedy_value is not None and signed_cost(tier, greedy_value) < signed_cost(tier, tier.bound):
            yield Finding(claim, False, f"refuted: greedy reaches {greedy_value}")
        elif tier.name in unused_certificates:
            certificate = unused_certificates.pop(tier.name)
            verifier = verifiers.get(certificate.relaxation)
            yield _check_certificate(claim, tier, certificate, plan.tiers[:position], verifier)
        elif _is_proven_by_counting(cluster, plan, tier):
            yield Finding(claim, True, "by counting")
        else:
            yield Finding(claim, None, "no certificate: rests on CP-SAT and kubestow's search")
        # The certificates of lower tiers may assume this tier's value.
        for verifier in verifiers.values():
            if isinstance(verifier, Verifier):
                verifier.assume_tier_value(tier)
    # The certificate of a bound that greedy refutes is unused too, but that bound is already reported.
    for name in sorted(unused_certificates.keys() - greedy_better.keys()):
        yield Finding(f"the certificate of {name}", False, "the plan has no such bound")


def _check_certificate(
    claim: str,
    tier: Tier,
    certificate: Certificate,
    above: Sequence[Tier],
    verifier: Verifier | NodeVerifier | None,
) -> Finding:
    """Verify a certificate, given the tiers `above`. There is no `verifier` if no tier can be certified.

    Some relaxations omit victims. The finding then states that condition.
    """
    if verifier is None:
        return Finding(
            claim, False, "invalid certificate: the tier has no bound that a certificate can prove"
        )
    try:
        if isinstance(verifier, NodeVerifier):
            verifier.verify(tier, certificate, above)
        else:
            verifier.verify(tier, certificate)
    except InvalidCertificate as error:
        return Finding(claim, False, f"invalid certificate: {error}")
    if isinstance(verifier, Verifier) and verifier.model.omits_victims:
        claim += " if no pod waits for a terminating pod of equal or higher priority"
    return Finding(claim, True, "verified by its certificate, given the tiers above")


def _greedy_where_better(cluster: Cluster, plan: Plan, prefer: str) -> dict[str, int]:
    """Return `{tier name: greedy's value}` for the first tier in which greedy differs from the plan.

    The result is empty unless greedy is better in that tier. No later tier is compared, because its bound
    assumes the plan's values in the tiers above.
    """
    outcome, value = greedy_outcome(cluster, prefer)
    if exceeded_default_limit(cluster, outcome.victims):
        return {}
    values = value.by_name()
    tier = next((t for t in plan.tiers if values.get(t.name, t.value) != t.value), None)
    if tier is None or signed_cost(tier, values[tier.name]) > signed_cost(tier, tier.value):
        return {}
    return {tier.name: values[tier.name]}


def _is_proven_by_counting(cluster: Cluster, plan: Plan, tier: Tier) -> bool:
    """Whether a bound holds without a certificate.

    A minimised tier is never below 0. A weight is at most that of all pending pods. A number of scheduled
    pods is at most that of the pods that no counting proof excludes from every node.
    """
    assert tier.bound is not None
    if tier.name in tiers.CUSTOM_TIERS:
        return False
    if tier.sense == "min":
        return tier.bound <= 0
    for level in cluster.levels:
        if tier.name == tiers.scheduled(level):
            return _at_most_placeable(cluster, plan, level, tier.bound)
    weights = placed_weight(cluster, cluster.pending)
    return tier.name in weights and tier.bound >= weights[tier.name]


def _at_most_placeable(cluster: Cluster, plan: Plan, priority: int, bound: int) -> bool:
    """Whether counting proofs show that at most `bound` pending pods of a priority can be placed.

    A *counting proof* names, for each node, a rule that excludes a pod from it in every plan. Finding one
    reads the whole cluster, so it is tried only while it can change the answer, and not for a class that the
    plan places or for which a scheduling cycle finds a node.
    """
    classes: dict[int, list[int]] = {}
    for i in cluster.pending:
        if cluster.pods[i].priority == priority:
            classes.setdefault(cluster.pods[i].cls, []).append(i)
    placed = plan.placed()
    unplaced = [pods for pods in classes.values() if not any(cluster.pods[i].key in placed for i in pods)]
    # `upper` starts with all pods, and falls with each class that is proven unplaceable. `lower` counts the
    # pods that no proof will remove: they are placed, have a node, or their proof has failed.
    upper = sum(map(len, classes.values()))
    lower = upper - sum(map(len, unplaced))
    state, pdb_tracker = State.initial(cluster), PdbTracker(cluster)

    def has_node(i: int) -> bool:
        return schedule_one(framework_for(cluster, i), state, i, pdb_tracker).outcome != "unschedulable"

    def is_hopeless(i: int) -> bool:
        subject = Subject(cluster, f"Pod {cluster.pods[i].key}", (i,))
        return core_by_counting(subject, reasons_of(subject)) is not None

    # Proofs can at best reduce `upper` to `lower`, so stop once `bound` is outside that range. The first
    # pass runs the cheap test, and the second the proofs.
    undecided = []
    for pods in unplaced:
        if lower <= bound < upper and has_node(pods[0]):
            lower += len(pods)
        else:
            undecided.append(pods)
    for pods in undecided:
        if not lower <= bound < upper:
            break
        if is_hopeless(pods[0]):
            upper -= len(pods)
        else:
            lower += len(pods)
    return upper <= bound
