"""CSV cells that a spreadsheet shows as text and never evaluates (CWE-1236)."""

import re

_FORMULA = re.compile(r"'*(?:[\t\r\n]|\s*[=+@-])")


def cell(value: object) -> object:
    """Return a value as it is written. Text that would start a formula gets a leading apostrophe."""
    if value is None:
        return ""
    if isinstance(value, bool):
        return str(value).lower()
    return f"'{value}" if isinstance(value, str) and _FORMULA.match(value) else value


def text_of(written: str) -> str:
    """Return the text that `cell` was given."""
    return written.removeprefix("'") if _FORMULA.match(written) else written
