"""A packing instance, and its manifests: empty nodes and pending pods."""

from collections.abc import Iterator
from dataclasses import dataclass, field
from typing import Final

from kubestow.instances.generators.base_round import HOSTNAME, Manifest

POD_SLOTS: Final = "1000"  # no data set limits the pods of a node
# With fewer domains than minDomains the global minimum is 0, so maxSkew is a limit per domain.
MIN_DOMAINS: Final = 1_000_000


@dataclass
class App:
    """Identical pods with the label `app=<label>`. Several apps may share a label.

    Attributes
    ----------
    conflicts : list of str
        Labels of pods that may not share a node with these.
    max_per_node : int or None
        The limit on pods with this label on one node.
    """

    label: str
    requests: tuple[int, ...]
    replicas: int = 1
    conflicts: list[str] = field(default_factory=list)
    max_per_node: int | None = None


@dataclass
class PackingInstance:
    """Apps and node capacities. `units` are the suffixes of CPU and memory; other resources are extended."""

    apps: list[App]
    capacities: list[tuple[int, ...]]
    units: tuple[str, str]

    def manifests(self) -> Iterator[Manifest]:
        """Yield the nodes, then the pods."""
        for number, capacity in enumerate(self.capacities):
            size = self._quantities(capacity) | {"pods": POD_SLOTS}
            yield {
                "apiVersion": "v1",
                "kind": "Node",
                "metadata": {"name": f"n{number}", "labels": {HOSTNAME: f"n{number}"}},
                "status": {"capacity": size, "allocatable": size},
            }
        for number, app in enumerate(self.apps):
            spec = self._pod_spec(app)
            for replica in range(app.replicas):
                metadata = {
                    "name": f"a{number}-{replica}",
                    "namespace": "default",
                    "labels": {"app": app.label},
                }
                yield {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}

    def _quantities(self, amounts: tuple[int, ...]) -> dict[str, str]:
        quantities = {}
        for index, amount in enumerate(amounts):
            if amount and index < len(self.units):
                quantities[("cpu", "memory")[index]] = f"{amount}{self.units[index]}"
            elif amount:
                quantities[f"example.com/r{index}"] = str(amount)
        return quantities

    def _pod_spec(self, app: App) -> Manifest:
        resources = {"requests": self._quantities(app.requests)}
        if limits := {name: amount for name, amount in resources["requests"].items() if "/" in name}:
            resources["limits"] = limits  # required for extended resources
        spec: Manifest = {"containers": [{"name": "main", "image": "main", "resources": resources}]}
        self_selector = {"matchLabels": {"app": app.label}}
        selectors: list[Manifest] = []
        if app.conflicts:
            selectors.append(
                {"matchExpressions": [{"key": "app", "operator": "In", "values": app.conflicts}]}
            )
        if app.max_per_node == 1:
            selectors.append(self_selector)
        elif app.max_per_node is not None:
            spec["topologySpreadConstraints"] = [
                {
                    "maxSkew": app.max_per_node,
                    "minDomains": MIN_DOMAINS,
                    "whenUnsatisfiable": "DoNotSchedule",
                    "topologyKey": HOSTNAME,
                    "labelSelector": self_selector,
                }
            ]
        if selectors:
            terms = [{"labelSelector": selector, "topologyKey": HOSTNAME} for selector in selectors]
            spec["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": terms}}
        return spec
