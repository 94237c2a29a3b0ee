"""Verify a sequence of moves step by step against the filters, the PDBs and the other rules for moves.

Every order is replayed here before it is reported. The replay is independent of the encoders, the solver and
the search. The rules are defined in docs/model.md, "Moves".
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, NamedTuple

from ...framework.cycle.runtime import framework_for
from ...framework.dra.index import claim_keys
from ...framework.rules.movable import DESCRIPTIONS
from ...framework.state.moves import Bind, Cordon, Deallocate, Leave, Mark, Uncordon
from ...framework.state.state import State
from ...outcomes.apply import apply_move
from ...outcomes.measures.group_rules import group_violation_messages
from ...outcomes.replay import ReplayFailure
from ...runtime.progress import ProgressListener, ignore_progress

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

    from ...framework.state.moves import Change
    from ...models.moves import MoveStep
    from ...outcomes.moves.moving import MoveCluster


class MoveReplay(NamedTuple):
    """The state after the last valid step, and the reason why the replay failed; empty if it passed."""

    end: State
    fault: str


def replay(
    move_cluster: MoveCluster,
    steps: Sequence[MoveStep],
    closed: Iterable[str] = (),
    watch: ProgressListener = ignore_progress,
    *,
    admit: bool = False,
) -> State:
    """Check the steps of moves; return the state in which they end.

    Parameters
    ----------
    closed : iterable of str
        Nodes that take no moved pods from the start.
    admit : bool
        Whether pods that are pending in the input may be bound as well.

    Raises
    ------
    ReplayFailure
        Naming the first invalid step.
    """
    nodes = [move_cluster.cluster.node_index[name] for name in closed]
    run = replay_changes(move_cluster, changes_of(move_cluster, steps), nodes, watch, admit=admit)
    if run.fault:
        raise ReplayFailure(f"the moves fail their replay: {run.fault}")
    return run.end


def changes_of(move_cluster: MoveCluster, steps: Sequence[MoveStep]) -> list[Change | Deallocate]:
    """Convert a document's steps to changes with indices.

    Raises
    ------
    ReplayFailure
        If a step has no action or several, or names an unknown pod or node.
    """
    cluster = move_cluster.cluster
    changes: list[Change | Deallocate] = []
    claims = {key: claim for claim, key in enumerate(claim_keys(cluster))}
    for number, step in enumerate(steps):
        fields = {name: value for name, value in vars(step).items() if value is not None}
        node_name = fields.pop("node", None)
        pod = cluster.pod_index.get(step.mark or step.leave or step.bind or "")
        node = cluster.node_index.get(step.cordon or step.uncordon or node_name or "")
        if len(fields) != 1 or (node_name is not None) != (step.bind is not None):
            raise ReplayFailure(f"the moves fail their replay: step {number} must specify exactly one action")
        [action] = fields
        match action:
            case "mark" if pod is not None:
                changes.append(Mark(pod))
            case "leave" if pod is not None:
                changes.append(Leave(pod))
            case "bind" if pod is not None and node is not None:
                changes.append(Bind(pod, node))
            case "cordon" if node is not None:
                changes.append(Cordon(node))
            case "uncordon" if node is not None:
                changes.append(Uncordon(node))
            case "deallocate" if step.deallocate in claims:
                changes.append(Deallocate(claims[step.deallocate]))
            case _:
                raise ReplayFailure(
                    f"the moves fail their replay: step {number} names an unknown pod or node"
                )
    return changes


def replay_changes(
    move_cluster: MoveCluster,
    changes: Sequence[Change | Deallocate],
    closed: Collection[int] = (),
    watch: ProgressListener = ignore_progress,
    *,
    admit: bool = False,
) -> MoveReplay:
    """Apply changes one after the other, each only if it is possible at its step.

    Parameters
    ----------
    closed : collection of int
        Nodes that take no moved pods from the start.
    admit : bool
        Whether pods that are pending in the input may be bound as well.
    """
    waiting = (
        {i for i in move_cluster.cluster.pending if i not in move_cluster.original_by_replacement}
        if admit
        else set()
    )
    run = _ReplayState(move_cluster, State.initial(move_cluster.cluster), set(closed), waiting)
    for number, change in enumerate(changes):
        watch("replaying: steps", number, len(changes))
        error = run.step(change)
        if error:
            return MoveReplay(run.state, f"step {number} {error}")
    return MoveReplay(run.state, run.fault_of_end())


class _ReplayState:
    """The state, the cordoned nodes, and the pods in transit.

    A pod counts against its budgets from its `Mark` until its replacement is bound. It is in `_marked` until
    its `Leave`, and *in transit* after that. A pod that is terminating in the input may leave at any time,
    and is not replaced.
    """

    def __init__(self, move_cluster: MoveCluster, state: State, closed: set[int], waiting: set[int]) -> None:
        self.state = state
        self._move_cluster = move_cluster
        self._cluster = move_cluster.cluster
        self._uncordoned = move_cluster.nodes_except(closed)
        self._waiting = waiting  # pods that are pending in the input, and may still be bound
        self._admitted: set[int] = set()  # those of them that have been bound
        self._marked: set[int] = set()
        # For each unbound replacement: the evicted pod, and the node that it left and must avoid. That node
        # becomes -1 once it is uncordoned, since the replacement may then return to it.
        self._in_transit: dict[int, tuple[int, int]] = {}
        self._rules = move_cluster.rules
        self._failures: Counter[str] = Counter()  # evictions by Job
        self._below_quorum: frozenset[int] = frozenset()  # bound members of incomplete gangs
        self._restarted: set[int] = set()  # deleted by their controller, but not marked yet

    def step(self, change: Change | Deallocate) -> str:
        """Apply one change; return why it is not possible, empty if it is."""
        # Evicting one member of some groups makes their controller delete the others at once. So until those
        # are marked too, the only valid steps are their marks, and departures.
        continues_restart = isinstance(change, Leave) or (
            isinstance(change, Mark) and change.pod in self._restarted
        )
        if self._restarted and not continues_restart:
            key = self._cluster.pods[min(self._restarted)].key
            return f"comes before the mark of {key}, whose group restarts"
        match change:
            case Mark(pod):
                error = self._mark(pod)
            case Leave(pod):
                error = self._leave(pod)
            case Bind(pod, node):
                error = self._bind(pod, node)
            case Deallocate(claim):
                error = self._deallocate(claim_keys(self._cluster)[claim])
            case Cordon(node):
                error = ""
                self._uncordoned[node] = False
            case Uncordon(node):
                name = self._cluster.node_names[node]
                error = f"uncordons {name}, which is not cordoned" if self._uncordoned[node] else ""
                if not self._rules.migrating.isdisjoint(self._in_transit):
                    error = f"uncordons {name} during a migration"
                self._uncordoned[node] = True
                self._in_transit = {
                    i: (old, source if source != node else -1)
                    for i, (old, source) in self._in_transit.items()
                }
        return error

    def _deallocate(self, claim: str) -> str:
        """Deallocate a claim that is unreserved, or reserved only for a pending pod."""
        claims = self.state.claims
        if claims is None or claim not in claims.allocations or not claims.is_idle(claim):
            return f"deallocates {claim}, which is not allocated, or reserved for other pods"
        self.state.deallocate(claim)
        return ""

    def _mark(self, pod: int) -> str:
        """Start a pod's eviction. Return why that is invalid, or the empty string."""
        key = self._cluster.pods[pod].key
        if self.state.node_of[pod] < 0:
            return f"marks {key}, which is not running"
        if self.state.terminating[pod]:
            return f"marks {key}, which is already terminating"
        reason = self._move_cluster.movable.unmovable_reasons.get(pod)
        if reason is not None:
            return f"marks {key}, which may not move: {DESCRIPTIONS[reason]}"
        if (
            pod not in self._move_cluster.replacement_by_pod
            and pod not in self._move_cluster.original_by_replacement
        ):
            return f"marks {key}, which nothing replaces"
        if partly_bound := self._rules.below_quorum(self.state, self._below_quorum):
            member = next(iter(partly_bound))
            return f"marks {key} while the gang of {self._cluster.pods[member].key} is only partly bound"
        self._below_quorum = frozenset()
        if budget := self._rules.allowances.refusing_budget(self.state, pod):
            return f"marks {key} while budget {budget.key}, which allows {budget.allowed}, has none left"
        if quota := self._rules.allowances.refusing_quota(self.state, pod):
            return f"marks {key}, whose replacement exceeds ResourceQuota {quota}"
        if limit := self._rules.allowances.job_of.get(pod):
            self._failures[limit.job] += 1
            if self._failures[limit.job] > limit.retries:
                return f"marks {key}, which fails Job {limit.job}"
        self._restarted = {*self._rules.allowances.evicted_with(self.state, pod)} - {pod}
        self.state.mark_terminating(pod)
        self._marked.add(pod)
        return ""

    def _leave(self, pod: int) -> str:
        """Remove a terminating pod. Return why that is invalid, or the empty string."""
        if self._cluster.pods[pod].terminating and self.state.node_of[pod] >= 0:
            self.state.remove(pod)
            return ""
        if pod not in self._marked:
            return f"removes {self._cluster.pods[pod].key} before it is marked"
        self._marked.remove(pod)
        self._in_transit[self._move_cluster.replacement_of(pod)] = pod, int(self.state.node_of[pod])
        self.state.remove(pod)
        return ""

    def _bind(self, pod: int, node: int) -> str:
        """Bind a replacement or a pending pod. Return why that is invalid, or the empty string."""
        cluster, state = self._cluster, self.state
        action = f"binds {cluster.pods[pod].key} to {cluster.node_names[node]}"
        if pod in self._waiting:
            return self._admit(pod, node, action)
        if pod not in self._in_transit:
            return f"{action}, which replaces no evicted pod"
        old, source = self._in_transit[pod]
        if node == source and not self._rules.may_return(pod):
            return f"{action}, which {cluster.pods[old].key} has just left"
        if not self._uncordoned[node]:
            return f"{action}, which is not accepting pods"
        status = framework_for(cluster, pod).verify_node(state, pod, node)
        if not status.ok:
            return f"{action}: {status.plugin}: {', '.join(status.reasons)}"
        if rejection := self._rules.why_binding_refused(state, pod, node, self._uncordoned):
            return f"{action}, where {rejection}"
        apply_move(cluster, state, Bind(pod, node))
        del self._in_transit[pod]
        self._below_quorum |= self._rules.below_quorum(state, [pod])
        return ""

    def _admit(self, pod: int, node: int, action: str) -> str:
        """Bind a pod that is pending in the input. Group rules are checked at the end."""
        if not self._uncordoned[node]:
            return f"{action}, which is not accepting pods"
        status = framework_for(self._cluster, pod).verify_node(self.state, pod, node)
        if not status.ok:
            return f"{action}: {status.plugin}: {', '.join(status.reasons)}"
        apply_move(self._cluster, self.state, Bind(pod, node))
        self._waiting.remove(pod)
        self._admitted.add(pod)
        return ""

    def fault_of_end(self) -> str:
        """Return why the state is not a valid end of moves; empty if it is."""
        pods = self._cluster.pods
        if self._marked:
            return f"{pods[min(self._marked)].key} is marked for eviction but never removed"
        if self._in_transit:
            old, _ = next(iter(self._in_transit.values()))
            return f"{pods[old].key} is evicted but never rescheduled"
        replacements = {
            i: int(n) for i in self._move_cluster.original_by_replacement if (n := self.state.node_of[i]) >= 0
        }
        replaced = {self._move_cluster.original_by_replacement[i] for i in replacements}
        placed = replacements | {i: int(self.state.node_of[i]) for i in self._admitted}
        return next(group_violation_messages(self._cluster, placed, replaced), "")
