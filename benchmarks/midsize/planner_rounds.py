"""Small clusters whose best purchase or consolidation fills nodes exactly, and the planners on them."""

from collections.abc import Callable, Sequence
from random import Random
from typing import Any, Final

import kubestow as ks
from kubestow.instances.manifests import snapshot_of
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.models.plan import Tier
from kubestow.models.results.provision import PurchaseTier
from kubestow.models.snapshot import Snapshot

from ..gate.fragmented import resources, running_pod

type Tiers = Sequence[Tier | PurchaseTier]

_NODE_CPUS: Final = 16
_GROUP_LABEL: Final = "node.kubernetes.io/instance-type"
_GROUPS: Final = [
    {
        "name": f"cpu{cpus}",
        "price": price,
        "template": {
            "labels": {_GROUP_LABEL: f"cpu{cpus}"},
            "allocatable": {**resources(cpus), "pods": "110"},
        },
    }
    for cpus, price in ((_NODE_CPUS, 1.0), (10, 0.7))
]
_CATALOGUE: Final = read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": _GROUPS})


def exact_fit_cluster(seed: int, *, is_pending: bool) -> Snapshot:
    """Cut a few full nodes into pods, which are pending or else scattered over twice as many nodes."""
    random = Random(seed)
    n_full, sizes = random.randint(3, 8), []
    for _ in range(n_full):
        cuts = [0, *sorted(random.sample(range(2, _NODE_CPUS - 1), 2)), _NODE_CPUS]
        sizes += [cuts[k + 1] - cuts[k] for k in range(3)]
    free = {f"node-{k}": _NODE_CPUS for k in range(0 if is_pending else 2 * n_full)}
    template = _GROUPS[0]["template"]
    assert isinstance(template, dict)
    manifests: list[dict[str, Any]] = [
        {
            "apiVersion": "v1",
            "kind": "Node",
            "metadata": {"name": name, "labels": template["labels"]},
            "status": {"allocatable": template["allocatable"]},
        }
        for name in free
    ]
    for number, cpus in enumerate(sorted(sizes, reverse=True)):
        node = max(free, key=free.__getitem__, default="")
        manifests.append(pod := running_pod(f"pod-{number}", cpus, node))
        if node:
            free[node] -= cpus
        else:
            del pod["spec"]["nodeName"], pod["status"]
    return snapshot_of(manifests)


def _rebalance(seed: int, seconds: float) -> tuple[Tiers, Sequence[str]]:
    answer = ks.rebalance(exact_fit_cluster(seed, is_pending=False), "free-nodes", time_limit=seconds).answer
    return answer.optimal.tiers, answer.notes


def _provision(seed: int, seconds: float) -> tuple[Tiers, Sequence[str]]:
    answer = ks.provision(exact_fit_cluster(seed, is_pending=True), _CATALOGUE, time_limit=seconds).answer
    return answer.tiers, answer.notes


def _consolidate(seed: int, seconds: float) -> tuple[Tiers, Sequence[str]]:
    answer = ks.consolidate(exact_fit_cluster(seed, is_pending=False), _CATALOGUE, time_limit=seconds).answer
    return answer.optimal.tiers, answer.notes


PLANNERS: Final[dict[str, Callable[[int, float], tuple[Tiers, Sequence[str]]]]] = {
    "rebalance": _rebalance,
    "provision": _provision,
    "consolidate": _consolidate,
}
"""Each returns the tiers and notes of its answer, given a seed and a time limit."""
