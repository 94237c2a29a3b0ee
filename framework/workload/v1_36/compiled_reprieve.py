"""Find the victims of a group in a compiled loop, if its members compete for resources only.

A waiting group preempts again in every pass, each time among all pods of lower priority. The loop
(`loops.group_reprieve`) does that on copies of the nodes' sums, and removes no pod from a state.
"""

from collections.abc import Sequence
from itertools import accumulate
from typing import TYPE_CHECKING, Any, Final, NamedTuple

import numpy as np

from ...cycle.runtime import framework_for
from ...definitions import names
from ...loops import group_reprieve as loop
from ...loops.active import loops_for
from ...state.nominations import NominatedUsage
from ..member_counts import MemberCounts
from ..member_kinds import Kind
from ..placement import PodGroupInfo
from ..pod_count import copies_fitting
from .equivalent_members import leaders_of

if TYPE_CHECKING:
    from ...cycle.class_view import ClassView
    from ...state.state import State
    from .reprieve_order import ReprieveOrder
    from .variant import V1_36

_RELATIVE_SCORERS: Final = (names.NODE_AFFINITY, names.TAINT_TOLERATION)
"""The relative scorers that the loop has, in the order of its columns."""


class CompiledReprieve(NamedTuple):
    """Whether the group fits without all evictable units, and if so its victims, most important first."""

    fits: bool
    victims: tuple[int, ...]


def reprieve_by_loop(
    variant: V1_36, trial: State, info: PodGroupInfo, kinds: Sequence[Kind], order: ReprieveOrder
) -> CompiledReprieve | None:
    """Reprieve the units without changing `trial`; None if the loop is missing or cannot decide."""
    cluster, samples = trial.cluster, [kind.pods[0] for kind in kinds]
    loops, framework = loops_for(cluster), framework_for(cluster, samples[0])
    if (
        loops is None
        or len({(cluster.pods[i].priority, cluster.pods[i].scheduler) for i in samples}) > 1
        or not all(framework.competes_for_resources_only(trial, i) for i in samples)
    ):
        return None
    units, reserved = order.arrays, trial.nominations.competing_usage(samples[0])
    net_usage = NominatedUsage(reserved.usage - units.totals.usage, reserved.count - units.totals.count)
    passing, nodes = np.array([framework.statically_passing(i) for i in samples]), slice(None)
    copies = [copies_fitting(trial, kind.demand, nodes, net_usage).clip(max=len(kind.pods)) for kind in kinds]
    capacities = np.array(copies) * passing
    counts = MemberCounts(variant, info, kinds, list(capacities))
    kind_table = np.zeros((len(kinds), loop.N_KIND_COLUMNS), dtype=np.int64)
    kind_table[:, loop.SIZE] = [len(kind.pods) for kind in kinds]
    kind_table[:, loop.LOSS], kind_table[:, loop.TOTAL] = counts.losses, capacities.sum(axis=1)

    kind_of = {i: k for k, kind in enumerate(kinds) for i in kind.pods}
    leaders = leaders_of(info, kinds[last_kind := kind_of[info.pods[-1]]])
    leader_table = np.zeros((len(leaders), loop.N_LEADER_COLUMNS), dtype=np.int64)
    for row, i in zip(leader_table, leaders, strict=True):
        row[loop.POD], row[loop.KIND], row[loop.NOMINATED_NODE] = i, kind_of[i], trial.nominated.get(i, -1)
    views = _views(trial, {i: kind_of[i] for i in leaders})

    is_victim = np.zeros(len(units.ends), dtype=np.bool_)
    result = loops.reprieve_units(
        *(units.ends, units.pods, units.nodes, is_victim, cluster.usage, cluster.nonzero),
        trial.requested - units.totals.usage,
        trial.nonzero - units.nonzero,
        trial.pod_count - units.totals.count,
        cluster.allocatable - reserved.usage,
        cluster.allowed_pods - reserved.count,
        kind_table,
        np.array([kind.demand for kind in kinds], dtype=np.int64),
        capacities,
        np.full_like(capacities, loop.UNRANKED),
        _raw_scores(trial, views, samples, kind_table),
        *(passing, counts.needed, last_kind, leader_table, bool(views), cluster.allocatable),
        *_scoring(views, kind_table, cluster.n_nodes),
    )
    if result == loop.NEEDS_SCORES:
        return None
    positions = sorted(units.positions[is_victim].tolist())
    victims = tuple(j for k in positions for j in order.lower.units[k].pods)
    return CompiledReprieve(result == loop.FITS, victims)


def _views(trial: State, kind_of: dict[int, int]) -> dict[int, ClassView]:
    """Return the view of each kind of some members; none unless resources and static scores rank them all."""
    views: dict[int, ClassView] = {}
    for i, kind in kind_of.items():
        view = framework_for(trial.cluster, i).class_view(trial, i)
        if view is None or view.loop_ranking is None or views.setdefault(kind, view) is not view:
            return {}
        if any(plugin.name not in _RELATIVE_SCORERS for plugin in view.relative_scorers):
            return {}
    return views


def _raw_scores(trial: State, views: dict[int, ClassView], samples: Sequence[int], kind_table: Any) -> Any:
    """Return the raw scores of the relative scorers, and enter their weights in `kind_table`."""
    cluster = trial.cluster
    scores = np.zeros((len(kind_table), len(_RELATIVE_SCORERS), cluster.n_nodes), dtype=np.int64)
    for kind, view in views.items():
        i = samples[kind]
        for plugin in view.relative_scorers:
            k = _RELATIVE_SCORERS.index(plugin.name)
            scores[kind, k] = framework_for(cluster, i).raw_score(plugin.name, i, np.arange(cluster.n_nodes))
            kind_table[kind, loop.AFFINITY_WEIGHT + k] = cluster.profile(i).weights[plugin.name]
    return scores.reshape(-1, cluster.n_nodes)


def _scoring(views: dict[int, ClassView], kind_table: Any, n_nodes: int) -> tuple[Any, ...]:
    """Return the loop's arguments from `static_ranks` on, and enter the scorers' rows in `kind_table`."""
    static_ranks = np.zeros((len(kind_table), n_nodes), dtype=np.int64)
    rankings = []
    for kind, view in views.items():
        assert view.loop_ranking is not None
        static_ranks[kind], ranking = view.loop_ranking
        kind_table[kind, [loop.FIT_WEIGHT, loop.BALANCE_WEIGHT]] = ranking.fit_weight, ranking.balance_weight
        rankings.append(ranking)
    if not rankings:
        return static_ranks, static_ranks, 0, static_ranks[0], static_ranks, False  # none of them is read

    def stacked(tables: list[Any], start_column: int, end_column: int) -> Any:
        *starts, _ = offsets = [0, *accumulate(map(len, tables))]
        kind_table[list(views), start_column], kind_table[list(views), end_column] = starts, offsets[1:]
        return np.concatenate(tables)

    fit = stacked([each.fit for each in rankings], loop.FIT_START, loop.FIT_END)
    balance = stacked([each.balance for each in rankings], loop.BALANCE_START, loop.BALANCE_END)
    shared = rankings[0]  # the members have one profile
    return static_ranks, fit, shared.strategy, shared.shape, balance, shared.scores_change
