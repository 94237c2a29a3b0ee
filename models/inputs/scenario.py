"""A scenario: a cluster and its events, for `kubestow simulate`.

Times are whole nanoseconds from the scenario's start, as in the scheduling queue.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from typing import Final, Literal, NamedTuple

from ..kubernetes.meta import KubeObject
from ..kubernetes.node import Node
from ..kubernetes.pod import Pod
from ..snapshot import Snapshot

SECOND: Final = 1_000_000_000

Expander = Literal["least-waste", "price", "random"]
Distribution = Literal["exponential", "fixed", "lognormal"]
OnEviction = Literal["drop", "restart", "resume"]
"""An evicted job is lost, is resubmitted to run from its beginning, or is resubmitted with its progress."""


@dataclass(frozen=True, slots=True)
class Put:
    """Create objects, or replace those with the same kind and key."""

    objects: tuple[KubeObject, ...]


@dataclass(frozen=True, slots=True)
class Delete:
    """An object is deleted: a pod gracefully, a workload or a node together with its pods."""

    kind: str
    key: str


@dataclass(frozen=True, slots=True)
class Scale:
    """Set a workload's replicas, or a Job's parallelism."""

    kind: str
    key: str
    replicas: int


@dataclass(frozen=True, slots=True)
class Cordon:
    """A node becomes unschedulable, or schedulable again."""

    node: str
    on: bool = True


@dataclass(frozen=True, slots=True)
class Drain:
    """Cordon a node and evict its pods, retrying while a PodDisruptionBudget blocks them."""

    node: str


@dataclass(frozen=True, slots=True)
class Zone:
    """All nodes with a label value become unreachable, or recover."""

    key: str
    value: str
    unreachable: bool = True


@dataclass(frozen=True, slots=True)
class Stock:
    """A node group sells out, or becomes available again."""

    group: str
    out: bool = True


@dataclass(frozen=True, slots=True)
class ArrivalType:
    """A kind of arriving job: its pod template, relative frequency and run time.

    Attributes
    ----------
    pod : Pod
    weight : float
    runs_for : int
        The mean run time (nanoseconds); 0 means for ever.
    distribution : str
        That of the run times.
    sigma : float
        For `lognormal`, the standard deviation of their logarithm.
    size : int
        The number of pods; several form a gang.
    topology_key : str
        The node label that all nodes of a gang must share, if any.
    is_gang : bool
        If False, each pod starts, runs and is evicted by itself.
    """

    pod: Pod
    weight: float = 1.0
    runs_for: int = 0
    distribution: Distribution = "exponential"
    sigma: float = 1.0
    size: int = 1
    topology_key: str = ""
    is_gang: bool = field(default=True, repr=False)  # `repr` is part of the ids of stored runs


@dataclass(frozen=True, slots=True)
class Arrivals:
    """Jobs arrive at random.

    Attributes
    ----------
    rate : float
        The mean number of jobs per second (a Poisson process).
    duration : int
        How long jobs keep arriving (nanoseconds).
    kinds : tuple of ArrivalType
    seed : int
        Selects other draws for the same seed of the scenario.
    on_eviction : str
    """

    rate: float
    duration: int
    kinds: tuple[ArrivalType, ...]
    seed: int = 0
    on_eviction: OnEviction = "drop"


class TimedJob(NamedTuple):
    """A job that arrives `at` a time after the start of its stream; otherwise as `ArrivalType`.

    Without a `name`, it is numbered after its pod template. `runs_for` is exact, and None means for ever.
    """

    at: int
    name: str
    pod: Pod
    runs_for: int | None
    size: int = 1
    topology_key: str = ""
    is_gang: bool = True


@dataclass(frozen=True, slots=True)
class JobTable:
    """Jobs arrive at recorded times.

    Attributes
    ----------
    jobs : tuple of TimedJob
        In the order of their times.
    digest : str
        A hash of the table's file, which stands for the jobs in `repr`.
    on_eviction : str
    sample : float
        The probability with which each job takes part in a run.
    speed : float
        The divisor of the arrival times.
    jitter : int
        The longest random delay of an arrival. `jobs` has the delays of the scenario's seed.
    recorded : tuple of TimedJob
        With `jitter`, the jobs without delays.
    """

    jobs: tuple[TimedJob, ...] = field(repr=False)
    digest: str = ""
    on_eviction: OnEviction = "restart"
    sample: float = 1.0
    speed: float = 1.0
    jitter: int = field(default=0, repr=False)  # `repr` is part of the ids of stored runs
    recorded: tuple[TimedJob, ...] = field(default=(), repr=False)

    def arrival_time(self, job: TimedJob) -> int:
        """Return when a job arrives, after the start of the table."""
        return job.at if self.speed == 1 else round(job.at / self.speed)


Action = Put | Delete | Scale | Cordon | Drain | Zone | Stock | Arrivals | JobTable


def pod_templates(action: Action) -> list[Pod]:
    """Return the distinct pod templates of the jobs that an action lets arrive."""
    if isinstance(action, JobTable):
        return list({id(job.pod): job.pod for job in action.jobs}.values())
    return [kind.pod for kind in action.kinds] if isinstance(action, Arrivals) else []


@dataclass(frozen=True, slots=True)
class TimedEvent:
    """An action, and its time in nanoseconds."""

    at: int
    action: Action


@dataclass(frozen=True, slots=True)
class NodeGroup:
    """A node group that the autoscaler can scale.

    Attributes
    ----------
    name : str
    template : Node
        The template of its nodes.
    min_size, max_size : int
        The minimum and maximum size.
    price : float
        The price of one node per hour.
    provisioning : int
        The time from ordering a node until it arrives (nanoseconds).
    sold_out : bool
        Whether it is initially sold out.
    stockout_delay : int
        The delay before the cloud provider reports a stockout.
    """

    name: str
    template: Node
    min_size: int = 0
    max_size: int = 10
    price: float = 1.0
    provisioning: int = 60 * SECOND
    sold_out: bool = False
    stockout_delay: int = 30 * SECOND


@dataclass(frozen=True, slots=True)
class Autoscaler:
    """The cluster autoscaler.

    Attributes
    ----------
    groups : tuple of NodeGroup
    scan : int
        The interval between two runs of the autoscaler's loop (RunOnce).
    expander : str
        How one group is chosen among several that help.
    backoff, longest_backoff : int
        The initial and maximum backoff of a failed group; it doubles each time.
    unneeded : int
        How long a node stays empty before it is removed; 0 keeps it.
    seed : int
        Selects other draws of the expander `random` for the same seed of the scenario.
    """

    groups: tuple[NodeGroup, ...]
    scan: int = 10 * SECOND
    expander: Expander = "least-waste"
    backoff: int = 300 * SECOND
    longest_backoff: int = 1800 * SECOND
    unneeded: int = 600 * SECOND
    seed: int = 0


@dataclass(frozen=True, slots=True)
class Delays:
    """Delays in the simulated cluster, in nanoseconds.

    Attributes
    ----------
    cycle : int
        A scheduling cycle with its binding.
    preemption : int
        The time from the decision to preempt until the API calls that remove the victims.
    start : int
        The time from binding until the pod is ready.
    stop : int
        The longest that a pod takes to terminate; its grace period may be shorter.
    retry : int
        The interval at which a drain retries an eviction.
    unreachable_toleration : int
        How long pods tolerate an unreachable node, unless they specify it.
    driver : int
        How long a DRA driver takes to prepare a new ResourceClaim; 0 means no driver.
    optimal_interval : int
        The interval between two rounds of the optimal or a user's scheduler; 0 if they follow each change.
    time_limit_seconds : float
        The time limit of each optimal round, in seconds of wall time.
    resubmit : int
        The time from the interruption of an arriving job until its new pods are created.
    """

    cycle: int = SECOND // 1000
    preemption: int = 0
    start: int = SECOND
    stop: int = 30 * SECOND
    retry: int = 5 * SECOND
    unreachable_toleration: int = 300 * SECOND
    driver: int = 0
    optimal_interval: int = 0
    time_limit_seconds: float = 10.0
    resubmit: int = SECOND


@dataclass(frozen=True, slots=True)
class Scenario:
    """An initial cluster and its timed events.

    Attributes
    ----------
    name, title, story, source : str
    snapshot : Snapshot
        The cluster at time 0. It also holds the scheduler's configuration and feature gates.
    duration : int
    seed : int
    events : tuple of TimedEvent
        In the order of their times.
    facts : mapping
        Expected results; only tests read them.
    warm_up : int
        The statistics of jobs and resources begin at this time.
    group_by : tuple of str
        The pod labels by which the statistics of jobs are broken down.
    overtime : int
        The longest that the run continues after `duration` while jobs have not ended.
    is_open_ended : bool
        Whether `duration` and `overtime` follow from the job tables.
    notes : tuple of str
        What was read from job tables, and what was left out; the snapshot's notes include them.
    preempt_equal_priority : bool
        Whether a user's scheduler may evict a pod for another of the same priority.
    """

    name: str
    snapshot: Snapshot
    duration: int
    seed: int = 0
    events: tuple[TimedEvent, ...] = ()
    autoscaler: Autoscaler | None = None
    delays: Delays = Delays()
    title: str = ""
    story: str = ""
    source: str = ""
    facts: Mapping[str, object] = field(default_factory=dict)
    translate: Callable[[Snapshot, Collection[KubeObject]], Snapshot] | None = None
    """Turns other systems' gangs into pod groups, and creates the pods of the jobs that just arrived."""
    warm_up: int = 0
    group_by: tuple[str, ...] = ()
    overtime: int = 0
    is_open_ended: bool = False
    notes: tuple[str, ...] = ()
    preempt_equal_priority: bool = False
