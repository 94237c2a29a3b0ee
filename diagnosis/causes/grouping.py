"""Merge the root causes of single pods into the causes that result documents list."""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final

from ...framework.cycle.equivalent_pods import equivalence_key
from ...models.pending import PendingCause
from .details import details_of
from .retry import Retry
from .root_cause import root_cause

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable, Mapping

    from ...framework.definitions.arrays import Bools
    from ...framework.state.state import State
    from ...models.pending import Fact
    from .facts import RootCause

MAX_DETAILED: Final = 10
"""The number of causes that get details, which is as many as a screen shows."""
_WITH_AMOUNTS: Final = ("size", "capacity", "pinned")
_WITH_DETAILS: Final = (*_WITH_AMOUNTS, "constraint", "gang", "order")


def root_causes(
    state: State, pods: Iterable[int], among: Bools | None = None, retry: Retry | None = None
) -> dict[int, RootCause]:
    """Return the `root_cause` of each pod, computed once for equivalent pods.

    For the replacements of moved pods, `among` is the mask of the nodes that are not being emptied.
    """
    cluster, retry = state.cluster, retry or Retry(state, among)
    shared: dict[Hashable, RootCause] = {}
    causes = {}
    for i in pods:
        info = cluster.pods[i]
        status = state.nominated.get(i), bool(info.pod.spec.scheduling_gates)
        class_key, key = (info.cls, status), (equivalence_key(cluster, state, i), status)
        cause = shared.get(key) or shared.get(class_key)
        # Gates and the names of objects may differ within a class.
        if cause is None or cause.kind == "held" or _names_own_objects(cause):
            cause = root_cause(cluster, state, i, retry)
            # A rejection may be about the pod's own ResourceClaims.
            shared[class_key if cause.kind == "rejected" else key] = cause
        causes[i] = cause
    return causes


def _names_own_objects(cause: RootCause) -> bool:
    return bool(cause.fact.objects) and cause.kind != "gang" and cause.fact.rule != "devices"


def grouped(
    state: State,
    causes: Mapping[int, RootCause],
    among: Bools | None = None,
    *,
    key_of: Callable[[int], str] | None = None,
    by_request: bool = False,
) -> tuple[PendingCause, ...]:
    """Group the pods whose causes differ at most in their objects; most pods first.

    Parameters
    ----------
    state, among
        As they were for `root_causes`.
    key_of : callable, optional
        Names a pod, if not by its own key.
    by_request : bool
        Whether pods with other requests have causes of their own, as long as all can have details.
    """
    pods = state.cluster.pods
    key_of = key_of or (lambda i: pods[i].key)
    distinct = {id(cause): cause for cause in causes.values()}
    numbers: dict[Hashable, int] = {}  # signatures are slow to compute and to hash
    signatures = {
        key: numbers.setdefault((cause.kind, _signature(cause.fact)), len(numbers))
        for key, cause in distinct.items()
    }

    def groups_by(*, request: bool) -> list[list[int]]:
        members: dict[Hashable, list[int]] = defaultdict(list)
        for i, cause in causes.items():
            size = pods[i].request if request and cause.kind in _WITH_AMOUNTS else None
            members[signatures[id(cause)], size].append(i)
        return sorted(members.values(), key=lambda group: -len(group))

    groups = groups_by(request=by_request)
    if by_request and len(groups) > MAX_DETAILED:
        groups = groups_by(request=False)
    merged = []
    for position, group in enumerate(groups):
        kind, first = causes[group[0]]
        objects = dict.fromkeys(name for i in group for name in causes[i].fact.objects)
        fact = first.model_copy(update={"objects": tuple(objects)})
        has_details = position < MAX_DETAILED and kind in _WITH_DETAILS
        details = details_of(state, group[0], key_of, among) if has_details else None
        merged.append(PendingCause(kind=kind, pods=tuple(map(key_of, group)), fact=fact, details=details))
    return tuple(merged)


def _signature(fact: Fact) -> Hashable:
    """Return a key that is equal for facts that differ at most in their own objects."""
    further = (*fact.also, *((fact.scope,) if fact.scope else ()))
    return fact.rule, *fact.values.items(), *[(_signature(each), each.objects) for each in further]
