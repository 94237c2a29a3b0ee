"""The packing phase: realise a solution of the aggregate relaxation at or near a tier's bound."""

from __future__ import annotations

from typing import TYPE_CHECKING

from ...models import tiers
from ..packing.node_count import Verdict

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..deadline import Deadline
    from .tier_run import TierRun


def pack_once(run: TierRun) -> None:
    """Make one quick attempt to pack a placement tier, and those below it, to their bounds."""
    names = _names(run)
    if names and run.state.filling.worthwhile:
        until = run.until.fraction(run.params.packing_share)
        _try(run, run.state.bound(run.name), names[1:], run.params.packing.efforts[0], until)


def pack(run: TierRun) -> None:
    """Search for a plan that attains a placement tier's bound, or beats the best plan."""
    state, params = run.state, run.params
    names = _names(run)
    if not names or not state.filling.worthwhile:
        return
    until = run.until.fraction(params.packing_share)
    for effort in params.packing.efforts:
        for target in _targets(state.value(run.name), state.bound(run.name)):
            for below in (names[1:], []) if names[1:] else ([],):
                if state.value(run.name) >= target:
                    break
                if until.expired or not run.open():
                    return
                # little effort is enough once
                _try(run, target, below, effort, until, again=effort > params.packing.efforts[0])


def _try(
    run: TierRun, target: int, below: Sequence[str], effort: int, until: Deadline, *, again: bool = False
) -> None:
    """Offer the plan that packing finds, if any; earlier targets are retried only on request."""
    fixed, filling = [*run.state.fixed, (run.name, target)], run.state.filling
    if filling.tried(fixed, below, effort) and not again:
        return
    found = filling.plan(fixed, below, effort, until)
    if found is not None:
        _offer(run, found)


def _offer(run: TierRun, counts: Mapping[tuple[int, int], int]) -> None:
    places = [(node, (cls,)) for (cls, node), count in counts.items() for _ in range(count)]
    run.local.adopt(places, {v.index: v.size for v in run.state.problem.victims}, run.until)


def count_nodes(run: TierRun) -> None:
    """Decide over all patterns of a node whether a tier of placed pods attains its bound; lower it if not."""
    state, name, params = run.state, run.name, run.params
    if not _names(run) or not state.filling.countable:
        return
    until, told = run.until.fraction(params.node_count_share), True
    if not state.filling.node_count.lists(name, until.remaining):
        return
    for target in range(state.bound(name), state.value(name), -1):
        if until.expired or not run.open() or state.value(name) >= target:
            return
        answer = state.filling.node_count.decide(state.fixed, name, target, until)
        if answer.verdict is Verdict.ATTAINED:
            _offer(run, answer.counts)
            return
        told &= answer.verdict is Verdict.REFUTED
        if told:
            state.add_bound(name, target - 1)


def _names(run: TierRun) -> Sequence[str]:
    """Return the tiers from this placement tier down to the last one; empty for any other tier."""
    state = run.state
    every = [tier.name for tier in state.incumbent.valuation.tiers]
    placing = {tiers.scheduled(level) for level in state.problem.levels}.intersection(every)
    if run.name not in placing:
        return ()
    last = max(map(every.index, placing))
    return every[every.index(run.name) : last + 1]


def _targets(value: int, bound: int) -> Iterator[int]:
    """Yield the bound, then increasingly distant targets, while they beat the incumbent."""
    step = 0
    while bound - step > value:
        yield bound - step
        step = max(1, 2 * step)
