"""Pages of docs/ with a part that is generated, between two marks."""

import argparse
from collections.abc import Callable
from pathlib import Path


def replace_between_marks(page: str, mark: str, text: str) -> str:
    """Return a page with the lines between `<!-- mark: begin -->` and `<!-- mark: end -->` replaced."""
    begin, end = f"<!-- {mark}: begin -->\n", f"<!-- {mark}: end -->\n"
    before, rest = page.split(begin)
    return f"{before}{begin}{text}{end}{rest.split(end)[1]}"


def run_generator(page: Path, description: str, update: Callable[[str], str]) -> None:
    """Run a generator's command line: print the updated page, or save it if `--write` is given.

    Parameters
    ----------
    current : callable
        Takes the text of the page, and returns it with the generated part up to date.
    """
    parser = argparse.ArgumentParser(description=description)
    parser.add_argument("--write", action="store_true", help=f"into {page.name}")
    text = update(page.read_text(encoding="utf-8"))
    if parser.parse_args().write:
        page.write_text(text, encoding="utf-8")
    else:
        print(text, end="")
