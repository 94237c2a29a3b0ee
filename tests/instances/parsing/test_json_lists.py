"""Reading a long JSON list in slices gives the same items and errors as reading it whole."""

import json

import pytest
from hypothesis import example, given, settings
from hypothesis import strategies as st

from kubestow.instances.manifests import parse_snapshot
from kubestow.instances.parsing import json_lists, json_text, objects
from kubestow.instances.parsing.json_lists import LazyItems, read_long_list
from kubestow.models.errors import InputError

PODS = [
    {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": f"p{k}", "uid": f"u{k}", "labels": {"a": "},{ ]", "b": 'é\\": '}},
        "spec": {"containers": [{"name": "c", "env": [{"name": "x", "value": '"k": 1'}]}, {"name": "d"}]},
    }
    for k in range(40)
]
DUMP = {"apiVersion": "v1", "items": PODS, "kind": "List", "metadata": {"resourceVersion": ""}}
SERVED = {"kind": "PodList", "apiVersion": "v1", "metadata": {"resourceVersion": "7"}, "items": PODS}


@pytest.fixture(autouse=True)
def _short_slices(monkeypatch):
    monkeypatch.setattr(json_lists, "_SLICE", 300)
    monkeypatch.setattr(json_text, "MIN_SLICED_BYTES", 0)


def read_in_slices(text):
    content = text.encode()
    document = read_long_list(content, 0, len(content))
    if document is None:
        return None
    items = list(document["items"])
    assert len(document["items"]) == len(items)
    return {**document, "items": items}


def test_listener_receives_object_count(monkeypatch):
    monkeypatch.setattr(objects, "PROGRESS_INTERVAL", 16)
    steps = []
    content = json.dumps(DUMP).encode()
    parse_snapshot([("f.json", content)], name="f.json", listener=lambda *step: steps.append(step))
    assert [step for step in steps if step[0] == "validating: objects"][:2] == [
        ("validating: objects", 16, 40),
        ("validating: objects", 32, 40),
    ]


@pytest.mark.parametrize("dump", [DUMP, SERVED], ids=["as kubectl prints it", "as the API serves it"])
@pytest.mark.parametrize(
    "layout, is_sliced",
    [
        pytest.param({"indent": 4}, True, id="four-space indentation"),
        pytest.param({"indent": "\t"}, True, id="tabs"),
        pytest.param({}, True, id="default of json.dumps"),
        pytest.param({"separators": (",", ":")}, True, id="no whitespace"),
        pytest.param({"sort_keys": True, "indent": 1}, True, id="keys in order"),
        pytest.param({"separators": (" , ", " : "), "ensure_ascii": False}, False, id="blanks everywhere"),
    ],
)
def test_sliced_list_equals_original_in_any_layout(dump, layout, is_sliced):
    content = json.dumps(dump, **layout).encode()
    document = read_long_list(content, 0, len(content))
    assert {**document, "items": list(document["items"])} == dump
    assert (document["items"].slices > 3) == is_sliced


@pytest.mark.parametrize(
    "text",
    [
        pytest.param('{"metadata": {"items": [{"a": 1}]}, "items": []}', id="nested items key"),
        pytest.param(
            '{"kind": "List", "items": [{"a": 1}, {"a": 2}], "kind": "List"}', id="duplicate top-level key"
        ),
        pytest.param('{"items": [{"a": 1}], "items": [{"a": 2}]}', id="items appears twice"),
        pytest.param('{"items": [{"a": 1, "b": {"c": 1, "c": 2}}]}', id="a key of an item appears twice"),
        pytest.param('{"items": [{"a": 1, "\\u0061": 2}]}', id="duplicate key with different escaping"),
        pytest.param('{"items": [{"a": 1, "a" : "\\u003a"}]}', id="escaped colon hides a duplicate key"),
        pytest.param('{"items": [{"a": 1} {"a": 2}]}', id="a comma is missing"),
        pytest.param('{"items": [{"a": 1}, ]}', id="a comma too many"),
        pytest.param('{"items": [{"a": 1}]', id="truncated input"),
        pytest.param('{"items": [{"a": 1}]} {}', id="something follows"),
        pytest.param('{"items": [{"a": NaN}]}', id="invalid bare word"),
        pytest.param('{"items": {"a": [1]}}', id="items are not a list"),
        pytest.param('[{"a": 1}]', id="a bare list"),
    ],
)
def test_unsupported_text_falls_back_to_document_reader(text):
    assert read_in_slices(text) is None


@pytest.mark.slow
@settings(max_examples=150, deadline=None)
@given(
    items=st.lists(
        st.dictionaries(
            st.sampled_from(["kind", "a", "items"]),
            st.recursive(
                st.sampled_from(["", "},{", "}, {", '"a":', "]", "\\", 1, None]),
                lambda inner: (
                    st.lists(inner, max_size=3)
                    | st.dictionaries(st.sampled_from(["kind", "a", '":{']), inner, max_size=3)
                ),
                max_leaves=6,
            ),
            min_size=1,
        ),
        min_size=1,
        max_size=12,
    ),
    indent=st.sampled_from([None, 0, 2]),
    step=st.integers(1, 60),
)
@example(items=[{"kind": [{"kind": 1}, {"kind": 2}]}, {"kind": 3}], indent=None, step=1)
def test_sliced_random_list_equals_original(items, indent, step):
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(json_lists, "_SLICE", step)
        assert read_in_slices(json.dumps({"kind": "List", "items": items}, indent=indent)) == {
            "kind": "List",
            "items": items,
        }


def pods(*contents, file="f.json"):
    return parse_snapshot([(file, content.encode()) for content in contents], name="n").pods


def test_several_dumps_in_one_file_are_read_in_slices(monkeypatch):
    first = json.dumps({**DUMP, "items": PODS[:20]}, indent=4)
    second = json.dumps({**DUMP, "items": PODS[20:]}, indent=4)
    expected = pods(json.dumps(DUMP))
    lists = []

    def recording_read(*arguments):
        lists.append(read_long_list(*arguments))
        return lists[-1]

    monkeypatch.setattr(json_text, "read_long_list", recording_read)
    assert pods(f"{first}\n{second}\n") == expected
    assert [type(each["items"]) for each in lists] == [LazyItems, LazyItems]


@pytest.mark.parametrize(
    "text, message",
    [
        pytest.param(
            json.dumps(DUMP, indent=4).replace('"u7"', '"u7",, '),
            "line 205, column 29: is not JSON",
            id="a syntax error gives its line",
        ),
        pytest.param(
            json.dumps(DUMP, indent=4).replace('"uid": "u7"', '"uid": "u7", "uid": "u8"'),
            "key 'uid' appears twice in its map",
            id="a duplicate key",
        ),
        pytest.param(
            json.dumps(DUMP, indent=4).replace('"name": "p9"', '"name": 9'),
            "f.json: Pod default/9: metadata.name: must be a string (in quotes), not 9",
            id="an invalid object is named",
        ),
        pytest.param(
            json.dumps({**DUMP, "items": [*PODS, 3]}),
            "f.json: document 1 items[40]: is not a Kubernetes object",
            id="a non-object gives its index",
        ),
        pytest.param(
            json.dumps({**DUMP, "items": [*PODS, {**PODS[0], "spec": PODS[0]["spec"] | {"nodeName": "n"}}]}),
            "conflicting definitions at document 1 items[40] and in f.json document 1 items[0]; remove one",
            id="conflicting objects give both indexes",
        ),
    ],
)
def test_error_in_long_list_gives_location(text, message):
    with pytest.raises(InputError) as error:
        pods(text)
    assert message in str(error.value)
