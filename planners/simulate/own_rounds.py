"""Replay the decisions of a user's scheduler for a simulated round, and check its evictions."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...framework.rules.groups import group_of
from ...models.errors import KubestowError
from ...models.plan import Plan
from .awaited_victims import awaited_victims

if TYPE_CHECKING:
    from ...models.inputs.placements import Placements
    from ...models.inputs.scenario import Scenario
    from ...models.snapshot import Snapshot
    from ...outcomes.outcome import SolvedRound
    from ...solver.options import SolveOptions


def replay_own_round(
    scenario: Scenario, snapshot: Snapshot, decisions: Placements | Plan, options: SolveOptions
) -> tuple[SolvedRound, tuple[str, ...]]:
    """Return the round and its notes; raise KubestowError if the decisions are invalid."""
    from ...comparison.given import score_given

    solved = score_given(snapshot, decisions, options)
    notes = solved.plan.notes
    if solved.outcome.admissible or (isinstance(decisions, Plan) and decisions.scheduler == "greedy"):
        return solved, notes
    if isinstance(decisions, Plan) or None not in solved.outcome.victims.values():
        raise KubestowError(notes[-1])
    _check_preemption_of_peers(solved, decisions.source, scenario)
    return solved, notes[:-1]


def _check_preemption_of_peers(solved: SolvedRound, source: str, scenario: Scenario) -> None:
    """Raise KubestowError unless the victims that lack a preemptor may give way to pods of their priority."""
    cluster = solved.cluster

    def job_of(i: int) -> tuple[bool, str]:
        group = group_of(cluster, i)
        return group is None, (group or cluster.pods[i]).key

    displaced = {
        job_of(victim)
        for key, victims in awaited_victims(solved).awaited_by_pod.items()
        for victim in map(cluster.pod_index.__getitem__, victims)
        if (pod := cluster.pods[cluster.pod_index[key]]).preempts
        and pod.priority >= cluster.pods[victim].priority
    }
    for victim in (victim for victim, preemptor in solved.outcome.victims.items() if preemptor is None):
        evicted = f"{source}: {cluster.pods[victim].key} is evicted"
        if job_of(victim) not in displaced:
            raise KubestowError(f"{evicted} but no preemptor is placed on its node")
        if not scenario.preempt_equal_priority:
            raise KubestowError(
                f"{evicted} for a pod of the same priority; scheduler.preemptEqualPriority: true allows that"
            )
