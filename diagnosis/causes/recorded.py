"""Give the cause in an input without Nodes: the cluster's own verdict, and the pod's rules that it names."""

from __future__ import annotations

from typing import TYPE_CHECKING, Final

from ...framework.index.shortfalls import format_rounded_amount
from ...models.lifecycle.startup import claim_keys
from .evidence import recorded_verdict
from .facts import fact
from .scopes import selector_of

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...models.fact_rules import FactRule
    from ...models.pending import Fact

_ABOUT_CLAIMS: Final = {"unbound", "persistent volumes", "volume node affinity", "free storage"}
_RULE_BY_SUBJECT: Final[dict[str, FactRule]] = {"taint": "recorded-taint", "too many pods": "pod-limit"}


def without_nodes(cluster: Cluster, i: int) -> Fact:
    """Return why pod i has no node, if the input has none."""
    pod = cluster.pods[i].pod
    verdict = recorded_verdict(pod)
    if verdict is None or verdict.n_nodes == 0 or not verdict.message:
        return fact("no-nodes")
    also = []
    if amounts := [f"{format_rounded_amount(name, n)} {name}" for name, n in verdict.requests.items()]:
        also.append(fact("recorded-shortage", *amounts))
    if "node affinity" in verdict.subjects and (selector := selector_of(cluster, i)):
        also.append(fact("recorded-selector", selector=selector))
    if verdict.subjects & _ABOUT_CLAIMS and (claims := list(claim_keys(pod))):
        also.append(fact("recorded-unbound" if "unbound" in verdict.subjects else "recorded-claims", *claims))
    also += [fact(rule) for subject, rule in _RULE_BY_SUBJECT.items() if subject in verdict.subjects]
    return fact("recorded", also=also, message=verdict.message.rstrip(".") if also else verdict.message)
