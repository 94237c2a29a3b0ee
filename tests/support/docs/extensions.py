"""The program of docs/extend.md. Run as a module, this updates the page's table and figure."""

import ast
import re
from contextlib import chdir
from types import SimpleNamespace

from support.paths import ROOT

PAGE = ROOT / "docs" / "extend.md"
PROGRAM = "\n".join(re.findall(r"(?s)```python\n(.*?)```", PAGE.read_text(encoding="utf-8")))


def _definitions():
    """Return the page's names, without running its examples. Like a script's, they are pickled by value."""
    tree, names = ast.parse(PROGRAM.partition("\nrounds = ")[0]), {"__name__": "__main__"}
    tree.body = [node for node in tree.body if not isinstance(node, ast.With | ast.Assert)]
    exec(compile(tree, PAGE.name, "exec"), names)
    return SimpleNamespace(**names)


EXAMPLE = _definitions()


def updated_page(folder):
    """Run the program, which writes its figure into a folder; return the page with the resulting table."""
    names = {"__name__": "__main__"}
    with chdir(folder):
        exec(compile(PROGRAM, PAGE.name, "exec"), names)
    table = names["table"].to_string(index=False)
    return re.sub(r"(?s)```text\n.*?```", f"```text\n{table}\n```", PAGE.read_text(encoding="utf-8"))


if __name__ == "__main__":
    PAGE.write_text(updated_page(PAGE.parent / "img"), encoding="utf-8")
