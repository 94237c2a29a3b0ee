"""Every Python name that the manual shows exists."""

import re
from pkgutil import resolve_name

import pytest
from support.paths import ROOT

PAGES = [
    ROOT / "README.md",
    *sorted((ROOT / "docs").rglob("*.md")),
    *sorted((ROOT / "docs").rglob("*.ipynb")),
]


def shown_names(text):
    """Yield the names of `ks.NAME`, of imports, and of modules in prose."""
    yield from (f"kubestow:{path}" for path in re.findall(r"\bks\.(\w+)", text))
    for module, names in re.findall(r"from (kubestow[\w.]*) import ([\w, ]+)", text):
        yield from (f"{module}:{name.strip()}" for name in names.split(","))
    yield from re.findall(r"`(kubestow(?:\.\w+){2,})`", text)


NAMES = sorted({name for page in PAGES for name in shown_names(page.read_text(encoding="utf-8"))})


def test_names_are_found_in_prose_and_in_code():
    assert {"kubestow:solve", "kubestow.encoders.family:Family", "kubestow.models.eviction_limits"} <= set(
        NAMES
    )


@pytest.mark.parametrize("name", NAMES)
def test_shown_name_exists(name):
    assert resolve_name(name) is not None
