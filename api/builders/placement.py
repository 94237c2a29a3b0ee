"""The pod builder's methods for hard and soft placement constraints.

`name` is a label key: the node label of an expression, or the topology key of a constraint. It may be one of
the abbreviations in `values.KEYS`.
"""

from __future__ import annotations

from copy import deepcopy
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Final

from .values import PREFERRED, REQUIRED, Document, ensure_path, key, selector

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence
    from typing import Self

    Labels = Mapping[str, str] | tuple[()]


class _Own:
    """The type of `OWN`, a placeholder for a selector of the pod's own labels, which `build` fills in."""


OWN: Final = _Own()


@dataclass(frozen=True, kw_only=True)
class PlacementBuilder:
    """The pod builder's methods for placement constraints."""

    doc: Document = field(default_factory=dict)  # the manifest so far

    def changed(self, change: Callable[[Document], object]) -> Self:
        """Return a copy whose manifest is edited by a function."""
        doc = deepcopy(self.doc)
        change(doc)
        return replace(self, doc=doc)

    # -- hard constraints --

    def select(self, labels: Labels = (), /, **more: str) -> Self:
        """Set the node selector."""
        requirements = {key(k): v for k, v in {**dict(labels), **more}.items()}
        return self.changed(lambda d: d["spec"].setdefault("nodeSelector", {}).update(requirements))

    def nodes(self, name: str, operator: str, *values: str) -> Self:
        """Add a required node affinity term; terms are alternatives."""
        term = {"matchExpressions": [{"key": key(name), "operator": operator, "values": list(values)}]}
        return self.changed(
            lambda d: (
                ensure_path(d, "spec", "affinity", "nodeAffinity", REQUIRED)
                .setdefault("nodeSelectorTerms", [])
                .append(term)
            )
        )

    def tolerate(
        self, name: str = "", value: str | None = None, *, effect: str = "", operator: str | None = None
    ) -> Self:
        """Tolerate a taint. If no value is given, any value matches."""
        entry = {
            "key": name,
            "effect": effect,
            "operator": operator or ("Exists" if value is None else "Equal"),
            "value": value,
        }
        return self.changed(lambda d: d["spec"].setdefault("tolerations", []).append(entry))

    def spread(
        self,
        name: str,
        *,
        max_skew: int = 1,
        select: Mapping[str, Any] | _Own | None = OWN,
        when: str = "DoNotSchedule",
        min_domains: int | None = None,
        node_affinity: str = "Honor",
        node_taints: str = "Ignore",
        match_label_keys: Sequence[str] = (),
        fallback: Sequence[str] = (),
    ) -> Self:
        """Add a topology spread constraint, which selects the pod's own labels by default."""
        entry = {
            "maxSkew": max_skew,
            "topologyKey": key(name),
            "whenUnsatisfiable": when,
            "labelSelector": select if isinstance(select, _Own) else selector(select),
            "minDomains": min_domains,
            "nodeAffinityPolicy": node_affinity,
            "nodeTaintsPolicy": node_taints,
            "matchLabelKeys": list(match_label_keys),
            "fallbackCriteria": list(fallback),
        }
        return self.changed(lambda d: d["spec"].setdefault("topologySpreadConstraints", []).append(entry))

    def affinity(
        self,
        name: str,
        labels: Mapping[str, Any] | _Own | None = OWN,
        *,
        namespaces: Sequence[str] = (),
        namespace_selector: Mapping[str, Any] | None = None,
    ) -> Self:
        """Require a pod with these labels (its own by default) in the domain."""
        return self._term("podAffinity", name, labels, namespaces, namespace_selector)

    def anti(
        self,
        name: str,
        labels: Mapping[str, Any] | _Own | None = OWN,
        *,
        namespaces: Sequence[str] = (),
        namespace_selector: Mapping[str, Any] | None = None,
    ) -> Self:
        """Require that no pod with these labels (its own by default) is in the domain."""
        return self._term("podAntiAffinity", name, labels, namespaces, namespace_selector)

    def _term(
        self,
        kind: str,
        name: str,
        labels: Mapping[str, Any] | _Own | None,
        namespaces: Sequence[str],
        namespace_selector: Mapping[str, Any] | None,
    ) -> Self:
        term = {
            "topologyKey": key(name),
            "labelSelector": labels if isinstance(labels, _Own) else selector(labels),
            "namespaces": list(namespaces),
            "namespaceSelector": selector(namespace_selector),
        }
        return self.changed(
            lambda d: ensure_path(d, "spec", "affinity", kind).setdefault(REQUIRED, []).append(term)
        )

    # -- soft constraints --

    def prefer_nodes(self, weight: int, name: str, operator: str, *values: str) -> Self:
        """Add a preferred node affinity term."""
        term = {"matchExpressions": [{"key": key(name), "operator": operator, "values": list(values)}]}
        return self._prefer("nodeAffinity", {"weight": weight, "preference": term})

    def prefer_affinity(self, weight: int, name: str, labels: Mapping[str, Any]) -> Self:
        """Add a preferred pod affinity term."""
        term = {"topologyKey": key(name), "labelSelector": selector(labels)}
        return self._prefer("podAffinity", {"weight": weight, "podAffinityTerm": term})

    def prefer_anti(self, weight: int, name: str, labels: Mapping[str, Any]) -> Self:
        """Add a preferred pod anti-affinity term."""
        term = {"topologyKey": key(name), "labelSelector": selector(labels)}
        return self._prefer("podAntiAffinity", {"weight": weight, "podAffinityTerm": term})

    # Second spellings.
    wish_nodes = prefer_nodes
    wish_beside = prefer_affinity
    wish_apart = prefer_anti

    def _prefer(self, kind: str, entry: Document) -> Self:
        return self.changed(
            lambda d: ensure_path(d, "spec", "affinity", kind).setdefault(PREFERRED, []).append(entry)
        )


def fill_default_selectors(spec: Document, own_selector: Document) -> None:
    """Fill unspecified selectors with the pod's own labels."""
    affinity = spec.get("affinity", {})
    entries = list(spec.get("topologySpreadConstraints", ()))
    for kind in ("podAffinity", "podAntiAffinity"):
        entries += affinity.get(kind, {}).get(REQUIRED, ())
    for entry in entries:
        if isinstance(entry["labelSelector"], _Own):
            entry["labelSelector"] = own_selector
