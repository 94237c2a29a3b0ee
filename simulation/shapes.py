"""Compute the *shape* of a pod: a key that is equal for pods that no scheduling rule can distinguish.

Pods of one shape share slots in the simulation's index. The shape consists of the spec without the node, the
namespace, the labels, the controller, and the fallback criteria that currently hold (KEP-3990). A pod with
volumes or ResourceClaims has a shape of its own, and so has one whose status reports its containers or
resources. A pod's group is part of its shape only if the index has groups (`IndexUpdater.has_groups`).

A hard spread constraint *falls back*, and becomes soft, when its fallback criteria hold.
"""

from __future__ import annotations

from dataclasses import dataclass
from datetime import UTC, datetime
from typing import TYPE_CHECKING, Final, cast

from ..framework.definitions import names
from ..framework.index.fallback import criteria_held, falls_back, may_fall_back, preemption_failed

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable, Mapping

    from ..framework.definitions.profile import Profile
    from ..models.kubernetes.config import PodTopologySpreadArgs
    from ..models.kubernetes.features import FeatureGates
    from ..models.kubernetes.pod import Pod, PodSpec

_NO_CRITERIA: Final[frozenset[str]] = frozenset()
_MAX_CACHED_SPECS: Final = 4096


@dataclass(slots=True)
class _CachedSpec:
    """Cached properties of a specification that many pods share.

    Attributes
    ----------
    spec : PodSpec
    text : str
        The specification as JSON, without the node.
    is_unique : bool
        Whether each pod with this spec has a shape of its own.
    may_fall_back : bool
        Whether a constraint may fall back.
    labels : dict
        The labels of the last pod seen with this spec.
    label_pairs : tuple
        Those labels as sorted pairs.
    """

    spec: PodSpec
    text: str
    is_unique: bool
    may_fall_back: bool
    labels: dict[str, str] | None = None
    label_pairs: tuple[tuple[str, str], ...] = ()


class Shapes:
    """Computes and caches the shape (equivalence key) of each pod.

    Parameters
    ----------
    profiles : mapping
        By scheduler name.
    gates : FeatureGates
    now : callable
        Returns the current virtual time.
    pod_count : callable
        Returns the number of pods in the index, which limits the size of the cache.
    """

    def __init__(
        self,
        profiles: Mapping[str, Profile],
        gates: FeatureGates,
        now: Callable[[], datetime],
        pod_count: Callable[[], int],
    ) -> None:
        self._now = now
        self._pod_count = pod_count
        self._fallback_enabled = gates.enabled("PodTopologySpreadFallbackMode")
        self._spread_args = {name: _spread_args(profile) for name, profile in profiles.items()}
        self._profiles_with_default_fallback = {
            name
            for name, args in self._spread_args.items()
            if any(c.fallback_criteria for c in args.default_constraints)
        }
        self._specs: dict[int, _CachedSpec] = {}
        self._ignored_fields = {"node_name"}

    def distinguish_groups(self, *, on: bool) -> None:
        """Set whether the members of different pod groups have different shapes."""
        ignored = {"node_name"} if on else {"node_name", "scheduling_group"}
        if ignored != self._ignored_fields:
            self._ignored_fields, self._specs = ignored, {}

    def of(self, pod: Pod) -> Hashable:
        """Return a key that is equal only for pods that no rule can distinguish."""
        spec, metadata = pod.spec, pod.metadata
        cached = self._cached_spec(pod)
        labels = metadata.labels
        if cached.labels is not labels:
            cached.labels, cached.label_pairs = labels, tuple(sorted(labels.items()))
        owner = metadata.controller if metadata.owner_references else None
        return (
            cached.text,
            metadata.namespace,
            cached.label_pairs,
            None if owner is None else (owner.api_version, owner.kind, owner.name),
            self.criteria_met(pod) if cached.may_fall_back and not spec.node_name else _NO_CRITERIA,
            metadata.key if cached.is_unique or pod.status.container_statuses or pod.status.resources else "",
        )

    def equivalent(self, old: Pod, new: Pod) -> bool:
        """Whether two versions of a pod differ only in their node and time-dependent state."""
        if old.metadata is not new.metadata:
            if old.metadata.labels != new.metadata.labels:
                return False
            if old.metadata.controller != new.metadata.controller:
                return False
        return old.spec is new.spec or self._cached_spec(old).text == self._cached_spec(new).text

    def retain(self, pods: Iterable[Pod]) -> None:
        """Drop the cached specs that none of these pods uses."""
        live = {id(pod.spec) for pod in pods}
        self._specs = {key: spec for key, spec in self._specs.items() if key in live}

    def criteria_met(self, pod: Pod) -> frozenset[str]:
        """Return the fallback criteria that hold for a pod now."""
        name = pod.spec.scheduler_name
        args = self._spread_args.get(name)
        if args is None or not self._fallback_enabled:
            return _NO_CRITERIA
        if not pod.spec.topology_spread_constraints and name not in self._profiles_with_default_fallback:
            return _NO_CRITERIA
        return criteria_held(pod, args, self._now())

    def may_fall_back(self, pod: Pod) -> bool:
        """Whether any constraint of a pod may fall back, which depends on the time of each attempt."""
        return self._cached_spec(pod).may_fall_back

    def awaits_fallback(self, pod: Pod) -> bool:
        """Whether a failed attempt, or time alone, may change the fallback criteria that a pod meets."""
        if not self.may_fall_back(pod):
            return False
        args, never = self._spread_args[pod.spec.scheduler_name], datetime.max.replace(tzinfo=UTC)
        return not preemption_failed(pod) or self.criteria_met(pod) != criteria_held(pod, args, never)

    def fallback_keys(self, pod: Pod, *, by_default: bool) -> list[str]:
        """Return the topology keys of a waiting pod's constraints that have fallen back now.

        `by_default` means that it has a controller or service, so default constraints apply.
        """
        constraints = pod.spec.topology_spread_constraints
        if not constraints and by_default:
            constraints = self._spread_args[pod.spec.scheduler_name].default_constraints
        met = self.criteria_met(pod)
        return [c.topology_key for c in constraints if c.is_hard and falls_back(c.fallback_criteria, met)]

    def _cached_spec(self, pod: Pod) -> _CachedSpec:
        """Return the cached properties of a pod's specification."""
        spec = pod.spec
        cached = self._specs.get(id(spec))
        if cached is None:
            if len(self._specs) > 2 * self._pod_count() + _MAX_CACHED_SPECS:
                self._specs.clear()
            args = self._spread_args.get(spec.scheduler_name) if self._fallback_enabled else None
            cached = self._specs[id(spec)] = _CachedSpec(
                spec,
                spec.model_dump_json(exclude=self._ignored_fields, exclude_defaults=True),
                is_unique=bool(spec.volumes or spec.resource_claims),
                may_fall_back=args is not None and may_fall_back(pod, args),
            )
        return cached


def _spread_args(profile: Profile) -> PodTopologySpreadArgs:
    return cast("PodTopologySpreadArgs", profile.args(names.POD_TOPOLOGY_SPREAD))
