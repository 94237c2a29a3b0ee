"""Random rounds with pod groups, on top of every other constraint family.

The rounds include:

- one or two groups, and pods without a group;
- gangs that cannot start, that can start, and that are already running;
- running members in one rack, in several racks, or on nodes without the key;
- gated members, and groups whose PodGroup object or members are missing;
- racks that are nested in blocks or that cross rows, and preferred topology keys;
- groups whose desired count exceeds their members, and replicas of a Workload's group;
- members with different priorities and sizes.
"""

from dataclasses import replace
from random import Random

from hypothesis import strategies as st

from kubestow.models.kubernetes.pod import PodSchedulingGroup, WorkloadReference
from support.builders.core import cluster, group, node, pod, workload
from support.generators.choices import Choices
from support.generators.rounds import SMALL, Size, generate

RACK, BLOCK, ROW = "rack", "block", "row"

TINY = Size(nodes=(2, 3, 4, 4), running=(0, 1, 2, 3, 4), pending=(2, 3, 4, 5, 6), apps=2, cores=4)

FEATURES = {
    "gang": 0.75,
    "topology": 0.75,  # required topology keys
    "nested": 0.3,  # nodes also have a block, which contains all racks
    "crossing": 0.3,  # nodes also have a row, which cuts across the racks
    "preferred": 0.35,  # a preferred topology key
    "desired": 0.4,  # desiredCount
    "running": 0.5,  # members that already run
    "gated": 0.15,  # members with scheduling gates
    "missing group": 0.08,  # pods may name a group that does not exist
    "replicas": 0.15,  # groups are replicas of a Workload's templates, not PodGroups
    "unlabelled": 0.2,  # some nodes lack a topology label
    "one priority": 0.6,  # a group's pending members all have the same priority
}
"""The probability that a round uses each feature."""


def tiny_groups(seed):
    """Return the tiny round of a seed."""
    return group_round(Random(seed), TINY, f"tiny-groups-{seed}")


def small_groups(seed):
    """Return the small round of a seed."""
    return group_round(Random(seed), SMALL, f"small-groups-{seed}")


tiny_group_rounds = st.randoms(use_true_random=False).map(lambda rng: group_round(rng, TINY, "tiny-groups"))


def group_round(rng, size, name):
    """Generate a round, and assign its pods to groups."""
    return GroupGenerator(rng, generate(rng, size, name, frequency=0.45)).snapshot()


class GroupGenerator(Choices):
    """Puts pods of a round in groups, and nodes in racks."""

    def __init__(self, rng, base_round):
        super().__init__(rng, FEATURES)
        self.base = base_round

    def snapshot(self):
        """Return the round with its groups."""
        self.names = ["g", "h"][: self.pick(1, 2, 2)]
        self.priority_by_group = {}
        self.group_by_template = {}
        self.member_counts = dict.fromkeys(self.names, 0)
        pods = tuple(self._pod(pod) for pod in self.base.pods)
        specs = {}
        for name in self.names:
            is_missing = self.uses("missing group") and self.chance(0.3)
            if not is_missing:
                specs[name] = self._rules(name)
        nodes = tuple(self._node(k, node) for k, node in enumerate(self.base.nodes))
        if self.uses("replicas"):
            templates = [{"name": name, **spec} for name, spec in specs.items()]
            workloads = (workload("w", *templates),) if templates else ()
            return replace(self.base, nodes=nodes, pods=pods, workloads=workloads)
        version = "v1beta1" if self.chance(0.1) else "v1alpha2"
        groups = tuple(group(name, version=version, **spec) for name, spec in specs.items())
        return replace(self.base, nodes=nodes, pods=pods, pod_groups=groups)

    def _node(self, k, node):
        # Nodes alternate between two racks, but some get a random one.
        rack_number = self.pick(1, 2) if self.chance(0.15) else k % 2 + 1
        labels = {RACK: f"r{rack_number}"}
        if self.uses("crossing"):
            labels[ROW] = f"w{k // 2 + 1}"
        if self.uses("nested"):
            labels[BLOCK] = "b1"
        if self.uses("unlabelled") and self.chance(0.3):
            labels.pop(self.pick(*labels))
        metadata = node.metadata.model_copy(update={"labels": {**node.metadata.labels, **labels}})
        return node.model_copy(update={"metadata": metadata})

    def _pod(self, pod):
        name = self._group_of(pod)
        if name is None:
            return pod
        self.member_counts[name] += 1
        if self.uses("replicas"):
            replica = self.pick("0", "0", "1")
            change = {
                "workload_ref": WorkloadReference(name="w", pod_group=name, pod_group_replica_key=replica)
            }
        else:
            change = {"scheduling_group": PodSchedulingGroup(pod_group_name=name)}
        if self.uses("one priority") and not pod.spec.node_name:
            change["priority"] = self.priority_by_group.setdefault(name, pod.spec.priority or 0)
        return pod.model_copy(update={"spec": pod.spec.model_copy(update=change)})

    def _group_of(self, pod):
        """Choose a group: pods of one template mostly share it."""
        if pod.namespace != "default":
            return None
        gated = bool(pod.spec.scheduling_gates)
        if pod.spec.node_name:
            return self.pick(*self.names) if self.uses("running") and self.chance(0.35) else None
        if gated:
            return self.pick(*self.names) if self.uses("gated") else None
        template = pod.name.partition("-")[0]  # copies of a pod are named TEMPLATE-NUMBER
        if template not in self.group_by_template:
            self.group_by_template[template] = self.pick(*self.names) if self.chance(0.85) else None
        if self.group_by_template[template] is not None and self.chance(0.1):
            return self.pick(None, *self.names)
        return self.group_by_template[template]

    def _rules(self, name):
        """Return the spec fields for a group's policy and constraints."""
        spec = {}
        if self.uses("gang") and self.chance(0.8):
            n_spare_members = self.pick(0, 0, 0, 1, 1, 2, 3, -1)  # with -1, the gang is one member short
            min_count = self.member_counts[name] - n_spare_members
            spec["schedulingPolicy"] = {"gang": {"minCount": max(1, min_count)}}
        else:
            desired = self.pick(1, 2, 3, 4, 6) if self.uses("desired") else None
            spec["schedulingPolicy"] = {"basic": {"desiredCount": desired}}
        topology = []
        if self.uses("topology") and self.chance(0.8):
            topology.append({"key": self.pick(RACK, RACK, RACK, BLOCK, ROW)})
            if self.chance(0.25):
                topology.append({"key": self.pick(RACK, BLOCK, ROW, "topology.kubernetes.io/zone")})
        if self.uses("preferred"):
            topology.append({"key": self.pick(RACK, ROW, "kubernetes.io/hostname"), "mode": "Preferred"})
        return {**spec, "schedulingConstraints": {"topology": topology}}


def tiny_equivalent_gangs(seed):
    """Return a round in which two or three rack gangs differ at most in memory, which seldom runs out."""
    rng = Random(seed)
    cores = rng.choices("123", k=4)
    nodes = [node(f"n{k}", cpu=cpu, memory="4Gi").label(rack=f"r{k // 2}") for k, cpu in enumerate(cores)]
    hosts = rng.sample(range(4), rng.randint(0, 2))
    running = [pod(f"v{k}").req(cpu="1").priority(rng.choice((0, 5))).on(f"n{k}") for k in hosts]
    names = "gh" if running else "ghi"
    cpus = rng.choice(("11", "11", "12", "22"))  # the requests of each gang's two members
    members = [
        pod(f"{name}{k}").req(cpu=cpu, memory=memory).priority(10).member(name)
        for name, memory in zip(names, rng.choices(("100Mi", "1Gi", "1Gi", "3Gi"), k=3), strict=False)
        for k, cpu in enumerate(cpus)
    ]
    gangs = [group(name, "rack", gang=2) for name in names]
    return cluster(nodes, running, members, gangs, name=f"tiny-equivalent-gangs-{seed}")
