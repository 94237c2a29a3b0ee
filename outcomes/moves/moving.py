"""Index a cluster for planning moves.

A *move* evicts a running pod and binds the *replacement* that its controller creates. The replacement of each
movable pod is added to the index in advance, as a pending pod.
"""

from __future__ import annotations

from dataclasses import dataclass, replace
from operator import is_not
from typing import TYPE_CHECKING

import numpy as np

from ...framework.build import build_cluster
from ...framework.rules.movable import Movable, atomic_units, movable, quota_limits, restart_sets
from ...models.lifecycle.moving_groups import with_movable_groups
from ...models.lifecycle.operator_budgets import migrating_pods, with_opened_budgets
from ...models.lifecycle.replacements import WithReplacements, with_replacements
from ...runtime.memory import bulk_allocation
from ...runtime.progress import REPLACEMENTS_PHASE, ProgressListener, ignore_progress
from .drain_spread import DrainSpread
from .rules import MoveRules
from .safe_targets import with_safe_targets

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Mapping

    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...models.kubernetes.pod import Pod
    from ...models.moves import MoveOptions


@dataclass(frozen=True, eq=False)
class MoveCluster:
    """A cluster with its movable pods, their replacements, and the rules for moving them.

    Attributes
    ----------
    cluster : Cluster
        The index, in which the replacements are pending pods, numbered after all pods of the input.
    movable : Movable
        The running pods that may move, by their index in `cluster`.
    replacement_by_pod, original_by_replacement : mapping
        Map each running pod to its replacement, and each replacement to its running pod.
    recreated : WithReplacements or None
        The replacements as their controllers create them, for a similar cluster to reuse.
    has_safe_targets : bool
        Whether some replacement avoids nodes that kube-scheduler would accept (`safe_targets`).
    """

    cluster: Cluster
    movable: Movable
    replacement_by_pod: Mapping[int, int]
    original_by_replacement: Mapping[int, int]
    rules: MoveRules
    recreated: WithReplacements | None = None
    has_safe_targets: bool = False

    @classmethod
    def of(cls, rules: MoveRules, movable_pods: Movable | None = None) -> MoveCluster:
        """Build one from the rules; `movable_pods` adds the reasons why other pods cannot move."""
        original = {new: old for old, new in rules.replacement_by_pod.items()}
        return cls(
            rules.cluster,
            movable_pods or Movable(tuple(rules.replacement_by_pod), {}),
            rules.replacement_by_pod,
            original,
            rules,
        )

    def nodes_except(self, closed: Iterable[int]) -> Bools:
        """Return a mask of all other nodes."""
        mask = np.ones(self.cluster.n_nodes, dtype=np.bool_)
        mask[list(closed)] = False
        return mask

    def replacement_of(self, i: int) -> int:
        """Return the replacement of pod i."""
        return self.rules.replacement_of(i)


@bulk_allocation()
def move_cluster_from(
    before: Cluster,
    options: MoveOptions,
    among: Callable[[str, str], bool] = lambda pod, node: True,
    watch: ProgressListener = ignore_progress,
    *,
    drain: bool = False,
    rolling: bool = False,
    safe_targets: bool = True,
    like: MoveCluster | None = None,
) -> MoveCluster:
    """Index a cluster again, with the replacements of its movable pods.

    Parameters
    ----------
    among : callable
        Given the key of a movable pod and the name of its node, returns whether the pod may have to move.
    drain : bool
        Whether every pod that `among` selects has to move, because its node is drained.
    rolling : bool
        Whether that drain takes a few nodes at a time and uncordons them again. A group that can only be
        evicted as a whole then cannot move, and the cordons that spread constraints see change over time.
    safe_targets : bool
        Whether replacements avoid the nodes on which they would not run, which kube-scheduler does not.
    like : MoveCluster, optional
        The result for the same cluster with other nodes or pending pods, whose replacements are reused.
    """
    watch(REPLACEMENTS_PHASE)
    pods, names = before.pods, before.node_names
    selected = {i for i in before.bound if among(pods[i].key, names[pods[i].initial_node])}
    on_selected_nodes = frozenset(selected)
    if drain:  # evicting one member of some groups restarts them all
        selected.update(i for members in restart_sets(before, on_selected_nodes) for i in members)
    movable_pods = movable(before, options, selected, all_move=drain, whole_groups=not rolling)
    keys = (pods[i].key for i in movable_pods.pods if i in selected)
    with_new = with_replacements(before.snapshot, keys, like.recreated if like else None)
    # The pods of the input keep their numbers: the replacements come after them.
    snapshot = with_safe_targets(before, with_new, drain=drain) if safe_targets else with_new.snapshot
    has_safe_targets = any(map(is_not, snapshot.pods, with_new.snapshot.pods))
    snapshot = with_movable_groups(snapshot)
    if drain:
        # Some operators relax their PDB during a drain. A database's operator does so only once another
        # instance takes over.
        def can_take_over(pod: Pod) -> bool:
            """Whether an instance keeps running meanwhile. In a rolling drain, the nodes take turns."""
            return rolling or before.pod_index.get(pod.key) not in on_selected_nodes

        snapshot = with_opened_budgets(snapshot, can_take_over)
    cluster = build_cluster(snapshot, watch, like=like.cluster if like else before)
    index = cluster.pod_index
    replacement = {index[old]: index[new] for old, new in with_new.replacement.items()}
    spread = DrainSpread(cluster, replacement.values() if drain else (), rolling=rolling)
    if spread.original_pods:  # the move rules check these pods' spread constraints in place of the filters
        cluster = build_cluster(spread.softened(cluster.snapshot), watch, like=cluster)
    restart_groups = restart_sets(before, replacement)  # evicting one member restarts the others
    live_migrating = [index[key] for key in migrating_pods(before.snapshot) if key in with_new.replacement]
    quotas = quota_limits(before, replacement)  # ResourceQuotas that the replacements could exceed
    evicted_only_whole = atomic_units(before)  # groups with the disruptionMode `all`
    rules = MoveRules(
        cluster, replacement, evicted_only_whole, spread, quotas, restart_groups, live_migrating
    )
    return replace(MoveCluster.of(rules, movable_pods), recreated=with_new, has_safe_targets=has_safe_targets)
