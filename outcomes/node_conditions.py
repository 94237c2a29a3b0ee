"""State the conditions that a plan's nodes put on it: their faults, their roles and their platforms."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ..framework.cycle.runtime import framework_for
from ..framework.rules.preemptor_priority import is_leaving
from ..models.lifecycle.daemons import belongs_to_node
from ..models.lifecycle.node_states import ARCH, DOWN_REMEDY, OS, down_nodes, faults_of, role_of
from ..models.lifecycle.platforms import PlatformEvidence
from ..models.pending import first_names
from ..models.plan_model import VerdictCondition

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence

    from ..framework.definitions.arrays import Bools
    from ..framework.index.cluster import Cluster
    from ..models.kubernetes.node import Node
    from ..models.snapshot import Snapshot
    from .moves.moving import MoveCluster

_PLATFORM_NAMES: Final = {OS: "operating system", ARCH: "CPU architecture"}

_Finding = tuple[str, str, str]
"""A cause with `{}` in place of its nodes, one of those nodes, and a pod."""


def move_conditions(
    snapshot: Snapshot,
    targets: Sequence[tuple[str, str]],
    emptied: Collection[str] = (),
    *,
    drain: bool = False,
) -> tuple[VerdictCondition, ...]:
    """Return the conditions of some moves.

    Parameters
    ----------
    snapshot : Snapshot
        The cluster before the moves, with any new nodes.
    targets : sequence
        The key of each moved pod, with its new node.
    emptied : collection of str
        The nodes that must end up empty.
    drain : bool
        Whether the plan also counts on the capacity of the terminating pods on its targets.
    """
    awaited = {*emptied, *(node for _, node in targets if drain)}
    stuck = _stuck_pods(snapshot, {key for key, _ in targets}, awaited)
    return _merged((*stuck, *_doubtful_targets(snapshot, targets)))


def target_conditions(
    snapshot: Snapshot, placements: Iterable[tuple[str, str]]
) -> tuple[VerdictCondition, ...]:
    """Return the conditions of placing pods, by key, on nodes. Those that run in `snapshot` move there."""
    return _merged(_doubtful_targets(snapshot, placements))


def hazards_without_steering(move_cluster: MoveCluster, closed: Collection[str]) -> dict[int, str]:
    """Return the replacements that kube-scheduler may put on a node that could fail them, each with one."""
    cluster = move_cluster.cluster
    is_open = move_cluster.nodes_except(cluster.node_index[name] for name in closed)
    hazards = {}
    for nodes, replacements in risky_targets(cluster, move_cluster.replacement_by_pod):
        for pod in replacements:
            if (risky := nodes & is_open & framework_for(cluster, pod).static_mask(pod)).any():
                hazards[pod] = cluster.node_names[int(risky.argmax())]
    return dict(sorted(hazards.items()))


def risky_targets(
    cluster: Cluster, replacement_by_pod: Mapping[int, int]
) -> Iterator[tuple[Bools, list[int]]]:
    """Yield masks of nodes, each with the replacements that make a plan conditional if they go to one."""
    evidence = PlatformEvidence(cluster.snapshot)
    doubtful = np.array([bool(_doubt_about(node)) for node in cluster.nodes], dtype=np.bool_)
    platforms = {
        (key, value): np.array([values[name] == value for name in cluster.node_names])
        for key, values in evidence.mixed.items()
        for value in set(values.values())
    }
    by_unknown_platforms = defaultdict(list)
    for old, new in replacement_by_pod.items() if platforms or doubtful.any() else ():
        unknown = tuple(key for key in platforms if not evidence.runs_on(cluster.pods[old].pod, *key))
        by_unknown_platforms[unknown].append(new)
    for unknown, replacements in by_unknown_platforms.items():
        yield np.logical_or.reduce([doubtful, *(platforms[key] for key in unknown)]), replacements


def _merged(findings: Iterable[_Finding]) -> tuple[VerdictCondition, ...]:
    by_cause: dict[str, list[tuple[str, str]]] = defaultdict(list)
    for cause, node, pod in findings:
        by_cause[cause].append((node, pod))
    return tuple(
        VerdictCondition(
            cause=cause.replace("{}", first_names(node for node, _ in subjects), 1),
            pods=tuple(dict.fromkeys(pod for _, pod in subjects)),
        )
        for cause, subjects in by_cause.items()
    )


def _stuck_pods(snapshot: Snapshot, evicted: Collection[str], awaited: Collection[str]) -> Iterator[_Finding]:
    """Yield the pods whose end a plan waits for, and that will not end by themselves."""
    nodes = {node.name: node for node in snapshot.nodes}
    down = down_nodes(snapshot)
    for pod in snapshot.pods:
        name = pod.spec.node_name or ""
        is_awaited = name in awaited and pod.is_terminating and not (pod.is_terminal or belongs_to_node(pod))
        if name in down and (is_awaited or pod.key in evicted):
            yield f"pods can be stuck in Terminating while {{}} is {down[name]}; {DOWN_REMEDY}", name, pod.key
        elif is_awaited and not is_leaving(pod, nodes[name], snapshot.now):
            remedy = "check their finalizers and kubelet, or force-delete them"
            yield f"this waits for pods that are stuck in Terminating on {{}}; {remedy}", name, pod.key


def _doubtful_targets(snapshot: Snapshot, placements: Iterable[tuple[str, str]]) -> Iterator[_Finding]:
    doubts = {node.name: doubt for node in snapshot.nodes if (doubt := _doubt_about(node))}
    evidence = PlatformEvidence(snapshot)
    running = {pod.key: pod for pod in snapshot.pods if pod.spec.node_name} if evidence.mixed else {}
    for key, node in placements:
        if node in doubts:
            yield doubts[node], node, key
        for label, values in evidence.mixed.items() if key in running else ():
            if not evidence.runs_on(running[key], label, value := values.get(node, "")):
                cause = f"pods move to another {_PLATFORM_NAMES[label]}, {value} on {{}}"
                yield f"{cause}; check that their images support it, or select {label}", node, key


def _doubt_about(node: Node) -> str:
    if faults := faults_of(node):
        return f"pods go to {{}}, which is {faults[0].text} and may not run them"
    if role_of(node) == "virtual":
        return "pods go to the virtual node {}, whose capacity is a quota and whose provider bills each pod"
    return ""
