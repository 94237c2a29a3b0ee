"""Reports as text."""

from rich.console import Console


def rendered(report):
    """Return the words of a report, separated by single spaces."""
    console = Console(width=200, color_system=None)
    with console.capture() as capture:
        console.print(report)
    return " ".join(capture.get().split())
