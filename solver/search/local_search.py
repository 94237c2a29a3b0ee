"""Run local search from the incumbent, guided and bounded by the pool relaxation."""

from __future__ import annotations

from contextlib import AbstractContextManager, nullcontext
from functools import cached_property
from random import Random
from typing import TYPE_CHECKING, Final

from ...encoders import ENCODERS
from ...models import tiers
from ..backends.interrupts import on_interrupt
from ..bounds.capacities import capacities_of
from ..bounds.pool_relaxation import node_pools
from ..bounds.trivial import trivial_bound
from ..deadline import Deadline, monotonic
from ..kernel.compiler import load_loops
from ..kernel.refilling import Refilling
from ..local.building import build_layout
from ..local.construction import Place, arrange, fill, load, pack
from ..local.decoding import decode, node_in
from ..local.filtering import COUNTED, Filters, uncounted_classes
from ..local.items import OUT
from ..local.search import Descent
from ..ordering.decoding import complete, salvage
from ..plans.apply import new_allocations
from ..plans.objective import valuate

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from ..bounds.pool_relaxation import Selection
    from ..kernel.compiler import Loops
    from ..local.items import Item
    from ..local.layout import Layout
    from ..plans.outcome import Outcome
    from .state import SearchState

# Moves without a gain after which a descent ends: a base, and a number for each pending pod.
_PATIENCE: Final = 1_000
_PATIENCE_PER_POD: Final = 3
# Time slices for repacking; it stops at the first that gains little.
_SLICES: Final = 8
# The gap, as a share of a tier's value, up to which that value is likely to be final.
_NARROW_GAP: Final = 0.05


class LocalSearch:
    """The local search of one problem. It keeps its layout between calls."""

    def __init__(self, state: SearchState) -> None:
        self._state, self._problem = state, state.problem
        self._random = Random(state.options.seed)
        names = list(state.incumbent.valuation.by_name())
        self._names = names[: names.index(tiers.FALLBACK) + 1]
        self._offsets = [trivial_bound(self._problem.cluster, name) for name in self._names]
        pending = len(self._problem.cluster.pending)
        self._patience = min(_PATIENCE, state.decisions) + _PATIENCE_PER_POD * pending
        self._base: Outcome | None = None
        self._exhausted: Outcome | None = None
        self._packing: tuple[list[int], list[Item], int] | None = None
        self._offered = 0
        self.started = False
        self._loops: Loops | None = None
        self._filtered: set[int] = set()
        self._decoding_seconds = 0.0

    @property
    def useful(self) -> bool:
        """Whether there is time, and an open tier that local search can improve."""
        state, problem = self._state, self._problem
        if (
            state.interrupted
            or state.deadline.expired
            or not problem.fits_in_64_bits
            or problem.cluster.asked
        ):
            return False
        if not state.params.local_share or all(map(state.closed, self._names[: state.options.tiers])):
            return False
        return any(item.home == OUT and not item.pinned for item in self._descent.layout.items)

    @property
    def complete(self) -> bool:
        """Whether the search has run, and has counters for nine tenths of the pods that have a node."""
        if not self.started:
            return False
        pending = [i for i in self._descent.layout.items if i.home == OUT and i.region.nodes]
        return 10 * sum(i.pinned or i.kind in self._filtered for i in pending) <= len(pending)

    def covers(self, name: str) -> bool:
        """Whether a tier can be left to local search."""
        return name in self._names and self.complete

    @cached_property
    def _descent(self) -> Descent:
        start = monotonic()
        layout = build_layout(self._problem, self._names)
        self._filter(layout, uncounted_classes(self._problem))
        self._decoding_seconds = 2 * (monotonic() - start) + 3 * self._state.validation_seconds
        return Descent(
            layout,
            len(self._names),
            node_pools(self._problem).tolist(),
            self._random,
            self._state.options.workers,
        )

    @cached_property
    def _filters(self) -> Filters:
        return Filters(self._problem)

    def _filter(self, layout: Layout, classes: set[int]) -> None:
        """Check more classes through the filters, together with the victims that could be in their way."""
        problem, new = self._problem, classes - self._filtered
        if not new:
            return
        related = (r for f in ENCODERS if f.name not in COUNTED for r in f.order_sensitive(problem))
        victims = {v.index for r in related if r.carrier.index in new for v in r.victims}
        victims |= {v.index for v in problem.victims if problem.cluster.pods[v.pod].pod.spec.resource_claims}
        self._filtered |= new
        for item in layout.items:
            wanted = item.kind in (new if item.home == OUT else victims)
            if wanted and not (item.rules and self._filters in item.rules.ties):
                if item.node != OUT:
                    layout.take(item)
                item.join(self._filters)
                if item.home != OUT:
                    self._filters.change(item, item.home, -1)

    def persist(self, until: Deadline) -> None:
        """Search again and again until a search gains nothing; then wait for another incumbent."""
        incumbent = self._state.incumbent
        while self._exhausted is not incumbent.best and self.useful and not until.expired:
            self._exhausted = incumbent.best
            self.improve(until)

    def improve(self, until: Deadline) -> bool:
        """Search until it stalls, with more patience at each call; False if there was nothing to try."""
        descent, fresh, moves = self._descent, not self.started, self._descent.moves
        until = min(until, self._state.deadline.reserving(self._decoding_seconds))
        if until.expired:
            return False
        self.started = True
        self._follow_incumbent()
        with on_interrupt(self._stop):
            self._search(until, fresh=fresh)
        self._state.interrupted |= descent.stopped
        self._patience *= 2
        self._offer()
        return descent.moves > moves

    def adopt(self, places: Iterable[Place], leaving: Mapping[int, int], until: Deadline) -> None:
        """Offer the packing of a search that knows only capacity, after repairing it for all other rules.

        `leaving` counts the victims by class.
        """
        self._adopt(lambda: arrange(self._descent.layout, places, leaving), until)

    def adopt_nodes(self, nodes: Mapping[int, int], until: Deadline) -> None:
        """Do the same with the node of each placed pod, and `OUT` for each victim."""
        self._adopt(lambda: self._load([nodes.get(i.pod, i.home) for i in self._descent.layout.items]), until)

    def _adopt(self, start: Callable[[], list[Item] | None], until: Deadline) -> None:
        descent, layout = self._descent, self._descent.layout
        self._follow_incumbent()
        saved, cost = layout.save(), layout.cost
        with on_interrupt(self._stop):
            left = start() or []
            descent.place_all(left, self._patience // 2, until.fraction(0.5))
            fill(layout, until)
            self._set_floors(Deadline.after(0), len(self._names))
            if left or (self.started and layout.cost > cost):
                descent.run(self._patience // 2, until)
        self._state.interrupted |= descent.stopped
        if layout.cost > cost:
            layout.restore(saved)
        self._offer()

    def _stop(self) -> None:
        self._descent.stop()
        self._state.subsets.stop()

    def _follow_incumbent(self) -> None:
        layout, best = self._descent.layout, self._state.incumbent.best
        if self._base is not best:
            self._base = best
            if any(item.pinned and item.node != node_in(best, item) for item in layout.items):
                self._packing = None
            self._load([node_in(best, item) for item in layout.items])
            self._offered = layout.cost
        self._set_floors(Deadline.after(0), len(self._names))

    def _search(self, until: Deadline, *, fresh: bool) -> None:
        descent = self._descent
        if fresh:
            self._start(until)
        if self._packing is not None:
            self._finish_packing(until)
        # The first call leaves the time to the exact methods, which may close the gap at once.
        while not fresh and self._refill(until, 0.6):
            descent.run(self._patience, until.fraction(0.1))
            with self._refilling_meanwhile(until):
                self._set_floors(until.fraction(0.1), len(self._names))
        descent.run(self._patience, until.fraction(0.6))
        with self._refilling_meanwhile(until):
            self._close_tiers(until.fraction(0.8))
            if fresh and self._loops and self._refilling.has_gained:
                self._set_floors(until.fraction(0.5), len(self._names))
                return
        for tier in range(len(self._names)):
            self._set_floors(until.fraction(0.3), tier + 1)
            if tier in descent.open_tiers() and not (until.expired or descent.stopped):
                descent.focus(tier, self._patience, until.fraction(0.4))
                descent.run(self._patience, until.fraction(0.6))

    def _start(self, until: Deadline) -> None:
        """Improve the incumbent briefly; if tiers stay open, pack the solution of the relaxation as well."""
        descent, layout = self._descent, self._descent.layout
        descent.run(min(_PATIENCE, self._patience) // 2, until.fraction(0.04))
        self._refill(until, 0.12 if self._parallel else 0.3)
        with self._refilling_meanwhile(until):
            self._close_tiers(until.fraction(0.8))
            selection = self._ideal(until.fraction(0.5)) if descent.open_tiers() else None
        self._refill(until, 0.1)  # now with floors at which to stop
        if selection is None or descent.stopped or not descent.open_tiers():
            return
        with self._refilling_meanwhile(until):
            saved = layout.save()
            left = pack(layout, descent.chains, capacities_of(self._problem), selection, self._random, until)
            self._packing = layout.save(), left, sum([item.units for item in left])
            layout.restore(saved)

    @property
    def _parallel(self) -> bool:
        return self._state.options.workers > 1

    def _refilling_meanwhile(self, until: Deadline) -> AbstractContextManager[None]:
        """Run the compiled search on a second core during a block that needs only one."""
        if self._loops and self._parallel and self._descent.open_tiers() and not until.expired:
            return self._refilling.meanwhile(self._loops, until)
        return nullcontext()

    def _refill(self, until: Deadline, share: float) -> bool:
        """Run the compiled search for a share of the time, if it is ready; return whether it gained."""
        if not self._descent.open_tiers() or self._descent.stopped:
            return False
        self._loops = self._loops or load_loops(until.fraction(0.3))
        return self._loops is not None and self._refilling.improve(self._loops, until.fraction(share))

    @cached_property
    def _refilling(self) -> Refilling:
        return Refilling(self._descent, build_layout(self._problem, self._names), self._state.options.seed)

    def _finish_packing(self, until: Deadline) -> None:
        """Place the pods that the packing has left over, and descend from it if it becomes the best layout.

        A packing that still improves is saved before victims are added, and the next search continues it.
        """
        assert self._packing is not None
        descent, layout = self._descent, self._descent.layout
        saved, cost = layout.save(), layout.cost
        (nodes, left, first), self._packing = self._packing, None
        layout.restore(nodes)
        before = size = sum([item.units for item in left])
        for _ in range(_SLICES):
            last, size = size, descent.place_all(left, self._patience, until.fraction(0.2))
            if not 0 < size <= (0.97 if size < first / 8 else 0.8) * last:
                break
        if 0 < size <= first / 4:
            if size < before:
                self._packing = layout.save(), list(left), first
            descent.make_space(left, self._patience // 2, until.fraction(0.7))
        fill(layout, until)
        if size <= first / 4:
            descent.run(self._patience // 2, until.fraction(0.6))
        if layout.cost > cost:
            layout.restore(saved)

    def _ideal(self, until: Deadline) -> Selection | None:
        """Solve the relaxation lexicographically and aim at its values; None if time runs out."""
        fixed: list[tuple[str, int]] = []
        values = self._values()
        for k, (name, value) in enumerate(values):
            fixed.append((name, self._bound(name, fixed, until, value if fixed == values[:k] else None)))
        return None if until.expired else self._state.pools.selection()

    def _values(self) -> list[tuple[str, int]]:
        """Return the layout's value of each tier."""
        each = zip(self._names, self._offsets, self._descent.costs(), strict=True)
        return [(name, self._state.incumbent.cost(name, cost - offset)) for name, offset, cost in each]

    def _close_tiers(self, until: Deadline) -> None:
        """Try to prove the layout's values by the pool and subset relaxations, down to the first failure."""
        values, share = self._values(), self._state.params.subset_share / 2
        for k, (name, value) in enumerate(values):
            gap = self._bound(name, values[:k], until, value) != value
            if gap and not (until.expired or self._descent.stopped):
                plan = {i.pod: i.node for i in self._descent.layout.items if i.node != i.home}
                self._state.bound_by_subsets(name, values[:k], value, plan, until.fraction(share))
            if self._bound(name, values[:k], until, value) != value:
                return

    def _set_floors(self, until: Deadline, count: int) -> None:
        """Bound the first tiers, each given the layout's values of the tiers above.

        Below a wide gap those values will probably change, so the costly bounds are left out.
        """
        values, stable = self._values(), True
        for k, (name, value) in enumerate(values[:count]):
            bound = self._bound(name, values[:k], until, value)
            if bound != value and stable and not until.expired:
                self._state.bound_by_victim_sets(name, values[:k], value, until)
                bound = self._bound(name, values[:k], until, value)
            stable &= abs(value - bound) <= max(1, _NARROW_GAP * value)

    def _bound(
        self, name: str, fixed: list[tuple[str, int]], until: Deadline, attained: int | None = None
    ) -> int:
        """Bound the tier below the `fixed` ones, and make the bound its floor."""
        incumbent = self._state.incumbent
        given = self._state.costs_of(fixed)
        wanted = incumbent.bound(name, given) != attained and not (until.expired or self._descent.stopped)
        if wanted and (found := self._state.pools.bound(name, fixed, until)) is not None:
            incumbent.add_bound(name, found, given)
        bound = incumbent.bound(name, given)
        assert bound is not None  # every tier has a trivial bound
        self._descent.floors[len(fixed)] = incumbent.cost(name, bound) + self._offsets[len(fixed)]
        return bound

    def _offer(self) -> None:
        """Decode the layout if it has improved."""
        state, layout, start = self._state, self._descent.layout, monotonic()
        if layout.cost >= self._offered:
            return
        self._offered = layout.cost
        tried = decode(self._problem, layout, self._filters, state.incumbent.best)
        if (outcome := tried.outcome()) is not None:
            value = valuate(self._problem.cluster, outcome, state.options.prefer, end=tried.end)
            state.incumbent.offer(outcome, value)  # decoding was its replay
        else:
            chosen = new_allocations(self._problem.state, tried.end)
            kept = salvage(self._problem, tried.moves, chosen)
            state.offer(*complete(self._problem, kept, chosen, until=state.deadline))
            self._restrict({move.pod for move in tried.rejected})
        self._base = state.incumbent.best
        self._decoding_seconds = monotonic() - start
        state.report_known(next((n for n in self._names if not state.closed(n)), self._names[-1]))

    def _restrict(self, rejected: set[int]) -> None:
        """Check the classes of rejected pods through the filters; pin those that were checked already."""
        layout, nodes = self._descent.layout, self._descent.layout.save()
        pending = [item for item in layout.items if item.home == OUT]
        again = [item for item in pending if item.pod in rejected and item.kind in self._filtered]
        kinds = {m.kind for item in again for m in (item.gang.members if item.gang else (item,))}
        for item in pending:
            item.pinned |= item.kind in kinds
        self._packing = None
        self._filter(layout, {item.kind for item in pending if item.pod in rejected})
        self._load(nodes)
        self._offered = layout.cost + 1

    def _load(self, nodes: list[int]) -> None:
        """Load an assignment. Pinned pods, partly placed trees and their victims follow the incumbent."""
        layout, best = self._descent.layout, self._state.incumbent.best
        if self._filtered:
            self._filters.prefer(best)
        for tree in dict.fromkeys(i.gang for i in layout.items if i.gang and i.gang.leaves):
            partly = 0 < sum(member.pod in best.placed for member in tree.members) < tree.quorum
            for member in tree.members:
                member.pinned |= partly
        taken = {node_in(best, item) for item in layout.items if item.pinned and item.home == OUT} - {OUT}
        for item in layout.items:
            if item.home in taken and item.pod in best.victims:
                for member in item.gang.members if item.gang else (item,):
                    member.pinned = True
        load(layout, [node_in(best, i) if i.pinned else n for i, n in zip(layout.items, nodes, strict=True)])
