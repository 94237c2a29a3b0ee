"""Move newly placed pods to the nodes that kube-scheduler would prefer, without worsening any tier.

A pod takes the node that the greedy baseline gave it, if that node is feasible. Otherwise it takes the
feasible node with the highest score. If the preferred node is full, the pod may swap with another newly
placed pod. Edits are chosen in the plan's end state and then verified together by a replay.
"""

from __future__ import annotations

from collections import Counter
from contextlib import contextmanager
from typing import TYPE_CHECKING, Final

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.definitions.status import Status
from ...framework.dra.ranks import total_alternative_rank
from ...framework.planning.measures.group_rules import nodes_for_member
from ...framework.planning.measures.soft_constraints import has_soft_constraints
from ...framework.rules.affinity_groups import matching_term_groups
from ...framework.rules.composites import ancestors_of
from ...framework.rules.eviction_units import preemptor_nodes
from ...framework.rules.groups import group_of
from ...framework.rules.spread import fallen_back_constraints
from ...framework.state.moves import Bind
from ..plans.apply import apply_moves, fits
from ..plans.objective import end_state
from ..plans.preemptors import may_preempt
from .candidate import apply_by_bisection

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence

    from numpy.typing import NDArray

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.dra.allocation import Allocation
    from ...framework.state.moves import Move
    from ..deadline import Deadline
    from ..plans.outcome import Outcome
    from .candidate import EditablePlan

Edit = dict[int, int]
"""The new node of each pod in one relocation, swap or permutation."""

# The score plugins that express a pod's soft constraints.
SOFT_PLUGINS: Final = (
    names.TAINT_TOLERATION,
    names.NODE_AFFINITY,
    names.POD_TOPOLOGY_SPREAD,
    names.INTER_POD_AFFINITY,
)
# The most pods with which one pod tries to swap.
_SWAP_PARTNERS: Final = 4
# Larger plans without soft constraints are skipped: the pass would move few pods but cost a whole replay.
_MAX_PODS_WITHOUT_SOFT: Final = 20_000
# The share of the time for choosing edits. The rest is for the replay.
_SEARCH_SHARE: Final = 0.6


def relocate(plan: EditablePlan, baseline: Mapping[int, int], deadline: Deadline) -> None:
    """Move the plan's new pods to their `baseline` nodes, or to nodes with better scores."""
    if all(baseline.get(pod) == node for pod, node in plan.outcome.placed.items()):
        return
    placed = plan.outcome.placed
    if len(placed) > _MAX_PODS_WITHOUT_SOFT and not any(
        has_soft_constraints(plan.cluster, pod) for pod in placed
    ):
        return
    search = _Relocation(plan, baseline)
    search.run(deadline.fraction(_SEARCH_SHARE))

    def apply(edits: Sequence[Edit]) -> bool:
        """Apply these edits to the plan; return whether that was accepted."""
        new_nodes = {pod: node for edit in edits for pod, node in edit.items()}
        # The allocator chooses new devices for the moved pods.
        moved_claims = {key for pod in new_nodes for key in search.private_claims.get(pod, ())}
        allocations = {
            key: devices for key, devices in plan.outcome.allocations.items() if key not in moved_claims
        }
        return any(plan.try_replace(order, allocations) for order in _orders(plan.outcome, new_nodes))

    apply_by_bisection(search.edits, apply, deadline)


def _orders(outcome: Outcome, new_nodes: Edit) -> list[list[Move]]:
    """Return the orders to try for a plan's steps, in which some pods are bound to new nodes.

    Moved pods are bound last: they may need a later victim's capacity, or take a later pod's devices.
    """
    unchanged: list[Move] = []
    moved: list[Move] = []
    for move in outcome.moves:
        if isinstance(move, Bind) and move.pod in new_nodes:
            moved.append(Bind(move.pod, new_nodes[move.pod]))
        else:
            unchanged.append(move)
    if not outcome.victims:
        return [unchanged + moved]
    # If all victims leave first, any new pod on their node can be their preemptor. That fails if a pod needs
    # a victim while it binds, as with pod affinity, so the original order is tried next.
    bindings = [move for move in unchanged if isinstance(move, Bind)]
    other_steps = [move for move in unchanged if not isinstance(move, Bind)]
    return [other_steps + bindings + moved, unchanged + moved]


class _Relocation:
    """Chooses edits by applying them to the end state of a plan.

    `edits` lists them in order. `private_claims` has, by pod, the keys of the newly allocated ResourceClaims
    that only this pod uses.
    """

    def __init__(self, plan: EditablePlan, baseline: Mapping[int, int]) -> None:
        self._cluster = cluster = plan.cluster
        self._baseline = baseline
        self._state = end_state(cluster, plan.outcome)
        self._placed = plan.outcome.placed
        self.edits: list[Edit] = []
        self.private_claims: dict[int, list[str]] = {}
        self._victims: dict[int, list[int]] = {}  # by the node of their preemptor
        for victim, preemptor in plan.outcome.victims.items():
            # In greedy's outcome the preemptor is None if it ended up elsewhere. The first node that could
            # have a preemptor then stands in; for an ordinary victim that is its own node.
            node = preemptor_nodes(cluster, victim)[0] if preemptor is None else self._placed[preemptor]
            self._victims.setdefault(node, []).append(victim)
        for key in plan.outcome.allocations:
            assert self._state.claims is not None
            consumers = self._state.claims.reserved.get(key, ())
            # A consumer is a pod's index, or the name of something else, such as a pod group.
            if len(consumers) == 1 and isinstance(pod := next(iter(consumers)), int):
                self.private_claims.setdefault(pod, []).append(key)
        self._movable = list(self._without_shared_claims())
        self._movable_array = np.array(self._movable, dtype=np.int64)
        self._class_of = np.array([info.cls for info in cluster.pods])
        self._has_soft_constraints = np.zeros(len(cluster.pods), dtype=np.bool_)
        self._has_soft_constraints[self._movable_array] = [
            has_soft_constraints(cluster, pod) for pod in self._movable
        ]

    def _without_shared_claims(self) -> Iterable[int]:
        """Yield the new pods that share no claim; a shared claim pins its pods to its location."""
        pods = self._cluster.pods
        volumes = {
            i: [
                (pods[i].namespace, volume.persistent_volume_claim.claim_name)
                for volume in pods[i].pod.spec.volumes
                if volume.persistent_volume_claim is not None
            ]
            for i in self._placed
        }
        bound_volume_claims = {
            (c.namespace, c.name)
            for c in self._cluster.snapshot.persistent_volume_claims
            if c.spec.volume_name
        }
        # A volume claim that is already bound does not depend on where this round places its pods.
        users = Counter(key for keys in volumes.values() for key in keys if key not in bound_volume_claims)
        for i in self._placed:
            # There may be one more private claim than the spec lists: that for extended resources.
            all_claims_private = len(self.private_claims.get(i, ())) >= len(pods[i].pod.spec.resource_claims)
            if all_claims_private and all(users[key] <= 1 for key in volumes[i]):
                yield i

    def run(self, deadline: Deadline) -> None:
        """Revisit each pod, those with soft constraints first."""
        self._permute_equivalent()
        # A step is repeated for a pod only if there has been an edit since it was last tried.
        edits_when_tried: dict[object, int] = {}
        is_soft = self._has_soft_constraints[self._movable_array]
        with_soft, without_soft = (
            self._movable_array[is_soft].tolist(),
            self._movable_array[~is_soft].tolist(),
        )
        # The scores of soft constraints depend on other pods' nodes, so those pods get several passes.
        for pods in (with_soft, with_soft, without_soft, with_soft):
            for step in (self._move_to_baseline, self._move_by_score):
                for pod in pods:
                    if deadline.expired:
                        return
                    is_unchanged = edits_when_tried.get((step, pod)) == len(self.edits)
                    if self._baseline.get(pod) != self._node(pod) and not is_unchanged:
                        step(pod)
                        edits_when_tried[step, pod] = len(self.edits)

    def _node(self, pod: int) -> int:
        return int(self._state.node_of[pod])

    def _permute_equivalent(self) -> None:
        """Permute equivalent pods so that as many as possible have their baseline node."""
        classes: dict[int, list[int]] = {}
        for pod in self._movable:
            if pod not in self.private_claims and self._baseline.get(pod) != self._node(pod):
                classes.setdefault(self._cluster.pods[pod].cls, []).append(pod)
        for pods in classes.values():
            # The class keeps its number of pods on each node. Pods without their baseline node get the rest.
            slots = Counter(map(self._node, pods))
            edit: Edit = {}
            for pod in pods:
                node = self._baseline.get(pod, -1)
                if slots[node] > 0:
                    slots[node] -= 1
                    edit[pod] = node
            if edit:
                edit.update(zip([pod for pod in pods if pod not in edit], slots.elements(), strict=True))
                for pod in pods:
                    self._state.take_back(pod)
                for pod, node in edit.items():
                    self._state.place(pod, node)
                self.edits.append(edit)

    def _move_to_baseline(self, pod: int) -> None:
        """Move a pod to its baseline node, if necessary by a swap with a pod that loses nothing by it."""
        node = self._baseline.get(pod)
        if node is None or self._move({pod: node}):
            return
        current = self._node(pod)
        for other in self._partners(pod, self._movable_array[self._nodes_of_movable() == node]):
            if self._loses_nothing(other, old=node, new=current) and self._move({pod: node, other: current}):
                return

    def _loses_nothing(self, pod: int, *, old: int, new: int) -> bool:
        """Whether a pod can change nodes without leaving its baseline node or risking a soft constraint."""
        baseline = self._baseline.get(pod)
        if baseline == old:
            return False
        return baseline == new or not self._has_soft_constraints[pod]

    def _nodes_of_movable(self) -> NDArray[np.int32]:
        """Return the current node of each pod in `_movable_array`."""
        return self._state.node_of[self._movable_array]

    def _move_by_score(self, pod: int) -> None:
        """Move a pod to the best feasible node, then try a swap that suits the soft constraints better."""
        current = self._node(pod)
        nodes, scores = self._feasible_scores(pod)
        if scores.max() > scores[nodes == current][0]:
            self._move({pod: int(nodes[scores.argmax()])})
        if self._has_soft_constraints[pod]:
            self._swap_for_soft_constraints(pod)

    def _swap_for_soft_constraints(self, pod: int) -> None:
        """Swap a pod with one on a node that it prefers, if it gains more score than the other pod loses."""
        current = self._node(pod)
        nodes, scores = self._soft_scores(pod)
        gains = np.zeros(self._cluster.n_nodes, dtype=np.int64)
        gains[nodes] = scores - scores[nodes == current][0]
        is_on_better_node = gains[self._nodes_of_movable()] > 0
        others = self._movable_array[is_on_better_node]
        for other in self._partners(pod, others, gains):
            target = self._node(other)
            if self._loss(other, current) < gains[target] and self._move({pod: target, other: current}):
                return

    def _loss(self, pod: int, node: int) -> int:
        """Return how much the pod's score for soft constraints drops if it moves to a node."""
        if not self._has_soft_constraints[pod]:
            return 0
        nodes, scores = self._soft_scores(pod)
        return int(scores[nodes == self._node(pod)].sum() - scores[nodes == node].sum())

    def _feasible_scores(self, pod: int) -> tuple[Ints, Ints]:
        """Return the nodes on which a pod fits, and their scores from all plugins."""
        with self._unbound(pod) as current:
            feasible = framework_for(self._cluster, pod).bindable(self._state, pod)
            return self._score(pod, current, feasible)

    def _soft_scores(self, pod: int) -> tuple[Ints, Ints]:
        """Return the nodes that pass a pod's static filters, even if full, scored by `SOFT_PLUGINS`."""
        candidates = np.flatnonzero(framework_for(self._cluster, pod).static_mask(pod))
        with self._unbound(pod) as current:
            return self._score(pod, current, candidates, only_plugins=SOFT_PLUGINS)

    @contextmanager
    def _unbound(self, pod: int) -> Iterator[int]:
        """Take a pod off its node for the duration of the block, and yield that node."""
        node, devices = self._node(pod), self._devices(pod)
        self._state.take_back(pod)
        yield node
        self._state.place(pod, node, devices)

    def _score(
        self, pod: int, current: int, candidates: Ints, only_plugins: Sequence[str] | None = None
    ) -> tuple[Ints, Ints]:
        """Return the candidate nodes to which an unbound pod may move, and their scores.

        Its `current` node is always included, as the last one.
        """
        nodes = candidates[self._allowed(pod, current)[candidates]]
        nodes = np.append(nodes[nodes != current], current)
        by_plugin = framework_for(self._cluster, pod).score(self._state, pod, nodes) if len(nodes) > 1 else {}
        total = np.zeros(len(nodes), dtype=np.int64)
        if not isinstance(by_plugin, Status):  # a status means that scoring failed
            for name, scores in by_plugin.items():
                if only_plugins is None or name in only_plugins:
                    total += scores
        return nodes, total

    def _devices(self, pod: int) -> dict[str, Allocation]:
        """Return the current allocations of the claims that only this pod uses."""
        allocations = {} if self._state.claims is None else self._state.claims.allocations
        return {key: allocations[key] for key in self.private_claims.get(pod, ()) if key in allocations}

    def _partners(self, pod: int, others: Ints, gains: Ints | None = None) -> list[int]:
        """Return a few of `others` that have the resources to swap with a pod.

        `gains` is how much the pod's score would rise on each node; partners on the best nodes come first.
        Among those, partners without soft constraints come first, because they have nothing to lose.
        """
        cluster, state, current = self._cluster, self._state, self._node(pod)
        free = np.maximum(cluster.allocatable - state.requested, 0)
        others = others[self._class_of[others] != self._class_of[pod]]
        for r, usage in enumerate(cluster.usage.T):
            extra = usage[others] - usage[pod]  # how much more each partner uses than the pod
            partner_fits = extra <= free[r, current]
            pod_fits = -extra <= free[r, state.node_of[others]]
            others = others[partner_fits & pod_fits]
        if gains is not None:
            gain = gains[state.node_of[others]]
            others = others[np.lexsort((self._has_soft_constraints[others], -gain))]  # the last key leads
        return list(others[:_SWAP_PARTNERS].tolist())

    def _allowed(self, pod: int, origin: int) -> Bools:
        """Return the nodes to which an unbound pod may move from `origin`.

        The pod must stay in its domain of every topology key that a tier, its pod group or another pod's
        affinity depends on.
        """
        cluster = self._cluster
        allowed = nodes_for_member(cluster, self._state, pod)
        keys = [constraint.topology_key for constraint in fallen_back_constraints(cluster, pod)]
        keys += [terms.term.topology_key for terms in matching_term_groups(cluster, "required_affinity", pod)]
        if (group := group_of(cluster, pod)) is not None:
            keys += [
                key
                for g in (group, *ancestors_of(cluster, group))
                for key in g.topology_keys + g.preferred_keys
            ]
        for key in keys:
            ids = cluster.domains(key).ids
            allowed = allowed & (ids == ids[origin])
        return allowed

    def _move(self, edit: Edit) -> bool:
        """Apply an edit if it is valid; return whether it was applied.

        The filters must pass, device choices must be no worse, and every victim must keep a preemptor.
        """
        cluster, state = self._cluster, self._state
        old_nodes = {pod: self._node(pod) for pod in edit}
        old_devices = {pod: self._devices(pod) for pod in edit}
        for pod in edit:
            state.take_back(pod)
        applied = []
        for pod, node in edit.items():
            if not fits(cluster, state, pod, node) or not self._allowed(pod, old_nodes[pod])[node]:
                break
            apply_moves(cluster, state, [Bind(pod, node)])
            applied.append(pod)
        rank_change = sum(
            total_alternative_rank(cluster, self._devices(pod)) - total_alternative_rank(cluster, devices)
            for pod, devices in old_devices.items()
            if devices
        )
        if (
            len(applied) == len(edit)
            and rank_change <= 0
            and all(self._has_preemptors(node) for node in old_nodes.values())
        ):
            self.edits.append(edit)
            return True
        for pod in reversed(applied):
            state.take_back(pod)
        for pod, node in old_nodes.items():
            state.place(pod, node, old_devices[pod])
        return False

    def _has_preemptors(self, node: int) -> bool:
        """Whether every victim that was evicted for a node still has a possible preemptor there."""
        new = [i for i in self._state.pods_on(node) if i in self._placed]
        return all(any(may_preempt(self._cluster, i, v) for i in new) for v in self._victims.get(node, ()))
