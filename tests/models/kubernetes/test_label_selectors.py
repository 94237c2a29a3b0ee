"""Label selectors and node selectors match as in Kubernetes."""

import pytest

from kubestow.models.kubernetes.label_selectors import (
    LabelSelector,
    NodeSelector,
    NodeSelectorTerm,
    requirement,
)

LABELS = {"app": "web", "disk": "ssd", "cores": "16", "empty": "", "name": "x"}

CONDITIONS = [
    ("In with the value", "app", "In", ("web", "api"), True),
    ("In with other values", "app", "In", ("api",), False),
    ("In for a missing key", "zone", "In", ("a",), False),
    ("NotIn with the value", "app", "NotIn", ("web",), False),
    ("NotIn with other values", "app", "NotIn", ("api",), True),
    ("NotIn for a missing key holds", "zone", "NotIn", ("a",), True),
    ("Exists for a key", "app", "Exists", (), True),
    ("Exists for an empty value", "empty", "Exists", (), True),
    ("Exists for a missing key", "zone", "Exists", (), False),
    ("DoesNotExist for a key", "app", "DoesNotExist", (), False),
    ("DoesNotExist for a missing key", "zone", "DoesNotExist", (), True),
    ("Gt above", "cores", "Gt", ("15",), True),
    ("Gt at the value", "cores", "Gt", ("16",), False),
    ("Lt below", "cores", "Lt", ("17",), True),
    ("Lt at the value", "cores", "Lt", ("16",), False),
    ("Gt compares numbers, not strings", "cores", "Gt", ("9",), True),
    ("Gt with too many digits", "cores", "Gt", ("1" * 5000,), False),
    ("Gt with leading zeros", "cores", "Gt", ("0" * 5000 + "15",), True),
    ("Gt for a non-numeric label", "app", "Gt", ("0",), False),
    ("Gt for a missing key", "zone", "Gt", ("0",), False),
]


@pytest.mark.parametrize(
    "key, operator, values, matches", [row[1:] for row in CONDITIONS], ids=[row[0] for row in CONDITIONS]
)
def test_requirement_operators_match_labels(key, operator, values, matches):
    assert requirement(key, operator, values).matches(LABELS) is matches


def select(**fields):
    return LabelSelector.model_validate(fields)


def test_an_empty_label_selector_matches_everything():
    assert select().matches({})
    assert select().compiled.is_empty


def test_all_parts_of_a_label_selector_must_hold():
    selector = select(
        matchLabels={"app": "web"}, matchExpressions=[{"key": "disk", "operator": "NotIn", "values": ["hdd"]}]
    )
    assert selector.matches(LABELS)
    assert not selector.matches({"app": "web", "disk": "hdd"})
    assert not selector.matches({"disk": "ssd"})


def test_equivalent_selectors_are_equal_and_hash_equal():
    first = select(
        matchLabels={"app": "web"}, matchExpressions=[{"key": "disk", "operator": "In", "values": ["a", "b"]}]
    )
    second = select(
        matchExpressions=[
            {"key": "disk", "operator": "In", "values": ["b", "a"]},
            {"key": "app", "operator": "In", "values": ["web"]},
        ]
    )
    assert first.compiled == second.compiled
    assert hash(first.compiled) == hash(second.compiled)


def test_further_requirements_narrow_a_compiled_selector():
    narrowed = select(matchLabels={"app": "web"}).compiled.and_also(requirement("disk", "In", ("hdd",)))
    assert not narrowed.matches(LABELS)
    assert narrowed.matches({"app": "web", "disk": "hdd"})


def test_modified_copy_is_recompiled():
    selector = select(matchLabels={"app": "web"})
    assert selector.matches({"app": "web"})
    assert not selector.model_copy(update={"match_labels": {"app": "api"}}).matches({"app": "web"})


def term(*expressions, fields=()):
    return {"matchExpressions": list(expressions), "matchFields": list(fields)}


def expression(key, operator, *values):
    return {"key": key, "operator": operator, "values": list(values)}


NODES = [
    ("no terms match no node", [], False),
    ("an empty term matches no node", [term()], False),
    (
        "one matching term is enough",
        [term(expression("disk", "In", "hdd")), term(expression("disk", "In", "ssd"))],
        True,
    ),
    (
        "conditions of a term are all needed",
        [term(expression("disk", "In", "ssd"), expression("zone", "Exists"))],
        False,
    ),
    ("a field names the node", [term(fields=[expression("metadata.name", "In", "n1")])], True),
    ("a field names another node", [term(fields=[expression("metadata.name", "In", "n2")])], False),
    ("a field excludes another node", [term(fields=[expression("metadata.name", "NotIn", "n2")])], True),
    (
        "labels and fields are both needed",
        [term(expression("disk", "In", "hdd"), fields=[expression("metadata.name", "In", "n1")])],
        False,
    ),
    (
        "a field with two values does not parse",
        [term(fields=[expression("metadata.name", "In", "n1", "n2")])],
        False,
    ),
    ("unknown field does not parse", [term(fields=[expression("spec.x", "NotIn", "y")])], False),
    ("Gt with a non-numeric value does not parse", [term(expression("cores", "Gt", "many"))], False),
    (
        "NotIn with an illegal label value does not parse",
        [term(expression("disk", "NotIn", "no blanks"))],
        False,
    ),
    ("NotIn without values does not parse", [term(expression("disk", "NotIn"))], False),
    (
        "a term that does not parse leaves the others alone",
        [term(expression("cores", "Gt", "many")), term(expression("disk", "Exists"))],
        True,
    ),
]


@pytest.mark.parametrize("terms, matches", [row[1:] for row in NODES], ids=[row[0] for row in NODES])
def test_node_selector_terms_match_labels_and_fields(terms, matches):
    selector = NodeSelector.model_validate({"nodeSelectorTerms": terms})
    assert selector.matches(LABELS, "n1") is matches


def test_term_that_upstream_cannot_parse_is_flagged():
    def is_unparsable(*expressions):
        return NodeSelectorTerm.model_validate(term(*expressions)).compiled.unparsable

    assert is_unparsable(expression("cores", "Lt", "x"))
    assert not is_unparsable(expression("cores", "Lt", "3"))
    assert is_unparsable(expression("cores", "Lt", "-3"))  # "-3" is not a valid label value
    assert not is_unparsable()
