"""A regression suite and its best-known values (docs/regress.md).

A suite lists rounds and how to solve them. A separate file stores each scheduler's best tier vector for each
round, with the best bound on each tier.
"""

from __future__ import annotations

from dataclasses import dataclass, field
from typing import TYPE_CHECKING, Final, NamedTuple

from ..extensions import ACTIVE
from ..kubernetes.features import SINCE
from ..plan import Disruption, Rights

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ..kubernetes.kube_version import KubeVersion
    from ..plan import Sense
    from ..snapshot import Snapshot
    from .scenario import Scenario
    from .study_file import OwnScheduler, Source

EXPOSURE_TIERS: Final = ("exposed[node]", "exposed[zone]")
"""The workloads that one node's or zone's loss takes down."""

PREFERENCE_TIERS: Final = ("unmet[preferences]", "unmet[spread]")
"""The unmet preferred affinities and PreferNoSchedule taints, and the pods beyond a soft maxSkew."""

ALL_VICTIMS: Final = "evicted[all]"

INDEPENDENT_TIERS: Final = (ALL_VICTIMS, *PREFERENCE_TIERS)
"""No gain in another of the `SUITE_TIERS` excuses a loss in these.

`evicted[all]` also counts the victims that no level does, such as those of the preemptor's own priority.
"""

SUITE_TIERS: Final = (*EXPOSURE_TIERS, *INDEPENDENT_TIERS)
"""The last tiers of greedy and users' schedulers, which only suites have."""

MAX_RUNS: Final = 60
"""The most runs of a scheduler on a round, including those that settle a doubt."""

PLAN_SUFFIX: Final = "/plan"
"""Follows a scheduler's name in the key of its `KnownPlan`."""

SKIP_SUFFIX: Final = "/skipped"
"""Follows a scheduler's name in the key of the reason why it was skipped."""

DEFAULT_LIMITS_RULE: Final = "default limits"
"""Is among the `KnownInstance.rules` unless the round was solved with `disruption: any`."""

PARTS_KEY: Final = "input/parts"
"""The key of a round's `InputParts`."""


class InputParts(NamedTuple):
    """Hashes of a round's KubeSchedulerConfiguration, and of its other objects."""

    profile: str
    objects: str


@dataclass(frozen=True, kw_only=True)
class SuiteInstance:
    """One round of a suite.

    Attributes
    ----------
    name : str
        Its name in the best-known values; unique within the suite.
    source : str
        The resolved path of a file or folder.
    kube_version : KubeVersion
        The kube-scheduler release to reproduce.
    gates_off, gates_on : tuple of str
        The feature gates that are switched off and on, sorted.
    detect_release : bool
        Whether the release of the input replaces `kube_version`.
    generator : Source or None
        In place of `source`, a generator with one seed and one value of each argument; or a trace or a
        scenario, which stands for all its instances.
    more_sources : tuple of str
        The resolved paths of further files of the same cluster.
    """

    name: str
    source: str
    kube_version: KubeVersion
    gates_off: tuple[str, ...] = ()
    detect_release: bool = False
    gates_on: tuple[str, ...] = ()
    generator: Source | None = None
    more_sources: tuple[str, ...] = ()

    @property
    def gates(self) -> str:
        """The gates as `--feature-gates` spells them."""
        return ",".join(
            [f"{name}=false" for name in self.gates_off] + [f"{name}=true" for name in self.gates_on]
        )


@dataclass(frozen=True, kw_only=True)
class Suite:
    """Which rounds are solved, and how.

    Attributes
    ----------
    file : str
        The suite file.
    known_file : str
        The file of best-known values, which need not exist.
    instances : tuple of SuiteInstance
        In the order of the file.
    time_limit : float
        Seconds for each round.
    work_limit : float or None
        Deterministic work units for each round, in place of `time_limit`.
    workers : int or None
        Rounds that are solved at a time, each with one thread; None for all cores.
    seed : int
        The seed of the search.
    prefer : str
        The last tier of every round: none, scores, pack or spread.
    rights : str
        As `--rights`.
    disruption : str
        As `--disruption`.
    scheduler : OwnScheduler or None
        The one that the command line's options refer to.
    schedulers : tuple of OwnScheduler
        Further ones, each with a name.
    extensions : tuple of str
        As in a study file.
    scheduler_profiles : mapping
        Scheduler names, each with the kube-scheduler profile that models it.
    fail_if_worse_than_greedy : bool
        Whether a check fails if a user's scheduler loses a round to greedy.
    fail_if_worse_overall : bool
        Whether it fails if one loses more rounds to greedy than it wins.
    """

    file: str
    known_file: str
    instances: tuple[SuiteInstance, ...]
    time_limit: float = 60.0
    workers: int | None = None
    seed: int = 0
    prefer: str = "none"
    rights: Rights = "full"
    disruption: Disruption = "greedy"
    work_limit: float | None = None
    scheduler: OwnScheduler | None = None
    schedulers: tuple[OwnScheduler, ...] = ()
    extensions: tuple[str, ...] = ()
    scheduler_profiles: Mapping[str, str] = field(default_factory=dict)
    fail_if_worse_than_greedy: bool = False
    fail_if_worse_overall: bool = False


@dataclass(frozen=True, kw_only=True)
class SuiteRound:
    """One round of a suite, as it was read.

    Attributes
    ----------
    name : str
        The name of its `SuiteInstance`.
    rules, input : str
        As in `KnownInstance`. `input` is empty if the round could not be read.
    snapshot : Snapshot or None
        None if the round could not be read; `error` then says why.
    missing : bool
        Whether the round's file does not exist.
    scenario : Scenario or None
        Set if it is no round but a simulation, whose measures take the place of tiers.
    parts : InputParts or None
        As in `KnownInstance`.
    """

    name: str
    rules: str
    input: str = ""
    snapshot: Snapshot | None = None
    error: str | None = None
    missing: bool = False
    scenario: Scenario | None = None
    parts: InputParts | None = None


@dataclass(frozen=True, kw_only=True)
class KnownTier:
    """The best-known value and bound of one scheduler's tier.

    Attributes
    ----------
    value : float
        The tier's value in the best-known plan. A worse plan may have a better value in this tier.
    by : str
        The version of kubestow that first reached it.
    bound : int or None
        The best bound on it given the values of the tiers above; None for greedy, or if there is none.
    bound_by : str
        The version that first proved the bound; empty without one.
    """

    name: str
    sense: Sense
    value: float
    by: str
    bound: int | None = None
    bound_by: str = ""


@dataclass(frozen=True, kw_only=True)
class KnownPlan:
    """The decisions behind a scheduler's tiers; of several runs, the median.

    Attributes
    ----------
    nodes : mapping
        The node of each placed pod.
    evicted, exposed : tuple of str
        The victims, and the workloads that count in `EXPOSURE_TIERS`.
    runs : tuple of tuple
        The values of all tiers in each run, best first; empty if there was one run.
    renamed : mapping or None
        For a binary, the values of `schedulerName` that were replaced, each with its replacement. Earlier
        releases gave it every pod, and did not record this.
    """

    nodes: Mapping[str, str] = field(default_factory=dict)
    evicted: tuple[str, ...] = ()
    exposed: tuple[str, ...] = ()
    runs: tuple[tuple[float, ...], ...] = ()
    renamed: Mapping[str, str] | None = None


@dataclass(frozen=True, kw_only=True)
class KnownInstance:
    """The best-known results of one round.

    Attributes
    ----------
    input : str
        A hash of the files that it was read from.
    rules : str
        A description of the release, the gates that differ from its defaults, and the preference used.
    tiers : mapping
        Scheduler (greedy, optimal) -> its tiers, the most important first.
    plans : mapping
        By scheduler, except for the optimal one. A record may have none.
    skipped : mapping
        By scheduler, why it was skipped.
    parts : InputParts or None
        Only rounds from files have them, and a record may lack them.
    """

    input: str
    rules: str
    tiers: Mapping[str, tuple[KnownTier, ...]]
    plans: Mapping[str, KnownPlan] = field(default_factory=dict)
    skipped: Mapping[str, str] = field(default_factory=dict)
    parts: InputParts | None = None

    def differs_only_in_profile(self, round_: SuiteRound) -> bool:
        """Whether a round is the recorded one with another KubeSchedulerConfiguration."""
        if self.parts is None or round_.parts is None or self.rules != round_.rules:
            return False
        return self.parts.objects == round_.parts.objects and self.parts.profile != round_.parts.profile

    def allows_skip(self, scheduler: str) -> bool:
        """Whether a scheduler was recorded as skipped. A record without preference tiers only omits it."""
        omits_skips = all(tier.name not in PREFERENCE_TIERS for tier in self.tiers["greedy"])
        return scheduler not in self.tiers and (scheduler in self.skipped or omits_skips)


def violates_bound(sense: Sense, value: float, bound: float) -> bool:
    """Whether a bound rules out a value."""
    return value > bound if sense == "max" else value < bound


def rules_of(suite: Suite, instance: SuiteInstance) -> str:
    """Describe a round's release, gates, preference, limits and extensions, for `KnownInstance.rules`."""
    parts = [f"kube-scheduler {instance.kube_version.minor}"]
    parts += [f"{gate}=false" for gate in instance.gates_off]
    # From its release in `SINCE`, a gate is on anyway, so enabling it changes nothing.
    parts += [f"{gate}=true" for gate in instance.gates_on if SINCE[gate] > instance.kube_version]
    if suite.prefer != "none":
        parts.append(f"prefer {suite.prefer}")
    if suite.rights != "full":
        parts.append(f"rights {suite.rights}")
    if suite.disruption != "any":
        parts.append(DEFAULT_LIMITS_RULE)
    return ", ".join([*parts, *map(str, ACTIVE)])
