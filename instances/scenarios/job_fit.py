"""Find the jobs that are too large for a cluster even when it is empty, and how to split them."""

from collections import Counter
from collections.abc import Collection, Sequence
from math import gcd

from ...models.kubernetes.node import Node
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import in_units, pod_requests
from ..size_limits import MAX_PODS

_Allocatable = tuple[tuple[str, int], ...]


class EmptyCluster:
    """Compares requests with the allocatable resources of nodes, and ignores all other rules.

    Attributes
    ----------
    is_fixed : bool
        Whether the nodes are all the capacity: there is no autoscaler, and no devices stand in for resources.
    resources : Counter
        The total of each resource, in the scheduler's units.
    """

    def __init__(self, nodes: Sequence[Node], *, is_fixed: bool) -> None:
        self.is_fixed = is_fixed
        self._nodes = [(node, tuple(in_units(node.status.allocatable).items())) for node in nodes]
        self._domains: dict[str, list[Counter[_Allocatable]]] = {}
        self.resources: Counter[str] = Counter()
        self._largest: Counter[str] = Counter()
        for _, allocatable in self._nodes:
            self.resources.update(dict(allocatable))
            self._largest |= Counter(dict(allocatable))

    def shortage(self, pod: Pod, size: int, topology_key: str) -> str:
        """Return why a job can never run, or an empty string."""
        return self._shortage(pod_requests(pod) | {"pods": 1}, size, topology_key if size > 1 else "")

    def fewest_parts(self, pod: Pod, divisible: Collection[str], size: int, topology_key: str) -> int:
        """Return into how many equal pods to divide each pod of a job so that it fits; 0 if none helps.

        Only the `divisible` resources are divided, and extended ones stay whole.
        """
        requests = pod_requests(pod) | {"pods": 1}
        shared = {name: requests[name] for name in divisible if requests.get(name)}
        if not shared or any(amount * size > self.resources[name] for name, amount in shared.items()):
            return 0
        fewest = max(2, *(-(-amount // self._largest[name]) for name, amount in shared.items()))
        most = min(MAX_PODS, self.resources["pods"]) // size
        if whole := gcd(*(amount for name, amount in shared.items() if "/" in name)):
            candidates = [n for n in range(fewest, min(most, whole) + 1) if whole % n == 0]
        else:
            candidates = list(range(fewest, min(most, fewest + 2 * len(self._nodes)) + 1))
        for n_parts in candidates:
            part = requests | {name: -(-amount // n_parts) for name, amount in shared.items()}
            if not self._shortage(part, size * n_parts, topology_key):
                return n_parts
        return 0

    def _shortage(self, requests: dict[str, int], size: int, topology_key: str) -> str:
        def copies(allocatable: _Allocatable) -> int:
            amounts = dict(allocatable)
            return min(amounts.get(name, 0) // amount for name, amount in requests.items() if amount)

        domains = self._domains_of(topology_key)
        if any(sum(n * copies(each) for each, n in domain.items()) >= size for domain in domains):
            return ""
        if not domains and topology_key:
            return f"no node has the label {topology_key}"
        node_types = [dict(each) for domain in domains for each in domain]
        for name, amount in requests.items():
            if all(each.get(name, 0) < amount for each in node_types):
                return f"no node has enough {name}"
        if size == 1:
            return "no node has all the requested resources"
        return f"no {f'{topology_key} domain' if topology_key else 'set of nodes'} holds {size} such pods"

    def _domains_of(self, key: str) -> list[Counter[_Allocatable]]:
        """Return the numbers of equal nodes in each distinct domain; without a key, in the whole cluster."""
        if key not in self._domains:
            domains: dict[str | None, Counter[_Allocatable]] = {}
            for node, allocatable in self._nodes:
                if not key or key in node.metadata.labels:
                    domains.setdefault(node.metadata.labels.get(key), Counter())[allocatable] += 1
            self._domains[key] = list({frozenset(each.items()): each for each in domains.values()}.values())
        return self._domains[key]
