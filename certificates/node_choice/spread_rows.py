"""Rows for topology spread: the hard constraints of pending pods, and the tier `skew`."""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.definitions import names
from ...framework.rules.spread import count_matcher, eligible_nodes, group_key, hard_constraints
from ...models import tiers
from ...outcomes.measures.skew import running_constraints

if TYPE_CHECKING:
    from collections.abc import Hashable

    from ...framework.rules.spread import SpreadConstraint
    from .relaxation import NodeChoice, PodClass

_MAX_PAIRED_DOMAINS: Final = 8


class _Counts:
    """The final number of a constraint's pods in each domain, which is `fixed` plus the sum of `variables`.

    `is_exact` is false if a pool spans domains, or an offer brings matching pods or a domain for each node.
    """

    def __init__(self, model: NodeChoice, pod: int, constraint: SpreadConstraint) -> None:
        model.tick()
        cluster = model.cluster
        domains, matcher = cluster.domains(constraint.topology_key), count_matcher(cluster, constraint)
        domain_of = np.where(eligible_nodes(cluster, pod, constraint), domains.ids, -1).tolist()
        matching = set() if matcher is None else set(cluster.matched_pods(matcher).tolist())
        infos = (cluster.pods[i] for i in matching if i not in model.replacement_by_pod)
        hosts = [info.initial_node for info in infos if info.initial_node >= 0 and not info.terminating]
        offers = {cluster.node_index[name] for name in model.premises.stock}
        self.fixed = Counter(domain_of[n] for n in hosts)
        self.existing = sorted({d for n, d in enumerate(domain_of) if d >= 0 and n not in offers})
        self.nodes: dict[int, list[int]] = defaultdict(list)
        for d, x in zip(domain_of, model.used, strict=True):
            self.nodes[d].append(x)
        self.variables: dict[int, list[int]] = {d: [] for d in domain_of if d >= 0}
        self.classes = [cls for cls in model.classes if cls.old in matching or cls.new in matching]
        for cls in self.classes:
            for member, places in ((cls.old, cls.stays), (cls.new, cls.arrives)):
                for n, x in places.items():
                    if member in matching and domain_of[n] >= 0:
                        self.variables[domain_of[n]].append(x)
        self.is_exact = (
            all(domain_of[n] == domain_of[first] for first, nodes in model.pools.items() for n in nodes)
            and offers.isdisjoint(hosts)
            and not any(
                cluster.node_names[n] in domains.values[domain_of[n]] for n in offers if domain_of[n] >= 0
            )
        )


def add_spread_rows(model: NodeChoice) -> None:
    """Limit the new pods of a domain by the count in each existing one, if no matching pod can move."""
    cluster = model.cluster
    carriers: dict[Hashable, list[tuple[PodClass, SpreadConstraint]]] = defaultdict(list)
    for cls in model.classes:
        if not cls.stays and cluster.profile(cls.new).filters(names.POD_TOPOLOGY_SPREAD):
            for constraint in hard_constraints(cluster, cls.new):
                carriers[group_key(cluster, cls.new, constraint)].append((cls, constraint))
    for k, pairs in enumerate(carriers.values()):
        first, constraint = pairs[0]
        counts = _Counts(model, first.new, constraint)
        can_fall = any(cls.stays for cls in counts.classes)
        if can_fall or not counts.is_exact or len(counts.variables) > _MAX_PAIRED_DOMAINS:
            continue
        carried = {x for cls, _ in pairs for x in cls.arrives.values()}
        # If minDomains needs all domains, the minimum is 0 while one of them has no node.
        needs_all = len(counts.variables) <= constraint.min_domains
        for d, variables in counts.variables.items():
            model.branchable_sums[f"used[spread={k},domain={d}]"] = counts.nodes[d]
            for other in sorted(set(counts.variables if needs_all else counts.existing) - {d}):
                terms = {x: 1 for x in variables if x in carried} | dict.fromkeys(counts.variables[other], -1)
                spare = counts.fixed[other] + constraint.max_skew - counts.fixed[d]
                model.add_row(f"spread[{k},domain={d},other={other}]", terms, max(spare, 0))


def add_skew_rows(model: NodeChoice) -> None:
    """Add the tier `skew`: the pods of each domain beyond the minimum count plus maxSkew."""
    cost = model.costs[tiers.SKEW]
    for k, (pod, constraint) in enumerate(running_constraints(model.cluster)):
        counts = _Counts(model, pod, constraint)
        if not (counts.is_exact and counts.variables) or model.premises.stock:
            continue
        n_domains = len(counts.variables)
        total = counts.fixed.total() + sum(cls.origins.total() for cls in counts.classes)
        minimum = model.add_variable(
            f"minimum[{k}]", total // n_domains if n_domains >= constraint.min_domains else 0
        )
        excess = model.add_variables(f"excess[{k}]", max_total=total, uppers=[total] * n_domains)
        cost.update(excess)
        for (d, variables), x in zip(counts.variables.items(), excess, strict=True):
            model.add_row(
                f"minimum[{k},domain={d}]", {minimum: 1} | dict.fromkeys(variables, -1), counts.fixed[d]
            )
            terms = dict.fromkeys(variables, 1) | {minimum: -1, x: -1}
            model.add_row(f"excess[{k},domain={d}]", terms, constraint.max_skew - counts.fixed[d])
