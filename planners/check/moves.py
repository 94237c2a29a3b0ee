"""Check the result of a drain, rebalance or consolidation by replaying its steps.

`protection` checks which pods may move under the answer's options. The replay lets a pod move if any option
would allow it, unless the document lists it as staying.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...models.kubernetes.workload_kinds import KindTable
from ...models.lifecycle.daemons import is_daemon, is_mirror
from ...models.lifecycle.operator_budgets import stops_with_node
from ...models.moves import MoveOptions
from ...models.results.drain import Drain
from ...models.results.rebalance import Rebalance
from ...outcomes.replay import ReplayFailure
from ...runtime.progress import ignore_progress
from ..drain.drain_steps import check_drained, stages_of
from ..moves.move_answers import emptied_nodes, with_purchases
from ..moves.replay import changes_of
from ..moves.task import DrainOptions, task_of
from .answers import Finding
from .move_totals import ReplayedMoves, check_rebalance_totals, has_other_pods_or_nodes
from .planner_bounds import PlannerBounds
from .protection import broken_protections
from .purchases import check_consolidation_totals, pending_pods
from .recounted import other_fields

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Sequence

    from ...framework.state.moves import Change
    from ...models.moves import MoveStep
    from ...models.results.consolidation import Consolidation
    from ...models.snapshot import Snapshot

_EVERY_STEP: Final = "every step passes every filter and keeps every PDB"
_EMPTY: Final = "every node is cordoned and then empty"
_NEVER_MOVE: Final = "never-move"
_CHECKED: Final = ("instance", "optimal", "heuristic", "certificates", "premises")


def check_moves(snapshot: Snapshot, answer: Drain | Rebalance | Consolidation) -> list[Finding]:
    """Check a move answer against its input, or against a later snapshot of the cluster."""
    if stale := _why_outdated(snapshot, answer):
        return [Finding("the pods match the answer", False, stale)]
    if problem := next(broken_protections(snapshot, answer), ""):
        return [
            Finding("no protected pod or node is disrupted", False, f"{problem}; compute the answer again")
        ]
    if isinstance(answer, Drain):
        return check_drain(snapshot, answer)
    if problem := _why_not_emptied(snapshot, emptied_nodes(answer), answer.optimal.steps):
        return [Finding(_EMPTY, False, problem)]
    if isinstance(answer, Rebalance):
        return check_rebalance(snapshot, answer)
    return [*_consolidation_findings(snapshot, answer)]


def _consolidation_findings(snapshot: Snapshot, answer: Consolidation) -> Iterator[Finding]:
    try:
        replayed = ReplayedMoves(with_purchases(snapshot, answer), answer.optimal, admit=True)
    except ReplayFailure as error:
        yield Finding(_EVERY_STEP, False, str(error))
        return
    yield Finding(_EVERY_STEP, True, f"{len(answer.optimal.steps)} steps replayed")
    yield from replayed.check_summary()
    yield _check_staying((each.pod for each in answer.unmovable), (move.pod for move in answer.optimal.moves))
    bounds = PlannerBounds(snapshot, answer)
    yield from check_consolidation_totals(snapshot, answer, replayed, input_changed=bounds.input_changed)
    pending = pending_pods(snapshot, replayed.cluster, daemons=False)
    yield from bounds.check(pending)
    checked = {
        *_CHECKED,
        "status",
        "waiting",
        "changes",
        *(("price_now", "priced") if answer.premises else ()),
    }
    yield other_fields(answer, checked, "exposure", "group names", "the baseline's moves and offers")


def _why_outdated(snapshot: Snapshot, answer: Drain | Rebalance | Consolidation) -> str:
    """Return a message if the answer's pods have since been deleted or recreated, or an empty string."""
    uid_now = {pod.key: pod.metadata.uid for pod in snapshot.pods}
    recorded = answer.execution.pods if answer.execution else ()
    moved = {each.pod for each in recorded if each.replacement}
    deleted = moved - uid_now.keys()  # a missing pod that the answer does not move is ignored
    still_existing = [each for each in recorded if each.pod in uid_now]
    recreated = {each.pod for each in still_existing if each.uid and uid_now[each.pod] != each.uid}
    replaced = deleted | recreated
    if not replaced:
        return ""
    example = min(replaced)
    pod_change = f"{example} was recreated" if example in uid_now else f"{example} no longer exists"
    nodes = emptied_nodes(answer)
    if moved and moved <= replaced:
        staying = [each.pod for each in answer.staying] if isinstance(answer, Drain) else []
        nodes_are_empty = _why_not_emptied(snapshot, nodes, steps=(), staying=staying) == ""
        if nodes_are_empty:
            return f"{pod_change} and no pod is left to move: the plan appears to be applied already"
    if missing := set(nodes) - {node.name for node in snapshot.nodes}:
        return f"node {min(missing)} does not exist; compute the answer again"
    return f"{pod_change}; compute the answer again"


def _why_not_emptied(
    snapshot: Snapshot, nodes: Iterable[str], steps: Sequence[MoveStep], staying: Iterable[str] = ()
) -> str:
    """Return why the steps do not empty the nodes, or an empty string."""
    names = set(nodes)
    if missing := names - {node.name for node in snapshot.nodes}:
        return f"node {min(missing)} does not exist"
    accounted_for = {*staying, *(step.leave for step in steps)}
    kinds = KindTable(snapshot.custom_resources)
    for pod in snapshot.pods:
        remains = (
            pod.spec.node_name in names and pod.key not in accounted_for and not stops_with_node(kinds, pod)
        )
        if remains and not (pod.is_terminal or pod.is_terminating or is_daemon(pod) or is_mirror(pod)):
            return f"{pod.spec.node_name} is not emptied: {pod.key} stays on it"
    return ""


def check_drain(snapshot: Snapshot, document: Drain) -> list[Finding]:
    """Replay the steps of a drain, and compare its stages and counts with them."""
    return [*_drain_findings(snapshot, document)]


def _drain_findings(snapshot: Snapshot, document: Drain) -> Iterator[Finding]:
    checked = ("instance", "nodes", "rolling", "verdict", "steps", "stages", "moves", "waits")
    if document.verdict != "possible":
        yield Finding(
            f"the drain is {document.verdict}", None, "no steps to replay: relies on `kubestow drain`"
        )
        if document.steps or document.stages or document.moves or document.waits:
            yield Finding("only a possible drain has moves", False, "counted")
        yield other_fields(document, checked)
        return
    if problem := _why_not_emptied(
        snapshot, document.nodes, document.steps, (each.pod for each in document.staying)
    ):
        yield Finding(_EMPTY, False, problem)
        return
    reasons = {each.reason for each in document.staying}
    if document.move_options is None and _NEVER_MOVE in reasons:
        yield Finding(_EVERY_STEP, None, "--never-move is not in the document")
        return
    options = document.move_options.options() if document.move_options else _options_allowing(reasons)
    # A drain's task normally lets only the pods of the drained nodes move. The steps may also evict members
    # of the same gangs from other nodes, so pass every evicted pod as one of the `companions`.
    evicted = {step.mark for step in document.steps if step.mark}
    task = task_of(
        snapshot,
        document.nodes,
        DrainOptions(rolling=document.rolling, moves=options),
        ignore_progress,
        companions=evicted,
    )
    try:
        # `changes_of` may also return `Deallocate` steps, which are not a `Change`. A drain never has any;
        # if an edited document does, the replay checks them like its other steps.
        changes: list[Change] = [*changes_of(task.move_cluster, document.steps)]  # type: ignore[list-item]
        check_drained(task, changes, ignore_progress)
    except ReplayFailure as error:
        yield Finding(_EVERY_STEP, False, str(error))
        return
    yield Finding(_EVERY_STEP, True, f"{len(document.steps)} steps replayed")
    yield Finding(_EMPTY, True, "derived from the steps")
    stages = stages_of(task, changes)
    yield Finding("the stages match the steps", stages == document.stages, "compared with the steps")
    moves = [move for stage in stages for batch in stage.batches for move in batch.moves]
    counted = (len(moves), sum(move.waits for move in moves))
    yield Finding("moves and waits", counted == (document.moves, document.waits), "counted in the steps")
    yield _check_staying((each.pod for each in document.staying), (move.pod for move in moves))
    yield other_fields(document, checked)


def _options_allowing(reasons: Collection[str]) -> MoveOptions:
    """Return options under which all pods may move, except those that stay for the given reasons."""
    return MoveOptions(
        ignore_annotations={"safe-to-evict", "do-not-disrupt"}.isdisjoint(reasons),
        delete_emptydir_data="empty-dir" not in reasons,
        ignore_host_path="host-path" not in reasons,
    )


def check_rebalance(snapshot: Snapshot, document: Rebalance) -> list[Finding]:
    """Replay the steps of the best moves and those of the baseline, and recount their tiers."""
    findings: list[Finding] = []
    bounds = PlannerBounds(snapshot, document)
    for name, plan in (("the optimum", document.optimal), (document.rule, document.heuristic)):
        try:
            replayed = ReplayedMoves(snapshot, plan, admit=document.goal == "admit")
        except ReplayFailure as error:
            findings.append(Finding(f"{name}: {_EVERY_STEP}", False, str(error)))
            continue
        if plan is document.optimal:
            bounds.input_changed |= has_other_pods_or_nodes(document, replayed)
        of_plan = (
            Finding(_EVERY_STEP, True, f"{len(plan.steps)} steps replayed"),
            *replayed.check_summary(),
            *check_rebalance_totals(document, plan, replayed, input_changed=bounds.input_changed),
            _check_staying((each.pod for each in document.unmovable), (move.pod for move in plan.moves)),
        )
        findings += (each._replace(claim=f"{name}: {each.claim}") for each in of_plan)
        if plan is document.optimal:
            findings += bounds.check(replayed.cluster.pods[i] for i in replayed.pending)
    checked = {*_CHECKED, "goal", "max_moves", "already_empty"}
    return [*findings, other_fields(document, checked, "exposure", "the baseline's batches and waits")]


def _check_staying(staying: Iterable[str], moved: Iterable[str]) -> Finding:
    """Check that no pod reported as staying moves."""
    claim = "pods listed as staying do not move"
    conflicting = sorted({*staying} & {*moved})
    detail = f"{conflicting[0]} does both" if conflicting else "compared with the steps"
    return Finding(claim, not conflicting, detail)
