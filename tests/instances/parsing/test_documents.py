"""Reading YAML and JSON documents: scalars, encodings and error messages."""

import gzip
import json

import pytest
from hypothesis import given, settings
from hypothesis import strategies as st

from kubestow.instances.parsing import documents as documents_module
from kubestow.instances.parsing.documents import read_documents
from kubestow.instances.parsing.json_text import read_json
from kubestow.models.errors import InputError
from kubestow.models.kubernetes.quantity import SpelledFloat, parse_quantity


def pairs(values):
    """Draw maps as tuples of pairs, so that keys can repeat."""
    return st.lists(st.tuples(st.sampled_from(["a", "b", '"', "\\", "a:", "{"]), values), max_size=4).map(
        tuple
    )


def to_json(value):
    if isinstance(value, tuple):
        return "{" + ", ".join(f"{json.dumps(k)} : {to_json(v)}" for k, v in value) + "}"
    if isinstance(value, list):
        return "[" + ",".join(map(to_json, value)) + "]"
    return json.dumps(value)


def reject_duplicates(items):
    if len(dict(items)) < len(items):
        raise KeyError
    return dict(items)


def documents(text, file="f.yaml"):
    return list(read_documents(file, text if isinstance(text, bytes) else text.encode()))


def test_quoted_block_and_tagged_scalars_are_strings():
    text = "a: '12'\nb: \"yes\"\nc: !!str 12\nd: ! 12\ne: |-\n  12\nf: 12\n"
    assert documents(text) == [{**dict.fromkeys("abcde", "12"), "b": "yes", "f": 12}]


def test_numeric_and_boolean_keys_become_strings():
    assert documents("1.20: a\n0x10: b\non: c\n'yes': d\n") == [
        {"1.2": "a", "16": "b", "true": "c", "yes": "d"}
    ]


@pytest.mark.parametrize("text", ["0.1", "1e-1", ".5", "1.10", "123456789012345678.25", "1e18"])
def test_a_float_keeps_its_spelling(text):
    value = documents(f"a: {text}")[0]["a"]
    assert type(value) is SpelledFloat
    assert parse_quantity(value) == parse_quantity(text)
    assert repr(value) == text


def test_anchors_and_merge_keys_are_followed():
    text = "base: &b {v: 1, w: 2}\nown: {<<: *b, w: 3}\nmany: {<<: [*b, {v: 9, x: 4}]}\nsame: *b\n"
    (document,) = documents(text)
    assert document["own"] == {"v": 1, "w": 3}
    assert document["many"] == {"v": 1, "w": 2, "x": 4}
    assert document["same"] is document["base"]


def test_documents_keep_order_and_empty_ones_are_none():
    assert documents("# a\n---\n---\na: 1\n---\n# b\n---\nnull\n---\nb: 2\n...\n") == [
        None,
        {"a": 1},
        None,
        None,
        {"b": 2},
    ]


@pytest.mark.parametrize("text", ["", "# only words\n", "\n\n"])
def test_a_file_without_content_has_no_document(text):
    assert documents(text) == []


ENCODINGS = [
    ("UTF-8 with BOM", b"\xef\xbb\xbf" + "a: é".encode()),
    ("UTF-16 little-endian", b"\xff\xfe" + "a: é".encode("utf-16-le")),
    ("UTF-16 big-endian", b"\xfe\xff" + "a: é".encode("utf-16-be")),
    ("UTF-8 without BOM", "a: é".encode()),
]


@pytest.mark.parametrize("content", [row[1] for row in ENCODINGS], ids=[row[0] for row in ENCODINGS])
def test_byte_order_marks_are_understood(content):
    assert documents(content) == [{"a": "é"}]


@pytest.mark.parametrize("encoding", ["utf-8-sig", "utf-16", "utf-32"])
@pytest.mark.parametrize(
    "files",
    [
        pytest.param(['{"a": "}\ufeff{"}\r\n', '{\n "b": 2\n}\n'], id="JSON"),
        pytest.param(['{"a": "}\ufeff{"}', '{"b": 2}'], id="JSON without a final line break"),
        pytest.param(['{"a": "}\ufeff{"}', "", '{"b": 2}', ""], id="empty files"),
        pytest.param(['a: "}\\uFEFF{"\n', "---\nb: 2\n"], id="YAML"),
    ],
)
def test_concatenated_files_may_each_have_a_byte_order_mark(files, encoding):
    assert documents(b"".join(text.encode(encoding) for text in files)) == [{"a": "}\ufeff{"}, {"b": 2}]


def test_windows_line_ends_are_understood():
    assert documents(b"a: 1\r\nb:\r\n- x\r\n---\r\nc: |\r\n  two\r\n  lines\r\n") == [
        {"a": 1, "b": ["x"]},
        {"c": "two\nlines\n"},
    ]


CONCATENATED = [
    ("pretty-printed documents", '{\n "a": 1\n}\n{\n "b": [2]\n}\n', [{"a": 1}, {"b": [2]}]),
    ("one document per line", '{"a": 1}\n{"b": "}{"}\n\n{"c": 0.5}', [{"a": 1}, {"b": "}{"}, {"c": 0.5}]),
    ("no separator", '{"a": 1}{"b": 1e3}[3]', [{"a": 1}, {"b": 1e3}, [3]]),
    ("multibyte characters", '{"é": "é"} {"b": 1}\r\n', [{"é": "é"}, {"b": 1}]),
]


@pytest.mark.parametrize(
    "text, expected", [row[1:] for row in CONCATENATED], ids=[row[0] for row in CONCATENATED]
)
@pytest.mark.parametrize("file", ["f.json", "-", "f.yaml"])
def test_json_documents_may_follow_each_other(text, expected, file):
    assert documents(text, file=file) == expected


@pytest.mark.parametrize("file", ["a.json", "a.json.gz", "a.yaml"])
def test_json_documents_may_use_yaml_separators(file):
    assert list(read_documents(file, b'{"a": 1}\n---\n{"b": 2}\n')) == [{"a": 1}, {"b": 2}]


def test_json_is_detected_by_first_character():
    assert documents(' \n{"a": [1, 0.5, null]}', file="-") == [{"a": [1, 0.5, None]}]


DIGITS = "9" * 5000
DEEP = "[" * 2000 + "]" * 2000
BROKEN = [
    ("not a number", '{"a": NaN}', "line 1, column 7: is not JSON: NaN is not a JSON number"),
    (
        "an infinite number",
        '{"a":\n -Infinity}',
        "line 2, column 3: is not JSON: -Infinity is not a JSON number",
    ),
    ("an exponent out of range", '{"a": 1e400}', "line 1, column 7: is not JSON: the number 1e400 is out"),
    (
        "thousands of digits",
        f'{{"a": {DIGITS}}}',
        "column 7: is not JSON: the number 9999.*… has 5000",
    ),
    ("nested too deeply", DEEP, "is not JSON: it is nested too deeply"),
    ("truncated second document", '{"a": 1}\n{"a"', "line 2, column 5: is not JSON: it ends too early"),
    ("text after the document", '{"a": 1} é\n', "line 1, column 10: is not JSON: "),
    (
        "duplicate key in a later document",
        '{"é": 1}\n{"b": 2,\n"b": 3}',
        "line 3, column 1: key 'b' appears twice",
    ),
    ("lone surrogate in a later document", '{}\n{"a": "\\ud800"}', "line 2, column 8: is not JSON: "),
    ("truncated document", '{"a": [1,\n2', "line 2, column 2: is not JSON: it ends too early"),
    ("unterminated string", '{"a": "x', "line 1, column 9: is not JSON: it ends too early"),
    ("trailing comma", '{"a": [1,]}', "line 1, column 9: is not JSON: "),
    ("lone surrogate", '{"a": "\\ud800"}', "line 1, column 8: is not JSON: "),
    (
        "duplicate key",
        '{"a": 1, "b": {"a": 2},\n "a": 3}',
        "line 2, column 2: key 'a' appears twice in its map",
    ),
    ("nested duplicate key", '[{"a": {"k": 1, "k": 1}}]', "line 1, column 17: key 'k' appears twice in its"),
    ("duplicate key in two spellings", '{"k": 1, "\\u006b" : 1}', "line 1, column 10: key 'k' appears twice"),
]


@pytest.mark.parametrize("text, message", [row[1:] for row in BROKEN], ids=[row[0] for row in BROKEN])
def test_json_error_gives_position_and_reason(text, message):
    with pytest.raises(InputError, match=f"f.json: .*{message}") as caught:
        documents(text, file="f.json")
    assert len(str(caught.value)) < 200


@pytest.mark.parametrize(
    "text, format_name", [('{"a": [1', "JSON"), (DEEP, "JSON"), ("{a: [1, b: }", "YAML")]
)
def test_syntax_error_names_likely_format(text, format_name):
    with pytest.raises(InputError, match=f"-: line 1.*: is not {format_name}: "):
        documents(text, file="-")


@pytest.mark.parametrize(
    "text",
    [
        '{"a": "\\"b\\": 1, \\"b\\": 2"}',
        '{"a\\\\" : 1, "b" :2}',
        '{"a": "{", "b": {"a": "}"}, "c": [{"a": 1}, {"a": 2}]}',
        "[" * 900 + "]" * 900,
    ],
    ids=[
        "string that contains JSON",
        "a key that ends in a backslash",
        "braces in strings",
        "deep, but not too deep",
    ],
)
def test_text_resembling_duplicate_keys_is_accepted(text):
    assert documents(text, file="f.json") == [json.loads(text)]


@pytest.mark.slow
@settings(max_examples=200)
@given(st.recursive(st.text(max_size=4) | st.integers(-9, 9), lambda inner: st.lists(inner) | pairs(inner)))
def test_duplicate_json_key_raises(value):
    text = to_json(value)
    try:
        json.loads(text, object_pairs_hook=reject_duplicates)
    except KeyError:
        with pytest.raises(InputError, match="appears twice in its map"):
            read_json("f", text.encode())
    else:
        assert read_json("f", text.encode()) == json.loads(text)


def test_a_yaml_file_may_begin_like_json():
    assert documents("{a: 1, b: [x]}\n---\n{c: 2}\n") == [{"a": 1, "b": ["x"]}, {"c": 2}]


@pytest.mark.parametrize(
    "text",
    [
        "a: .inf",
        "~: a",
        "a: [",
        "a: b: c",
        "a: *missing",
        "a: !!int x",
        "? [1]\n: a",
        "a: {<<: 3}",
        "\x00",
        "a: !!float x",
    ],
    ids=lambda text: repr(text[:12]),
)
def test_invalid_yaml_is_one_line_error_with_file_name(text):
    with pytest.raises(InputError) as caught:
        documents(text)
    message = str(caught.value)
    assert message.startswith("f.yaml: ")
    assert "is not YAML" in message
    assert "\n" not in message


def test_deeply_nested_yaml_raises_input_error():
    with pytest.raises(InputError, match="nested too deeply"):
        documents("a: " + "[" * 900 + "]" * 900)


def test_gzip_data_is_not_unpacked_by_read_documents():
    with pytest.raises(InputError, match="is not valid UTF-8"):
        documents(gzip.compress(b"a: 1"))


@pytest.mark.parametrize("chunk_size", [1, 2, 3, 5, 1 << 20])
def test_utf8_is_validated_with_any_chunk_size(chunk_size, monkeypatch):
    monkeypatch.setattr(documents_module, "_CHUNK", chunk_size)
    text = "zoë – 日本 🚀"
    assert documents(json.dumps({"a": text}, ensure_ascii=False)) == [{"a": text}]


@pytest.mark.parametrize("chunk_size", [1, 2, 3, 5, 1 << 20])
@pytest.mark.parametrize(
    "end",
    [b"\xff", b"\xc3", b"\xf0\x9f\x9a"],
    ids=["invalid byte", "one of two bytes", "three of four bytes"],
)
def test_invalid_utf8_error_gives_byte_offset(end, chunk_size, monkeypatch):
    monkeypatch.setattr(documents_module, "_CHUNK", chunk_size)
    with pytest.raises(
        InputError, match=r"^f\.yaml: is not valid UTF-8: byte 10 cannot be decoded; save it as UTF-8$"
    ):
        documents("a: zoë 🚀".encode()[:-4] + b"##" + end)
