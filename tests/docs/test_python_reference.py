"""The generated Python reference is current and complete."""

import inspect
import re

import pytest
from support.docs.python_reference import PAGE, markdown, page, signature

import kubestow

TEXT = PAGE.read_text(encoding="utf-8")


def test_page_is_current():
    assert page() == TEXT, "stale Python reference: make examples"


@pytest.mark.parametrize("name", kubestow.__all__)
def test_public_name_is_listed_with_its_members(name):
    [section] = re.findall(rf"(?s)### ks\.{name}\n(.*?)\n##", TEXT)
    item = getattr(kubestow, name)
    if inspect.isclass(item):
        members = [member for member in vars(item) if not member.startswith("_")]
        assert [m for m in members if m not in section and f"Result.{m}" not in TEXT] == []
    else:
        assert f"ks.{name}(" in section


def test_signature_shows_every_kind_of_parameter_and_resolves_defaults():
    limit = 3

    def example(a: int, /, b: int = limit, *, c: str, d: tuple = (), **more: str) -> bool: ...

    expected = "f(a: int, /, b: int = 3, *, c: str, d: tuple = (), **more: str) -> bool"
    assert signature(example, "f") == expected


def test_docstring_sections_become_lists():
    docstring = "Do it.\n\nParameters\n----------\na : int\nb : str\n    Two\n    lines."
    assert markdown(docstring) == "Do it.\n\n**Parameters**\n\n- `b`: Two lines."
