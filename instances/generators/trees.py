"""A seeded generator of one tree of pod groups, in a cluster of blocks and racks.

It models a training job whose replicas need racks in one block, and is synthetic. Racks are partly used by
pods that cannot be preempted. PodGroups are sized to the free capacity in the racks of one block, so that
little is left over; some rounds need one more PodGroup than fits.

The tree's leaves are PodGroups, and its inner nodes are CompositePodGroups. A leaf's *size* is a pair of its
pod count and the CPUs of each pod.
"""

from __future__ import annotations

import random
from typing import TYPE_CHECKING

from .objects import (
    gang_spec,
    manifest,
    node_manifest,
    pod_manifest,
    timestamp,
)

if TYPE_CHECKING:
    from .generated import Manifest

RACK = "topology.kubernetes.io/rack"
BLOCK = "topology.kubernetes.io/block"
_MAX_LEAVES = 150


def tree(seed: int, *, nodes: int = 200) -> list[Manifest]:
    """Return a round with one tree of two to four levels, in which most groups are gangs.

    Parameters
    ----------
    seed : int
    nodes : int
        The node count is drawn from 8 to this number, and rounded down to whole racks of up to 8 nodes.
        There are at least two racks, so a value below 16 can be exceeded.
    """
    return _TreeGenerator(random.Random(f"tree/{seed}/{nodes}"), nodes).objects()


class _TreeGenerator:
    def __init__(self, rng: random.Random, nodes: int) -> None:
        self._rng = rng
        per_rack = rng.choice([1, 2, 4, 8])
        racks = max(2, rng.randint(8, nodes) // per_rack)
        blocks = max(2, min(racks, rng.choice([2, 2, 3, 4, 8])))
        # Each rack's block, each node's free cpu, and whether the tree gets one group too many.
        self._racks = {f"rack{r:03d}": f"block{r % blocks}" for r in range(racks)}
        self._free = {
            f"{rack}-node{n}": rng.choice([4, 6, 8]) for rack in self._racks for n in range(per_rack)
        }
        self._overfull = rng.random() < 0.4
        self._object_count = 0

    def objects(self) -> list[Manifest]:
        """Return the cluster, its running pods, and the tree."""
        rng = self._rng
        objects = [self._node(name, cpu) for name, cpu in self._free.items()]
        for name, cpu in self._free.items():
            used = rng.choice([0, 0, 1, 2, 3, cpu])
            if used:
                self._free[name] -= used
                objects.append(_pod(f"job-{name}", used, node=name))
        block = rng.choice(sorted(set(self._racks.values())))
        racks = [rack for rack, rack_block in self._racks.items() if rack_block == block]
        leaf_sizes = [part for rack in racks for part in self._divide_rack(rack)]
        rng.shuffle(leaf_sizes)
        if self._overfull and leaf_sizes:
            leaf_sizes.append(rng.choice(leaf_sizes))
        return [*objects, *self._build_tree(leaf_sizes[:_MAX_LEAVES])]

    def _node(self, name: str, cpu: int) -> Manifest:
        rack = name.partition("-")[0]
        size = {"cpu": str(cpu), "memory": "64Gi", "pods": "110"}
        return node_manifest(name, {RACK: rack, BLOCK: self._racks[rack]}, size)

    def _divide_rack(self, rack: str) -> list[tuple[int, int]]:
        """Divide a rack's free capacity into groups of equal pods: (pods, cpu of each)."""
        rng = self._rng
        free = {name: cpu for name, cpu in self._free.items() if name.startswith(f"{rack}-")}
        leaf_sizes = []
        for _ in range(rng.choice([1, 1, 2, 3])):
            cpu = rng.choice([1, 1, 2, 2, 3])
            max_pods = sum(free_cpu // cpu for free_cpu in free.values())
            if not max_pods:
                break
            pods = max_pods if rng.random() < 0.5 else rng.randint(1, max_pods)
            leaf_sizes.append((pods, cpu))
            for name in sorted(free, key=free.__getitem__, reverse=True):
                on_node = min(pods, free[name] // cpu)
                free[name] -= on_node * cpu
                pods -= on_node
        return leaf_sizes

    def _build_tree(self, leaf_sizes: list[tuple[int, int]]) -> list[Manifest]:
        """Put groups of pods below one root, with up to two levels between."""
        rng = self._rng
        levels = rng.choice([0, 1, 1, 2])
        objects: list[Manifest] = []
        parents = ["root"]
        child_counts = {"root": 0}
        topology_keys = {"root": BLOCK if rng.random() < 0.8 else None}
        for level in range(levels):
            names = [f"part-{level}-{k}" for k in range(rng.randint(1, 4) * len(parents))]
            for name in names:
                parent = rng.choice(parents)
                child_counts[parent] += 1
                child_counts[name] = 0
                topology_keys[name] = BLOCK if rng.random() < 0.2 else None
                objects.append(self._composite(name, parent, topology_keys[name]))
            parents = names
        for k, (pods, cpu) in enumerate(leaf_sizes):
            parent = rng.choice(parents)
            child_counts[parent] += 1
            objects += self._pod_group(f"group-{k:03d}", parent, pods, cpu)
        objects.insert(0, self._composite("root", None, topology_keys["root"]))
        # Drop the composite groups without children. Their parents still count them, so some trees require
        # more children than they have and cannot be placed. That is tolerated: seeds must keep their rounds.
        childless = {name for name, count in child_counts.items() if count == 0}
        objects = [item for item in objects if item["metadata"]["name"] not in childless]
        for item in objects:
            if item["kind"] == "CompositePodGroup":
                count = child_counts[item["metadata"]["name"]]
                min_count = count if rng.random() < 0.8 else max(1, count - 1)
                item["spec"]["schedulingPolicy"] = {"gang": {"minGroupCount": min_count}}
        return objects

    def _group(self, kind: str, version: str, name: str, parent: str | None, spec: Manifest) -> Manifest:
        """Return a group of the tree, created a second after the previous one."""
        self._object_count += 1
        metadata = {"creationTimestamp": timestamp(self._object_count)}
        reference = {"workloadName": "train", "templateName": "workers" if kind == "PodGroup" else "part"}
        spec = {
            "workloadRef": reference,
            **({"parentCompositePodGroupName": parent} if parent else {}),
            **spec,
        }
        return manifest(kind, name, metadata, apiVersion=f"scheduling.k8s.io/{version}", spec=spec)

    def _composite(self, name: str, parent: str | None, key: str | None) -> Manifest:
        spec = {"schedulingConstraints": {"topology": [{"key": key}] if key else []}}
        return self._group("CompositePodGroup", "v1alpha3", name, parent, spec)

    def _pod_group(self, name: str, parent: str, pods: int, cpu: int) -> list[Manifest]:
        rng = self._rng
        min_count = pods if rng.random() < 0.8 else max(1, pods - 1)
        key = RACK if rng.random() < 0.85 else None
        group = self._group("PodGroup", "v1beta1", name, parent, gang_spec(key, minCount=min_count))
        return [group, *(_pod(f"{name}-{k}", cpu, group=name) for k in range(pods))]


def _pod(name: str, cpu: int, *, node: str = "", group: str = "") -> Manifest:
    resources = {"requests": {"cpu": str(cpu), "memory": "1Gi"}}
    pod = pod_manifest(name, {}, resources, "registry.example/train:1", priority=1000)
    if node:
        pod["spec"]["nodeName"] = node
        pod["status"]["phase"] = "Running"
    if group:
        pod["spec"]["schedulingGroup"] = {"podGroupName": group}
    return pod
