"""Expand a study's scenarios into instances, and simulate them (docs/simulate.md).

An instance is a scenario with one seed and one *load*, a factor on the speed at which its jobs arrive.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from functools import partial
from pathlib import Path
from typing import TYPE_CHECKING, Any

from ..instances import catalogue, scenarios
from ..instances.inputs.placements import returned_placements
from ..instances.parsing.files import read_files
from ..instances.scenarios.loader import load_scenario
from ..instances.scenarios.streams import repeats_a_trace, with_load, with_seed
from ..instances.writing import snapshot_json
from ..models.errors import KubestowError
from ..models.kubernetes.features import FeatureGates
from ..planners.simulate.scenarios import require_runnable, simulated_summary
from .axes import with_arguments
from .caveats import SAME_JOBS
from .measures import MEASURES_VERSION
from .origins import Instance, Origin, digest_of, resolve_path
from .round_timeout import restart_timeout, timeout

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Iterator, Mapping

    from ..models.inputs.placements import Placements
    from ..models.inputs.scenario import Scenario
    from ..models.inputs.study_file import Source
    from ..models.plan import Plan
    from ..models.snapshot import Snapshot
    from ..solver.options import SolveOptions
    from .external import ExternalScheduler, SchedulerFunction


@dataclass(frozen=True)
class ScenarioOrigin:
    """A scenario, as it was read under each variant's feature gates when the study was planned."""

    by_gates: Mapping[FeatureGates, Scenario]
    digest: str
    seed: int
    load_factor: float

    def packed(self) -> Origin:
        """See `Origin`."""
        return self

    def definition(self) -> dict[str, Any]:
        """Return the seed, the load and the version of the measures."""
        return {"scenario": {"seed": self.seed, "load": self.load_factor, "measures": MEASURES_VERSION}}

    def load(self, name: str, gates: FeatureGates) -> tuple[Snapshot, str]:
        """Return the initial cluster."""
        return self.by_gates[gates].snapshot, self.digest

    def scenario(self, gates: FeatureGates, snapshot: Snapshot) -> Scenario:
        """Return the scenario with this seed and load, starting from a variant's cluster."""
        scenario = self.by_gates[gates]
        if self.load_factor != 1:
            scenario = with_load(scenario, self.load_factor)
        return with_seed(replace(scenario, snapshot=snapshot), self.seed)


def instances_of_scenario(source: Source, file: str, gates: Iterable[str]) -> Iterator[Instance]:
    """Yield a scenario for each load and seed; raise KubestowError if it or a load is invalid."""
    name = source.scenario or ""
    path = resolve_path(file, name)
    path = path if Path(path).exists() or name not in scenarios.NAMES else scenarios.locate(name)
    by_gates = {
        each: load_scenario(path, catalogue.locate, each) for each in map(FeatureGates.parse, set(gates))
    }
    default = by_gates.get(FeatureGates()) or load_scenario(path, catalogue.locate)
    # The cluster and the events stand for the files that the scenario names.
    contents = (snapshot_json(default.snapshot), repr(default.events).encode())
    digest = digest_of([*read_files([path]), *(("", content) for content in contents)])
    if unknown := source.arguments.keys() - {"load"}:
        raise KubestowError(f"with: a scenario takes only load, not {min(unknown)}")
    if "seeds" in source.model_fields_set and len(source.seeds) > 1 and repeats_a_trace(default):
        by_gates = {key: replace(each, notes=(*each.notes, SAME_JOBS)) for key, each in by_gates.items()}
    for arguments in source.combinations():
        load = _checked_load(default, arguments["load"]) if arguments else 1.0
        for seed in source.seeds if "seeds" in source.model_fields_set else (default.seed,):
            origin = ScenarioOrigin(by_gates, digest, seed, load)
            instance_name = with_arguments(name, {**arguments, "seed": seed})
            yield Instance(instance_name, source.family or name, origin, digest)


def _checked_load(scenario: Scenario, load: Any) -> float:
    try:
        scaled = with_load(scenario, load)
    except KubestowError as error:
        raise KubestowError(f"with: {error}") from None
    if scaled.warm_up >= scaled.duration:
        raise KubestowError(f"with: load {load} ends {scenario.name} within its warmUp; shorten that")
    return float(load)


def check_schedulers(instances: Iterable[Instance], schedulers: Collection[object]) -> None:
    """Raise KubestowError if a scheduler refuses one of the scenarios."""
    origins = {
        each.origin.digest: each.origin for each in instances if isinstance(each.origin, ScenarioOrigin)
    }
    for origin in origins.values():
        for scenario in origin.by_gates.values():
            require_runnable(scenario, schedulers)


def simulate_with(
    scenario: Scenario, scheduler: str | ExternalScheduler, options: SolveOptions
) -> tuple[dict[str, Any], float]:
    """Return a run's summary and seconds. A Python scheduler has one process for the whole run."""
    if isinstance(scheduler, str):
        return simulated_summary(scenario, scheduler, options)
    if scheduler.command:
        return simulated_summary(scenario, scheduler.place, options)
    scenario = replace(scenario, snapshot=scheduler.applied_to(scenario.snapshot))
    job = partial(_simulate_function, scenario, options, f"scheduler {scheduler.name}", scheduler.timeout)
    return scheduler.call(job, is_timed=False)


def _simulate_function(
    scenario: Scenario, options: SolveOptions, source: str, seconds: float, schedule: SchedulerFunction | None
) -> tuple[dict[str, Any], float]:
    """Simulate with a limit on each round. Greedy with plugins has none, so its limit is on any progress."""
    if schedule is None:
        with timeout(seconds):
            return simulated_summary(scenario, "greedy", options, lambda _: restart_timeout(seconds))

    def decide(snapshot: Snapshot) -> Placements | Plan:
        with timeout(seconds):
            return returned_placements(snapshot, source, schedule(snapshot))

    return simulated_summary(scenario, decide, options)
