"""The report and progress display of `kubestow simulate`."""

import time
from collections.abc import Callable, Mapping
from typing import IO, Any, Final

from rich.console import Group, RenderableType
from rich.text import Text

from .terminal.output import console, section
from .terminal.page import Details
from .terminal.text import count, truncate

_MAX_NOTES: Final = 10
"""The number of notes that are shown if the report is too long for all of them."""

# Seconds before the first progress line, and between two lines on a terminal and in other output.
_INITIAL_DELAY: Final = 2.0
_TERMINAL_INTERVAL: Final = 0.5
_PLAIN_INTERVAL: Final = 10.0

_ROWS: Final[tuple[tuple[str, Callable[[Mapping[str, Any]], Any]], ...]] = (
    ("pods created", lambda run: run["pods"]["created"]),
    ("pods scheduled", lambda run: run["pods"]["scheduled"]),
    ("pods pending at the end", lambda run: run["pods"]["waiting"]),
    ("time to schedule, p50", lambda run: _seconds(run["timeToSchedule"]["p50"])),
    ("time to schedule, p99", lambda run: _seconds(run["timeToSchedule"]["p99"])),
    ("attempts", lambda run: run["attempts"]["total"]),
    ("attempts wasted", lambda run: run["attempts"]["wasted"]),
    ("evictions", lambda run: run["evictions"]),
    ("PDB violations", lambda run: run["violations"]),
    ("fallbacks", lambda run: run["fallbacks"]),
    ("node-hours", lambda run: f"{run['nodeHours']:.2f}"),
    ("hints evaluated", lambda run: run["hints"]["asked"]),
    ("hints that returned Queue", lambda run: run["hints"]["queue"]),
)


def _seconds(value: float | None) -> str:
    return "-" if value is None else f"{value:.3f} s"


def outcome_rows(runs: Mapping[str, Any]) -> list[tuple[str, ...]]:
    """Return each summary statistic's name and its value in each run."""
    return [(name, *(str(read(run)) for run in runs.values())) for name, read in _ROWS]


def simulation_report(document: Mapping[str, Any]) -> RenderableType:
    """Return the summary table of `kubestow simulate`."""
    runs = document["runs"]
    rows = outcome_rows(runs)
    title = Text.assemble(
        (document["scenario"], "bold"), f": {document['title']}" if document["title"] else ""
    )
    minutes, seconds = divmod(document["seconds"], 60)
    span = f"{int(minutes)} min {seconds:g} s of virtual time, seed {document['seed']}"
    texts = dict.fromkeys(note for run in runs.values() for note in run["notes"])
    notes = [Text(f"note: {text}") for text in texts]
    first_notes, hidden = truncate(notes, _MAX_NOTES)
    omitted = [Text(f"and {hidden} more notes (--all shows them)")] if hidden else []
    return Group(
        title,
        *(Text(f"  {name}: {_outcome(run)}", style="bold") for name, run in runs.items()),
        Text(span, style="dim"),
        *section("Outcome", ("", *runs), rows, right_aligned=range(1, len(runs) + 1)),
        Details(notes, [*first_notes, *omitted]),
    )


def _outcome(run: Mapping[str, Any]) -> str:
    pods = run["pods"]
    return (
        f"{count(pods['scheduled'], 'pod')} scheduled, {pods['waiting']} pending at the end, "
        f"{count(run['evictions'], 'eviction')}"
    )


class SimulationProgress:
    """Shows the progress of a long run.

    Parameters
    ----------
    file : text stream
        Usually stderr.
    name : str
        The name of the run.
    end : float
        The run's duration in virtual seconds.
    """

    def __init__(self, file: IO[str], name: str, end: float) -> None:
        self._console = console(file)
        self._name = name
        self._end = end
        self._start = time.monotonic()
        self._next_update = self._start + _INITIAL_DELAY

    def __call__(self, now: float) -> None:
        """Record the virtual time."""
        wall_time = time.monotonic()
        if wall_time < self._next_update:
            return
        terminal = self._console.is_terminal
        self._next_update = wall_time + (_TERMINAL_INTERVAL if terminal else _PLAIN_INTERVAL)
        share = min(1.0, now / self._end) if self._end else 1.0
        seconds = wall_time - self._start
        line = f"{seconds:.0f} s  {self._name}: {now:.0f} of {self._end:.0f} s simulated ({share:.0%})"
        self._console.print(Text(line), end="\r" if terminal else "\n")

    def close(self) -> None:
        """Clear the live line."""
        if self._console.is_terminal and self._next_update > self._start + _INITIAL_DELAY:
            self._console.print(Text(" " * 70), end="\r")
