"""Convert between layouts and plans. The framework's filters verify every binding on the way."""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

from ...framework.state.moves import Bind, Deallocate, Leave, Mark
from ..ordering.deferring import attempt
from ..plans.apply import devices_lacking
from .items import OUT

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterator

    from ...encoders.problem import Problem
    from ...framework.state.moves import Move
    from ..ordering.deferring import Attempt
    from ..plans.outcome import Outcome
    from .filtering import Filters
    from .items import Item
    from .layout import Layout


def node_in(outcome: Outcome, item: Item) -> int:
    """Return the node that an item has in a plan."""
    return OUT if item.pod in outcome.victims else outcome.placed.get(item.pod, item.home)


def decode(problem: Problem, layout: Layout, filters: Filters, base: Outcome) -> Attempt:
    """Evict all victims, then bind the pinned pods as `base` does, the filtered pods, and the others."""
    cluster = problem.cluster
    evicted = [item for items in layout.evicted for item in items]
    counts = Counter(item.kind for item in evicted)
    moves: list[Move] = []
    for victims in sorted((problem.victims[k] for k in counts), key=lambda v: (v.priority, v.index)):
        for pod in victims.pods[: counts[victims.index]]:
            moves += [Leave(pod)] if victims.free else [Mark(pod), Leave(pod)]
    pinned = {item.pod for items in layout.pods for item in items if item.pinned}
    moves += [move for move in base.moves if isinstance(move, Deallocate) or move.pod in pinned]
    claims = {key for pod in pinned for key in devices_lacking(cluster, problem.state, pod)}
    chosen = {key: devices for key, devices in base.allocations.items() if key in claims}
    for item, devices in filters.bound.items():
        if not item.pinned:
            moves.append(Bind(item.pod, item.node))
            chosen.update(devices)
    return attempt(cluster, [*moves, *_bindings(problem, layout, filters)], chosen)


def _bindings(problem: Problem, layout: Layout, filters: Filters) -> Iterator[Bind]:
    """Yield the remaining bindings. Pods that spread take turns over their domains.

    Pods with device alternatives come last: they are counted by the smallest, but take the first that fits.
    """
    last = {cls.index for cls in problem.classes if _has_alternatives(problem, cls.pod)}
    seen: Counter[Hashable] = Counter()
    ranked = []
    for item in layout.items:
        if (
            item.home == OUT
            and item.node != OUT
            and not (item.pinned or item in filters.bound or filters.rejects(item))
        ):
            turn = 0
            for spread, _, carries in item.rules.spreads if item.rules else ():
                if carries and (d := spread.domain[item.node]) >= 0:
                    seen[spread, d] += 1
                    turn += spread.counts[d] - spread.carriers[d] + seen[spread, d]
            ranked.append((item.kind in last, -item.weight, turn, item.kind, item.node))
    queues = [iter(cls.pods) for cls in problem.classes]
    for *_, kind, node in sorted(ranked):
        yield Bind(next(queues[kind]), node)


def _has_alternatives(problem: Problem, pod: int) -> bool:
    if (devices := problem.devices) is None:
        return False
    specs = map(devices.spec, devices.private.get(pod, ()))
    return any(len(request.wants) > 1 for spec in specs for request in spec.requests)
