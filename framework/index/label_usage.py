"""The pod labels that a cluster's selectors can distinguish.

StatefulSets and indexed Jobs give every pod a label of its own. Pods stay in one class unless a selector
reads that label.
"""

from collections.abc import Hashable, Iterable, Mapping
from copy import copy
from typing import TYPE_CHECKING, cast

from ...models.extensions import ACTIVE
from ...models.kubernetes.label_index import Scope, index_scopes
from ...models.kubernetes.label_selectors import CompiledSelector
from ..definitions import names
from ..definitions.plugin_reads import has_unlisted_plugin

if TYPE_CHECKING:
    from ...models.kubernetes.config import PodTopologySpreadArgs
    from ...models.kubernetes.pod import TopologySpreadConstraint
    from ...models.snapshot import Snapshot
    from ..definitions.profile import Profile
    from .podinfo import PodInfo


class LabelUsage:
    """The labels that affinity terms, spread constraints, PDBs and eviction limits read, by namespace.

    An extension, or a plugin whose reads are unrestricted, may read any label or annotation.
    `reads_all` says whether there is one.
    """

    def __init__(self, snapshot: Snapshot, profiles: Iterable[Profile], pods: Iterable[PodInfo]) -> None:
        # Each entry starts with a namespace, or None for all namespaces, followed by a label key.
        # `In` and `NotIn` distinguish only the values that they list.
        self._listed_values: set[tuple[str | None, str, str]] = set()
        # `Exists` and `DoesNotExist` distinguish only whether a pod has the key.
        self._presence_keys: set[tuple[str | None, str]] = set()
        # `Gt`, `Lt` and `matchLabelKeys` may distinguish every value of the key.
        self._any_value_keys: set[tuple[str | None, str]] = set()
        self.reads_all = bool(ACTIVE) or has_unlisted_plugin()
        for budget in snapshot.pod_disruption_budgets:
            if budget.spec.selector is not None:
                self._add((budget.namespace,), budget.spec.selector.compiled)
        for protected in snapshot.limits.never:
            self._add(None, protected.compiled)
        for profile in profiles:
            args = cast("PodTopologySpreadArgs", profile.args(names.POD_TOPOLOGY_SPREAD))
            self._add_spread(None, args.default_constraints)
        self._add_pods(pods)

    def covers(self, pods: Iterable[PodInfo]) -> bool:
        """Whether the selectors of further pods read no other labels."""
        wider = copy(self)
        vars(wider).update((name, copy(value)) for name, value in vars(self).items())
        wider._add_pods(pods)  # noqa: SLF001
        return vars(wider) == vars(self)

    def _add_pods(self, pods: Iterable[PodInfo]) -> None:
        # Replicas share these objects, so one pod of each workload is enough.
        distinct = {
            (p.namespace, id(p.terms), id(p.pod.spec.topology_spread_constraints), id(p.default_selector)): p
            for p in pods
        }
        for info in distinct.values():
            for term in info.terms.all_terms():
                if term.selector is not None:
                    self._add(term.namespaces, term.selector)
            self._add_spread((info.namespace,), info.pod.spec.topology_spread_constraints)
            self._add((info.namespace,), info.default_selector)

    def key(self, namespace: str, labels: Mapping[str, str]) -> Hashable:
        """Return a key that is equal for pods that match the same selectors."""
        visible: list[tuple[str, str | None]] = []
        for key, value in sorted(labels.items()):
            if (
                self.reads_all
                or (namespace, key, value) in self._listed_values
                or (None, key, value) in self._listed_values
                or (namespace, key) in self._any_value_keys
                or (None, key) in self._any_value_keys
            ):
                visible.append((key, value))
            elif (namespace, key) in self._presence_keys or (None, key) in self._presence_keys:
                visible.append((key, None))
        # Preemption ignores the PDBs of a pod without labels.
        return namespace, bool(labels), tuple(visible)

    def _add(self, namespaces: Scope, selector: CompiledSelector) -> None:
        for scope in index_scopes(namespaces):
            for item in selector.requirements:
                if item.operator in ("In", "NotIn"):
                    self._listed_values.update((scope, item.key, value) for value in item.values)
                elif item.operator in ("Exists", "DoesNotExist"):
                    self._presence_keys.add((scope, item.key))
                else:
                    self._any_value_keys.add((scope, item.key))

    def _add_spread(self, namespaces: Scope, constraints: Iterable[TopologySpreadConstraint]) -> None:
        for constraint in constraints:
            if constraint.label_selector is not None:
                self._add(namespaces, constraint.label_selector.compiled)
            for scope in index_scopes(namespaces):
                self._any_value_keys.update((scope, key) for key in constraint.match_label_keys)
