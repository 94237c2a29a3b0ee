"""Inter-pod affinity terms, parsed once and shared by the plugin and by everything else that reads them.

Terms are matched asymmetrically. An incoming pod's namespace selector is resolved to names, and is also
matched against an empty label set. An existing pod's is matched against the labels of the incoming pod's
namespace. So a selector that accepts empty labels means all namespaces only in the first case.

Source: kube-scheduler 1.34.1 framework/types.go (AffinityTerm), plugins/interpodaffinity/plugin.go.
"""

from collections.abc import Callable, Mapping
from functools import partial
from typing import Final, NamedTuple

from ...models.kubernetes.affinity import Affinity, PodAffinityTerm
from ...models.kubernetes.label_index import LabelIndex
from ...models.kubernetes.label_selectors import CompiledSelector
from ...models.kubernetes.pod import Pod

Namespaces = Mapping[str, Mapping[str, str]]
"""Namespace name to its labels."""


class AffinityTerm(NamedTuple):
    """One (anti-)affinity term of a pod.

    Attributes
    ----------
    topology_key : str
        The node label whose domains count.
    selector : CompiledSelector or None
        The label selector of the pods; None matches no pod.
    namespaces : frozenset of str or None
        The listed and selected namespaces, used if this is the incoming pod's term; None for all.
    listed : frozenset of str
        The namespaces that the term covers on an existing pod, besides those `namespace_selector` accepts.
    namespace_selector : CompiledSelector or None
        Matched against the labels of the incoming pod's namespace, if this is an existing pod's term.
    weight : int
        1 to 100 for a preferred term, 0 for a required one.
    """

    topology_key: str
    selector: CompiledSelector | None
    namespaces: frozenset[str] | None
    listed: frozenset[str]
    namespace_selector: CompiledSelector | None
    weight: int = 0

    def matches_existing_pod(self, namespace: str, labels: Mapping[str, str]) -> bool:
        """Whether this term of an incoming pod matches a pod with that namespace and those labels."""
        return (
            self.selector is not None
            and (self.namespaces is None or namespace in self.namespaces)
            and self.selector.matches(labels)
        )

    def matches_incoming_pod(self, namespace: str, labels: Mapping[str, str], namespaces: Namespaces) -> bool:
        """Whether this term of an existing pod matches an incoming pod's namespace and labels."""
        if self.selector is None:
            return False
        if namespace not in self.listed and (
            self.namespace_selector is None
            or not self.namespace_selector.matches(namespaces.get(namespace, {}))
        ):
            return False
        return self.selector.matches(labels)


class PodTerms(NamedTuple):
    """All terms of one pod, by kind."""

    required_affinity: tuple[AffinityTerm, ...] = ()
    required_anti_affinity: tuple[AffinityTerm, ...] = ()
    preferred_affinity: tuple[AffinityTerm, ...] = ()
    preferred_anti_affinity: tuple[AffinityTerm, ...] = ()

    def all_terms(self) -> tuple[AffinityTerm, ...]:
        """Return the terms of all kinds."""
        required = self.required_affinity + self.required_anti_affinity
        return required + self.preferred_affinity + self.preferred_anti_affinity


NO_TERMS: Final = PodTerms()


def parse_term(
    term: PodAffinityTerm, namespace: str, namespaces: Namespaces, weight: int = 0
) -> AffinityTerm:
    """Parse a term of a pod in `namespace`."""

    def select(selector: CompiledSelector) -> frozenset[str]:
        return frozenset(name for name, labels in namespaces.items() if selector.matches(labels))

    return _parse_term(namespace, select, term, weight)


def _parse_term(
    namespace: str,
    select_namespaces: Callable[[CompiledSelector], frozenset[str]],
    term: PodAffinityTerm,
    weight: int = 0,
) -> AffinityTerm:
    listed = frozenset(term.namespaces)
    selector = None if term.namespace_selector is None else term.namespace_selector.compiled
    if not listed and selector is None:
        listed = frozenset((namespace,))
    resolved: frozenset[str] | None = listed
    if selector is not None:
        if selector.matches({}):
            resolved = None
        else:
            selected = select_namespaces(selector)
            resolved = listed | selected if listed else selected
    return AffinityTerm(
        topology_key=term.topology_key,
        selector=None if term.label_selector is None else term.label_selector.compiled,
        namespaces=resolved,
        listed=listed,
        namespace_selector=selector,
        weight=weight,
    )


def parse_terms(pod: Pod, namespaces: Namespaces) -> PodTerms:
    """Parse all terms of one pod."""
    return TermParser(namespaces).parse(pod)


class TermParser:
    """Parses the terms of many pods; those of one namespace that share an `Affinity` share the result."""

    def __init__(self, namespaces: Namespaces) -> None:
        self._namespaces = namespaces
        self._index: tuple[list[str], LabelIndex] | None = None
        self._selected: dict[CompiledSelector, frozenset[str]] = {}
        # Keyed by (id of the `Affinity`, namespace). Storing the object keeps its id from being reused.
        self._parsed: dict[tuple[int, str], tuple[Affinity, PodTerms]] = {}

    def parse(self, pod: Pod) -> PodTerms:
        """Parse all terms of a pod. Preferred terms of weight 0 are dropped, as upstream does."""
        affinity = pod.spec.affinity
        if affinity is None or (affinity.pod_affinity is None and affinity.pod_anti_affinity is None):
            return NO_TERMS
        key = id(affinity), pod.namespace
        if key not in self._parsed:
            self._parsed[key] = affinity, self._parse(affinity, pod.namespace)
        return self._parsed[key][1]

    def _parse(self, affinity: Affinity, namespace: str) -> PodTerms:
        parse = partial(_parse_term, namespace, self._select_namespaces)
        attracting, repelling = affinity.pod_affinity, affinity.pod_anti_affinity
        return PodTerms(
            required_affinity=tuple(map(parse, attracting.required if attracting else ())),
            required_anti_affinity=tuple(map(parse, repelling.required if repelling else ())),
            preferred_affinity=tuple(
                parse(w.pod_affinity_term, w.weight)
                for w in (attracting.preferred if attracting else ())
                if w.weight
            ),
            preferred_anti_affinity=tuple(
                parse(w.pod_affinity_term, w.weight)
                for w in (repelling.preferred if repelling else ())
                if w.weight
            ),
        )

    def _select_namespaces(self, selector: CompiledSelector) -> frozenset[str]:
        if self._index is None:
            self._index = list(self._namespaces), LabelIndex(list(self._namespaces.items()))
        if selector not in self._selected:
            names, index = self._index
            self._selected[selector] = frozenset(names[k] for k in index.select(None, selector))
        return self._selected[selector]
