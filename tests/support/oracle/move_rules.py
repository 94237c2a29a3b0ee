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
"""The positions of a pod that has not been replaced. Any other position is a node index."""


def rules_round(seed):
    """Draw three nodes, a workload and another pod, under a random mix of the move rules."""
    rng = Random(f"move rules/{seed}")
    objects = [
        node(name, zone, rng.choice("234"))  # 2 to 4 cores
        for name, zone in zip("abc", rng.choice(["xxy", "xyy"]), strict=True)
    ]
    replica_nodes = rng.choice(["aa", "ab", "aab"])  # one letter per replica: the name of its node
    template = {}
    if rng.random() < 0.4:
        template |= MEMBER
        objects.append(gang(rng.randint(2, len(replica_nodes))))
    if replica_nodes == "aa" and rng.random() < 0.7:
        template |= USES_DISK
        objects += disk()
    if rng.random() < 0.2:
        template |= spread(HOST, nodeTaintsPolicy="Honor")
    job = {"kind": "Job", "backoffLimit": rng.randint(1, 2)} if rng.random() < 0.3 else {}
    objects += replicas(replica_nodes, template=template, **job)
    objects.append(
        pod("other", rng.choice("abc"), "ReplicaSet/other", phase=rng.choice(["Running", "Pending"]))
    )
    if rng.random() < 0.6:
        objects.append(budget(minAvailable=rng.randint(1, len(replica_nodes))))
    if rng.random() < 0.3:
        objects.append(
            pod("vip", cpu="2", priority=9, labels={"app": "vip"}) | {"status": {"nominatedNodeName": "c"}}
        )
    return cluster(*objects)


def _belongs_to_job(item):
    return item.metadata.controller.kind == "Job"


class EndStates:
    """Iterates over all reachable end states.

    A state has one position for each bound pod: STAYS, AWAY (evicted), or the node of its replacement.
    While a gang has some replacements bound but is below its minimum, no pod may be evicted. The node named
    `drained`, if any, is cordoned.
    """

    def __init__(self, snapshot, drained=""):
        self.snapshot = snapshot
        self.pods = [item for item in snapshot.pods if item.spec.node_name]
        nodes = tuple(cordoned(item, on=item.name == drained) for item in snapshot.nodes)
        added = with_replacements(replace(snapshot, nodes=nodes), [item.key for item in self.pods])
        self.cluster = build_cluster(added.snapshot)
        self.replacements = [self.cluster.pod_index[key] for key in added.replacement.values()]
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
            for k, position in enumerate(positions):
                if position == STAYS and not gang_incomplete and self.may_evict(positions, k):
                    stack.append(((*positions[:k], AWAY, *positions[k + 1 :]), False))
                if position != AWAY:
                    continue
                is_member = self.pods[k].spec.scheduling_group
                for n in self.targets(positions, k):
                    after = (*positions[:k], n, *positions[k + 1 :])
                    stack.append((after, self.below_quorum(after) if is_member else gang_incomplete))

    def nodes(self, positions, having=None):
        """Return the node of each pod that is not away; with `having`, only if its spec sets that field."""
        return [
            initial_node if position == STAYS else position
            for item, initial_node, position in zip(self.pods, self.initial_nodes, positions, strict=True)
            if position != AWAY and (having is None or getattr(item.spec, having))
        ]

    def is_only_replica(self, item):
        """Whether a pod is the only ready one of its workload. A Job serves nothing, so it has none."""
        ready = [each for each in self.pods if each.status.phase == "Running" and not _belongs_to_job(each)]
        return [each for each in ready if each.metadata.controller == item.metadata.controller] == [item]

    def below_quorum(self, positions):
        """Whether fewer members of the gang are on a node than its minCount."""
        min_count = self.snapshot.pod_groups[0].spec.scheduling_policy.gang.min_count
        return len(self.nodes(positions, having="scheduling_group")) < min_count

    def may_evict(self, positions, k):
        """Whether the Job's backoffLimit and the PodDisruptionBudget allow evicting pod k."""
        pods_and_positions = list(zip(self.pods, positions, strict=True))
        if _belongs_to_job(self.pods[k]):
            # The Job counts each of its evicted pods as a failure, even after it is replaced.
            n_failed = sum(
                _belongs_to_job(item) and position != STAYS for item, position in pods_and_positions
            )
            if n_failed >= self.snapshot.jobs[0].spec.backoff_limit:
                return False
        if self.pods[k].status.phase == "Pending":  # budgets do not protect such a pod
            return True
        # In these rounds the budget selects every bound pod. A bound replacement counts as healthy.
        n_healthy = sum(
            position >= 0 or (position == STAYS and item.status.phase == "Running")
            for item, position in pods_and_positions
        )
        return all(n_healthy - 1 >= pdb.spec.min_available for pdb in self.snapshot.pod_disruption_budgets)

    def targets(self, positions, k):
        """Yield the nodes to which pod k's replacement may be bound."""
        state, spec = State.initial(self.cluster, nominations=True), self.pods[k].spec
        for j, n in enumerate(positions):  # j is also the pod's index in the cluster
            if n != STAYS:
                state.remove(j)
            if n >= 0:
                state.place(self.replacements[j], n)
        zones = [item.metadata.labels[ZONE] for item in self.snapshot.nodes]
        replacement = self.replacements[k]
        volume_nodes = set(self.nodes(positions, having="volumes"))
        gang_zones = {zones[m] for m in self.nodes(positions, having="scheduling_group")}
        for n in (
            framework_for(self.cluster, replacement).bindable(state, replacement, nominated=True).tolist()
        ):
            # The shared volume attaches to one node at a time, and the gang must stay in one zone.
            volume_elsewhere = spec.volumes and volume_nodes - {n}
            splits_gang = spec.scheduling_group and gang_zones - {zones[n]}
            if n != self.initial_nodes[k] and not volume_elsewhere and not splits_gang:
                yield n
