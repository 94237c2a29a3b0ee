"""Take the causes of pending pods from the minimal conflicts of `explain --why`, one for each class of pods.

The filters blame the rule that removes the last node. If the conflict agrees, their cause stays, since it has
the numbers and objects.
"""

from __future__ import annotations

from collections import defaultdict
from dataclasses import replace
from functools import cached_property
from itertools import islice, zip_longest
from typing import TYPE_CHECKING, Final

from ..comparison.new_pods import with_pods_running
from ..framework.build import build_cluster
from ..framework.definitions import names
from ..framework.rules.composites import job_of
from ..models.lifecycle.budget_status import with_recounted_budgets
from ..models.lifecycle.daemons import is_daemon
from ..models.lifecycle.owners import owner_key
from ..models.lifecycle.pod_removal import without_pods
from ..models.pending import ConflictRule
from ..runtime.deadline import NEVER
from ..solver.options import SolveOptions
from .causes.details import details_of
from .causes.facts import fact
from .causes.grouping import MAX_DETAILED
from .causes.summary import pending_causes

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator, Sequence

    from ..framework.index.cluster import Cluster
    from ..models.fact_rules import FactRule
    from ..models.pending import PendingCause
    from ..models.plan import Plan
    from ..models.snapshot import Snapshot
    from ..outcomes.outcome import SolvedRound
    from ..runtime.deadline import Deadline
    from .why.reasons.base import Reason

_COUNTED_PODS: Final = 2_000
"""The pods that counting may read for a finished plan. Each class reads all, so a larger round gets none."""
_MIN_PODS: Final = 200
"""A class costs at least as much as reading this many."""
_UNFILTERED: Final = ("held", "rejected", "quota", "order", "terminating")
"""The kinds of causes that do not come from narrowing the nodes, and so need no conflict."""
_BLAMED_KINDS: Final[dict[FactRule, set[str]]] = {
    "shortage": {"request", "slot"},
    "mixed-shortage": {"request", "slot"},
    "gang": {"request", "slot"},
    "gang-topology": {"topology"},
    "gang-devices": {"deviceRequest", "claimReach"},
    "devices": {"deviceRequest", "claimReach", "request"},
    "spread": {"topologySpread"},
    "min-domains": {"topologySpread"},
    "anti-affinity": {"podAntiAffinity", "runningAntiAffinity"},
    "host-port": {"hostPort"},
}
"""For the causes that preemption or another order might lift, the kinds of rules that they blame."""
_FILTER_BY_KIND: Final = {
    **dict.fromkeys(("request", "slot"), names.NODE_RESOURCES_FIT),
    **dict.fromkeys(("podAffinity", "podAntiAffinity", "runningAntiAffinity"), names.INTER_POD_AFFINITY),
    "deviceRequest": names.DYNAMIC_RESOURCES,
    "topologySpread": names.POD_TOPOLOGY_SPREAD,
    "hostPort": names.NODE_PORTS,
    "volumeExclusive": names.VOLUME_RESTRICTIONS,
    "volumeLimit": names.NODE_VOLUME_LIMITS,
}


def causes_with_conflicts(
    solved: SolvedRound, better: Plan | None = None, deadline: Deadline = NEVER
) -> tuple[PendingCause, ...]:
    """Return the `pending_causes` of a finished plan. Its search has had the time, so this only counts."""
    causes = pending_causes(solved, better, deadline=deadline)
    conflicts = Conflicts(solved, causes)
    for key in islice(conflicts.pods(), _COUNTED_PODS // max(len(solved.cluster.pods), _MIN_PODS)):
        if not deadline.expired:
            conflicts.find(key, SolveOptions(), deadline, counting_only=True)
    return tuple(conflicts.causes(divides_all=False))


class Conflicts:
    """The conflicts of the causes of a plan. Those not yet found count as unproven."""

    def __init__(self, solved: SolvedRound, causes: Sequence[PendingCause]) -> None:
        self._solved, self._causes = solved, causes
        self._placed = solved.plan.placed()
        self._classes = [self._by_class(cause) for cause in causes[:MAX_DETAILED]]
        self._cores: dict[str, Sequence[Reason]] = {}  # by the first pod of a class
        self.before_plan: dict[str, Sequence[Reason]] = {}  # the result of the first attempt of `find`

    def pods(self) -> Iterator[str]:
        """Yield a pod of each cause's first class, then of its second, and so on."""
        return (pods[0] for classes in zip_longest(*self._classes) for pods in classes if pods)

    def find(self, key: str, options: SolveOptions, deadline: Deadline, *, counting_only: bool) -> None:
        """Look for a pod's conflict before the plan, and else after it, as others have taken its place."""
        from .why.proven_core import core_of
        from .why.reasons.origins import origin_of
        from .why.subjects import unplaced_subject

        def core_in(cluster: Cluster) -> Sequence[Reason]:
            subject = unplaced_subject(cluster, cluster.pod_index[key], self._placed)
            rules = core_of(subject, options, deadline, counting_only=counting_only)
            origins = ((each, "" if each.translated_rule else origin_of(subject, each)) for each in rules)
            return [replace(r, text=f"{r.text}, from {origin}") if origin else r for r, origin in origins]

        core = self.before_plan[key] = core_in(self._solved.cluster)
        if not (core or deadline.expired) and (after := self._after_plan(key)):
            core = core_in(after)
        self._cores[key] = core

    def causes(self, *, divides_all: bool) -> list[PendingCause]:
        """Return the causes, most pods first.

        Classes whose conflicts replace a cause get their own; with `divides_all`, so do all that differ.
        """
        pairs = zip_longest(self._causes, self._classes)
        parts = (part for pair in pairs for part in self._parts(*pair, divides_all=divides_all))
        return sorted(parts, key=lambda cause: -len(cause.pods))

    def _by_class(self, cause: PendingCause) -> list[list[str]]:
        """Divide a cause's pods. Those of a gang, or of a DaemonSet, stay together."""
        cluster, classes = self._solved.cluster, defaultdict["Hashable", list[str]](list)
        for key in () if cause.kind in _UNFILTERED else cause.pods:
            info = cluster.pods[cluster.pod_index[key]]
            own = owner_key(info.pod) if is_daemon(info.pod) else info.cls_ignoring_claims
            classes[group.key if (group := job_of(cluster, info.index)) else own].append(key)
        return list(classes.values())

    @cached_property
    def _settled(self) -> Snapshot | None:
        """The cluster in which the plan's pods run and its victims are gone, if that is another one."""
        plan, before = self._solved.plan, self._solved.cluster.snapshot
        if not self._placed or any(step.deallocate for step in plan.steps):
            return None
        gone = {key for step in plan.steps if (key := step.leave or step.mark)}
        running = {key: node for key, node in self._placed.items() if key not in gone}
        after = with_recounted_budgets(before, without_pods(before, gone, ()))
        return with_pods_running(after, plan, running)

    def _after_plan(self, key: str) -> Cluster | None:
        """Return that cluster, in which only a pod and its group are still pending."""
        cluster, snapshot = self._solved.cluster, self._settled
        if snapshot is None:
            return None
        group = job_of(cluster, cluster.pod_index[key])
        own = {cluster.pods[j].key for j in group.members} if group else {key}
        pods = tuple(pod for pod in snapshot.pods if pod.spec.node_name or pod.key in own)
        is_present = any(pod.key == key for pod in pods)  # greedy may evict a pod that it has placed
        return build_cluster(replace(snapshot, pods=pods), like=cluster) if is_present else None

    def _parts(
        self, cause: PendingCause, classes: list[list[str]] | None, *, divides_all: bool
    ) -> Iterator[PendingCause]:
        if not classes:
            yield cause if cause.kind in _UNFILTERED else cause.model_copy(update={"conflict": ()})
            return
        first, parts = self._cores.get(classes[0][0], ()), defaultdict["Hashable", list[str]](list)
        # A class that there was no time for stays with the first one, as long as the filters' cause does.
        default = () if _contradicts(first, cause) else first
        for pods in classes:
            core = self._cores.get(pods[0], default)
            rules = core if divides_all or _contradicts(core, cause) else ()
            parts[frozenset((each.kind, each.field) for each in rules)] += pods
        for pods in parts.values():
            members = set(pods)
            yield self._part(cause, tuple(key for key in cause.pods if key in members))

    def _part(self, cause: PendingCause, pods: tuple[str, ...]) -> PendingCause:
        """Return a cause for some of its pods. A conflict that blames other rules replaces its fact."""
        core, cluster = self._cores.get(pods[0], ()), self._solved.cluster
        rules = tuple(ConflictRule(kind=each.kind, object=each.object, text=each.text) for each in core)
        update: dict[str, object] = {"pods": pods, "conflict": rules}
        filters = None
        if cause.fact and _contradicts(core, cause):
            texts = " + ".join(each.text for each in core)
            update["fact"] = fact("conflict", also=cause.fact.also, constraint=texts)
            filters = {_FILTER_BY_KIND.get(each.kind) for each in core}
        if cause.details and (filters or pods[0] != cause.pods[0]):
            i = cluster.pod_index[pods[0]]
            update["details"] = details_of(self._solved.end, i, lambda j: cluster.pods[j].key, only=filters)
        return cause.model_copy(update=update)


def _contradicts(core: Sequence[Reason], cause: PendingCause) -> bool:
    if not core or cause.fact is None or cause.fact.rule not in _BLAMED_KINDS:
        return False
    blamed = {kind for each in cause.fact.tree() for kind in _BLAMED_KINDS.get(each.rule, ())}
    return blamed.isdisjoint(each.kind for each in core)
