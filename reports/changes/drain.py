"""The terminal report of `kubestow drain`.

The *baseline* is what happens if the nodes are drained one by one in name order, without a plan. A *stage* is
a set of nodes that are drained together, and a *batch* is a set of pods that are evicted together.

An *obstacle* is a reason why no drain order exists. A PodDisruptionBudget (PDB) is *closed* if it allows no
disruption; an operator that manages it may *open* it during the drain.
"""

from collections import Counter, defaultdict
from collections.abc import Iterator, Sequence
from typing import Final

from rich.console import Group, RenderableType
from rich.text import Text

from ...framework.index.shortfalls import format_rounded_amount
from ...models.fix_ranking import BUDGET_SELECTOR, REPLICAS
from ...models.lifecycle.node_states import DOWN_REMEDY
from ...models.pending import PendingCause
from ...models.results.drain import Drain, DrainBaseline, Obstacle
from ..diagnosis.advice import CHECK, command_lines, drain_fix_lines
from ..diagnosis.details import detail_lines
from ..rounds.exposure import exposure_warnings
from ..terminal.assumptions import assumptions_section
from ..terminal.entries import Entry, Indented, entry_lines
from ..terminal.output import section
from ..terminal.section import RowGroup
from ..terminal.text import LongText, count, listed
from ..terminal.workloads import PodNames, workload_of
from .execution import execution_lines

_MAX_DETAILED: Final = 3


def drain_report(answer: Drain) -> RenderableType:
    """Return the verdicts of kubestow and of a drain in name order, then the obstacles, stages and moves."""
    verdict, baseline = drain_verdicts(answer)
    concurrency = "all at once" if answer.rolling is None else f"at most {answer.rolling} at a time"
    return Group(
        Text.assemble(
            (answer.instance, "bold"), f": drain of {count(len(answer.nodes), 'node')}, {concurrency}"
        ),
        Text(f"  kubestow:   {verdict}", style="bold"),
        Text(f"  name order: {baseline}"),
        *_down_nodes(answer),
        *_uncordoned(answer),
        *exposure_warnings(answer.exposure, answer.omitted_steps),
        *_obstacles(answer),
        *_stages(answer),
        *_moves(answer),
        *_baseline_failures(answer.in_name_order),
        *_unmoved_pods(answer),
        *assumptions_section(answer.assumptions),
        *execution_lines(answer),
    )


def drain_verdicts(answer: Drain) -> tuple[str, str]:
    """Return the verdicts of kubestow and of a drain in name order."""
    return _verdict(answer), _baseline_summary(answer.in_name_order, len(answer.nodes))


def _down_nodes(answer: Drain) -> Iterator[RenderableType]:
    for state in dict.fromkeys(answer.down.values()):
        nodes = [name for name, each in answer.down.items() if each == state]
        subject = f"node {nodes[0]}" if len(nodes) == 1 else f"each of the nodes {listed(nodes, 3)}"
        yield Indented(Text(f"{subject} is {state}, so evicted pods stay in Terminating: {DOWN_REMEDY}"), 2)


def _uncordoned(answer: Drain) -> Iterator[RenderableType]:
    nodes = answer.uncordoned
    if nodes:
        phrase = "node is cordoned now and comes" if len(nodes) == 1 else "nodes are cordoned now and come"
        yield Text(f"  {len(nodes)} {phrase} back schedulable: {listed(nodes, 3)}")
    if nodes := answer.skipped:
        skipped = f"skipped {count(len(nodes), 'cordoned node')}: {listed(nodes, 3)}"
        yield Indented(Text(f"{skipped}; name a node to drain and uncordon it"), 2)


def _verdict(answer: Drain) -> str:
    if answer.stats.interrupted and answer.verdict == "undecided":
        return "undecided: interrupted before an order or a proof was found"
    if answer.verdict == "undecided" and answer.obstacles:
        budgets = listed([str(each.budget) for each in answer.obstacles], 3)
        return f"conditional: blocked unless an operator opens PDB {budgets}"
    if answer.verdict == "impossible" and answer.conditions:
        return "conditional: impossible unless a listed condition changes that"
    if answer.verdict == "impossible":
        return "impossible, proven: no order empties these nodes"
    if answer.verdict == "undecided":
        advice = "raise --time-limit" if answer.stats.timed_out else "more time would not help"
        return f"undecided: no order was found, and no proof that there is none; {advice}"
    batches = sum(len(stage.batches) for stage in answer.stages)
    in_batches = f"in {batches} batches" if batches != 1 else "in 1 batch"
    waits = f", {answer.waits} of them waiting until a node is back" if answer.waits else ""
    verdict = "possible under the listed conditions" if answer.conditions else "possible"
    return f"{verdict}: {count(answer.moves, 'move')} {in_batches}{waits}; every PDB holds at every step"


def _baseline_summary(baseline: DrainBaseline, nodes: int) -> str:
    if baseline.finished:
        return f"possible: {count(baseline.moves, 'move')}"
    parts = [f"{len(baseline.emptied)} of {count(nodes, 'node')} emptied"]
    if baseline.stranded:
        parts.append(_stranded_text(len(baseline.stranded)))
    if baseline.refused:
        parts.append(f"stuck at {count(len(baseline.refused), 'pod')} blocked by PDBs")
    if baseline.failed_jobs:
        parts.append(f"repeated evictions fail Job {listed(baseline.failed_jobs, 3)}")
    if baseline.timed_out:
        parts.append("the time limit ended its simulation")
    if baseline.blocked:
        parts.append(f"refused because of {count(baseline.blocked, 'pod')} that may not move")
    return "; ".join(parts)


def _stranded_text(number: int) -> str:
    return f"{count(number, 'pod')} evicted that {'fits' if number == 1 else 'fit'} nowhere"


def _obstacles(answer: Drain) -> list[RenderableType]:
    """Return a row for each blocker, and the fixes. Blockers that differ only in their pods share a row."""
    blockers: dict[tuple[str, str], tuple[list[str], list[str]]] = defaultdict(lambda: ([], []))
    for pod in (pod for pod in answer.staying if pod.blocks):
        is_moved = any(pod.pod not in fix.staying for fix in answer.fixes or ())
        nodes, pods = blockers[pod.words, "" if is_moved else pod.remedy]
        nodes.append(pod.node)
        pods.append(pod.pod)
    for why, remedy, on_nodes, blocked in _blocked_pods(answer):
        nodes, pods = blockers[why, remedy]
        nodes += on_nodes
        pods += blocked
    rows = [
        (LongText(", ".join(dict.fromkeys(nodes))), PodNames(", ".join(dict.fromkeys(pods))), *texts)
        for texts, (nodes, pods) in blockers.items()
    ]
    title = "Why no order exists" if answer.verdict == "impossible" else "Obstacles"
    width = 4 if any(remedy for _, remedy in blockers) else 3
    columns = ("node", "pods", "why", CHECK)[:width]
    parts = section(title, columns, [row[:width] for row in rows], plural_noun="obstacles")
    causes = [cause for each in answer.obstacles for cause in each.causes or each.contention]
    for cause in (causes or _baseline_causes(answer))[:_MAX_DETAILED]:
        parts += [Indented(Text(line), 2) for line in detail_lines(cause, named=True)]
    if answer.once_open is not None:
        also = ", and no drained node is down" if answer.down else ""
        parts.append(Text(f"  Once each of these PDBs allows one disruption{also}: {answer.once_open}."))
    commands = command_lines(answer.fixes or answer.unconfirmed)
    return [*parts, *entry_lines(Entry((), "", list(_advice(answer)), commands), 2)]


def _advice(answer: Drain) -> Iterator[str]:
    """Yield the fixes, or say why there are none."""
    if "fixes" not in answer.model_fields_set:  # none was sought
        return
    if answer.fixes:
        yield from drain_fix_lines(answer.fixes)
    elif answer.fixes is not None:
        yield f"No fix was {'confirmed' if answer.unconfirmed else 'found'} for the whole drain."
    elif answer.verdict != "possible" and not answer.stats.interrupted:
        yield "No fix was found in time; a higher --time-limit tries more."
    yield from drain_fix_lines(answer.unconfirmed)
    if not answer.fixes and any(pod.blocks for pod in answer.staying):
        yield f"{CHECK}: --leave-unmovable drains around the pods that may not move, but empties no such node"


def _blocked_pods(answer: Drain) -> Iterator[tuple[str, str, Sequence[str], Sequence[str]]]:
    """Yield the reason, remedy, nodes and pods of each blocker other than an unmovable pod."""
    for obstacle in (each for each in answer.obstacles if each.kind != "unmovable"):
        budget = f" (PDB {obstacle.budget} lets too few wait)" if obstacle.budget else ""
        for cause in obstacle.causes:
            yield (
                f"no other node fits{budget}: {cause.text}",
                _remedy(obstacle, answer, cause),
                obstacle.nodes,
                cause.pods,
            )
        if not obstacle.causes:
            why = "; ".join([describe_obstacle(obstacle), *(cause.text for cause in obstacle.contention[:2])])
            remedy = _remedy(obstacle, answer, next(iter(obstacle.contention), None))
            yield why, remedy, obstacle.nodes, obstacle.pods
    for cause in _baseline_causes(answer):
        pods = set(cause.pods)
        nodes = [each.node for each in answer.in_name_order.stranded if each.pod in pods]
        yield f"in name order: {cause.text}", cause.remedy or "", nodes, cause.pods


def _baseline_causes(answer: Drain) -> Sequence[PendingCause]:
    """Return why the baseline fails, which is the best lead if no proof names pods."""
    is_unexplained = answer.verdict != "possible" and all(each.kind == "order" for each in answer.obstacles)
    return answer.in_name_order.causes if is_unexplained else ()


def _remedy(obstacle: Obstacle, answer: Drain, cause: PendingCause | None) -> str:
    """Return what to check about an obstacle, apart from the fixes."""
    if obstacle.remedies:
        kinds = {step.kind for fix in (*(answer.fixes or ()), *answer.unconfirmed) for step in fix.steps}
        tried = ("minAvailable", "maxUnavailable", "unhealthyPodEvictionPolicy") if kinds else ()
        kind_by_field = {"replicas": REPLICAS, "selector": BUDGET_SELECTOR}
        others = (each for each in obstacle.remedies if each.field not in tried)
        return ", or ".join(each.words for each in others if kind_by_field.get(each.field) not in kinds)
    if obstacle.kind == "budget":
        wait = "see whether the operator opens it while the node is cordoned"
        return wait if obstacle.operator else "repair or delete the PDB"
    remedies = [cause.remedy] if cause and cause.remedy else []
    if obstacle.migrates:
        remedies.append("stop the virtual machine, which cannot wait for its node")
    return ", or ".join(remedies)


def describe_obstacle(obstacle: Obstacle) -> str:
    """Return why an obstacle prevents the drain, for the table of obstacles."""
    shortage, counts, numbers = obstacle.shortage, obstacle.counts, ""
    if counts and counts.desired:  # a status that was written by hand may lack it
        numbers = (
            f" ({counts.healthy} of {count(counts.expected, 'pod')} ready, and it requires {counts.desired})"
        )
    match obstacle.kind:
        case "unmovable":
            return "may not move"
        case "budget" if obstacle.sync_failure:
            return f"PDB {obstacle.budget} allows no disruption: {obstacle.sync_failure}"
        case "budget" if obstacle.operator:
            doubt = f"the operator of {obstacle.operator} may open it"
            return f"PDB {obstacle.budget} is closed, but {doubt}{numbers}"
        case "budget" if any(remedy.field == "healthy" for remedy in obstacle.remedies):
            return f"PDB {obstacle.budget} allows no disruption until more pods are ready{numbers}"
        case "budget":
            return f"PDB {obstacle.budget} never allows a disruption{numbers}"
        case "order":
            return "all orders were tried"
    # The remaining kind, `room`: too many pods fit nowhere else.
    demand = f"{obstacle.needed} must move" + (f" (PDB {obstacle.budget})" if obstacle.budget else "")
    if shortage is None:
        return f"{demand}; at most {obstacle.fit} can, proven"
    if not shortage.nodes:
        return f"{demand}; they fit on no node"
    eligible = f"{count(len(shortage.nodes), 'node')} eligible for them"
    if shortage.resource == "pods":
        return f"{demand}; {eligible}: capacity for {'at most ' if shortage.free else ''}{shortage.free}"
    requested, free = (
        format_rounded_amount(shortage.resource, shortage.asked),
        format_rounded_amount(shortage.resource, shortage.free),
    )
    return f"they request {requested} {shortage.resource}; {eligible}: {free} free"


def _stages(answer: Drain) -> list[RenderableType]:
    if answer.rolling is None:
        return []
    rows = [
        (
            str(number),
            listed(stage.nodes, 3),
            str(len(stage.batches)),
            str(sum(len(batch.moves) for batch in stage.batches)),
        )
        for number, stage in enumerate(answer.stages, 1)
    ]
    return section(
        "Stages", ("", "nodes", "batches", "moves"), rows, right_aligned=(0, 2, 3), plural_noun="stages"
    )


def _moves(answer: Drain) -> list[RenderableType]:
    rows = list(_move_rows(answer))
    if answer.rolling:
        return section(
            "Moves by batch",
            ("stage", "batch", "pod", "from", "to"),
            rows,
            right_aligned=(0, 1),
            plural_noun="moves",
        )
    without_stage = [row[1:] for row in rows]  # there is only one stage
    return section(
        "Moves by batch",
        ("batch", "pod", "from", "to"),
        without_stage,
        right_aligned=(0,),
        plural_noun="moves",
    )


def _move_rows(answer: Drain) -> Iterator[tuple[str, ...]]:
    for stage_number, stage in enumerate(answer.stages, 1):
        for batch_number, batch in enumerate(stage.batches, 1):
            for move in batch.moves:
                yield str(stage_number), str(batch_number), move.pod, move.source, move.target


def _baseline_failures(baseline: DrainBaseline) -> list[RenderableType]:
    rows = [(pod.pod, pod.node, f"evicted; then {pod.message}") for pod in baseline.stranded]
    rows += [(pod.pod, pod.node, f"PDB {pod.budget} refuses its eviction") for pod in baseline.refused]
    columns = ("pod", "node", "blocked by")
    return section("Failures of a drain in name order", columns, rows, plural_noun="pods")


def _unmoved_pods(answer: Drain) -> list[RenderableType]:
    """List the pods that stay without blocking the drain, with one row for each DaemonSet."""
    staying = [pod for pod in answer.staying if not pod.blocks]
    daemons = Counter(pod.owner or workload_of(pod.pod) for pod in staying if pod.reason == "daemon")
    rows = [(pod.pod, pod.node, pod.words) for pod in staying if pod.reason != "daemon"]
    row_groups = [RowGroup((row[0],), ("", row[2])) for row in rows]
    daemon_rows = [(name.removeprefix("DaemonSet "), str(number)) for name, number in daemons.items()]
    return [
        *section("Pods that stay", ("pod", "node", "why"), rows, plural_noun="pods", row_groups=row_groups),
        *section(
            "DaemonSet pods, which stay",
            ("DaemonSet", "pods"),
            daemon_rows,
            right_aligned=(1,),
            plural_noun="DaemonSets",
        ),
    ]
