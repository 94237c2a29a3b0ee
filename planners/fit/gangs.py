"""Speed up `fit` for gangs, by first counting their members as *ungrouped* pods, without their pod group.

If no pod is evicted and a gang may span all nodes, no filter depends on gang membership: a gang's m members
are equivalent to m ungrouped pods. So if at most p ungrouped pods fit, at most p // m gangs do. Conversely, a
plan with p ungrouped pods yields one with p // m gangs, provided that it passes the replay.

Ungrouped pods form one class of the model, whereas each gang forms its own, so the search is faster. See
docs/provision.md.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from typing import TYPE_CHECKING

from ...framework.build import build_cluster
from ...framework.state.moves import Bind, Leave
from ...models import tiers
from ...models.lifecycle.owners import with_spec
from ...outcomes.outcome import Outcome
from ...outcomes.replay import inadmissible, replay_moves
from ...solver.api import solve_round

if TYPE_CHECKING:
    from ...framework.state.moves import Move
    from ...models.inputs.template import RoundWithCopies, Template
    from ...models.plan import Plan
    from ...models.snapshot import Snapshot
    from ...outcomes.outcome import SolvedRound
    from ...runtime.progress import ProgressListener
    from ...solver.options import ProgressCallback, SolveOptions


@dataclass(frozen=True)
class UngroupedResult:
    """The round with ungrouped pods in place of gangs, as far as it was solved.

    Attributes
    ----------
    plan : Plan
    gang_outcome : Outcome or None
        The plan with gangs that was derived from it.
    """

    plan: Plan
    gang_outcome: Outcome | None

    def max_gangs(self, plan: Plan, template: Template) -> int | None:
        """Return an upper bound on the gangs, given `plan`, the plan with gangs; None if unknown.

        The bound carries over only if each higher tier is proven here, and has the same value in `plan`.
        """
        name = tiers.scheduled(template.level)
        for ungrouped_tier, gang_tier in zip(self.plan.tiers, plan.tiers, strict=False):
            if ungrouped_tier.name == name:
                return None if ungrouped_tier.bound is None else ungrouped_tier.bound // template.size
            if not ungrouped_tier.proven or ungrouped_tier.value != gang_tier.value:
                break
        return None


def can_ungroup(template: Template, search: SolveOptions) -> bool:
    """Whether the members of a gang can be counted without it: only `minCount` ties them together."""
    group, spec = template.group, template.pod.spec
    return (
        group is not None
        and search.limits.evictions == 0
        and not group.spec.scheduling_constraints.topology
        and group.spec.parent_composite_pod_group_name is None
        and not (group.spec.resource_claims or spec.resource_claims or spec.volumes)
    )


def solve_ungrouped(
    snapshot: Snapshot,
    template: Template,
    gang_round: RoundWithCopies,
    search: SolveOptions,
    progress: ProgressCallback | None,
    listener: ProgressListener,
) -> UngroupedResult:
    """Solve `gang_round` with ungrouped pods in place of the copies' members."""
    ungrouped = replace(template, pod=with_spec(template.pod, scheduling_group=None), group=None)
    ungrouped_round = ungrouped.add_copies(snapshot, len(gang_round.copies) * template.size)
    solved = solve_round(ungrouped_round.snapshot, search, progress, watch=listener)
    return UngroupedResult(solved.plan, _with_gangs(solved, ungrouped_round, template, gang_round, search))


def _with_gangs(
    solved: SolvedRound,
    ungrouped_round: RoundWithCopies,
    template: Template,
    gang_round: RoundWithCopies,
    search: SolveOptions,
) -> Outcome | None:
    """Form whole gangs from the copies placed first; None if the result is not a valid plan."""
    cluster = build_cluster(replace(gang_round.snapshot, limits=search.limits))
    members = iter([key for copy in gang_round.copies for key in copy])
    pods = solved.cluster.pods
    placed = sum(pods[i].key in ungrouped_round.copy_of for i in solved.outcome.placed)
    remaining = placed - placed % template.size
    moves: list[Move] = []
    for move in solved.outcome.moves:
        if isinstance(move, Bind):
            key = pods[move.pod].key
            if key in ungrouped_round.copy_of:
                if not remaining:
                    continue
                remaining -= 1
                key = next(members)
            moves.append(Bind(cluster.pod_index[key], move.node))
        else:
            # It concerns a pod of the input. Those precede the copies, so both rounds number them alike.
            moves.append(move)
    # The allocations are by claim, and the copies have none (`can_ungroup`), so they need no translation.
    nodes = {move.pod: move.node for move in moves if isinstance(move, Bind)}
    victims = dict.fromkeys(move.pod for move in moves if isinstance(move, Leave))
    outcome = Outcome(tuple(moves), placed=nodes, victims=victims, allocations=solved.outcome.allocations)
    error = replay_moves(cluster, moves, outcome.allocations).error or next(inadmissible(cluster, moves), "")
    return None if error else outcome
