"""Move newly placed pods to the nodes that kube-scheduler would prefer, without worsening any tier.

A pod takes the node that the greedy baseline gave it, if that node is feasible. Otherwise it takes the
feasible node with the highest score. If the preferred node is full, the pod may swap with another newly
placed pod. Edits are chosen in the plan's end state and then verified together by a replay.
"""

from __future__ import annotations

from collections import Counter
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
    from collections.abc import Iterable, Mapping, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.dra.allocation import Allocation
    from ..deadline import Deadline
    from .candidate import Candidate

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


def relocate(plan: Candidate, baseline: Mapping[int, int], deadline: Deadline) -> None:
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
        """Revise the plan with these edits; return whether that was accepted."""
        nodes = {pod: node for edit in edits for pod, node in edit.items()}
        stale = {key for pod in nodes for key in search.claims.get(pod, ())}
        old = plan.outcome
        chosen = {key: devices for key, devices in old.allocations.items() if key not in stale}
        moves = [Bind(m.pod, nodes.get(m.pod, m.node)) if isinstance(m, Bind) else m for m in old.moves]
        # Bind moved pods last: they may need a later victim's capacity, or take a later pod's devices.
        moved_last = sorted(moves, key=lambda move: isinstance(move, Bind) and move.pod in nodes)
        victims_first = sorted(moved_last, key=lambda move: isinstance(move, Bind))
        orders = (victims_first, moved_last) if old.victims else (moved_last,)
        return any(plan.try_replace(order, chosen) for order in orders)

    apply_by_bisection(search.edits, apply, deadline)


class _Relocation:
    """Chooses edits by applying them to the end state of a plan.

    `edits` lists them in order. `claims` has the keys of the newly allocated claims that only one pod uses.
    """

    def __init__(self, plan: Candidate, baseline: Mapping[int, int]) -> None:
        self._cluster = cluster = plan.cluster
        self._baseline = baseline
        self._state = end_state(cluster, plan.outcome)
        self._placed = plan.outcome.placed
        self.edits: list[Edit] = []
        self.claims: dict[int, list[str]] = {}
        self._victims: dict[int, list[int]] = {}  # by the node of their preemptor
        for victim, preemptor in plan.outcome.victims.items():
            node = preemptor_nodes(cluster, victim)[0] if preemptor is None else self._placed[preemptor]
            self._victims.setdefault(node, []).append(victim)
        for key in plan.outcome.allocations:
            assert self._state.claims is not None
            consumers = self._state.claims.reserved.get(key, ())
            if len(consumers) == 1 and isinstance(pod := next(iter(consumers)), int):
                self.claims.setdefault(pod, []).append(key)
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
        bound = {
            (c.namespace, c.name)
            for c in self._cluster.snapshot.persistent_volume_claims
            if c.spec.volume_name
        }
        users = Counter(key for keys in volumes.values() for key in keys if key not in bound)
        for i in self._placed:
            private = len(self.claims.get(i, ())) >= len(pods[i].pod.spec.resource_claims)
            if private and all(users[key] <= 1 for key in volumes[i]):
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
            if pod not in self.claims and self._baseline.get(pod) != self._node(pod):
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
        for other in self._partners(
            pod, self._movable_array[self._state.node_of[self._movable_array] == node]
        ):
            indifferent = self._baseline.get(other) == current or not self._has_soft_constraints[other]
            if indifferent and self._baseline.get(other) != node and self._move({pod: node, other: current}):
                return

    def _move_by_score(self, pod: int) -> None:
        """Move a pod to the best feasible node, then try a swap that suits the soft constraints better."""
        current, framework = self._node(pod), framework_for(self._cluster, pod)
        nodes, scores = self._scores(pod, among=None)
        if scores.max() > scores[nodes == current][0]:
            self._move({pod: int(nodes[scores.argmax()])})
        if not self._has_soft_constraints[pod]:
            return
        current = self._node(pod)
        nodes, scores = self._scores(pod, framework.static_mask(pod))
        gains = np.zeros(self._cluster.n_nodes, dtype=np.int64)
        gains[nodes] = scores - scores[nodes == current][0]
        others = self._movable_array[gains[self._state.node_of[self._movable_array]] > 0]
        for other in self._partners(pod, others, gains):
            target = self._node(other)
            if self._loss(other, current) < gains[target] and self._move({pod: target, other: current}):
                return

    def _loss(self, pod: int, node: int) -> int:
        """Return how much the pod's score for soft constraints drops if it moves to a node."""
        if not self._has_soft_constraints[pod]:
            return 0
        nodes, scores = self._scores(pod, framework_for(self._cluster, pod).static_mask(pod))
        return int(scores[nodes == self._node(pod)].sum() - scores[nodes == node].sum())

    def _scores(self, pod: int, among: Bools | None) -> tuple[Ints, Ints]:
        """Return the nodes to which a pod may move, including its current node, and the score of each.

        With `among` at None, these are the feasible nodes, scored by all plugins. Otherwise they are the
        nodes in that mask, even full ones, scored by soft constraints only.
        """
        state, current = self._state, self._node(pod)
        framework, devices = framework_for(self._cluster, pod), self._devices(pod)
        state.take_back(pod)
        nodes = framework.bindable(state, pod) if among is None else np.flatnonzero(among)
        nodes = nodes[self._allowed(pod, current)[nodes]]
        nodes = np.append(nodes[nodes != current], current)
        by_plugin = framework.score(state, pod, nodes) if len(nodes) > 1 else {}
        state.place(pod, current, devices)
        total = np.zeros(len(nodes), dtype=np.int64)
        if not isinstance(by_plugin, Status):
            for name, scores in by_plugin.items():
                if among is None or name in SOFT_PLUGINS:
                    total += scores
        return nodes, total

    def _devices(self, pod: int) -> dict[str, Allocation]:
        """Return the current allocations of the claims that only this pod uses."""
        allocations = {} if self._state.claims is None else self._state.claims.allocations
        return {key: allocations[key] for key in self.claims.get(pod, ()) if key in allocations}

    def _partners(self, pod: int, others: Ints, gains: Ints | None = None) -> list[int]:
        """Return a few of `others` that have the resources to swap with a pod.

        `gains` is how much the pod's score would rise on each node; partners on the best nodes come first.
        """
        cluster, state, current = self._cluster, self._state, self._node(pod)
        free = np.maximum(cluster.allocatable - state.requested, 0)
        others = others[self._class_of[others] != self._class_of[pod]]
        for r, usage in enumerate(cluster.usage.T):
            growth = usage[others] - usage[pod]
            others = others[(growth <= free[r, current]) & (-growth <= free[r, state.node_of[others]])]
        if gains is not None:
            others = others[np.lexsort((self._has_soft_constraints[others], -gains[state.node_of[others]]))]
        return list(others[:_SWAP_PARTNERS].tolist())

    def _allowed(self, pod: int, origin: int) -> Bools:
        """Return the nodes to which an unbound pod may move from `origin`.

        It must stay in every topology domain on which a tier, its group or another pod's affinity depends.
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
        before = {pod: (self._node(pod), self._devices(pod)) for pod in edit}
        for pod in edit:
            state.take_back(pod)
        applied = []
        for pod, node in edit.items():
            if not fits(cluster, state, pod, node) or not self._allowed(pod, before[pod][0])[node]:
                break
            apply_moves(cluster, state, [Bind(pod, node)])
            applied.append(pod)
        rank_change = sum(
            total_alternative_rank(cluster, self._devices(pod)) - total_alternative_rank(cluster, devices)
            for pod, (_, devices) in before.items()
            if devices
        )
        if (
            len(applied) == len(edit)
            and rank_change <= 0
            and all(self._has_preemptors(node) for node, _ in before.values())
        ):
            self.edits.append(edit)
            return True
        for pod in reversed(applied):
            state.take_back(pod)
        for pod, (node, devices) in before.items():
            state.place(pod, node, devices)
        return False

    def _has_preemptors(self, node: int) -> bool:
        """Whether every victim that was evicted for a node still has a possible preemptor there."""
        new = [i for i in self._state.pods_on(node) if i in self._placed]
        return all(any(may_preempt(self._cluster, i, v) for i in new) for v in self._victims.get(node, ()))
