"""The messages and exit codes of errors."""

import pickle

import pytest

from kubestow.models.errors import BoundContradiction, InputError, InternalError, KubestowError


def test_input_error_joins_known_parts_in_one_line():
    assert (
        str(InputError("f.yaml", "Pod a/b", "spec.x", "must be\n y")) == "f.yaml: Pod a/b: spec.x: must be y"
    )
    assert str(InputError("f.yaml", "", "", "is empty")) == "f.yaml: is empty"


def test_user_errors_exit_with_2_and_bugs_with_70():
    assert issubclass(InputError, KubestowError)
    assert (KubestowError.exit_code, InternalError.exit_code) == (2, 70)
    assert not issubclass(InternalError, KubestowError)


def test_internal_error_carries_dump():
    error = BoundContradiction("tier 1", {"bound": 3})
    assert isinstance(error, InternalError)
    assert (str(error), error.dump) == ("tier 1", {"bound": 3})
    assert InternalError("oops").dump == {}


def test_long_message_is_truncated():
    line = str(InputError("f", "Pod default/p", "spec.nodeName", f"must be a name, not {'xy ' * 5000!r}"))
    assert 2000 < len(line) < 2100
    assert line.startswith("f: Pod default/p: spec.nodeName: must be a name, not 'xy xy")


@pytest.mark.parametrize("length, shown", [(63 + 1 + 253, 63 + 1 + 253), (5000, 81)])
def test_overlong_word_is_shortened(length, shown):
    name = "n" * length
    line = str(InputError("f", f"Pod {name}", "metadata.name", f"must be shorter, not {name}"))
    last_word = line.rpartition(" ")[2]
    assert len(last_word) == shown
    assert len(line) < 2 * shown + 60
    assert ("…" in last_word) == (length > shown)


@pytest.mark.parametrize(
    "error", [InputError("f", "Pod a/b", "spec", "bad"), KubestowError("bad"), InternalError("bug", {"a": 1})]
)
def test_errors_can_be_sent_between_processes(error):
    copy = pickle.loads(pickle.dumps(error))
    assert (type(copy), str(copy), vars(copy)) == (type(error), str(error), vars(error))
