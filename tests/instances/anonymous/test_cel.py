"""Rewriting the string literals of CEL device selectors."""

import pytest

from kubestow.instances.anonymous.cel import CelSelector


def rewritten(expression):
    selector = CelSelector(expression)
    return None if selector.opaque else selector.rewritten(lambda text: f"D:{text}", lambda text: f"V:{text}")


CASES = [
    pytest.param('device.driver == "d"', 'device.driver == "V:d"', id="A driver"),
    pytest.param("'d' == device.driver", '"V:d" == device.driver', id="Driver on the right-hand side"),
    pytest.param(
        'device.attributes["d"].model == "a100"',
        'device.attributes["D:d"].model == "V:a100"',
        id="The domain of an attribute, and its value",
    ),
    pytest.param(
        'device.attributes["d"]["model"] != "a100"',
        'device.attributes["D:d"]["model"] != "V:a100"',
        id="The name of an attribute stays",
    ),
    pytest.param('"d" in device.attributes', '"D:d" in device.attributes', id="Domain presence test"),
    pytest.param(
        '"model" in device.attributes["d"]',
        '"model" in device.attributes["D:d"]',
        id="Attribute presence test",
    ),
    pytest.param(
        'device.attributes["d"].model in ["a", "b"]',
        'device.attributes["D:d"].model in ["V:a", "V:b"]',
        id="One of several values",
    ),
    pytest.param('device.driver in ["a"]', 'device.driver in ["V:a"]', id="List with one value"),
    pytest.param(
        '"a" in device.attributes["d"].models',
        '"V:a" in device.attributes["D:d"].models',
        id="In a list",
    ),
    pytest.param(
        'device.capacity["d"].memory.compareTo(quantity("40Gi")) >= 0',
        'device.capacity["D:d"].memory.compareTo(quantity("40Gi")) >= 0',
        id="A quantity stays",
    ),
    pytest.param(
        'device.attributes["d"].v.isGreaterThan(semver("1.2.3"))',
        'device.attributes["D:d"].v.isGreaterThan(semver("1.2.3"))',
        id="A version stays",
    ),
    pytest.param(
        'device.attributes["d"].?model.orValue("none") == "a"',
        'device.attributes["D:d"].?model.orValue("V:none") == "V:a"',
        id="A default value",
    ),
    pytest.param(
        'device.attributes[?"d"][?"model"].orValue("x") == "x"',
        'device.attributes[?"D:d"][?"model"].orValue("V:x") == "V:x"',
        id="An optional index",
    ),
    pytest.param(
        'device.driver == "d" // of team acme\n&& true',
        'device.driver == "V:d" \n&& true',
        id="A comment is removed",
    ),
    pytest.param("device.attributes['d'].cores > 3", 'device.attributes["D:d"].cores > 3', id="A number"),
    pytest.param('device.driver.startsWith("a")', None, id="A prefix is opaque"),
    pytest.param('device.attributes["d"].model.matches("a.*")', None, id="A pattern is opaque"),
    pytest.param('device.attributes["d"].model.lowerAscii() == "a"', None, id="Case conversion is opaque"),
    pytest.param('device.driver == "a" + "b"', None, id="Concatenation is opaque"),
    pytest.param('device.driver + "-x" in ["gpu-x"]', None, id="Concatenation before in is opaque"),
    pytest.param('device.driver + device.driver == "aa"', None, id="Concatenation of fields is opaque"),
    pytest.param('device.attributes["d"].n + 1 > 3', 'device.attributes["D:d"].n + 1 > 3', id="A sum"),
    pytest.param('device.driver < "b"', None, id="Ordering comparison is opaque"),
    pytest.param('device.driver == r"a"', None, id="Raw string is opaque"),
    pytest.param('device.driver == """a"""', None, id="Triple-quoted string is opaque"),
    pytest.param('device.driver == "\\x61"', None, id="String with escapes is opaque"),
    pytest.param('(true ? "a" : "b") == device.driver', None, id="Conditional expression is opaque"),
    pytest.param('size(device.attributes["d"].model) == 3', None, id="A length is opaque"),
]


@pytest.mark.parametrize("expression, expected", CASES)
def test_string_literals_are_rewritten_unless_opaque(expression, expected):
    assert rewritten(expression) == expected


def test_opaque_selector_loses_only_its_comments():
    selector = CelSelector('device.driver.startsWith("a") // acme')
    assert selector.rewritten(str.upper, str.upper) == 'device.driver.startsWith("a") '
