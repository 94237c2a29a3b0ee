"""The inverted indexes agree with testing every selector against every object."""

from random import Random

import pytest

from kubestow.models.kubernetes.label_index import LabelIndex, SelectorIndex
from kubestow.models.kubernetes.label_selectors import compile_requirements, requirement

NAMESPACES = [f"ns{k}" for k in range(20)]


def random_selector(random):
    def random_requirement():
        operator = random.choice(("In", "In", "NotIn", "Exists", "DoesNotExist"))
        values = tuple(random.sample("xyz", random.randint(1, 2))) if operator.endswith("In") else ()
        return requirement(random.choice("abc"), operator, values)

    scope = random.choice((None, *(frozenset(random.sample(NAMESPACES, size)) for size in (1, 3, 18))))
    return scope, compile_requirements(tuple(random_requirement() for _ in range(random.randint(0, 3))))


@pytest.mark.parametrize("seed", range(3))
@pytest.mark.parametrize("few_candidates", [0, 8])
def test_both_indexes_find_exactly_the_matching_pairs(seed, few_candidates, monkeypatch):
    monkeypatch.setattr("kubestow.models.kubernetes.label_index._FEW_CANDIDATES", few_candidates)
    random = Random(seed)
    objects = [
        (random.choice(NAMESPACES), {key: random.choice("xyz") for key in random.sample("abc", size % 4)})
        for size in range(80)
    ]
    selectors = [random_selector(random) for _ in range(80)]
    expected = [
        (s, o)
        for s, (scope, selector) in enumerate(selectors)
        for o, (namespace, labels) in enumerate(objects)
        if (scope is None or namespace in scope) and selector.matches(labels)
    ]
    by_label = LabelIndex(objects)
    by_selector = SelectorIndex((*entry, s) for s, entry in enumerate(selectors))
    assert [(s, o) for s, entry in enumerate(selectors) for o in by_label.select(*entry)] == expected
    pairs = [(s, o) for o, item in enumerate(objects) for s in by_selector.matching(*item)]
    assert pairs == sorted(expected, key=lambda pair: pair[::-1])
