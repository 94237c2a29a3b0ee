"""Merge the root causes of single pods into the causes that result documents list."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING

from ...framework.cycle.equivalent_pods import equivalence_key
from ...models.pending import CauseKind, PendingCause
from .root_cause import RootCause, root_cause
from .unavailable_nodes import first_names

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Mapping

    from ...framework.definitions.arrays import Bools
    from ...framework.state.state import State


def root_causes(state: State, pods: Iterable[int], among: Bools | None = None) -> dict[int, RootCause]:
    """Return the `root_cause` of each pod, computed once for equivalent pods."""
    cluster = state.cluster
    shared: dict[Hashable, RootCause] = {}
    causes = {}
    for i in pods:
        info = cluster.pods[i]
        status = i in state.nominated, bool(info.pod.spec.scheduling_gates)
        class_key, key = (info.cls, status), (equivalence_key(cluster, state, i), status)
        cause = shared.get(key) or shared.get(class_key)
        # Gates and the names of objects may differ within a class.
        if cause is None or cause.kind == "held" or cause.name:
            cause = root_cause(cluster, state, i, among)
            # A rejection may be about the pod's own ResourceClaims.
            shared[class_key if cause.kind == "rejected" else key] = cause
        causes[i] = cause
    return causes


def grouped(causes: Mapping[str, RootCause]) -> tuple[PendingCause, ...]:
    """Group pods, given by key, whose causes differ at most in a name; most pods first."""
    # For each kind and text without its name: the pods, each with its own cause.
    groups: dict[tuple[CauseKind, tuple[str, ...]], dict[str, RootCause]] = defaultdict(dict)
    for key, cause in causes.items():
        parts = tuple(cause.text.split(cause.name)) if cause.name else (cause.text,)
        groups[cause.kind, parts][key] = cause
    merged = (
        PendingCause(
            kind=kind,
            text=first_names(cause.name for cause in pods.values()).join(parts),
            pods=tuple(pods),
            remedy=next(iter(pods.values())).remedy or None,
        )
        for (kind, parts), pods in groups.items()
    )
    return tuple(sorted(merged, key=lambda cause: -len(cause.pods)))
