"""Compute a plan's tiers directly from their definitions, as a cross-check of `outcomes.objective`.

Everything is read from labels, priorities and the parsed constraints, and sets are enumerated, so this is
slow. A level is a priority that some pending pod has. A pod's guard is the lowest priority that may violate
its PodDisruptionBudgets (KEP-4664).

Throughout, `placed` maps each newly scheduled pod to its node. `removed` are the running pods that have left,
and `evicted` are those of them that were not already terminating.
"""

from itertools import combinations

from kubestow.framework.rules.affinity import incoming_term_matches
from kubestow.framework.rules.budgets import budgets
from kubestow.framework.rules.groups import groups
from kubestow.framework.rules.spread import (
    eligible_nodes,
    fallen_back_constraints,
    requires_all_keys,
    soft_constraints,
)
from support.oracle.default_limits import exceeds_default_limits
from support.oracle.group_valuation import (
    desired_shortfall,
    has_preferences,
    is_broken,
    nodes_of_preemptors,
    preferred_excess,
)
from support.oracle.reclaim_valuation import reclaims_too_much

# kube-scheduler's default weights of its score plugins, and the highest score that a plugin gives.
NODE_AFFINITY_WEIGHT = 2
TAINT_TOLERATION_WEIGHT = 3
INTER_POD_AFFINITY_WEIGHT = 2
TOPOLOGY_SPREAD_WEIGHT = 2
MAX_NODE_SCORE = 100


def levels_of(cluster):
    """Priorities of pending pods, from the highest down."""
    return sorted({cluster.pods[i].priority for i in cluster.pending}, reverse=True)


def eviction_level(cluster, victim, *, violates=False):
    """Return the level at which a victim's eviction is counted, or None.

    This is the lowest level above the victim's priority. If the eviction violates a budget, the level must
    also reach the victim's guard.
    """
    info = cluster.pods[victim]
    guard = (
        info.min_priority_to_violate_pdb
        if violates and info.min_priority_to_violate_pdb is not None
        else info.priority
    )
    return min(
        (level for level in levels_of(cluster) if level > info.priority and level >= guard), default=None
    )


def tiers_of(cluster, placed, removed, prefer="none", allocations=()):
    """Compute the value of every tier for an end state.

    Parameters
    ----------
    placed : dict
        The node of each newly scheduled pod.
    removed : iterable of int
        The running pods that have left.
    allocations : dict
        The allocation of each claim that was allocated in this round.

    Returns
    -------
    dict of name to (sense, value), or None
        The tiers, most important first. None if the end state breaks a guard, a limit or a pod group's rules.
    """
    if is_broken(cluster, placed, removed) or reclaims_too_much(cluster, placed, removed):
        return None
    pods = cluster.pods
    evicted = [v for v in removed if not pods[v].terminating]
    tiers = best_level_tiers(cluster, placed, evicted)
    if tiers is None or exceeds_default_limits(cluster, evicted):
        return None
    tiers["fallback"] = "min", fallback_excess(cluster, placed, removed)
    tiers["firstAvailable"] = "min", alternative_ranks(cluster, dict(allocations))
    tiers["desiredCount"] = "min", desired_shortfall(cluster, placed, removed)
    if has_preferences(cluster):
        tiers["preferredTopology"] = "min", preferred_excess(cluster, placed, removed)
    if prefer != "none":
        sense, value = PREFERENCES[prefer]
        tiers[prefer] = sense, value(cluster, placed, removed)
    return tiers


def best_level_tiers(cluster, placed, evicted):
    """Return the tiers of all levels for the best choice of violating victims, or None if there is none.

    A choice is valid if each violating victim has a preemptor that reaches its guard, the other victims fit
    every budget, and the limit on violations is respected.
    """
    charged = {v: [b for b in budgets(cluster) if b.charges(cluster, v)] for v in evicted}
    covered = [v for v in evicted if charged[v]]
    may_violate = [v for v in covered if _may_violate(cluster, placed, v)]
    max_violations = cluster.snapshot.limits.violations
    max_size = len(may_violate) if max_violations is None else min(len(may_violate), max_violations)
    candidates = [
        level_tiers(cluster, placed, evicted, frozenset(chosen))
        for size in range(max_size + 1)
        for chosen in combinations(may_violate, size)
        if all(
            sum(b in charged[v] for v in covered if v not in chosen) <= b.allowed for b in budgets(cluster)
        )
    ]
    return min(candidates, key=_cost_vector, default=None)


def level_tiers(cluster, placed, evicted, violating):
    """Return the tiers of all levels for one choice of violating victims."""
    pods = cluster.pods
    tiers = {}
    for level in levels_of(cluster):
        level_victims = [v for v in evicted if eviction_level(cluster, v, violates=v in violating) == level]
        if cluster.snapshot.weight_by:
            tiers[f"weight[priority={level}]"] = "max", weight_of(cluster, placed, level)
        tiers[f"scheduled[priority={level}]"] = "max", sum(pods[i].priority == level for i in placed)
        tiers[f"violations[priority={level}]"] = "min", sum(v in violating for v in level_victims)
        # There is a tier for each priority that a victim at this level could have, even if its value is 0.
        victim_priorities = {pods[v].priority for v in cluster.bound if level in _possible_levels(cluster, v)}
        for priority in sorted(victim_priorities, reverse=True):
            n_evicted = sum(pods[v].priority == priority for v in level_victims)
            tiers[f"evicted[priority={level},victim={priority}]"] = "min", n_evicted
    return tiers


def _cost_vector(tiers):
    return [-value if sense == "max" else value for sense, value in tiers.values()]


def _possible_levels(cluster, victim):
    """Return the levels at which a victim can be counted, with or without a violation."""
    covered = any(b.charges(cluster, victim) for b in budgets(cluster))
    return {eviction_level(cluster, victim), eviction_level(cluster, victim, violates=covered)}


def _may_violate(cluster, placed, victim):
    """Whether a victim has no guard, or a newly placed pod could be its preemptor and reaches the guard."""
    info = cluster.pods[victim]
    if info.min_priority_to_violate_pdb is None:
        return True
    min_priority = max(info.min_priority_to_violate_pdb, info.priority + 1)
    return any(
        n in nodes_of_preemptors(cluster, victim)
        and cluster.pods[i].preempts
        and cluster.pods[i].priority >= min_priority
        for i, n in placed.items()
    )


def fallback_excess(cluster, placed, removed):
    """Return the final excess over maxSkew of the spread constraints that have fallen back to soft."""
    return excess_of(cluster, placed, removed, fallen_back_constraints)


def excess_of(cluster, placed, removed, constraints_of):
    """Sum the final excess over maxSkew of the domains that received a pod with the constraint."""
    # Equal constraints of several pods are counted once. Each entry is (constraint, eligible nodes, pods).
    distinct = {}
    for i in placed:
        for constraint in constraints_of(cluster, i):
            mask = eligible_nodes(cluster, i, constraint)
            key = (
                constraint.namespace,
                constraint.topology_key,
                constraint.selector,
                constraint.max_skew,
                constraint.min_domains,
                mask.tobytes(),
            )
            _, _, constrained_pods = distinct.setdefault(key, (constraint, mask, []))
            constrained_pods.append(i)
    return sum(_excess(cluster, placed, removed, *entry) for entry in distinct.values())


def _excess(cluster, placed, removed, constraint, mask, constrained_pods):
    """Return the excess over maxSkew of one constraint, which `constrained_pods` have."""

    def domain(n):
        return cluster.nodes[n].metadata.labels.get(constraint.topology_key)

    def is_counted(i):
        info, selector = cluster.pods[i], constraint.selector
        # Before 1.38, an empty selector counts no pod.
        counts = selector is not None and (selector.requirements or cluster.snapshot.kube_version >= "1.38")
        matches = counts and selector.matches(info.labels)
        return matches and info.namespace == constraint.namespace

    eligible = [n for n in range(cluster.n_nodes) if mask[n] and domain(n) is not None]
    running = {v: cluster.pods[v].initial_node for v in cluster.bound if not cluster.pods[v].terminating}
    node_of = {i: n for i, n in running.items() if i not in removed} | placed
    totals = {domain(n): 0 for n in eligible}
    for i, n in node_of.items():
        if n in eligible and is_counted(i):
            totals[domain(n)] += 1
    minimum = min(totals.values()) if len(totals) >= constraint.min_domains and totals else 0
    received = {domain(placed[i]) for i in constrained_pods}
    excess = sum(max(0, totals[d] - minimum - constraint.max_skew) for d in received & totals.keys())
    # A node without the key costs one more than a domain that contains every matching pod.
    worst = max(0, sum(1 for i in (*running, *cluster.pending) if is_counted(i)) - constraint.max_skew)
    unlabelled = [i for i in constrained_pods if domain(placed[i]) is None and requires_all_keys(cluster, i)]
    return excess + len(unlabelled) * (worst + 1)


def alternative_ranks(cluster, allocations):
    """Sum the positions of the chosen alternatives in all `firstAvailable` requests."""
    total = 0
    for claim in cluster.snapshot.resource_claims:
        if claim.key not in allocations:
            continue
        served = {result.request for result in allocations[claim.key].results}
        for request in claim.spec.devices.requests:
            for rank, alternative in enumerate(request.first_available):
                if f"{request.name}/{alternative.name}" in served:
                    total += rank
    return total


# -- preferences --


def final_placement(cluster, placed, removed):
    """Return the final node of every pod."""
    stays = {v: cluster.pods[v].initial_node for v in cluster.bound if v not in removed}
    return stays | placed


def nodes_in_use(cluster, placed, removed):
    def counts(pod):
        owners = {owner.kind for owner in pod.metadata.owner_references}
        return not (pod.is_terminating or owners & {"DaemonSet", "Node"})

    nodes = final_placement(cluster, placed, removed)
    return len({node for i, node in nodes.items() if i in placed or counts(cluster.pods[i].pod)})


def squared_load(cluster, placed, removed):
    nodes = list(final_placement(cluster, placed, removed).values())
    return sum(nodes.count(n) ** 2 for n in range(cluster.n_nodes))


def soft_points(cluster, placed, removed):
    """Return the soft-constraint score of newly scheduled pods, with kube-scheduler's default weights."""
    node_of = final_placement(cluster, placed, removed)
    points = sum(
        NODE_AFFINITY_WEIGHT * _node_points(cluster, i, n)
        - TAINT_TOLERATION_WEIGHT * MAX_NODE_SCORE * _untolerated_soft_taints(cluster, i, n)
        + INTER_POD_AFFINITY_WEIGHT * _affinity_points(cluster, i, node_of)
        for i, n in placed.items()
    )

    def schedule_anyway_constraints(cluster, i):
        return [c for c in soft_constraints(cluster, i) if c.when == "ScheduleAnyway"]

    spread_excess = excess_of(cluster, placed, removed, schedule_anyway_constraints)
    return points - TOPOLOGY_SPREAD_WEIGHT * MAX_NODE_SCORE * spread_excess


def _node_points(cluster, i, n):
    """Sum the weights of the pod's preferred node affinity terms that node n matches."""
    affinity = cluster.pods[i].pod.spec.affinity
    node = cluster.nodes[n]
    preferred = affinity.node_affinity.preferred if affinity and affinity.node_affinity else ()
    return sum(p.weight for p in preferred if p.preference.matches(node.metadata.labels, node.name))


def _untolerated_soft_taints(cluster, i, n):
    """How many PreferNoSchedule taints of the node the pod does not tolerate."""

    def tolerated(taint):
        return any(
            t.effect in ("", "PreferNoSchedule")
            and t.key in ("", taint.key)
            and (t.operator == "Exists" or t.value == taint.value)
            for t in cluster.pods[i].pod.spec.tolerations
        )

    return sum(t.effect == "PreferNoSchedule" and not tolerated(t) for t in cluster.nodes[n].spec.taints)


def _affinity_points(cluster, i, node_of):
    """Sum the weights of a pod's satisfied preferred terms; anti-affinity counts negatively."""
    terms = cluster.pods[i].terms
    signed = [(t, 1) for t in terms.preferred_affinity] + [(t, -1) for t in terms.preferred_anti_affinity]

    def domain(pod, term):
        return cluster.nodes[node_of[pod]].metadata.labels.get(term.topology_key)

    return sum(
        sign * term.weight
        for term, sign in signed
        if domain(i, term) is not None
        and any(
            incoming_term_matches(cluster, term, j) and domain(j, term) == domain(i, term)
            for j in node_of.keys() - {i}
        )
    )


PREFERENCES = {
    "scores": ("max", soft_points),
    "pack": ("min", nodes_in_use),
    "spread": ("min", squared_load),
}


def weight_of(cluster, placed, level):
    """Return the placed pods' weight at a priority: their CPU, an annotation, or one per pod or gang."""
    weight_by, pods = cluster.snapshot.weight_by, cluster.pods
    level_pods = [pods[i] for i in placed if pods[i].priority == level]
    if weight_by == "cpu":
        return sum(info.request[cluster.resource_index["cpu"]] for info in level_pods)
    if weight_by == "annotation:worth":
        return sum(int(info.pod.metadata.annotations.get("worth", 1)) for info in level_pods)
    return _count_jobs(cluster, placed, level)


def _count_jobs(cluster, placed, level):
    """Count the placed pods of a priority that are in no gang, plus the gangs that start at that priority.

    A gang starts if it reaches its minCount in this round. It has its pending members' highest priority.
    """
    pods = cluster.pods
    gangs = [group for group in groups(cluster) if group.min_count]
    gang_members = {i for gang in gangs for i in gang.members}
    n_jobs = sum(pods[i].priority == level for i in placed if i not in gang_members)
    for gang in gangs:
        n_before = len(gang.running)
        n_after = n_before + sum(i in placed for i in gang.members)
        starts = n_before < gang.min_count and n_after >= gang.min_count
        if starts and max(pods[i].priority for i in gang.pending) == level:
            n_jobs += 1
    return n_jobs
