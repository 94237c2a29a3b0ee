"""Simulate a scenario with greedy, with optimal rounds, or with the rounds of a user's scheduler."""

from __future__ import annotations

from collections.abc import Callable, Iterable
from functools import partial
from typing import Any

from ...models.conditions import conditions_of, deletion_conditions, general_causes, webhook_conditions
from ...models.ecosystem.rules import UnmodelledRules, cause_of
from ...models.inputs.placements import Placements
from ...models.inputs.scenario import Arrivals, Drain, JobTable, Put, Scenario, pod_templates
from ...models.kubernetes.custom_workloads import CustomWorkload
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.workload_kinds import KindTable
from ...models.lifecycle.missing_claims import CLAIMS_NOT_CREATED
from ...models.lifecycle.operator_budgets import budget_opening_controller
from ...models.lifecycle.owners import owner_key
from ...models.plan import Plan
from ...models.plan_model import VerdictCondition
from ...models.schedulers import BUILT_IN_SCHEDULERS
from ...models.snapshot import Snapshot
from ...runtime.deadline import monotonic
from ...simulation.engine import Simulation
from ...simulation.job_order import has_simulated_order
from ...simulation.summary import summary
from ...solver.options import SolveOptions
from .later_weights import with_checked_weight

Decide = Callable[[Snapshot], Placements | Plan]
"""A user's scheduler, which decides one round."""


def simulation_of(
    scenario: Scenario, scheduler: str | Decide, options: SolveOptions | None = None
) -> Simulation:
    """Prepare a run of a built-in or a user's scheduler. `options` are as in `OptimalScheduler`."""
    scenario = with_checked_weight(scenario)
    if scheduler == "hindsight":
        from ..hindsight.run import hindsight_run

        run = hindsight_run(scenario, options or SolveOptions(), partial(simulation_of, scenario))
    else:
        run = Simulation(scenario) if scheduler == "greedy" else _in_rounds(scenario, scheduler, options)
    run.record.knows_run_times = isinstance(scheduler, str) and BUILT_IN_SCHEDULERS[scheduler].knows_run_times
    return run


def require_runnable(scenario: Scenario, schedulers: Iterable[object]) -> None:
    """Raise KubestowError, before any run, if one of some schedulers refuses a scenario."""
    if "hindsight" in schedulers:
        from ..hindsight.jobs import known_jobs

        known_jobs(scenario)


def _in_rounds(scenario: Scenario, scheduler: str | Decide, options: SolveOptions | None) -> Simulation:
    from .simulate import OptimalScheduler

    if scheduler == "optimal":
        return Simulation(scenario, partial(OptimalScheduler, options=options))
    decide = partial(_baseline, scheduler) if isinstance(scheduler, str) else scheduler
    return Simulation(scenario, partial(OptimalScheduler, options=options, decide=decide))


def _baseline(name: str, snapshot: Snapshot) -> Placements | Plan:
    from ...instances.inputs.placements import returned_placements
    from ..policies.baselines import BASELINES

    return returned_placements(snapshot, f"scheduler {name}", BASELINES[name](snapshot))


def simulated_summary(
    scenario: Scenario,
    scheduler: str | Decide,
    options: SolveOptions,
    progress: Callable[[float], None] | None = None,
) -> tuple[dict[str, Any], float]:
    """Run a scenario, and return its summary and the wall time in seconds."""
    start, run = monotonic(), simulation_of(scenario, scheduler, options)
    run.run(progress)
    return summary(run), monotonic() - start


def scenario_conditions(scenario: Scenario) -> tuple[VerdictCondition, ...]:
    """Return what is not modelled and could change a scenario's outcome. A cause may appear twice."""
    pending = scenario.snapshot.pending_pods
    conditions = conditions_of(scenario.snapshot, ((pod, None) for pod in pending), ())
    conditions = tuple(item for item in conditions if item.cause != CLAIMS_NOT_CREATED)  # it creates them
    actions = [event.action for event in scenario.events]
    later = [item for action in actions if isinstance(action, Put) for item in action.objects]
    later += (pod for action in actions for pod in pod_templates(action))
    deletes_pods = not all(isinstance(action, Put | Arrivals | JobTable) for action in actions)
    if deletes_pods:
        running = [pod for pod in scenario.snapshot.pods if pod.spec.node_name and not pod.is_terminal]
        conditions += tuple(deletion_conditions(scenario.snapshot, running))
    if any(isinstance(action, Drain) for action in actions):
        pods = [
            pod for pod in (*scenario.snapshot.pods, *later) if isinstance(pod, Pod) and not pod.is_terminal
        ]
        conditions += webhook_conditions(scenario.snapshot, pods)
        kinds = KindTable(scenario.snapshot.custom_resources)
        guarded = tuple(pod.key for pod in pods if budget_opening_controller(kinds, pod))
        if guarded and scenario.snapshot.pod_disruption_budgets:
            cause = "not modelled: operators that open their PDBs during a simulated drain"
            conditions += (VerdictCondition(cause=cause, pods=guarded),)
    reported = {item.cause for item in conditions}
    rules = UnmodelledRules(scenario.snapshot, later)
    names = rules.all_names(["simulations", "evictions"] if deletes_pods else ["simulations"])
    causes = (*general_causes(scenario.snapshot), *map(cause_of, names))
    conditions += tuple(VerdictCondition(cause=cause, pods=()) for cause in causes if cause not in reported)
    workloads = (w for w in (*scenario.snapshot.custom_resources, *later) if isinstance(w, CustomWorkload))
    started = set(map(owner_key, scenario.snapshot.jobs))
    if any(
        item.spec.restarts_together or (item.kind, item.key) in started or not has_simulated_order(item)
        for item in workloads
        if any(pod_set.waits_for for pod_set in item.spec.reduced_pod_sets)
    ):
        cause = (
            "not modelled: dependsOn and startupPolicy of a JobSet that is submitted, queued or restarted, "
            "or has more completions than parallelism"
        )
        conditions += (VerdictCondition(cause=cause, pods=()),)
    if scenario.snapshot.quotas:
        cause = "not modelled: preemption by job queues for later jobs, and changes of quotas"
        conditions += (VerdictCondition(cause=cause, pods=()),)
    return conditions
