"""Load the rounds of a suite that come from generators, traces and scenarios, as a study does."""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ...comparison.first_attempt import after_first_attempt
from ...instances.profiles import with_profiles
from ...models.errors import InputError, KubestowError, OptionError
from ...models.inputs.suite import SuiteRound, rules_of
from ...models.kubernetes.features import FeatureGates
from ..scenario_runs import ScenarioOrigin
from ..served_names import missing_profiles
from ..sources import expand_source, generated
from ..user_code import UserCode

if TYPE_CHECKING:
    from collections.abc import Collection

    from ...models.inputs.study_file import Source
    from ...models.inputs.suite import KnownInstance, Suite, SuiteInstance
    from ..origins import Instance


def expanded(suite: Suite) -> list[tuple[SuiteInstance, Instance | None]]:
    """Return each round of a suite, with its instance if it is one of a trace or scenario.

    Raises
    ------
    InputError
        If a trace or scenario is invalid, or two rounds have one name.
    """
    rounds: dict[str, tuple[SuiteInstance, Instance | None]] = {}
    for entry in suite.instances:
        source = entry.generator
        instances: list[Instance | None] = [None]
        if source is not None and source.generate is None:
            try:
                instances = [*expand_source(source, UserCode(suite.file), entry.name, [entry.gates])]
            except InputError:
                raise
            except KubestowError as error:
                raise InputError(suite.file, "", entry.name, str(error)) from None
        for instance in instances:
            name = instance.name if instance else entry.name
            if name in rounds:
                raise InputError(suite.file, "", "instances", f"{name} appears twice")
            rounds[name] = replace(entry, name=name), instance
    return list(rounds.values())


def round_of(suite: Suite, entry: SuiteInstance, source: Source, instance: Instance | None) -> SuiteRound:
    """Load or generate a round; one that fails carries the error."""
    gates = FeatureGates.parse(entry.gates)
    try:
        origin = (instance or next(generated(source, UserCode(suite.file)))).origin
        snapshot, digest = origin.load(entry.name, gates)
    except KubestowError as error:
        return SuiteRound(name=entry.name, rules=rules_of(suite, entry), error=str(error))
    if entry.detect_release:
        entry = replace(entry, kube_version=snapshot.kube_version)
    snapshot = replace(snapshot, kube_version=entry.kube_version, release_note="")
    return SuiteRound(
        name=entry.name,
        rules=rules_of(suite, entry),
        input=f"sha256:{digest}",
        snapshot=snapshot,
        scenario=origin.scenario(gates, snapshot) if isinstance(origin, ScenarioOrigin) else None,
    )


def with_served_pods(round_: SuiteRound, suite: Suite, served: Collection[str]) -> SuiteRound:
    """Add the profiles that pods need: those of the suite, and the `served` names of its binaries.

    They are part of the round's rules, because values with and without those pods cannot be compared.
    """
    if round_.snapshot is None:
        return round_
    added = missing_profiles(round_.snapshot, {*served, *suite.scheduler_profiles})
    added = {name: suite.scheduler_profiles.get(name, profile) for name, profile in added.items()}
    try:
        snapshot = with_profiles(round_.snapshot, added)
    except OptionError as error:
        return replace(round_, snapshot=None, error=f"{round_.name}: schedulerProfiles: {error.problem}")
    rules = [round_.rules, *(f"scheduler {name} as {profile}" for name, profile in added.items())]
    return replace(round_, snapshot=snapshot, rules=", ".join(rules))


def with_first_attempts(round_: SuiteRound, recorded: KnownInstance | None) -> SuiteRound:
    """Let new pods fall back as in `compare`, unless the round was recorded without that.

    If a pod does, it is part of the round's rules, because the two rounds have different optima.
    """
    if round_.snapshot is None or round_.scenario:
        return round_
    if recorded and (recorded.input, recorded.rules) == (round_.input, round_.rules):
        return round_
    try:
        snapshot = after_first_attempt(round_.snapshot)
    except KubestowError as error:
        return replace(round_, snapshot=None, error=str(error))
    if snapshot.pods is round_.snapshot.pods:
        return round_
    return replace(round_, snapshot=snapshot, rules=f"{round_.rules}, new pods fall back")
