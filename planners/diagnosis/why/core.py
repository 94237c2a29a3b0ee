"""A minimal core of reasons: rules that together keep a pod pending, none of which is redundant.

A set of reasons is a core if no admissible plan places the pod while they apply and all other reasons are
lifted. It is minimal if lifting any one of them makes the pod placeable. Reasons are dropped one at a time
while the rest remains a core. Lifting a rule may also make a pod *less* placeable (a node that a selector
excluded now counts in a spread constraint), so each remaining reason is checked again at the end, against the
final core. Its witness is the plan of the round in which it alone is lifted, if there is one, or else that of
the round in which all reasons outside the core are also lifted.
"""

from __future__ import annotations

from dataclasses import dataclass
from typing import TYPE_CHECKING, NamedTuple

from ....solver.deadline import NEVER, Deadline, OutOfTime
from .placeable import Verdict, placeable, within
from .reasons import lifted

if TYPE_CHECKING:
    from collections.abc import Collection, Sequence

    from ....framework.index.cluster import Cluster
    from ....models.snapshot import Snapshot
    from ....solver.options import SolveOptions
    from .placeable import Placeability
    from .reasons import Reason


class Witness(NamedTuple):
    """The answer for a round without one reason of a core, and whether all other reasons apply in it.

    Otherwise only those of the core do.
    """

    answer: Placeability
    alone: bool


COUNTING_DOMAINS = ("topologySpread", "podAffinity", "terminating")
"""With a reason of these kinds, lifting a rule may make a pod less placeable."""


@dataclass(frozen=True, eq=False)
class Core:
    """The reasons that keep a pod pending.

    Attributes
    ----------
    reasons : tuple of Reason
        The core; empty if no plan places the pod although every listed reason is lifted.
    witnesses : tuple of Witness
        For each reason, the plan without it.
    proven : bool
        Whether it is proven that the core keeps the pod pending, and that each removal places it.
    n_rounds : int
        How many rounds were solved.
    """

    reasons: tuple[Reason, ...]
    witnesses: tuple[Witness, ...]
    proven: bool
    n_rounds: int


def find_core(
    snapshot: Snapshot,
    reasons: Sequence[Reason],
    options: SolveOptions,
    start: Collection[Reason] | None = None,
    like: Cluster | None = None,
) -> Core:
    """Find a minimal core for the pods that `Snapshot.asked` names, which no plan places.

    Parameters
    ----------
    reasons : sequence of Reason
        All reasons, in the order in which they are dropped.
    start : collection of Reason, optional
        A proven core to minimise.
    like : Cluster, optional
        The index of the round.
    """
    return CoreSearch(snapshot, reasons, options, like).first(start)


class CoreSearch:
    """Cached placeability queries for one round with some of its reasons lifted.

    The parameters are those of `find_core`. A query that would start after `cutoff` raises `OutOfTime`.
    """

    def __init__(
        self,
        snapshot: Snapshot,
        reasons: Sequence[Reason],
        options: SolveOptions,
        like: Cluster | None,
        cutoff: Deadline = NEVER,
    ) -> None:
        self._cutoff = cutoff
        self._like = like
        self._snapshot = snapshot
        self.reasons = tuple(reasons)
        self._options, self._deadline = options, Deadline.after(options.time_limit)
        self._answers: dict[frozenset[int], Placeability] = {}
        # If no rule counts pods by domain, lifting a rule never makes a pod less placeable.
        self.monotone = not any(reason.kind in COUNTING_DOMAINS for reason in reasons)

    @property
    def in_time(self) -> bool:
        """Whether time is left."""
        return not self._deadline.expired

    def first(self, start: Collection[Reason] | None) -> Core:
        """Find the core that is shown first; `start` is a proven core to minimise."""
        if start is None:
            return self.run(list(self.reasons))
        return self.run([reason for reason in self.reasons if reason in start], known=True)

    def run(self, active: list[Reason], *, known: bool = False) -> Core:
        """Make a core minimal; `known` means that it is already proven to be a core."""
        first = tuple(active)
        if not known:
            active = self._halve(active)
        witnesses: dict[int, Witness] = {}
        settled = False
        while not settled:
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
        is_core = (known and first == tuple(active)) or self.query(active).verdict is Verdict.NO
        proven = is_core and all(witness.answer.verdict is Verdict.YES for witness in answers)
        return Core(tuple(active), answers, proven, len(self._answers))

    def _witness(self, reason: Reason, remaining: Sequence[Reason]) -> Witness | None:
        """Return the answer without a reason; None if the reason is redundant, as the rest is a core."""
        alone = self.query([item for item in self.reasons if item is not reason])
        if alone.verdict is Verdict.YES and self.monotone:
            return Witness(alone, alone=True)
        answer = self.query(remaining)
        if answer.verdict is Verdict.NO:
            return None
        return Witness(alone, alone=True) if alone.verdict is Verdict.YES else Witness(answer, alone=False)

    def _halve(self, active: list[Reason]) -> list[Reason]:
        """Drop many reasons at once if a core remains, since few rules of a round affect one pod."""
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
            if self._cutoff is not NEVER and self._cutoff.expired:
                raise OutOfTime
            inactive = [reason for reason in self.reasons if id(reason) not in active_ids]
            options = within(self._options, self._deadline)
            self._answers[active_ids] = placeable(lifted(self._snapshot, inactive), options, self._like)
        return self._answers[active_ids]
