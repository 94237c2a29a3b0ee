"""The decisions of a round on the live index, in the form of a `RoundPlan`.

As under greedy, a pending pod keeps its first message unless a log, a controller or a PDB reads it.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.rules.budgets import budgets
from ...framework.runs.diagnosis import Diagnosis, diagnose_alone
from ...framework.workload.reasons import reasons_of_group
from ...simulation.effects import UNSCHEDULABLE
from ...simulation.job_kinds import Waiting
from .awaited_victims import AwaitedVictims

if TYPE_CHECKING:
    from collections.abc import Collection, Mapping, Sequence

    from ...framework.dra.allocation import Allocation
    from ...framework.queue.queued_pod import QueuedPod, Verdict
    from ...framework.state.state import State
    from ...simulation.job_kinds import JobKind
    from ...simulation.live_round import LiveRound, Targets

_NO_VICTIMS: Final = AwaitedVictims({}, {})


class LivePlan:
    """Bindings that are valid in any order, and lead to the state `end`."""

    victims = _NO_VICTIMS
    is_spent = False
    unblocked = ()

    def __init__(self, live: LiveRound, targets: Targets, end: State) -> None:
        self.placed = {key: position for position, key in enumerate(targets)}
        self.claims_to_release: list[str] = []
        self.allocations: Mapping[str, Allocation] = {}
        self._targets = dict(targets)
        self._record = live.effects.world.record
        pending = [job for job in live.jobs if job[0][0].key not in targets]
        self._kinds = {item.key: kind for items, kind in pending for item in items}
        self._verdicts = {kind: live.kinds.verdict(end, kind) for kind in {kind for _, kind in pending}}
        self._are_messages_read = self._record.sink is not None or bool(pending and budgets(live.cluster))
        self._diagnoses: dict[str, Diagnosis] = {}
        by_kind: dict[JobKind, Diagnosis] = {}
        for items, kind in pending:
            if self._are_messages_read or kind.has_owner or not items[0].unschedulable_count:
                self._diagnose(live, end, items, kind, by_kind)

    def _diagnose(
        self,
        live: LiveRound,
        end: State,
        items: Sequence[QueuedPod],
        kind: JobKind,
        by_kind: dict[JobKind, Diagnosis],
    ) -> None:
        cluster, pdb_tracker = live.cluster, live.effects.disruptions.pdb_tracker(live.cluster)
        group = live.kinds.group(items) if kind.is_gang else None
        reasons = reasons_of_group(cluster, end, group, pdb_tracker) if group else {}
        i = group.pending[0] if group else live.index.index_of(items[0].key)
        if i not in reasons and kind not in by_kind:
            by_kind[kind] = diagnose_alone(framework_for(cluster, i), end, i, pdb_tracker)
        diagnosis = Diagnosis(*reasons[i]) if i in reasons else by_kind[kind]
        self._diagnoses.update((item.key, diagnosis) for item in items)

    def take_targets(self, keys: Collection[str]) -> dict[str, str]:
        """Remove and return the nodes of those pods that are placed, in the plan's order."""
        placed = sorted((key for key in keys if key in self._targets), key=self.placed.__getitem__)
        return {key: self._targets.pop(key) for key in placed}

    def prerequisites(self, keys: Collection[str]) -> Collection[str]:
        """Return no pods."""
        return ()

    def diagnosis(self, item: QueuedPod) -> Diagnosis | None:
        """Return why a pod stays pending; None if it does not."""
        if item.key in self._diagnoses or item.key not in self._kinds:
            return self._diagnoses.get(item.key)
        verdict, awaits_gang = self._verdicts[self._kinds[item.key]]
        condition = item.pod.condition("PodScheduled")
        plugins = (names.GANG_SCHEDULING,) if awaits_gang else verdict.plugins
        return Diagnosis((condition.message or "") if condition else "", plugins)

    def awaited(self, members: Sequence[str]) -> Collection[str]:
        """Return the plugins whose events retry a pending group."""
        return self._kinds[members[0]].awaited

    def verdict(self, key: str) -> Verdict | None:
        """Return the verdict of a pending pod's kind, if the queue may repeat it."""
        kind = self._kinds.get(key)
        return None if kind is None or self._are_messages_read or kind.has_owner else self._verdicts[kind][0]

    def count(self, verdict: Verdict, n_attempts: int) -> None:
        """Count the failed attempts of some jobs."""
        assert isinstance(verdict, Waiting)
        metrics, n_pods = self._record.metrics, n_attempts * verdict.kind.size
        self._record.wasted += n_pods
        metrics.attempts[UNSCHEDULABLE] += n_pods
        for plugin in () if self._verdicts[verdict.kind][1] else verdict.plugins:
            metrics.rejections[plugin] += n_pods
