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

from ...framework.definitions.names import NODE_RESOURCES_FIT
from ...models.kubernetes.config import NodeResourcesFitArgs, PluginConfig, ScoringStrategy
from ...models.plan import GreedyVariant
from ...models.tiers import is_built_in_cost, kind_of
from ...solver.deadline import Deadline, OutOfTime, monotonic
from ...solver.plans.greedy_baseline import greedy_outcome
from ...solver.plans.objective import evaluate_outcome
from ...solver.plans.replay import replay_moves
from ...solver.work import READING, metering

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.definitions.profile import Profile
    from ...framework.index.cluster import Cluster
    from ...solver.options import SolveOptions
    from ...solver.plans.greedy_baseline import GreedyResult
    from ...solver.plans.outcome import Outcome

# The share of the time or work limit for all runs.
_SHARE: Final = 0.05
# The number of runs with other ties, and of those with another order.
_N_SEEDS: Final = 3


def run_variants(options: SolveOptions, cluster: Cluster, greedy: GreedyResult) -> GreedyResult:
    """Add the variants that end in time to greedy's result."""
    seconds = _SHARE * (options.work_limit or options.time_limit)
    # Greedy's own run includes indexing and fills caches, so a variant may take half as long.
    expected_seconds = READING * len(cluster.pending) if options.work_limit else greedy.seconds / 2
    if _is_ideal(cluster, greedy):
        return greedy
    finished: list[GreedyVariant] = []
    plans: dict[tuple[int, ...], Outcome] = {}
    lowest_costs, inadmissible = greedy.value.costs, None
    with metering() if options.work_limit else nullcontext(), suppress(OutOfTime):
        deadline = Deadline.after(seconds)
        for variant, changed in _variants(cluster, options.seed):
            if expected_seconds > deadline.remaining:
                break
            start = monotonic()
            outcome, _ = greedy_outcome(changed, options.prefer, deadline.enforcing())
            state, error = replay_moves(cluster, outcome.moves, outcome.allocations, deadline.enforcing())
            if not error:  # a user's rule may depend on the order of the queue
                value = evaluate_outcome(cluster, outcome, options.prefer, end=state)
                result = {"values": value.by_name(), "admissible": outcome.admissible}
                finished.append(variant.model_copy(update=result))
                if outcome.admissible:
                    plans.setdefault(value.costs, outcome)
                if value.costs < lowest_costs:
                    lowest_costs, inadmissible = value.costs, None if outcome.admissible else outcome
            expected_seconds = monotonic() - start
    best = plans[min(plans)] if plans else None
    return greedy._replace(variants=tuple(finished), best_variant=best, inadmissible_variant=inadmissible)


def _is_ideal(cluster: Cluster, greedy: GreedyResult) -> bool:
    """Whether greedy places every pod at no cost."""
    return len(greedy.outcome.placed) == len(cluster.pending) and all(
        kind_of(name) in ("scheduled", "weight") or (is_built_in_cost(name) and not value)
        for name, value in greedy.value.by_name().items()
    )


def _variants(cluster: Cluster, seed: int) -> Iterator[tuple[GreedyVariant, Cluster]]:
    """Yield each variant with its cluster, whose pods and nodes keep their indices. Settings come first."""
    for strategy in _other_strategies(cluster):
        changed = _copy(cluster)
        changed.profiles = {name: _scoring_by(each, strategy) for name, each in cluster.profiles.items()}
        resources = tuple(each.name for each in strategy.resources)
        yield GreedyVariant(change="scoring", strategy=strategy.type, resources=resources), changed
    rng = Random(seed)
    for _ in range(_N_SEEDS):
        changed = _copy(cluster)
        changed.name_ranks = np.array(rng.sample(range(cluster.n_nodes), cluster.n_nodes), dtype=np.int64)
        yield GreedyVariant(change="ties"), changed
        if not cluster.snapshot.quotas:  # the order of a job queue is a policy
            changed = _copy(cluster)
            changed.pending = tuple(
                sorted(cluster.pending, key=lambda i: (-cluster.pods[i].priority, rng.random()))
            )
            yield GreedyVariant(change="order"), changed


def _copy(cluster: Cluster) -> Cluster:
    return cluster.with_queue(cluster.pending)


def _other_strategies(cluster: Cluster) -> list[ScoringStrategy]:
    """Return packing, also by the pending pods' extended resources, and spreading; except the one in use."""
    profiles = [cluster.profiles[name] for name in {cluster.pods[i].scheduler for i in cluster.pending}]
    in_use = [_fit_args(each).scoring_strategy for each in profiles if each.scores(NODE_RESOURCES_FIT)]
    usage = cluster.usage[list(cluster.pending)]
    strategies = [ScoringStrategy(type="MostAllocated"), ScoringStrategy()]
    if extended := [name for r, name in enumerate(cluster.resources) if "/" in name and usage[:, r].any()]:
        resources = [{"name": name, "weight": 1} for name in ("cpu", "memory", *extended)]
        strategies.insert(
            1, ScoringStrategy.model_validate({"type": "MostAllocated", "resources": resources})
        )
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
