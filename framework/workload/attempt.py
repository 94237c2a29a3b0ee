"""Try a group in one placement (a candidate set of nodes), pod by pod and without backtracking.

`place_members` runs the cycles of the group's pods (its *members*), and `try_placement` judges the result.
The *variant* is the version of the group algorithm (`variants`).

Source: KEP-5732, "Pod-Level Filtering and Feasibility Check"; kube-scheduler schedule_one_podgroup.go
(podGroupSchedulingDefaultAlgorithm).
"""

from collections.abc import Iterator
from contextlib import ExitStack, contextmanager
from dataclasses import replace
from typing import TYPE_CHECKING

from ...models.errors import ExtensionError
from ..cycle.cycle import Cycle, fill_in_details, find_node
from ..cycle.runtime import framework_for
from ..definitions.status import Status
from .interfaces import PlacementState
from .placement import NOWHERE, Placement, PlacementAttempt, PodGroupInfo
from .variants import WorkloadCycleVariant

if TYPE_CHECKING:
    from ..cycle.pdb_tracker import PdbTracker
    from ..state.state import State
    from .victim_ranking import VictimRanking


def place_members(
    variant: WorkloadCycleVariant,
    state: State,
    info: PodGroupInfo,
    placement: Placement,
    pdb_tracker: PdbTracker,
    *,
    post_filter: bool = True,
    ranking: VictimRanking | None = None,
) -> Iterator[Cycle]:
    """Try the members one after another, and assume those that find a node in the placement.

    Each cycle is yielded before it is applied, so that its reasons can still be read from the state. The loop
    may end early (`tries_all_members`). `post_filter` says whether the variant's PostFilter runs. With a
    `ranking`, scores decide only among the feasible nodes that have the cheapest victims.
    """
    cluster, pdb_tracker = variant.cluster, pdb_tracker.trial()
    scheduled = len(info.scheduled)
    # An equivalent pod fails in the same way as long as the state and its nominations are unchanged.
    failures: dict[tuple[int, int, int], Cycle] = {}
    costs = ranking.costs(state) if ranking else None
    for n_tried, i in enumerate(info.pods):
        if not variant.tries_all_members and scheduled + len(info.pods) - n_tried < variant.needed(info):
            return
        key = cluster.pods[i].cls, state.version, state.nominations_version
        if key in failures and i not in state.nominated:
            yield replace(failures[key], pod=i)
            continue
        framework = framework_for(cluster, i)
        cycle = find_node(framework, state, i, placement.nodes)
        if costs and cycle.node >= 0 and cycle.node != state.nominated.get(i):
            feasible = framework.filter_all(state, i, nominated=True, within=placement.nodes).feasible
            cycle = find_node(framework, state, i, costs.cheapest(feasible[placement.nodes[feasible]]))
        if post_filter and cycle.node < 0 and not cycle.error:
            variant.post_filter(state, info, cycle, pdb_tracker)
        if placement.allocations and cycle.node >= 0 and scheduled == len(info.scheduled):
            # The first member binds the placement's devices; later ones share them.
            yield replace(cycle, allocations={**placement.allocations, **cycle.allocations})
        else:
            yield cycle
        if cycle.error:
            return
        if cycle.node >= 0:
            variant.assume(state, cycle)
            scheduled += 1
            if costs:
                costs.condemn(cycle.node)
        elif i not in state.nominated:
            failures[key] = cycle


def try_placement(
    variant: WorkloadCycleVariant,
    state: State,
    info: PodGroupInfo,
    placement: Placement,
    pdb_tracker: PdbTracker,
    *,
    post_filter: bool = True,
    ranking: VictimRanking | None = None,
) -> PlacementAttempt:
    """Try a group in a placement. Its members are taken back, but lost nominations are not restored."""
    with assume_on_plugins(variant, state, info, placement) as rejection:
        if rejection:
            return PlacementAttempt(info, placement, (), rejection)
        cycles = tuple(
            place_members(
                variant, state, info, placement, pdb_tracker, post_filter=post_filter, ranking=ranking
            )
        )
        placed = [cycle.pod for cycle in cycles if cycle.node >= 0]
        for i in reversed(placed):
            state.take_back(i)
    if cycles and cycles[-1].error:
        text = f"failed to schedule other pod from a pod group: {cycles[-1].error}"
        return PlacementAttempt(info, placement, cycles, text, error=True)
    reason = variant.why_infeasible(info, len(info.scheduled) + len(placed), len(info.pods) - len(cycles))
    return PlacementAttempt(info, placement, cycles, reason)


def replay_members(
    variant: WorkloadCycleVariant, trial: State, attempt: PlacementAttempt, pdb_tracker: PdbTracker
) -> Iterator[tuple[Cycle, str]]:
    """Repeat a PodGroup's attempt in `trial`; yield each member's cycle, with all details, and its message.

    A pod's reasons can only be read from the state at its turn, hence the repetition.
    """
    if attempt.placement is NOWHERE:
        return
    messages: dict[object, str] = {}  # members with the same rejection share their filter result
    with assume_on_plugins(variant, trial, attempt.info, attempt.placement) as rejection:
        cycles = place_members(variant, trial, attempt.info, attempt.placement, pdb_tracker)
        for cycle in () if rejection else cycles:
            fill_in_details(framework_for(variant.cluster, cycle.pod), trial, cycle)
            if cycle.result is None or cycle.result not in messages:
                messages[cycle.result] = cycle.message(variant.cluster.n_nodes)
            yield cycle, messages[cycle.result]


@contextmanager
def assume_on_plugins(
    variant: WorkloadCycleVariant, state: State, info: PodGroupInfo, placement: Placement
) -> Iterator[str]:
    """Assume a placement for a block, and always revert it. Yield why it is rejected, if it is."""

    def revert(plugin: PlacementState) -> None:
        if failure := _failure(plugin, plugin.revert_placement(state, info, placement)):
            raise ExtensionError(f"placement plugin {plugin.name}: revert_placement failed: {failure}")

    with ExitStack() as stack:
        rejection = ""
        for plugin in variant.states:
            if rejection := _failure(plugin, plugin.assume_placement(state, info, placement)):
                break
            stack.callback(revert, plugin)
        yield rejection


def _failure(plugin: PlacementState, status: object) -> str:
    """Return the message of a failed `assume_placement` or `revert_placement`; empty for success."""
    if status is None:
        return ""
    if not isinstance(status, Status):
        raise ExtensionError(
            f"placement plugin {plugin.name}: assume and revert must return a Status or None"
        )
    return "" if status.ok else status.message or f"{plugin.name} rejected the placement"
