"""Enumerate the cheapest sets of steps that help: a master problem proposes sets, and trials test them.

The master problem holds a no-good cut for each failed trial, and its cheapest remaining set is tried next.
The first set that helps is the cheapest of all, since every cheaper one was ruled out by a proof. Before a
cut is added, it is strengthened by adding steps for as long as the same proof holds (docs/explain.md).

A *step* is one elementary change to the cluster. Steps that relax the same rule further and further, such as
maxSkew + 1 and maxSkew + 2, form a *series*, in which a step's position is its *level*. A set has at most one
step of each series. It *helps* if a best plan of the changed round places the *subject*, the pending pod or
group in question.

A failed set also rules out those with lower levels, except in its `fixed_series`. These are the series in
which a lower level might do better, such as an added node that creates an empty spread domain.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from functools import partial
from math import inf
from typing import TYPE_CHECKING, Final

from ...models.fix_ranking import Concession
from ...models.inputs.step_costs import DEFAULT_COSTS, MOVE
from .blocking import steps_affecting
from .master import MasterProblem
from .quota_steps import charge_unit, with_quota_increases
from .requests import estimate_largest_request, with_amount
from .step import levels_of

if TYPE_CHECKING:
    from collections import Counter
    from collections.abc import Callable, Iterable

    from ...diagnosis.why.reasons.base import Reason
    from ...instances.other_schedulers.quota_edits import Increase
    from .fewest_moves import FewestMoves
    from .step import Step
    from .trial import StepTrial, TrialRunner

# The limits of the search for a set that gives up less than the cheapest ones.
_MAX_FURTHER_TRIALS: Final = 8
_MAX_FURTHER_MOVES: Final = 3
_MAX_STALLING: Final = 3
"""So many sets whose rollouts stall do not count as alternatives."""


@dataclass
class SuggestResults:
    """The results of a search.

    Attributes
    ----------
    helpful_trials : list of StepTrial
        The helpful trials in the order of discovery, cheapest first.
    is_proven_cheapest : list of bool
        For each of `helpful_trials`, whether all sets proposed before it were ruled out by a proof.
    complete : bool
        Whether every set is ruled out, or no better than one that was found.
    n_tried : int
        How many sets were tried.
    core : tuple of Reason
        Rules that together keep the subject pending. The caller finds them before the search.
    """

    helpful_trials: list[StepTrial] = field(default_factory=list)
    is_proven_cheapest: list[bool] = field(default_factory=list)
    complete: bool = False
    n_tried: int = 0
    core: tuple[Reason, ...] = ()


class StepSetSearch:
    """A search for sets of steps.

    Parameters
    ----------
    trials : TrialRunner
        Has the menu and the deadline.
    run_trial : function
        `TrialRunner.run`, or for `run_among` a quicker one whose failures prove nothing.
    results : SuggestResults
        Receives each result as soon as it is found. Its `core` is an input: only sets that affect it are
        proposed.
    on_progress : function
        Called with the number of sets tried.
    stalls : function
        Called once with each helpful trial; returns whether a rollout stalls after it.
    """

    def __init__(
        self,
        trials: TrialRunner,
        run_trial: Callable[[tuple[Step, ...]], StepTrial],
        results: SuggestResults,
        on_progress: Callable[[int], None],
        stalls: Callable[[StepTrial], bool],
    ) -> None:
        self._stalls = stalls
        self._stalling: list[StepTrial] = []
        self._helpful_levels: list[Counter[str]] = []  # of the sets that helped while a cut was strengthened
        self._results = results
        self._inputs = trials.inputs
        self._menu = trials.menu
        self._deadline = trials.deadline
        self._trials = trials
        self._run_trial = run_trial
        self._master = MasterProblem(trials.menu, trials.options.seed)
        self._on_progress = on_progress
        self._all_cuts_proven = True
        if (needed := steps_affecting(results.core, trials.menu.steps)) is not None:
            self._master.require_one(needed)

    def run(self, alternatives: int, moves: FewestMoves, max_tried: float = inf) -> None:
        """Find the cheapest `alternatives` sets that help, and then any that give up less than all of them.

        Compared with each earlier one, a new set must spend less on some kind of step.
        """
        results = self._results
        if not self._find(alternatives, moves, max_tried):
            return
        self._all_cuts_proven = False  # the further sets are not the cheapest of their kind
        max_tried = results.n_tried + _MAX_FURTHER_TRIALS
        while (
            least := min(self._inputs.rank(t.steps).concession for t in self._counted())
        ) > Concession.NONE:
            if moving := moves.cheaper_than(_MAX_FURTHER_MOVES * DEFAULT_COSTS[MOVE] + 1):
                self._record(moving, moves)
                continue
            for step in self._menu.steps:
                if self._inputs.rank([step]).concession >= least:
                    self._master.forbid([step])
            if self._master.cheapest() is None or not self._find(len(self._counted()) + 1, moves, max_tried):
                return

    def _counted(self) -> list[StepTrial]:
        return [trial for trial in self._results.helpful_trials if trial not in self._stalling]

    def _find(self, number: int, moves: FewestMoves, max_tried: float = inf) -> bool:
        """Try the cheapest remaining sets until so many help; return whether the search can go on."""
        results = self._results
        while len(self._counted()) < number:
            steps = self._master.cheapest()
            if steps is None:
                if moving := moves.cheaper_than(inf):
                    self._record(moving, moves)
                # Without a suggestion, the answer is only about the menu.
                may_lack_moves = bool(results.helpful_trials) and moves.min_cost < inf
                results.complete = self._all_cuts_proven and not may_lack_moves
                return False
            if self._deadline.remaining <= 0 or results.n_tried >= max_tried:
                return False
            results.n_tried += 1
            self._on_progress(results.n_tried)
            trial = self._run_trial(steps)
            if trial.helps:
                # If cheaper moves come first, the master proposes this set again.
                self._record(moves.cheaper_than(trial.cost) or trial, moves)
                if not steps:  # no change is needed, and nothing is cheaper
                    results.complete = True
                    return False
            else:
                # An undecided set is excluded too, so that the search goes on.
                self._all_cuts_proven &= trial.proven
                self._master.rule_out(levels_of(self._strengthen_cut(trial)), trial.fixed_series)
        return True

    def _record(self, trial: StepTrial, moves: FewestMoves) -> None:
        """Add a helpful trial to the results, and rule out the sets that are no alternative to it."""
        self._all_cuts_proven &= trial.cost <= moves.min_cost
        self._results.helpful_trials.append(minimal := self._with_minimal_amounts(trial))
        self._results.is_proven_cheapest.append(self._all_cuts_proven)
        is_uncounted = self._stalls(minimal) and len(self._stalling) < _MAX_STALLING
        if is_uncounted:
            self._stalling.append(minimal)
        highest = self._menu.series
        if (
            is_uncounted
            and not any(step.moved_pod for step in trial.steps)
            and any(step is not highest[step.series] for step in trial.steps)
        ):
            self._master.forbid(trial.steps)  # a higher level may let the rollout complete
        else:
            self._master.require_cheaper_than(trial.steps)
        moves.record(trial)

    def run_among(self, sets: Iterable[tuple[Step, ...]], alternatives: int) -> None:
        """Try the given sets in order, without proving that any is the cheapest.

        A set is skipped if it includes all the kinds of step of an earlier set that helps.
        """
        results = self._results
        for steps in sets:
            kinds = {step.kind for step in steps}
            if any(kinds >= {step.kind for step in trial.steps} for trial in results.helpful_trials):
                continue
            if len(results.helpful_trials) == alternatives:
                return
            if results.n_tried > 0 and self._deadline.remaining <= 0:  # the first set is always tried
                return
            results.n_tried += 1
            self._on_progress(results.n_tried)
            if (trial := self._run_trial(steps)).helps:
                results.helpful_trials.append(self._with_minimal_amounts(trial))
                results.is_proven_cheapest.append(False)
                self._stalls(results.helpful_trials[-1])

    # -- strengthening cuts --

    def _strengthen_cut(self, trial: StepTrial) -> tuple[Step, ...]:
        """Return the largest set found that contains a failed trial's steps and fails for the same reason.

        The cut of a larger set rules out more. The candidates to add are the highest step of every series
        outside `fixed_series`, and all higher steps of the trial's own series, which the master would
        otherwise try one by one. They are added in chunks, and a chunk that breaks the proof is halved.
        """
        steps, levels, highest = {s.series: s for s in trial.steps}, levels_of(trial.steps), self._menu.series
        extra_steps = [
            step
            for step in self._menu.steps
            if step.series not in trial.fixed_series
            and step.level > levels[step.series]
            and (step.series in steps or step is highest[step.series])
        ]
        chunks = [extra_steps]
        while chunks and self._deadline.remaining > 0:
            if not (chunk := chunks.pop()):
                continue
            larger = {**steps, **{step.series: step for step in chunk}}
            if self._proof_holds(trial, self._in_menu_order(larger.values())):
                steps = larger
            elif half := len(chunk) // 2:
                chunks += [chunk[half:], chunk[:half]]
            else:  # the higher steps of its series would break the proof too
                chunks = [[step for step in each if step.series != chunk[0].series] for each in chunks]
        return self._in_menu_order(steps.values())

    def _proof_holds(self, trial: StepTrial, steps: tuple[Step, ...]) -> bool:
        """Whether a larger set of steps fails, with a proof that is at least as strong as the trial's.

        It must be, because the cut of the larger set reuses the trial's `fixed_series`.
        """
        levels = levels_of(steps)
        # A set that includes a helpful one very likely helps too. Only a proven cut is worth that trial.
        if not trial.proven and any(levels >= helpful for helpful in self._helpful_levels):
            return False
        # If the first check has proven the failure, the later ones could only give a weaker proof.
        if (larger := self._trials.run(steps, only_first_check=trial.is_unplaceable)).helps:
            self._helpful_levels.append(levels)
        return (
            not larger.helps and larger.proven >= trial.proven and larger.fixed_series <= trial.fixed_series
        )

    def _in_menu_order(self, steps: Iterable[Step]) -> tuple[Step, ...]:
        chosen = set(steps)
        return tuple(step for step in self._menu.steps if step in chosen)

    # -- amounts --

    def _with_minimal_amounts(self, trial: StepTrial) -> StepTrial:
        """Reduce a successful trial's changes of requests and quotas, one at a time, while it still helps."""
        for step in trial.steps:
            if step.request is not None:
                trial = self._with_largest_request(trial, step)
            for increase in step.increases:
                trial = self._with_smallest_increase(trial, step, increase)
        return trial

    def _with_smallest_increase(self, trial: StepTrial, step: Step, increase: Increase) -> StepTrial:
        """Bisect for the smallest increase of one quota that helps."""
        unit = charge_unit(self._inputs, increase.quota)
        current = next(each for each in trial.steps if each.series == step.series).increases

        def lowered_by(n_units: int) -> Step:
            smaller = increase._replace(amount=increase.amount - n_units * unit)
            return with_quota_increases(
                self._inputs, step, (smaller if i.quota == increase.quota else i for i in current)
            )

        return self._last_helpful(trial, lowered_by, 0, (increase.amount - 1) // unit)

    def _with_largest_request(self, trial: StepTrial, step: Step) -> StepTrial:
        """Return the helpful trial in which a step lowers its request as little as possible.

        Requests are counted in the `units` of `step.request`. The given trial has the minimum, and helps. The
        bisection first tries the largest request that fits in the free capacity, and then the largest that
        fits beside the other pods that the trial has placed.
        """
        assert step.request is not None
        if self._deadline.remaining <= 0:
            return trial  # a larger request counts only after a trial of its own
        changed_round = self._trials.changed_round(trial.steps)
        assert changed_round is not None  # the trial has validated it
        estimate = partial(estimate_largest_request, self._inputs, step.request, changed_round)
        # If an estimate is right, two trials confirm it.
        guesses = (n + k for n in (estimate(), estimate(trial.placed.items())) for k in (0, 1))
        variant = partial(with_amount, self._inputs, step)
        return self._last_helpful(trial, variant, step.request.units[0], step.request.units[-1], guesses)

    def _last_helpful(
        self,
        trial: StepTrial,
        variant: Callable[[int], Step],
        low: int,
        high: int,
        guesses: Iterable[int] = (),
    ) -> StepTrial:
        """Bisect, while there is time, for the highest variant of one step that helps; return its trial.

        `trial` has the variant `low`. The `guesses` are tried first.
        """
        guesses = iter(guesses)
        while low < high and self._deadline.remaining > 0:
            number = next((n for n in guesses if low < n <= high), (low + high + 1) // 2)
            changed = variant(number)
            tried = self._run_trial(tuple(changed if s.series == changed.series else s for s in trial.steps))
            trial, low, high = (tried, number, high) if tried.helps else (trial, low, number - 1)
        return trial
