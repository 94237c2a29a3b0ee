"""Propose steps of `suggest` for the state in which a drain is stuck.

In that state the nodes are cordoned, their pods are evicted, and kube-scheduler has placed those that fit.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from typing import TYPE_CHECKING, Final

from ....instances.what_if.pods import delete_and_recreate_pods
from ....models.eviction_limits import EvictionLimits
from ....models.inputs import step_costs
from ....models.inputs.changes import ChangedCluster, ChangeSet
from ....models.lifecycle.node_factory import cordoned
from ....models.lifecycle.owners import is_active, owner_key
from ....solver.api import solve_greedy_round
from ...suggest.change_sets import change_set_of, changed_fields
from ...suggest.extensions import candidates
from ...suggest.fixes import with_replicas
from ...suggest.question import menu_of
from ...suggest.requests import estimate_largest_request, with_amount
from ...suggest.step import Menu, StepInputs
from .attempt import Proposal

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ....outcomes.outcome import SolvedRound
    from ....runtime.deadline import Deadline
    from ...suggest.step import Step
    from .attempt import Attempt

# A drain preempts nothing, moves no other pod, and awaits terminating ones anyway.
_UNUSED_KINDS: Final = (
    step_costs.PRIORITY,
    step_costs.BUDGET,
    step_costs.MOVE,
    step_costs.TERMINATING,
    step_costs.RECREATE,
)
_COSTS: Final = step_costs.StepCosts(
    costs={kind: cost for kind, cost in step_costs.DEFAULT_COSTS.items() if kind not in _UNUSED_KINDS}
)
_MAX_PER_KIND: Final = 3


def stuck_round(attempt: Attempt, deadline: Deadline) -> SolvedRound:
    """Return the stuck state. A rolling drain is stuck at the first node that strands a pod."""
    answer, snapshot = attempt.answer, attempt.snapshot
    names = set(answer.nodes)
    if answer.rolling:
        stranding = [each.node for each in answer.in_name_order.stranded]
        names = set([*dict.fromkeys((*stranding, *answer.nodes))][: answer.rolling])
    running = tuple(pod for pod in snapshot.pods if pod.spec.node_name and is_active(pod))
    nodes = tuple(cordoned(node, on=True) if node.name in names else node for node in snapshot.nodes)
    snapshot = replace(snapshot, nodes=nodes, pods=running, limits=EvictionLimits(evictions=0))
    staying = {each.pod for each in answer.staying}
    evicted = [pod for pod in running if pod.spec.node_name in names and pod.key not in staying]
    start = ChangedCluster(change_set=ChangeSet(name="drain", changes=()), snapshot=snapshot)
    return solve_greedy_round(delete_and_recreate_pods(start, evicted).snapshot, watch=deadline.enforcing())


def for_stranded_pods(attempt: Attempt, stuck: SolvedRound) -> Iterator[Proposal]:
    """Yield the changes that may place the first stranded pod and its replicas, best first."""
    snapshot = stuck.cluster.snapshot
    pending = {pod.key for pod in snapshot.pods if not pod.spec.node_name}
    # If all pods fit once all are evicted, only the order strands some.
    keys = [each.pod for each in stuck.plan.unschedulable] or [
        each.pod for each in attempt.answer.in_name_order.stranded if each.pod in pending
    ]
    if not keys:
        return
    inputs = StepInputs(snapshot, with_replicas(stuck, keys), _COSTS)
    seen: Counter[frozenset[str]] = Counter()
    for steps in candidates(inputs, _menu(attempt, inputs), stuck):
        kinds = frozenset(step.kind for step in steps)
        if seen[kinds] < _MAX_PER_KIND and not any(earlier < kinds for earlier in seen):
            seen[kinds] += 1
            for variant in _with_requests(inputs, steps):
                changes = change_set_of(inputs, variant).changes
                yield Proposal(inputs.on_workloads(variant), changes, found_in=snapshot)


def _menu(attempt: Attempt, inputs: StepInputs) -> Menu:
    """Return the steps that suit a drain. The new nodes that are most like the subject's own come first."""
    drained = {f"Node {name}" for name in attempt.answer.nodes}
    added = {f"Node {name}" for name in attempt.new_nodes}
    is_editable = all(owner_key(info.pod)[0] != "Job" for info in inputs.subject.infos)
    steps = (
        step
        for step in menu_of(inputs).steps
        if step.object not in (added if step.kind == step_costs.ADD_NODE else drained)
        and not (step.kind == step_costs.ADD_NODE and step.consequences)  # the search multiplies plain copies
        and (is_editable or not step.subject_only)
    )
    labels = {f"Node {node.name}": node.metadata.labels for node in inputs.snapshot.nodes}
    hosts = (pod.spec.node_name for pod in attempt.snapshot.pods if pod.key in inputs.subject.keys)
    own = labels.get(f"Node {next(hosts, '')}", {}).items()
    return Menu(tuple(sorted(steps, key=lambda step: -len(own & labels.get(step.object, {}).items()))))


def _with_requests(inputs: StepInputs, steps: tuple[Step, ...]) -> Iterator[tuple[Step, ...]]:
    """Yield the steps with the largest requests that suit one pod, and then with the smallest."""
    if any(step.request for step in steps):
        lowest = changed_fields(inputs.snapshot, steps)
        yield tuple(
            with_amount(inputs, step, estimate_largest_request(inputs, step.request, lowest))
            if step.request
            else step
            for step in steps
        )
    yield steps
