"""Generate the table of docs/reference/facts.md."""

from pathlib import Path
from string import Formatter

from kubestow.reports.diagnosis.rules import RULES
from support.docs.marked_page import replace_between_marks, run_generator

PAGE = Path(__file__).parents[3] / "docs/reference/facts.md"
NOT_VALUES = {"objects", "quoted", "are", "do", "some", "pdbs", "scope", "also"}


def values_of(rule):
    """Return the names of the values that a rule's words need."""
    return {field for text in RULES[rule] for _, field, _, _ in Formatter().parse(text) if field} - NOT_VALUES


def cell(template):
    fields = {field: f"*{field}*" for _, field, _, _ in Formatter().parse(template) if field}
    return template.format_map(
        fields | {"are": "is", "do": "does", "quoted": "*objects*", "some": "", "pdbs": "PDB *objects*"}
    )


def updated_page(page):
    """Return the page with its table up to date."""
    lines = ["| `rule` | `values` | Meaning | To check |", "|---|---|---|---|"]
    for rule, (sentence, advice) in sorted(RULES.items()):
        values = ", ".join(f"`{name}`" for name in sorted(values_of(rule)))
        lines.append(f"| `{rule}` | {values} | {cell(sentence)} | {cell(advice)} |")
    return replace_between_marks(page, "facts", "\n".join(lines) + "\n")


if __name__ == "__main__":
    run_generator(PAGE, __doc__, updated_page)
