"""Options of the solver, and the progress that it reports."""

from __future__ import annotations

from collections.abc import Callable, Sequence
from dataclasses import field, replace
from typing import TYPE_CHECKING

from ..models.errors import OptionError
from ..models.eviction_limits import EvictionLimits
from ..models.lazy_dataclass import dataclass
from ..models.search_methods import option_name, parse_methods
from ..models.tiers import PREFERENCES
from ..runtime.cpus import available_cpus

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ..framework.index.cluster import Cluster
    from ..models.certificate import Certificate
    from ..models.plan import Plan
    from ..models.snapshot import Snapshot
    from ..runtime.deadline import Deadline

    Certifier = Callable[[Cluster, Plan, Deadline], Iterable[Certificate]]

#: Values of ``--engine``.
ENGINES = ("local", "dask")


# CP-SAT refuses more threads than this.
MAX_WORKERS = 10_000


@dataclass(frozen=True, kw_only=True)
class SolveOptions:
    """Search options.

    Attributes
    ----------
    time_limit : float
        Seconds for indexing, greedy, all tiers and the replay, excluding loading. Greedy always finishes.
    workers : int
        Threads of the search, by default the available CPUs; one worker with a seed makes a repeatable run.
    seed : int
        Random seed of the search.
    prefer : str
        Last tier: none, scores, pack or spread.
    engine : str
        The engine that solves independent components: `local` processes or `dask`.
    tiers : int or None
        The number of leading tiers to optimise; None for all. The rest get the plan's values and trivial
        bounds.
    dask : str or None
        Address of a Dask scheduler; None starts a cluster on this machine.
    work_limit : float or None
        Deterministic work units in place of `time_limit`. The search then uses one core of this machine.
    certifier : callable or None
        Finds certificates of the finished plan's bounds (docs/proof.md).
    limits : EvictionLimits
        Eviction limits; if set, they replace the snapshot's.
    outer_time_limit : float or None
        The time limit of the planner that solves this round. The cost of preferences gets its share of that,
        and only that can be reported as too short.
    methods : sequence of str, or None
        The only methods of the search, such as `("cp-sat",)`; None for all (docs/algorithms.md).
    """

    time_limit: float = 60.0
    workers: int = field(default_factory=available_cpus)
    seed: int = 0
    prefer: str = "none"
    engine: str = "local"
    dask: str | None = None
    tiers: int | None = None
    work_limit: float | None = None
    certifier: Certifier | None = None
    limits: EvictionLimits = field(default_factory=EvictionLimits)
    outer_time_limit: float | None = None
    methods: Sequence[str] | None = None

    def uses(self, method: str) -> bool:
        """Whether a method is selected."""
        return self.methods is None or option_name(method) in self.methods

    def applied_to(self, snapshot: Snapshot) -> Snapshot:
        """Return the snapshot with these options' eviction limits, if any are set."""
        return replace(snapshot, limits=self.limits) if self.limits else snapshot

    def __post_init__(self) -> None:
        object.__setattr__(self, "methods", parse_methods(self.methods))
        if not self.time_limit > 0:
            raise OptionError("--time-limit", f"{self.time_limit} is not a positive number of seconds")
        if self.work_limit is not None and not self.work_limit > 0:
            raise OptionError("--work-limit", f"{self.work_limit} is not a positive number")
        if self.workers < 1:
            raise OptionError("--workers", f"{self.workers} is not a positive number")
        if self.workers > MAX_WORKERS:
            raise OptionError("--workers", f"{self.workers} is more than {MAX_WORKERS}")
        if not 0 <= self.seed < 2**31:
            raise OptionError("--seed", f"{self.seed} is not between 0 and {2**31 - 1}")
        if self.prefer not in PREFERENCES:
            raise OptionError("--prefer", f"'{self.prefer}' is not one of {', '.join(PREFERENCES)}")
        if self.engine not in ENGINES:
            raise OptionError("--engine", f"'{self.engine}' is not one of {', '.join(ENGINES)}")
        if self.dask is not None and self.engine != "dask":
            raise OptionError("--dask", "only the dask engine uses it; set the engine to dask")


@dataclass(frozen=True)
class Progress:
    """Search progress: the current tier, its incumbent value and its bound (None if unknown)."""

    tier: str
    sense: str
    incumbent: int | None
    bound: int | None
    seconds: float

    @property
    def gap(self) -> int | None:
        """How far the incumbent is from the bound."""
        if self.incumbent is None or self.bound is None:
            return None
        return abs(self.bound - self.incumbent)


ProgressCallback = Callable[[Progress], None]
