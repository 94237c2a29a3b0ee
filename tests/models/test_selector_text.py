"""Selectors as kubectl's `-l` takes them (apimachinery pkg/labels)."""

import re
from contextlib import suppress

import pytest
from hypothesis import given
from hypothesis import strategies as st

from kubestow.models.kubernetes.label_selectors import CompiledSelector, compile_requirements, requirement
from kubestow.models.selector_text import parse_selector

LABELS = {"app": "web", "tier": "front", "cores": "16", "empty": "", "in": "notin", "example.com/a.b": "c_d"}


@pytest.mark.parametrize(
    "text, matches",
    [
        pytest.param("", True, id="empty selector selects everything"),
        pytest.param("  ", True, id="whitespace selects everything"),
        pytest.param("app=web", True, id="a value"),
        pytest.param("app==web", True, id="double equals sign"),
        pytest.param("app = web", True, id="spaces around the operator"),
        pytest.param("app=db", False, id="another value"),
        pytest.param("app!=db", True, id="not-equals with another value"),
        pytest.param("zone!=a", True, id="not-equals with a missing key"),
        pytest.param("app=web,tier=front", True, id="both"),
        pytest.param("app=web,tier=back", False, id="one of two is not enough"),
        pytest.param("app", True, id="key exists"),
        pytest.param("zone", False, id="required key is missing"),
        pytest.param("!zone", True, id="forbidden key is absent"),
        pytest.param("! app", False, id="forbidden key is present"),
        pytest.param("app in (web,db)", True, id="one of a list"),
        pytest.param("app in(web)", True, id="no space before the list"),
        pytest.param("app notin (web, db)", False, id="none of a list"),
        pytest.param("zone notin (a)", True, id="notin with a missing key"),
        pytest.param("empty=", True, id="the empty value"),
        pytest.param("empty=,app=web", True, id="the empty value before a comma"),
        pytest.param("empty in ()", True, id="an empty list has the empty value"),
        pytest.param("empty in (a,)", True, id="nothing after a comma is the empty value"),
        pytest.param("empty in (a,,b)", True, id="adjacent commas give the empty value"),
        pytest.param("app in (a,)", False, id="empty value does not match other values"),
        pytest.param("cores>15", True, id="more than"),
        pytest.param("cores<16", False, id="less than"),
        pytest.param("app>1", False, id="greater-than with a non-numeric label"),
        pytest.param("in=notin", True, id="keywords as key and value"),
        pytest.param("in in (in,notin)", True, id="keywords in a list"),
        pytest.param("example.com/a.b=c_d", True, id="a key with a domain"),
        pytest.param("\tapp\r\n=web", True, id="tabs and newlines are whitespace"),
    ],
)
def test_parsed_selector_matches_labels(text, matches):
    assert parse_selector(text).matches(LABELS) is matches


@pytest.mark.parametrize(
    "text, message",
    [
        pytest.param("app=web,", "found the end but expected a label key", id="a comma at the end"),
        pytest.param(",app", "found ',' but expected a label key", id="a comma in front"),
        pytest.param("=web", "found '=' but expected a label key", id="no key"),
        pytest.param("app=web tier=front", "found 'tier' but expected ',' or the end", id="no comma"),
        pytest.param("a==b==c", "found '==' but expected ',' or the end", id="two signs"),
        pytest.param("!a=b", "found '=' but expected ',' or the end", id="negated key with a value"),
        pytest.param("a b", "found 'b' but expected one of =, ==, !=, in, notin, <, >", id="no sign"),
        pytest.param("a in b", "found 'b' but expected '('", id="no list"),
        pytest.param("a in (b", "found the end but expected ',' or ')'", id="unclosed list"),
        pytest.param("a in (b c)", "found 'c' but expected ',' or ')'", id="a list without commas"),
        pytest.param("a=!b", "found '!' but expected a value", id="operator as a value"),
        pytest.param(
            "a>b", "a must be compared with an integer, not 'b'", id="greater-than without an integer"
        ),
        pytest.param("a<", "a must be compared with an integer, not ''", id="less-than without a value"),
        pytest.param("-a=b", "a label key must be a name of at most 63", id="invalid key"),
        pytest.param("a=b/c", "a label value must be empty or at most 63", id="invalid value"),
        pytest.param("x=a||y=b", "a label value must be empty", id="an unsupported operator"),
    ],
)
def test_malformed_selector_raises(text, message):
    with pytest.raises(ValueError, match=re.escape(message)):
        parse_selector(text)


KEYS = st.sampled_from(["a", "b", "in", "notin", "x.io/y"])
VALUES = st.sampled_from(["", "1", "20", "v", "in", "a-b"])
BLANKS = st.sampled_from(["", " ", "\t "])


@st.composite
def requirement_and_text(draw):
    """Draw a requirement and one of its spellings."""
    key, blank = draw(KEYS), draw(BLANKS)
    match draw(st.sampled_from(["In", "NotIn", "Exists", "DoesNotExist", "Gt", "Lt", "=", "!="])):
        case "Exists":
            return requirement(key, "Exists"), f"{blank}{key}{blank}"
        case "DoesNotExist":
            return requirement(key, "DoesNotExist"), f"!{blank}{key}"
        case ("Gt" | "Lt") as operator:
            number = draw(st.integers(0, 30))
            sign = ">" if operator == "Gt" else "<"
            return requirement(key, operator, (str(number),)), f"{key}{blank}{sign}{blank}{number}"
        case ("=" | "!=") as sign:
            value = draw(VALUES)
            operator = "In" if sign == "=" else "NotIn"
            return requirement(key, operator, (value,)), f"{key}{blank}{sign}{blank}{value}"
        case operator:
            values = draw(st.lists(VALUES, min_size=1, max_size=3))
            value_list = f",{blank}".join(values)
            return requirement(key, operator, tuple(values)), f"{key} {operator.lower()}{blank}({value_list})"


@pytest.mark.slow
@given(st.lists(requirement_and_text(), max_size=4), st.dictionaries(KEYS, VALUES))
def test_formatted_requirements_parse_back(parts, labels):
    """Compare both the parsed requirements and their matches."""
    selector = parse_selector(",".join(text for _, text in parts))
    assert selector == compile_requirements(tuple(item for item, _ in parts))
    assert selector.matches(labels) == all(item.matches(labels) for item, _ in parts)


@given(st.text(alphabet="ab=!<>(), in", max_size=12))
def test_arbitrary_text_parses_or_raises_value_error(text):
    with suppress(ValueError):
        assert isinstance(parse_selector(text), CompiledSelector)
