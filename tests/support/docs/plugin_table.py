"""The table of plugins in docs/reference/plugins.md, generated from the registries.

The column "rejects with" is written by hand, and is copied from the existing page. To update the table:

    PYTHONPATH=tests python -m support.docs.plugin_table --write
"""

import re
import sys
from pathlib import Path

from kubestow.framework.cycle import cycle, preemption
from kubestow.framework.definitions import names
from kubestow.framework.definitions.default_plugins import PLUGINS
from kubestow.framework.index import queue_order
from kubestow.framework.plugins import FACTORIES, scheduling_gates
from support.docs.marked_page import replace_between_marks, run_generator
from support.paths import ROOT

PAGE = ROOT / "docs/reference/plugins.md"
MARK = "plugins"
NONE = "–"
HEAD = "| plugin | weight | rejects with | file |\n|---|---|---|---|\n"

OTHER_MODULES = {
    names.SCHEDULING_GATES: scheduling_gates,
    names.PRIORITY_SORT: queue_order,
    names.DEFAULT_PREEMPTION: preemption,
    names.DEFAULT_BINDER: cycle,
}
"""Modules of the plugins that neither filter nor score."""


def rows():
    """Return name, weight and file of each plugin, in the order of the registry."""
    return [
        (entry.name, str(entry.weight) if entry.weight else NONE, file_of(entry.name))
        for entry in PLUGINS.values()
    ]


def file_of(name):
    """Return the file of a plugin, relative to the repository where it is inside."""
    module = sys.modules[FACTORIES[name].__module__] if name in FACTORIES else OTHER_MODULES[name]
    path = Path(module.__file__).resolve()
    return str(path.relative_to(ROOT)) if path.is_relative_to(ROOT) else str(path)


def reasons(page):
    """Return the text in each plugin's "rejects with" column of a page."""
    table = page.split(HEAD)[1].partition("\n\n")[0]
    return dict(re.findall(r"^\| (\w+) \| [^|]* \| (.*) \| [^|]* \|$", table, flags=re.MULTILINE))


def updated_page(page):
    """Return the page with its table up to date; a new plugin has no reasons yet."""
    existing = reasons(page)
    lines = [
        f"| {name} | {weight} | {existing.get(name, NONE)} | `{file}` |\n" for name, weight, file in rows()
    ]
    return replace_between_marks(page, MARK, HEAD + "".join(lines))


if __name__ == "__main__":
    run_generator(PAGE, __doc__.partition("\n")[0], updated_page)
