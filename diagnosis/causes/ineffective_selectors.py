"""Find spread and affinity rules that have no effect on a workload, because their selector misses it.

Source: kubernetes pkg/scheduler/framework/plugins/podtopologyspread (countPodsMatchSelector), where an empty
selector counts no pod before 1.38.
"""

from __future__ import annotations

from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final, Literal

from ...framework.index.shortfalls import format_condition
from ...models.kubernetes.label_index import LabelIndex
from ...models.lifecycle.owners import Owners
from ...models.pending import IneffectiveSelector

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.label_selectors import LabelSelector
    from ...models.kubernetes.pod import Pod

_MAX_DOMAINS: Final = 6
_Rule = Literal["topology spread", "pod affinity", "pod anti-affinity"]


def ineffective_selectors(cluster: Cluster) -> tuple[IneffectiveSelector, ...]:
    """Return such rules of the workloads that have several replicas, the largest first."""
    pods = [pod for pod in cluster.snapshot.pods if not pod.is_terminal]
    owners, replicas = Owners(cluster.snapshot), defaultdict[str, list["Pod"]](list)
    for pod in pods:
        if pod.metadata.controller and (pod.spec.topology_spread_constraints or pod.spec.affinity):
            replicas[owners.workload_name(pod)].append(pod)
    if not replicas:
        return ()
    index = LabelIndex([(pod.namespace, pod.metadata.labels) for pod in pods])
    return tuple(
        IneffectiveSelector(
            workload=workload,
            rule=rule,
            topology_key=key,
            selector=None
            if selector is None
            else ",".join(map(format_condition, selector.compiled.requirements)),
            pods=tuple(pod.key for pod in members),
            counts=_counts(cluster, members, key),
        )
        for workload, members in sorted(replicas.items(), key=lambda item: -len(item[1]))
        if len(members) > 1
        for rule, key, selector in _missing_rules(cluster, members, index)
    )


def _missing_rules(
    cluster: Cluster, members: Sequence[Pod], index: LabelIndex
) -> Iterator[tuple[_Rule, str, LabelSelector | None]]:
    """Yield the spread rules that match no member, and the affinity terms that match no pod at all."""
    pod = members[0]
    for constraint in pod.spec.topology_spread_constraints:
        selector = constraint.label_selector
        is_empty = selector is None or (selector.compiled.is_empty and not constraint.match_label_keys)
        is_ignored = is_empty and not cluster.release.empty_selectors_match
        if is_ignored or not any(selector and selector.compiled.matches(m.metadata.labels) for m in members):
            yield "topology spread", constraint.topology_key, selector
    if (affinity := pod.spec.affinity) is None:
        return
    attracting, repelling = affinity.pod_affinity, affinity.pod_anti_affinity
    # A required affinity that matches no pod does have an effect: it is a cause.
    terms = [(False, each.pod_affinity_term) for each in (attracting.preferred if attracting else ())]
    if repelling:
        terms += [(True, each.pod_affinity_term) for each in repelling.preferred]
        terms += [(True, term) for term in repelling.required]
    for is_anti, term in terms:
        if term.namespace_selector is not None or set(term.namespaces) - {pod.namespace}:
            continue  # it is about other workloads
        selector = term.label_selector
        if selector is None or not (
            _is_about_own_workload(selector, pod) or index.select((pod.namespace,), selector.compiled)
        ):
            yield "pod anti-affinity" if is_anti else "pod affinity", term.topology_key, selector


def _is_about_own_workload(selector: LabelSelector, pod: Pod) -> bool:
    """Whether a selector matches a pod, or excludes it on purpose, as one for other revisions does."""
    labels = pod.metadata.labels
    return all(each.operator == "NotIn" or each.matches(labels) for each in selector.compiled.requirements)


def _counts(cluster: Cluster, members: Sequence[Pod], key: str) -> tuple[int, ...]:
    """Return the numbers of members in the fullest domains of a key; nothing if none runs."""
    domains = cluster.domains(key)
    nodes = (cluster.node_index.get(pod.spec.node_name or "") for pod in members)
    counts = Counter(int(domains.ids[n]) for n in nodes if n is not None and domains.ids[n] >= 0)
    empty = [0] * min(len(domains.values) - len(counts), _MAX_DOMAINS) if counts else []
    return (*sorted(counts.values(), reverse=True), *empty)[:_MAX_DOMAINS]
