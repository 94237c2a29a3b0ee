"""The tables of generator families and parameters in docs/reference/generators.md.

To update them:

    PYTHONPATH=tests python -m support.docs.family_table --write
"""

from collections import Counter

from kubestow.instances.generators.registry import FAMILIES
from support.docs.marked_page import replace_between_marks, run_generator
from support.paths import ROOT

PAGE = ROOT / "docs/reference/generators.md"
MARK = "families"
HEADER = ["", "| parameter | default | values | unit | meaning |", "|---|---|---|---|---|"]


def row(item):
    return f"| `{item.name}` | {item.default} | {item.values} | {item.unit or '–'} | {item.description} |"


def tables():
    """Return the parameters that many families share, and a section for each family with its others."""
    counts = Counter(row(item) for family in FAMILIES.values() for item in family.parameters)
    common = [text for text, count in counts.items() if count > 3]
    lines = ["", "### Common parameters", *HEADER, *common]
    for family in FAMILIES.values():
        lines += ["", f"### {family.name}", "", f"{family.title}."]
        if shared := [f"`{item.name}`" for item in family.parameters if row(item) in common]:
            lines.append(f"Common parameters: {', '.join(shared)}.")
        if own := [row(item) for item in family.parameters if row(item) not in common]:
            lines += [*HEADER, *own]
    return "\n".join([*lines, "", ""])


def updated_page(page):
    """Return the page with its tables up to date."""
    return replace_between_marks(page, MARK, tables())


if __name__ == "__main__":
    run_generator(PAGE, __doc__.partition("\n")[0], updated_page)
