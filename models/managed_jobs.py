"""The jobs that Kueue, Volcano or KAI admits or places.

The solver does not read this. It decides which answers are conditional, and how a later dump is scored.
"""

from typing import Literal

from .lazy_dataclass import dataclass

System = Literal["Kueue", "Volcano", "KAI", "Coscheduling"]
FitCheck = Literal["quota", "domains", "hosts", "filters"]
"""What a system checks before it starts a job. Each includes the quota.

`domains` is the total capacity of racks or other domains, and `hosts` that of each node. With `filters`, the
system is a scheduler and binds the pods itself.
"""


@dataclass(frozen=True)
class ManagedJob:
    """A Workload or PodGroup of another system.

    Attributes
    ----------
    key : str
        Its `namespace/name`.
    is_admitted : bool
        Whether Kueue has reserved its quota.
    reclaims_within_nominal : bool
        Whether it preempts in other queues only if its own queue then borrows nothing.
    more_victims : str
        If the system may preempt more jobs for it than the model allows, the cause of that condition.
    required_labels : tuple of str
        The system skips the nodes that lack one of these labels.
    own_eviction : str
        If the system may evict it without a preemptor, as after a timeout, the cause of that condition.
    reserved : tuple
        Its part of `Quota.used`, by quota name. Evicting its pods does not free that.
    priority : int or None
        Its priority in that system, if it has one apart from its pods'.
    """

    system: System
    key: str
    checks: FitCheck = "filters"
    is_admitted: bool = False
    reclaims_within_nominal: bool = False
    more_victims: str = ""
    required_labels: tuple[str, ...] = ()
    own_eviction: str = ""
    reserved: tuple[tuple[str, int], ...] = ()
    priority: int | None = None
