"""Evaluate the queueing hints of an event for the backlog, with the counts of one evaluation for each pod."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..definitions import names
from ..events.changes import Audience
from ..hints.base import ask

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Mapping

    from ..events.changes import Occurrence
    from ..hints.registry import HintMap
    from .backlog import Backlog, UnitKind
    from .metrics import QueueCounts
    from .queued_pod import QueuedPod


def kinds_to_requeue(
    backlog: Backlog,
    hints: Mapping[str, HintMap],
    counts: QueueCounts,
    occurrence: Occurrence,
    among: Callable[[QueuedPod], bool] | None,
) -> list[UnitKind]:
    """Return the kinds whose waiting units an event wakes; `among` is as in `SchedulingQueue.move_all`.

    Units of which it wakes only some members are released, so that the caller evaluates them pod by pod.
    """
    event, label = occurrence.event, str(occurrence.event)
    is_for_all = among is None and occurrence.audience is not Audience.LOWER_OR_EQUAL
    matching = {scheduler: each.matching(event) for scheduler, each in hints.items()}
    registered = {plugin for each in matching.values() for plugin, _ in each}
    answers: dict[Hashable, str] = {}
    woken, divided = [], []
    for kind in backlog.kinds.values():
        if not kind.n_waiting or registered.isdisjoint(kind.rejectors):
            continue
        items, n_woken = backlog.sample(kind), 0
        calls: list[tuple[str, str, int]] = []  # the plugin, its answer, and the number of pods
        for position, n_pods, traits in kind.parts:
            item = items[position]
            if not (is_for_all or (among(item) if among else occurrence.is_evaluated_for(item.pod))):
                continue
            for number, (plugin, registration) in enumerate(matching[item.scheduler]):
                if plugin not in traits:
                    continue
                key = item.scheduler, number, item.priority, traits[plugin]
                if (answer := answers.get(key)) is None:
                    hint, failed = ask(registration.function, item.pod, occurrence.old, occurrence.new)
                    answer = answers[key] = "Error" if failed else hint.text
                    counts.evaluations += plugin != names.GANG_SCHEDULING
                if plugin == names.GANG_SCHEDULING and not position:
                    counts.evaluations += kind.n_waiting  # the members of two groups are not equivalent
                calls.append((plugin, answer, n_pods))
                if answer != "QueueSkip":
                    n_woken += 1
                    break
        if 0 < n_woken < len(kind.parts):
            divided.append(kind)
            continue
        for plugin, answer, n_pods in calls:
            counts.hints[plugin, label, answer] += n_pods * kind.n_waiting
        if n_woken:
            woken.append(kind)
    if divided:
        backlog.release_rows(backlog.waiting_of(divided))
    return woken
