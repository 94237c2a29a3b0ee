"""The document of `kubestow regress run` and `check`: results compared with best-known values.

A *suite* is a list of instances with stored results. A result is a value and a bound for each *tier*, one
level of the objective (`models.plan`).
"""

from __future__ import annotations

from typing import Final, Literal

from ..plan import Sense
from ..plan_model import DocumentModel, PlanModel, SparseModel

Verdict = Literal[
    "contradiction", "worse", "incomplete", "unchecked", "untested", "skipped", "better", "tighter", "equal"
]
"""How a scheduler's objective vector compares with the best-known one.

- `contradiction`: a new value beats a stored bound, a stored value beats a new bound, or a greedy value beats
  a bound that holds for all plans.
- `incomplete`: the tiers differ from the stored ones, and the result is no worse in the earlier tiers.
- `unchecked`: the scheduler has stored results, but was not run.
- `untested`: a binary cannot run the instance, and was not recorded as skipped.
- `skipped`: it cannot run the instance, as recorded.
- `tighter`: the values are equal, and a bound is better.
"""

State = Literal["compared", "new", "changed", "missing", "failed", "dropped"]
"""The state of an instance.

A new instance has no known values, a changed one has only outdated values, a missing one has no file, and a
dropped one has values but is no longer in the suite.
"""

HOLDS: Final = ("skipped", "better", "tighter", "equal")
"""Verdicts with which a check passes."""


class JudgedTier(SparseModel):
    """A tier's best-known and current values; null if absent.

    For a scheduler that is repeated, they are those of the median run, and the ranges cover all runs.
    """

    omitted_if_none = ("known_range", "range")

    name: str
    sense: Sense
    known: int | float | None
    known_bound: int | None
    value: int | float | None
    bound: int | None
    known_range: tuple[int | float, int | float] | None = None
    range: tuple[int | float, int | float] | None = None


PodChange = Literal["unscheduled", "evicted", "exposed", "moved", "scheduled", "spared"]
"""What has become of a pod. `exposed`: its workload now depends on one node or zone."""


class MovedPod(SparseModel):
    """A pod's node in two plans; null if it is pending or evicted.

    An `exposed` pod has its `workload`, and an `unscheduled` one may have the scheduler's `message`.
    """

    omitted_if_none = ("message",)

    pod: str
    priority: int
    change: PodChange
    before: str | None
    now: str | None
    workload: str | None = None
    message: str | None = None


class JudgedRound(SparseModel):
    """One scheduler's tier values, compared with the best-known ones.

    `first_difference` is the first tier that differs; `contradictions` are messages. A worse result, and any
    of a changed input, has the `pods` that differ from the recorded plan, those that explain the tier first.
    `runs` is set if the scheduler was repeated, and `reason` if it was skipped, or if a loss is in doubt.
    """

    omitted_if_none = ("pods", "runs", "reason")

    scheduler: str
    verdict: Verdict
    first_difference: str | None = None
    contradictions: tuple[str, ...] = ()
    tiers: tuple[JudgedTier, ...] = ()
    pods: tuple[MovedPod, ...] | None = None
    runs: int | None = None
    reason: str | None = None


class ShrunkCase(SparseModel):
    """A small round on which a scheduler is still behind its reference in `tier`, or fails with `error`.

    `nodes` and `pods` are the counts before and after. `minimal` is false if time ran out first. In
    `differences`, `before` is the reference's node. If no case was found, there is no `file`, and `error`
    says why. A case is `unconfirmed` if the version that did better, which may lose on it too, was not run.
    """

    omitted_if_none = ("file", "reference", "tier", "value", "reference_value", "error")

    instance: str
    scheduler: str
    file: str | None = None
    reference: str | None = None
    tier: str | None = None
    value: int | None = None
    reference_value: int | None = None
    error: str | None = None
    nodes: tuple[int, int] = (0, 0)
    pods: tuple[int, int] = (0, 0)
    trials: int = 0
    minimal: bool = False
    unconfirmed: bool = False
    differences: tuple[MovedPod, ...] = ()


class JudgedInstance(SparseModel):
    """One instance: the results of the schedulers that ran, and the `reason` if it is not as recorded.

    A changed instance has `effects` in place of `rounds`: the same comparisons, which decide nothing.
    """

    omitted_if_none = ("effects",)

    instance: str
    state: State
    reason: str | None = None
    rounds: tuple[JudgedRound, ...] = ()
    effects: tuple[JudgedRound, ...] | None = None

    @property
    def holds(self) -> bool:
        """Whether the instance passes `regress check`."""
        return self.state == "compared" and all(round_.verdict in HOLDS for round_ in self.rounds)


class LossToGreedy(PlanModel):
    """The first tier in which a scheduler is worse than greedy. In `pods`, `before` is greedy's node."""

    instance: str
    tier: str
    value: int | float
    greedy: int | float
    pods: tuple[MovedPod, ...]


class AgainstGreedy(PlanModel):
    """The numbers of rounds in which a user's scheduler is better than, equal to and worse than greedy.

    Rounds that failed, were skipped, or were won by evictions that no plan may make are `not_compared`.
    `worse_in_suite_tiers` counts the equal rounds that lose in exposure, victims or preferences.
    """

    scheduler: str
    better: int
    equal: int
    worse: int
    not_compared: int
    worse_in_suite_tiers: int
    losses: tuple[LossToGreedy, ...]


class SchedulerLog(PlanModel):
    """The file with the output of a scheduler that failed or got worse on an instance."""

    instance: str
    scheduler: str
    file: str


class TimedInstance(PlanModel):
    """Median seconds of this version and another, and their ratio.

    The total over all instances has a null name. A version that failed has null seconds.
    """

    instance: str | None
    seconds: float | None
    other_seconds: float | None
    ratio: float | None
    error: str | None = None


class Timing(PlanModel):
    """Alternating runs of two versions; `slower` lists the instances that exceed `max_ratio`.

    The `subject` is kubestow, measured in CPU time, or the suite's scheduler, measured in wall time.
    """

    version: str
    other_version: str
    repeats: int
    max_ratio: float | None
    instances: tuple[TimedInstance, ...]
    slower: tuple[str, ...]
    subject: Literal["kubestow", "scheduler"] = "kubestow"

    @property
    def holds(self) -> bool:
        """Whether the timings pass `regress check`."""
        return not self.slower and not any(item.error for item in self.instances)


class Regression(DocumentModel):
    """A suite's results, compared with its best-known values.

    The schedulers in `never_ran` were skipped on every instance.
    """

    omitted_if_empty = (
        "shrunk",
        "never_ran",
        "logs",
        "against_greedy",
        "fail_if_worse_than_greedy",
        "fail_if_worse_overall",
    )

    suite: str
    version: str
    instances: tuple[JudgedInstance, ...]
    timing: Timing | None = None
    interrupted: bool = False
    shrunk: tuple[ShrunkCase, ...] = ()
    never_ran: tuple[str, ...] = ()
    logs: tuple[SchedulerLog, ...] = ()
    against_greedy: tuple[AgainstGreedy, ...] = ()
    fail_if_worse_than_greedy: bool = False
    fail_if_worse_overall: bool = False

    @property
    def behind_greedy(self) -> tuple[AgainstGreedy, ...]:
        """The schedulers whose losses to greedy fail the check."""
        return tuple(
            each
            for each in self.against_greedy
            if (self.fail_if_worse_than_greedy and each.worse)
            or (self.fail_if_worse_overall and each.worse > each.better)
        )

    @property
    def failing_losses(self) -> dict[tuple[str, str], str]:
        """The tier of each loss to greedy that fails the check, by instance and scheduler."""
        return {
            (loss.instance, each.scheduler): loss.tier for each in self.behind_greedy for loss in each.losses
        }

    @property
    def failing_instances(self) -> list[str]:
        """The instances that do not pass `regress check`."""
        lost = {instance for instance, _ in self.failing_losses}
        return [item.instance for item in self.instances if not item.holds or item.instance in lost]

    @property
    def holds(self) -> bool:
        """Whether the suite passes `regress check`."""
        is_fast = self.timing is None or self.timing.holds
        return not self.failing_instances and is_fast and not self.never_ran
