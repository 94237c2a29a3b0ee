"""Get a cluster from a file, a live cluster, a bundled instance or builders."""

from __future__ import annotations

from dataclasses import field, replace
from functools import cached_property
from typing import TYPE_CHECKING, Any, Final

from ..models.errors import KubestowError
from ..models.extensions import ACTIVE
from ..models.kubernetes.kube_version import DEFAULT_KUBE_VERSION, DEFAULT_RELEASE_NOTE, KubeVersion
from ..models.lazy_dataclass import dataclass
from ..models.notes import Note
from ..models.plan_model import LoadOptions
from ..models.snapshot import Snapshot
from ..models.tiers import CUSTOM_TIERS
from ..runtime.progress import ProgressListener, ignore_progress
from .arguments import require_integer, require_list, require_one_of, require_string
from .frames import Frame, frame
from .shown import Shown

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence
    from datetime import datetime
    from pathlib import Path

    from rich.console import RenderableType

    from ..models.extensions import Extension
    from ..models.kubernetes.config import Plugins

type Instance = "Cluster | Snapshot | str | Path | Sequence[str | Path]"
"""A cluster, or a source that `load` accepts."""

QUOTAS_IGNORED: Final = "ignoring the quotas of job queues"
"""The note by which a result records `without_quotas`."""


@dataclass(frozen=True, eq=False, repr=False)
class Cluster(Shown):
    """A cluster with its pending pods: one round.

    Attributes
    ----------
    snapshot : Snapshot
        The Kubernetes objects.
    knobs : mapping
        The parameters that were passed to `generate`.
    load_options : LoadOptions or None
        The options that were passed to `load`, if any. Results record them for `check`.
    """

    snapshot: Snapshot
    knobs: Mapping[str, int | float | str] = field(default_factory=dict)
    load_options: LoadOptions | None = None

    @property
    def name(self) -> str:
        """The name of the file, bundled instance or live cluster."""
        return self.snapshot.name

    @property
    def notes(self) -> tuple[str, ...]:
        """Warnings about the input, such as unknown fields and missing kinds."""
        idle = (f"{each} applies only to simulations" for each in ACTIVE if each.kind == "reserve plugin")
        return (*self._input_notes, *disabled_plugin_notes(self.snapshot), *idle)

    @cached_property
    def _input_notes(self) -> tuple[str, ...]:
        from ..framework.rules.hierarchy import overlooked_parents
        from ..instances.notes.capacity_names import capacity_name_notes
        from ..instances.notes.missing_kinds import missing_kinds
        from ..instances.notes.patch_releases import patch_notes
        from ..instances.notes.unmodelled import gap_notes, ignored_kinds, unmodelled

        snapshot = self.snapshot
        detected = [Note.of(snapshot.release_note, "routine")] if snapshot.release_note else []
        return (
            *gap_notes(snapshot),
            *ignored_kinds(snapshot),
            *snapshot.notes,
            *unmodelled(snapshot),
            *missing_kinds(snapshot),
            *capacity_name_notes(snapshot),
            *overlooked_parents(snapshot),
            *patch_notes(snapshot),
            *detected,
        )

    def report(self) -> RenderableType:
        """Return a one-line count of nodes and pods."""
        from rich.text import Text

        from ..reports.terminal.text import count

        pods = [pod for pod in self.snapshot.pods if not pod.is_terminal]
        running = sum(bool(pod.spec.node_name) for pod in pods)
        return Text(
            f"{self.name}: {count(len(self.snapshot.nodes), 'node')}, "
            f"{count(running, 'running pod')}, {count(len(pods) - running, 'pending pod')}, "
            f"kube-scheduler {self.snapshot.kube_version}"
        )

    def without_quotas(self) -> Cluster:
        """Return the cluster as if its job queues had no quotas (docs/gangs.md)."""
        notes = (*self.snapshot.notes, QUOTAS_IGNORED)
        return replace(self, snapshot=replace(self.snapshot, quotas=(), ignores_quotas=True, notes=notes))

    def assuming_harmless(self, *names: str) -> Cluster:
        """Return the cluster without conditions for some unmodelled keys, fields or kinds."""
        for name in names:
            require_string("names", name)
        notes = (*self.snapshot.notes, *(f"assuming that {name} is harmless" for name in names))
        harmless = (*self.snapshot.harmless, *names)
        return replace(self, snapshot=replace(self.snapshot, harmless=harmless, notes=notes))

    def to_frame(self) -> Frame:
        """Return a data frame with a row for each pod: namespace, name, node (None if pending), priority."""
        return frame(
            {
                "namespace": pod.namespace,
                "pod": pod.name,
                "node": pod.spec.node_name or None,
                "priority": pod.spec.priority or 0,
                "phase": pod.status.phase or None,
            }
            for pod in self.snapshot.pods
        )

    def to_manifest(self) -> str:
        """Return the fields that affect scheduling, as YAML."""
        from .builders.rounds import manifest

        return manifest(self.snapshot)


def load(
    source: str | Path | Sequence[str | Path],
    *,
    input_format: str = "manifests",
    format_options: str = "",
    kube_version: str | None = None,
    now: datetime | None = None,
    expand: bool | None = None,
    feature_gates: str = "",
    scheduler_profiles: Mapping[str, str] | None = None,
    watch: ProgressListener = ignore_progress,
    keep_documents: bool = False,
) -> Cluster:
    """Load a cluster, as the command line does.

    Parameters
    ----------
    source : str, Path or sequence
        A file or folder of manifests, the name of a bundled instance, or a list of those that form one
        cluster. For openb, its node and pod files.
    input_format, format_options : str
        `manifests`, or `openb` with options such as `"nodes=80,shuffle=1"` (docs/input.md).
    kube_version : str, optional
        The kube-scheduler release, 1.33 to 1.38. Default: the API server's, the newest kubelet's, or 1.36.
    now : datetime, optional
        The time of the round; the newest timestamp of the input by default.
    expand : bool, optional
        True creates the missing pods and claims of all workloads, and False none. By default, hand-written
        workloads that have no pod get them.
    feature_gates : str
        ``"Name=false,..."``
    scheduler_profiles : mapping, optional
        Scheduler names, each with the kube-scheduler profile that models it.
    watch : callable
        Called with the progress of loading.
    keep_documents : bool
        Keep the documents of a pipe in memory, for a scheduler binary or program. Files are read again.

    Raises
    ------
    InputError
        If the input is unreadable or invalid.
    """
    from ..instances import catalogue
    from ..instances.manifests import load_snapshot
    from ..instances.sources import joint_name
    from ..models.kubernetes.features import FeatureGates

    require_string("feature_gates", feature_gates)
    version = None if kube_version is None else release(kube_version)
    require_one_of("input_format", input_format, ("manifests", "openb"))
    require_string("format_options", format_options)
    if input_format == "openb":
        if not isinstance(source, list | tuple) or len(source) != 2:
            raise KubestowError("source: openb is two files; pass [nodes, pods]")
        files = [str(file) for file in source]
        trace = openb(
            files, format_options, kube_version=version, now=now, feature_gates=feature_gates, watch=watch
        )
        name = " ".join(["openb", *filter(None, format_options.split(","))])
        return Cluster(replace(trace.snapshot, name=name))
    if format_options:
        raise KubestowError('format_options requires input_format="openb"')
    listed = source if isinstance(source, list | tuple) else [source]
    sources = [each if isinstance(each, str) else str(each) for each in listed]
    if not sources:
        raise KubestowError("source: is an empty list; pass a file or folder")
    paths = [catalogue.locate(each) for each in sources]
    snapshot = load_snapshot(
        paths,
        now=now,
        expand=expand,
        feature_gates=FeatureGates.parse(feature_gates),
        listener=watch,
        keep_documents=keep_documents,
    )
    if paths != sources:  # a bundled instance has a fixed release, so none is detected or noted
        version = version or snapshot.kube_version
    loaded = _finish_loading(replace(snapshot, name=joint_name(sources)), version, scheduler_profiles)
    options = LoadOptions(
        kube_version=kube_version,
        now=now.isoformat() if now else None,
        expand=bool(expand),
        expand_hand_written=expand is None and snapshot.is_expanded,
        feature_gates=feature_gates,
        scheduler_profiles=dict(scheduler_profiles or {}),
    )
    return loaded if options == LoadOptions() else replace(loaded, load_options=options)


def live(
    *,
    context: str = "",
    kubeconfig: str = "",
    kube_version: str | None = None,
    now: datetime | None = None,
    expand: bool | None = None,
    feature_gates: str = "",
    scheduler_profiles: Mapping[str, str] | None = None,
    watch: ProgressListener = ignore_progress,
    annotations: Sequence[str] = (),
    kinds: str = "",
) -> Cluster:
    """Load kubectl's current cluster, using list requests only (docs/live.md).

    Parameters
    ----------
    context, kubeconfig : str
        Passed to kubectl; empty uses its default.
    kube_version, now, expand, feature_gates, scheduler_profiles, watch
        As in `load`.
    annotations : sequence of str
        Custom annotations to keep, such as a pod's weight or a node's price.
    kinds : str
        A file of WorkloadKind objects, whose kinds are listed too.

    Raises
    ------
    KubestowError
        If the cluster is unreachable, or nodes or pods cannot be listed.
    """
    from ..instances.live.cluster import Target, live_snapshot
    from ..models.kubernetes.features import FeatureGates

    require_string("feature_gates", feature_gates)
    version = None if kube_version is None else release(kube_version)
    require_list("annotations", annotations)
    snapshot = live_snapshot(
        Target(context, kubeconfig, kinds),
        annotations=annotations,
        now=now,
        expand=expand,
        feature_gates=FeatureGates.parse(feature_gates),
        listener=watch,
    )
    return _finish_loading(snapshot, version, scheduler_profiles)


def openb(
    files: Sequence[str],
    options: str,
    *,
    kube_version: KubeVersion | None,
    now: datetime | None,
    feature_gates: str,
    watch: ProgressListener,
) -> Cluster:
    """Load the openb trace from its node and pod files (docs/input.md)."""
    from ..instances.traces.openb import load_openb
    from ..instances.traces.openb_options import OpenbOptions
    from ..models.kubernetes.features import FeatureGates

    gates, parsed = FeatureGates.parse(feature_gates), OpenbOptions.parse(options)
    snapshot = load_openb(files[0], files[1], parsed, now=now, feature_gates=gates, listener=watch)
    return Cluster(replace(snapshot, kube_version=kube_version or snapshot.kube_version))


def with_release(snapshot: Snapshot, version: KubeVersion | None) -> Snapshot:
    """Apply the chosen release, or else note where the release comes from."""
    if version:
        return replace(snapshot, kube_version=version, release_note="")
    return replace(snapshot, release_note=snapshot.release_note or Note(DEFAULT_RELEASE_NOTE, "default"))


def _finish_loading(
    snapshot: Snapshot, version: KubeVersion | None, profiles: Mapping[str, str] | None
) -> Cluster:
    from ..comparison.first_attempt import after_first_attempt
    from ..instances.profiles import with_profiles

    return Cluster(after_first_attempt(with_release(with_profiles(snapshot, profiles or {}), version)))


def cluster(
    *objects: Any,
    name: str = "cluster",
    kube_version: str = DEFAULT_KUBE_VERSION,
    feature_gates: str = "",
    configuration: Mapping[str, Any] | None = None,
) -> Cluster:
    """Create a cluster from builders, objects and iterables of either.

    Parameters
    ----------
    configuration : mapping, optional
        A KubeSchedulerConfiguration as in a file.

    Raises
    ------
    KubestowError
        If an object is invalid or duplicated.
    """
    from ..comparison.first_attempt import after_first_attempt
    from .builders.rounds import snapshot_of
    from .checks import admissible

    require_string("feature_gates", feature_gates)
    version = release(kube_version).value
    built = snapshot_of(
        *objects, name=name, gates=feature_gates, configuration=configuration, release=version
    )
    return Cluster(after_first_attempt(admissible(built)))


def generate(
    family: str, seed: int = 0, *, kube_version: str = DEFAULT_KUBE_VERSION, **knobs: int | float | str
) -> Cluster:
    """Generate a synthetic cluster (docs/reference/generators.md).

    Parameters
    ----------
    family : str
        As `kubestow generate` lists it.
    seed : int
        The same seed gives the same cluster.
    kube_version : str
        As in `load`.
    **knobs
        Parameters of the family.

    Raises
    ------
    KubestowError
        If the family or a parameter is unknown, or a value is out of range.
    """
    from ..instances.generators import registry
    from ..instances.manifests import snapshot_of

    version = release(kube_version)
    require_integer("seed", seed, 0)
    require_string("family", family)
    snapshot = snapshot_of(registry.generate(family, seed, **knobs), name=f"{family}-{seed}")
    return Cluster(replace(snapshot, kube_version=version), knobs)


def release(version: str, argument: str = "kube_version") -> KubeVersion:
    """Parse an argument that names a Kubernetes release."""
    require_string(argument, version)
    return KubeVersion.parse(version, option=argument)


def cluster_from(instance: Instance) -> Cluster:
    """Return an instance as a cluster, loading it if it is a path or a bundled name."""
    if isinstance(instance, Snapshot):
        return Cluster(instance)
    return instance if isinstance(instance, Cluster) else load(instance)


def disabled_plugin_notes(snapshot: Snapshot) -> Iterator[str]:
    """Yield a note for each custom plugin that a profile switches off, as with `disabled: [{name: "*"}]`."""
    for profile in snapshot.configuration.profiles if snapshot.configuration else ():
        for extension in ACTIVE:
            if not _is_enabled(extension, profile.plugins):
                yield f"{extension} is disabled in the profile {profile.scheduler_name}; enable it there"


def _is_enabled(extension: Extension, plugins: Plugins) -> bool:
    if extension.kind == "placement plugin":
        from ..framework.workload.interfaces import CUSTOM_PLACEMENT_PLUGINS, enabled_roles

        return bool(enabled_roles(CUSTOM_PLACEMENT_PLUGINS[extension.name], plugins))
    points = {"constraint": plugins.filter, "score plugin": plugins.score, "reserve plugin": plugins.reserve}
    return extension.kind not in points or plugins.runs(extension.name, points[extension.kind])


def planner_cluster(instance: Instance) -> Cluster:
    """Return an instance for a planner that has its own objective, with a note on each custom tier."""
    loaded = cluster_from(instance)
    notes = [f"tier {name} is ignored, because this operation has its own objective" for name in CUSTOM_TIERS]
    if not notes:
        return loaded
    snapshot = replace(loaded.snapshot, ignores_custom_tiers=True, notes=(*loaded.snapshot.notes, *notes))
    return replace(loaded, snapshot=snapshot)


def weighted(cluster: Cluster, weight_by: str | None) -> Cluster:
    """Return a cluster whose placed pods are weighted (docs/model.md); None changes nothing."""
    if weight_by is None:
        return cluster
    require_string("weight_by", weight_by)
    return replace(
        cluster, snapshot=replace(cluster.snapshot, weight_by="" if weight_by == "pods" else weight_by)
    )
