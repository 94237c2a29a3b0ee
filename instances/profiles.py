"""Use kube-scheduler profiles as substitutes for other schedulers."""

import os
from collections import Counter
from collections.abc import Iterable, Mapping
from dataclasses import replace

from ..models.errors import OptionError
from ..models.kubernetes.config import KubeSchedulerConfiguration
from ..models.snapshot import Snapshot
from .notes.unmodelled import with_pod_count

_DEFAULT = "default-scheduler"


def names_configuration(argument: str, folder: str = ".") -> bool:
    """Whether a scheduler or profile is given as the file of a KubeSchedulerConfiguration."""
    is_one_path = len(argument.split()) == 1 or os.path.isfile(os.path.join(folder, argument))
    return argument.lower().endswith((".yaml", ".yml", ".json")) and is_one_path


def with_profiles(snapshot: Snapshot, mapping: Mapping[str, str]) -> Snapshot:
    """Give each scheduler name a copy of the profile that it maps to."""
    if not mapping:
        return snapshot
    configuration = snapshot.configuration or KubeSchedulerConfiguration()
    profiles = {item.scheduler_name: item for item in configuration.profiles}
    pods = Counter(pod.spec.scheduler_name for pod in snapshot.pods if not pod.is_terminal)
    notes = list(snapshot.notes)
    for name, target in mapping.items():
        if target not in profiles:
            raise OptionError(
                "--scheduler-profile", f"there is no profile {target!r}; choose from {', '.join(profiles)}"
            )
        profiles[name] = profiles[target].model_copy(update={"scheduler_name": name})
        text = (
            f"scheduler {name} is modelled by a kube-scheduler profile; greedy results are kube-scheduler's"
        )
        notes.append(with_pod_count(text, pods[name]))
    configuration = configuration.model_copy(update={"profiles": tuple(profiles.values())})
    return replace(snapshot, configuration=configuration, notes=tuple(dict.fromkeys(notes)))


def with_default_profiles(snapshot: Snapshot, names: Iterable[str]) -> Snapshot:
    """Map the scheduler names that have no profile to the default one, else the first."""
    profile_names = [
        item.scheduler_name for item in (snapshot.configuration or KubeSchedulerConfiguration()).profiles
    ]
    default = _DEFAULT if _DEFAULT in profile_names else profile_names[0]
    without_profile = sorted({*names} - {*profile_names})
    return with_profiles(snapshot, dict.fromkeys(without_profile, default))
