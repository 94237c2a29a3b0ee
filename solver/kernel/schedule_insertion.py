"""The compiled step of the search: take jobs out of a schedule, and start each again as early as it fits.

A node's *profile* is its free capacity over time: rows of `steps`, each with a time and the amounts from then
on. The last row's time is never reached.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Ints
    from .tables import IntMatrix

NEVER: Final = 2**61
# The columns of `jobs`.
ARRIVAL, DURATION, SIZE, KIND, FIRST_POD, START, OLD_START = range(7)
# The columns of `nodes`: the profile's rows, the results of `_scan`, and a sum for the domain of that number.
FIRST_STEP, END_STEP, MAX_STEP, COPIES, NEXT_TIME, SLACK, DOMAIN_COPIES, DOMAIN_SLACK = range(8)
_SLACK_UNIT: Final = 1024


def reinsert(
    order: Ints,
    jobs: IntMatrix,
    pods: IntMatrix,
    kinds: tuple[IntMatrix, IntMatrix],
    profiles: tuple[IntMatrix, IntMatrix],
    settings: tuple[int, int, int, int],
) -> int:
    """Reinsert jobs in an order, unless their waits would exceed a limit; return the nodes scanned.

    `pods` has each pod's node and its old one. The `settings` are the horizon, that limit, the preference for
    a job's old nodes, and the seed of a random preference, which is none if 0. A negative limit only gives
    the jobs their old starts and nodes.
    """
    (demands, domains), (nodes, steps), (horizon, max_wait, loyalty, seed) = kinds, profiles, settings
    moved = order[: len(order) if max_wait >= 0 else 0]
    for j in moved:
        jobs[j, OLD_START] = jobs[j, START]
        for pod in range(jobs[j, FIRST_POD], jobs[j, FIRST_POD] + jobs[j, SIZE]):
            pods[pod, 1] = pods[pod, 0]
        _occupy(jobs[j], pods, demands, profiles, horizon, False)
        jobs[j, START] = horizon
    n_scans = 0
    for j in moved:
        job, ids = jobs[j], domains[jobs[j, KIND]]
        n_scans += _find_start(
            job, demands[job[KIND]], ids, nodes, steps, min(horizon, job[ARRIVAL] + max_wait + 1)
        )
        max_wait -= job[START] - job[ARRIVAL]
        if max_wait < 0:
            job[START] = horizon
            break
        if job[START] < horizon:
            _choose_nodes(job, ids, pods, nodes, loyalty, seed * (j + 1))
            _occupy(job, pods, demands, profiles, horizon, True)
    if max_wait < 0:
        for j in order:
            _occupy(jobs[j], pods, demands, profiles, horizon, False)
        for j in order:
            jobs[j, START] = jobs[j, OLD_START]
            for pod in range(jobs[j, FIRST_POD], jobs[j, FIRST_POD] + jobs[j, SIZE]):
                pods[pod, 0] = pods[pod, 1]
            _occupy(jobs[j], pods, demands, profiles, horizon, True)
    return n_scans


def _find_start(job: Ints, demand: Ints, ids: Ints, nodes: IntMatrix, steps: IntMatrix, latest: int) -> int:
    """Start a job as soon as a domain holds it, or at `latest`; return the nodes scanned."""
    time, n_scans = job[ARRIVAL], 0
    while time < latest:
        next_time, fits = latest, False
        for n in range(len(ids)):
            nodes[n, DOMAIN_COPIES] = nodes[n, DOMAIN_SLACK] = 0
        for n in range(len(ids)):
            if ids[n] >= 0:
                if time == job[ARRIVAL] or nodes[n, COPIES] or nodes[n, NEXT_TIME] <= time:
                    _scan(nodes[n], steps, demand, time, job[DURATION])
                    n_scans += 1
                nodes[ids[n], DOMAIN_COPIES] += nodes[n, COPIES]
                fits |= nodes[ids[n], DOMAIN_COPIES] >= job[SIZE]
                next_time = min(next_time, nodes[n, NEXT_TIME])
        if fits:
            break
        time = next_time
    job[START] = time
    return n_scans


def _scan(node: Ints, steps: IntMatrix, demand: Ints, start: int, duration: int) -> None:
    """Find how many pods fit on a node throughout a period, how many on average, and when more might."""
    node[COPIES], node[NEXT_TIME], node[SLACK] = 0, NEVER, 0
    if node[END_STEP] + 2 > node[MAX_STEP]:
        return
    row, end, fewest, integral = _step_at(node, steps, start), start + duration, NEVER, 0.0
    while steps[row, 0] < end and fewest:
        copies = 2**20
        for r in range(len(demand)):
            if demand[r]:
                copies = min(copies, steps[row, r + 1] // demand[r] if steps[row, r + 1] >= demand[r] else 0)
        if copies <= fewest:
            fewest, node[NEXT_TIME] = copies, steps[row + 1, 0]
        integral += copies * float(min(steps[row + 1, 0], end) - max(steps[row, 0], start))
        row += 1
    node[COPIES], node[SLACK] = fewest, int(_SLACK_UNIT * integral / duration)


def _step_at(node: Ints, steps: IntMatrix, time: int) -> int:
    low, high = int(node[FIRST_STEP]), int(node[END_STEP]) - 1
    while high - low > 1:
        middle = (low + high) >> 1
        if steps[middle, 0] <= time:
            low = middle
        else:
            high = middle
    return low


def _choose_nodes(job: Ints, ids: Ints, pods: IntMatrix, nodes: IntMatrix, loyalty: int, seed: int) -> None:
    """Choose the domain, and then the nodes, that the job leaves with the least free capacity."""
    pod, end = job[FIRST_POD], job[FIRST_POD] + job[SIZE]
    for each in range(pod, end):
        nodes[pods[each, 1], SLACK] -= loyalty * _SLACK_UNIT
    for n in range(len(ids)):
        if ids[n] >= 0 and nodes[n, COPIES]:
            nodes[n, SLACK] += (seed % 65521) * (n * n + 7) % (2 * _SLACK_UNIT - 9)
            nodes[ids[n], DOMAIN_SLACK] += nodes[n, SLACK]
    domain = -1
    for d in range(len(ids)):
        if nodes[d, DOMAIN_COPIES] >= job[SIZE] and (
            domain < 0 or nodes[d, DOMAIN_SLACK] < nodes[domain, DOMAIN_SLACK]
        ):
            domain = d
    while pod < end:
        best = -1
        for n in range(len(ids)):
            if ids[n] == domain and nodes[n, COPIES] and (best < 0 or nodes[n, SLACK] < nodes[best, SLACK]):
                best = n
        while pod < end and nodes[best, COPIES]:
            pods[pod, 0] = best
            nodes[best, COPIES] -= 1
            pod += 1


def _occupy(
    job: Ints,
    pods: IntMatrix,
    demands: IntMatrix,
    profiles: tuple[IntMatrix, IntMatrix],
    horizon: int,
    takes: bool,
) -> None:
    """Take a started job's resources from the profiles of its nodes, or give them back."""
    nodes, steps = profiles
    for pod in range(job[FIRST_POD], job[FIRST_POD] + (job[SIZE] if job[START] < horizon else 0)):
        node = nodes[pods[pod, 0]]
        first, end = _split(node, steps, job[START]), _split(node, steps, job[START] + job[DURATION])
        for row in range(first, end):
            for r in range(demands.shape[1]):
                steps[row, r + 1] += -demands[job[KIND], r] if takes else demands[job[KIND], r]
        for row in (end, first):
            steps[row, -1] += 1 if takes else -1  # the pods that start or end there
            if not steps[row, -1]:
                node[END_STEP] -= 1
                for later in range(row, node[END_STEP]):
                    for column in range(steps.shape[1]):
                        steps[later, column] = steps[later + 1, column]


def _split(node: Ints, steps: IntMatrix, time: int) -> int:
    """Return the row that begins at a time, after adding it if necessary."""
    row = _step_at(node, steps, time)
    if steps[row, 0] == time:
        return row
    for later in range(node[END_STEP], row, -1):
        for column in range(steps.shape[1]):
            steps[later, column] = steps[later - 1, column]
    node[END_STEP] += 1
    steps[row + 1, 0], steps[row + 1, -1] = time, 0
    return row + 1
