"""Random rounds in which possible victims belong to groups that are evicted whole (KEP-5710).

The rounds include:

- up to two such groups, on one node or several, also as replicas of a Workload;
- members with one or two priorities, terminating and pending members, and running pods without a group;
- single pods and gangs of up to three priorities as preemptors;
- preemptors that fit only one node, and pods that never preempt;
- a spread constraint or an anti-affinity that counts members;
- PodDisruptionBudgets over members, other pods or both, and guards.

A pod's guard is the lowest priority that may violate its budgets (KEP-4664). The three generators build on
each other:

    tiny_wholes             plain pod groups
    tiny_wholes_in_trees    the same groups below a CompositePodGroup, which is not itself evicted whole
    tiny_whole_trees        the same tree with a CompositePodGroup that is evicted whole
"""

from dataclasses import replace
from random import Random

from hypothesis import strategies as st

from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.models.kubernetes.scheduling import WorkloadTemplateReference
from support.builders.core import budget, cluster, composite, group, node, pod, workload

PRIORITIES = (10, 20, 30)
GUARDS = (None, None, None, None, 15, 20, 30, 35)
MAX_PODS = 7
"""The maximum number of pods, small enough for the exhaustive search."""

WHOLE_GROUP = "w"
"""The running group that is always evicted whole."""
OTHER_GROUP = "u"
"""A second running group, which is evicted whole in half of the rounds."""
PENDING_GANG = "g"
WORKLOAD = "w"

SHAPES = ("plain", "plain", "pinned", "pinned", "spread", "anti")
"""The constraint that pending pods tend to have in a round: none, one node, spread or anti-affinity."""

SPELLINGS = (("v1alpha2", "PodGroup"), ("v1alpha3", "all"), ("v1beta1", {"all": {}}))
"""Each API version of PodGroup, with the disruptionMode by which it says "evict whole"."""


def tiny_wholes(seed):
    """Return the tiny round of a seed."""
    return whole_group_round(Random(seed), f"tiny-wholes-{seed}")


tiny_whole_rounds = st.randoms(use_true_random=False).map(lambda rng: whole_group_round(rng, "tiny-wholes"))


def all_whole(snapshot):
    """Return a round in which every group is evicted whole."""

    def whole(item):
        return item.model_copy(update={"spec": item.spec.model_copy(update={"disruption_mode": "all"})})

    return replace(snapshot, name=f"{snapshot.name}-whole", pod_groups=tuple(map(whole, snapshot.pod_groups)))


def tiny_wholes_in_trees(seed):
    """Return the tiny round of a seed, its PodGroups below one CompositePodGroup."""
    rng, base_round = Random(seed), tiny_wholes(seed)
    change = {
        "parent_composite_pod_group_name": "root",
        "workload_ref": WorkloadTemplateReference(workload_name=WORKLOAD, template_name="t"),
    }
    pod_groups = tuple(
        item.model_copy(update={"spec": item.spec.model_copy(update=change)})
        for item in base_round.pod_groups
    )
    root = composite(
        "root", *(("rack",) if rng.random() < 0.2 else ()), gang=rng.choice((None, 1, 1, 2, 2, 3))
    )
    return replace(
        base_round,
        name=f"{base_round.name}-in-a-tree",
        kube_version=KubeVersion.V1_37,
        pod_groups=pod_groups,
        composite_pod_groups=(root,),
    )


def tiny_whole_trees(seed):
    """Return the tiny round of a seed in a tree of which the root, or a group below it, is evicted whole."""
    rng, base_round = Random(seed), tiny_wholes_in_trees(seed)
    [root] = base_round.composite_pod_groups
    inner = composite("inner", gang=rng.choice((None, 1)), parent="root", disruptionMode="all")
    root_is_whole = rng.random() < 0.5
    inner_children = {WHOLE_GROUP, OTHER_GROUP}
    if rng.random() < 0.3:
        inner_children.add(PENDING_GANG)
    change = {"parent_composite_pod_group_name": "inner"}
    pod_groups = tuple(
        item.model_copy(update={"spec": item.spec.model_copy(update=change)})
        if item.metadata.name in inner_children
        else item
        for item in base_round.pod_groups
    )
    mode = {"disruption_mode": "all" if root_is_whole else "single"}
    top = root.model_copy(update={"spec": root.spec.model_copy(update=mode)})
    return replace(
        base_round, name=f"{base_round.name}-whole", pod_groups=pod_groups, composite_pod_groups=(top, inner)
    )


def whole_group_round(rng, name):
    """Generate a round with the given source of randomness."""
    return _WholeGroupGenerator(rng).snapshot(name)


class _WholeGroupGenerator:
    """Draws the shape and the nodes of one round, then builds its pods and groups."""

    def __init__(self, rng):
        self.rng = rng
        self.shape = rng.choice(SHAPES)
        self.node_names = "abcd"[: rng.choice((1, 2, 2, 3, 3, 4))]
        self.cores = {n: rng.randint(1, 3 if len(self.node_names) < 3 else 2) for n in self.node_names}
        self.uses_replicas = self.chance(0.1)

    def chance(self, probability):
        """Return True with probability `probability`."""
        return self.rng.random() < probability

    def snapshot(self, name):
        """Put the round together."""
        rng = self.rng
        nodes = [
            node(n, zone=f"z{k % 2}", cpu=str(self.cores[n])).label(rack=f"r{k % 2}")
            for k, n in enumerate(self.node_names)
        ]
        labels = rng.sample(({"app": "x"}, {"app": "y"}, {"tier": "front"}), rng.choice((0, 1, 1, 2)))
        budgets = [
            budget(f"b{k}", selector, allowed=rng.choice((0, 0, 1, 1, 2)))
            for k, selector in enumerate(labels)
        ]
        running = self._running()
        pending = self._pending()[: MAX_PODS - len(running)]
        return cluster(nodes, running, pending, budgets, self._groups(), name=name)

    def _groups(self):
        rng = self.rng
        version, mode = rng.choice(SPELLINGS)
        keys = ("rack",) if self.chance(0.2) else ()
        gang = group(PENDING_GANG, *keys, gang=rng.choice((1, 2, 2, 3)))
        if self.uses_replicas:
            policy = {"gang": {"minCount": 1}}
            return [workload(WORKLOAD, {"name": WHOLE_GROUP, "policy": policy, "disruptionMode": mode}), gang]
        # None makes a basic group, not a gang. These rounds try that only with v1alpha2.
        min_count = rng.choice((1, 1, 2, 3, None if version == "v1alpha2" else 1))
        return [
            group(WHOLE_GROUP, *keys, gang=min_count, version=version, disruptionMode=mode),
            group(OTHER_GROUP, gang=1, disruptionMode=rng.choice(("Pod", "PodGroup"))),
            gang,
        ]

    def _member(self, item, name):
        """Put a pod in a running group. With replicas, both groups are replicas of one template."""
        return item.replica(WORKLOAD, WHOLE_GROUP, name) if self.uses_replicas else item.member(name)

    def _running(self):
        rng, pods = self.rng, []
        group_priority = rng.choice((0, 0, 5))
        for n, cores in self.cores.items():
            for _ in range(rng.choice((cores, cores, cores, max(0, cores - 1)))):
                item = pod(f"v{len(pods)}").label(app=rng.choice("xy"), tier=rng.choice(("front", "back")))
                item = item.req(cpu="1").on(n).started(rng.randint(1, 9)).priority(rng.choice((0, 0, 5, 10)))
                if self.chance(0.7):
                    item = self._member(
                        item, rng.choice((WHOLE_GROUP, WHOLE_GROUP, WHOLE_GROUP, OTHER_GROUP))
                    )
                    item = item.priority(group_priority) if self.chance(0.75) else item
                guard = rng.choice(GUARDS)
                item = item if guard is None else item.guard(guard)
                pods.append(item.terminating() if self.chance(0.08) else item)
        return rng.sample(pods, min(len(pods), 4))

    def _pending(self):
        rng = self.rng
        priorities = rng.sample(PRIORITIES, rng.choice((1, 2, 2, 3)))
        gang_size = rng.choice((0, 0, 2, 2, 3))
        pods = [
            self._incoming(f"p{k}").priority(priorities[k % len(priorities)])
            for k in range(rng.choice((1, 1, 2, 3)))
        ]
        gang_priority = rng.choice(priorities)
        pods += [
            self._incoming(f"m{k}")
            .priority(gang_priority if self.chance(0.8) else rng.choice(priorities))
            .member(PENDING_GANG)
            for k in range(gang_size)
        ]
        if self.chance(0.3):
            new_member = self._member(self._incoming("more"), WHOLE_GROUP).priority(
                rng.choice((0, *priorities))
            )
            pods.insert(rng.randint(0, len(pods)), new_member)
        return pods

    def _incoming(self, name):
        rng = self.rng
        item = pod(name).label(app=rng.choice("xyz"), tier="new").created(rng.randint(1, 9))
        item = item.req(cpu=rng.choice(("1", "1", "1", "2")))
        if self.chance(0.1):
            item = item.never()
        if self.shape == "pinned" or self.chance(0.15):
            item = item.nodes("hostname", "In", rng.choice(self.node_names))
        if self.shape == "spread" and self.chance(0.6):
            item = item.spread("hostname", select={"app": rng.choice("xy")}, max_skew=rng.choice((1, 1, 2)))
        if self.shape == "anti" and self.chance(0.6):
            item = item.anti("hostname", {"app": rng.choice("xy")})
        return item
