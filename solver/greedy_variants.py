"""Run greedy with another scoring strategy, other ties or another order, to see if that closes its gap.

kube-scheduler breaks ties between nodes at random, and pods of one priority arrive in no fixed order. So the
optimum's lead over one run of greedy may be luck, or need only a setting.
"""

from __future__ import annotations

from contextlib import nullcontext, suppress
from dataclasses import replace
from random import Random
from typing import TYPE_CHECKING, Final

import numpy as np

from ..framework.definitions.names import NODE_RESOURCES_FIT
from ..models.kubernetes.config import NodeResourcesFitArgs, PluginConfig, ScoringStrategy
from ..models.plan import GreedyVariant
from ..models.tiers import is_built_in_cost, kind_of
from ..outcomes.default_limits import exceeded_default_limit
from ..outcomes.objective import evaluate_outcome
from ..outcomes.replay import replay_moves
from ..runtime.deadline import Deadline, OutOfTime, monotonic
from ..runtime.work import READING, metering
from .baseline import GreedyRun, greedy_outcome

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ..framework.definitions.profile import Profile
    from ..framework.index.cluster import Cluster
    from .baseline import GreedyResult
    from .options import SolveOptions

# The share of the time or work limit for the runs with other settings, and for those with other luck.
_SHARES: Final = {"scoring": 0.25, "ties": 0.05, "order": 0.05}
# The number of runs with other ties, and of those with another order.
_N_SEEDS: Final = 3


def run_variants(options: SolveOptions, cluster: Cluster, greedy: GreedyResult) -> GreedyResult:
    """Add the variants that end in time to greedy's result."""
    limit = options.work_limit or options.time_limit
    # Greedy's own run includes indexing and fills caches, so a variant may take half as long.
    expected_seconds = READING * len(cluster.pending) if options.work_limit else greedy.seconds / 2
    if _is_ideal(cluster, greedy):
        return greedy
    finished: list[GreedyVariant] = []
    runs: list[GreedyRun] = []
    with metering() if options.work_limit else nullcontext(), suppress(OutOfTime):
        first = monotonic()
        for variant in _variants(cluster, options.seed):
            deadline = Deadline(first + _SHARES[variant.change] * limit)
            if expected_seconds > deadline.remaining:
                break
            start = monotonic()
            outcome, _ = greedy_outcome(varied(cluster, variant), options.prefer, deadline.enforcing())
            state, error = replay_moves(cluster, outcome.moves, outcome.allocations, deadline.enforcing())
            if not error:  # a user's rule may depend on the order of the queue
                value = evaluate_outcome(cluster, outcome, options.prefer, end=state)
                exceeds = bool(exceeded_default_limit(cluster, outcome.victims))
                result = {
                    "values": value.by_name(),
                    "admissible": outcome.admissible,
                    "exceeds_limits": exceeds,
                }
                finished.append(variant.model_copy(update=result))
                runs += [] if exceeds else [GreedyRun(replace(outcome, variant=finished[-1]), value)]
            expected_seconds = monotonic() - start
    runs.sort(key=lambda run: (run.value.costs, not run.outcome.admissible))
    best_admissible = next((run.outcome for run in runs if run.outcome.admissible), None)
    is_better = runs and runs[0].value.costs < greedy.value.costs
    return greedy._replace(
        variants=tuple(finished), best_variant=best_admissible, better_run=runs[0] if is_better else None
    )


def _is_ideal(cluster: Cluster, greedy: GreedyResult) -> bool:
    """Whether greedy places every pod at no cost."""
    return len(greedy.outcome.placed) == len(cluster.pending) and all(
        kind_of(name) in ("scheduled", "weight") or (is_built_in_cost(name) and not value)
        for name, value in greedy.value.by_name().items()
    )


def _variants(cluster: Cluster, seed: int) -> Iterator[GreedyVariant]:
    """Yield the variants to run. Settings come first."""
    for strategy in _other_strategies(cluster):
        resources = tuple(each.name for each in strategy.resources)
        yield GreedyVariant(change="scoring", strategy=strategy.type, resources=resources)
    for own_seed in range(_N_SEEDS * seed, _N_SEEDS * (seed + 1)):
        yield GreedyVariant(change="ties", seed=own_seed)
        if not cluster.snapshot.quotas:  # the order of a job queue is a policy
            yield GreedyVariant(change="order", seed=own_seed)


def varied(cluster: Cluster, variant: GreedyVariant) -> Cluster:
    """Return a cluster on which greedy runs as a variant does. Its pods and nodes keep their indices."""
    changed, rng = cluster.with_queue(cluster.pending), Random(variant.seed or 0)
    if variant.change == "scoring":
        strategy = _strategy(variant.strategy, variant.resources)
        changed.profiles = {name: _scoring_by(each, strategy) for name, each in cluster.profiles.items()}
    elif variant.change == "ties":
        changed.name_ranks = np.array(rng.sample(range(cluster.n_nodes), cluster.n_nodes), dtype=np.int64)
    else:
        changed.pending = tuple(
            sorted(cluster.pending, key=lambda i: (-cluster.pods[i].priority, rng.random()))
        )
    return changed


def _strategy(name: str | None, resources: Iterable[str]) -> ScoringStrategy:
    weights = [{"name": resource, "weight": 1} for resource in resources]
    return ScoringStrategy.model_validate({"type": name, "resources": weights})


def _other_strategies(cluster: Cluster) -> list[ScoringStrategy]:
    """Return packing, also by the pending pods' extended resources, and spreading; except the one in use."""
    profiles = [cluster.profiles[name] for name in {cluster.pods[i].scheduler for i in cluster.pending}]
    in_use = [_fit_args(each).scoring_strategy for each in profiles if each.scores(NODE_RESOURCES_FIT)]
    usage = cluster.usage[list(cluster.pending)]
    strategies = [ScoringStrategy(type="MostAllocated"), ScoringStrategy()]
    if extended := [name for r, name in enumerate(cluster.resources) if "/" in name and usage[:, r].any()]:
        strategies.insert(1, _strategy("MostAllocated", ("cpu", "memory", *extended)))
    return [new for new in strategies if any(new.model_dump() != old.model_dump() for old in in_use)]


def _fit_args(profile: Profile) -> NodeResourcesFitArgs:
    args = profile.args(NODE_RESOURCES_FIT)
    assert isinstance(args, NodeResourcesFitArgs)
    return args


def _scoring_by(profile: Profile, strategy: ScoringStrategy) -> Profile:
    args = _fit_args(profile).model_copy(update={"scoring_strategy": strategy})
    others = (each for each in profile.configured.plugin_config if each.name != NODE_RESOURCES_FIT)
    config = PluginConfig(name=NODE_RESOURCES_FIT, args=args), *others
    return replace(profile, configured=profile.configured.model_copy(update={"plugin_config": config}))
