"""Execute one run: load or generate its instance, apply its variant, and solve.

A *variant* is a named set of scheduling settings (`run.loaded_variant`). The result is one row for each
tier of the plan's objective, or a single error row.
"""

from __future__ import annotations

import time
from dataclasses import dataclass, replace
from functools import partial
from typing import TYPE_CHECKING, Any

from ..comparison.first_attempt import after_first_attempt
from ..comparison.given import only_exceeds_default_limits
from ..comparison.harm.extra_rights import with_extra_rights
from ..instances.profiles import with_profiles
from ..instances.what_if.apply import apply_changes
from ..models.errors import KubestowError
from ..models.kubernetes.features import FeatureGates
from ..models.other_systems import baseline_notes
from ..models.results.study import SIMULATED, SKIPPED
from ..models.results.study_row import StudyRow
from ..planners.simulate.scenarios import scenario_conditions
from ..planners.what_if.answer import with_daemons_and_budgets
from ..planners.what_if.rollouts import with_rollouts
from ..runtime.memory import collect_if_due
from ..solver.api import load_solver, solve_both_rounds, solve_greedy_round, solve_round
from ..solver.options import SolveOptions
from ..solver.unchecked_proofs import UNCHECKED_ROUND, has_unchecked_proof
from .caveats import EXCEEDS_LIMITS, EXTRA_RIGHTS, UNKNOWN_RIGHTS
from .control_plane.manifests import skip_reason
from .measures import numbered_measures, run_notes
from .origins import Loaded, OwnGenerated
from .outputs import watching_outputs
from .own_runs import median_run, range_notes, scored_run
from .rows import Solved, failed, failure_reason, run_fields
from .scenario_runs import ScenarioOrigin, simulate_with
from .served_names import missing_profiles

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..models.plan import Plan, Tier
    from ..models.snapshot import Snapshot
    from ..outcomes.outcome import SolvedRound
    from .external import ExternalScheduler
    from .plan import Run


@dataclass
class Case:
    """What the runs of one task share. They have the same instance and variant.

    Attributes
    ----------
    needs_greedy : bool
        Whether greedy has a run in the task, so that the search keeps its plan in `greedy`.
    loaded : tuple or None
        The snapshot, its hash, and the seconds that loading took.
    best_given : SolvedRound or None
        The best admissible plan of the users' schedulers so far.
    """

    needs_greedy: bool = False
    loaded: tuple[Snapshot, str, float] | None = None
    greedy: Plan | None = None
    best_given: SolvedRound | None = None


def solve_run(case: Case | None, run: Run, report: Callable[[Any], None]) -> Solved:
    """Solve one run in a worker, after reporting its id. The signature is that of `engines.base.Work`."""
    report(run.id)
    load_solver()  # keep the import out of the first run's time on a Dask worker
    case = case or Case()
    start = time.monotonic()
    try:
        case.loaded = case.loaded or (*_load_instance(run), time.monotonic() - start)
        solve = partial(_solve, run, case, case.loaded, case.best_given)
        if run.external is None:
            return solve(None)
        timeout = run.external.settings.timeout or run.time_limit
        solved, outputs = watching_outputs(replace(run.external.scheduler, timeout=timeout), solve)
        return solved._replace(outputs=outputs)
    except Exception as error:
        if reason := skip_reason(error):
            notes = f"{run.scheduler} is skipped: {reason}"
            return Solved((StudyRow(**run_fields(run, run.instance.digest), status=SKIPPED, notes=notes),))
        return failed(run, failure_reason(error))


def _solve(
    run: Run,
    case: Case,
    loaded: tuple[Snapshot, str, float],
    best_given: SolvedRound | None,
    own: ExternalScheduler | None,
) -> Solved:
    case.best_given = best_given  # without the plan of an attempt that `watching_outputs` has discarded
    if isinstance(run.instance.origin, ScenarioOrigin):
        return _simulate(run, own, run.instance.origin, *loaded[:2])
    return _solve_snapshot(run, own, case, *loaded)


def _load_instance(run: Run) -> tuple[Snapshot, str]:
    instance, variant = run.instance, run.loaded_variant.variant
    snapshot, digest = instance.origin.load(instance.name, FeatureGates.parse(variant.feature_gates))
    if instance.digest and digest != instance.digest:
        raise KubestowError(f"{instance.name}: has changed since the study started; start it again")
    if "kube_version" in variant.model_fields_set:
        snapshot = replace(snapshot, kube_version=variant.kube_version, release_note="")
    if variant.weight_by != "pods":
        snapshot = replace(snapshot, weight_by=variant.weight_by)
    if not isinstance(
        instance.origin, Loaded | OwnGenerated | ScenarioOrigin
    ):  # as in `solve` and `simulate`
        snapshot = after_first_attempt(snapshot)
    limits = (run.options.applied_to(snapshot) if run.options else snapshot).limits
    if variant.max_evictions is not None:
        limits = replace(limits, evictions=variant.max_evictions)
    if variant.max_violations is not None:
        limits = replace(limits, violations=variant.max_violations)
    if variant.rights is not None:
        limits = replace(limits, rights=variant.rights)
    limits = replace(limits, disruption=variant.disruption or limits.disruption)
    snapshot = _apply_variant_changes(run, replace(snapshot, limits=limits))
    return with_profiles(snapshot, missing_profiles(snapshot, run.served_names)), digest


def _apply_variant_changes(run: Run, snapshot: Snapshot) -> Snapshot:
    for change_set in run.loaded_variant.changes:
        changed = apply_changes(snapshot, change_set)
        # `with_daemons_and_budgets` adds the DaemonSet pods of new nodes, and recounts the PDBs.
        snapshot, _ = with_daemons_and_budgets(snapshot, changed)
        snapshot = with_rollouts(replace(changed, snapshot=snapshot))[0].snapshot
    return snapshot


def _options(run: Run) -> SolveOptions:
    return SolveOptions(
        time_limit=run.time_limit,
        work_limit=run.work_limit,
        workers=run.threads,
        seed=run.seed or 0,
        prefer=run.loaded_variant.variant.prefer,
        methods=run.methods,
        tiers=run.options.tiers if run.options else None,
    )


def _solve_snapshot(
    run: Run, own: ExternalScheduler | None, case: Case, snapshot: Snapshot, digest: str, load_seconds: float
) -> Solved:
    """Run the run's scheduler, and build a row for each tier."""
    collect_if_due()
    options = _options(run)
    known = case.best_given.outcome if case.best_given and run.warm_start else None
    own_fields: dict[str, Any] = {}
    if own is not None:
        plan, own_fields = _external_plan(own, case, snapshot, options)
    elif run.scheduler == "greedy":
        plan = case.greedy or solve_greedy_round(snapshot, options.prefer, waited=load_seconds).plan
    else:
        if case.needs_greedy:
            solved, greedy = solve_both_rounds(snapshot, options, waited=load_seconds, known=known)
            case.greedy = greedy.plan
        else:
            solved = solve_round(snapshot, options, waited=load_seconds, known=known)
        plan = with_extra_rights(solved)
    notes = [UNCHECKED_ROUND] if has_unchecked_proof(plan) else []
    notes += baseline_notes(snapshot) if run.scheduler == "greedy" else []
    notes += [EXTRA_RIGHTS] if plan.extra_rights else [UNKNOWN_RIGHTS] if plan.extra_rights_unknown else []
    pods = [pod for pod in snapshot.pods if not pod.is_terminal]
    fields: dict[str, Any] = run_fields(run, digest) | {
        "kube_version": snapshot.kube_version.value,
        "nodes": len(snapshot.nodes),
        "pending": len(plan.placed()) + len(plan.unschedulable),
        "running": sum(bool(pod.spec.node_name) for pod in pods),
        "status": plan.status,
        "admissible": plan.stats.admissible,
        "conditions": "\n".join(item.cause for item in plan.conditions) or None,
        "seconds": plan.stats.wall_seconds,
        **(plan.exposure.model_dump(exclude={"workloads"}) if plan.exposure else {}),
        "notes": "\n".join(notes) or None,
        **own_fields,
    }
    rows = tuple(StudyRow(**fields, **_tier_fields(plan, n, tier)) for n, tier in enumerate(plan.tiers))
    # A round without pods has no tiers, but still needs a row.
    return Solved(rows or (StudyRow(**fields),), plan.stats.interrupted, plan.conditions)


def _simulate(
    run: Run, own: ExternalScheduler | None, origin: ScenarioOrigin, snapshot: Snapshot, digest: str
) -> Solved:
    """Simulate a scenario with the run's scheduler, and build a row for each measure."""
    scenario = origin.scenario(FeatureGates.parse(run.loaded_variant.variant.feature_gates), snapshot)
    summary, seconds = simulate_with(scenario, own or run.scheduler, _options(run))
    conditions = scenario_conditions(scenario)
    notes = baseline_notes(snapshot) if run.scheduler == "greedy" else []
    if run.scheduler == "optimal" and summary["evictions"] and snapshot.limits.rights == "full":
        notes.append(UNKNOWN_RIGHTS)
    fields: dict[str, Any] = run_fields(run, digest) | {
        "kube_version": snapshot.kube_version.value,
        "nodes": len(snapshot.nodes),
        "pending": summary["pods"]["created"],
        "running": sum(bool(pod.spec.node_name) and not pod.is_terminal for pod in snapshot.pods),
        "status": SIMULATED,
        "admissible": True,
        "conditions": "\n".join(item.cause for item in conditions) or None,
        "notes": "\n".join((*scenario.notes, *notes, *run_notes(summary))) or None,
        "seconds": round(seconds, 3),
    }
    rows = tuple(
        StudyRow(**fields, number=number, tier=name, sense=sense, measurement=value)
        for number, (name, sense, value) in numbered_measures(summary)
    )
    return Solved(rows, conditions=conditions)


def _external_plan(
    scheduler: ExternalScheduler, case: Case, snapshot: Snapshot, options: SolveOptions
) -> tuple[Plan, dict[str, Any]]:
    """Return the plan of a user's scheduler, and the fields that only its rows have."""
    runs = [scored_run(scheduler, snapshot, options) for _ in range(scheduler.runs_per_round())]
    solved, seconds, counts_as_greedy = median_run(runs)
    plan, best = solved.plan, case.best_given
    if solved.outcome.admissible and (best is None or plan.vector() < best.plan.vector()):
        case.best_given = solved
    notes = [*plan.notes, *range_notes(scheduler.name, runs)]
    notes += [EXCEEDS_LIMITS] if only_exceeds_default_limits(solved) else []
    return plan, {
        "seconds": round(seconds, 3),
        "notes": "\n".join(" ".join(note.split()) for note in notes) or None,
        "from_greedy": counts_as_greedy or None,
    }


def _tier_fields(plan: Plan, number: int, tier: Tier) -> dict[str, Any]:
    times = [point.seconds for point in plan.stats.progress if point.tier == tier.name]
    return {
        "number": number,
        "tier": tier.name,
        "sense": tier.sense,
        "value": tier.value,
        "bound": tier.bound,
        "proven": tier.proven,
        "tier_seconds": times[-1] if times else None,
    }
