"""Replace the anti-affinity terms of many exclusive tenants by a few equivalent terms.

`mismatchLabelKeys` gives each tenant a term with `tenant NotIn [own]`, which matches nearly all pods. A
counter for each would take quadratic time. So the tenants are numbered, and each bit splits them into two
halves. A pod belongs to another tenant exactly if it lies outside one of the halves that contain the own
tenant. The terms `tenant NotIn half` thus forbid the same pairs of pods, and there are only two for each bit.
"""

from __future__ import annotations

from collections import defaultdict
from functools import cached_property
from typing import TYPE_CHECKING, Final

from ...models.kubernetes.label_selectors import CompiledSelector, Requirement

if TYPE_CHECKING:
    from collections.abc import Collection, Iterator

    from ...framework.index.affinity import AffinityTerm

# Fewer tenants keep their own terms, whose rows across nodes the verifier knows.
_MIN_TENANTS: Final = 32


class _Half(tuple[str, ...]):
    """The sorted values of a requirement, with a lookup in constant time."""

    @cached_property
    def _values(self) -> frozenset[str]:
        return frozenset(self)

    def __contains__(self, value: object) -> bool:
        return value in self._values


def merged_terms(terms: Collection[AffinityTerm]) -> Iterator[tuple[AffinityTerm, list[AffinityTerm]]]:
    """Yield equivalent anti-affinity terms, each with the given terms whose carriers are to carry it.

    A term of no large family is yielded as it is.
    """
    # By a label key and the rest of a term: the term that excepts each value of that key.
    families: dict[tuple[str, AffinityTerm], dict[str, AffinityTerm]] = defaultdict(dict)
    for term in terms:
        requirements = term.selector.requirements if term.selector else ()
        for item in requirements:
            if item.operator == "NotIn" and len(item.values) == 1:
                rest = CompiledSelector(tuple(other for other in requirements if other != item))
                families[item.key, term._replace(selector=rest)][item.values[0]] = term
    unmerged = dict.fromkeys(terms)
    for (key, common), family in families.items():
        tenants = sorted(value for value, term in family.items() if term in unmerged)
        if len(tenants) < _MIN_TENANTS:
            continue
        assert common.selector is not None
        for bit in range((len(tenants) - 1).bit_length()):
            for side in (0, 1):
                half = _Half(value for number, value in enumerate(tenants) if number >> bit & 1 == side)
                selector = common.selector.and_also(Requirement(key, "NotIn", half))
                yield common._replace(selector=selector), [family[value] for value in half]
        for value in tenants:
            del unmerged[family[value]]
    yield from ((term, [term]) for term in unmerged)
