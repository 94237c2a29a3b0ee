"""The commands in the manual. Run as a module (`make examples`), it updates the output shown for them."""

import re
import shlex

from click.testing import CliRunner

from kubestow.cli import main
from support.paths import ROOT

PAGES = sorted([*ROOT.glob("*.md"), *(ROOT / "docs").rglob("*.md")])
CONSOLE = re.compile(r"```console\n\$ (kubestow .*?)\n(.*?)```", re.DOTALL)


def commands(page):
    """Return the commands in a page's shell blocks, indented blocks and table cells."""
    text = page.read_text(encoding="utf-8")
    text = re.sub(r"(?s)```sh\n(.*?)```", lambda block: re.sub(r"(?m)^", "    ", block[1]), text)
    return [a or b for a, b in re.findall(r"(?m)^    (kubestow .*)|\| `(kubestow [^`]*)` \|", text)]


def run(command):
    return CliRunner().invoke(main, shlex.split(command)[1:], env={"COLUMNS": "120"})


def masked(text):
    """Hide times, and the choice among equally good nodes."""
    return re.sub(r"\d+\.\d s\b|(?:(?<=goes to )|(?<=runs on node ))n-\d\b", "*", text)


def excerpt(output, shown):
    """If the output shown ends in "...", cut the current output after as many sections."""
    *sections, last = shown.split("\n\n")
    return "\n\n".join([*output.split("\n\n")[: len(sections)], last]) if last == "...\n" else output


def updated(block):
    """Return a console block, with its command's current output if the one shown is outdated."""
    output = excerpt(run(block[1]).stdout, block[2])
    return block[0] if masked(output) == masked(block[2]) else f"```console\n$ {block[1]}\n{output}```"


if __name__ == "__main__":
    for path in (*PAGES, ROOT / "tests/data/why-examples.md"):
        path.write_text(CONSOLE.sub(updated, path.read_text(encoding="utf-8")), encoding="utf-8")
