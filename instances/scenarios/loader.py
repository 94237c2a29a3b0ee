"""Read a scenario for `kubestow simulate`: a cluster and its events (docs/simulate.md has the format)."""

from __future__ import annotations

from dataclasses import replace
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final

from ...models.errors import OptionError
from ...models.inputs.scenario import SECOND, Delays, Scenario, pod_templates
from ...models.inputs.study_file import gates_as_text
from ...models.kubernetes.base import parse_timestamp
from ...models.kubernetes.config import KubeSchedulerConfiguration
from ...models.kubernetes.features import FeatureGates
from ...models.validation import check
from ...models.validation.reading import read
from ..expand import EXPAND_HINT
from ..parsing.documents import load_document
from ..parsing.field_reader import REQUIRED, Section
from ..parsing.timestamps import DEFAULT_START, EPOCH
from ..size_limits import check_pod_limit
from ..traces.openb import claim_templates
from .autoscaler import read_autoscaler
from .cluster import read_cluster
from .events import check_event_targets, read_events
from .gangs import with_gangs
from .streams import until_jobs_end, with_load, with_seed
from .trace import Trace, load_sktrace

if TYPE_CHECKING:
    from collections.abc import Callable
    from datetime import datetime

    from ...models.snapshot import Snapshot

    ClusterLoader = Callable[[FeatureGates], Snapshot]
    """Reads a cluster, given the scheduler's feature gates."""

# By default a scenario with a trace runs this long after the trace's last event.
_AFTER_A_TRACE: Final = 60 * SECOND


def load_scenario(
    path: str | Path,
    locate: Callable[[str], str] = str,
    feature_gates: FeatureGates | None = None,
    cluster: ClusterLoader | None = None,
    frame: object = None,
) -> Scenario:
    """Read a scenario.

    Parameters
    ----------
    path : str or Path
        A YAML or JSON file, `-` for standard input.
    locate : callable
        Maps an instance's name to its input.
    feature_gates : FeatureGates, optional
        Gates to disable in addition to those that the scenario disables.
    cluster : callable, optional
        Replaces the scenario's own cluster, which is then not read, and its start time.
    frame : data frame, optional
        The table of the `jobs` events that name no file. If there is no `jobs` event, one is added at 0s.

    Raises
    ------
    InputError
        If the input is not a valid scenario.
    """
    file, document = load_document(path, "a scenario", "one scenario")
    loader = _Loader(file, Path(file).parent, locate, feature_gates or FeatureGates(), cluster)
    return loader.scenario(document if frame is None else _with_frame_event(file, document), frame)


def _with_frame_event(file: str, document: Any) -> Any:
    top = Section(file, "", document)
    tables = [event.section("jobs") for event in top.sections("events") if event.has("jobs")]
    if tables and all(table.has("file") for table in tables):
        raise tables[0].error("file", "a data frame was passed too; remove this field to replay that")
    return document if tables else {**document, "events": [*top.list_of("events"), {"at": 0, "jobs": {}}]}


class _Loader:
    """Reads one scenario. A `Section` is a map of the document, whose `close` rejects unread fields."""

    def __init__(
        self,
        file: str,
        folder: Path,
        locate: Callable[[str], str],
        feature_gates: FeatureGates,
        cluster: ClusterLoader | None,
    ) -> None:
        self._file = file
        self._folder = folder
        self._locate = locate
        self._gates = feature_gates
        self._replacement_cluster = cluster

    def scenario(self, raw: Any, frame: object) -> Scenario:
        """Read the whole document."""
        top = Section(self._file, "", raw)
        kind = top.text("kind", "Scenario")
        if kind != "Scenario":
            raise top.error("kind", f"must be Scenario, not {kind!r}")
        top.text("apiVersion", "")
        name = top.text("name", "") or Path(self._file).name.split(".")[0]
        start = top.parsed("start", parse_timestamp, None)
        trace = self._trace(top)
        event_sections = top.sections("events")
        is_open_ended = not top.has("duration") and any(each.has("jobs") for each in event_sections)
        has_default = trace is not None or is_open_ended
        duration = top.duration(
            "duration", (trace.end if trace else 0) + _AFTER_A_TRACE if has_default else REQUIRED
        )
        if duration <= 0:
            raise top.error("duration", "must be longer than 0s")
        scheduler = top.section("scheduler")
        gates = self._feature_gates(scheduler)
        cluster_section = top.section("cluster", required=self._replacement_cluster is None)
        if self._replacement_cluster is None:
            snapshot = self._cluster(cluster_section, start, gates)
        else:
            snapshot = self._replacement_cluster(gates)
        # Simulated controllers create their own pods, so the advice to use --expand does not apply.
        snapshot = replace(snapshot, notes=tuple(n for n in snapshot.notes if not n.endswith(EXPAND_HINT)))
        check_pod_limit(snapshot, self._file)
        configuration = _configuration(scheduler)
        if configuration is not None:
            snapshot = replace(snapshot, configuration=configuration)
        optimal = scheduler.section("optimal")
        delays = _delays(scheduler, optimal, top.section("pace"))
        autoscaler = read_autoscaler(top.section("autoscaler")) if top.has("autoscaler") else None
        group_by = tuple(top.texts("groupBy"))
        events, notes = read_events(
            event_sections,
            autoscaler,
            snapshot,
            self._folder,
            is_open_ended=is_open_ended,
            group_by=group_by,
            frame=frame,
        )
        templates = claim_templates(pod for event in events for pod in pod_templates(event.action))
        snapshot = replace(
            snapshot,
            notes=(*snapshot.notes, *notes),
            resource_claim_templates=(*snapshot.resource_claim_templates, *templates),
        )
        check_event_targets(event_sections, events, snapshot, autoscaler)
        if trace is not None:
            may_add_nodes = autoscaler or event_sections
            if not (self._replacement_cluster or snapshot.nodes or may_add_nodes):
                raise cluster_section.error(
                    "nodes", "no nodes: a trace has no nodes of its own, so specify them here"
                )
            events += trace.events
            snapshot = replace(
                snapshot,
                notes=(*snapshot.notes, *trace.notes),
                unmodelled=(*snapshot.unmodelled, *trace.unmodelled),
            )
        scenario = Scenario(
            name=name,
            snapshot=replace(snapshot, name=name),
            duration=duration,
            seed=top.integer("seed", 0),
            events=tuple(sorted(events, key=lambda event: event.at)),
            autoscaler=autoscaler,
            delays=delays,
            title=top.text("title", ""),
            story=top.text("story", ""),
            source=top.text("source", ""),
            facts=top.mapping("facts"),
            warm_up=top.duration("warmUp", 0),
            notes=tuple(notes),
            group_by=group_by,
            preempt_equal_priority=scheduler.flag("preemptEqualPriority"),
        )
        scenario = _with_length(top, until_jobs_end(scenario) if is_open_ended else scenario)
        for section in (top, scheduler, optimal):
            section.close()
        return with_gangs(with_seed(scenario, scenario.seed))

    def _trace(self, section: Section) -> Trace | None:
        path = section.text("trace", "")
        return load_sktrace(self._folder / path) if path else None

    def _feature_gates(self, section: Section) -> FeatureGates:
        value = section.parsed("featureGates", lambda value: value, "")
        try:
            text = gates_as_text(value) if isinstance(value, dict) else section.text("featureGates", "")
            scenario_gates = FeatureGates.parse(text)
        except OptionError as error:
            raise section.error("featureGates", error.problem) from None
        return FeatureGates(
            scenario_gates.off | self._gates.off,
            unmodelled=scenario_gates.unmodelled | self._gates.unmodelled,
            on=scenario_gates.on | self._gates.on,
        )

    def _cluster(self, section: Section, start: datetime | None, gates: FeatureGates) -> Snapshot:
        source = read_cluster(section, self._folder, self._locate)
        snapshot = source.snapshot(name=self._file, now=start, feature_gates=gates)
        no_time = start is None and snapshot.now == EPOCH
        return replace(snapshot, now=DEFAULT_START) if no_time else snapshot


def _with_length(top: Section, scenario: Scenario) -> Scenario:
    """Apply the scenario's own `load`, which may change its duration, and check the warm-up against that."""
    load = top.number("load", 1.0)
    try:
        scenario = with_load(scenario, load) if top.has("load") else scenario
    except OptionError as error:
        raise top.error("load", error.problem) from None
    if scenario.warm_up >= scenario.duration:
        raise top.error(
            "warmUp", f"must be shorter than the run, which takes {scenario.duration / SECOND:g}s"
        )
    return scenario


def _configuration(section: Section) -> KubeSchedulerConfiguration | None:
    raw = section.mapping("configuration")
    if not raw:
        return None
    configuration = read(KubeSchedulerConfiguration, dict(raw), section.file)
    check(configuration, section.file)
    return configuration


def _delays(scheduler: Section, optimal: Section, pace: Section) -> Delays:
    """Read the simulated delays from the sections `scheduler`, `scheduler.optimal` and `pace`."""
    defaults = Delays()
    # Durations are in nanoseconds, except for the time limit.
    default_time_limit = round(defaults.time_limit_seconds * SECOND)
    delays = Delays(
        cycle=scheduler.duration("cycle", defaults.cycle),
        preemption=scheduler.duration("preemptionDelay", defaults.preemption),
        start=pace.duration("start", defaults.start),
        stop=pace.duration("stop", defaults.stop),
        retry=pace.duration("drainRetry", defaults.retry),
        unreachable_toleration=pace.duration("evictAfter", defaults.unreachable_toleration),
        driver=pace.duration("driver", defaults.driver),
        resubmit=pace.duration("resubmit", defaults.resubmit),
        optimal_interval=optimal.duration("every", defaults.optimal_interval),
        time_limit_seconds=optimal.duration("budget", default_time_limit) / SECOND,
    )
    pace.close()
    if delays.time_limit_seconds <= 0:
        raise optimal.error("budget", "must be longer than 0s")
    return delays
