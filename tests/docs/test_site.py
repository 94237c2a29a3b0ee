"""The documentation site builds without warnings, matches the code, and loads nothing external."""

import json
import os
import re
import subprocess
import sys
from pathlib import Path
from urllib.parse import unquote, urldefrag, urljoin, urlsplit

import pytest

import kubestow
from kubestow.cli import main
from kubestow.models.results.schemas import DOCUMENTS, schema

ROOT = Path(kubestow.__path__[0])

pytestmark = pytest.mark.slow


@pytest.fixture(scope="module")
def site(tmp_path_factory):
    folder = tmp_path_factory.mktemp("site")
    result = subprocess.run(
        [sys.executable, "-m", "mkdocs", "build", "--strict", "--quiet", "--site-dir", str(folder)],
        cwd=ROOT,
        env={**os.environ, "NO_MKDOCS_2_WARNING": "1"},
        capture_output=True,
        text=True,
        check=False,
    )
    assert (result.returncode, result.stderr) == (0, "")
    return folder


def test_site_documents_every_command(site):
    page = (site / "reference/commands.html").read_text(encoding="utf-8")
    assert set(re.findall(r'<h2 id="([\w-]+)">', page)) == set(main.commands)


@pytest.mark.parametrize("name", DOCUMENTS)
def test_site_has_every_schema(site, name):
    assert json.loads((site / f"reference/schemas/{name}.json").read_bytes()) == schema(name)


def test_site_has_every_docs_page(site):
    pages = {path.relative_to(ROOT / "docs").with_suffix(".html") for path in (ROOT / "docs").rglob("*.md")}
    assert {page for page in pages if not (site / page).exists()} == set()


def linked(site, page):
    """Return the site's files that a page links to, each with its anchor or the empty string."""
    text = (site / page).read_text(encoding="utf-8")
    links = (urldefrag(link) for link in re.findall(r'<a [^>]*href="([^"]*)"', text))
    inside = (link for link in links if not urlsplit(link.url).scheme and link.url)
    return {(urljoin(f"/{page}", unquote(link.url)).removeprefix("/"), link.fragment) for link in inside}


def test_links_resolve_and_every_page_is_reachable(site):
    to_visit, visited, broken_links = ["index.html"], set(), []
    while to_visit:
        page = to_visit.pop()
        if page in visited:
            continue
        visited.add(page)
        for target, anchor in linked(site, page):
            file = site / target
            if not file.is_file() or (anchor and f'id="{anchor}"' not in file.read_text(encoding="utf-8")):
                broken_links.append(f"{page}: {target}#{anchor}")
            elif file.suffix == ".html":
                to_visit.append(target)
    assert broken_links == []
    assert {path.relative_to(site).as_posix() for path in site.rglob("*.html")} - visited == {"404.html"}


def test_formulas_are_drawn(site):
    assert "<math" in (site / "constraints.html").read_text(encoding="utf-8")


def test_pages_load_no_external_resources(site):
    external = r'"(?:https?:)?//'
    loading = (
        rf"<(?:script|img|iframe)[^>]*src={external}|<link[^>]*rel=.(?:stylesheet|icon)[^>]*href={external}"
    )
    for page in site.rglob("*.html"):
        assert not re.findall(loading, page.read_text(encoding="utf-8")), page
