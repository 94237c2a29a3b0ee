"""Reprieve the potential victims of a group whose members compete for resources only.

`workload.v1_36.equivalent_members` describes the method: bounds from the members' capacities decide most
reprieves, and the others need the nodes of the members before the last kind's final run (the *leaders*).
These are placed again only if the reprieve changes one of their nodes, makes another node better, or
changes a *peak*: a feasible node with the highest raw score, by which a relative scorer normalises.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, NamedTuple

from .node_ranks import node_points

if TYPE_CHECKING:
    from ..definitions.arrays import Bools, Ints
    from .types import BoolTable, Table

# The columns of `kinds`: the weights of two scorers with their rows in `fit` and `balance`, and those of the
# two relative scorers, NodeAffinity and TaintToleration. A kind has a row for each of these in `raw_scores`.
SIZE, LOSS, TOTAL, FIT_WEIGHT, FIT_START, FIT_END, BALANCE_WEIGHT, BALANCE_START, BALANCE_END = range(9)
AFFINITY_WEIGHT, TAINT_WEIGHT, N_KIND_COLUMNS = range(9, 12)
# The columns of `leaders`. The loop writes the node, its rank and the two peaks: first of the accepted
# placement, and then of the one being tried.
POD, KIND, NOMINATED_NODE, NODE, RANK, PEAKS = range(6)
TRIAL_NODE, TRIAL_RANK, TRIAL_PEAKS = range(7, 10)
N_LEADER_COLUMNS: Final = 11

# The results.
FITS, DOES_NOT_FIT, NEEDS_SCORES = range(3)

UNRANKED: Final = -1
"""In `ranks`, a node whose rank has not been computed since its pods changed."""

_MAX_SCORE: Final = 100
_NOMINATED_RANK: Final = 2**62  # no node is preferred to a feasible nominated node


class _Trial(NamedTuple):
    """The arguments of `reprieve_units` that its helpers need."""

    usage: Table
    pod_nonzero: Table
    requested: Table
    nonzero: Table
    pod_count: Ints
    limits: Table
    slots: Ints
    kinds: Table
    demands: Table
    capacities: Table
    ranks: Table
    raw_scores: Table


def reprieve_units(
    unit_ends: Ints,
    unit_pods: Ints,
    unit_nodes: Ints,
    is_victim: Bools,
    usage: Table,
    pod_nonzero: Table,
    requested: Table,
    nonzero: Table,
    pod_count: Ints,
    limits: Table,
    slots: Ints,
    kinds: Table,
    demands: Table,
    capacities: Table,
    ranks: Table,
    raw_scores: Table,
    passing: BoolTable,
    needed: int,
    last_kind: int,
    leaders: Table,
    has_scores: bool,
    allocatable: Table,
    static_ranks: Table,
    fit: Table,
    strategy: int,
    shape: Ints,
    balance: Table,
    scores_change: bool,
) -> int:
    """Put back units in order, and mark those beside which fewer than `needed` members fit.

    The sums `requested`, `nonzero` and `pod_count` start without the units. The first unit is empty, and so
    tests whether the group fits at all. `limits` and `slots` are the nodes' sizes less what nominated pods
    reserve. `demands`, `capacities`, `ranks`, `passing` and `static_ranks` have a row for each kind.
    """
    trial = _Trial(
        usage,
        pod_nonzero,
        requested,
        nonzero,
        pod_count,
        limits,
        slots,
        kinds,
        demands,
        capacities,
        ranks,
        raw_scores,
    )
    scoring = allocatable, static_ranks, fit, strategy, shape, balance, scores_change
    n_followers = -len(leaders)
    for kind in range(len(kinds)):  # with `sum`, loading this loop would import SciPy
        n_followers += kinds[kind, SIZE]
    n_placed, n_taken = -1, 0  # by the accepted placement of the leaders; -1 if there is none
    start = 0
    for unit in range(len(unit_ends)):
        end = unit_ends[unit]
        is_outdated = n_placed < 0
        for k in range(start, end):
            _change(trial, passing, unit_pods[k], unit_nodes[k], 1)
        fewest, most = _bounds(kinds)
        fits = fewest >= needed
        if fewest < needed <= most:
            if not has_scores:
                return NEEDS_SCORES
            for k in range(start, end):
                is_outdated = is_outdated or _affects_leaders(trial, scoring, leaders, unit_nodes[k])
            placed, taken = n_placed, n_taken
            if is_outdated:
                placed, taken = _try_leaders(trial, passing, scoring, leaders, last_kind)
            fits = placed + min(kinds[last_kind, TOTAL] - taken, n_followers) >= needed
            if fits and is_outdated:
                n_placed, n_taken = placed, taken
                for leader in leaders:
                    for k in range(TRIAL_NODE - NODE):
                        leader[NODE + k] = leader[TRIAL_NODE + k]
        if not fits:
            if unit == 0:
                return DOES_NOT_FIT
            is_victim[unit] = True
            for k in range(start, end):
                _change(trial, passing, unit_pods[k], unit_nodes[k], -1)
        start = end
    return FITS


def _change(trial: _Trial, passing: BoolTable, pod: int, n: int, by: int) -> None:
    """Add a pod to node n (by 1) or remove it (by -1), and update the node's capacities."""
    for r in range(len(trial.requested)):
        trial.requested[r, n] += by * trial.usage[pod, r]
    for r in range(len(trial.nonzero)):
        trial.nonzero[r, n] += by * trial.pod_nonzero[pod, r]
    trial.pod_count[n] += by
    for kind in range(len(trial.kinds)):
        previous = trial.capacities[kind, n]
        if not passing[kind, n] or (by > 0 and previous == 0):
            continue
        copies = trial.slots[n] - trial.pod_count[n]
        for r in range(len(trial.requested)):
            if trial.demands[kind, r] > 0:
                copies = min(copies, (trial.limits[r, n] - trial.requested[r, n]) // trial.demands[kind, r])
        copies = min(max(copies, 0), trial.kinds[kind, SIZE])
        trial.capacities[kind, n] = copies
        trial.kinds[kind, TOTAL] += copies - previous
        trial.ranks[kind, n] = UNRANKED


def _bounds(kinds: Table) -> tuple[int, int]:
    """Return the fewest and the most members that find a node, as `MemberCounts.bounds` does."""
    fewest = most = 0
    for kind in range(len(kinds)):
        fewest += min(kinds[kind, SIZE], max(0, kinds[kind, TOTAL] - kinds[kind, LOSS]))
        most += min(kinds[kind, SIZE], kinds[kind, TOTAL])
    return fewest, most


def _rank(trial: _Trial, scoring: tuple[Any, ...], kind: int, n: int) -> int:
    """Return the rank of a feasible node for a kind, as `ClassView` defines it."""
    if trial.ranks[kind, n] == UNRANKED:
        allocatable, static_ranks, fit, strategy, shape, balance, scores_change = scoring
        row = trial.kinds[kind]
        points = node_points(
            n,
            allocatable,
            trial.requested,
            trial.nonzero,
            fit[row[FIT_START] : row[FIT_END]],
            row[FIT_WEIGHT],
            strategy,
            shape,
            balance[row[BALANCE_START] : row[BALANCE_END]],
            row[BALANCE_WEIGHT],
            scores_change,
        )
        trial.ranks[kind, n] = static_ranks[kind, n] + points * len(trial.pod_count)
    rank: int = trial.ranks[kind, n]
    return rank


def _relative_rank(trial: _Trial, leader: Ints, peaks: int, n: int) -> int:
    """Return what the relative scorers add to node n's rank, given the leader's column of `peaks`."""
    kind = leader[KIND]
    points = 0
    for scorer in range(2):
        peak = leader[peaks + scorer]
        if peak >= 0:
            row = 2 * kind + scorer
            score = trial.raw_scores[row, n] * _MAX_SCORE // max(trial.raw_scores[row, peak], 1)
            if AFFINITY_WEIGHT + scorer == TAINT_WEIGHT:  # fewer taints score higher
                score = _MAX_SCORE - score
            points += trial.kinds[kind, AFFINITY_WEIGHT + scorer] * score
    return points * len(trial.pod_count)


def _peak(trial: _Trial, kind: int, scorer: int) -> int:
    """Return a feasible node with a relative scorer's highest raw score; -1 if it has no such score."""
    peak, highest = -1, -1
    if trial.kinds[kind, AFFINITY_WEIGHT + scorer]:
        for n in range(len(trial.pod_count)):
            if trial.capacities[kind, n] and trial.raw_scores[2 * kind + scorer, n] > highest:
                peak, highest = n, trial.raw_scores[2 * kind + scorer, n]
    return peak


def _affects_leaders(trial: _Trial, scoring: tuple[Any, ...], leaders: Table, n: int) -> bool:
    """Whether a further pod on node n may change the accepted placement of the leaders."""
    for leader in leaders:
        kind = leader[KIND]
        if n in (leader[NODE], leader[PEAKS], leader[PEAKS + 1]):
            return True
        if trial.capacities[kind, n] and (
            _rank(trial, scoring, kind, n) + _relative_rank(trial, leader, PEAKS, n) > leader[RANK]
        ):
            return True
    return False


def _try_leaders(
    trial: _Trial, passing: BoolTable, scoring: tuple[Any, ...], leaders: Table, last_kind: int
) -> tuple[int, int]:
    """Place the leaders and take them back; return how many fit, and the last kind's capacity they take."""
    n_placed, total = 0, trial.kinds[last_kind, TOTAL]
    for leader in leaders:
        kind, best, best_rank = leader[KIND], leader[NOMINATED_NODE], _NOMINATED_RANK
        is_scored = best < 0 or not trial.capacities[kind, best]
        for scorer in range(2):
            leader[TRIAL_PEAKS + scorer] = _peak(trial, kind, scorer) if is_scored else -1
        if is_scored:
            best, best_rank = -1, UNRANKED
            for n in range(len(trial.pod_count)):
                if trial.capacities[kind, n]:
                    rank = _rank(trial, scoring, kind, n) + _relative_rank(trial, leader, TRIAL_PEAKS, n)
                    if rank > best_rank:
                        best, best_rank = n, rank
        leader[TRIAL_NODE], leader[TRIAL_RANK] = best, best_rank
        if best >= 0:
            n_placed += 1
            _change(trial, passing, leader[POD], best, 1)
    n_taken = total - trial.kinds[last_kind, TOTAL]
    for leader in leaders:
        if leader[TRIAL_NODE] >= 0:
            _change(trial, passing, leader[POD], leader[TRIAL_NODE], -1)
    return n_placed, n_taken
