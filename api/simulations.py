"""`simulate`, which runs a scenario of arriving and departing pods and nodes on a virtual clock."""

from __future__ import annotations

import sys
from collections.abc import Callable, Iterator, Mapping, Sequence
from contextlib import ExitStack
from dataclasses import replace
from functools import partial
from itertools import combinations
from pathlib import Path
from typing import TYPE_CHECKING

from ..instances import catalogue, scenarios
from ..instances.inputs.placements import returned_placements
from ..instances.live.cluster import Target, live_snapshot
from ..instances.notes.missing_kinds import OWNERS, missing_kinds, missing_owners
from ..instances.scenarios.loader import load_scenario
from ..models.errors import KubestowError
from ..models.extensions import ACTIVE, attributed
from ..models.inputs.scenario import SECOND, Put, Scenario
from ..models.kubernetes.features import FeatureGates
from ..models.other_systems import baseline_notes
from ..models.plan_model import versioned
from ..models.results.study import GIVEN
from ..models.schedulers import BUILT_IN_SCHEDULERS
from ..models.snapshot import Snapshot
from ..planners.simulate.scenarios import Decide, require_runnable, scenario_conditions, simulation_of
from ..reports.files.document import as_json
from ..reports.files.job_table import check_table_name, table_content
from ..reports.terminal.progress import ProgressReport
from ..runtime.output_file import OutputFile, output_file
from ..runtime.progress import ProgressListener, ignore_progress
from ..simulation import prometheus
from ..simulation.job_table import job_rows
from ..simulation.summary import document_of
from ..solver.failures import collecting_errors
from .arguments import require_string
from .clusters import Cluster, disabled_plugin_notes, release, weighted, with_release
from .notes import dict_with_notes, merged_conditions
from .operations import operation
from .results import Simulated
from .search import search_options

if TYPE_CHECKING:
    from ..models.eviction_limits import EvictionLimits
    from ..models.inputs.placements import Placements
    from ..models.plan import Plan
    from ..simulation.engine import Simulation
    from ..simulation.job_ledger import JobRecord
    from ..solver.options import SolveOptions
    from .extension_blocks import ExtensionBlock

Scheduler = str | Callable[[Snapshot], object]


@operation
@collecting_errors()
def simulate(
    scenario: str | Path | Scenario,
    *,
    scheduler: Scheduler | Sequence[Scheduler] | Mapping[str, Scheduler] = "greedy",
    kube_version: str | None = None,
    feature_gates: str = "",
    live: bool = False,
    context: str = "",
    kubeconfig: str = "",
    log: str | Path | None = None,
    metrics: str | Path | None = None,
    show_progress: bool = False,
    jobs: str | Path | None = None,
    weight_by: str | None = None,
    prefer: str = "none",
    limits: EvictionLimits | None = None,
    methods: Sequence[str] | None = None,
    time_limit: float | None = None,
    work_limit: float | None = None,
    extensions: Sequence[ExtensionBlock] = (),
) -> Simulated:
    """Simulate a cluster over time (docs/simulate.md).

    Parameters
    ----------
    scenario : str, Path or Scenario
        A file or the name of a bundled scenario, loaded with `kube_version` and `feature_gates`.
    scheduler : str, callable, sequence or mapping
        `greedy`, `optimal`, `both`, `fifo`, `shortest-first`, `easy-backfill`, `shortest-backfill`,
        `hindsight`, or a function as in `Study`, which plans a round after each change and is named `given`.
        Several may be listed, or mapped from their names.
    live : bool
        Replace the scenario's cluster and start time with those of kubectl's current cluster.
    context, kubeconfig : str
        With `live`: passed to kubectl; empty uses its default.
    log, metrics : str or Path, optional
        Files to write: all events as JSON lines, and Prometheus metrics.
    show_progress : bool
        Write progress to stderr.
    jobs : str or Path, optional
        A `.csv` or `.parquet` file to write, with a row for each scheduler and job.
    weight_by, prefer, limits, methods
        As in `solve`, for each round. Greedy applies `limits` to each preemption.
    time_limit, work_limit : float, optional
        The limit of each search. `time_limit` replaces the scenario's `scheduler.optimal.budget`.
    """
    search = {
        "prefer": prefer,
        "limits": limits,
        "methods": methods,
        "time_limit": time_limit,
        "work_limit": work_limit,
    }
    options = search_options(
        {key: value for key, value in search.items() if value is not None}, one_round=True
    )
    schedulers = _schedulers(scheduler)
    files = {name: path for name, path in (("log", log), ("metrics", metrics), ("jobs", jobs)) if path}
    for (one, path), (other, other_path) in combinations(files.items(), 2):
        if Path(path).resolve() == Path(other_path).resolve():
            raise KubestowError(f"{one} and {other} must be different files")
    if jobs is not None:
        check_table_name(str(jobs))
    for keyword, value in (("context", context), ("kubeconfig", kubeconfig)):
        require_string(keyword, value)
        if value and not live:
            raise KubestowError(f"{keyword}: requires live=True")
    if not isinstance(scenario, Scenario):
        target = Target(context, kubeconfig) if live else None
        scenario = read_scenario(str(scenario), kube_version, feature_gates, target)
    elif live:
        raise KubestowError("live: requires a scenario's file or name, not a loaded Scenario")
    snapshot = weighted(Cluster(options.applied_to(scenario.snapshot)), weight_by).snapshot
    delays = replace(scenario.delays, time_limit_seconds=time_limit or scenario.delays.time_limit_seconds)
    scenario = replace(scenario, snapshot=snapshot, delays=delays)
    if len(schedulers) > 1:
        require_runnable(scenario, schedulers.values())
    with ExitStack() as stack:
        log_file = None if log is None else stack.enter_context(output_file(str(log)))
        metrics_file = None if metrics is None else stack.enter_context(output_file(str(metrics)))
        jobs_file = None if jobs is None else stack.enter_context(output_file(str(jobs)))
        name_in_log = len(schedulers) > 1
        runs = {
            name: _run(
                _prepared(scenario, each, options, show_progress), name, log_file, name_in_log, show_progress
            )
            for name, each in schedulers.items()
        }
        if metrics_file is not None:
            metrics_file.write(prometheus.prometheus(runs))
        records = {
            name: (run.world.jobs.detached_records(), run.world.clock.now) for name, run in runs.items()
        }
        rows = partial(_job_rows, records, scenario.warm_up)
        if jobs_file is not None:
            jobs_file.write_bytes(table_content(str(jobs), list(rows())))
    conditions = merged_conditions(scenario_conditions(scenario))
    return Simulated(
        dict_with_notes(
            document_of(scenario, runs),
            (*scenario.snapshot.notes, *baseline_notes(scenario.snapshot)),
            conditions,
        ),
        tuple(prometheus.metric_rows(runs)),
        rows,
    )


def _job_rows(
    records: Mapping[str, tuple[Sequence[JobRecord], int]], warm_up: int
) -> Iterator[dict[str, object]]:
    for name, (jobs, end) in records.items():
        yield from ({"scheduler": name, **row} for row in job_rows(jobs, end, warm_up))


def read_scenario(
    name: str,
    kube_version: str | None,
    feature_gates: str,
    live: Target | None = None,
    watch: ProgressListener = ignore_progress,
    table: object = None,
) -> Scenario:
    """Load a scenario with all notes in its snapshot. `live` names a cluster to use in place of its own."""
    require_string("feature_gates", feature_gates)
    cluster = None if live is None else lambda gates: live_snapshot(live, feature_gates=gates, listener=watch)
    loaded = load_scenario(
        scenarios.locate(name), catalogue.locate, FeatureGates.parse(feature_gates), cluster, frame=table
    )
    snapshot = loaded.snapshot
    if kube_version is not None or live or name not in scenarios.NAMES:
        snapshot = with_release(snapshot, None if kube_version is None else release(kube_version))
    notes = _notes_of(replace(loaded, snapshot=snapshot))
    return replace(loaded, snapshot=replace(snapshot, notes=tuple(notes)))


def _notes_of(scenario: Scenario) -> list[str]:
    """Return the notes about a scenario's cluster; objects that events add later are not missing."""
    snapshot = scenario.snapshot
    puts = (event.action for event in scenario.events if isinstance(event.action, Put))
    later_kinds = {item.kind for put in puts for item in put.objects}
    ignored_kinds = {*later_kinds, *OWNERS}
    if later_kinds & {"Workload", "Job"} or snapshot.workloads or snapshot.jobs:
        ignored_kinds |= {"PodGroup", "CompositePodGroup"}  # controllers may create them during the run
    missing = [*missing_kinds(snapshot, ignored_kinds), *missing_owners(snapshot, later_kinds)]
    return [
        *snapshot.notes,
        *missing,
        *disabled_plugin_notes(snapshot),
        *filter(None, [snapshot.release_note]),
        *_leak_notes(snapshot),
    ]


def _prepared(
    scenario: Scenario, scheduler: str | Decide, options: SolveOptions, show_progress: bool
) -> Simulation:
    with ExitStack() as stack:
        if show_progress and scheduler == "hindsight":
            stack.enter_context(ProgressReport(sys.stderr)).watch("searching for the best schedule")
        return simulation_of(scenario, scheduler, options)


def _run(
    run: Simulation, name: str, log: OutputFile | None, name_in_log: bool, show_progress: bool
) -> Simulation:
    if log is not None:
        common_fields = versioned({"scheduler": name} if name_in_log else {})
        if ACTIVE:
            common_fields["extensions"] = list(map(str, ACTIVE))
        run.record.sink = lambda entry: log.write(as_json({**common_fields, **entry}, compact=True))
    if not show_progress:
        run.run()
        return run
    phase, end = f"simulating {name}: seconds", run.scenario.duration // SECOND
    with ProgressReport(sys.stderr) as progress:
        progress.watch(phase, 0, end)
        run.run(lambda now: progress.watch(phase, int(now), end))
    return run


def _schedulers(scheduler: object) -> dict[str, str | Decide]:
    """Return the schedulers to run, by name."""
    if isinstance(scheduler, Mapping):
        named = list(scheduler.items())
    elif isinstance(scheduler, list | tuple):
        named = [(getattr(each, "__name__", GIVEN), each) for each in scheduler]
    else:
        named = [(GIVEN, scheduler)]
    schedulers: dict[str, str | Decide] = {}
    for name, each in named:
        if isinstance(each, str) and each.startswith("python:"):
            from ..studies.user_code import import_function

            each = import_function(each.removeprefix("python:"), ".")
        if not callable(each):
            if each not in (*BUILT_IN_SCHEDULERS, "both"):
                choices = f"{', '.join(BUILT_IN_SCHEDULERS)}, both, a function or python:MODULE:FUNCTION"
                raise KubestowError(f"scheduler: must be one of {choices}, not {each!r}")
            if callable(schedulers.get(each)):
                raise KubestowError(f"scheduler: two are named {each!r}; pass a mapping with distinct names")
            schedulers |= {key: key for key in (("greedy", "optimal") if each == "both" else (each,))}
        elif not isinstance(name, str) or name in (*schedulers, "greedy", "optimal"):
            raise KubestowError(f"scheduler: cannot be named {name!r}; pass a mapping with distinct names")
        else:
            schedulers[name] = partial(_decide, f"scheduler {name}", each)
    if not schedulers:
        raise KubestowError("scheduler: must name at least one")
    return schedulers


def _decide(source: str, schedule: Callable[[Snapshot], object], snapshot: Snapshot) -> Placements | Plan:
    return returned_placements(snapshot, source, attributed(source, schedule)(snapshot))


def _leak_notes(snapshot: Snapshot) -> list[str]:
    """Warn if greedy reproduces a counter leak that the scenario's claims can cause."""
    from ..framework.definitions.releases import release_of
    from ..models.kubernetes.upstream_bugs import COUNTER_LEAK, BugInput, bug_notes

    if not release_of(snapshot.kube_version).allocator_leaks_counters:
        return []
    claims = [item.spec.devices for item in snapshot.resource_claims]
    claims += [item.spec.spec.devices for item in snapshot.resource_claim_templates]
    given = BugInput(snapshot.resource_slices, snapshot.device_taint_rules, claims)
    return bug_notes(snapshot.kube_version, given, [COUNTER_LEAK])
