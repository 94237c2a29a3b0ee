"""API functions that plan changes: suggest, what-if, drain, rebalance, provision and consolidate.

Planners are imported inside each function, to keep `import kubestow` fast. The decorator `collecting_errors`
gathers a note on each internal error that the search survives, and `with_search_keywords` adds the search
keywords to a function's signature.
"""

from __future__ import annotations

from collections.abc import Mapping
from pathlib import Path
from typing import TYPE_CHECKING, Any, Literal, Unpack

from ..models.conditions import gap_conditions
from ..models.errors import InputError, KubestowError
from ..models.inputs.changes import ChangeSet
from ..models.inputs.purchases import Catalogue
from ..models.inputs.step_costs import ADD_NODE, StepCosts
from ..models.other_systems import baseline_notes
from ..models.results.rebalance import GOALS
from ..runtime.memory import collection_paused
from ..runtime.timetable import Timetable
from ..solver.failures import collecting_errors
from .advice import Advice
from .arguments import require_integer, require_list, require_one_of, require_string
from .clusters import Cluster, Instance, cluster_from, planner_cluster
from .notes import (
    conditions_for_answer,
    conditions_for_moves,
    conditions_for_new_nodes,
    conditions_for_scenario,
    conditions_on,
    merged_conditions,
    with_notes_and_conditions,
)
from .observer import observer, progress_arguments
from .operations import operation
from .results import made_from
from .search import Search, search_options, with_search_keywords

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ..models.kubernetes.label_selectors import CompiledSelector
    from ..models.moves import MoveOptions
    from ..models.plan_model import VerdictCondition
    from ..models.results.consolidation import Consolidation
    from ..models.results.drain import Drain
    from ..models.results.provision import Provision
    from ..models.results.rebalance import MoveGoal, Rebalance
    from ..models.results.suggest import SuggestDocument
    from ..models.results.what_if import WhatIf
    from ..models.snapshot import Snapshot
    from ..planners.drain.fixes.attempt import Attempt
    from ..solver.options import ProgressCallback
    from .extension_blocks import ExtensionBlock


@operation
@collecting_errors()
@with_search_keywords
def suggest(
    instance: Instance,
    name: str | None = None,
    *,
    alternatives: int = 3,
    others_may_wait: bool = False,
    costs: str | Path | StepCosts | None = None,
    node_groups: Sequence[str | Path | Mapping[str, Any]] = (),
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
    **search: Unpack[Search],
) -> Advice[SuggestDocument]:
    """Find the best changes that let a pod or group run; `search` as in `solve`.

    Parameters
    ----------
    name : str, optional
        A pending pod or pod group; by default all that the best plan leaves unscheduled.
    alternatives : int
        The maximum number of suggestions.
    others_may_wait : bool
        Allow other pods to be evicted or left unscheduled.
    costs : str, Path or StepCosts, optional
        Costs and limits of steps, or a file of them.
    node_groups : sequence
        Files of node groups, or Node manifests, of which copies may be added.
    """
    from ..instances.inputs.step_costs import load_costs
    from ..instances.node_groups.node_pools import unapplied_pools
    from ..instances.node_groups.templates import load_templates
    from ..planners.suggest.question import suggest as find_suggestions
    from ..planners.suggest.suggest_options import SuggestOptions

    require_integer("alternatives", alternatives, 1)
    if name is not None:
        require_string("name", name)
    require_list("node_groups", node_groups)
    groups = [
        [dict(item)] if isinstance(item, Mapping) else load_templates(str(item)) for item in node_groups
    ]
    request = SuggestOptions(
        alternatives=alternatives,
        others_may_wait=others_may_wait,
        costs=load_costs(str(costs)) if isinstance(costs, str | Path) else costs or StepCosts(),
        node_groups=tuple(template for group in groups for template in group),
    )
    names = None if name is None else [name]
    options, cluster = search_options(search), planner_cluster(instance)
    answer = find_suggestions(
        cluster.snapshot, names, request, options, progress, **progress_arguments(progress)
    )
    notes = (*cluster.notes, *unapplied_pools(cluster.snapshot))
    conditions = conditions_for_answer(answer, cluster.snapshot)
    if request.costs.of(ADD_NODE) and any(each.answer != "placed" for each in answer.answers):
        conditions += tuple(conditions_for_new_nodes(cluster.snapshot))
    return Advice(with_notes_and_conditions(answer, notes, conditions))


@operation
@collecting_errors()
@with_search_keywords
def what_if(
    instance: Instance,
    *changes: str | Path | dict[str, Any] | ChangeSet,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
    **search: Unpack[Search],
) -> Advice[WhatIf]:
    """Return the round before and after changes (docs/what-if.md); `search` as in `solve`.

    Parameters
    ----------
    *changes : str, Path or dict
        One scenario each: a file of changes, or its contents.
    """
    from ..instances.node_groups.node_pools import unapplied_pools
    from ..instances.what_if.apply import apply_changes
    from ..instances.what_if.file import load_changes, read_changes
    from ..planners.what_if.answer import what_if as solve_all

    def read(item: object) -> ChangeSet:
        if isinstance(item, ChangeSet):
            return item
        if not isinstance(item, dict | str | Path):
            raise KubestowError(f"{item!r} is not a scenario; pass a map of changes or a file")
        return read_changes("changes", item) if isinstance(item, dict) else load_changes(item)

    def begin(name: str) -> None:
        observer(progress).announce(f"the round after {name}" if name else "the round before changes")

    options, cluster = search_options(search), cluster_from(instance)
    scenarios = [apply_changes(cluster.snapshot, read(item)) for item in changes]
    answer = solve_all(
        cluster.snapshot, scenarios, options, progress, begin=begin, **progress_arguments(progress)
    )
    conditions = [item for each in scenarios for item in conditions_for_scenario(cluster.snapshot, each)]
    if any(scenario.lost_nodes for scenario in scenarios):
        conditions += gap_conditions(cluster.snapshot, "future-pods")
    return Advice(
        with_notes_and_conditions(
            answer,
            (*cluster.notes, *unapplied_pools(cluster.snapshot), *baseline_notes(cluster.snapshot)),
            conditions,
        ),
        tuple(scenario.snapshot for scenario in scenarios),
    )


@operation
@collecting_errors()
@with_search_keywords
def drain(
    instance: Instance,
    nodes: Sequence[str] | None = None,
    *,
    selector: str | CompiledSelector | None = None,
    rolling: int | None = None,
    leave_unmovable: bool = False,
    moves: MoveOptions | None = None,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
    **search: Unpack[Search],
) -> Advice[Drain]:
    """Find a safe drain order, or prove that none exists (docs/drain.md).

    Parameters
    ----------
    nodes : sequence of str, optional
        Without `nodes` and `selector` all nodes are drained.
    selector : str, optional
        Also drain the nodes with these labels, such as `pool=old`.
    rolling : int, optional
        Drain this many nodes at a time and uncordon them afterwards. By default all stay cordoned.
        A node that is cordoned already is then skipped, unless it is in `nodes`.
    leave_unmovable : bool
        Whether pods that may not move stay; without it they make a drain impossible.
    moves : MoveOptions, optional
        Overrides of which pods are movable.
    """
    from ..comparison.new_pods import with_new_pods_running
    from ..models.moves import MoveOptions
    from ..models.selector_text import parse_selector
    from ..planners.apply.execution import execution_in_time
    from ..planners.drain.drain import plan_drain
    from ..planners.moves.node_selection import chosen_nodes, cordoned_by_others
    from ..planners.moves.task import DrainOptions

    if nodes is not None:
        require_list("nodes", nodes)
        nodes = tuple(nodes)
        if not nodes:
            raise KubestowError("nodes: must name at least one node, or be None for all")
        for each in nodes:
            require_string("nodes", each)
    if rolling is not None:
        require_integer("rolling", rolling, 1)
    try:
        labels = parse_selector(selector) if isinstance(selector, str) else selector
    except ValueError as error:
        raise KubestowError(f"selector: {error}") from None
    all_nodes = nodes is None and labels is None
    options, cluster = search_options(search), planner_cluster(instance)
    selected = chosen_nodes(cluster.snapshot, dict.fromkeys(nodes or ()), labels, every=all_nodes)
    request = DrainOptions(
        rolling=rolling,
        leave_unmovable=leave_unmovable,
        moves=moves or MoveOptions(),
        foreign_cordons=cordoned_by_others(cluster.snapshot, selected, nodes or ()),
    )
    if request.skipped == selected:
        message = (
            "is true for every selected node; name the nodes to drain and uncordon, or drain without rolling"
        )
        raise InputError(cluster.snapshot.name, f"Node {selected[0]}", "spec.unschedulable", message)
    snapshot = with_new_pods_running(cluster.snapshot)
    timetable = Timetable(options.time_limit)
    answer = plan_drain(
        snapshot,
        selected,
        request,
        options,
        progress,
        execution_of=execution_in_time,
        timetable=timetable,
        **progress_arguments(progress),
    )
    if answer.verdict != "possible" and not answer.stats.interrupted:
        from ..planners.drain.fixes.search import with_drain_fixes

        watch = observer(progress).watch
        answer = with_drain_fixes(answer, snapshot, request, options, timetable, watch, _conditions_after_fix)
    return _advice_on_running_pods(_with_move_options(answer, moves), cluster, timetable, snapshot)


@operation
@collecting_errors()
@with_search_keywords
def rebalance(
    instance: Instance,
    goal: MoveGoal,
    *,
    max_moves: int | None = None,
    least: Literal["memory"] | None = None,
    frontier: bool = False,
    price: str = "",
    moves: MoveOptions | None = None,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
    **search: Unpack[Search],
) -> Advice[Rebalance]:
    """Optimise a goal with the fewest moves of running pods; `search` as in `solve`.

    Parameters
    ----------
    goal : str
        admit, free-nodes, cheapest, spread, pack or skew.
    max_moves : int, optional
    least : str, optional
        `memory` breaks ties between plans by the memory of the pods that move.
    frontier : bool
        Also compute the best gain for each number of moves.
    price : str
        The node label or annotation with the price; required for `cheapest`.
    moves : MoveOptions, optional
        Overrides of which pods are movable.
    """
    from ..comparison.new_pods import with_new_pods_running
    from ..models.moves import MoveOptions
    from ..planners.apply.execution import execution_in_time
    from ..planners.rebalance.api import rebalance as search_moves
    from ..planners.rebalance.round import MoveRequest

    require_one_of("goal", goal, GOALS)
    if max_moves is not None:
        require_integer("max_moves", max_moves, 0)
    require_string("price", price)
    if least is not None:
        require_one_of("least", least, ("memory",))
    request = MoveRequest(
        goal=goal, max_moves=max_moves, memory=bool(least), price=price, options=moves or MoveOptions()
    )
    options, cluster = search_options(search), planner_cluster(instance)
    snapshot = cluster.snapshot if goal == "admit" else with_new_pods_running(cluster.snapshot)
    timetable = Timetable(options.time_limit)
    answer = search_moves(
        snapshot,
        request,
        options,
        progress,
        frontier=frontier,
        execution_of=execution_in_time,
        timetable=timetable,
        **progress_arguments(progress),
    )
    answer = _with_move_options(answer, moves)
    if goal != "admit":
        return _advice_on_running_pods(answer, cluster, timetable, snapshot)
    answer = with_notes_and_conditions(answer, (), conditions_on(snapshot))  # also on pods that stay pending
    return _applicable_advice(answer, cluster, timetable, cluster.notes)


@operation
@collecting_errors()
@with_search_keywords
def provision(
    instance: Instance,
    node_groups: Sequence[str] | Catalogue = (),
    *,
    max_price: float | str | None = None,
    group_label: str = "",
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
    **search: Unpack[Search],
) -> Advice[Provision]:
    """Find the cheapest new nodes for the pending pods; `search` as in `solve`.

    Parameters
    ----------
    node_groups : sequence of str
        Files of node groups, or names of bundled ones; by default, more nodes like the cluster's.
    max_price : float, optional
        Place the most important pods within this price.
    group_label : str
        The label with the name of a node's group; the templates' labels by default.
    """
    from ..instances.node_groups.pool_rules import PoolRules
    from ..instances.what_if.apply import apply_changes
    from ..models.inputs.purchases import MAX_TOTAL_PRICE, in_millionths
    from ..planners.provision.answer import provision as plan_purchase

    catalogue = _catalogue(node_groups)
    begin = observer(progress).begin
    require_string("group_label", group_label)
    try:
        limit = None if max_price is None else in_millionths(max_price, MAX_TOTAL_PRICE)
    except ValueError as error:
        raise KubestowError(f"max_price: {error}") from None
    options, cluster = search_options(search), planner_cluster(instance)
    catalogue, snapshot, notes = _offers(catalogue, cluster.snapshot)
    pool_rules = PoolRules(catalogue, snapshot, only_copies=not node_groups)
    answer = plan_purchase(
        pool_rules.with_offered_domains(),
        catalogue,
        apply_changes,
        limit,
        options,
        progress,
        begin=begin,
        group_label=group_label,
        **progress_arguments(progress),
    )
    conditions = (
        *gap_conditions(snapshot, "nodes", "pods", "objects"),
        *pool_rules.conditions(answer.purchase.bought),
        *conditions_for_new_nodes(snapshot, answer.purchase.nodes),
    )
    return Advice(
        with_notes_and_conditions(answer, (*cluster.notes, *notes, *pool_rules.notes()), conditions)
    )


@operation
@collecting_errors()
@with_search_keywords
def consolidate(
    instance: Instance,
    node_groups: Sequence[str] | Catalogue = (),
    *,
    group_label: str = "",
    moves: MoveOptions | None = None,
    progress: ProgressCallback | None = None,
    extensions: Sequence[ExtensionBlock] = (),
    **search: Unpack[Search],
) -> Advice[Consolidation]:
    """Minimise the cluster's price by adding and removing nodes (docs/provision.md).

    Parameters
    ----------
    node_groups : sequence of str
        As in `provision`.
    group_label : str
        The label with the name of a node's group; the templates' labels by default.
    moves : MoveOptions, optional
        Overrides of which pods are movable.
    **search
        As in `solve`.
    """
    from ..instances.node_groups.pool_rules import PoolRules
    from ..instances.what_if.apply import apply_changes
    from ..planners.consolidate.answer import consolidate as plan_consolidation

    catalogue = _catalogue(node_groups)
    begin = observer(progress).begin
    require_string("group_label", group_label)
    options, cluster = search_options(search), planner_cluster(instance)
    catalogue, snapshot, notes = _offers(catalogue, cluster.snapshot, moving=True)
    pool_rules = PoolRules(catalogue, snapshot, only_copies=not node_groups)
    timetable = Timetable(options.time_limit)
    answer = plan_consolidation(
        pool_rules.with_offered_domains(),
        catalogue,
        apply_changes,
        moves,
        group_label,
        options,
        begin=begin,
        applied_to=cluster.snapshot,
        timetable=timetable,
        **progress_arguments(progress),
    )
    conditions = (
        *pool_rules.conditions(answer.optimal.bought, answer.optimal.moves),
        *conditions_for_new_nodes(snapshot, sum(each.count for each in answer.optimal.bought)),
    )
    answer = with_notes_and_conditions(_with_move_options(answer, moves), (), conditions)
    return _applicable_advice(answer, cluster, timetable, (*cluster.notes, *notes, *pool_rules.notes()))


def _conditions_after_fix(attempt: Attempt) -> tuple[VerdictCondition, ...]:
    """Return the conditions that `drain` would list after a fix, and those of the fix's new nodes."""
    from ..comparison.new_pods import pending_pod_conditions

    answer, snapshot = attempt.answer, attempt.snapshot
    return merged_conditions(
        (
            *conditions_for_moves(answer, snapshot),
            *pending_pod_conditions(snapshot),
            *answer.conditions,
            *(conditions_for_new_nodes(snapshot) if attempt.new_nodes else ()),
        )
    )


def _with_move_options[MoveAnswer: ("Drain", "Rebalance", "Consolidation")](
    answer: MoveAnswer, moves: MoveOptions | None
) -> MoveAnswer:
    """Record which pods could move, for `kubestow check`."""
    from ..models.moves import MoveOptions, RecordedMoveOptions

    return answer.model_copy(update={"move_options": RecordedMoveOptions.of(moves or MoveOptions())})


def _advice_on_running_pods[MoveAnswer: ("Drain", "Rebalance", "Consolidation")](
    answer: MoveAnswer, cluster: Cluster, timetable: Timetable, snapshot: Snapshot
) -> Advice[MoveAnswer]:
    """Finish an answer that places no pending pod. In `snapshot`, the cluster's expanded pods run."""
    from ..comparison.new_pods import pending_pod_conditions, pending_pod_notes
    from ..models.moves import NEW_PODS_RUN
    from ..models.results.drain import Drain
    from ..planners.moves.move_answers import emptied_nodes

    if snapshot is not cluster.snapshot:
        answer = answer.model_copy(update={"assumptions": (NEW_PODS_RUN, *answer.assumptions)})
    takes_nodes = answer.verdict == "possible" if isinstance(answer, Drain) else emptied_nodes(answer)
    if takes_nodes or snapshot.expanded:
        answer = with_notes_and_conditions(answer, (), pending_pod_conditions(snapshot))
    return _applicable_advice(
        answer, cluster, timetable, (*cluster.notes, *pending_pod_notes(snapshot)), snapshot
    )


@collection_paused()
def _applicable_advice[MoveAnswer: ("Drain", "Rebalance", "Consolidation")](
    answer: MoveAnswer,
    cluster: Cluster,
    timetable: Timetable,
    notes: Sequence[str],
    snapshot: Snapshot | None = None,
) -> Advice[MoveAnswer]:
    """Add to an answer its notes, its conditions, and why `kubestow apply-plan` would refuse it."""
    from ..planners.apply.execution import with_refusal

    snapshot = snapshot or cluster.snapshot
    answer = with_refusal(with_notes_and_conditions(answer, (), conditions_for_moves(answer, snapshot)))
    answer = answer.model_copy(update=timetable.remarks())  # with the time of the steps above
    return made_from(Advice(with_notes_and_conditions(answer, notes)), cluster)


def _offers(
    catalogue: Catalogue | None, snapshot: Snapshot, *, moving: bool = False
) -> tuple[Catalogue, Snapshot, list[str]]:
    """Return the nodes that can be bought, the snapshot adjusted for planning with them, and notes.

    `moving` is set if running pods may move to the new nodes, as in a consolidation.
    """
    from ..framework.definitions.plugin_reads import has_unlisted_filter
    from ..instances.node_groups.existing import existing_shapes
    from ..instances.node_groups.node_pools import with_node_pools, with_pools_of
    from ..instances.node_groups.windows import linux_by_default

    all_offers = catalogue or existing_shapes(snapshot, exact=has_unlisted_filter())
    # Karpenter NodePools, from the cluster or from the catalogue, restrict what can be bought.
    allowed_offers, pool_notes = with_node_pools(all_offers, snapshot)
    snapshot_with_catalogue_pools = with_pools_of(all_offers, snapshot)
    offers, adjusted_snapshot, os_notes = linux_by_default(
        allowed_offers, snapshot_with_catalogue_pools, moving=moving
    )
    return offers, adjusted_snapshot, [*pool_notes, *os_notes]


def _catalogue(node_groups: Sequence[str] | Catalogue) -> Catalogue | None:
    from ..instances.node_groups.file import load_catalogue

    if isinstance(node_groups, Catalogue):
        return node_groups
    require_list("node_groups", node_groups)
    return load_catalogue(node_groups) if node_groups else None
