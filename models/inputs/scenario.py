"""A scenario: a cluster and its events, for `kubestow simulate`.

Times are whole nanoseconds from the scenario's start, as in the scheduling queue.
"""

from collections.abc import Callable, Collection, Mapping
from dataclasses import dataclass, field
from typing import Final, Literal

from ..kubernetes.meta import KubeObject
from ..kubernetes.node import Node
from ..kubernetes.pod import Pod
from ..snapshot import Snapshot

SECOND: Final = 1_000_000_000

Expander = Literal["least-waste", "price", "random"]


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
    """A kind of arriving pod: its template, relative frequency and run time.

    Attributes
    ----------
    pod : Pod
    weight : float
    runs_for : int
        The mean of an exponential distribution (nanoseconds); 0 means for ever.
    """

    pod: Pod
    weight: float = 1.0
    runs_for: int = 0


@dataclass(frozen=True, slots=True)
class Arrivals:
    """Pods arrive at random.

    Attributes
    ----------
    rate : float
        The mean number of pods per second (a Poisson process).
    duration : int
        How long pods keep arriving (nanoseconds).
    kinds : tuple of ArrivalType
    seed : int
        An offset to the scenario's seed.
    """

    rate: float
    duration: int
    kinds: tuple[ArrivalType, ...]
    seed: int = 0


Action = Put | Delete | Scale | Cordon | Drain | Zone | Stock | Arrivals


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
        The seed of the expander `random`, as an offset to the scenario's.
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
        The interval between two rounds of the optimal scheduler.
    time_limit_seconds : float
        The time limit of each optimal round, in seconds of wall time.
    """

    cycle: int = SECOND // 1000
    preemption: int = 0
    start: int = SECOND
    stop: int = 30 * SECOND
    retry: int = 5 * SECOND
    unreachable_toleration: int = 300 * SECOND
    driver: int = 0
    optimal_interval: int = 5 * SECOND
    time_limit_seconds: float = 10.0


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
