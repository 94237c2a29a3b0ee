"""Shrink the rounds of a failed suite, or one round of `compare`, and write the cases."""

from __future__ import annotations

from pathlib import Path
from typing import TYPE_CHECKING, NamedTuple

from ..reports.studies.shrunk import case_text
from ..runtime.deadline import Deadline
from ..runtime.output_file import write_file
from ..studies.regress.scheduler import as_recorded
from ..studies.services import reusing_services
from ..studies.shrinking.shrink import Shrunk, shrink
from .evidence import unused_file

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from ..models.inputs.suite import KnownInstance
    from ..models.results.regress import Regression, ShrunkCase
    from ..models.snapshot import Snapshot
    from ..solver.options import SolveOptions
    from ..studies.external import ExternalScheduler
    from ..studies.regress.running import SolvedSuite
    from .observer import Observer


class _Target(NamedTuple):
    """A scheduler's loss in a tier, or without a tier its failure."""

    snapshot: Snapshot
    scheduler: str | ExternalScheduler
    tier: str | None


def shrink_round(
    snapshot: Snapshot,
    scheduler: ExternalScheduler | None,
    options: SolveOptions,
    file: str,
    seconds: float,
    progress: Observer,
) -> Shrunk:
    """Shrink a round on which a scheduler, or else greedy, is behind, and write the case if there is one."""
    snapshot = options.applied_to(snapshot)
    with reusing_services():
        shrunk = shrink(snapshot, scheduler or "greedy", options, seconds, progress.watch)
    return shrunk._replace(result=_written(shrunk, snapshot, Path(file)))


def with_shrunk_cases(
    regression: Regression,
    solved: SolvedSuite,
    schedulers: Mapping[str, ExternalScheduler],
    options: SolveOptions,
    folder: str,
    seconds: float,
    progress: Observer,
    other: ExternalScheduler | None,
    known: Mapping[str, KnownInstance],
) -> Regression:
    """Shrink each loss and failure in a share of the time. `other` is another version of its namesake."""
    targets = list(_targets(regression, solved, schedulers))
    deadline = Deadline.after(seconds)
    cases: list[ShrunkCase] = []
    for number, (snapshot, scheduler, tier) in enumerate(targets):
        name = scheduler if isinstance(scheduler, str) else scheduler.name
        progress.announce(f"shrinking {number + 1} of {len(targets)}: {snapshot.name}, {name}")
        earlier = other if other and other.name == name else None
        if not isinstance(scheduler, str):
            scheduler = as_recorded(scheduler, snapshot, known.get(snapshot.name))
            earlier = earlier and as_recorded(earlier, snapshot, known.get(snapshot.name))
        try:
            shrunk = shrink(
                snapshot,
                scheduler,
                options,
                deadline.remaining / (len(targets) - number),
                progress.watch,
                other=earlier,
                tier=tier,
                failures=tier is None,
            )
        except KeyboardInterrupt:
            return regression.model_copy(update={"shrunk": tuple(cases), "interrupted": True})
        if shrunk.manifests:
            Path(folder).mkdir(parents=True, exist_ok=True)
        cases.append(_written(shrunk, snapshot, unused_file(folder, snapshot.name, name, "yaml")))
        if shrunk.interrupted:
            return regression.model_copy(update={"shrunk": tuple(cases), "interrupted": True})
    return regression.model_copy(update={"shrunk": tuple(cases)})


def _targets(
    regression: Regression, solved: SolvedSuite, schedulers: Mapping[str, ExternalScheduler]
) -> Iterator[_Target]:
    snapshots = {each.name: each.snapshot for each in solved.rounds if not each.scenario}
    failing_losses = regression.failing_losses
    for item in regression.instances:
        snapshot, result = snapshots.get(item.instance), solved.results.get(item.instance)
        if snapshot is None or result is None:
            continue
        tiers: dict[str, str | None] = {
            name: tier for (instance, name), tier in failing_losses.items() if instance == item.instance
        }
        for judged in item.rounds:
            if judged.verdict == "worse" and judged.scheduler != "optimal":
                tiers[judged.scheduler] = judged.first_difference
        yield from (_Target(snapshot, schedulers.get(name, "greedy"), tier) for name, tier in tiers.items())
        yield from (_Target(snapshot, schedulers[name], None) for name in result.errors if name in schedulers)


def _written(shrunk: Shrunk, snapshot: Snapshot, path: Path) -> ShrunkCase:
    if not shrunk.manifests:
        return shrunk.result
    result = shrunk.result.model_copy(update={"file": str(path)})
    write_file(path, case_text(result, shrunk.manifests, snapshot))
    return result
