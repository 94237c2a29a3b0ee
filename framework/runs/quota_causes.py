"""Explain which queue quotas keep a pod pending, taking the rest of its gang into account.

A *flavor* is a set of nodes with its own quotas, such as a Kueue ResourceFlavor. A gang can start only if the
quotas of one flavor suffice for its minimum number of pods.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

import numpy as np

from ..index.caches import Dependency, cached
from ..index.quota_charges import charges_by_nodes, charges_on, is_charged
from ..plugins.queue_quota import shortfall
from ..rules.composites import gang_of
from ..rules.groups import group_of
from ..state.state import State

if TYPE_CHECKING:
    from collections.abc import Iterable, Mapping

    from ...models.quota_tree import QuotaUsage
    from ..index.cluster import Cluster
    from ..index.shortfalls import Shortfall


def pods_starting_together(cluster: Cluster, i: int) -> list[int]:
    """Return the fewest pending pods that must start for pod i's gang to start; `[i]` without a gang."""
    if (gang := gang_of(cluster, i)) is None:
        return [i]
    return list(_gang_minima(cluster).get(gang) or [i])


@cached(Dependency.STRUCTURE)
def _gang_minima(cluster: Cluster) -> dict[int, list[int]]:
    """Return, by gang, the first pending pods of each of its groups that are needed to reach the quorum."""
    minima: dict[int, list[int]] = {}
    seen_groups: set[int] = set()
    for j in cluster.pending:
        group = group_of(cluster, j)
        if group is None or group.index in seen_groups:
            continue
        seen_groups.add(group.index)
        if (gang := gang_of(cluster, j)) is not None:
            n_missing = max(group.quorum - len(group.running), 0)
            minima.setdefault(gang, []).extend(group.pending[:n_missing])
    return minima


def over_quota(cluster: Cluster, state: State, pods: Iterable[int]) -> set[int]:
    """Return the pods that stay queued if each gang in turn takes the first flavor with enough quota."""
    if state.quotas is None:
        return set()
    usage = state.quotas.usage.copy()
    admitted: set[int] = set()
    rejected: set[int] = set()
    totals: dict[tuple[int, ...], list[Counter[str]]] = {}  # the results of `demands`, by the pods' classes
    for i in pods:
        if i in admitted or i in rejected or not is_charged(cluster, i):
            continue
        minimum = pods_starting_together(cluster, i)
        if minimum[0] in rejected:  # the minimum is admitted or rejected together, so one pod tells
            rejected.add(i)
            continue
        # Once its gang is admitted, a further member needs quota only for itself.
        together = [i] if minimum[0] in admitted else list(dict.fromkeys([*minimum, i]))
        classes = tuple(cluster.pods[j].cls for j in together)
        if classes not in totals:
            totals[classes] = demands(cluster, together) or [Counter()]
        fitting = next((total for total in totals[classes] if not usage.exceeded(total.items())), None)
        if fitting is None:
            rejected.update(together)
        else:
            admitted.update(together)
            usage.charge(fitting.items())
    return rejected


def demands(cluster: Cluster, pods: Iterable[int]) -> list[Counter[str]]:
    """Return the total charges of some pods in each combination of flavors that a node has."""
    pods = [i for i in pods if is_charged(cluster, i)]
    class_sizes = Counter(cluster.pods[i].cls for i in pods)
    pod_of_class = {cluster.pods[i].cls: i for i in pods}
    masks = [nodes for i in pod_of_class.values() for nodes, _ in charges_by_nodes(cluster, i)]
    if not masks or not cluster.n_nodes:
        return []
    totals = []
    # Nodes that are in the same masks have the same charges, so one node represents each combination.
    _, representatives = np.unique(np.array(masks), axis=1, return_index=True)
    for n in representatives.tolist():
        total: Counter[str] = Counter()
        for cls, i in pod_of_class.items():
            total.update({name: class_sizes[cls] * amount for name, amount in charges_on(cluster, i, n)})
        totals.append(total)
    return list(filter(None, totals))


def quotas_after(
    cluster: Cluster, placed: Mapping[str, str], evicted: Iterable[str], key: str
) -> list[Shortfall]:
    """Return the `quota_causes` of the pod `key` after a plan's changes.

    `placed` maps pod keys to node names, and `evicted` lists pod keys.
    """
    quotas = State.initial(cluster).quotas
    if quotas is None:
        return []
    usage, index = quotas.usage.copy(), cluster.pod_index
    changes = [(index[pod], cluster.node_index[node], 1) for pod, node in placed.items()]
    changes += [(index[pod], cluster.pods[index[pod]].initial_node, -1) for pod in evicted]
    for j, n, sign in changes:
        if is_charged(cluster, j):
            usage.charge(charges_on(cluster, j, n), sign)
    return _shortfalls(cluster, usage, pods_starting_together(cluster, index[key]))


def quota_causes(cluster: Cluster, state: State, i: int) -> list[Shortfall]:
    """Return an exceeded quota for each flavor of pod i's gang; nothing if one flavor has enough."""
    if state.quotas is None:
        return []
    waiting = pods_starting_together(cluster, i)
    usage = state.quotas.usage.copy()
    for j in waiting:  # members may have been placed on trial
        if state.node_of[j] >= 0 and is_charged(cluster, j):
            usage.charge(charges_on(cluster, j, int(state.node_of[j])), -1)
    return _shortfalls(cluster, usage, waiting)


def _shortfalls(cluster: Cluster, usage: QuotaUsage, waiting: list[int]) -> list[Shortfall]:
    """Return the quota that the pods exceed in each flavor; nothing if they fit in any flavor."""
    subject = f"its gang of {len(waiting)} pods" if len(waiting) > 1 else "it"
    causes = [shortfall(usage, total.items(), f"{subject} ") for total in demands(cluster, waiting)]
    return list(filter(None, causes)) if all(causes) else []
