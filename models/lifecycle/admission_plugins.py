"""The optional admission plugins ExtendedResourceToleration and PodNodeSelector.

No object says whether an API server runs them, so that is inferred from the running pods.

Source: kubernetes plugin/pkg/admission/{extendedresourcetoleration,podnodeselector}.
"""

from functools import cached_property

from ..kubernetes import kueue
from ..kubernetes.annotations import NAMESPACE_NODE_SELECTOR
from ..kubernetes.pod import Pod, Toleration
from ..kubernetes.requests import is_extended_resource
from ..snapshot import Snapshot
from .daemons import is_mirror
from .owners import Owners, with_spec


def parse_node_selector(text: str) -> dict[str, str]:
    """Read a Namespace's node selector, such as `pool=web,disk=ssd`."""
    pairs = (item.partition("=") for item in text.split(","))
    return {key.strip(): value.strip() for key, equals, value in pairs if equals}


class AdmissionPlugins:
    """The changes that these plugins make to a snapshot's new pods."""

    def __init__(self, snapshot: Snapshot, owners: Owners) -> None:
        self._snapshot, self._owners = snapshot, owners

    def applied(self, pod: Pod) -> Pod:
        """Return a pod with its namespace's node selector and the tolerations of its extended resources."""
        if selector := self._selectors.get(pod.namespace):
            pod = with_spec(pod, node_selector=selector | pod.spec.node_selector)
        missing = [item for item in _resource_tolerations(pod) if item not in pod.spec.tolerations]
        if missing and self._adds_tolerations:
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
        selectors = {
            item.name: selector
            for item in self._snapshot.namespaces
            if (selector := parse_node_selector(item.metadata.annotations.get(NAMESPACE_NODE_SELECTOR, "")))
        }
        pods = [pod for pod in self._running if pod.namespace in selectors] if selectors else []
        is_on = any(selectors[pod.namespace].items() <= pod.spec.node_selector.items() for pod in pods)
        return selectors if is_on or not pods else {}

    @cached_property
    def _adds_tolerations(self) -> bool:
        """Whether the newest pod that can show it got the tolerations without its template having them."""
        for pod in reversed(self._running):
            expected = _resource_tolerations(pod)
            if any(item not in pod.spec.tolerations for item in expected):
                return False
            if not expected or kueue.POD_SET in pod.metadata.labels:  # a flavor may have added them
                continue
            template = self._owners.template(pod)
            if template and any(item not in template.spec.tolerations for item in expected):
                return True
        return False


def _resource_tolerations(pod: Pod) -> list[Toleration]:
    containers = (*pod.spec.containers, *pod.spec.init_containers)
    names = {name for item in containers for name in item.resources.requests if is_extended_resource(name)}
    return [Toleration(key=name, operator="Exists", effect="NoSchedule") for name in sorted(names)]
