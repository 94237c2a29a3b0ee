"""The README and the manual show what the commands print."""

import re

import pytest
from support.docs.import_graph import file_of, modules
from support.docs.manual import CONSOLE, PAGES, commands, excerpt, masked, run
from support.paths import ROOT

from kubestow.cli import main

README = (ROOT / "README.md").read_text(encoding="utf-8")
BLOCKS = [block for page in PAGES for block in CONSOLE.findall(page.read_text(encoding="utf-8"))]


@pytest.mark.parametrize("command, output", BLOCKS, ids=[block[0] for block in BLOCKS])
def test_documented_output_is_current(command, output):
    result = run(command)
    assert result.exit_code == ("impossible, proven" in output), result.output
    assert masked(excerpt(result.stdout, output)) == masked(output), "stale output: make examples"


def test_every_command_has_example():
    lines = [command for command, _ in BLOCKS] + [line for page in PAGES for line in commands(page)]
    assert {line.split()[1] for line in lines} >= set(main.commands) - {"version"}


def test_troubleshooting_quotes_messages_that_exist():
    page = (ROOT / "docs/limitations.md").read_text(encoding="utf-8").partition("## Troubleshooting")[2]
    quoted = re.findall(r"`([^`]+)`", " ".join(re.findall(r"(?m)^\| (`[^|]+)", page)))
    source = "".join(file_of(name).read_text(encoding="utf-8") for name in modules())
    assert len(quoted) >= 10
    assert [message for message in quoted if message not in source] == []


def test_readme_is_short():
    assert sum(word != "|" for word in README.split()) <= 1000


def test_links_to_files_exist():
    links = [link for link in re.findall(r"\]\(([^)#]+)\)", README) if "://" not in link]
    assert links
    assert all((ROOT / link).exists() for link in links)
