"""Node affinity and inter-pod affinity."""

from .base import Int32, KubeModel, Texts, shared
from .label_selectors import NodeSelector, NodeSelectorTerm, SharedSelector


class PreferredSchedulingTerm(KubeModel):
    """A preferred node affinity term, with a weight of 1 to 100."""

    weight: Int32
    preference: NodeSelectorTerm = shared(NodeSelectorTerm)


class NodeAffinity(KubeModel):
    """Which nodes a pod must or would like to run on."""

    required_during_scheduling_ignored_during_execution: NodeSelector | None = None
    preferred_during_scheduling_ignored_during_execution: tuple[PreferredSchedulingTerm, ...] = ()

    @property
    def required(self) -> NodeSelector | None:
        """The hard selector, or None."""
        return self.required_during_scheduling_ignored_during_execution

    @property
    def preferred(self) -> tuple[PreferredSchedulingTerm, ...]:
        """The preferred terms."""
        return self.preferred_during_scheduling_ignored_during_execution


class PodAffinityTerm(KubeModel):
    """A set of pods, and the topology key of the domains to share with them or to avoid.

    Namespaces: the listed ones and those that `namespace_selector` selects; the pod's own if neither is
    given.
    """

    label_selector: SharedSelector = None
    namespaces: Texts = ()
    namespace_selector: SharedSelector = None
    topology_key: str
    match_label_keys: Texts = ()
    mismatch_label_keys: Texts = ()


class WeightedPodAffinityTerm(KubeModel):
    """A preferred pod affinity term, with a weight of 1 to 100."""

    weight: Int32
    pod_affinity_term: PodAffinityTerm


class PodAffinity(KubeModel):
    """The terms of `podAffinity` or `podAntiAffinity`."""

    required_during_scheduling_ignored_during_execution: tuple[PodAffinityTerm, ...] = ()
    preferred_during_scheduling_ignored_during_execution: tuple[WeightedPodAffinityTerm, ...] = ()

    @property
    def required(self) -> tuple[PodAffinityTerm, ...]:
        """The hard terms."""
        return self.required_during_scheduling_ignored_during_execution

    @property
    def preferred(self) -> tuple[WeightedPodAffinityTerm, ...]:
        """The preferred terms."""
        return self.preferred_during_scheduling_ignored_during_execution


class Affinity(KubeModel):
    """All affinities of a pod."""

    node_affinity: NodeAffinity | None = None
    pod_affinity: PodAffinity | None = None
    pod_anti_affinity: PodAffinity | None = None
