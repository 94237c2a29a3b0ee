"""Run the greedy baseline, and convert its result to an outcome that can be evaluated and replayed."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple

from ..framework.dra.index import device_index
from ..framework.runs.greedy import run_to_quiescence
from ..framework.state.state import State
from ..outcomes.apply import new_allocations
from ..outcomes.default_limits import NO_HARM, harm_of, set_greedy_harm
from ..outcomes.objective import ObjectiveVector, evaluate_outcome, keep_end_state
from ..outcomes.outcome import Outcome
from ..outcomes.replay import inadmissible
from ..runtime.memory import bulk_allocation
from ..runtime.progress import ProgressListener, ignore_progress
from .cycle_loops import prepare_greedy

if TYPE_CHECKING:
    from ..framework.index.cluster import Cluster
    from ..models.eviction_limits import GreedyHarm
    from ..models.plan import GreedyVariant


class GreedyRun(NamedTuple):
    """The outcome of greedy or of a variant. It needs no right that kube-scheduler lacks."""

    outcome: Outcome
    value: ObjectiveVector


class GreedyResult(NamedTuple):
    """Greedy's result. `seconds` includes indexing, and `harm` sets the default limits.

    Some rounds also run `variants` of greedy. Of those within the default limits, `best_variant` is the best
    admissible outcome, and `better_run` the best of all if that beats greedy's own.
    """

    outcome: Outcome
    value: ObjectiveVector
    seconds: float
    harm: GreedyHarm = NO_HARM
    variants: tuple[GreedyVariant, ...] = ()
    best_variant: Outcome | None = None
    better_run: GreedyRun | None = None

    @property
    def best_run(self) -> GreedyRun:
        """The best of greedy's runs within the default limits."""
        return self.better_run or GreedyRun(self.outcome, self.value)


@bulk_allocation()
def greedy_outcome(
    cluster: Cluster, prefer: str = "none", listener: ProgressListener = ignore_progress
) -> tuple[Outcome, ObjectiveVector]:
    """Run kube-scheduler's algorithm until nothing changes, and judge whether its outcome is admissible.

    The run sets the round's default limits, unless they are fixed already.
    """
    prepare_greedy(cluster)
    run = run_to_quiescence(cluster, listener)
    outcome = Outcome(
        moves=tuple(run.steps),
        placed=dict(run.node_of_new),
        nominations={i: victims for i, (_, victims) in run.nominations.items() if i in run.node_of_new},
        victims={victim: preemptor for victim, _, preemptor in run.victims},
        waiting=dict(run.state.nominated),
        allocations=new_allocations(State.initial(cluster), run.state),
        has_leak_mattered=(index := device_index(cluster)) is not None and index.inventory.has_leak_mattered,
    )
    if cluster.greedy_harm is None and cluster.pending == cluster.round_pods:
        set_greedy_harm(cluster, harm_of(cluster, outcome.victims))
    valuation = evaluate_outcome(cluster, outcome, prefer, end=run.state)
    admissible = valuation.within_limits and not any(True for _ in inadmissible(cluster, outcome.moves))
    keep_end_state(cluster, outcome, run.state)
    return replace(outcome, admissible=admissible), valuation
