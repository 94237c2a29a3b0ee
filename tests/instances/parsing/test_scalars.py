"""Plain scalars are parsed as by kubectl's YAML library."""

import json
import math
import re

import pytest
import yaml
from hypothesis import given
from hypothesis import strategies as st
from support.paths import DATA

from kubestow.instances.parsing.documents import read_documents
from kubestow.instances.parsing.scalars import key, plain, tagged

TEXTS = json.loads((DATA / "scalars.json").read_text())
KUBECTL_YAML = (DATA / "scalars.yaml").read_bytes()


def test_kubectl_yaml_parses_to_stored_strings():
    (pod,) = read_documents("scalars.yaml", KUBECTL_YAML)
    assert pod["metadata"]["annotations"] == TEXTS


def test_kubectl_quotes_exactly_the_ambiguous_strings():
    (pod,) = yaml.compose_all(KUBECTL_YAML, Loader=yaml.CSafeLoader)
    [metadata] = [value for name, value in pod.value if name.value == "metadata"]
    [annotations] = [value for name, value in metadata.value if name.value == "annotations"]
    mismatches = []
    for name, value in annotations.value:
        text = TEXTS[name.value]
        # kubectl also quotes unprintable text, and numbers with colons for the sake of other parsers.
        # kubestow reads a lone y or n as a string, whether quoted or not.
        if not text.isprintable() or ":" in text or text in [*"yYnN"]:
            continue
        is_quoted = value.style == '"'
        needs_quotes = not is_string(text)
        if is_quoted != needs_quotes:
            mismatches.append(text)
    assert mismatches == []


def is_string(text):
    """Whether an unquoted scalar is a string in a library that supports timestamps."""
    try:
        return plain(text) == text and re.fullmatch(r"[0-9]{4}(-[0-9]{1,2}){2}", text) is None
    except ValueError:
        return False


MAX_UINT64 = 2**64 - 1
# (description, the scalar as written, its value)
VALUES = [
    ("a timestamp is a string", "2026-03-01T08:00:00Z", "2026-03-01T08:00:00Z"),
    ("a date is a string", "2026-03-01", "2026-03-01"),
    ("a time of day is a string", "12:30:45", "12:30:45"),
    ("an address with a port is a string", "10.0.0.1:80", "10.0.0.1:80"),
    ("a version is a string", "1.2.3", "1.2.3"),
    ("an integer", "12", 12),
    ("a signed number", "-3", -3),
    ("a number with a plus", "+3", 3),
    ("a number with underscores", "1_000", 1000),
    ("trailing underscores", "1__", 1),
    ("a leading underscore gives a string", "_1", "_1"),
    ("underscores alone are a string", "-_", "-_"),
    ("octal with prefix 0", "0644", 420),
    ("octal with prefix 0o", "0o644", 420),
    ("octal with prefix 0O", "0O17", 15),
    ("an octal number that has an eight is decimal", "089", 89),
    ("a hexadecimal number", "0x1F", 31),
    ("a hexadecimal number in capitals with a sign", "-0XfF", -255),
    ("a binary number", "-0b101", -5),
    ("a binary number with its sign inside", "0b-101", -5),
    ("a prefix alone is a string", "0x", "0x"),
    ("a prefix and underscores are a string", "0x_", "0x_"),
    ("largest uint64", str(MAX_UINT64), MAX_UINT64),
    ("largest uint64 in hexadecimal with a plus is a string", "+0xffffffffffffffff", "+0xffffffffffffffff"),
    ("2**64 in hexadecimal is a string", "0x10000000000000000", "0x10000000000000000"),
    ("2**64 with prefix 0o is a string", f"0o2{'0' * 21}", f"0o2{'0' * 21}"),
    ("2**64 with prefix 0 is a decimal float", f"02{'0' * 21}", 2e21),
    ("2**64 in decimal is a float", str(MAX_UINT64 + 1), float(MAX_UINT64 + 1)),
    ("a float with an integer value", "1.0", 1),
    ("a point at the end", "1.", 1),
    ("an exponent without a point is a number", "1e3", 1000),
    ("an exponent that overflows a double is a string", "123e4567", "123e4567"),
    ("digits that overflow a double are a string", "9" * 400, "9" * 400),
    ("thousands of digits are a string", "9" * 9000, "9" * 9000),
    ("an exponent that underflows gives zero", "1e-999", 0),
    ("an exponent without digits is a string", "1e", "1e"),
    ("an exponent with a point is a string", "1e2.5", "1e2.5"),
    ("underscores between the digits after a point", ".2_5e0_1", 2.5),
    ("underscores after a leading point give a string", "._5", "._5"),
    ("leading point and trailing underscores", ".5_", ".5_"),
    ("underscores after a digit and a point", "0._5", 0.5),
    ("yes is true", "yes", True),
    ("y alone is a string, which kubectl itself would quote", "y", "y"),
    ("off is false", "Off", False),
    ("N alone is a string", "N", "N"),
    ("Boolean in mixed case is a string", "yEs", "yEs"),
    ("an empty value is null", "", None),
    ("a tilde is null", "~", None),
    ("null in mixed case is a string", "nULL", "nULL"),
    ("non-YAML spelling of infinity is a string", "inf", "inf"),
    ("an equals sign is a string", "=", "="),
    ("non-ASCII digits are a string", "٣", "٣"),
]


@pytest.mark.parametrize("text, value", [row[1:] for row in VALUES], ids=[row[0] for row in VALUES])
def test_plain_scalars_match_kubectl(text, value):
    parsed = plain(text)
    assert parsed == value
    if isinstance(value, float):
        assert isinstance(parsed, float)  # a subclass, which keeps its spelling
    else:
        assert type(parsed) is type(value)  # True equals 1, but must not pass for it


@pytest.mark.parametrize("text", [".inf", "-.Inf", "+.INF", ".nan"])
def test_infinity_and_nan_raise(text):
    with pytest.raises(ValueError, match="not a JSON number"):
        plain(text)


@given(st.text("0123456789_.+-eExXoObB", max_size=12))
def test_number_like_scalar_is_finite_number_or_string(text):
    value = plain(text)
    if isinstance(value, str):
        assert value == text
    elif text:
        assert math.isfinite(value)
        # Python gives the same value, except that Go reads a leading 0 as another base: 017, 0x1f, 0b1.
        spelled = text.replace("_", "")
        if not spelled.lstrip("+-").startswith("0"):
            assert float(spelled) == float(value)


# (description, tag, the scalar as written, its value)
TAGGED = [
    ("text", "str", "12", "12"),
    ("a number in quotation marks", "int", "12", 12),
    ("an integer as a float", "float", "12", 12),
    ("a Boolean", "bool", "on", True),
    ("nothing", "null", "", None),
    ("a time", "timestamp", "2026-03-01", "2026-03-01"),
    ("bytes", "binary", "w6k=", "é"),
    ("an unknown tag", "colour", "12", "12"),
]


@pytest.mark.parametrize("tag, text, value", [row[1:] for row in TAGGED], ids=[row[0] for row in TAGGED])
def test_tag_sets_scalar_type(tag, text, value):
    assert tagged(f"tag:yaml.org,2002:{tag}", text) == value


@pytest.mark.parametrize(
    "tag, text", [("int", "x"), ("int", "yes"), ("int", "1.5"), ("float", "x"), ("bool", "1"), ("null", "x")]
)
def test_mismatched_tag_raises(tag, text):
    with pytest.raises(ValueError, match=f"which !!{tag} requires"):
        tagged(f"tag:yaml.org,2002:{tag}", text)


@pytest.mark.parametrize("text", ["?", "gIGC", "w6k"])
def test_invalid_binary_scalar_raises(text):
    with pytest.raises(ValueError, match="base64"):
        tagged("tag:yaml.org,2002:binary", text)


# (description, the key as written, the string that it becomes)
KEYS = [
    ("a string is unchanged", "app", "app"),
    ("an integer in decimal", "0x10", "16"),
    ("a Boolean in JSON's spelling", "on", "true"),
    ("false in JSON's spelling", "No", "false"),
    ("a float in its shortest form", "1.20", "1.2"),
    ("a float with an integer value", "1.0", "1"),
    ("a float in single precision", "0.30000000000000004", "0.3"),
    ("a small float", "0.00001", "1e-05"),
    ("a large float", "1e6", "1e+06"),
    ("a float with 7 digits", "123456.7", "123456.7"),
    ("a float with 8 digits gets an exponent", "1234567.5", "1.2345675e+06"),
    ("a negative float", "-0.5", "-0.5"),
    ("a float that overflows single precision", "1e39", ".inf"),
    ("infinity", "-.inf", "-.inf"),
    ("NaN", ".nan", ".nan"),
    ("a timestamp is a string", "2026-03-01", "2026-03-01"),
]


@pytest.mark.parametrize("text, name", [row[1:] for row in KEYS], ids=[row[0] for row in KEYS])
def test_keys_are_converted_to_strings_as_by_kubectl(text, name):
    assert key(text) == name


@pytest.mark.parametrize("text", ["~", "", str(2**63)])
def test_null_or_oversized_key_raises(text):
    with pytest.raises(ValueError, match="must be a string"):
        key(text)
