"""Profiles: which plugins are called at which extension point, in which order, with which weight.

`profiles_of` turns a KubeSchedulerConfiguration into `Profile` objects. For each, `expand` merges the
`multiPoint` section with the default plugins, and then applies the sections of the single extension points.

Sources: kube-scheduler 1.34.1 apis/config/v1/default_plugins.go (mergePluginSet),
framework/runtime/framework.go (expandMultiPointPlugins, getScoreWeights).
"""

from collections.abc import Iterable, Mapping, Sequence
from dataclasses import field, replace
from functools import cached_property
from typing import Final, cast

from ...models.errors import KubestowError
from ...models.extensions import ACTIVE
from ...models.kubernetes.config import (
    GangSchedulingArgs,
    KubeSchedulerConfiguration,
    KubeSchedulerProfile,
    PluginArgs,
    PluginRef,
    PluginSet,
)
from ...models.kubernetes.features import FeatureGates
from ...models.lazy_dataclass import dataclass
from . import names
from .default_plugins import (
    BIND,
    FILTER,
    POINTS,
    POST_FILTER,
    PRE_BIND,
    PRE_FILTER,
    PRE_SCORE,
    QUEUE_SORT,
    RESERVE,
    SCORE,
    configuration_name,
)
from .registry import PluginEntry
from .releases import Release
from .workload_cycles import PROPOSAL, WorkloadCycle

_MULTI_POINT: Final = "multi_point"
_COSCHEDULING: Final = "Coscheduling"
_OUTSIDE_POD_CYCLE: Final = (
    names.GANG_SCHEDULING,
    names.TOPOLOGY_PLACEMENT_GENERATOR,
    names.POD_GROUP_PODS_COUNT,
    "DeferredPodScheduling",
    _COSCHEDULING,
)
"""Plugins that a profile may name although they have no part in the cycle of a single pending pod."""


@dataclass(frozen=True)
class Profile:
    """One scheduler of a configuration, with its plugins expanded.

    Attributes
    ----------
    scheduler_name : str
        The `schedulerName` with which pods select this profile.
    points : mapping
        Extension point to the names of its plugins, in the order in which they are called.
    weights : mapping
        Score plugin to its weight.
    plugins : mapping
        The release's plugins by name, including those that the profile does not call.
    workload_cycle : WorkloadCycle
        How the groups of its pods are scheduled.
    configured : KubeSchedulerProfile
        The profile as the configuration gives it.
    """

    scheduler_name: str
    points: Mapping[str, tuple[str, ...]]
    weights: Mapping[str, int]
    plugins: Mapping[str, PluginEntry]
    workload_cycle: WorkloadCycle
    configured: KubeSchedulerProfile
    _args: dict[str, PluginArgs] = field(default_factory=dict, init=False, repr=False, compare=False)

    def filters(self, plugin: str) -> bool:
        """Whether a plugin takes part in filtering."""
        return plugin in self.points[FILTER]

    def scores(self, plugin: str) -> bool:
        """Whether a plugin takes part in scoring."""
        return plugin in self.points[SCORE]

    def missing_state(self, late: str, early: str) -> frozenset[str]:
        """Return the plugins that run at the point `late` but need `early`, at which they are disabled.

        They read state that the missing step would have written, so every attempt that reaches them ends in
        an error.
        """
        return frozenset(
            name
            for name in self.points[late]
            if early in self.plugins[name].points
            and name not in self.points[early]
            and late not in self.plugins[name].stateless
        )

    def calls(self, plugin: str, *points: str) -> bool:
        """Whether a plugin is called at all of these points."""
        return all(plugin in self.points[point] for point in points)

    @cached_property
    def is_built_in(self) -> bool:
        """Whether it calls no user's plugin."""
        return all(map(names.BUILT_IN.issuperset, self.points.values()))

    @cached_property
    def preempts(self) -> bool:
        """Whether PostFilter reaches preemption.

        If DynamicResources comes first and its PreFilter is disabled, PostFilter ends with an error.
        """
        order = self.points[POST_FILTER]
        if names.DEFAULT_PREEMPTION not in order:
            return False
        before = order[: order.index(names.DEFAULT_PREEMPTION)]
        return names.DYNAMIC_RESOURCES not in before or self.calls(names.DYNAMIC_RESOURCES, PRE_FILTER)

    @cached_property
    def preempts_for_groups(self) -> bool:
        """Whether DefaultPreemption runs for pod groups."""
        name, point = names.DEFAULT_PREEMPTION, self.configured.plugins.pod_group_post_filter
        return name in self.points[POST_FILTER] and not point.disables(name)

    @cached_property
    def binds_volumes(self) -> bool:
        """Whether placing a pod binds volumes to its claims: Reserve assumes those that Filter found."""
        return self.calls(names.VOLUME_BINDING, PRE_FILTER, FILTER, RESERVE)

    @cached_property
    def filters_by_devices(self) -> bool:
        """Whether devices affect the placement of pods."""
        return self.calls(names.DYNAMIC_RESOURCES, PRE_FILTER, FILTER)

    @cached_property
    def requires_allocated_claims(self) -> bool:
        """Whether the profile can bind a pod only if its ResourceClaims are already allocated.

        This is the case if DynamicResources runs at PreFilter and at Reserve or PreBind, but not at Filter.
        It then allocates nothing itself and accepts any node.
        """
        devices = names.DYNAMIC_RESOURCES
        runs_at_binding = self.calls(devices, RESERVE) or self.calls(devices, PRE_BIND)
        return runs_at_binding and self.calls(devices, PRE_FILTER) and not self.calls(devices, FILTER)

    @cached_property
    def reserves_claims(self) -> bool:
        """Whether a placed pod is recorded as a consumer of its resource claims."""
        return self.calls(names.DYNAMIC_RESOURCES, PRE_FILTER, PRE_BIND)

    @cached_property
    def frees_claims(self) -> bool:
        """Whether PostFilter may deallocate a claim because of which Filter rejected the pod."""
        return self.filters_by_devices and self.calls(names.DYNAMIC_RESOURCES, POST_FILTER)

    @cached_property
    def rejectors(self) -> tuple[str, ...]:
        """The plugins that can reject a pod, in the order in which they are called."""
        return tuple(dict.fromkeys((*self.points[FILTER], *self.points[PRE_FILTER])))

    def with_quotas(self) -> Profile:
        """Return the profile with the QueueQuota filter inserted before NodeResourcesFit."""
        name, filters = names.QUEUE_QUOTA, list(self.points[FILTER])
        fit = names.NODE_RESOURCES_FIT
        filters.insert(filters.index(fit) if fit in filters else len(filters), name)
        points = {**self.points, PRE_FILTER: (*self.points[PRE_FILTER], name), FILTER: tuple(filters)}
        entry = PluginEntry(name, frozenset({PRE_FILTER, FILTER}), hints=False)
        return replace(self, points=points, plugins={**self.plugins, name: entry})

    def args(self, plugin: str) -> PluginArgs:
        """Return a plugin's arguments, upstream's defaults if none are configured."""
        if plugin not in self._args:
            self._args[plugin] = self.configured.args(plugin)
        return self._args[plugin]


def _merge(defaults: Sequence[PluginRef], custom: PluginSet) -> list[PluginRef]:
    """Apply a profile's set to the defaults: a plugin named again keeps its place, a new one comes last."""
    disabled = {ref.name for ref in custom.disabled}
    overrides = {ref.name: ref for ref in custom.enabled}
    retained = [] if "*" in disabled else [ref for ref in defaults if ref.name not in disabled]
    merged = [overrides.get(ref.name, ref) for ref in retained]
    replaced = {ref.name for ref in merged}
    return merged + [ref for ref in custom.enabled if ref.name not in replaced]


def _plugins_at(
    point: str, specific: PluginSet, multi: Sequence[PluginRef], plugins: Mapping[str, PluginEntry]
) -> tuple[str, ...]:
    """List the plugins of one extension point: overrides first, then multiPoint's, then the rest."""
    enabled = list(dict.fromkeys(ref.name for ref in specific.enabled))
    disabled = {ref.name for ref in specific.disabled}
    if "*" in disabled:
        return tuple(enabled)
    from_multi = [r.name for r in multi if point in plugins[r.name].points and r.name not in disabled]
    overrides = [name for name in enabled if name in from_multi]
    inherited = [name for name in from_multi if name not in overrides]
    return (*overrides, *inherited, *(name for name in enabled if name not in overrides))


def _check(
    profile: KubeSchedulerProfile, refs: Iterable[tuple[str, PluginRef]], available: Mapping[str, PluginEntry]
) -> None:
    """Raise `KubestowError` if a plugin is unknown, lacks its extension point, or is listed twice."""
    seen: set[tuple[str, str]] = set()
    for point, ref in refs:
        point_name = configuration_name(point)
        where = f"KubeSchedulerConfiguration: profile {profile.scheduler_name}: plugins.{point_name}"
        if ref.name not in available:
            listed = ", ".join(available)
            raise KubestowError(f"{where}: unknown plugin {ref.name!r}; choose from {listed}")
        if point != _MULTI_POINT and point not in available[ref.name].points:
            points = ", ".join(
                configuration_name(each_point)
                for each_point in POINTS
                if each_point in available[ref.name].points
            )
            raise KubestowError(
                f"{where}: plugin {ref.name} has no extension point {point_name!r}; it has {points}"
            )
        if (point, ref.name) in seen:
            raise KubestowError(f"{where}.enabled: plugin {ref.name} is listed twice; remove one")
        seen.add((point, ref.name))


def expand(profile: KubeSchedulerProfile, release: Release, gates: FeatureGates) -> Profile:
    """Expand a configured profile.

    Parameters
    ----------
    profile : KubeSchedulerProfile
    release : Release
        The release that provides the plugins.
    gates : FeatureGates
        The gates that determine which plugins are enabled by default.

    Raises
    ------
    KubestowError
        If a plugin is unknown or lacks the extension point, or if QueueSort or Bind has no plugin.
        kube-scheduler does not start with such a profile.
    """
    plugins = profile.plugins
    available = release.enabling(gates.on).plugins
    sets: dict[str, PluginSet] = {point: getattr(plugins, point) for point in POINTS}
    sets[_MULTI_POINT] = plugins.multi_point
    # Coscheduling has its own queue sort, which is not modelled; PrioritySort takes its place.
    if plugins.queue_sort.enables(_COSCHEDULING) or plugins.multi_point.enables(_COSCHEDULING):
        sets[QUEUE_SORT] = PluginSet(enabled=(PluginRef(name=names.PRIORITY_SORT),))
    outside = (
        *_OUTSIDE_POD_CYCLE,
        *(e.name for e in ACTIVE if e.kind in ("placement plugin", "reserve plugin")),
    )
    for point, chosen in sets.items():
        enabled = tuple(ref for ref in chosen.enabled if ref.name not in outside)
        sets[point] = chosen.model_copy(update={"enabled": enabled})
    _check(profile, ((point, ref) for point, chosen in sets.items() for ref in chosen.enabled), available)
    defaults = [
        PluginRef(name=entry.name, weight=entry.weight)
        for entry in available.values()
        if entry.gate is None or gates.enabled(entry.gate)
    ]
    multi = _merge(defaults, sets[_MULTI_POINT])
    points = {point: _plugins_at(point, sets[point], multi, available) for point in POINTS}
    if any(available[name].alone for name in points[SCORE]):
        for point in (PRE_SCORE, SCORE):
            points[point] = tuple(name for name in points[point] if name not in names.BUILT_IN)
    where = f"KubeSchedulerConfiguration: profile {profile.scheduler_name}"
    if points[QUEUE_SORT] != (names.PRIORITY_SORT,):
        raise KubestowError(f"{where}: plugins.queueSort: exactly {names.PRIORITY_SORT} must be enabled")
    if not points[BIND]:
        raise KubestowError(f"{where}: plugins.bind: {names.DEFAULT_BINDER} must be enabled")
    weights: dict[str, int] = {}
    for ref in (*sets[SCORE].enabled, *multi):
        if SCORE in available[ref.name].points:
            weights.setdefault(ref.name, ref.weight or 1)
    return Profile(
        scheduler_name=profile.scheduler_name,
        points=points,
        weights={name: weights.get(name, 1) for name in points[SCORE]},
        plugins=available,
        workload_cycle=_workload_cycle(profile, release),
        configured=profile,
    )


def _workload_cycle(profile: KubeSchedulerProfile, release: Release) -> WorkloadCycle:
    """Return the variant of the workload cycle that a profile selects."""
    args = cast("GangSchedulingArgs", profile.args(names.GANG_SCHEDULING))
    if args.workload_cycle == "Proposal":
        return PROPOSAL
    return release.current_cycle if args.workload_cycle == "Current" else release.workload_cycle


def profiles_of(
    configuration: KubeSchedulerConfiguration | None, release: Release, gates: FeatureGates, *, file: str = ""
) -> dict[str, Profile]:
    """Return all profiles of a configuration by schedulerName; one default profile if there is none.

    `file` names the source of the configuration in error messages.
    """
    configured = (configuration or KubeSchedulerConfiguration()).profiles
    try:
        return {profile.scheduler_name: expand(profile, release, gates) for profile in configured}
    except KubestowError as error:
        raise KubestowError(f"{file}: {error}" if file else str(error)) from None
