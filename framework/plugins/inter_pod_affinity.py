"""InterPodAffinity: pods that must, or must not, share a domain with others.

The filter uses three counts, each per domain of a topology key:

- (a) pods whose required anti-affinity matches the incoming pod;
- (b) pods that match every required affinity term of the incoming pod;
- (c) pods that match a required anti-affinity term of the incoming pod.

A `Matcher` selects the pods that a count includes, and `State.tally` sums them by domain. The *carriers* of a
term are the existing pods that have it. Rules are cached for each *count class*
(`PodInfo.count_class`), by which matchers also look up a pod.

`base` describes the methods. `i` is the pod being scheduled and `n` a node. A *verdict* is 0 if the node
passes, and otherwise selects a reason. A *fork* is the filter's data for one node, on which preemption adds
and removes other pods (`j`).

Source: kube-scheduler 1.34.1 plugins/interpodaffinity (filtering.go, scoring.go).
"""

from collections.abc import Callable, Iterator
from dataclasses import field
from typing import TYPE_CHECKING, ClassVar, Final, cast

import numpy as np

from ...models.kubernetes.config import InterPodAffinityArgs, PluginArgs
from ...models.lazy_dataclass import dataclass
from ..definitions import names
from ..definitions.arrays import Bools, Ints
from ..definitions.domains import Domains
from ..definitions.status import Code, Status
from ..index.affinity import AffinityTerm
from ..index.matchers import Matcher
from ..index.shortfalls import Shortfall, describe_selector, format_label, format_pod_names
from ..rules.affinity import matches_all
from ..rules.affinity_groups import TermKind, matching_carriers, term_matcher
from .base import MAX_NODE_SCORE, DomainFilter, Nodes, ScorePlugin, Verdicts

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..state.state import State

REASON_AFFINITY: Final = "node(s) didn't match pod affinity rules"
REASON_ANTI_AFFINITY: Final = "node(s) didn't match pod anti-affinity rules"
REASON_EXISTING: Final = "node(s) didn't satisfy existing pods anti-affinity rules"

# The filter's verdicts, other than 0 for success, and their messages.
_AFFINITY: Final = 1
_ANTI_AFFINITY: Final = 2
_EXISTING: Final = 3
_REASONS: Final = ("", REASON_AFFINITY, REASON_ANTI_AFFINITY, REASON_EXISTING)


@dataclass(slots=True, eq=False)
class _Rule:
    """The definition of one count: its domains, and the matcher of the pods that it counts."""

    domains: Domains
    matcher: Matcher


@dataclass(slots=True, eq=False)
class _Rules:
    """The definitions of counts (a) to (c) for one class of pods, which do not depend on the state.

    Attributes
    ----------
    existing : list of _Rule
        Count (a), for each topology key: the existing pods that repel this pod.
    affinity_domains : list of Domains
        The domains of each required affinity term.
    affinity : _Rule or None
        Count (b); the same pods count in all of `affinity_domains`. None without required affinity.
    self_match : bool
        Whether the pod matches its own required affinity terms.
    anti_affinity : list of _Rule
        Count (c), for each topology key: the pods that this pod repels. It is the same list as `existing` if
        the two are equal, as for replicas that repel each other.
    """

    existing: list[_Rule]
    affinity_domains: list[Domains]
    affinity: _Rule | None
    self_match: bool
    anti_affinity: list[_Rule]


@dataclass(slots=True, eq=False)
class _Counts:
    """The current values of the three counts, by domain. `total_matches` is the cluster-wide sum of (b)."""

    rules: _Rules
    existing: list[Ints]
    affinity: list[Ints]
    total_matches: int
    anti_affinity: list[Ints]


@dataclass(slots=True, eq=False)
class _Fork:
    """One node, and the entries of `_Counts` for its domains; an entry is ignored if it lacks the label.

    Added and removed pods change `existing` and `anti_affinity`. Their effect on (b) is in `added_matches`.
    """

    rules: _Rules
    node: int
    existing: list[int]
    affinity: list[int]
    total_matches: int
    anti_affinity: list[int]
    added_matches: int = 0


@dataclass(slots=True, eq=False)
class _Preference:
    """Weight by domain for each topology key."""

    per_key: dict[str, Ints] = field(default_factory=dict)


_PreferredTerm = tuple[Domains, Matcher, int]
"""A preferred term: its domains, the pods that count, and the weight of each (negative: repel)."""


class InterPodAffinity(DomainFilter, ScorePlugin):
    """Filters by required terms, and scores the preferred terms of both incoming and existing pods."""

    name: ClassVar[str] = names.INTER_POD_AFFINITY
    fixed_reasons: ClassVar[bool] = True
    codes: ClassVar[tuple[Code, ...]] = (
        Code.SUCCESS,
        Code.UNRESOLVABLE,
        Code.UNSCHEDULABLE,
        Code.UNSCHEDULABLE,
    )

    def __init__(self, cluster: Cluster, args: PluginArgs) -> None:
        super().__init__(cluster, args)
        self._args = cast("InterPodAffinityArgs", args)
        self._by_class: dict[int, _Rules | None] = {}
        self._preferences_by_class: dict[int, list[_PreferredTerm]] = {}

    def _rules(self, i: int) -> _Rules | None:
        cls = self.cluster.pods[i].count_class
        if cls not in self._by_class:
            self._by_class[cls] = _make_rules(self.cluster, i)
        return self._by_class[cls]

    def is_state_independent(self, i: int) -> bool:
        """Whether the pod has no required terms, and no other pod's anti-affinity can match it."""
        return self._rules(i) is None

    def pre_filter(self, state: State, i: int) -> _Counts | None:
        """Count matches; skip a pod that has no required terms and matches no pod's anti-affinity."""
        rules = self._rules(i)
        if rules is None:
            return None
        existing = [_count(state, rule) for rule in rules.existing]
        if rules.affinity is None and not rules.anti_affinity and not any(map(np.count_nonzero, existing)):
            return None
        counts = _Counts(rules, existing, [], 0, existing)
        if rules.anti_affinity is not rules.existing:
            counts.anti_affinity = [_count(state, rule) for rule in rules.anti_affinity]
        if rules.affinity is not None:
            for domains in rules.affinity_domains:
                counts.affinity.append(state.tally(rules.affinity.matcher, domains.bins))
                counts.total_matches += int(counts.affinity[-1].sum())
        return counts

    def filter_all(self, data: _Counts, state: State, i: int) -> Verdicts:
        """Return every node's verdict."""
        return _verdicts(data, slice(None), self.cluster.n_nodes, None)

    def passing(self, data: _Counts, state: State, i: int) -> Bools:
        """Return the nodes that pass. Most pods have one rule, which needs no verdicts."""
        rules = data.rules
        if rules.affinity is None and rules.existing is rules.anti_affinity and len(rules.existing) == 1:
            return ~rules.existing[0].domains.nodes_of(data.existing[0] > 0)
        return super().passing(data, state, i)

    def filter_after_changes(self, data: _Counts, nodes: Ints, pods: Ints, at: Ints, by: Ints) -> Verdicts:
        """Filter some nodes as if pods were added to them or removed.

        `pods[m]` is added to node `nodes[at[m]]` if `by[m]` is 1, and removed from it if `by[m]` is -1.
        """
        count_classes = self.cluster.count_class_of[pods]

        def added(rule: _Rule) -> Ints:
            weights = by * rule.matcher.weights_of(count_classes)
            return np.bincount(at, weights=weights, minlength=len(nodes)).astype(np.int64)

        return _verdicts(data, nodes, len(nodes), added)

    def fork(self, data: _Counts, state: State, i: int, n: int) -> _Fork:
        """Return the node with no change yet."""
        rules = data.rules
        fork = _Fork(rules, n, [], [], data.total_matches, [])
        for k, rule in enumerate(rules.existing):
            fork.existing.append(rule.domains.at_node(n, data.existing[k]))
        for k, rule in enumerate(rules.anti_affinity):
            fork.anti_affinity.append(rule.domains.at_node(n, data.anti_affinity[k]))
        for k, domains in enumerate(rules.affinity_domains):
            fork.affinity.append(domains.at_node(n, data.affinity[k]))
        return fork

    def node_rejection(self, state: State, i: int, n: int) -> Status | None:
        """Filter one node with a fork that is counted directly from the state."""
        if (rules := self._rules(i)) is None:
            return None
        fork = _Fork(rules, n, [], [], 0, [])
        for rule in rules.existing:
            fork.existing.append(state.count_in_domain(rule.matcher, rule.domains.bins, n))
        if rules.anti_affinity is rules.existing:
            fork.anti_affinity += fork.existing
        else:
            for rule in rules.anti_affinity:
                fork.anti_affinity.append(state.count_in_domain(rule.matcher, rule.domains.bins, n))
        if rules.affinity is not None:
            matcher, all_domains = rules.affinity.matcher, rules.affinity_domains
            fork.affinity = [state.count_in_domain(matcher, domains.bins, n) for domains in all_domains]
            if 0 in fork.affinity:  # only then does it matter whether the pod is the first of its group
                fork.total_matches = sum(int(state.tally(matcher, each.bins).sum()) for each in all_domains)
        verdict = self.check(fork)
        return self.status(fork, verdict) if verdict else None

    def concerned(self, data: _Counts) -> Ints:
        """Return the pods that contribute to any of the counts."""
        rules = data.rules
        all_rules = [
            *rules.existing,
            *rules.anti_affinity,
            *([] if rules.affinity is None else [rules.affinity]),
        ]
        return np.concatenate([self.cluster.matched_pods(rule.matcher) for rule in all_rules])

    def add(self, fork: _Fork, j: int) -> None:
        """Count pod j."""
        self._change(fork, j, 1)

    def remove(self, fork: _Fork, j: int) -> None:
        """Take pod j out of the counts."""
        self._change(fork, j, -1)

    def _change(self, fork: _Fork, j: int, by: int) -> None:
        count_class = self.cluster.pods[j].count_class
        rules = fork.rules
        for k, rule in enumerate(rules.existing):
            fork.existing[k] += by * rule.matcher.weight_by_count_class.get(count_class, 0)
        for k, rule in enumerate(rules.anti_affinity):
            fork.anti_affinity[k] += by * rule.matcher.weight_by_count_class.get(count_class, 0)
        if rules.affinity is not None:
            fork.added_matches += by * rules.affinity.matcher.weight_by_count_class.get(count_class, 0)

    def check(self, fork: _Fork) -> int:
        """Return the node's verdict, with the same precedence as `_verdicts`."""
        rules, n = fork.rules, fork.node
        if rules.affinity_domains:
            for domains in rules.affinity_domains:
                if not domains.present[n]:
                    return _AFFINITY
            # Upstream adds up terms with the same key, which does not change whether a count is zero.
            has_match = min(fork.affinity) + fork.added_matches > 0
            n_matches = fork.total_matches + fork.added_matches * len(fork.affinity)
            is_first_of_group = n_matches == 0 and rules.self_match
            if not has_match and not is_first_of_group:
                return _AFFINITY
        for k, count in enumerate(fork.anti_affinity):
            if count > 0 and rules.anti_affinity[k].domains.present[n]:
                return _ANTI_AFFINITY
        for k, count in enumerate(fork.existing):
            if count > 0 and rules.existing[k].domains.present[n]:
                return _EXISTING
        return 0

    def reasons(self, fork: _Fork, verdict: int) -> tuple[str, ...]:
        """Return the reason for a verdict."""
        return (_REASONS[verdict],)

    def shortfalls(self, fork: _Fork, verdict: int, state: State, i: int) -> tuple[Shortfall, ...]:
        """Report every unsatisfied term, both the pod's own and those of existing pods."""
        cluster, n = self.cluster, fork.node
        terms = cluster.pods[i].terms
        shortfalls: list[Shortfall] = []
        for term in terms.required_affinity:
            shortfalls += self._unmet_affinity(fork, term, state, i)
        for term in terms.required_anti_affinity:
            matching = self._in_domain(term_matcher(cluster, term), n, term.topology_key, state)
            shortfalls += self._unmet_anti_affinity(n, term.topology_key, matching, "")
        for group in matching_carriers(cluster, "required_anti_affinity", i):
            carriers = self._in_domain(group.carriers, n, group.term.topology_key, state)
            shortfalls += self._unmet_anti_affinity(
                n, group.term.topology_key, carriers, ", whose anti-affinity rejects this pod"
            )
        return tuple(shortfalls)

    def _in_domain(self, matcher: Matcher | None, n: int, key: str, state: State) -> list[int]:
        """Return a matcher's pods in node n's domain of a key, ascending; none if it lacks the label."""
        ids = self.cluster.domains(key).ids
        if matcher is None or ids[n] < 0:
            return []
        pods = self.cluster.matched_pods(matcher)
        nodes = state.node_of[pods]
        return sorted(pods[(nodes >= 0) & (ids[nodes] == ids[n])].tolist())

    def _unmet_affinity(self, fork: _Fork, term: AffinityTerm, state: State, i: int) -> list[Shortfall]:
        n, key, terms = fork.node, term.topology_key, self.cluster.pods[i].terms.required_affinity
        domain = format_label(self.cluster.nodes[n].metadata.labels, key)
        facts = {"topologyKey": key, "selector": describe_selector(term.selector)}
        if self.cluster.domains(key).ids[n] < 0:
            return [Shortfall(key, f"the node has no label {key}", facts=facts)]
        is_first_of_group = fork.rules.self_match and not fork.total_matches
        if is_first_of_group or self._in_domain(term_matcher(self.cluster, *terms), n, key, state):
            return []
        subject = (
            "no pod that matches all terms"
            if len(terms) > 1
            else f"no pod {describe_selector(term.selector)}"
        )
        return [Shortfall(key, f"{subject} in {domain}", facts=facts)]

    def _unmet_anti_affinity(self, n: int, key: str, pods: list[int], why: str) -> list[Shortfall]:
        if not pods:
            return []
        domain = format_label(self.cluster.nodes[n].metadata.labels, key)
        facts = {"topologyKey": key, "pods": [self.cluster.pods[j].key for j in pods]}
        return [Shortfall(key, f"{format_pod_names(self.cluster, pods)} in {domain}{why}", facts=facts)]

    def may_prefer(self, i: int) -> bool:
        """Whether there is a preferred term that the pod carries or matches."""
        return bool(self._preferences(i))

    def _preferences(self, i: int) -> list[_PreferredTerm]:
        cls = self.cluster.pods[i].count_class
        preferences = self._preferences_by_class.get(cls)
        if preferences is None:
            preferences = self._preferences_by_class[cls] = list(_preferences(self.cluster, i, self._args))
        return preferences

    def pre_score(self, state: State, i: int, nodes: Ints) -> _Preference | None:
        """Add up the weights by domain; skips a pod for which no term is met anywhere."""
        data = _Preference()
        for domains, matcher, weight in self._preferences(i):
            counts = state.tally(matcher, domains.bins)
            if np.count_nonzero(counts):
                before = data.per_key.get(domains.key)
                data.per_key[domains.key] = counts * weight if before is None else before + counts * weight
        return data if data.per_key else None

    def score(self, data: _Preference, state: State, i: int, nodes: Ints) -> Ints:
        """Sum the weights in the node's domains; the result may be negative."""
        total: Ints = np.zeros(len(nodes), dtype=np.int64)
        for key, weights in data.per_key.items():
            total += self.cluster.domains(key).at(nodes, weights)
        return total

    def normalize(self, data: _Preference, scores: Ints) -> Ints:
        """Stretch from the lowest to the highest: trunc(100 * ((score - min) / (max - min)))."""
        lowest, highest = scores.item(scores.argmin()), scores.item(scores.argmax())
        if highest == lowest:
            return np.zeros_like(scores)
        shares = (scores - lowest).astype(np.float64) / float(highest - lowest)
        return (float(MAX_NODE_SCORE) * shares).astype(np.int64)


def _verdicts(data: _Counts, nodes: Nodes, size: int, added: Callable[[_Rule], Ints] | None) -> Verdicts:
    """Filter `size` nodes, given how much each adds to the count of a rule, if anything.

    The pod's affinity takes precedence over its anti-affinity, and that over the others' anti-affinity.
    """
    rules = data.rules
    verdicts: Verdicts = np.zeros(size, dtype=np.uint8)
    for verdict, repelling, counted in (
        (_EXISTING, rules.existing, data.existing),
        (_ANTI_AFFINITY, rules.anti_affinity, data.anti_affinity),
    ):
        if verdict == _EXISTING and rules.existing is rules.anti_affinity:
            continue  # the next verdict would replace it everywhere
        for rule, counts in zip(repelling, counted, strict=True):
            if added is None:
                verdicts[rule.domains.nodes_of(counts > 0)[nodes]] = verdict
            else:
                in_domain = rule.domains.to_nodes(counts)[nodes] + added(rule)
                verdicts[rule.domains.present[nodes] & (in_domain > 0)] = verdict
    if rules.affinity is None:
        return verdicts
    added_matches = 0 if added is None else added(rules.affinity)
    # If no pod matches anywhere, a pod that matches its own terms may be the first of its group.
    is_first_of_group = (
        data.total_matches + added_matches * len(rules.affinity_domains) == 0
    ) & rules.self_match
    for domains, counts in zip(rules.affinity_domains, data.affinity, strict=True):
        if added is None:
            passes = (domains.present if is_first_of_group else domains.nodes_of(counts > 0))[nodes]
        else:
            has_match = domains.to_nodes(counts)[nodes] + added_matches > 0
            passes = domains.present[nodes] & (has_match | is_first_of_group)
        verdicts *= passes.view(np.uint8)  # much faster than assigning through a dense mask
        verdicts += (~passes).view(np.uint8)  # `_AFFINITY` is 1
    return verdicts


def _preferences(cluster: Cluster, i: int, args: InterPodAffinityArgs) -> Iterator[_PreferredTerm]:
    """List the preferred terms that affect pods of i's class: their own, then those of other pods."""
    terms = cluster.pods[i].terms
    has_own_preferences = terms.preferred_affinity or terms.preferred_anti_affinity
    if args.ignore_preferred_terms_of_existing_pods and not has_own_preferences:
        return
    for sign, incoming_terms in ((1, terms.preferred_affinity), (-1, terms.preferred_anti_affinity)):
        for term in incoming_terms:
            matcher = term_matcher(cluster, term)
            if matcher is not None:
                yield cluster.domains(term.topology_key), matcher, sign * term.weight
    if args.hard_pod_affinity_weight:
        for group in matching_carriers(cluster, "required_affinity", i):
            yield cluster.domains(group.term.topology_key), group.carriers, args.hard_pod_affinity_weight
    existing: tuple[tuple[TermKind, int], ...] = (("preferred_affinity", 1), ("preferred_anti_affinity", -1))
    for kind, sign in existing:
        for group in matching_carriers(cluster, kind, i):
            yield cluster.domains(group.term.topology_key), group.carriers, sign * group.term.weight


def _make_rules(cluster: Cluster, i: int) -> _Rules | None:
    """Return the counts that matter for pods of i's class, None if there is nothing to count."""
    terms = cluster.pods[i].terms
    existing: dict[str, list[Matcher]] = {}
    for group in matching_carriers(cluster, "required_anti_affinity", i):
        existing.setdefault(group.term.topology_key, []).append(group.carriers)
    if not existing and not terms.required_affinity and not terms.required_anti_affinity:
        return None
    affinity_domains = [cluster.domains(term.topology_key) for term in terms.required_affinity]
    affinity = None
    if affinity_domains:
        matcher_of_all_terms = term_matcher(cluster, *terms.required_affinity)
        # The sum of no matchers matches no pod.
        affinity = _Rule(affinity_domains[0], matcher_of_all_terms or cluster.matchers.sum_of(()))
    anti_affinity: dict[str, list[Matcher]] = {}
    for term in terms.required_anti_affinity:
        matcher = term_matcher(cluster, term)
        if matcher is not None:
            anti_affinity.setdefault(term.topology_key, []).append(matcher)
    existing_rules = _rules_by_key(cluster, existing)
    return _Rules(
        existing=existing_rules,
        affinity_domains=affinity_domains,
        affinity=affinity,
        self_match=matches_all(cluster, terms.required_affinity, i),
        anti_affinity=existing_rules if anti_affinity == existing else _rules_by_key(cluster, anti_affinity),
    )


def _rules_by_key(cluster: Cluster, matchers: dict[str, list[Matcher]]) -> list[_Rule]:
    """Return one rule for each topology key. Only zero counts pass, so its matchers can be summed."""
    return [_Rule(cluster.domains(key), cluster.matchers.sum_of(each)) for key, each in matchers.items()]


def _count(state: State, rule: _Rule) -> Ints:
    return state.tally(rule.matcher, rule.domains.bins)
