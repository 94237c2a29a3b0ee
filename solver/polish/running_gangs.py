"""Among plans of equal tiers, choose one that takes fewer running gangs below their `minCount`.

CP-SAT solves the nodes of the broken gangs' victims again, together with as many other nodes as a small
model allows. No tier may get worse.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Final

import numpy as np

from ...encoders.terms import Goal, Terms
from ...outcomes.measures.running_gangs import broken_gangs, running_gangs
from .subround import Subround
from .tie_break import MAX_VARIABLES, break_tie

if TYPE_CHECKING:
    from ...encoders.problem import Problem
    from ...runtime.deadline import Deadline
    from ..model.round_model import RoundModel
    from ..options import SolveOptions
    from .candidate import EditablePlan

_BROKEN: Final = "brokenGangs"


def spare_running_gangs(
    plan: EditablePlan, problem: Problem, options: SolveOptions, deadline: Deadline
) -> None:
    """Replace a plan by one that breaks fewer gangs, if one is found for a single gang or for all of them."""
    tried: set[int] = set()
    while not deadline.expired:
        outcome = plan.outcome
        broken = [
            g for g, _ in broken_gangs(plan.cluster, outcome.placed, outcome.victims) if g.index not in tried
        ]
        if not broken:
            return
        victims = [i for i in broken[0].running if i in outcome.victims]
        nodes, is_whole = _nodes_around(plan, problem, {plan.cluster.pods[i].initial_node for i in victims})
        tried.update(group.index for group in (broken if is_whole else broken[:1]))
        subround = Subround.around(problem, outcome, nodes, problem.classes if is_whole else ())
        break_tie(
            plan, subround, partial(_broken_goal, plan, subround), plan.n_broken_gangs, options, deadline
        )


def _nodes_around(plan: EditablePlan, problem: Problem, nodes: set[int]) -> tuple[set[int], bool]:
    """Add nodes to which the new pods of some nodes could go instead; also return whether these are all."""
    n_nodes = plan.cluster.n_nodes
    if len(problem.victims) + sum(int(cls.mask.sum()) for cls in problem.classes) <= MAX_VARIABLES:
        return set(range(n_nodes)), True
    placed = plan.outcome.placed
    n_new = np.bincount(list(placed.values()), minlength=n_nodes)
    n_classes = np.zeros(n_nodes, dtype=np.int64)
    for cls in problem.classes_among(pod for pod, node in placed.items() if node in nodes):
        n_classes += cls.mask
    n_pods, n_victims = int(n_new[list(nodes)].sum()), 0
    # Nodes that suit the most of these pods come first, and of those the ones that the plan changes least.
    for node in np.lexsort((n_new, -n_classes))[: np.count_nonzero(n_classes)].tolist():
        n_pods, n_victims = n_pods + int(n_new[node]), n_victims + len(problem.victims_on.get(node, ()))
        if n_victims + n_pods * len(nodes) > MAX_VARIABLES:
            break
        nodes.add(node)
    return nodes, False


def _broken_goal(plan: EditablePlan, subround: Subround, model: RoundModel) -> Goal:
    """Return the number of gangs that end below their quorum, of those that the subround can change."""
    ctx, problem = model.context, subround.problem
    fixed_victims = plan.outcome.victims.keys() - subround.start.victims.keys()
    fixed_pods = plan.outcome.placed.keys() - subround.start.placed.keys()
    broken = Terms()
    for group, members in running_gangs(plan.cluster).values():
        if victims := problem.victims_among(members):
            spare = (
                len(set(members) - fixed_victims) + len(fixed_pods.intersection(group.pending)) - group.quorum
            )
            lost = ctx.evicted(victims).extend(ctx.placed(problem.classes_among(group.pending)), -1)
            is_broken = ctx.model.new_bool_var(f"broken[{group.key}]")
            ctx.at_most(lost.add(is_broken, 1, -len(members)), spare)
            broken.add(is_broken, 1)
    return Goal(_BROKEN, "min", broken, 0, broken.high)
