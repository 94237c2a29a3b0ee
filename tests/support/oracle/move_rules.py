"""Every end state of moves in a tiny cluster, by brute force over the rules of docs/lifecycle.md.

Only the filters and the pod factory are shared with the planners. The rounds have at most one budget, Job,
gang and shared volume.
"""

from dataclasses import replace
from random import Random

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.state.state import State
from kubestow.models.lifecycle.node_factory import cordoned
from kubestow.models.lifecycle.replacements import with_replacements
from support.builders.lifecycle import HOST, MEMBER, USES_DISK, ZONE, cluster, disk, gang, replicas, spread
from support.builders.what_if import budget, node, pod

STAYS, AWAY = -2, -1


def rules_round(seed):
    """Draw three nodes, a workload and another pod, under a random mix of the move rules."""
    rng = Random(f"move rules/{seed}")
    objects = [
        node(name, zone, rng.choice("234"))
        for name, zone in zip("abc", rng.choice(["xxy", "xyy"]), strict=True)
    ]
    initial_nodes, template = rng.choice(["aa", "ab", "aab"]), {}
    if rng.random() < 0.4:
        template |= MEMBER
        objects.append(gang(rng.randint(2, len(initial_nodes))))
    if initial_nodes == "aa" and rng.random() < 0.7:
        template |= USES_DISK
        objects += disk()
    if rng.random() < 0.2:
        template |= spread(HOST, nodeTaintsPolicy="Honor")
    job = {"kind": "Job", "backoffLimit": rng.randint(1, 2)} if rng.random() < 0.3 else {}
    objects += replicas(initial_nodes, template=template, **job)
    objects.append(
        pod("other", rng.choice("abc"), "ReplicaSet/other", phase=rng.choice(["Running", "Pending"]))
    )
    if rng.random() < 0.6:
        objects.append(budget(minAvailable=rng.randint(1, len(initial_nodes))))
    if rng.random() < 0.3:
        objects.append(
            pod("vip", cpu="2", priority=9, labels={"app": "vip"}) | {"status": {"nominatedNodeName": "c"}}
        )
    return cluster(*objects)


class EndStates:
    """Iterates over all reachable end states.

    A state has one entry for each pod: STAYS, AWAY (evicted), or the node of its replacement.
    While a gang has some replacements bound but is below its minimum, no pod may be evicted.
    """

    def __init__(self, snapshot, drained=""):
        self.snapshot = snapshot
        self.pods = [item for item in snapshot.pods if item.spec.node_name]
        nodes = tuple(cordoned(item, on=item.name == drained) for item in snapshot.nodes)
        added = with_replacements(replace(snapshot, nodes=nodes), [item.key for item in self.pods])
        self.cluster = build_cluster(added.snapshot)
        self.new = [self.cluster.pod_index[key] for key in added.replacement.values()]
        self.initial_nodes = [self.cluster.node_index[item.spec.node_name] for item in self.pods]

    def __iter__(self):
        """Yield the nodes in use and the moved pods of each end state."""
        stack, seen = [((STAYS,) * len(self.pods), False)], set()
        while stack:
            if (visit_key := stack.pop()) in seen:
                continue
            seen.add(visit_key)
            positions, gang_incomplete = visit_key
            if AWAY not in positions and not gang_incomplete:
                yield (
                    set(self.nodes(positions)),
                    [p for p, n in zip(self.pods, positions, strict=True) if n >= 0],
                )
            for k, place in enumerate(positions):
                if place == STAYS and not gang_incomplete and self.may_evict(positions, k):
                    stack.append(((*positions[:k], AWAY, *positions[k + 1 :]), False))
                if place != AWAY:
                    continue
                is_member = self.pods[k].spec.scheduling_group
                for n in self.targets(positions, k):
                    after = (*positions[:k], n, *positions[k + 1 :])
                    stack.append((after, self.below_quorum(after) if is_member else gang_incomplete))

    def nodes(self, positions, field="containers"):
        """The node of each placed pod that has a field in its spec."""
        rows = zip(self.pods, self.initial_nodes, positions, strict=True)
        return [
            initial_node if n == STAYS else n
            for item, initial_node, n in rows
            if n != AWAY and getattr(item.spec, field)
        ]

    def below_quorum(self, positions):
        return (
            len(self.nodes(positions, "scheduling_group"))
            < self.snapshot.pod_groups[0].spec.scheduling_policy.gang.min_count
        )

    def may_evict(self, positions, k):
        rows, item = list(zip(self.pods, positions, strict=True)), self.pods[k]
        failed = sum(n != STAYS for p, n in rows if p.metadata.controller.kind == "Job")
        if item.metadata.controller.kind == "Job" and failed >= self.snapshot.jobs[0].spec.backoff_limit:
            return False
        healthy = sum(n >= 0 or (n == STAYS and p.status.phase == "Running") for p, n in rows)
        return item.status.phase == "Pending" or all(
            healthy > b.spec.min_available for b in self.snapshot.pod_disruption_budgets
        )

    def targets(self, positions, k):
        """Yield the nodes to which pod k's replacement may be bound."""
        state, spec = State.initial(self.cluster, nominations=True), self.pods[k].spec
        for j, n in enumerate(positions):
            if n != STAYS:
                state.remove(j)
            if n >= 0:
                state.place(self.new[j], n)
        zones = [item.metadata.labels[ZONE] for item in self.snapshot.nodes]
        replacement = self.new[k]
        volume_nodes = set(self.nodes(positions, "volumes"))
        gang_zones = {zones[m] for m in self.nodes(positions, "scheduling_group")}
        for n in (
            framework_for(self.cluster, replacement).bindable(state, replacement, nominated=True).tolist()
        ):
            volume_elsewhere = spec.volumes and volume_nodes - {n}
            splits_gang = spec.scheduling_group and gang_zones - {zones[n]}
            if n != self.initial_nodes[k] and not volume_elsewhere and not splits_gang:
                yield n
