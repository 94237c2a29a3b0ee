"""Judge a suite's rounds, and update their best-known values.

A *suite* is a set of rounds with recorded results (docs/regress.md). A *vector* is the list of a plan's tier
values. `given` stands for a user's scheduler without a name, next to the built-in `greedy` and `optimal`.

A check runs in three steps: `running.solve_suite`, then `judge_suite`, and to update the records,
`best_known`. The states and verdicts of a judgement are defined in `models.results.regress`.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Literal

from ...models.inputs.suite import KnownInstance
from ...models.results.regress import JudgedInstance, JudgedRound
from ...models.results.study import GIVEN
from .chance import first_significant, tier_in_doubt
from .changed_pods import changed_pods
from .judge import Difference, judge_vector, recorded_and_new_bounds
from .samples import sample_of
from .update import best_of

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

    from ...models.inputs.suite import KnownTier, SuiteRound
    from .judge import ConditionalBound
    from .running import RoundResult, SolvedSuite
    from .samples import Sample


def judge_suite(
    solved: SolvedSuite, recorded: Mapping[str, KnownInstance], version: str, *, complete_suite: bool
) -> tuple[JudgedInstance, ...]:
    """Judge every round that was solved or that failed.

    Parameters
    ----------
    version : str
        The current kubestow version.
    complete_suite : bool
        Whether the whole suite ran, so that other recorded rounds count as dropped.
    """
    rows = [
        _judge_round(round_, solved.results.get(round_.name), recorded.get(round_.name), version)
        for round_ in solved.rounds
        if round_.snapshot is None or round_.name in solved.results
    ]
    if complete_suite:
        names = {round_.name for round_ in solved.rounds}
        rows += [
            JudgedInstance(instance=name, state="dropped", reason="is recorded, but not in the suite")
            for name in sorted(recorded)
            if name not in names
        ]
    return tuple(rows)


def best_known(
    solved: SolvedSuite,
    judgements: Sequence[JudgedInstance],
    recorded: Mapping[str, KnownInstance],
    version: str,
    *,
    accept_worse: bool,
) -> dict[str, KnownInstance]:
    """Return the updated best-known values.

    New rounds and improvements are recorded. Contradictions are not, because either side may be wrong.

    Parameters
    ----------
    accept_worse : bool
        Also record worse results, changed rounds and removals.
    """
    best = dict(recorded)
    rounds = {round_.name: round_ for round_ in solved.rounds}
    for item in judgements:
        name = item.instance
        has_new_input = item.state == "changed" or (
            item.state == "compared" and recorded[name].input != rounds[name].input
        )
        if item.state == "dropped" and accept_worse:
            del best[name]
        elif item.state == "new" or (has_new_input and (accept_worse or item.holds)):
            samples = solved.results[name].samples
            tiers = {"optimal": ()} | {scheduler: sample.tiers for scheduler, sample in samples.items()}
            plans = {scheduler: sample.plan for scheduler, sample in samples.items() if sample.plan}
            best[name] = KnownInstance(
                input=rounds[name].input,
                rules=rounds[name].rules,
                tiers=tiers,
                plans=plans,
                skipped=solved.results[name].skipped,
                parts=rounds[name].parts,
            )
        elif (
            item.state == "compared" and not has_new_input and not any(r.contradictions for r in item.rounds)
        ):
            best[name] = _updated(
                recorded[name], solved.results[name], item, version, accept_worse=accept_worse
            )
    return best


def _updated(
    previous: KnownInstance, result: RoundResult, item: JudgedInstance, version: str, *, accept_worse: bool
) -> KnownInstance:
    tiers, plans = dict(previous.tiers), dict(previous.plans)
    skipped = {name: why for name, why in previous.skipped.items() if name not in result.samples}
    for judged in item.rounds:
        name, sample = judged.scheduler, result.samples.get(judged.scheduler)
        if name in result.skipped:
            if name not in tiers or accept_worse:
                skipped.setdefault(name, result.skipped[name])
                tiers.pop(name, None)
                plans.pop(name, None)
        elif sample is None:
            # A named scheduler that did not run has been removed from the suite.
            if judged.verdict == "unchecked" and accept_worse and name != GIVEN:
                del tiers[name]
                plans.pop(name, None)
        elif sample.plan is None:
            tiers[name] = best_of(tiers[name], sample.tiers, version, accept_worse=accept_worse)
        elif _replaces_record(judged, sample_of(previous, name), sample, accept_worse=accept_worse):
            tiers[name] = best_of(tiers.get(name, ()), sample.tiers, version, accept_worse=True)
            plans[name] = sample.plan
    return replace(previous, tiers=tiers, plans=plans, skipped=skipped)


def _replaces_record(judged: JudgedRound, recorded: Sample, current: Sample, *, accept_worse: bool) -> bool:
    if judged.verdict == "equal":  # only a more complete record is worth a change of the file
        is_longer = len(current.runs) > len(recorded.runs) or len(current.tiers) > len(recorded.tiers)
        is_older = recorded.plan is None or (current.plan and current.plan.renamed) != recorded.plan.renamed
        return (is_older or is_longer) and not current.was_in_doubt
    return judged.verdict != "worse" or accept_worse


def _judge_round(
    round_: SuiteRound, result: RoundResult | None, recorded: KnownInstance | None, version: str
) -> JudgedInstance:
    if result is None:
        state: Literal["missing", "failed"] = "missing" if round_.missing else "failed"
        return JudgedInstance(instance=round_.name, state=state, reason=round_.error)
    if result.errors:
        reason = "; ".join(dict.fromkeys(result.errors.values()))
        return JudgedInstance(instance=round_.name, state="failed", reason=reason)
    skipped = [
        JudgedRound(scheduler=name, verdict="skipped", reason=why) for name, why in result.skipped.items()
    ]
    if recorded is None:
        reason = "no result is recorded"
        return JudgedInstance(instance=round_.name, state="new", reason=reason, rounds=tuple(skipped))
    has_new_profile = recorded.differs_only_in_profile(round_)
    if recorded.input != round_.input and not has_new_profile:
        return _changed(round_, result, recorded, version, "its files changed")
    if recorded.rules != round_.rules:
        reason = f"its rules differ: {recorded.rules} was recorded, {round_.rules} is requested"
        return _changed(round_, result, recorded, version, reason)
    skipped = [
        each if recorded.allows_skip(each.scheduler) else each.model_copy(update={"verdict": "untested"})
        for each in skipped
    ]
    bounds = _optimal_bounds(recorded, result, version)
    judgements = [
        _judge_scheduler(round_, name, recorded, sample, version, bounds)
        for name, sample in result.samples.items()
        if name != "optimal" or not has_new_profile
    ]
    if has_new_profile and any(each.contradictions for each in judgements):
        return _changed(round_, result, recorded, version, "its profile changed which plans are valid")
    unchecked = [
        JudgedRound(scheduler=name, verdict="unchecked")
        for name in recorded.tiers
        if name not in (*result.samples, *result.skipped, "optimal")
    ]
    return JudgedInstance(
        instance=round_.name,
        state="compared",
        reason="its profile changed" if has_new_profile else None,
        rounds=(*judgements, *skipped, *unchecked),
    )


def _changed(
    round_: SuiteRound, result: RoundResult, recorded: KnownInstance, version: str, reason: str
) -> JudgedInstance:
    """Fail a round that is not the recorded one, and show what the change does. No bound applies to both."""
    judgements = tuple(
        _judge_scheduler(round_, name, recorded, sample, version, ())
        for name, sample in result.samples.items()
        if name != "optimal" and name in recorded.tiers
    )
    return JudgedInstance(instance=round_.name, state="changed", reason=reason, effects=judgements)


def _optimal_bounds(recorded: KnownInstance, result: RoundResult, version: str) -> list[ConditionalBound]:
    """Return the bounds that hold for all admissible plans.

    There are none if the optimal scheduler returned greedy's outcome, and that breaks a rule of plans
    (docs/model.md). A record does not say so, so any inadmissible outcome of greedy counts as that case.
    """
    optimal = result.samples.get("optimal")
    if not (optimal or result.samples["greedy"]).admissible:
        return []
    return recorded_and_new_bounds(recorded.tiers["optimal"], optimal.tiers if optimal else (), version)


def _judge_scheduler(
    round_: SuiteRound,
    name: str,
    record: KnownInstance,
    current: Sample,
    version: str,
    bounds: Sequence[ConditionalBound],
) -> JudgedRound:
    recorded = sample_of(record, name)
    current = current.comparable_with(recorded)
    tiers = current.tiers
    has_same_tiers = [tier.name for tier in recorded.tiers] == [tier.name for tier in tiers]
    is_repeated = max(len(recorded.runs), len(current.runs)) > 1 and has_same_tiers

    def beyond_chance(*_: Sequence[KnownTier]) -> Difference | None:
        return first_significant(tiers, recorded.runs, current.runs)

    # `judge_vector` checks the optimal scheduler's bounds by itself.
    is_bounded = name == "greedy" or (name != "optimal" and current.admissible)
    judged = judge_vector(
        name,
        recorded.tiers,
        tiers,
        version,
        bounds if is_bounded else (),
        beyond_chance if has_same_tiers and name != "optimal" else None,
    )
    if is_repeated:
        with_ranges = tuple(
            tier.model_copy(update={"known_range": recorded.range_of(k), "range": current.range_of(k)})
            for k, tier in enumerate(judged.tiers)
        )
        judged = judged.model_copy(update={"tiers": with_ranges, "runs": len(current.runs)})
        if tier := tier_in_doubt(tiers, recorded.runs, current.runs):
            reason = f"{tier} may be worse, but {len(recorded.runs)} recorded runs are too few to tell"
            judged = judged.model_copy(update={"reason": f"{reason}; record with more repeats"})
    if (
        (judged.verdict == "worse" or (record.input, record.rules) != (round_.input, round_.rules))
        and recorded.plan
        and current.plan
        and round_.snapshot
        and not round_.scenario
    ):
        tier = judged.first_difference or ""
        pods = changed_pods(round_.snapshot, recorded.plan, current.plan, tier, current.reasons)
        judged = judged.model_copy(update={"pods": pods})
    return judged
