"""A second definition of the cost of preferences (docs/preferences.md), and its minimum by exhaustive search.

It reads the pods' specs, and assumes the default profile, one namespace, and nodes that have all labels.
"""

from collections import Counter, defaultdict
from itertools import combinations, product

from kubestow.framework.state.moves import Bind, Leave, Mark
from kubestow.outcomes.objective import evaluate_outcome
from kubestow.solver.decoder.deferring import apply_with_retries

HOSTNAME, ZONE = "kubernetes.io/hostname", "topology.kubernetes.io/zone"
POINT, ONE_NODE, ONE_ZONE, NODE_PAIR, ZONE_PAIRS = 2**13, 160 * 2**13, 2**17, 2**14, 2**12
WEIGHT, TAINT_WEIGHT = 2, 3


def preference_cost(cluster, node_of, new_pods):
    """Return the cost of a final placement, given as a node for each pod that runs."""
    pods = {i: cluster.pods[i].pod for i in node_of}

    def domain(i, key):
        return cluster.nodes[node_of[i]].metadata.labels[key]

    def matching(selector):
        return [i for i in pods if selector.matches(pods[i].metadata.labels)]

    cost = 0
    for i, pod in pods.items():
        affinity, node = pod.spec.affinity, cluster.nodes[node_of[i]]
        if i in new_pods:
            cost += 100 * POINT * TAINT_WEIGHT * sum(t.effect == "PreferNoSchedule" for t in node.spec.taints)
            for term in affinity.node_affinity.preferred if affinity and affinity.node_affinity else ():
                [requirement] = term.preference.match_expressions
                cost += (
                    100 * POINT * WEIGHT * (node.metadata.labels[requirement.key] not in requirement.values)
                )
        for kind in ("pod_affinity", "pod_anti_affinity"):
            for weighted in getattr(affinity, kind).preferred if affinity and getattr(affinity, kind) else ():
                term, key = weighted.pod_affinity_term, weighted.pod_affinity_term.topology_key
                near = sum(j != i and domain(j, key) == domain(i, key) for j in matching(term.label_selector))
                cost += 100 * POINT * WEIGHT * (near if kind == "pod_anti_affinity" else not near)

    replicas = defaultdict(list)
    for i, pod in pods.items():
        if pod.metadata.controller:
            replicas[pod.metadata.controller.name].append(i)
    for name, members in replicas.items():
        if new_pods.isdisjoint(members):
            continue
        size = sum(
            (c := info.pod.metadata.controller) is not None and c.name == name for info in cluster.pods
        )
        for key, alone, pair in ((HOSTNAME, ONE_NODE, NODE_PAIR), (ZONE, ONE_ZONE, ZONE_PAIRS // size)):
            counts = Counter(domain(i, key) for i in members)
            cost += WEIGHT * (alone * (len(counts) == 1) + pair * sum(n * (n - 1) for n in counts.values()))
        for constraint in pods[members[0]].spec.topology_spread_constraints:
            if constraint.when_unsatisfiable == "ScheduleAnyway":
                key = constraint.topology_key
                counts = Counter(domain(i, key) for i in members)
                limit = min(counts[node.metadata.labels[key]] for node in cluster.nodes) + constraint.max_skew
                received = {domain(i, key) for i in new_pods.intersection(members)}
                cost += 100 * POINT * WEIGHT * sum(max(counts[d] - limit, 0) for d in received)
    return cost


def cost_of_outcome(cluster, outcome):
    staying = {i: cluster.pods[i].initial_node for i in cluster.bound if i not in outcome.victims}
    return preference_cost(cluster, staying | dict(outcome.placed), set(outcome.placed))


def lowest_cost(cluster, outcome):
    """Return the lowest cost among the plans that place the same pods, with tiers that are no worse."""
    costs, pods = evaluate_outcome(cluster, outcome).costs, sorted(outcome.placed)
    evictable = [i for i in cluster.bound if cluster.pods[i].priority < 0]
    candidates = []
    for victims in combinations(evictable, len(outcome.victims)):
        staying = {i: cluster.pods[i].initial_node for i in cluster.bound if i not in victims}
        for nodes in product(range(cluster.n_nodes), repeat=len(pods)):
            node_of = staying | dict(zip(pods, nodes, strict=True))
            used = Counter()
            for i, node in node_of.items():
                used[node] += cluster.usage[i, 0]
            if all(amount <= cluster.allocatable[0, node] for node, amount in used.items()):
                candidates.append((preference_cost(cluster, node_of, set(pods)), victims, nodes))
    for cost, victims, nodes in sorted(candidates):
        steps = [*(step(i) for i in victims for step in (Mark, Leave)), *map(Bind, pods, nodes)]
        plan = apply_with_retries(cluster, steps).outcome()
        if plan is not None and evaluate_outcome(cluster, plan).costs <= costs:
            return cost
    raise AssertionError("the outcome itself is a candidate")
