"""The least total wait of a few jobs, by enumerating their orders and their pods' nodes."""

from itertools import combinations_with_replacement


def least_total_wait(jobs, capacities, horizon):
    """A job is `(arrival, duration, demand, size, sets of nodes that it may lie in)`."""
    best = sum(horizon - job[0] for job in jobs)

    def fits(pods, time):
        return all(
            sum(demand[r] for node, demand, end in pods if node == n and end > time) <= amount
            for n, amounts in enumerate(capacities)
            for r, amount in enumerate(amounts)
        )

    def extend(remaining, pods, time, wait):
        nonlocal best
        best = min(best, wait + sum(horizon - job[0] for job in remaining))
        if wait + sum(max(time - job[0], 0) for job in remaining) >= best:
            return
        for k, (arrival, duration, demand, size, domains) in enumerate(remaining):
            times = sorted({max(time, arrival, end) for end in (0, *(pod[2] for pod in pods))})
            for nodes in (each for domain in domains for each in combinations_with_replacement(domain, size)):
                for start in times:
                    after = [*pods, *((n, demand, start + duration) for n in nodes)]
                    if start < horizon and fits(after, start):
                        extend(remaining[:k] + remaining[k + 1 :], after, start, wait + start - arrival)
                        break

    extend(jobs, [], 0, 0)
    return best
