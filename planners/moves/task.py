"""Define a drain: its options, and its nodes and pods as indices into the cluster."""

from __future__ import annotations

from collections import defaultdict
from dataclasses import dataclass, field, replace
from functools import cached_property
from typing import TYPE_CHECKING

from ...framework.build import build_cluster
from ...framework.rules.supported import require_supported
from ...framework.state.moves import Leave
from ...framework.state.state import State
from ...models.lifecycle.node_factory import cordoned
from ...models.moves import MoveOptions
from ...outcomes.moves.moving import move_cluster_from
from .node_selection import is_cordoned

if TYPE_CHECKING:
    from collections.abc import Collection

    from ...models.snapshot import Snapshot
    from ...outcomes.moves.moving import MoveCluster
    from ...runtime.progress import ProgressListener


@dataclass(frozen=True, kw_only=True)
class DrainOptions:
    """The options of a drain.

    Attributes
    ----------
    rolling : int or None
        How many nodes are drained at a time and then uncordoned; None for all at once, which stay cordoned.
    leave_unmovable : bool
        Whether pods that may not move stay, and the nodes count as empty without them.
    moves : MoveOptions
    foreign_cordons : tuple of str
        Nodes whose cordon is not the user's to lift. A rolling drain skips them.
    """

    rolling: int | None = None
    leave_unmovable: bool = False
    moves: MoveOptions = field(default_factory=MoveOptions)
    foreign_cordons: tuple[str, ...] = ()

    @property
    def skipped(self) -> tuple[str, ...]:
        """The selected nodes that are left alone."""
        return self.foreign_cordons if self.rolling else ()


@dataclass(frozen=True, eq=False)
class DrainTask:
    """The nodes to drain and the pods to move.

    Attributes
    ----------
    move_cluster : MoveCluster
        The cluster with a replacement for each pod to move. In a rolling drain, the drained nodes are
        uncordoned in it.
    nodes : tuple of int
        The nodes to empty, sorted by name.
    initially_cordoned : frozenset of int
        The nodes of a rolling drain that are already cordoned in the input.
    options : DrainOptions
    """

    move_cluster: MoveCluster
    nodes: tuple[int, ...]
    initially_cordoned: frozenset[int]
    options: DrainOptions

    @cached_property
    def node_set(self) -> frozenset[int]:
        """The nodes to empty, for tests of membership."""
        return frozenset(self.nodes)

    @property
    def nodes_at_a_time(self) -> int | None:
        """How many nodes are drained at a time; None for all at once."""
        return self.options.rolling

    @property
    def is_rolling(self) -> bool:
        """Whether the nodes are drained a few at a time, and uncordoned again."""
        return bool(self.options.rolling)

    @property
    def pods(self) -> tuple[int, ...]:
        """The running pods that have to move."""
        return tuple(self.move_cluster.replacement_by_pod)

    @property
    def restarts_groups(self) -> bool:
        """Whether evictions restart other pods, which the proofs and the exhaustive search do not model."""
        return bool(self.move_cluster.rules.allowances.restarted_with)

    @property
    def terminating_pod_steps(self) -> tuple[Leave, ...]:
        """The initial steps, which remove the pods that are already terminating in the input."""
        cluster = self.move_cluster.cluster
        return tuple(Leave(i) for i in cluster.bound if cluster.pods[i].terminating)

    def gangs_elsewhere(self) -> list[list[int]]:
        """Return the running members on other nodes, for each gang that has members on the drained ones."""
        cluster, nodes = self.move_cluster.cluster, self.node_set
        drained_gangs: set[int] = set()
        elsewhere: dict[int, list[int]] = defaultdict(list)
        for i, gang in self.move_cluster.rules.cohort.items():
            node = cluster.pods[i].initial_node
            if node < 0 or cluster.pods[i].terminating:
                continue
            if node in nodes:
                drained_gangs.add(gang)
            else:
                elsewhere[gang].append(i)
        return [pods for gang, pods in elsewhere.items() if gang in drained_gangs]

    def start(self) -> State:
        """Return the state of the input, once its terminating pods have left."""
        state = State.initial(self.move_cluster.cluster)
        for step in self.terminating_pod_steps:
            state.remove(step.pod)
        return state

    def movable_on(self, state: State, node: int) -> list[int]:
        """Return the pods on a node that have to leave it, including replacements that were bound there."""
        move_cluster = self.move_cluster
        return [
            i
            for i in state.pods_on(node)
            if i in move_cluster.replacement_by_pod or i in move_cluster.original_by_replacement
        ]

    def name(self, node: int) -> str:
        """Return the name of a node."""
        return self.move_cluster.cluster.node_names[node]


def task_of(
    snapshot: Snapshot,
    nodes: Collection[str],
    options: DrainOptions,
    watch: ProgressListener,
    companions: Collection[str] = (),
) -> DrainTask:
    """Index a drain; `companions` are gang members on other nodes that move too.

    Raises
    ------
    KubestowError
        If the cluster needs a feature that this release does not support.
    """
    names = frozenset(nodes)
    cordoned_names: frozenset[str] = frozenset()
    if options.rolling:
        cordoned_names = frozenset(
            node.name for node in snapshot.nodes if node.name in names and is_cordoned(node)
        )
    # In a rolling drain, cordons change from step to step, so the move rules track them instead.
    changed = (
        cordoned(node, on=not options.rolling) if node.name in names else node for node in snapshot.nodes
    )
    before = build_cluster(replace(snapshot, nodes=tuple(changed)), watch)
    move_cluster = move_cluster_from(
        before,
        options.moves,
        lambda pod, node: node in names or pod in companions,
        watch,
        drain=True,
        rolling=bool(options.rolling),
    )
    cluster = move_cluster.cluster
    require_supported(cluster)
    return DrainTask(
        move_cluster,
        tuple(cluster.node_index[name] for name in sorted(names)),
        frozenset(cluster.node_index[name] for name in cordoned_names),
        options,
    )
