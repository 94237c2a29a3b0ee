"""The admission plugins ExtendedResourceToleration, PodNodeSelector and PodTolerationRestriction.

They are optional, and no object says whether an API server runs them. AKS, EKS and GKE always run the first.
OpenShift runs the others, and its own variant of the second. Elsewhere it is inferred from the running pods.

Sources: kubernetes plugin/pkg/admission; openshift/kubernetes openshift-kube-apiserver/admission; the list
of admission controllers in the EKS user guide.
"""

from collections.abc import Collection
from functools import cached_property
from typing import Final

from pydantic import TypeAdapter, ValidationError

from ..kubernetes import kueue_keys
from ..kubernetes.annotations import DEFAULT_TOLERATIONS, NAMESPACE_NODE_SELECTOR, PROJECT_NODE_SELECTOR
from ..kubernetes.distributions import Distribution, distribution_of
from ..kubernetes.pod import Pod, Toleration
from ..kubernetes.requests import is_extended_resource
from ..snapshot import Snapshot
from .daemons import is_mirror
from .owners import Owners, with_spec
from .quotas import is_best_effort

_MEMORY_PRESSURE: Final = Toleration(
    key="node.kubernetes.io/memory-pressure", operator="Exists", effect="NoSchedule"
)


def parse_node_selector(text: str) -> dict[str, str]:
    """Read a Namespace's node selector, such as `pool=web,disk=ssd`."""
    pairs = (item.partition("=") for item in text.split(","))
    return {key.strip(): value.strip() for key, equals, value in pairs if equals}


def parse_tolerations(text: str) -> tuple[Toleration, ...]:
    """Read a Namespace's JSON list of default tolerations; empty if it is invalid."""
    try:
        return TypeAdapter(tuple[Toleration, ...]).validate_json(text) if text else ()
    except ValidationError:
        return ()


class AdmissionPlugins:
    """The changes that these plugins make to a snapshot's new pods."""

    def __init__(self, snapshot: Snapshot, owners: Owners) -> None:
        self._snapshot, self._owners = snapshot, owners

    def applied(self, pod: Pod) -> Pod:
        """Return a pod with the node selector and tolerations that the plugins add."""
        if selector := self._selectors.get(pod.namespace):
            pod = with_spec(pod, node_selector=selector | pod.spec.node_selector)
        added = [*self._default_tolerations.get(pod.namespace, ())]
        if self._distribution == "OpenShift" and not is_best_effort(pod):
            added.append(_MEMORY_PRESSURE)
        for_resources = [item for item in _resource_tolerations(pod) if item not in pod.spec.tolerations]
        if for_resources and self._adds_tolerations:
            added += for_resources
        if missing := [item for item in dict.fromkeys(added) if item not in pod.spec.tolerations]:
            pod = with_spec(pod, tolerations=(*pod.spec.tolerations, *missing))
        return pod

    def rejection(self, pod: Pod) -> str:
        """Return why PodNodeSelector rejects a pod, or an empty string."""
        selector = self._selectors.get(pod.namespace, {})
        if all(pod.spec.node_selector.get(key, value) == value for key, value in selector.items()):
            return ""
        return f"Namespace {pod.namespace}: its node selector conflicts with the pod's"

    @cached_property
    def _running(self) -> list[Pod]:
        """The running pods, oldest first."""
        pods = (pod for pod in self._snapshot.pods if pod.spec.node_name and not is_mirror(pod))
        return sorted(pods, key=lambda pod: pod.metadata.creation_timestamp or self._snapshot.now)

    @cached_property
    def _selectors(self) -> dict[str, dict[str, str]]:
        """The selectors by namespace; none if those namespaces run pods, of which none has its selector."""
        selectors = {}
        for item in self._snapshot.namespaces:
            annotations = item.metadata.annotations
            text = annotations.get(NAMESPACE_NODE_SELECTOR, annotations.get(PROJECT_NODE_SELECTOR, ""))
            if selector := parse_node_selector(text):
                selectors[item.name] = selector
        pods = self._witnesses(selectors)
        is_on = any(selectors[pod.namespace].items() <= pod.spec.node_selector.items() for pod in pods)
        return selectors if is_on or not pods else {}

    @cached_property
    def _default_tolerations(self) -> dict[str, tuple[Toleration, ...]]:
        """The default tolerations by namespace, unless the running pods show that the plugin is off."""
        defaults = {
            item.name: tolerations
            for item in self._snapshot.namespaces
            if (tolerations := parse_tolerations(item.metadata.annotations.get(DEFAULT_TOLERATIONS, "")))
        }
        pods = self._witnesses(defaults)
        is_on = any(set(defaults[pod.namespace]) <= set(pod.spec.tolerations) for pod in pods)
        return defaults if is_on or not pods else {}

    def _witnesses(self, namespaces: Collection[str]) -> list[Pod]:
        """Return the pods that show whether a plugin for some namespaces is on. OpenShift needs none."""
        if not namespaces or self._distribution == "OpenShift":
            return []
        return [pod for pod in self._running if pod.namespace in namespaces]

    @cached_property
    def _distribution(self) -> Distribution | None:
        return distribution_of(self._snapshot.nodes, self._snapshot.namespaces)

    @cached_property
    def _adds_tolerations(self) -> bool:
        """Whether the newest pod that can show it got the tolerations without its template having them."""
        if self._distribution in ("AKS", "EKS", "GKE"):
            return True
        for pod in reversed(self._running):
            expected = _resource_tolerations(pod)
            if any(item not in pod.spec.tolerations for item in expected):
                return False
            if not expected or kueue_keys.POD_SET in pod.metadata.labels:  # a flavor may have added them
                continue
            template = self._owners.template(pod)
            if template and any(item not in template.spec.tolerations for item in expected):
                return True
        return False


def _resource_tolerations(pod: Pod) -> list[Toleration]:
    containers = (*pod.spec.containers, *pod.spec.init_containers)
    names = {name for item in containers for name in item.resources.requests if is_extended_resource(name)}
    return [Toleration(key=name, operator="Exists", effect="NoSchedule") for name in sorted(names)]
