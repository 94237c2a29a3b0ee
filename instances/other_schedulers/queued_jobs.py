"""Jobs in queues, and the translation of their preemption rules into victim classes and priorities.

The adapters for Kueue, Volcano and KAI share this module. Running jobs that the same pending jobs may preempt
form a *victim class*. Its name is stored in their pods' `Queueing.victim_class`, and in the preemptors'
`Queueing.preempts`.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final

from ...models.kubernetes.queueing import NO_PRIORITY, UNQUEUED

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping, Sequence

    from ...models.kubernetes.meta import KubeObject
    from ...models.kubernetes.pod import Pod
    from .translation import Translation

MAX_QUEUE_DEPTH: Final = 32


@dataclass(eq=False)
class QueuedJob:
    """Pods that wait in a queue, or hold its quota; `usage` is by quota name."""

    queue: str
    priority: int
    pods: list[Pod]
    usage: Counter[str] = field(default_factory=Counter)

    @property
    def running(self) -> list[Pod]:
        """The pods that have a node."""
        return [pod for pod in self.pods if pod.spec.node_name]

    @property
    def pending(self) -> list[Pod]:
        """The pods that have no node."""
        return [pod for pod in self.pods if not pod.spec.node_name]


PreemptionRule = tuple["Sequence[QueuedJob]", "Sequence[QueuedJob]"]
"""Preemptors, and the jobs that each of them may preempt."""


def allow_preemption(
    translation: Translation,
    system: str,
    rules: Iterable[PreemptionRule],
    unmodelled: Iterable[PreemptionRule] = (),
) -> None:
    """Let pending jobs preempt running ones, on any node.

    The objective requires a victim's priority to be below its preemptor's. That need not hold when quota is
    reclaimed, so such a victim gets a priority just below that of its lowest preemptor.

    The victims of `unmodelled` rules get a class that no pod preempts. A plan cannot evict them, but the
    system's own result can then be replayed and scored.
    """
    rules = [(preemptors, victims) for preemptors, victims in rules if victims]
    n_modelled, modelled = len(rules), {victim for _, victims in rules for victim in victims}
    rules += [
        (preemptors, [job for job in victims if job not in modelled]) for preemptors, victims in unmodelled
    ]
    rules_by_victim: dict[QueuedJob, list[int]] = {}
    for rule_index, (_, victims) in enumerate(rules):
        for victim in victims:
            rules_by_victim.setdefault(victim, []).append(rule_index)
    lowest_preemptor = [min(job.priority for job in preemptors) for preemptors, _ in rules]
    class_by_rules: dict[tuple[int, ...], str] = {}
    original_victim_priorities = []
    for victim, rule_indices in rules_by_victim.items():
        name = class_by_rules.setdefault(tuple(rule_indices), f"{system}-{len(class_by_rules)}")
        original_victim_priorities += [pod.priority for pod in victim.running]
        # Without a reservation the pods are charged one by one, so that evicting one frees its quota.
        translation.set_queueing(victim.running, victim_class=name, reserved=False)
        priority = min(victim.priority, *(lowest_preemptor[rule_index] - 1 for rule_index in rule_indices))
        translation.set_priority(victim.running, max(priority, NO_PRIORITY))
    for rule_index, (preemptors, _) in enumerate(rules[:n_modelled]):
        names = tuple(name for rule_indices, name in class_by_rules.items() if rule_index in rule_indices)
        translation.set_queueing((pod for job in preemptors for pod in job.pending), preempts=names)
    if original_victim_priorities:
        _warn_of_scheduler_preemption(translation, system, min(original_victim_priorities))


def _warn_of_scheduler_preemption(translation: Translation, system: str, lowest_victim_priority: int) -> None:
    """Add a caveat to the pending pods for which kube-scheduler could evict a member of a victim class.

    kube-scheduler compares the original priorities, which are those of `translation.pods`.
    """

    def outranks_a_victim(pod: Pod) -> bool:
        queueing = translation.current(pod).spec.queueing or UNQUEUED
        evicts_below = min(pod.priority, queueing.evicts_below)
        return pod.spec.preemption_policy != "Never" and lowest_victim_priority < evicts_below

    translation.caveat(
        f"not modelled: kube-scheduler's preemption of pods that {system} may preempt too",
        (pod for pod in translation.pods if not pod.spec.node_name and outranks_a_victim(pod)),
        "pending",
    )


def queue_parents[Queue: "KubeObject"](
    translation: Translation, queues: Mapping[str, Queue], parent_of: Callable[[Queue], str], path: str
) -> dict[str, str]:
    """Return each queue's parent, empty if the input lacks it; raise InputError for a cycle.

    `path` is the field that names the parent, for the error.
    """
    parents = {name: parent_of(item) if parent_of(item) in queues else "" for name, item in queues.items()}
    for name, item in queues.items():
        ancestor = name
        for _ in range(MAX_QUEUE_DEPTH):
            ancestor = parents.get(ancestor, "")
        if ancestor:
            raise translation.error(item, path, f"must form a tree of at most {MAX_QUEUE_DEPTH} levels")
    return parents
