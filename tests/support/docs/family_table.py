"""The tables of generator families and parameters in docs/reference/generators.md.

To update them:

    PYTHONPATH=tests python -m support.docs.family_table --write
"""

from kubestow.instances.generators.registry import FAMILIES
from support.docs.marked_page import replace_between_marks, run_generator
from support.paths import ROOT

PAGE = ROOT / "docs/reference/generators.md"
MARK = "families"


def tables():
    """Return a section for each family, with its parameters."""
    lines = []
    for family in FAMILIES.values():
        lines += ["", f"### {family.name}", "", f"{family.title}.", ""]
        lines += ["| parameter | default | values | unit | meaning |", "|---|---|---|---|---|"]
        lines += [
            f"| `{item.name}` | {item.default} | {item.values} | {item.unit or '–'} | {item.description} |"
            for item in family.parameters
        ]
    return "\n".join([*lines, "", ""])


def updated_page(page):
    """Return the page with its tables up to date."""
    return replace_between_marks(page, MARK, tables())


if __name__ == "__main__":
    run_generator(PAGE, __doc__.partition("\n")[0], updated_page)
