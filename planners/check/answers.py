"""Check an answer of `explain --why`, as far as it includes evidence for its claims.

The *subject* of an answer is the pod or pod group in question; `Snapshot.asked` names its pods. An answer
either gives a plan that places it, or a *core*: a minimal set of rules that keeps it pending. To *lift* a
rule is to remove it from the input.

- A plan's steps are replayed, and its summary is recomputed from them.
- Each rule of a core must appear in the input.
- For each rule, the steps that place the pod without that rule are replayed.
- The sums of a counting proof are recomputed (`recount`).
- A solver's proof is repeated by exhaustive search if the round is small (`exhaustive`), and otherwise with
  an independent model (`booleans`).

Three snapshots occur: `snapshot` is the input, `query` adds the subject's pods as `asked`, and `relaxed` is
`query` with all rules outside the core lifted. A *row* is the JSON object of one rule of a core.
docs/explain.md describes the fields of the document.
"""

from __future__ import annotations

import json
from dataclasses import replace
from typing import TYPE_CHECKING, Any, NamedTuple

from ...diagnosis.why.domains import counting_proof_of_group, counts_by_single_keys, domain_counts
from ...diagnosis.why.reasons import lifted
from ...diagnosis.why.spread_counts import spread_counts_field
from ...diagnosis.why.subjects import find_subject
from ...framework.build import build_cluster
from ...framework.state.state import State
from ...models.errors import KubestowError
from ...models.plan import Plan, Stats, Step
from ...models.plan_model import FormerRule
from ...outcomes.default_limits import with_fixed_limits
from ...outcomes.device_allocations import allocation_documents, chosen_devices
from ...outcomes.nominations import derive_nominations
from ...outcomes.objective import evaluate_outcome
from ...outcomes.replay import ReplayFailure, inadmissible, moves_of, outcome_of, replay_moves
from .exhaustive import MAX_NODES, places_any
from .recount import counting_errors
from .shapes import require_answer
from .stored_rules import StoredRules

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ...diagnosis.why.reasons.base import Reason, Subject
    from ...framework.index.cluster import Cluster
    from ...models.snapshot import Snapshot
    from ...outcomes.outcome import Outcome


# The fields of an answer, and of its `tier`, that come without evidence.
_UNCHECKED = ("status", "greedy", "greedyMessages", "roundsAsked", "beside", "allCores", "rootCause")
_UNCHECKED_OF_TIER = ("bestBound", "withBound", "proven", "certain")


class Finding(NamedTuple):
    """One claim and the result of its check; `holds` is None if it was not checked."""

    claim: str
    holds: bool | None
    explanation: str

    def document(self) -> dict[str, Any]:
        """Return it as a JSON value."""
        return {"claim": self.claim, "holds": self.holds, "how": self.explanation}


def check_answer(snapshot: Snapshot, document: Mapping[str, Any]) -> list[Finding]:
    """Check an answer of `explain --why -o json` against the input that it is about.

    Raises
    ------
    KubestowError
        If the document is not such an answer, or names a pod that the input does not have.
    """
    require_answer(document)
    try:
        return [*_check_evidence(snapshot, document), *_unchecked_fields(document)]
    except (AttributeError, KeyError, TypeError, IndexError, ValueError) as error:
        raise KubestowError(f"not valid output of `kubestow explain --why -o json`: {error!r}") from None


def _unchecked_fields(document: Mapping[str, Any]) -> Iterator[Finding]:
    """Yield one finding that names the fields that are not checked."""
    present = {name for name in _UNCHECKED if name in document}
    present |= {f"tier.{name}" for name in _UNCHECKED_OF_TIER if name in (document.get("tier") or ())}
    if present:
        yield Finding(f"fields other than the evidence: {', '.join(sorted(present))}", None, "not examined")


def _check_evidence(snapshot: Snapshot, document: Mapping[str, Any]) -> Iterator[Finding]:
    """Check that the answer's subject matches the input, and then check its plan or its cores."""
    cluster = build_cluster(snapshot)
    name = document["subject"].partition(" ")[2]  # "Pod default/web" gives "default/web"
    subject = find_subject(cluster, name)
    pods = [info.key for info in subject.infos]
    if (document["subject"], document["pods"]) != (subject.name, pods):
        yield Finding(f"it is about {document['subject']}", False, f"{subject.name} has {', '.join(pods)}")
        return
    highest = max(info.priority for info in subject.infos)
    yield Finding(f"its priority is {document['priority']}", document["priority"] == highest, "looked up")
    query = replace(with_fixed_limits(cluster), asked=tuple(sorted(subject.keys)))
    if document["answer"] in ("placed", "atACost", "placeable"):
        yield from _check_placement(query, subject, document)
        return
    if "core" not in document:
        yield Finding("time ran out before an answer was proven", None, "nothing is claimed")
        return
    findings = list(_check_cores(snapshot, query, subject, document))
    # Classes determine which member of a group a rule is named after, and how domains are counted.
    by_all_labels = replace(subject, by_all_labels=True)
    if (
        FormerRule.CLASSES_BY_ALL_LABELS in document.get("formerRules", ())
        and _any_fails(findings)
        and len(by_all_labels.representatives) > len(subject.representatives)
    ):
        retried = list(_check_cores(snapshot, query, by_all_labels, document))
        # A check stops at the first rule that it cannot find. If both attempts fail, the one with more
        # findings got further, and is more likely to have used the right classes.
        got_further = len(retried) > len(findings)
        if not _any_fails(retried) or got_further:
            findings = retried
    yield from findings


def _any_fails(findings: list[Finding]) -> bool:
    return any(finding.holds is False for finding in findings)


def _check_cores(
    snapshot: Snapshot, query: Snapshot, subject: Subject, document: Mapping[str, Any]
) -> Iterator[Finding]:
    yield from _check_core(snapshot, query, subject, document)
    for other in document.get("otherCores", ()):
        # Another core brings only its rules and its proof, and must not replace the subject. The `domains`
        # were counted under the main core's rules, so they do not apply to it.
        with_other_core = {**document, "core": other["core"], "proof": other["proof"], "domains": None}
        yield from _check_core(snapshot, query, subject, with_other_core)


def _check_core(
    snapshot: Snapshot, query: Snapshot, subject: Subject, document: Mapping[str, Any]
) -> Iterator[Finding]:
    """Check a core: each rule is in the input, none is redundant, and together they block the pods."""
    stored = StoredRules(subject)
    named = [stored.find(row) for row in document["core"]]
    core = [reason for reason in named if reason is not None]
    if len(set(core)) < len(core):
        yield Finding("each rule appears once", False, "a rule appears twice in the core")
        return
    for reason, row in zip(named, document["core"], strict=True):
        text = reason.text if reason and row.get("key") else row["text"]
        holds = reason is not None and _matches_row(subject, reason, row)
        yield Finding(f"{row['object']}: {text}", holds, "looked up in the input")
        if reason is None:
            return
        if text != row["text"]:
            yield Finding(f"the answer's wording of that rule: {row['text']}", None, "not examined")
    is_undecided, rules = document["answer"] == "open", stored.rules
    others = [rule for rule in rules if all(rule.lift is not each.lift for each in core)]
    for reason, row in zip(core, document["core"], strict=True):
        yield _check_rule_is_needed(query, reason, row, others, rules, undecided=is_undecided)
    # `"beside": "what runs"` says that the subject was tried with only the running pods. The domains were
    # then counted without the other pending pods, so they cannot be compared with a count of the whole input.
    ignores_other_pending = bool(document.get("beside"))
    if document.get("domains") is not None and not ignores_other_pending:
        rows = domain_counts(subject, core)
        matches = document["domains"] in (rows, counts_by_single_keys(subject, core) or rows)
        yield Finding("the capacity of each domain", matches, "recounted")
    if is_undecided:
        yield Finding("no plan places it while all of them apply", None, "the answer is undecided")
        return
    yield from _check_core_blocks(snapshot, query, subject, core, others, document)


def _check_rule_is_needed(
    query: Snapshot,
    reason: Reason,
    row: Mapping[str, Any],
    others: list[Reason],
    all_rules: list[Reason],
    *,
    undecided: bool,
) -> Finding:
    """Replay the steps that place the subject once `reason`, the core's rule in `row`, is lifted."""
    evidence = row["without"]
    if evidence["others"] == "standing":  # the rules outside the core stay in force
        to_lift = [rule for rule in all_rules if rule is reason]
    else:
        to_lift = [rule for rule in all_rules if rule is reason or rule in others]
    claim = f"placeable without this rule: {reason.text}"
    return _check_by_replay(claim, lifted(query, to_lift), evidence, undecided=undecided)


def _check_core_blocks(
    snapshot: Snapshot,
    query: Snapshot,
    subject: Subject,
    core: list[Reason],
    others: list[Reason],
    document: Mapping[str, Any],
) -> Iterator[Finding]:
    """Check that the core keeps the pods pending once the `others`, all rules outside it, are lifted."""
    relaxed = lifted(query, others)
    findings = list(_check_impossibility(snapshot, relaxed, subject, core, document))
    policies = [reason for reason in others if reason.kind == "preemptionPolicy"]
    if (
        FormerRule.CORE_OMITS_PREEMPTION_POLICY in document.get("formerRules", ())
        and _any_fails(findings)
        and policies
        and any(reason.kind == "terminating" for reason in core)
    ):
        relaxed = lifted(query, (reason for reason in others if reason not in policies))
        extended = {**document, "core": [*document["core"], {"kind": "preemptionPolicy", "facts": {}}]}
        retried = list(_check_impossibility(snapshot, relaxed, subject, [*core, *policies], extended))
        if not _any_fails(retried):
            findings = [each._replace(claim=f"{each.claim}, with its preemptionPolicy") for each in retried]
    yield from findings


def _matches_row(subject: Subject, reason: Reason, row: Mapping[str, Any]) -> bool:
    """Whether a row's `facts` and spread `counts` equal those that the input gives for its rule, `reason`."""
    counts = spread_counts_field(subject, reason).get("counts")
    facts = json.loads(json.dumps(dict(reason.facts)))  # turns tuples into lists, as in the row
    return row.get("facts", {}) == facts and row.get("counts") == counts


def _check_placement(query: Snapshot, subject: Subject, document: Mapping[str, Any]) -> Iterator[Finding]:
    """Check that the answer's plan places the subject.

    An "atACost" answer may also give the round's best plan, which leaves the subject pending. The stated cost
    of placing the subject is then checked against the difference between the two plans.
    """
    claim = f"{subject.name} can be placed"
    finding = _check_by_replay(claim, query, document["evidence"])
    yield finding
    if not finding.holds:
        return
    cluster = build_cluster(query)
    forced = _outcome(cluster, document["evidence"])
    error = placement_error(cluster, forced, document)
    yield Finding("its placement and victims", not error, error or "derived from the steps")
    if document["answer"] != "atACost":
        return
    if "bestEvidence" not in document:
        yield Finding("its cost to other pods", None, "the best plan is not given")
        return
    unforced = build_cluster(replace(query, asked=()))
    cost_error = _step_error(unforced, document["bestEvidence"])
    cost_error = cost_error or cost_mismatch(
        query, _outcome(unforced, document["bestEvidence"]), forced, document
    )
    yield Finding("its cost relative to the stated best plan", not cost_error, cost_error or "both replayed")
    yield Finding("that plan is the best one without it", None, "relies on the solver")


def _check_by_replay(
    claim: str, query: Snapshot, evidence: Mapping[str, Any], *, undecided: bool = False
) -> Finding:
    """Replay the steps in `evidence`, which must place one of the pods in question.

    If the answer is undecided, missing steps leave the claim unchecked instead of failing it.
    """
    if not evidence["steps"]:
        return Finding(claim, None if undecided else False, "no steps are given for it")
    cluster = build_cluster(query)
    try:
        message = _step_error(cluster, evidence)
    except ReplayFailure as error:
        message = str(error)
    return Finding(claim, not message, message or f"{len(evidence['steps'])} steps replayed")


def _plan(cluster: Cluster, evidence: Mapping[str, Any]) -> Plan:
    """Wrap the evidence's steps and allocations in a `Plan`, whose other fields are placeholders."""
    return Plan(
        instance=cluster.snapshot.name,
        scheduler="optimal",
        status="FEASIBLE",
        tiers=(),
        steps=tuple(Step.model_validate(step) for step in evidence["steps"]),
        allocations=tuple(evidence["allocations"]),
        stats=Stats(),
    )


def _outcome(cluster: Cluster, evidence: Mapping[str, Any]) -> Outcome:
    plan = _plan(cluster, evidence)
    return outcome_of(plan, moves_of(cluster, plan), chosen_devices(cluster, plan))


def _step_error(cluster: Cluster, evidence: Mapping[str, Any]) -> str:
    """Return the first error in the steps, or an empty string.

    If the cluster has queried pods (`Snapshot.asked`), the steps must place one of them.
    """
    outcome = _outcome(cluster, evidence)
    stated_allocations = sorted(evidence["allocations"], key=lambda item: item["claim"])
    if stated_allocations != list(allocation_documents(outcome.allocations)):
        return "allocations do not match the input's devices or the steps"
    run = replay_moves(cluster, outcome.moves, outcome.allocations)
    error = run.error or next(inadmissible(cluster, outcome.moves), "")
    if not error and cluster.queried_pods and cluster.queried_pods.isdisjoint(outcome.placed):
        return "the steps do not place it"
    if not error and not evaluate_outcome(cluster, outcome).within_limits:
        return "a guarded victim violates its PDB"
    return error or (_summary_error(cluster, outcome, evidence) if cluster.queried_pods else "")


def _summary_error(cluster: Cluster, outcome: Outcome, evidence: Mapping[str, Any]) -> str:
    """Compare the reported placements and evictions, if present, with the steps."""
    pods = cluster.pods
    placed = {
        pods[i].key: cluster.node_names[n] for i, n in outcome.placed.items() if i in cluster.queried_pods
    }
    if evidence.get("placed", placed) != placed:
        return "placed does not match the bindings in the steps"
    evicted = sorted(pods[v].key for v in outcome.victims if not pods[v].terminating)
    if evidence.get("evicted", evicted) != evicted:
        return "evicted does not match the evictions in the steps"
    return ""


def _check_impossibility(
    snapshot: Snapshot,
    relaxed: Snapshot,
    subject: Subject,
    core: list[Reason],
    document: Mapping[str, Any],
) -> Iterator[Finding]:
    """Check that no plan places the pods while the core applies.

    A small round is searched exhaustively even if its proof is recounted, so the claim may get two findings.

    A counting proof itself names the rule that excludes each node, so it is recounted on the unchanged
    `snapshot`. A search obeys every rule of its input, so it needs the `relaxed` one.
    """
    claim = "no plan places it while all of them apply"
    proof = document["proof"]
    if proof["kind"] == "counting":
        [key] = document["pods"]
        errors = list(counting_errors(snapshot, key, document["core"], proof))
        detail = f"{len(proof['nodes'])} nodes recounted"
        yield Finding(claim, not errors, errors[0] if errors else detail)
    elif proof["kind"] == "countingByDomain":
        recounted = (counting_proof_of_group(subject, core, by_single_keys=old) for old in (False, True))
        same = any(each is not None and each["domains"] == proof["domains"] for each in recounted)
        yield Finding(claim, same, f"{len(proof['domains'])} domains recounted")
    cluster = build_cluster(relaxed)
    is_placeable = places_any(cluster)
    if is_placeable is not None:
        yield Finding(claim, not is_placeable, "exhaustive search over step orders")
    elif proof["kind"] == "search":
        yield _check_with_boolean_model(claim, cluster, core)


def _check_with_boolean_model(claim: str, cluster: Cluster, core: list[Reason]) -> Finding:
    """Check the claim with the independent Boolean model, for a round too large for exhaustive search."""
    if cluster.n_nodes > MAX_NODES:
        return Finding(claim, None, f"more than {MAX_NODES} nodes: relies on the solver")
    from .booleans.resolve import UNMODELLED_KINDS, is_queried_pod_placeable

    is_placeable = is_queried_pod_placeable(cluster)
    if is_placeable is not None:
        detail = (
            "a replayed plan places it" if is_placeable else "solved again with an independent Boolean model"
        )
        return Finding(claim, not is_placeable, detail)
    unmodelled = dict.fromkeys(reason.text for reason in core if reason.kind in UNMODELLED_KINDS)
    why = (
        f"not covered by the second model: {'; '.join(unmodelled)}"
        if unmodelled
        else "also undecided in the second model"
    )
    return Finding(claim, None, f"{why}: relies on the solver")


# -- comparing an answer's summary with its steps --


def placement_error(cluster: Cluster, outcome: Outcome, document: Mapping[str, Any]) -> str:
    """Compare an answer's `placed`, `victims` and `evicted` with its steps; return any mismatch."""
    keys = [info.key for info in cluster.pods]
    placed = {keys[i]: cluster.node_names[n] for i, n in outcome.placed.items() if i in cluster.queried_pods}
    if document["placed"] != placed:
        return "placed does not match the bindings in the steps"
    if "victims" in document:
        initial = State.initial(cluster)
        victims_by_pod = derive_nominations(cluster, initial, outcome.moves, outcome.allocations).nominations
        victims = sorted(
            {
                keys[v]
                for i, preempted in victims_by_pod.items()
                if i in cluster.queried_pods
                for v in preempted
            }
        )
        if document["victims"] != victims:
            return "victims does not match the evictions for the pods"
        terminating = [key for key in victims if cluster.pods[cluster.pod_index[key]].terminating]
        if document.get("terminating", terminating) != terminating:
            return "terminating does not match the victims that are already being deleted"
    elif document["answer"] == "placeable" and document["evicted"] != _evicted(cluster, outcome):
        return "evicted does not match the evictions in the steps"
    return ""


def cost_mismatch(snapshot: Snapshot, best: Outcome, forced: Outcome, document: Mapping[str, Any]) -> str:
    """Compare an answer's affected pods and first differing tier with its plans; return any mismatch.

    `best` is the best plan of the round, and `forced` is the best plan that places the subject.
    """
    cluster = build_cluster(replace(snapshot, asked=()))
    keys = [info.key for info in cluster.pods]
    best_evicted, forced_evicted = _evicted(cluster, best), _evicted(cluster, forced)
    expected: dict[str, Any] = {
        "leftOut": sorted(keys[i] for i in best.placed.keys() - forced.placed.keys()),
        "evicted": sorted(set(forced_evicted) - set(best_evicted)),
        "spared": sorted(set(best_evicted) - set(forced_evicted)),
    }
    for name, pods in expected.items():
        if document[name] != pods:
            return f"{name} is {', '.join(pods) or 'nothing'} by the steps of both plans"
    pairs = zip(evaluate_outcome(cluster, best).tiers, evaluate_outcome(cluster, forced).tiers, strict=True)
    first_difference = next(((one, other) for one, other in pairs if one.value != other.value), None)
    tier = document["tier"]
    if first_difference is None or tier is None:
        return (
            "" if first_difference is None and tier is None else "the plans do not differ in that tier first"
        )
    in_best, in_forced = first_difference
    reported = (tier["name"], tier["sense"], tier["best"], tier["with"])
    counted = (in_best.name, in_best.sense, in_best.value, in_forced.value)
    return "" if reported == counted else f"the first tier that differs is {in_best.name}: {counted[2:]}"


def _evicted(cluster: Cluster, outcome: Outcome) -> list[str]:
    return sorted(cluster.pods[v].key for v in outcome.victims if not cluster.pods[v].terminating)
