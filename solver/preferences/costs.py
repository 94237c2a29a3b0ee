"""State the cost of preferences (docs/preferences.md), and the tier of `--prefer scores`, as terms.

The *candidates* are the pods whose nodes the search may choose. Only the terms that can change with those are
stated. Every weight is multiplied by that of its plugin in the pod's profile.
"""

from __future__ import annotations

from collections import defaultdict
from typing import TYPE_CHECKING, Final, cast

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.definitions.arrays import distinct
from ...framework.index.caches import Dependency, cached
from ...framework.rules.affinity_groups import matching_term_groups, term_groups, term_matcher
from ...framework.rules.spread import constraints_of, count_matcher, eligible_nodes, group_key
from ...models.kubernetes.node import ZONE
from ...outcomes.measures.preferences import (
    plugin_weight,
    preferred_terms,
    soft_spread_constraints,
    static_points,
)
from ...outcomes.measures.replicas import workloads
from ...outcomes.measures.skew import price_without_key
from ..arrays.counters import NODE_KEY, Rule
from ..kernel.search_state import LOST_POINTS, PREFERENCES
from ..kernel.tables import group_by
from .terms import PreferenceCounter, PreferenceTerms

if TYPE_CHECKING:
    from collections.abc import Hashable, Iterable, Iterator, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.affinity import AffinityTerm
    from ...framework.index.cluster import Cluster
    from ...framework.index.matchers import Matcher
    from ...framework.index.podinfo import PodInfo
    from ...framework.rules.affinity_groups import TermKind
    from ...framework.rules.spread import SpreadConstraint
    from ...models.kubernetes.config import PodTopologySpreadArgs

_MAX_NODE_SCORE: Final = 100
POINT: Final = 2**13
"""The cost of one point of a node's score. A soft constraint that a pod states is worth up to 100."""
ONE_NODE: Final = 160 * POINT
"""The cost of a workload that runs on one node. With the default weights, it exceeds that of a soft taint."""
ONE_ZONE: Final = 2**17
"""The cost of a workload that runs in one zone."""
NODE_PAIR: Final = 2**14
"""The cost of each ordered pair of replicas that share a node."""
ZONE_PAIRS: Final = 2**12
"""The same for a larger domain, divided by the replicas, so that even zones never justify sharing a node."""

_NO_PODS: Final = np.zeros(0, dtype=np.int64)


def preference_terms(
    cluster: Cluster, candidates: Ints, *, with_scores: bool = False, additional: Ints = _NO_PODS
) -> PreferenceTerms:
    """Return the terms of the cost of preferences; `with_scores`, also those of that tier.

    The `additional` candidates are not in the plan yet, so they lose only points that are negative.
    """
    builder = _TermBuilder(cluster, candidates)
    builder.node_preferences()
    builder.pod_preferences()
    builder.spread_excess(PREFERENCES, POINT, builder.classes_with_own_spread())
    builder.replicas()
    if with_scores:
        builder.scores(additional)
    return builder.terms


def live_pods(cluster: Cluster, matcher: Matcher | None) -> Ints:
    """Return the pods that a spread constraint with this matcher counts."""
    pods = _NO_PODS if matcher is None else cluster.matched_pods(matcher)
    return pods[~_terminating(cluster)[pods]]


@cached(Dependency.STRUCTURE, any_queue=True)
def _terminating(cluster: Cluster) -> Bools:
    return np.array([info.terminating for info in cluster.pods], dtype=np.bool_)


class _TermBuilder:
    """Each public method adds one kind of terms."""

    def __init__(self, cluster: Cluster, candidates: Ints) -> None:
        self._cluster, self._candidates = cluster, candidates
        self.terms = PreferenceTerms(cluster)
        by_class: dict[Hashable, list[int]] = defaultdict(list)
        for pod in candidates.tolist():
            if (info := cluster.pods[pod]).scheduler in cluster.profiles:
                key = info.cls_ignoring_claims if info.initial_node < 0 else _running_class(info)
                by_class[key].append(pod)
        self._classes = [np.array(pods) for pods in by_class.values()]
        self._crowded: set[tuple[int, bytes]] = set()  # the key and the pods of each counter of pairs

    def _each(self, classes: Iterable[Ints], plugin: str) -> Iterator[tuple[int, Ints, int]]:
        """Yield a pod, all pods and the weight of each class whose profile scores with a plugin."""
        for pods in classes:
            if weight := plugin_weight(self._cluster, int(pods[0]), plugin):
                yield int(pods[0]), pods, weight

    def node_preferences(self) -> None:
        """Add preferred node affinity, normalised as in kube-scheduler, and PreferNoSchedule taints."""
        cluster, all_nodes = self._cluster, np.arange(self._cluster.n_nodes)
        # A running pod passes the filters only on its own node, which is therefore its best.
        pending = (pods for pods in self._classes if cluster.pods[pods[0]].initial_node < 0)
        for pod, pods, weight in self._each(pending, names.NODE_AFFINITY):
            framework = framework_for(cluster, pod)
            scores = framework.raw_score(names.NODE_AFFINITY, pod, all_nodes)
            if scores.any() and (best := scores[framework.static_mask(pod)].max(initial=0)):
                lost = np.maximum(_MAX_NODE_SCORE - _MAX_NODE_SCORE * scores // best, 0)
                self.terms.add_penalty(PREFERENCES, lost, POINT * weight, pods)
        if any(taint.effect == "PreferNoSchedule" for node in cluster.nodes for taint in node.spec.taints):
            for pod, pods, weight in self._each(self._classes, names.TAINT_TOLERATION):
                n_taints = framework_for(cluster, pod).raw_score(names.TAINT_TOLERATION, pod, all_nodes)
                self.terms.add_penalty(PREFERENCES, _MAX_NODE_SCORE * n_taints, POINT * weight, pods)

    def pod_preferences(self) -> None:
        """Add the preferred terms that candidates have or match. A pod's heaviest is worth 100 points."""
        cluster = self._cluster
        rules: dict[TermKind, Rule] = {
            "preferred_affinity": Rule.AFFINITY,
            "preferred_anti_affinity": Rule.PAIRS,
        }
        for kind, rule in rules.items():
            carriers_of = {group.term: group.carriers for group in term_groups(cluster, kind)}
            weights: dict[AffinityTerm, int] = {}
            for pod, _, weight in self._each(self._classes if carriers_of else (), names.INTER_POD_AFFINITY):
                matched = (group.term for group in matching_term_groups(cluster, kind, pod))
                weights |= dict.fromkeys((*getattr(cluster.pods[pod].terms, kind), *matched), weight)
            for term, weight in weights.items():
                carriers = cluster.matched_pods(carriers_of[term])
                heaviest = max(each.weight for each, _ in preferred_terms(cluster, int(carriers[0])))
                points = _MAX_NODE_SCORE * term.weight // max(heaviest, 1)
                self._add_term(PREFERENCES, rule, term, POINT * points * weight, carriers)

    def _add_term(self, entry: int, rule: Rule, term: AffinityTerm, weight: int, carriers: Ints) -> None:
        if (matcher := term_matcher(self._cluster, term)) is None:
            return
        matching, key = self._cluster.matched_pods(matcher), self.terms.key(term.topology_key)
        own_matches = matcher.weights_of(self._cluster.count_class_of[carriers])  # a pod counts itself
        for limit in distinct(own_matches).tolist():
            pods = carriers[own_matches == limit]
            self.terms.add_counter(PreferenceCounter(rule, key, limit, entry, weight, matching, pods))
        if rule is Rule.AFFINITY:
            self.terms.add_penalty(entry, ~self._cluster.domains(term.topology_key).present, weight, carriers)

    def classes_with_own_spread(self) -> list[Ints]:
        """Return the classes that state spread constraints, instead of having the profile's."""
        pods = self._cluster.pods
        return [each for each in self._classes if pods[each[0]].pod.spec.topology_spread_constraints]

    def spread_excess(self, entry: int, point: int, classes: Iterable[Ints]) -> None:
        """Add 100 points for each pod beyond the maxSkew of a ScheduleAnyway constraint, or off its key."""
        cluster = self._cluster
        groups: dict[Hashable, tuple[SpreadConstraint, int, list[Ints]]] = {}
        for pod, pods, weight in self._each(classes, names.POD_TOPOLOGY_SPREAD):
            for constraint in soft_spread_constraints(cluster, pod):
                group = weight, group_key(cluster, pod, constraint)
                groups.setdefault(group, (constraint, weight, []))[2].append(pods)
        for constraint, weight, members in groups.values():
            carriers, cost = np.concatenate(members), _MAX_NODE_SCORE * point * weight
            pod, label = int(carriers[0]), constraint.topology_key
            key = self.terms.key(label, eligible_nodes(cluster, pod, constraint))
            matching = live_pods(cluster, count_matcher(cluster, constraint))
            self.terms.add_counter(
                PreferenceCounter(Rule.SPREAD, key, constraint.max_skew, entry, cost, matching, carriers)
            )
            if not (present := cluster.domains(label).present).all():
                self.terms.add_penalty(
                    entry, ~present * price_without_key(cluster, pod, constraint), cost, carriers
                )

    def replicas(self) -> None:
        """Keep apart the replicas of each workload, and the pods that each soft spread constraint counts."""
        cluster = self._cluster
        weight_of = np.zeros(len(cluster.pods), dtype=np.int64)
        constraints: dict[Hashable, tuple[SpreadConstraint, int]] = {}
        for pod, pods, weight in self._each(self._classes, names.POD_TOPOLOGY_SPREAD):
            weight_of[pods] = weight if _is_spread_by_profile(cluster, pod) else 0
            for c in soft_spread_constraints(cluster, pod):
                constraints[c.namespace, c.selector, c.topology_key] = c, weight
        keys = {NODE_KEY: ONE_NODE}
        if cluster.domains(ZONE).size > 1:
            keys.setdefault(self.terms.key(ZONE), ONE_ZONE)
        _, workload_of, controller_of = workloads(cluster)
        for number_of in (workload_of, controller_of):
            for pods in _members(number_of, np.flatnonzero(weight_of)):
                weight = int(weight_of[pods].max())
                for key, cost in keys.items():
                    if self._add_pairs(key, weight, pods):
                        self.terms.add_counter(
                            PreferenceCounter(
                                Rule.SEPARATION, key, 0, PREFERENCES, cost * weight, pods, _NO_PODS
                            )
                        )
        for constraint, weight in constraints.values():
            pods = np.sort(live_pods(cluster, count_matcher(cluster, constraint)))
            self._add_pairs(self.terms.key(constraint.topology_key), weight, pods)

    def _add_pairs(self, key: int, weight: int, pods: Ints) -> bool:
        """Charge for the pairs of some sorted pods that share a domain; return whether that term is new."""
        if len(pods) < 2 or (identity := (key, pods.tobytes())) in self._crowded:
            return False
        self._crowded.add(identity)
        cost = NODE_PAIR if self.terms.keys.is_per_node(key) else max(ZONE_PAIRS // len(pods), 1)
        self.terms.add_counter(PreferenceCounter(Rule.PAIRS, key, 1, PREFERENCES, cost * weight, pods, pods))
        return True

    def scores(self, additional: Ints) -> None:
        """Add the points that new pods lose in the tier of `--prefer scores` (`soft_points`)."""
        cluster = self._cluster
        classes = [new for pods in self._classes if len(new := _pending_among(cluster, pods))]
        is_planned = np.ones(len(cluster.pods), dtype=np.bool_)
        is_planned[additional] = False
        for pods in classes:
            points = static_points(cluster, int(pods[0]))
            self.terms.add_penalty(LOST_POINTS, points.max() - points, 1, pods[is_planned[pods]])
            if len(additional):
                self.terms.add_penalty(LOST_POINTS, np.maximum(-points, 0), 1, pods[~is_planned[pods]])
        for pod, pods, weight in self._each(classes, names.INTER_POD_AFFINITY):
            for term, sign in preferred_terms(cluster, pod):
                rule, carriers = (
                    (Rule.AFFINITY, pods[is_planned[pods]]) if sign > 0 else (Rule.REPULSION, pods)
                )
                self._add_term(LOST_POINTS, rule, term, term.weight * weight, carriers)
        self.spread_excess(LOST_POINTS, 1, classes)


def _running_class(info: PodInfo) -> Hashable:
    """Return a key that is equal only for equal preferences. `PodInfo.cls` differs from node to node."""
    spec = info.pod.spec
    shared = spec.affinity, spec.topology_spread_constraints, spec.tolerations, spec.node_selector
    return (
        info.count_class,
        info.scheduler,
        info.fallback_criteria_met,
        info.default_selector,
        *map(id, shared),
    )


def _pending_among(cluster: Cluster, pods: Ints) -> Ints:
    return pods[[cluster.pods[pod].initial_node < 0 for pod in pods.tolist()]]


def _is_spread_by_profile(cluster: Cluster, pod: int) -> bool:
    """Whether a pod has spread constraints, or would have them if the input had its controller."""
    args = cast("PodTopologySpreadArgs", cluster.profile(pod).args(names.POD_TOPOLOGY_SPREAD))
    return bool(args.defaulting_type == "System" or args.default_constraints or constraints_of(cluster, pod))


def _members(number_of: Ints, pods: Ints) -> Sequence[Ints]:
    """Return the sorted members of each numbered set that contains one of some pods; -1 is no set."""
    numbers = distinct(number_of[pods])
    members = np.flatnonzero(np.isin(number_of, numbers[numbers >= 0]))
    start, values = group_by(number_of[members], members, int(number_of.max(initial=-1)) + 1)
    pods_by_set, ends = values.astype(np.int64), start.tolist()
    return [pods_by_set[ends[k] : ends[k + 1]] for k in numbers[numbers >= 0].tolist()]
