"""Run local search from the incumbent, guided and bounded by the pool relaxation."""

from __future__ import annotations

from functools import cached_property
from random import Random
from typing import TYPE_CHECKING, Final

from ...models import tiers
from ..backends.interrupts import run_interruptibly
from ..bounds.capacities import capacities_of
from ..bounds.pool_relaxation import node_pools
from ..bounds.trivial import trivial_bound
from ..deadline import Deadline, monotonic
from ..local.building import build_layout
from ..local.construction import load, pack, repair
from ..local.decoding import decode, node_in
from ..local.items import OUT
from ..local.search import Descent
from ..ordering.decoding import complete, salvage
from ..plans.apply import new_allocations
from ..plans.objective import end_state, valuate

if TYPE_CHECKING:
    from ..bounds.pool_relaxation import Selection
    from ..plans.outcome import Outcome
    from .state import SearchState

# Moves without a gain after which a descent ends: a base, and a number for each pending pod.
_PATIENCE: Final = 1_000
_PATIENCE_PER_POD: Final = 3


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
        self._offered = 0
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
    def started(self) -> bool:
        """Whether the search has run."""
        return self._base is not None

    @property
    def complete(self) -> bool:
        """Whether the search has run, and may move at least nine tenths of the pods that have a node."""
        if not self.started:
            return False
        pending = [i for i in self._descent.layout.items if i.home == OUT and i.region.nodes]
        return 10 * sum(item.pinned for item in pending) <= len(pending)

    def covers(self, name: str) -> bool:
        """Whether a tier can be left to local search."""
        return name in self._names and self.complete

    @cached_property
    def _descent(self) -> Descent:
        start = monotonic()
        end = end_state(self._problem.cluster, self._state.incumbent.best)
        layout = build_layout(self._problem, self._names, end)
        self._decoding_seconds = 2 * (monotonic() - start) + 3 * self._state.validation_seconds
        return Descent(layout, len(self._names), node_pools(self._problem).tolist(), self._random)

    def improve(self, until: Deadline) -> bool:
        """Search until it stalls, with more patience at each call; False if there was nothing to try."""
        descent, fresh, moves = self._descent, self._base is None, self._descent.moves
        until = min(until, self._state.deadline.reserving(self._decoding_seconds))
        if until.expired:
            return False
        if self._base is not self._state.incumbent.best:
            self._base = best = self._state.incumbent.best
            self._load([node_in(best, item) for item in descent.layout.items])
            self._offered = descent.layout.cost
        _, interrupted = run_interruptibly(lambda: self._search(until, fresh=fresh), descent.stop)
        self._state.interrupted |= interrupted
        self._patience *= 2
        self._offer()
        return descent.moves > moves

    def _search(self, until: Deadline, *, fresh: bool) -> None:
        descent = self._descent
        if fresh:
            self._start(until)
        descent.run(self._patience, until.fraction(0.6))
        for tier in range(len(self._names)):
            self._set_floors(until.fraction(0.3), tier + 1)
            if tier in descent.open_tiers() and not (until.expired or descent.stopped):
                descent.focus(tier, self._patience, until.fraction(0.4))
                descent.run(self._patience, until.fraction(0.6))

    def _start(self, until: Deadline) -> None:
        """Try the incumbent briefly; if tiers stay open, pack the solution of the relaxation as well."""
        descent, layout = self._descent, self._descent.layout
        self._set_floors(Deadline.after(0), len(self._names))
        descent.run(min(_PATIENCE, self._patience) // 2, until.fraction(0.1))
        if not descent.open_tiers():
            return
        selection = self._ideal(until.fraction(0.5))
        if selection is None or descent.stopped or not descent.open_tiers():
            return
        saved, cost = layout.save(), layout.cost
        left = pack(layout, descent.chains, capacities_of(self._problem), selection, self._random, until)
        descent.place_all(left, self._patience // 2, until.fraction(0.8))
        repair(layout)
        descent.run(self._patience // 2, until)
        if layout.cost > cost:
            layout.restore(saved)

    def _ideal(self, until: Deadline) -> Selection | None:
        """Solve the relaxation lexicographically and aim at its values; None if time runs out."""
        held: list[tuple[str, int]] = []
        values = self._values()
        for k, (name, value) in enumerate(values):
            held.append((name, self._bound(name, held, until, value if held == values[:k] else None)))
        return None if until.expired else self._state.pools.selection()

    def _values(self) -> list[tuple[str, int]]:
        """Return the layout's value of each tier."""
        each = zip(self._names, self._offsets, self._descent.costs(), strict=True)
        return [(name, self._state.incumbent.cost(name, cost - offset)) for name, offset, cost in each]

    def _set_floors(self, until: Deadline, count: int) -> None:
        """Bound the first tiers, each given the layout's values of the tiers above."""
        values = self._values()
        for k, (name, value) in enumerate(values[:count]):
            self._bound(name, values[:k], until, value)

    def _bound(
        self, name: str, held: list[tuple[str, int]], until: Deadline, attained: int | None = None
    ) -> int:
        """Bound the tier below the `held` ones, and make the bound its floor."""
        incumbent = self._state.incumbent
        given = tuple(incumbent.cost(*pair) for pair in held)
        wanted = incumbent.bound(name, given) != attained and not (until.expired or self._descent.stopped)
        if wanted and (found := self._state.pools.bound(name, held, until)) is not None:
            incumbent.tell(name, found, given)
        bound = incumbent.bound(name, given)
        assert bound is not None  # every tier has a trivial bound
        self._descent.floors[len(held)] = incumbent.cost(name, bound) + self._offsets[len(held)]
        return bound

    def _offer(self) -> None:
        """Decode the layout if it has improved. Classes that the filters reject are pinned from then on."""
        state, layout, start = self._state, self._descent.layout, monotonic()
        if layout.cost >= self._offered:
            return
        self._offered = layout.cost
        tried = decode(self._problem, layout, state.incumbent.best)
        if (outcome := tried.outcome()) is not None:
            value = valuate(self._problem.cluster, outcome, state.options.prefer, end=tried.end)
            state.incumbent.offer(outcome, value)  # decoding was its replay
        else:
            chosen = new_allocations(self._problem.state, tried.end)
            kept = salvage(self._problem, tried.moves, chosen)
            state.offer(*complete(self._problem, kept, chosen, until=state.deadline))
            self._pin({move.pod for move in tried.rejected})
        self._base = state.incumbent.best
        self._decoding_seconds = monotonic() - start
        state.report_known(next((n for n in self._names if not state.closed(n)), self._names[-1]))

    def _pin(self, pods: set[int]) -> None:
        """Fix the classes of these pods, and their gangs, as the incumbent has them."""
        layout = self._descent.layout
        pending = [item for item in layout.items if item.home == OUT]
        kinds = {m.kind for i in pending if i.pod in pods for m in (i.gang.members if i.gang else (i,))}
        for item in pending:
            item.pinned |= item.kind in kinds
        self._load(layout.save())
        self._offered = layout.cost + 1

    def _load(self, nodes: list[int]) -> None:
        """Load an assignment. Pinned pods, and the victims on their nodes, follow the incumbent."""
        layout, best = self._descent.layout, self._state.incumbent.best
        taken = {node_in(best, item) for item in layout.items if item.pinned and item.home == OUT} - {OUT}
        for item in layout.items:
            if item.home in taken and item.pod in best.victims:
                for member in item.gang.members if item.gang else (item,):
                    member.pinned = True
        load(layout, [node_in(best, i) if i.pinned else n for i, n in zip(layout.items, nodes, strict=True)])
