"""The cheapest sets of steps that help, one after the other: proposals of a master, each tried on its round.

The master problem holds the no-good cuts of all trials, and its cheapest remaining set is tried next. The
first set that helps is the cheapest of all, since every cheaper one was ruled out by a proof. Each cut is
strengthened first, by adding steps while the same proof still holds. Source: docs/suggest.md.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING

from .blocking import affecting
from .master import Master
from .quota_steps import charge_unit, raising
from .requests import likely_most, with_amount
from .step import Profile
from .trial import Feasibility, Outcome

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable

    from ....instances.gangs.quota_edits import Increase
    from ..why.reasons import Reason
    from .extensions import Extensions
    from .step import Asked, Menu, Request, Step
    from .trial import Trial, Trials


@dataclass
class Found:
    """The results of a search.

    Attributes
    ----------
    trials : list of Trial
        Those that help, in the order in which they were found: the cheapest first.
    cheapest : list of bool
        For each, whether all sets before it are ruled out by proof.
    complete : bool
        Whether every set is ruled out, or no better than one that was found.
    tried : int
        How many sets were tried.
    core : tuple of Reason
        Rules that together keep the subject pending.
    """

    trials: list[Trial] = field(default_factory=list)
    cheapest: list[bool] = field(default_factory=list)
    complete: bool = False
    tried: int = 0
    core: tuple[Reason, ...] = ()


class Search:
    """A search for sets of steps.

    Parameters
    ----------
    asked : Asked
    menu : Menu
    trials : Trials or Extensions
    seed : int
    found : Found
        Receives each result as soon as it is found.
    on_progress : function
        Called with the number of sets tried.
    """

    def __init__(
        self,
        asked: Asked,
        menu: Menu,
        trials: Trials | Extensions,
        seed: int,
        found: Found,
        on_progress: Callable[[int], None],
    ) -> None:
        self._found = found
        self._asked = asked
        self._menu = menu
        self._trials = trials
        self._master = Master(menu, seed)
        self._on_progress = on_progress
        self._exact = True
        if (needed := affecting(found.core, menu.steps)) is not None:
            self._master.require_one(needed)

    def run(self, alternatives: int) -> None:
        """Find sets that help, each cheaper than all before in some kind of step, until there are enough."""
        found = self._found
        while len(found.trials) < alternatives:
            steps = self._master.cheapest()
            if steps is None:
                found.complete = self._exact
                break
            if self._trials.seconds_left() <= 0:
                break
            found.tried += 1
            self._on_progress(found.tried)
            trial = self._trials.run(steps)
            if trial.outcome is Outcome.HELPS:
                found.trials.append(self._refined(trial))
                found.cheapest.append(self._exact)
                if not steps:
                    found.complete = True
                    break
                self._master.demand_better(steps)
            else:
                self._exact &= trial.outcome is not Outcome.OPEN
                self._master.rule_out(Profile.of(self._widened(trial)), trial.exact)

    def run_among(self, sets: Iterable[tuple[Step, ...]], alternatives: int) -> None:
        """Try some sets in order, skipping those with all the kinds of a set that helps; prove nothing."""
        found = self._found
        for steps in sets:
            kinds = {step.kind for step in steps}
            if any(kinds >= {step.kind for step in trial.steps} for trial in found.trials):
                continue
            if len(found.trials) == alternatives or (found.tried and self._trials.seconds_left() <= 0):
                return
            found.tried += 1
            self._on_progress(found.tried)
            if (trial := self._trials.run(steps)).outcome is Outcome.HELPS:
                found.trials.append(self._refined(trial))
                found.cheapest.append(False)

    # -- what else a trial rules out --

    def _widened(self, trial: Trial) -> tuple[Step, ...]:
        """Return a largest set that the proof of a trial rules out as well, as far as time allows."""
        steps = {step.series: step for step in trial.steps}
        free = self._menu.series.keys() - trial.exact
        more = [step for step in self._menu.all_of(free) if step not in trial.steps]
        kinds, begun = {s.kind for s in trial.steps}, {s.series for s in trial.steps}
        chunks = [
            [step for step in more if step.kind not in kinds],
            [step for step in more if step.kind in kinds],  # first: the master would propose these next
        ]
        while chunks and self._trials.seconds_left() > 0:
            chunk = chunks.pop()
            if not chunk:
                continue
            larger = {**steps, **{step.series: step for step in chunk}}
            if self._still(trial, self._ordered(larger.values())):
                steps = larger
            elif len(chunk) > 1:
                half = len(chunk) // 2
                chunks += [chunk[half:], chunk[:half]]
            elif chunk[0].series in begun:  # the master would go on with its next level
                steps = self._further(trial, steps, chunk[0])
        return self._ordered(steps.values())

    def _further(self, trial: Trial, steps: dict[str, Step], last: Step) -> dict[str, Step]:
        """Return a set with the furthest step of a series with which the proof still holds, by halves."""
        first = steps[last.series].level
        series = [step for step in self._menu.steps if step.series == last.series]
        between = [step for step in series if first < step.level < last.level]
        while between and self._trials.seconds_left() > 0:
            half = len(between) // 2
            more = {**steps, last.series: between[half]}
            if self._still(trial, self._ordered(more.values())):
                steps, between = more, between[half + 1 :]
            else:
                between = between[:half]
        return steps

    def _still(self, trial: Trial, steps: tuple[Step, ...]) -> bool:
        if trial.outcome is Outcome.INFEASIBLE:
            feasibility = self._trials.feasibility(steps)
            if feasibility is Feasibility.NEVER or feasibility is trial.feasibility is Feasibility.INFEASIBLE:
                return True
            if trial.feasibility is not Feasibility.FEASIBLE:
                return False
        return self._trials.run(steps).outcome is trial.outcome

    def _ordered(self, steps: Iterable[Step]) -> tuple[Step, ...]:
        chosen = set(steps)
        return tuple(step for step in self._menu.steps if step in chosen)

    # -- amounts --

    def _refined(self, trial: Trial) -> Trial:
        """Return a trial whose requests and quotas change as little as they can, one after the other."""
        for step in trial.steps:
            if step.request is not None:
                trial = self._raised(trial, step)
            for increase in step.increases:
                trial = self._lowered(trial, step, increase)
        return trial

    def _lowered(self, trial: Trial, step: Step, increase: Increase) -> Trial:
        """Bisect for the smallest increase of one quota that helps."""
        unit = charge_unit(self._asked, increase.quota)
        low, high = 0, (increase.amount - 1) // unit  # the units that can be saved
        while low < high and self._trials.seconds_left() > 0:
            middle = (low + high + 1) // 2
            smaller = increase._replace(amount=increase.amount - middle * unit)
            tried = self._trials.run(
                tuple(
                    raising(
                        each, (smaller if item.quota == increase.quota else item for item in each.increases)
                    )
                    if each.series == step.series
                    else each
                    for each in trial.steps
                )
            )
            if tried.outcome is Outcome.HELPS:
                low, trial = middle, tried
            else:
                high = middle - 1
        return trial

    def _raised(self, trial: Trial, step: Step) -> Trial:
        """Raise one request: first to the largest amount that fits, then, if needed, to one that helps."""
        assert step.request is not None
        if self._trials.seconds_left() <= 0:
            return trial  # a larger amount counts only after a trial of its own
        best = trial

        def with_it(amount: int) -> tuple[Step, ...]:
            other = with_amount(self._asked, step, amount)
            return tuple(other if each.series == step.series else each for each in best.steps)

        amount = self._largest_feasible(step.request, trial, with_it)
        low, high = step.request.least, amount
        while low < high and self._trials.seconds_left() > 0:
            tried = self._trials.run(with_it(amount))
            if tried.outcome is Outcome.HELPS:
                low, best = amount, tried
            else:
                high = amount - 1
            amount = (low + high + 1) // 2
        return best

    def _largest_feasible(
        self, request: Request, trial: Trial, with_it: Callable[[int], tuple[Step, ...]]
    ) -> int:
        """Return the largest amount with which a place is found; the next one has none."""
        low, high = request.least, request.most
        guess = likely_most(self._asked, request, self._trials.after(trial.steps))
        for amount in (guess, guess + 1):
            if low < amount <= high:
                if self._trials.feasibility(with_it(amount)) is Feasibility.FEASIBLE:
                    low = amount
                else:
                    high = amount - 1
        while low < high and self._trials.seconds_left() > 0:
            middle = (low + high + 1) // 2
            if self._trials.feasibility(with_it(middle)) is Feasibility.FEASIBLE:
                low = middle
            else:
                high = middle - 1
        return low
