"""Hard spread constraints whose meaning changes during a drain.

With `nodeTaintsPolicy: Honor` a cordoned node does not count as a domain (KEP-3094), and a constraint with
`fallbackCriteria` is relaxed once the pod fits nowhere (KEP-3990). The filters assume that
nodes and pod statuses are fixed. The hard constraints of such a pod are therefore made soft for the filters
(`DrainSpread.softened`), and are checked here instead.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, NamedTuple, cast

import numpy as np

from ...framework.cycle.runtime import framework_for
from ...framework.definitions import names
from ...framework.index.fallback import criteria_held, falls_back
from ...framework.rules.spread import SOFT, SpreadConstraint, count_matcher, eligible_nodes, hard_constraints
from ...models.kubernetes.pod import Pod, TopologySpreadConstraint
from ...models.lifecycle.node_factory import CORDON_TAINT
from ...models.lifecycle.owners import with_spec
from ...models.lifecycle.pod_factory import after_failed_attempt
from ...models.node_matching import first_untolerated

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...framework.definitions.arrays import Bools
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.kubernetes.config import PodTopologySpreadArgs
    from ...models.snapshot import Snapshot


class _Constraint(NamedTuple):
    """A hard constraint, with the nodes that it counts, and whether cordons or fallback affect it."""

    parsed: SpreadConstraint
    eligible: Bools
    honours_cordon: bool
    can_relax: bool


class DrainSpread:
    """The hard spread constraints of those replacement pods for which a drain changes their meaning.

    Parameters
    ----------
    pods : iterable of int
        The replacements: the pending pods that take the place of evicted ones.
    rolling : bool
        Whether nodes are cordoned and uncordoned during the drain.

    Attributes
    ----------
    original_pods : dict
        The pods that have such constraints, as they are before `softened`.
    """

    def __init__(self, cluster: Cluster, pods: Iterable[int] = (), *, rolling: bool = False) -> None:
        self.original_pods: dict[int, Pod] = {}
        self._constraints: dict[int, list[_Constraint]] = {}
        for i in pods:
            if not hard_constraints(cluster, i):
                continue
            pod = after_failed_attempt(cluster.pods[i].pod)
            args = cast("PodTopologySpreadArgs", cluster.profile(i).args(names.POD_TOPOLOGY_SPREAD))
            criteria_met = criteria_held(pod, args, cluster.snapshot.now)
            blocked_by_cordon = (
                rolling and first_untolerated([CORDON_TAINT], pod.spec.tolerations, cluster.gates) is not None
            )
            constraints = [
                _Constraint(
                    parsed=c,
                    eligible=eligible_nodes(cluster, i, c),
                    honours_cordon=blocked_by_cordon and c.taints_policy == "Honor",
                    can_relax=falls_back(c.criteria, criteria_met),
                )
                for c in hard_constraints(cluster, i)
            ]
            if any(c.honours_cordon or c.can_relax for c in constraints):
                self.original_pods[i] = pod
                self._constraints[i] = constraints

    def softened(self, snapshot: Snapshot) -> Snapshot:
        """Return a snapshot in which the constraints that are checked here are soft."""
        changed = {}
        for i, pod in self.original_pods.items():
            # A pod without constraints has the profile's defaults. Giving it any soft one disables them.
            key = self._constraints[i][0].parsed.topology_key
            explicit = pod.spec.topology_spread_constraints or (
                TopologySpreadConstraint(max_skew=1, topology_key=key, when_unsatisfiable=SOFT),
            )
            soft = tuple(c.model_copy(update={"when_unsatisfiable": SOFT}) for c in explicit)
            changed[pod.key] = with_spec(pod, topology_spread_constraints=soft)
        return replace(snapshot, pods=tuple(changed.get(pod.key, pod) for pod in snapshot.pods))

    def narrow(self, state: State, pod: int, nodes: Bools, uncordoned: Bools) -> Bools:
        """Return those of the nodes that a pod's constraints allow now."""
        strict = nodes & uncordoned  # under all constraints
        relaxed = strict  # under those that cannot fall back
        for c in self._constraints.get(pod, ()):
            allowed = _within_skew(
                state, c.parsed, c.eligible & uncordoned if c.honours_cordon else c.eligible
            )
            strict = strict & allowed
            if not c.can_relax:
                relaxed = relaxed & allowed
        if strict is relaxed or not np.count_nonzero(strict ^ relaxed):
            return strict
        # Constraints fall back only if the pod fits on no node that satisfies all of them.
        bindable = framework_for(state.cluster, pod).bindable(state, pod, nominated=True)
        return strict if strict[bindable].any() else relaxed


def _within_skew(state: State, constraint: SpreadConstraint, eligible: Bools) -> Bools:
    """Return the mask of the nodes on which one more pod keeps a constraint within its maxSkew."""
    domains = state.cluster.domains(constraint.topology_key)
    counts = np.zeros(len(domains.values) + 1, dtype=np.int64)  # the last is for nodes without the key
    if (matcher := count_matcher(state.cluster, constraint)) is not None:
        np.add.at(counts, domains.ids[eligible], state.counts(matcher, alive=True)[eligible])
    existing = np.unique(domains.ids[eligible])
    minimum = int(counts[existing].min()) if len(existing) >= constraint.min_domains else 0
    return np.asarray(
        domains.present & (counts[domains.ids] + constraint.self_match - minimum <= constraint.max_skew)
    )
