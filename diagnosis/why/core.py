"""Find a minimal core: a set of rules that together keep a pod pending, none of which is redundant.

Each rule is a `Reason`, and to *lift* it is to remove it from the round. A set of reasons is a core if no
admissible plan places the pod while they apply and all other reasons are lifted. It is minimal if lifting any
one of them makes the pod placeable. The search drops reasons one at a time, as long as the rest remains a
core.

Lifting a rule can also make a pod harder to place: a node that a selector excluded may now count in a spread
constraint. Each remaining reason is therefore checked again against the final core. Its *witness* is a plan
that places the pod with only that reason lifted or, failing that, with the reasons outside the core lifted
too.
"""

from __future__ import annotations

from collections import deque
from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from ...runtime.deadline import NEVER, Deadline, OutOfTime
from .placeable import Verdict, options_for_step, placeable
from .reasons import lifted

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ...framework.index.cluster import Cluster
    from ...models.snapshot import Snapshot
    from ...solver.options import SolveOptions
    from .placeable import Placeability
    from .reasons.base import Reason


class Witness(NamedTuple):
    """The result of trying to place the pod with one reason of a core lifted.

    With `only_this_lifted`, all other reasons still applied. Otherwise only those of the core did.
    """

    answer: Placeability
    only_this_lifted: bool


NON_MONOTONE_KINDS = ("topologySpread", "podAffinity", "terminating", "custom")
"""With a reason of these kinds, lifting a rule may make a pod less placeable."""


@dataclass(frozen=True, eq=False)
class Core:
    """The reasons that keep a pod pending.

    Attributes
    ----------
    reasons : tuple of Reason
        The core; empty if no plan places the pod although every listed reason is lifted.
    witnesses : tuple of Witness
        For each reason, the plan that places the pod once that reason is lifted.
    proven : bool
        Whether it is proven that the core keeps the pod pending, and that each removal places it.
    n_rounds : int
        How many rounds were solved.
    """

    reasons: tuple[Reason, ...]
    witnesses: tuple[Witness, ...]
    proven: bool
    n_rounds: int


@dataclass(eq=False)
class CoreSearch:
    """Minimises cores of one round, and caches whether the pods can be placed under each set of reasons.

    No plan places the pods in `Snapshot.asked`. `reasons` has all reasons, in the order in which they are
    dropped, and `like` is the index of the round. A query that starts after `cutoff` raises `OutOfTime`.
    Without `shows_witnesses`, each witness has the reasons outside the core lifted too, which saves queries.
    """

    snapshot: Snapshot
    reasons: Sequence[Reason]
    options: SolveOptions
    like: Cluster | None
    cutoff: Deadline = NEVER
    shows_witnesses: bool = True

    def __post_init__(self) -> None:
        self.deadline = Deadline.after(self.options.time_limit)
        self._answers: dict[frozenset[int], Placeability] = {}  # by the `id` of each reason that applies
        # Whether lifting a rule never makes a pod less placeable.
        self.monotone = not any(reason.kind in NON_MONOTONE_KINDS for reason in self.reasons)

    def find_core(self, start: Collection[Reason] | None) -> Core:
        """Find one minimal core, starting from the proven core `start` or else from all reasons."""
        initial = None if start is None else [reason for reason in self.reasons if reason in start]
        active = self.halved(list(self.reasons)) if initial is None else initial
        witnesses: dict[int, Witness] = {}
        settled = False
        while not settled:  # repeat until a whole pass drops no reason
            settled = True
            witnesses.clear()
            for reason in tuple(active):
                remaining = [item for item in active if item is not reason]
                witness = self._witness(reason, remaining)
                if witness is None:
                    active, settled = remaining, False
                else:
                    witnesses[id(reason)] = witness
        answers = tuple(witnesses[id(reason)] for reason in active)
        is_core = active == initial or self.query(active).verdict is Verdict.NO
        proven = is_core and all(witness.answer.verdict is Verdict.YES for witness in answers)
        return Core(tuple(active), answers, proven, len(self._answers))

    def _witness(self, reason: Reason, remaining: Sequence[Reason]) -> Witness | None:
        """Return the witness of a reason, or None if the `remaining` reasons are a core without it."""
        # Prefer a witness with only this reason lifted. If the search is monotone, the pod is then placeable
        # under the fewer `remaining` reasons too, so the second query is not needed.
        others = [item for item in self.reasons if item is not reason]
        is_enough = self.shows_witnesses and self.query(others).places
        if not (is_enough and self.monotone) and self.query(remaining).verdict is Verdict.NO:
            return None
        return Witness(self.query(others if is_enough else remaining), only_this_lifted=is_enough)

    def halved(self, active: list[Reason]) -> list[Reason]:
        """Drop reasons in blocks of decreasing size, as long as a core remains.

        This saves queries, because few of a round's rules affect any one pod.
        """
        size = len(active) // 2
        while size > 1:
            for first in range(0, len(active), size):
                remaining = active[:first] + active[first + size :]
                if remaining and self.query(remaining).verdict is Verdict.NO:
                    active = remaining
                    break
            else:
                size //= 2
            size = min(size, len(active) // 2)
        return active

    def query(self, active: Collection[Reason]) -> Placeability:
        """Decide whether the pods can be placed while only these reasons apply."""
        active_ids = frozenset(map(id, active))
        if active_ids not in self._answers:
            if self.cutoff is not NEVER and self.cutoff.expired:
                raise OutOfTime
            inactive = [reason for reason in self.reasons if id(reason) not in active_ids]
            options = options_for_step(self.options, self.deadline)
            self._answers[active_ids] = placeable(lifted(self.snapshot, inactive), options, self.like)
        return self._answers[active_ids]


# -- further cores --


def other_cores(search: CoreSearch, first: Core, max_cores: int) -> tuple[list[Core], bool]:
    """Find up to `max_cores` further minimal cores; return them, and whether the list is complete.

    Every new core omits at least one rule of each known core. So one rule of each known core is lifted, and
    if the remaining rules still keep the pod pending, they contain a new core. All choices are tried,
    smallest first (R. Reiter, A theory of diagnosis from first principles, Artificial Intelligence 32, 1987).

    The list is reported as complete only if every query finished in time, and lifting a rule never makes a
    pod less placeable.
    """
    cores = [first]
    queue: deque[frozenset[int]] = deque([frozenset()])
    seen, complete = {frozenset[int]()}, search.monotone and bool(first.reasons)
    while queue and len(cores) <= max_cores:
        lifted_ids = queue.popleft()
        # A known core that loses no rule by this choice still blocks the pod, which saves a query.
        core = next((item for item in cores if lifted_ids.isdisjoint(map(id, item.reasons))), None)
        if core is None:
            if search.deadline.expired:
                return cores[1:], False
            remaining = [reason for reason in search.reasons if id(reason) not in lifted_ids]
            verdict = search.query(remaining).verdict
            complete &= verdict is not Verdict.OPEN
            if verdict is not Verdict.NO:
                continue
            core = search.find_core(search.halved(remaining))
            complete &= core.proven
            if not core.proven:
                continue
            cores.append(core)
        for reason in core.reasons:
            extended = lifted_ids | {id(reason)}
            if extended not in seen:
                seen.add(extended)
                queue.append(extended)
    return cores[1:], complete and not queue
