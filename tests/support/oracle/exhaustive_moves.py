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
from kubestow.framework.planning.measures.group_rules import group_violation_messages, nodes_for_member
from kubestow.framework.rules.eviction_budgets import budgets_charged_for
from kubestow.framework.state.state import State
from kubestow.models.lifecycle.daemons import is_daemon, is_mirror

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
    return BestMoves(search.best, len(search.seen))


class _MoveSearch:
    def __init__(self, cluster, successors, goal, most, memory):
        self.cluster, self.successors, self.goal, self.memory = cluster, successors, goal, memory
        self.max_moves = len(successors) if most is None else most
        self.origin = {replacement: v for v, replacement in successors.items()}
        self.pending = [i for i in cluster.pending if i not in self.origin]
        self.initial_node = {v: cluster.pods[v].initial_node for v in successors}
        self.state = State.initial(cluster)
        self.status = dict.fromkeys(successors, STAYS)
        self.placement = {}
        self.seen = set()
        self.best = None

    def visit(self):
        claims = self.state.claims.allocations if self.state.claims else {}
        devices = frozenset((name, result.id) for name, each in claims.items() for result in each.results)
        key = (tuple(self.status.values()), tuple(sorted(self.placement.items())), devices)
        if key in self.seen:
            return
        self.seen.add(key)
        if all(status not in (MARKED, AWAY) for status in self.status.values()):
            self._record_plan()
        for v in self.successors:
            if self.status[v] == MARKED:
                self._advance(v, AWAY)
            elif self.status[v] == STAYS and self._may_evict(v):
                self._advance(v, MARKED)
        for i in (*self.pending, *(self.successors[v] for v, f in self.status.items() if f == AWAY)):
            if i in self.placement:
                continue
            for n in range(self.cluster.n_nodes):
                if self._passes(i, n):
                    self._bind(i, n)

    def _advance(self, v, status):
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
        v = self.origin.get(i)
        if v is not None:
            self.status[v] = REPLACED
        self.visit()
        if v is not None:
            self.status[v] = AWAY
        del self.placement[i]
        self.state = before

    def _may_evict(self, v):
        if sum(status != STAYS for status in self.status.values()) >= self.max_moves:
            return False
        for budget in budgets_charged_for(self.cluster, v):
            away = [w for w, status in self.status.items() if status in (MARKED, AWAY)]
            if sum(budget in budgets_charged_for(self.cluster, w) for w in away) >= budget.allowed:
                return False
        return True

    def _passes(self, i, n):
        if i in self.origin and (
            (n == self.initial_node[self.origin[i]] and not self.cluster.pods[i].pod.spec.resource_claims)
            or not nodes_for_member(self.cluster, self.state, i)[n]
        ):
            return False
        return framework_for(self.cluster, i).filter_node(self.state, i, n).ok

    def _record_plan(self):
        moved = [v for v, status in self.status.items() if status == REPLACED]
        if any(True for _ in group_violation_messages(self.cluster, self.placement, moved)):
            return
        memory = self.cluster.resources.index("memory")
        bytes_moved = sum(int(self.cluster.usage[v][memory]) for v in moved)
        costs = (*self._goal_costs(), len(moved), *([bytes_moved] if self.memory else []))
        if self.best is None or costs < self.best:
            self.best = costs

    def _goal_costs(self):
        cluster = self.cluster
        node_of = self.state.node_of
        if callable(self.goal):
            return self.goal(self.state, [i for i in self.pending if i in self.placement])
        running = [i for i in range(len(cluster.pods)) if node_of[i] >= 0]
        loads = [sum(node_of[i] == n for i in running) for n in range(cluster.n_nodes)]
        if self.goal == "admit":
            levels = sorted({cluster.pods[i].priority for i in self.pending}, reverse=True)
            admitted = [cluster.pods[i].priority for i in self.pending if i in self.placement]
            return (*(-admitted.count(level) for level in levels), 0, 0, 0)
        if self.goal == "skew":
            return (self._skew(running),)
        if self.goal == "pack":
            return (sum(load > 0 for load in loads),)
        if self.goal == "spread":
            return (sum(load**2 for load in loads),)
        nodes_in_use = {int(node_of[i]) for i in running if not self._goes_with_its_node(i)}
        return (len(nodes_in_use) - cluster.n_nodes,)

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
                matches = dict(labels).items() <= pods[i].metadata.labels.items()
                counts[domain[self.cluster.node_names[self.state.node_of[i]]]] += matches
            lowest = min(counts.values()) if len(counts) >= min_domains else 0
            total += sum(max(count - lowest - max_skew, 0) for count in counts.values())
        return total

    def _goes_with_its_node(self, i):
        info = self.cluster.pods[i]
        return info.terminating or is_daemon(info.pod) or is_mirror(info.pod)
