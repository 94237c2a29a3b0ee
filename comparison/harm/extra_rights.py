"""Find the placements of a plan that rely on a preemption which kube-scheduler does not make.

The plan steers kube-scheduler's cycles (`solver.steering`). A nominated pod *relies* on a right if they do
not give it its node, and so do the other members of its group. What a run of greedy does needs no right: a
plan that is no better than that run relies on none, and nor does a pod or group that it places alike.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from contextlib import suppress
from itertools import product
from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ...framework.definitions import rights
from ...framework.index.caches import Dependency, cached
from ...framework.rules.affinity_groups import term_matcher
from ...framework.rules.queue_preemption import queue_class_of
from ...framework.rules.rights import is_held, reach_of
from ...models.lazy_dataclass import dataclass
from ...models.plan import ExtraRight
from ...outcomes.objective import evaluate_outcome
from ...outcomes.rights.obstacles import needs_devices
from ...outcomes.roles import with_roles
from ...runtime.deadline import Deadline, OutOfTime
from ...solver.steering.run import Guide, SteeredRun, units_by_priority

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...framework.definitions.arrays import Ints
    from ...framework.index.cluster import Cluster
    from ...models.plan import Plan
    from ...outcomes.outcome import Outcome, SolvedRound

# The time for the cycles of a plan that comes without a time limit.
_SECONDS: Final = 3.0
_NO_PODS: Final = np.zeros((0, 2), dtype=np.int64)


def with_extra_rights(solved: SolvedRound, plan: Plan | None = None) -> Plan:
    """Return a round's plan, or a later version of it, with its `extra_rights` or `extra_rights_unknown`."""
    greedy = [solved.baseline[0]] if solved.baseline else []
    relying = relying_pods(solved.cluster, solved.outcome, solved.note_seconds, greedy)
    return (plan or solved.plan).model_copy(update=rights_fields(solved.cluster, relying))


def rights_fields(cluster: Cluster, relying: Mapping[int, rights.Right] | None) -> dict[str, Any]:
    """Return the result of `relying_pods` as fields of a plan."""
    pods_by_key: dict[tuple[str, int], list[str]] = defaultdict(list)
    for i, right in (relying or {}).items():
        pods_by_key[right.name, cluster.pods[i].priority].append(cluster.pods[i].key)
    entries = (
        ExtraRight(right=name, priority=priority, pods=tuple(sorted(pods)))
        for (name, priority), pods in sorted(pods_by_key.items(), key=lambda item: (-item[0][1], item[0][0]))
    )
    return {"extra_rights": tuple(entries), "extra_rights_unknown": relying is None}


def relying_pods(
    cluster: Cluster, outcome: Outcome, seconds: float = _SECONDS, greedy_runs: Sequence[Outcome] = ()
) -> dict[int, rights.Right] | None:
    """Return the right on which each such pod relies; None if the cycles take more than some `seconds`."""
    with suppress(OutOfTime), Deadline.after(seconds).enforced():
        return RightsCount(cluster, outcome, greedy_runs).relying_pods()
    return None


@dataclass(eq=False)
class RightsCount:
    """The count for one plan."""

    cluster: Cluster
    outcome: Outcome
    greedy_runs: Sequence[Outcome] = ()
    has_found_any: bool = False

    @property
    def applies(self) -> bool:
        """Whether the plan may rely on a right at all."""
        return not is_held(self.cluster) and self.outcome.admissible and bool(self.outcome.victims)

    def relying_pods(self) -> dict[int, rights.Right]:
        """Return the right on which each such pod relies."""
        if not self.applies:
            return {}
        cluster, outcome, guide = self.cluster, self.outcome, Guide.of(self.outcome)
        units = units_by_priority(cluster, guide.nodes)
        run = SteeredRun(cluster, guide, late_nodes={cluster.pods[i].initial_node for i in outcome.victims})
        run.follow(units)
        roles = with_roles(cluster, outcome)
        named = dict(_named_rights(cluster, roles))
        for i, awaited in (roles.waits_for or {}).items():  # in the order of the steps
            named[i] = named[i] or next(filter(None, map(named.get, awaited)), None)
        relying: dict[int, rights.Right] = {}
        for unit in units:
            if own := [named[i] for i in unit if i in named and i not in run.placed]:
                relying |= dict.fromkeys(unit, next(filter(None, own), rights.BEYOND_NEED))
        # Other victims than the plan's matter only if they cost more.
        others = [i for i, victims in run.victims_of.items() if not outcome.victims.keys() >= set(victims)]
        if others and not relying:
            costs = evaluate_outcome(cluster, run.outcome(), end=run.state).costs
            if costs > evaluate_outcome(cluster, outcome).costs:
                relying = dict.fromkeys(others, rights.BEYOND_NEED)
        if relying and any(map(self._is_no_better_than, self.greedy_runs)):
            relying = {}
        for unit, greedy in product(units if relying else (), self.greedy_runs):
            if Counter(map(greedy.placed.get, unit)) == Counter(map(outcome.placed.get, unit)):
                for i in unit:
                    relying.pop(i, None)
        self.has_found_any = bool(relying)
        return relying

    def _is_no_better_than(self, other: Outcome) -> bool:
        return (
            evaluate_outcome(self.cluster, other).costs <= evaluate_outcome(self.cluster, self.outcome).costs
        )


def _named_rights(cluster: Cluster, outcome: Outcome) -> Iterator[tuple[int, rights.Right | None]]:
    """Yield each pod that may use an eviction, with a right that would explain why its cycle fails."""
    pods = cluster.pods
    victims_on: dict[int, list[int]] = defaultdict(list)
    for victim in outcome.victims:
        victims_on[pods[victim].initial_node].append(victim)
    has_queued_victims = any(queue_class_of(cluster, victim) for victim in outcome.victims)
    nodes_with_devices = {
        node for node, own in victims_on.items() if any(needs_devices(cluster, v) for v in own)
    }
    for i in outcome.nominations:
        node = outcome.placed[i]
        if right := reach_of(cluster, i).right:
            yield i, right
        elif needs_devices(cluster, i) and node in nodes_with_devices:
            yield i, rights.FOR_DEVICE
        elif any(pods[v].terminating and pods[v].priority >= pods[i].priority for v in victims_on[node]):
            yield i, rights.OF_TERMINATING
        elif has_queued_victims and pods[i].pod.spec.queueing:
            yield i, rights.BY_QUEUE
        else:
            yield i, rights.BESIDE_AFFINITY if _needs_lower_pod(cluster, i, node) else None


def _needs_lower_pod(cluster: Cluster, i: int, node: int) -> bool:
    """Whether only pods that a dry run removes from a node satisfy the required affinity of pod i there."""
    pods, terms = cluster.pods, cluster.pods[i].terms.required_affinity
    if not terms or (matcher := term_matcher(cluster, *terms)) is None:
        return False
    by_class = _bound_by_count_class(cluster)
    matching = [by_class[k] for k in matcher.weight_by_count_class if k in by_class]
    nodes, priorities = np.concatenate([_NO_PODS, *matching]).T
    is_removed = (nodes == node) & (priorities < pods[i].priority)
    domains = (cluster.domains(term.topology_key).ids for term in terms)
    return bool(is_removed.any()) and any(ids[node] not in ids[nodes[~is_removed]] for ids in domains)


@cached(Dependency.STRUCTURE)
def _bound_by_count_class(cluster: Cluster) -> dict[int, Ints]:
    """Return the node and priority of each running pod."""
    rows = defaultdict(list)
    for info in map(cluster.pods.__getitem__, cluster.bound):
        rows[info.count_class].append((info.initial_node, info.priority))
    return {count_class: np.array(own, dtype=np.int64) for count_class, own in rows.items()}
