"""The compiled branch and bound for jobs on pooled capacity.

A *frame* has an earliest start for each job, at which all fit up to some time. At the first overload, one of
the running jobs is either *fixed* at its start, or waits for the end of another: any start between those two
could be moved earlier. Sets of jobs are bits of an integer.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Ints
    from .tables import IntMatrix

MAX_JOBS: Final = 62
# The columns of `jobs`. `LATER_WAIT` bounds the total wait of a job and all later ones.
ARRIVAL, DURATION, RANK, LATER_WAIT, USAGE = range(5)
# The last columns of a frame, after the starts.
TIME, FIXED, ENDED, CHOICE, BRANCH = range(-5, 0)
# The entries of `status`.
DEPTH, LIMIT, HORIZON, CELL_BITS = range(4)
WAYS: Final = 16
"""The rows of `closed` that can hold a frame."""


def explore(
    jobs: IntMatrix,
    capacities: Ints,
    prices: tuple[IntMatrix, IntMatrix],
    frames: IntMatrix,
    closed: IntMatrix,
    best: Ints,
    status: Ints,
    n_steps: int,
) -> None:
    """Continue a search for a total wait below the limit, which each new `best` schedule lowers.

    It is complete at depth -1. `closed` has some frames whose search is complete.
    """
    for step in range(n_steps):
        if not 0 <= status[DEPTH] < len(frames) - 1:
            return
        frame, child = frames[status[DEPTH]], frames[status[DEPTH] + 1]
        if frame[BRANCH] == 0:
            is_open = _lower_bound(jobs, frame) < status[LIMIT]
            if is_open and not _find_overload(jobs, capacities, frame, status[HORIZON]):
                is_open, status[LIMIT] = False, 0
                for j in range(len(jobs)):
                    best[j] = frame[j]
                    status[LIMIT] += frame[j] - jobs[j, ARRIVAL]
            is_open = is_open and _priced_bound(jobs, prices, frame, status[CELL_BITS]) < status[LIMIT]
            if not is_open or _is_dominated(len(jobs), frame, closed):
                status[DEPTH] -= 1
                continue
        frame[BRANCH] += 1
        target = child if frame[BRANCH] < 3 else closed[_first_row(frame, closed) + step % WAYS]
        for column in range(len(frame)):
            target[column] = frame[column]
        status[DEPTH] += 1 if frame[BRANCH] < 3 else -1
        if frame[BRANCH] < 3:
            _branch(jobs, capacities, child, status[HORIZON])


def _lower_bound(jobs: IntMatrix, frame: Ints) -> int:
    bound = 0
    for j in range(len(jobs) - 1, -1, -1):
        bound = max(bound + frame[j] - jobs[j, ARRIVAL], jobs[j, LATER_WAIT])
    return bound


def _priced_bound(jobs: IntMatrix, prices: tuple[IntMatrix, IntMatrix], frame: Ints, cell_bits: int) -> int:
    """Return the bound of `price_bound` for the time after the frame's, given `_price_tables`."""
    (least_costs, paid), last = prices, prices[0].shape[1] - 1
    now = min(frame[TIME] >> cell_bits, last)
    bound = paid[-1, now] - paid[-1, last] - 2 * len(paid)  # allowing for the rounding of each entry
    for j in range(len(jobs)):
        wait, end = frame[j] - jobs[j, ARRIVAL], min((frame[j] + jobs[j, DURATION]) >> cell_bits, last)
        if frame[j] > frame[TIME]:
            bound += max(wait, least_costs[j, min(frame[j] >> cell_bits, last)])
        elif end <= now:
            bound += wait
        elif frame[FIXED] >> j & 1:
            bound += wait + paid[j, end] - paid[j, now + 1]
        else:
            bound += min(wait + paid[j, end] - paid[j, now + 1], least_costs[j, now])
    return int(bound)


def _find_overload(jobs: IntMatrix, capacities: Ints, frame: Ints, horizon: int) -> bool:
    """Advance to the first overload and choose a job there; return whether there is one."""
    while frame[TIME] < horizon:
        next_start, running, choice = horizon, 0, -1
        for j in range(len(jobs)):
            if frame[j] > frame[TIME]:
                next_start = min(next_start, frame[j])
            elif frame[j] + jobs[j, DURATION] <= frame[TIME]:
                frame[ENDED] |= 1 << j
            else:
                running |= 1 << j
                if not frame[FIXED] >> j & 1 and (choice < 0 or jobs[j, RANK] > jobs[choice, RANK]):
                    choice = j
        frame[FIXED] &= running
        frame[CHOICE] = choice
        for r in range(len(capacities)):
            if _usage(jobs, running, r) > capacities[r]:
                return True
        frame[TIME] = next_start
    return False


def _usage(jobs: IntMatrix, running: int, r: int) -> int:
    total = 0
    for j in range(len(jobs)):
        total += jobs[j, USAGE + r] * (running >> j & 1)
    return total


def _branch(jobs: IntMatrix, capacities: Ints, frame: Ints, horizon: int) -> None:
    """Delay the chosen job, or fix it and delay those that do not fit beside the fixed ones."""
    chosen, is_delayed, frame[BRANCH] = frame[CHOICE], frame[BRANCH] == 2, 0
    if is_delayed:
        frame[chosen] = horizon
        for j in range(len(jobs)):
            if not frame[ENDED] >> j & 1:
                frame[chosen] = min(frame[chosen], frame[j] + jobs[j, DURATION])
        return
    frame[FIXED] |= 1 << chosen
    running = frame[FIXED]
    while running:
        first, end = -1, 0
        for j in range(len(jobs)):
            if running >> j & 1 and (first < 0 or frame[j] + jobs[j, DURATION] < end):
                first, end = j, frame[j] + jobs[j, DURATION]
        for r in range(len(capacities)):
            free = capacities[r] - _usage(jobs, running, r)
            for j in range(len(jobs)):
                if jobs[j, USAGE + r] > free and not (frame[FIXED] | frame[ENDED]) >> j & 1:
                    frame[j] = max(frame[j], min(end, horizon))
        running &= ~(1 << first)


def _first_row(frame: Ints, closed: IntMatrix) -> int:
    return int((frame[ENDED] % 1000003 * 8191 + frame[FIXED] % 999983) % (len(closed) - WAYS))


def _is_dominated(n_jobs: int, frame: Ints, closed: IntMatrix) -> bool:
    """Whether a closed frame has decided the same jobs with no more wait, and can start no job later."""
    first = _first_row(frame, closed)
    for row in range(first, first + WAYS):
        other = closed[row]
        if other[ENDED] != frame[ENDED] or other[FIXED] != frame[FIXED] or other[TIME] > frame[TIME]:
            continue
        saved, is_earlier = 0, other[BRANCH] > 0
        for j in range(n_jobs):
            saved += (frame[j] - other[j]) * ((frame[ENDED] | frame[FIXED]) >> j & 1)
            is_earlier &= other[j] <= frame[j] or frame[ENDED] >> j & 1 == 1
        if is_earlier and saved >= 0:
            return True
    return False
