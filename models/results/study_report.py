"""The document of `kubestow study-report`: a study's statistics, each with its sample size.

A study runs schedulers on instances under one or more *variants* (sets of options). A *family* is a group of
instances from the same source. The `studies.statistics` package computes the numbers.
"""

from __future__ import annotations

from typing import Literal

from ..plan import Sense
from ..plan_model import DocumentModel, PlanModel


class _OfFamily(PlanModel):
    variant: str
    family: str | None


class _OfScheduler(PlanModel):
    scheduler: str


class _PairedComparison(PlanModel):
    """Wins, ties and losses of `first` against `second`.

    Subclasses list it as their first base, because pydantic puts the fields of later bases first.
    """

    first: str
    second: str
    n: int
    wins: int
    ties: int
    losses: int
    incomparable: int
    p: float | None


class Matchup(_PairedComparison, _OfFamily):
    """A paired comparison of two schedulers (`studies.statistics.matchups`).

    Attributes
    ----------
    family : str or None
        None for all instances of the variant.
    n : int
        The number of instances that both have run. A failed or invalid run loses, unless both runs are.
    wins, ties, losses : int
        From the first scheduler's point of view.
    incomparable : int
        Instances excluded because different releases of kubestow stored different tiers.
    p, adjusted_p : float or None
        Two-sided p-value of the sign test, and the same after Holm's correction; None if all are ties.
    decided_by : tuple of str
        The tiers or measures that decided a win or a loss, the most frequent first.
    """

    adjusted_p: float | None
    decided_by: tuple[str, ...] = ()


class GreedyShare(_OfFamily):
    """How close one scheduler is to the optimum (defined in `studies.statistics.shares`).

    Attributes
    ----------
    family : str or None
        None for all instances of the variant. The name ends in the values of `axes`.
    axes : mapping
        The arguments that distinguish these instances from others of the same source or family.
    n : int
        Instances that this scheduler and the optimal one have run.
    optimal, behind, unknown : int
        The numbers of instances in which its plan is proven optimal, in which it is beaten or missing, and in
        which neither is known.
    failed : int
        Failed or invalid runs, which are included in `behind`.
    inadmissible : int
        Instances excluded from n. Always 0.
    lowest, highest : float or None
        The optimal share if none, or all, of the unknown instances are optimal.
    unproven : int
        Instances whose best plan is not proven, so that the gap to the optimum may differ.
    gap, gap_low, gap_high : float or None
        The mean fraction by which it places fewer pods than the best plan, and its confidence interval.
    seconds : float or None
        The median time of its valid runs.
    """

    n: int
    optimal: int
    behind: int
    unknown: int
    inadmissible: int
    lowest: float | None
    highest: float | None
    scheduler: str = "greedy"
    axes: dict[str, str] = {}
    failed: int = 0
    unproven: int = 0
    gap: float | None = None
    gap_low: float | None = None
    gap_high: float | None = None
    seconds: float | None = None


class TierGap(PlanModel):
    """How far a scheduler is behind in one tier (`studies.statistics.gaps`).

    Attributes
    ----------
    priority : int or None
        The priority of the tier's pods, or of the preemptors for an eviction tier.
    n : int
        Instances in which the schedulers agree in all tiers above.
    unproven : int
        Instances with this or a higher tier unproven; their gap is to the best-known plan.
    mean, low, high : float
        Mean gap, and the ends of its confidence interval, in the tier's own unit. One sample has no interval.
    largest : int
    """

    variant: str
    family: str
    tier: str
    priority: int | None
    sense: Sense
    n: int
    unproven: int
    mean: float
    low: float | None
    high: float | None
    largest: int
    scheduler: str = "greedy"


class TierValue(PlanModel):
    """One scheduler's values in one tier (`studies.statistics.values`).

    Attributes
    ----------
    axes : mapping
        As in `GreedyShare`.
    n, failed : int
        Instances to which the tier applies, and failed or invalid runs among them.
    mean, low, high : float or None
        The mean and its confidence interval, in the tier's own unit.
    bound : float or None
        The mean of the search's bounds, each of which holds given the tiers above.
    difference, difference_low, difference_high : float or None
        The mean of its value minus greedy's on the same instance, and the confidence interval.
    wins, ties, losses : int
        Against greedy, in this tier alone.
    p : float or None
        Two-sided p-value of the sign test.
    """

    variant: str
    family: str
    axes: dict[str, str]
    scheduler: str
    tier: str
    sense: Sense
    n: int
    failed: int
    mean: float | None
    low: float | None
    high: float | None
    bound: float | None
    difference: float | None
    difference_low: float | None
    difference_high: float | None
    wins: int
    ties: int
    losses: int
    p: float | None


class Difference(PlanModel):
    """The paired difference in one tier between a scheduler under a variant, and a baseline.

    Attributes
    ----------
    n : int
        Instances that both have run.
    mean, low, high : float or None
        The mean of its value minus the baseline's on the same instance, and the confidence interval.
    wins, ties, losses : int
        In this tier alone.
    p : float or None
        Two-sided p-value of the sign test.
    """

    variant: str
    family: str
    scheduler: str
    tier: str
    baseline_scheduler: str
    baseline_variant: str
    n: int
    mean: float | None
    low: float | None
    high: float | None
    wins: int
    ties: int
    losses: int
    p: float | None


class Contest(_PairedComparison, _OfScheduler):
    """A pairwise comparison of two variants (`studies.statistics.contests`).

    Attributes
    ----------
    n : int
        Instances that both have run and that have the same tiers in both.
    wins, ties, losses : int
        From the first variant's point of view.
    incomparable : int
        Instances excluded because their tiers differ.
    p, adjusted_p, decided_by
        As in `Matchup`.
    """

    adjusted_p: float | None = None
    decided_by: tuple[str, ...] = ()


class SurvivalStep(PlanModel):
    """A step of the time-to-proof curve.

    Attributes
    ----------
    seconds : float
    at_risk : int
        Runs that were still active and unproven.
    proofs : int
        Runs that were proven at this time.
    unproven : float
        Kaplan-Meier estimate of the share without a proof after this moment.
    """

    seconds: float
    at_risk: int
    proofs: int
    unproven: float


class Survival(PlanModel):
    """Time to proof of one variant; runs that ended without one are censored when they ended.

    Attributes
    ----------
    n, proven : int
        Runs of the optimal scheduler, and those with a proof.
    median : float or None
        Median seconds to proof; None if it is not reached.
    """

    variant: str
    n: int
    proven: int
    median: float | None
    steps: tuple[SurvivalStep, ...]


class ProfilePoint(PlanModel):
    """The share of problems that are proven within `ratio` times the fastest variant's time."""

    ratio: float
    share: float


class Profile(PlanModel):
    """Performance profile of one variant (`studies.statistics.profiles`).

    Attributes
    ----------
    n : int
        Problems: pairs of instance and seed that every variant has run.
    proven : int
        Those that this variant has proven.
    """

    variant: str
    n: int
    proven: int
    points: tuple[ProfilePoint, ...]


class FailedRun(PlanModel):
    """A run that ended with an error, or whose plan is invalid."""

    run: str
    instance: str
    scheduler: str
    variant: str
    error: str


CaveatKind = Literal[
    "extraRights",
    "unknownRights",
    "exceedsLimits",
    "otherSystems",
    "skipped",
    "jobsPending",
    "knowsRunTimes",
    "knowsArrivals",
    "sameJobs",
    "unproven",
    "uncheckedProof",
]


class Caveat(PlanModel):
    """Something that qualifies `runs` of the `n` runs of some schedulers; without `variants`, under all."""

    kind: CaveatKind
    schedulers: tuple[str, ...]
    variants: tuple[str, ...]
    runs: int
    n: int


class Finding(PlanModel):
    """A scheduler against the baseline, over all families (`studies.statistics.findings`).

    `tier` decides most often. Its means cover the instances on which both have a value. In `families_lost`
    families, the scheduler has more losses than wins.
    """

    scheduler: str
    variant: str
    baseline_scheduler: str
    baseline_variant: str
    wins: int
    ties: int
    losses: int
    p: float | None
    tier: str
    mean: float | None
    baseline_mean: float | None
    families: int
    families_lost: int


class Effect(PlanModel):
    """How much more a scheduler loses against the optimum than on the control (`studies.statistics.effects`).

    Attributes
    ----------
    axes : mapping
        As in `GreedyShare`.
    is_control : bool
        Whether these instances are the control. Their `mean` is then their `loss`.
    n, failed : int
        Pairs of an instance and its control, and further pairs that are left out because a run failed.
    unproven : int
        Pairs in which an optimum is not proven.
    loss : float or None
        The mean amount by which the scheduler is worse than the optimum, in the tier's own unit.
    mean, low, high : float or None
        The mean of that loss minus the control's, and its confidence interval.
    """

    variant: str
    family: str
    axes: dict[str, str]
    scheduler: str
    tier: str
    is_control: bool
    n: int
    failed: int
    unproven: int
    loss: float | None
    mean: float | None
    low: float | None
    high: float | None


class StudyReport(DocumentModel):
    """All statistics of a study folder.

    Attributes
    ----------
    study : str
        The study's name.
    versions : mapping
        The versions of kubestow, its solver and Python.
    planned, done : int
        Numbers of runs; the statistics cover completed runs.
    beside : int
        Runs in the folder that are no longer part of the study, and are excluded.
    confidence : float
        The confidence level of the intervals.
    resamples, seed : int
        The settings of the bootstrap that computes them.
    tiers, tier : tuple of str, str or None
        The tiers that were asked for, and the first of them. They limit `values` and `differences`.
    outdated : bool
        Whether a simulation's measures have been corrected since it ran.
    """

    study: str
    versions: dict[str, str]
    planned: int
    done: int
    beside: int
    failed: tuple[FailedRun, ...]
    confidence: float
    resamples: int
    seed: int
    tier: str | None = None
    tiers: tuple[str, ...] = ()
    outdated: bool = False
    simulated: bool = False  # whether any instance is a scenario
    caveats: tuple[Caveat, ...] = ()
    control: dict[str, str] = {}  # the swept argument and value of the study's control
    effects: tuple[Effect, ...] = ()
    findings: tuple[Finding, ...] = ()
    matchups: tuple[Matchup, ...] = ()
    shares: tuple[GreedyShare, ...]
    gaps: tuple[TierGap, ...]
    values: tuple[TierValue, ...] = ()
    differences: tuple[Difference, ...] = ()
    contests: tuple[Contest, ...]
    survival: tuple[Survival, ...]
    profiles: tuple[Profile, ...]
