"""Exhaustive search over the move plans of a tiny round: the reference for optimal moves.

The search is depth first over these steps, and visits each state once:

    mark v            a movable pod starts terminating, if its PodDisruptionBudgets allow one more
                      disruption; it keeps its resources, but no longer counts for topology spread
    leave v           the pod disappears, and its replacement becomes pending
    bind p to n       a pod passes every filter; a replacement must also satisfy its group's rules and,
                      unless it has ResourceClaims, go to a different node

A state is a plan if no pod is marked and every replacement is bound. This restates the definitions of
docs/rebalance.md using only the framework's state and filters.
"""

from dataclasses import dataclass

from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.rules.eviction_budgets import budgets_charged_for
from kubestow.framework.state.state import State
from kubestow.models.lifecycle.daemons import is_daemon, is_mirror
from kubestow.outcomes.measures.group_rules import group_violation_messages, nodes_for_member
from kubestow.outcomes.moves.ready_replicas import ReadyReplicas

STAYS, MARKED, AWAY, REPLACED = "stays", "marked", "away", "replaced"
"""The status of a movable pod. AWAY means that it has left and its replacement is pending."""


@dataclass(frozen=True)
class BestMoves:
    """The best plan's cost vector (smaller is better), and the number of states visited."""

    costs: tuple
    states: int


def best_moves(cluster, successors, goal, *, most=None, memory=False):
    """Search all plans of moves.

    Parameters
    ----------
    cluster : Cluster
        Its pending pods include the replacements of the movable pods.
    successors : mapping
        Maps each movable running pod to its pending replacement.
    goal : str or callable
        A goal of docs/rebalance.md, or a function that computes a plan's costs from the final state and the
        newly scheduled pods.
    most : int, optional
        The maximum number of moves.
    memory : bool
        Whether the bytes of memory moved are a last tier.
    """
    search = _MoveSearch(cluster, dict(successors), goal, most, memory)
    search.visit()
    return BestMoves(search.best_costs, len(search.seen))


class _MoveSearch:
    """The depth-first search. `v` is a movable running pod, and `i` a pending pod or a replacement."""

    def __init__(self, cluster, replacement_by_pod, goal, max_moves, memory):
        self.cluster, self.goal = cluster, goal
        self.replacement_by_pod = replacement_by_pod
        self.minimises_moved_memory = memory
        self.only_replicas = set(ReadyReplicas(cluster, replacement_by_pod).only_replicas)
        if self.only_replicas == replacement_by_pod.keys():  # the tier would equal that of the moves
            self.only_replicas = set()
        self.max_moves = len(replacement_by_pod) if max_moves is None else max_moves
        self.original_by_replacement = {replacement: v for v, replacement in replacement_by_pod.items()}
        self.pending = [i for i in cluster.pending if i not in self.original_by_replacement]
        self.initial_node = {v: cluster.pods[v].initial_node for v in replacement_by_pod}
        self.state = State.initial(cluster)
        self.status = dict.fromkeys(replacement_by_pod, STAYS)
        self.placement = {}  # the node of each pod that this branch has bound
        self.seen = set()
        self.best_costs = None

    def visit(self):
        claims = self.state.claims.allocations if self.state.claims else {}
        devices = frozenset((name, result.id) for name, each in claims.items() for result in each.results)
        key = (tuple(self.status.values()), tuple(sorted(self.placement.items())), devices)
        if key in self.seen:
            return
        self.seen.add(key)
        if all(status not in (MARKED, AWAY) for status in self.status.values()):
            self._record_plan()
        for v in self.replacement_by_pod:
            if self.status[v] == MARKED:
                self._advance(v, AWAY)
            elif self.status[v] == STAYS and self._may_evict(v):
                self._advance(v, MARKED)
        replacements = [self.replacement_by_pod[v] for v, status in self.status.items() if status == AWAY]
        for i in (*self.pending, *replacements):
            if i in self.placement:
                continue
            for n in range(self.cluster.n_nodes):
                if self._may_bind(i, n):
                    self._bind(i, n)

    def _advance(self, v, status):
        """Mark pod v (status MARKED) or let it leave (AWAY), search on, and undo the step."""
        before, old = self.state.copy(), self.status[v]
        if status == MARKED:
            self.state.mark_terminating(v)
        else:
            self.state.remove(v)
        self.status[v] = status
        self.visit()
        self.status[v] = old
        self.state = before

    def _bind(self, i, n):
        before = self.state.copy()
        self.state.place(i, n, framework_for(self.cluster, i).reserve(self.state, i, n))
        self.placement[i] = n
        v = self.original_by_replacement.get(i)
        if v is not None:
            self.status[v] = REPLACED
        self.visit()
        if v is not None:
            self.status[v] = AWAY
        del self.placement[i]
        self.state = before

    def _may_evict(self, v):
        """Whether the limit on moves and the pod's budgets allow one more eviction."""
        if sum(status != STAYS for status in self.status.values()) >= self.max_moves:
            return False
        for budget in budgets_charged_for(self.cluster, v):
            away = [w for w, status in self.status.items() if status in (MARKED, AWAY)]
            if sum(budget in budgets_charged_for(self.cluster, w) for w in away) >= budget.allowed:
                return False
        return True

    def _may_bind(self, i, n):
        if i in self.original_by_replacement:
            is_same_node = n == self.initial_node[self.original_by_replacement[i]]
            # Returning to the same node is useful only to get other devices there.
            if is_same_node and not self.cluster.pods[i].pod.spec.resource_claims:
                return False
            if not nodes_for_member(self.cluster, self.state, i)[n]:
                return False
        return framework_for(self.cluster, i).filter_node(self.state, i, n).ok

    def _record_plan(self):
        moved = [v for v, status in self.status.items() if status == REPLACED]
        if list(group_violation_messages(self.cluster, self.placement, moved)):
            return
        memory = self.cluster.resources.index("memory")
        bytes_moved = sum(int(self.cluster.usage[v][memory]) for v in moved)
        outages = [len(self.only_replicas.intersection(moved))] if self.only_replicas else []
        costs = (*self._goal_costs(), *outages, len(moved))
        if self.minimises_moved_memory:
            costs = (*costs, bytes_moved)
        if self.best_costs is None or costs < self.best_costs:
            self.best_costs = costs

    def _goal_costs(self):
        """Return the costs of the goal's tiers. A tier that is maximised is negated."""
        cluster = self.cluster
        node_of = self.state.node_of
        if callable(self.goal):
            return self.goal(self.state, [i for i in self.pending if i in self.placement])
        running = [i for i in range(len(cluster.pods)) if node_of[i] >= 0]
        pods_per_node = [sum(node_of[i] == n for i in running) for n in range(cluster.n_nodes)]
        if self.goal == "admit":
            levels = sorted({cluster.pods[i].priority for i in self.pending}, reverse=True)
            admitted = [cluster.pods[i].priority for i in self.pending if i in self.placement]
            # The rounds of this search have none of these three soft constraints.
            fallback = first_available = desired_count = 0
            return (*(-admitted.count(level) for level in levels), fallback, first_available, desired_count)
        if self.goal == "skew":
            return (self._skew(running),)
        if self.goal == "pack":
            return (len({int(node_of[i]) for i in running if not self._goes_with_its_node(i)}),)
        if self.goal == "spread":
            return (sum(count**2 for count in pods_per_node),)
        assert self.goal == "free-nodes", self.goal
        nodes_in_use = {int(node_of[i]) for i in running if not self._goes_with_its_node(i)}
        n_free_nodes = cluster.n_nodes - len(nodes_in_use)
        return (-n_free_nodes,)

    def _skew(self, running):
        """Return the total excess over maxSkew. Supports only `matchLabels`, with every node eligible."""
        nodes, pods = self.cluster.snapshot.nodes, [info.pod for info in self.cluster.pods]
        rules = {
            (c.topology_key, c.max_skew, c.min_domains or 1, tuple(c.label_selector.match_labels.items()))
            for i in self.cluster.bound
            for c in pods[i].spec.topology_spread_constraints
        }
        total = 0
        for key, max_skew, min_domains, labels in rules:
            domain = {node.name: node.metadata.labels[key] for node in nodes}
            counts = dict.fromkeys(domain.values(), 0)
            for i in running:
                if dict(labels).items() <= pods[i].metadata.labels.items():
                    node_name = self.cluster.node_names[self.state.node_of[i]]
                    counts[domain[node_name]] += 1
            lowest = min(counts.values()) if len(counts) >= min_domains else 0
            total += sum(max(count - lowest - max_skew, 0) for count in counts.values())
        return total

    def _goes_with_its_node(self, i):
        """Whether a pod need not be moved for its node to count as free."""
        info = self.cluster.pods[i]
        return info.terminating or is_daemon(info.pod) or is_mirror(info.pod)
