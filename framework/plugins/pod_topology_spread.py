"""PodTopologySpread: keeps matching pods evenly over domains.

A node passes a hard constraint when

    matching pods in its domain + (1 if the pod matches itself) - global minimum <= maxSkew

where the global minimum is the smallest count of any domain, and 0 while there are fewer domains than
minDomains. Counts are over the nodes that have all keys of the pod's hard constraints and pass the
constraint's policies. These nodes are *eligible*.

`base` describes the methods. `i` is the pod being scheduled and `n` a node. A *verdict* is 0 if the node
passes, and otherwise selects a reason. A *fork* is the filter's data for one node, on which preemption adds
and removes other pods (`j`).

A `_Rule` holds the fixed part of a hard constraint, and a `_Count` adds the current counts. Soft constraints
(`_SoftRule`) only score. Rules are cached for each class of equivalent pods (`PodInfo.cls_ignoring_claims`).
A `Matcher` selects the pods to count, and `Bins` maps the eligible nodes to their domains.

Source: kube-scheduler 1.34.1 plugins/podtopologyspread (filtering.go, scoring.go).
"""

import math
from dataclasses import replace
from typing import TYPE_CHECKING, ClassVar, Final, NamedTuple

import numpy as np
from numpy.typing import NDArray

from ...models.kubernetes.config import PluginArgs
from ...models.lazy_dataclass import dataclass
from ..definitions import names
from ..definitions.arrays import Bools, Ints
from ..definitions.domains import Bins, Domains
from ..definitions.status import Code, Status
from ..index.caches import Dependency, cached
from ..index.matchers import Matcher
from ..index.shortfalls import Shortfall
from ..rules import spread
from .base import MAX_NODE_SCORE, DomainFilter, ScorePlugin, Verdicts

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from ..loops.active import Loops
    from ..state.state import State

MISMATCH: Final = "node(s) didn't match pod topology spread constraints"
MISSING_LABEL: Final = f"{MISMATCH} (missing required label)"

# The filter's verdicts: the node lacks a topology label, or the pod would exceed maxSkew.
_NO_KEY: Final = 1
_SKEWED: Final = 2
_INFINITE: Final = 2**31 - 1
_HOSTNAME: Final = "kubernetes.io/hostname"

_MAX_RULES_OF_LOOP: Final = 2
_NO_MASK: Final[Bools] = np.zeros(0, dtype=np.bool_)


class _EligibleDomains(NamedTuple):
    """The eligible nodes (bool[N]), the ascending numbers of the domains that have one, and their bins."""

    nodes: Bools
    numbers: Ints
    bins: Bins


@dataclass(slots=True, eq=False)
class _Rule:
    """The placement-independent part of a hard constraint, for one class of pods.

    `matcher` selects the pods that PreFilter counts, and `update_matcher` those that AddPod and RemovePod
    count. As upstream, the two can differ for an empty selector. `self_match` is 1 if the pod matches its
    own selector, and otherwise 0.
    """

    domains: Domains
    eligible: _EligibleDomains
    matcher: Matcher | None
    update_matcher: Matcher
    max_skew: int
    self_match: int
    min_domains: int
    below_min_domains: bool

    def limit(self, min_count: int) -> int:
        """Return the largest count at which a domain accepts the pod, given the smallest of any domain."""
        return self.max_skew + (0 if self.below_min_domains else min_count) - self.self_match

    def within(self, counts: Ints, limit: int) -> Bools:
        """Return the nodes whose domain has a count of no more than `limit`; bool[N], shared."""
        return self.domains.nodes_of(counts <= limit)


@dataclass(slots=True, eq=False)
class _SoftRule:
    """A soft constraint for one class of pods; `bins` is None if each node is a domain."""

    domains: Domains
    bins: Bins | None
    matcher: Matcher | None
    max_skew: int


@dataclass(slots=True, eq=False)
class _SoftRules:
    """The soft constraints of one class; only nodes in `has_keys` get a score, or all if that is None."""

    has_keys: Bools | None
    rules: list[_SoftRule]


@dataclass(slots=True, eq=False)
class _Count:
    """A rule with its current counts.

    `min_domain` is the first eligible domain with the smallest count, which is `min_count`. They are -1 and
    infinite if there is none.
    """

    rule: _Rule
    counts: Ints
    min_domain: int
    min_count: int
    _second_smallest: int | None = None

    @property
    def second_smallest(self) -> int:
        """The smallest count of the other domains, infinite if there is none."""
        if self._second_smallest is None:
            counts = np.append(self.counts[self.rule.eligible.numbers], _INFINITE)
            counts[counts.argmin()] = _INFINITE
            self._second_smallest = counts.item(counts.argmin())
        return self._second_smallest

    def verdicts_after(self, nodes: Ints, deltas: Ints) -> Verdicts:
        """Filter some nodes after their domains' counts have changed by `deltas`; uint8[len(nodes)]."""
        rule, domain_ids = self.rule, self.rule.domains.ids[nodes]
        matching = rule.domains.at(nodes, self.counts) + deltas
        minimum: Ints | int = 0
        if not rule.below_min_domains:
            # After a change, the minimum is the node's own count or the smallest of the other domains.
            others = np.where(domain_ids == self.min_domain, self.second_smallest, self.min_count)
            minimum = np.where(deltas, np.minimum(others, matching), self.min_count)
        verdicts: Verdicts = np.zeros(len(nodes), dtype=np.uint8)
        verdicts[matching - minimum > rule.max_skew - rule.self_match] = _SKEWED
        verdicts[domain_ids < 0] = _NO_KEY
        return verdicts


@dataclass(slots=True, eq=False)
class _Fork:
    """One node; `deltas` holds the change that added and removed pods made to each constraint's count."""

    counts: list[_Count]
    node: int
    deltas: list[int]


class _SoftCount(NamedTuple):
    """A soft constraint on the feasible nodes: which have its key (None: all), and their domains' pods."""

    has_key: Bools | None
    matching: Ints
    weight: float
    max_skew: int


@dataclass(slots=True, eq=False)
class _Preference:
    """PreScore's data on the feasible nodes, of which those in `ignored` lack a required key and score 0."""

    ignored: Bools | None
    counts: list[_SoftCount]


class PodTopologySpread(DomainFilter, ScorePlugin):
    """Filters by maxSkew, and prefers domains with fewer matching pods."""

    name: ClassVar[str] = names.POD_TOPOLOGY_SPREAD
    fixed_reasons: ClassVar[bool] = True
    codes: ClassVar[tuple[Code, ...]] = (Code.SUCCESS, Code.UNRESOLVABLE, Code.UNSCHEDULABLE)

    def __init__(self, cluster: Cluster, args: PluginArgs) -> None:
        super().__init__(cluster, args)
        self._by_class: dict[int, list[_Rule]] = {}
        self._soft_by_class: dict[int, _SoftRules | None] = {}

    def _rules(self, i: int) -> list[_Rule]:
        claimless_class = self.cluster.pods[i].cls_ignoring_claims
        rules = self._by_class.get(claimless_class)
        if rules is None:
            constraints = spread.hard_constraints(self.cluster, i)
            rules = self._by_class[claimless_class] = [_make_rule(self.cluster, i, c) for c in constraints]
        return rules

    def is_state_independent(self, i: int) -> bool:
        """Whether the pod has no hard constraints."""
        return not self._rules(i)

    def pre_filter(self, state: State, i: int) -> list[_Count] | None:
        """Count matching pods in every domain; skips a pod without hard constraints."""
        return [_count(rule, state) for rule in self._rules(i)] or None

    def relaxed(self, data: list[_Count], i: int, *, fallbacks: bool, min_domains: bool) -> list[_Count]:
        """Return PreFilter's data without the constraints that have `fallbacks`, or without `min_domains`."""
        pairs = zip(data, spread.hard_constraints(self.cluster, i), strict=True)
        return [
            replace(count, rule=replace(count.rule, below_min_domains=False)) if min_domains else count
            for count, constraint in pairs
            if not (fallbacks and constraint.criteria)
        ]

    def filter_all(self, data: list[_Count], state: State, i: int) -> Verdicts:
        """Filter every node by its first constraint that fails."""
        verdicts: Verdicts | None = None
        for count in data:
            fails = ~count.rule.within(count.counts, count.rule.limit(count.min_count))
            # A node that has the label counts twice, which gives `_SKEWED`.
            rule_result = fails.view(np.uint8) + (fails & count.rule.domains.present).view(np.uint8)
            verdicts = rule_result if verdicts is None else verdicts + rule_result * (verdicts == 0)
        assert verdicts is not None  # without a constraint the plugin skips
        return verdicts

    def passing(self, data: list[_Count], state: State, i: int) -> Bools:
        """Return the nodes on which no constraint fails."""
        passes: Bools | None = None
        for count in data:
            rule_result = count.rule.within(count.counts, count.rule.limit(count.min_count))
            passes = rule_result if passes is None else passes & rule_result
        assert passes is not None  # without a constraint the plugin skips
        return passes

    def fork(self, data: list[_Count], state: State, i: int, n: int) -> _Fork:
        """Return the node with no change yet."""
        return _Fork(data, n, [0] * len(data))

    def concerned(self, data: list[_Count]) -> Ints:
        """Return which pods some constraint counts."""
        return np.concatenate([self.cluster.matched_pods(count.rule.update_matcher) for count in data])

    def filter_after_changes(
        self, data: list[_Count], nodes: Ints, pods: Ints, at: Ints, by: Ints
    ) -> Verdicts:
        """Filter each node by its first constraint that fails once `pods` are added or removed.

        `at` has each pod's position in `nodes`, and `by` is 1 to add it or -1 to remove it. Selectors are
        matched once for each `PodInfo.count_class`, a class of pods with equivalent labels.
        """
        count_classes = self.cluster.count_class_of[pods]
        verdicts: Verdicts = np.zeros(len(nodes), dtype=np.uint8)
        for count in data:
            deltas: Ints = np.zeros(len(nodes), dtype=np.int64)
            np.add.at(deltas, at, by * count.rule.update_matcher.weights_of(count_classes))
            rule_result = count.verdicts_after(nodes, deltas * count.rule.eligible.nodes[nodes])
            verdicts = np.where(verdicts == 0, rule_result, verdicts)
        return verdicts

    def add(self, fork: _Fork, j: int) -> None:
        """Count pod j, terminating or not, even for an empty selector."""
        self._change(fork, j, 1)

    def remove(self, fork: _Fork, j: int) -> None:
        """Take pod j out of the counts."""
        self._change(fork, j, -1)

    def _change(self, fork: _Fork, j: int, by: int) -> None:
        count_class = self.cluster.pods[j].count_class
        for c, count in enumerate(fork.counts):
            if (
                count_class in count.rule.update_matcher.weight_by_count_class
                and count.rule.eligible.nodes[fork.node]
            ):
                fork.deltas[c] += by

    def check(self, fork: _Fork) -> int:
        """Filter the node by its first constraint that fails."""
        for count, delta in zip(fork.counts, fork.deltas, strict=True):
            rule = count.rule
            domain = rule.domains.ids.item(fork.node)
            if domain < 0:
                return _NO_KEY
            if delta:
                matching, minimum = self._count_and_minimum(count, domain, delta)
            else:
                matching, minimum = count.counts.item(domain), count.min_count
            if matching > rule.limit(minimum):
                return _SKEWED
        return 0

    def node_rejection(self, state: State, i: int, n: int) -> Status | None:
        """Filter one node by its first constraint that fails."""
        for rule in self._rules(i):
            domain = rule.domains.ids.item(n)
            if domain < 0:
                return self.status(None, _NO_KEY)
            matching, minimum = _count_one_domain(rule, state, domain)
            if matching > rule.limit(minimum):
                return self.status(None, _SKEWED)
        return None

    def _count_and_minimum(self, count: _Count, domain: int, delta: int) -> tuple[int, int]:
        """Return the matching pods in a domain after a change there, and the global minimum then."""
        matching = int(count.counts[domain]) + delta
        others = count.second_smallest if domain == count.min_domain else count.min_count
        if count.rule.below_min_domains:
            return matching, 0
        minimum = min(others, matching) if delta else count.min_count
        return matching, minimum

    def reasons(self, fork: _Fork | None, verdict: int) -> tuple[str, ...]:
        """Return the reason for a verdict."""
        return (MISSING_LABEL if verdict == _NO_KEY else MISMATCH,)

    def shortfalls(self, fork: _Fork, verdict: int, state: State, i: int) -> tuple[Shortfall, ...]:
        """Report the resulting skew of every constraint that fails."""
        shortfalls: list[Shortfall] = []
        for count, delta in zip(fork.counts, fork.deltas, strict=True):
            rule, domain = count.rule, int(count.rule.domains.ids[fork.node])
            key = rule.domains.key
            if domain < 0:
                shortfalls.append(Shortfall(key, f"the node has no label {key}", facts={"topologyKey": key}))
                continue
            matching, minimum = self._count_and_minimum(count, domain, delta)
            skew, max_skew = matching + rule.self_match - minimum, rule.max_skew
            if skew > max_skew:
                value = rule.domains.values[domain]
                minimum_text = f"{minimum} in the smallest domain"
                facts = {"topologyKey": key, "domain": value, "matching": matching, "minimum": minimum}
                facts |= {"skew": skew, "maxSkew": max_skew}
                if rule.below_min_domains:
                    domains = len(rule.eligible.numbers)
                    facts |= {"domains": domains, "minDomains": rule.min_domains}
                    minimum_text = (
                        f"minimum taken as 0: eligible domains {domains} < minDomains {rule.min_domains}"
                    )
                text = f"skew would be {skew} in {key}={value} ({matching} there, {minimum_text})"
                text += f": {skew - max_skew} over maxSkew {max_skew}"
                shortfalls.append(Shortfall(key, text, (skew - max_skew) / skew, facts))
        return tuple(shortfalls)

    def may_prefer(self, i: int) -> bool:
        """Whether the pod has soft constraints."""
        return self._soft_rules(i) is not None

    def _soft_rules(self, i: int) -> _SoftRules | None:
        claimless_class = self.cluster.pods[i].cls_ignoring_claims
        if claimless_class not in self._soft_by_class:
            self._soft_by_class[claimless_class] = _make_soft_rules(self.cluster, i)
        return self._soft_by_class[claimless_class]

    def best_node_by_loop(
        self, loops: Loops, state: State, i: int, passed: Bools, ranks: Ints, weight: int
    ) -> int | None:
        """Return the result of `best_node_with_spread`, or None if that does not cover pod i."""
        soft = self._soft_rules(i)
        if soft is None or len(soft.rules) > _MAX_RULES_OF_LOOP or weight <= 0:
            return None
        constraints = [
            (rule.domains.ids, _matching(rule, state), rule.bins is None, rule.max_skew)
            for rule in soft.rules
        ]
        n_nodes = len(passed)
        return loops.best_node_with_spread(
            passed,
            ranks,
            weight,
            _NO_MASK if soft.has_keys is None else soft.has_keys,
            np.empty(n_nodes, dtype=np.int64),
            np.empty(n_nodes, dtype=np.int64),
            np.empty(n_nodes + 1, dtype=np.bool_),
            len(constraints) > 1,
            *constraints[0],
            *constraints[-1],
        )

    def pre_score(self, state: State, i: int, nodes: Ints) -> _Preference | None:
        """Count matching pods in the domains of the feasible nodes; skips a pod without soft constraints."""
        soft = self._soft_rules(i)
        if soft is None:
            return None
        ignored = None if soft.has_keys is None else ~soft.has_keys[nodes]
        scored = nodes if ignored is None else nodes[~ignored]
        counts: list[_SoftCount] = []
        for rule in soft.rules:
            n_domains = len(scored) if rule.bins is None else rule.domains.count(scored)
            # Upstream's weight: more domains mean smaller counts, and adding 2 keeps the logarithm positive.
            weight = math.log(n_domains + 2)
            has_key = None if rule.domains.covers_all_nodes else rule.domains.present[nodes]
            matching = _matching(rule, state)
            matching = matching[nodes] if rule.bins is None else rule.domains.at(nodes, matching)
            counts.append(_SoftCount(has_key, matching, weight, rule.max_skew))
        return _Preference(ignored, counts)

    def score(self, data: _Preference, state: State, i: int, nodes: Ints) -> Ints:
        """Return the rounded sum over constraints of count * ln(domains + 2) + maxSkew - 1."""
        total = np.zeros(len(nodes), dtype=np.float64)
        for has_key, matching, weight, max_skew in data.counts:
            scores = matching * weight + float(max_skew - 1)
            total += scores if has_key is None else scores * has_key
        if data.ignored is not None:
            total[data.ignored] = 0
        return _round(total)

    def normalize(self, data: _Preference, scores: Ints) -> Ints:
        """Invert the scores: 100 * (max + min - score) / max; ignored nodes get 0."""
        scored = scores if data.ignored is None else scores[~data.ignored]
        if not scored.size:
            return np.zeros_like(scores)
        highest, lowest = scored.item(scored.argmax()), scored.item(scored.argmin())
        if highest <= 0:
            inverted = np.full_like(scores, MAX_NODE_SCORE)
        else:
            inverted = MAX_NODE_SCORE * (highest + lowest - scores) // highest
        return inverted if data.ignored is None else np.where(data.ignored, 0, inverted)


def _make_rule(cluster: Cluster, i: int, constraint: spread.SpreadConstraint) -> _Rule:
    domains = cluster.domains(constraint.topology_key)
    eligible = _eligible_domains(cluster, domains, spread.eligible_nodes(cluster, i, constraint))
    matcher = update_matcher = spread.count_matcher(cluster, constraint)
    if update_matcher is None:  # an empty selector matches every pod, and the sum of no matchers none
        namespace, selector = frozenset((constraint.namespace,)), constraint.selector
        update_matcher = (
            cluster.matchers.pods(namespace, selector) if selector else cluster.matchers.sum_of(())
        )
    return _Rule(
        domains=domains,
        eligible=eligible,
        matcher=matcher,
        update_matcher=update_matcher,
        max_skew=constraint.max_skew,
        self_match=int(constraint.self_match),
        min_domains=constraint.min_domains,
        below_min_domains=len(eligible.numbers) < constraint.min_domains,
    )


def _make_soft_rules(cluster: Cluster, i: int) -> _SoftRules | None:
    constraints = spread.soft_constraints(cluster, i)
    if not constraints:
        return None
    has_keys = spread.nodes_with_keys(cluster, constraints if spread.requires_all_keys(cluster, i) else ())
    rules: list[_SoftRule] = []
    for constraint in constraints:
        domains = cluster.domains(constraint.topology_key)
        bins = None
        if constraint.topology_key != _HOSTNAME:
            bins = _eligible_domains(
                cluster, domains, spread.counted_nodes(cluster, i, constraint, has_keys)
            ).bins
        rules.append(_SoftRule(domains, bins, spread.count_matcher(cluster, constraint), constraint.max_skew))
    return _SoftRules(None if np.count_nonzero(has_keys) == len(has_keys) else has_keys, rules)


def _matching(rule: _SoftRule, state: State) -> Ints:
    """Return the matching pods of each domain, or of each node if the rule has no bins."""
    if rule.matcher is None:
        return np.zeros(state.cluster.n_nodes if rule.bins is None else rule.bins.size, dtype=np.int64)
    if rule.bins is None:
        return state.counts(rule.matcher, alive=True)
    return state.tally(rule.matcher, rule.bins, alive=True)


def _count(rule: _Rule, state: State) -> _Count:
    if rule.matcher is None:
        counts = np.zeros(rule.domains.size, dtype=np.int64)
    else:
        counts = state.tally(rule.matcher, rule.eligible.bins, alive=True)
    numbers = rule.eligible.numbers
    if not numbers.size:
        return _Count(rule, counts, -1, _INFINITE)
    min_domain = numbers.item((counts if len(numbers) == len(counts) else counts[numbers]).argmin())
    return _Count(rule, counts, min_domain, counts.item(min_domain))


def _count_one_domain(rule: _Rule, state: State, domain: int) -> tuple[int, int]:
    """Return the matching pods of a domain, and `_Count.min_count`."""
    _, numbers, bins = rule.eligible
    occupied = {} if rule.matcher is None else state.sparse_tally(rule.matcher, bins, alive=True)
    if occupied is None:
        count = _count(rule, state)
        return count.counts.item(domain), count.min_count
    has_empty_domain = len(occupied) < len(numbers)
    return occupied.get(domain, 0), 0 if has_empty_domain else min(occupied.values(), default=_INFINITE)


def _round(values: NDArray[np.float64]) -> Ints:
    """Round halves up, as Go's math.Round does for numbers that are not negative."""
    floor = values.astype(np.int64)
    return floor + (values - floor >= 0.5)


@cached(Dependency.STRUCTURE, key=lambda _cluster, domains, eligible: (domains.key, id(eligible)))
def _eligible_domains(cluster: Cluster, domains: Domains, eligible: Bools) -> _EligibleDomains:
    """Return the domains of a shared mask. The result holds the mask, which keeps its id, the key, valid."""
    numbers = domains.exists(eligible).nonzero()[0]
    return _EligibleDomains(eligible, numbers, domains.bins_of(eligible))
