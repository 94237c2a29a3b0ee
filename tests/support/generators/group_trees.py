"""Random rounds with trees of groups, on top of every other constraint family.

The rounds include:

- two to four PodGroups below one or two roots, with or without an intermediate level;
- gang and basic policies on every level, some of which cannot be satisfied;
- racks that are nested in blocks or that cross rows;
- topology keys on every level, in the order in which the domains nest or in the reverse order;
- running members in one block, in several blocks, or on nodes without the key;
- children that no pod refers to, and PodGroups outside the tree;
- members with equal priorities and with different ones.
"""

from dataclasses import replace
from random import Random

from hypothesis import strategies as st

from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.kubernetes.pod import PodSchedulingGroup
from support.builders.core import composite, group
from support.generators.choices import Choices
from support.generators.groups import BLOCK, RACK, ROW, TINY
from support.generators.rounds import SMALL, generate

FEATURES = {
    "gang": 0.8,
    "middle": 0.5,
    "two roots": 0.2,
    "topology": 0.75,
    "crossing": 0.3,
    "running": 0.5,
    "unlabelled": 0.15,
    "outside": 0.25,
    "empty child": 0.15,
    "mixed priorities": 0.1,
}
"""The share of rounds that use each kind of tree."""


def tiny_trees(seed):
    """Return the tiny round of a seed."""
    return tree_round(Random(seed), TINY, f"tiny-trees-{seed}")


def small_trees(seed):
    """Return the small round of a seed."""
    return tree_round(Random(seed), SMALL, f"small-trees-{seed}")


tiny_tree_rounds = st.randoms(use_true_random=False).map(lambda rng: tree_round(rng, TINY, "tiny-trees"))


def tree_round(rng, size, name):
    """Make a round and put its pods in trees."""
    return TreeGenerator(rng, generate(rng, size, name, frequency=0.15)).snapshot()


class TreeGenerator(Choices):
    """Puts pods of a round in trees of groups, and nodes in racks in blocks."""

    def __init__(self, rng, base_round):
        super().__init__(rng, FEATURES)
        self.base = base_round

    def snapshot(self):
        """Return the round with its trees."""
        self.leaves = ["w", "x", "y", "z"][: self.pick(2, 2, 3, 4)]
        self.member_counts = dict.fromkeys(self.leaves, 0)
        self.priority = self.pick(0, 1, 5)
        pods = tuple(self._pod(pod) for pod in self.base.pods)
        return replace(
            self.base,
            kube_version=KubeVersion.V1_37,
            nodes=tuple(self._node(k, node) for k, node in enumerate(self.base.nodes)),
            pods=pods,
            pod_groups=tuple(self._groups()),
            composite_pod_groups=tuple(self._composites()),
        )

    def _node(self, k, node):
        labels = {RACK: f"r{k % 3 + 1}", BLOCK: "b1" if k % 3 < 2 else "b2"}
        if self.uses("crossing"):
            labels[ROW] = f"w{k // 2 + 1}"
        if self.uses("unlabelled") and self.chance(0.3):
            labels.pop(self.pick(*labels))
        metadata = node.metadata.model_copy(update={"labels": {**node.metadata.labels, **labels}})
        return node.model_copy(update={"metadata": metadata})

    def _pod(self, pod):
        if pod.namespace != "default":
            return pod
        if pod.spec.node_name and not (self.uses("running") and self.chance(0.35)):
            return pod
        if self.chance(0.15):
            return pod
        name = self.pick(*self.leaves)
        self.member_counts[name] += 1
        change = {"scheduling_group": PodSchedulingGroup(pod_group_name=name)}
        if not pod.spec.node_name and not (self.uses("mixed priorities") and self.chance(0.3)):
            change["priority"] = self.priority
        return pod.model_copy(update={"spec": pod.spec.model_copy(update=change)})

    def _policy(self, maximum):
        """Return a gang's minimum, usually at most `maximum`, or None for the basic policy."""
        if self.uses("gang") and self.chance(0.8):
            return max(1, maximum - self.pick(0, 0, 0, 1, 1, 2, -1))
        return None

    def _keys(self, *choices):
        return [self.pick(*choices)] if self.uses("topology") and self.chance(0.6) else []

    def _groups(self):
        self.roots = ["root", "other"] if self.uses("two roots") else ["root"]
        self.intermediate_parents = (
            {"left": self.pick(*self.roots), "right": "root"} if self.uses("middle") else {}
        )
        self.child_counts = dict.fromkeys([*self.roots, *self.intermediate_parents], 0)
        for parent in self.intermediate_parents.values():
            self.child_counts[parent] += 1
        names = [*self.leaves, *(["nobody"] if self.uses("empty child") else [])]
        for name in names:
            parent = self.pick(*self.roots, *self.intermediate_parents, *self.intermediate_parents)
            if self.uses("outside") and self.chance(0.3):
                parent = None
            else:
                self.child_counts[parent] += 1
            min_count = self._policy(self.member_counts.get(name, 1))
            yield group(name, *self._keys(RACK, RACK, BLOCK, ROW), gang=min_count, parent=parent)

    def _composites(self):
        for name in (*self.roots, *self.intermediate_parents):
            keys = self._keys(BLOCK, BLOCK, RACK, ROW)
            min_count = self._policy(self.child_counts[name])
            yield composite(name, *keys, gang=min_count, parent=self.intermediate_parents.get(name))
