"""CSV cells that a spreadsheet shows as text and never evaluates (CWE-1236)."""

import re

# The start of a formula. Apostrophes before it match too, so that text which already starts with one gets
# another, and `text_of` can always remove exactly one.
_FORMULA = re.compile(r"'*(?:[\t\r\n]|\s*[=+@-])")


def cell(value: object) -> object:
    """Convert a value for writing to CSV. Text that would start a formula gets a leading apostrophe."""
    if value is None:
        return ""
    if isinstance(value, bool):
        return str(value).lower()
    return f"'{value}" if isinstance(value, str) and _FORMULA.match(value) else value


def text_of(written: str) -> str:
    """Return the original text of a cell, without the apostrophe that `cell` added."""
    return written.removeprefix("'") if _FORMULA.match(written) else written
