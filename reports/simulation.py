"""The report of `kubestow simulate`."""

from collections.abc import Callable, Iterator, Mapping, Sequence
from typing import Any, Final

from rich.console import Group, RenderableType
from rich.text import Text

from .terminal.output import section
from .terminal.page import Details
from .terminal.text import count, truncate

_MAX_NOTES: Final = 10
"""The number of notes that are shown if the report is too long for all of them."""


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
_WAIT_ROWS: Final = ("time to schedule, p50", "time to schedule, p99")
"""Shown only for documents without statistics of jobs."""


def _seconds(value: float | None) -> str:
    return "-" if value is None else f"{value:.3f} s"


def _job_rows(runs: Sequence[Mapping[str, Any]]) -> Iterator[tuple[str, ...]]:
    """Yield the statistics of the jobs, without those that no run has."""
    yield "jobs arrived", *(str(jobs["arrived"]) for jobs in runs)
    for key, title in (("waitSeconds", "wait"), ("completionSeconds", "completion time")):
        for name in ("mean", "max", "p50", "p99") if title == "wait" else ("mean", "p50", "p99"):
            if any(jobs[key][name] is not None for jobs in runs):
                yield (
                    f"{title}, {'longest' if name == 'max' else name}",
                    *(_seconds(jobs[key][name]) for jobs in runs),
                )
    if any(jobs["makespanSeconds"] is not None for jobs in runs):
        yield "slowdown, mean", *(_decimal(jobs["slowdown"]["mean"]) for jobs in runs)
        yield "makespan", *(_seconds(jobs["makespanSeconds"]) for jobs in runs)
    for key, title in (("downtimeSeconds", "downtime of earlier jobs"), ("lostWorkSeconds", "lost work")):
        if any(jobs[key] for jobs in runs):
            yield title, *(_seconds(jobs[key]) for jobs in runs)
    for resource in dict.fromkeys(name for jobs in runs for name in jobs["utilisation"]):
        yield (
            f"utilisation of {resource}",
            *(f"{100 * jobs['utilisation'].get(resource, 0):.1f} %" for jobs in runs),
        )


def _decimal(value: float | None) -> str:
    return "-" if value is None else f"{value:.2f}"


def _group_section(runs: Mapping[str, Any]) -> list[RenderableType]:
    """Return a row for each scheduler and group of jobs."""
    rows = [
        (
            *(group, name, str(jobs["arrived"]), str(jobs["pending"])),
            *(_seconds(jobs["waitSeconds"][key]) for key in ("mean", "max", "p99")),
            _seconds(jobs["completionSeconds"]["mean"]),
        )
        for name, run in runs.items()
        for group, jobs in (run.get("jobs") or {}).get("groups", {}).items()
    ]
    columns = (
        "jobs",
        "scheduler",
        "arrived",
        "pending",
        "mean wait",
        "longest",
        "p99 wait",
        "mean completion",
    )
    return section("By group", columns, rows, right_aligned=range(2, len(columns))) if rows else []


def outcome_rows(runs: Mapping[str, Any]) -> list[tuple[str, ...]]:
    """Return each summary statistic's name and its value in each run."""
    rows = [(name, *(str(read(run)) for run in runs.values())) for name, read in _ROWS]
    if all(run.get("jobs") for run in runs.values()):
        rows = [
            *_job_rows([run["jobs"] for run in runs.values()]),
            *(row for row in rows if row[0] not in _WAIT_ROWS),
        ]
    if any(run.get("waitAboveBoundSeconds") is not None for run in runs.values()):
        rows.insert(
            3,
            ("mean wait above its bound", *(_seconds(r.get("waitAboveBoundSeconds")) for r in runs.values())),
        )
    tiers = [run.get("tiers") or {} for run in runs.values()]
    for name in tiers[0] if tiers else ():
        rows.append((f"{name}, mean over time", *(f"{each[name]['mean']:.2f}" for each in tiers)))
        rows.append((f"{name} at the end", *(str(each[name]["values"][-1]) for each in tiers)))
    return rows


def simulation_report(document: Mapping[str, Any]) -> RenderableType:
    """Return the summary table of `kubestow simulate`."""
    runs = document["runs"]
    rows = outcome_rows(runs)
    title = Text.assemble(
        (document["scenario"], "bold"), f": {document['title']}" if document["title"] else ""
    )
    minutes, seconds = divmod(max(run["seconds"] for run in runs.values()), 60)
    length = f"{int(minutes)} min {seconds:g} s" if minutes < 600 else f"{minutes / 60:.1f} h"
    span = f"{length} of virtual time, seed {document['seed']}"
    if warm_up := document.get("warmUpSeconds"):
        span += f", statistics after a warm-up of {warm_up:g} s"
    texts = dict.fromkeys(note for run in runs.values() for note in run["notes"])
    notes = [Text(f"note: {text}") for text in texts]
    first_notes, hidden = truncate(notes, _MAX_NOTES)
    omitted = [Text(f"and {hidden} more notes (--all shows them)")] if hidden else []
    return Group(
        title,
        *(Text(f"  {name}: {_outcome(run)}", style="bold") for name, run in runs.items()),
        *(Text(f"  {line}") for line in _bound_lines(runs)),
        Text(span, style="dim"),
        *section("Outcome", ("", *runs), rows, right_aligned=range(1, len(runs) + 1)),
        *_group_section(runs),
        Details(notes, [*first_notes, *omitted]),
    )


def _bound_lines(runs: Mapping[str, Any]) -> Iterator[str]:
    distances = {name: run.get("waitAboveBoundSeconds") for name, run in runs.items()}
    for name, bound in ((name, run["waitBound"]) for name, run in runs.items() if run.get("waitBound")):
        seconds, distance = bound["meanSeconds"], distances[name]
        line = f"without preemption, the mean wait is at least {_seconds(seconds)}"
        if bound["proven"]:
            line += f"; {name} is proven optimal, up to 0.1 s of wait"
        elif distance is not None and seconds >= 1:
            line += f"; {name} is {100 * distance / seconds:.1f} % above that, and not proven optimal"
        else:
            line += f"; {name} is not proven optimal"
        if (waits := runs[name]["jobs"]["waitSeconds"])["mean"] is not None:
            yield f"{name}'s mean wait is {_seconds(waits['mean'])}, and its longest {_seconds(waits['max'])}"
        yield line
        if runs[name]["jobs"]["arrived"] and (others := [k for k, each in distances.items() if each is None]):
            yield f"the bound is not applied to runs that evict or leave jobs out: {', '.join(others)}"


def _outcome(run: Mapping[str, Any]) -> str:
    pods, jobs = run["pods"], run.get("jobs")
    # Unless each job is one pod that is never replaced, counting pods would reward evictions.
    if jobs and (jobs["arrived"] != pods["created"] or jobs["interruptions"]):
        arrived = count(jobs["arrived"], "job")
        outcome = f"{jobs['scheduled']} of {arrived} scheduled, {jobs['pending']} pending or lost"
    else:
        outcome = f"{count(pods['scheduled'], 'pod')} scheduled, {pods['waiting']} pending"
    outcome += f" at the end, {count(run['evictions'], 'eviction')}"
    if run.get("provenRounds") is not None:
        outcome += f"; {run['provenRounds']} of {count(run['rounds'], 'round')} proven"
    return outcome + ("; knows run times" if run.get("knowsRunTimes") else "")
