"""The sets of steps to try in a large round, screened against the final state of the best plan.

Changes of the pod's own rules are screened together: one round has a copy of the pod for each set.
"""

from __future__ import annotations

from dataclasses import replace
from itertools import combinations, islice
from typing import TYPE_CHECKING, Final

from ....framework.build import build_cluster
from ....framework.cycle.runtime import framework_for
from ....models.inputs import step_costs
from ....models.inputs.changes import LIKE, AddNodes
from ....models.lifecycle.owners import renamed_pod
from ....solver.plans.outcome import Outcome
from ....solver.plans.replay import follow
from ....solver.warm import start_from
from .change_sets import changed_fields
from .pod_steps import placeable_pods

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ....solver.plans.outcome import SolvedRound
    from .step import Menu, MenuInputs, Step

_MAX_COPIES: Final = 200
_MAX_STEPS: Final = 3
_EVICTING: Final = (step_costs.PRIORITY, step_costs.BUDGET)
_OF_GROUPS: Final = (step_costs.MIN_COUNT, step_costs.TOPOLOGY_WIDER, step_costs.TOPOLOGY_DROPPED)


def candidates(inputs: MenuInputs, menu: Menu, before: SolvedRound) -> list[tuple[Step, ...]]:
    """Return small sets of the pod's own steps, and single other steps, cheapest first."""
    if not (pods := placeable_pods(inputs)):
        return []
    cluster = before.cluster
    allowed = framework_for(cluster, pods[0]).static_mask(pods[0])
    useless = {
        LIKE + node.name
        for n, node in enumerate(cluster.nodes)
        if not (allowed[n] or node.spec.unschedulable)
    }
    own_steps = [step for step in menu.steps if step.own and step.kind not in _OF_GROUPS]
    others = [
        (step,)
        for step in menu.steps
        if step not in own_steps
        and step.kind not in _EVICTING
        and not (isinstance(step.change, AddNodes) and step.change.source in useless)
    ]
    sets = (steps for size in range(1, _MAX_STEPS + 1) for steps in combinations(own_steps, size))
    distinct = (steps for steps in sets if len({step.series for step in steps}) == len(steps))
    fitting = _fitting(inputs, pods[0], list(islice(distinct, _MAX_COPIES)), before)
    return sorted([*fitting, *others], key=lambda steps: (sum(step.cost for step in steps), len(steps)))


def _fitting(
    inputs: MenuInputs, i: int, sets: Sequence[tuple[Step, ...]], before: SolvedRound
) -> Iterator[tuple[Step, ...]]:
    """Yield the sets with which pod i passes the filters after the best plan."""
    snapshot, pod = inputs.snapshot, before.cluster.pods[i].pod
    alone = replace(snapshot, pods=(pod,))
    copies = [
        renamed_pod(changed_fields(alone, steps).pods[0], f"{pod.name}~{k}") for k, steps in enumerate(sets)
    ]
    cluster = build_cluster(replace(snapshot, pods=(*snapshot.pods, *copies)), like=before.cluster)
    plan = start_from(before, cluster) or Outcome()
    state = follow(cluster, plan.moves, plan.allocations).end
    for steps, copy in zip(sets, copies, strict=True):
        j = cluster.pod_index[copy.key]
        if len(framework_for(cluster, j).bindable(state, j)):
            yield steps
