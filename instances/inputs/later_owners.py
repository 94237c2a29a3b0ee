"""Find the workloads of a later dump that stand for those that kubestow has named."""

from __future__ import annotations

import re
from collections import Counter, defaultdict, deque
from typing import TYPE_CHECKING, NamedTuple

if TYPE_CHECKING:
    from collections.abc import Collection, Hashable, Iterable, Mapping

    from ...models.kubernetes.pod import Pod
    from ...models.name_patterns import NamePattern

_Owner = tuple[str, str]
"""A workload's kind and key."""


class OwnedPods(NamedTuple):
    """A workload's labels, if the input has the object, and its pods."""

    labels: Mapping[str, str]
    pods: list[Pod]


def shape(pod: Pod, selector_keys: Collection[str]) -> Hashable:
    """Return what a pod has from its template, without the sidecars and selectors that controllers add."""
    spec = pod.spec
    main = [item for item in spec.containers if item.name == "main"] or spec.containers[:1]
    return (
        tuple(frozenset(item.resources.requests.items()) for item in main),
        frozenset(pair for pair in spec.node_selector.items() if pair[0] in selector_keys),
        spec.required_node_affinity and spec.required_node_affinity.model_dump_json(),
        spec.priority_class_name,
    )


def match_owners(
    patterns: Iterable[NamePattern], made_up: Mapping[_Owner, OwnedPods], new: Mapping[_Owner, OwnedPods]
) -> dict[_Owner, _Owner]:
    """Return the made-up owner for each new one that has a counterpart."""
    alike = defaultdict(list)
    for kind, key, expression in patterns:
        alike[kind, f"{re.escape(key.partition('/')[0])}/{expression}"].append((kind, key))
    keys_by_kind = defaultdict(list)
    for kind, key in sorted(new):
        keys_by_kind[kind].append(key)
    fitting = {
        (kind, expression): [
            (kind, key) for key in filter(re.compile(expression).fullmatch, keys_by_kind[kind])
        ]
        for kind, expression in alike
    }
    matched: dict[_Owner, _Owner] = {}
    for pattern in sorted(alike, key=lambda each: len(fitting[each])):  # the most specific first
        candidates = {owner: new[owner] for owner in fitting[pattern] if owner not in matched}
        matched |= _most_similar({owner: made_up[owner] for owner in alike[pattern]}, candidates)
    return matched


def _most_similar(
    made_up: Mapping[_Owner, OwnedPods], new: Mapping[_Owner, OwnedPods]
) -> dict[_Owner, _Owner]:
    """Pair owners whose names fit one pattern."""
    pods = [pod for item in made_up.values() for pod in item.pods]
    selector_keys = {key for pod in pods for key in pod.spec.node_selector}
    # A label that only one side has, such as an owner's name, would make all owners differ.
    shared = set().union(*map(_labels, made_up.values())) & set().union(*map(_labels, new.values()))

    def similarities(item: OwnedPods) -> tuple[Hashable, ...]:
        shapes = Counter(shape(pod, selector_keys) for pod in item.pods)
        labels, counts = frozenset(_labels(item) & shared), frozenset(shapes.items())
        return (labels, counts), counts, (labels, frozenset(shapes)), frozenset(shapes), len(item.pods), None

    matched: dict[_Owner, _Owner] = {}
    levels = (zip(*map(similarities, side.values()), strict=True) for side in (made_up, new))
    for made_up_values, new_values in zip(*levels, strict=False):  # there are no levels without new owners
        candidates: dict[Hashable, deque[_Owner]] = defaultdict(deque)
        for owner, value in zip(new, new_values, strict=True):
            if owner not in matched:
                candidates[value].append(owner)
        paired = set(matched.values())
        for owner, value in zip(made_up, made_up_values, strict=True):
            if owner not in paired and candidates[value]:
                matched[candidates[value].popleft()] = owner
    return matched


def _labels(item: OwnedPods) -> set[tuple[str, str]]:
    return set(item.labels.items()).union(*(pod.metadata.labels.items() for pod in item.pods))
