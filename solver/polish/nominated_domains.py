"""Among plans of equal tiers, keep a pod group in the topology domain to which it is nominated.

Its victims there may have left already, and kube-scheduler reserves those nodes for it.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

import numpy as np

from ...encoders.terms import Goal, Terms
from ...framework.rules.groups import groups
from ...framework.state.moves import Bind
from ...outcomes.measures.group_preferences import domain_nodes
from .subround import Subround
from .tie_break import MAX_VARIABLES, break_tie

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...encoders.problem import Problem
    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...outcomes.outcome import Outcome
    from ...runtime.deadline import Deadline
    from ..model.round_model import RoundModel
    from ..options import SolveOptions
    from .candidate import EditablePlan

_INSIDE: Final = "inNominatedDomain"


def keep_nominated_domains(
    plan: EditablePlan, problem: Problem, options: SolveOptions, deadline: Deadline
) -> None:
    """Move each nominated group to its nodes, or else solve its domain and its planned nodes again."""
    cluster = plan.cluster
    nominated = {
        i: cluster.node_index[name]
        for group in groups(cluster)
        for i in (group.pending if group.topology_keys else ())
        if (name := cluster.pods[i].pod.status.nominated_node_name) in cluster.node_index
    }
    if not nominated:
        return
    domains = _domains(cluster, nominated)
    cost_of = partial(_n_elsewhere, domains)
    for group in groups(cluster):
        own = {i: domains[i] for i in group.pending if i in domains}
        if not _n_elsewhere(own, plan.outcome) or deadline.expired:
            continue
        outcome = plan.outcome
        if own.keys() <= outcome.placed.keys() & nominated.keys():
            moves = [
                Bind(move.pod, nominated[move.pod]) if isinstance(move, Bind) and move.pod in own else move
                for move in outcome.moves
            ]
            if plan.try_replace(moves, outcome.allocations):
                continue
        nodes = {
            *np.flatnonzero(own[min(own)]).tolist(),
            *(outcome.placed[i] for i in own if i in outcome.placed),
        }
        subround = Subround.around(problem, outcome, nodes, problem.classes_among(own))
        if len(subround.problem.classes) * len(nodes) + len(subround.problem.victims) <= MAX_VARIABLES:
            break_tie(plan, subround, partial(_goal, domains), cost_of, options, deadline)


def _domains(cluster: Cluster, nominated: Mapping[int, int]) -> dict[int, Bools]:
    """Return the nodes of its group's nominated domain, for each pending member of such a group."""
    domains: dict[int, Bools] = {}
    for group in groups(cluster):
        if nodes := [nominated[i] for i in group.pending if i in nominated]:
            domains |= dict.fromkeys(group.pending, domain_nodes(cluster, group, nodes[0]))
    return domains


def _n_elsewhere(domains: Mapping[int, Bools], outcome: Outcome) -> int:
    return sum(i not in outcome.placed or not nodes[outcome.placed[i]] for i, nodes in domains.items())


def _goal(domains: Mapping[int, Bools], model: RoundModel) -> Goal:
    ctx, inside = model.context, Terms()
    for cls in ctx.problem.classes:
        if cls.pod in domains:
            inside.extend(ctx.placed([cls], np.flatnonzero(domains[cls.pod]).tolist()))
    return Goal(_INSIDE, "max", inside, 0, inside.high)
