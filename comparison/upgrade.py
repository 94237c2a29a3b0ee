"""Show how a kube-scheduler upgrade changes a round, by running greedy as each of the two releases.

*Greedy* is kubestow's reimplementation of kube-scheduler. Its two plans are compared pod by pod, and in each
*tier*, which is one term of the lexicographic objective.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING

from ..models.plan import ChangedPod, ChangedTier, PodChange, Upgrade
from ..models.tiers import importance, in_order
from ..runtime.progress import ignore_progress
from ..solver.api import solve_greedy_round

if TYPE_CHECKING:
    from ..models.kubernetes.kube_version import KubeVersion
    from ..models.plan import Plan
    from ..models.snapshot import Snapshot
    from ..runtime.progress import ProgressListener


def upgrade(snapshot: Snapshot, against: KubeVersion, watch: ProgressListener = ignore_progress) -> Upgrade:
    """Run greedy as the snapshot's release and as another one.

    Parameters
    ----------
    snapshot : Snapshot
        Its `kube_version` is the release before the upgrade.
    against : KubeVersion
        The release after it.
    watch : ProgressListener
        Receives progress in pods that greedy has tried.

    Raises
    ------
    KubestowError
        If either release needs an unsupported feature.
    """
    before = solve_greedy_round(snapshot, watch=watch).plan
    after = solve_greedy_round(replace(snapshot, kube_version=against), watch=watch).plan
    tiers = _tiers(before, after)
    return Upgrade(
        kube_version=snapshot.kube_version,
        against=against,
        before=before,
        after=after,
        tiers=tiers,
        first_difference=next((tier.name for tier in tiers if tier.before != tier.after), None),
        pods=tuple(_changed_pods(before, after)),
    )


def _tiers(before: Plan, after: Plan) -> tuple[ChangedTier, ...]:
    """Pair the tiers of both plans, most important first; a tier that one release lacks counts as 0 there."""
    old, new = ({tier.name: tier for tier in plan.tiers} for plan in (before, after))
    return tuple(
        ChangedTier(
            name=name,
            sense=(new.get(name) or old[name]).sense,
            before=old[name].value if name in old else 0,
            after=new[name].value if name in new else 0,
        )
        for name in in_order(sorted(dict.fromkeys((*new, *old)), key=importance))
    )


def _changed_pods(before: Plan, after: Plan) -> list[ChangedPod]:
    """List the pods whose placement differs, then those whose eviction differs; each part sorted by name."""
    old, new = before.placed(), after.placed()
    evicted_before, evicted_after = ({item.pod for item in plan.evictions} for plan in (before, after))
    nodes = {pod: (old.get(pod), new.get(pod)) for pod in sorted(old.keys() | new.keys())}
    changed = [
        ChangedPod(pod=pod, before=old_node, after=new_node, change=_placement_change(old_node, new_node))
        for pod, (old_node, new_node) in nodes.items()
        if old_node != new_node
    ]
    reported = {item.pod for item in changed}
    # Add the pods that only one release evicts. A pod that the new release no longer evicts is "spared".
    changed += [
        ChangedPod(pod=pod, before=None, after=None, change="evicted" if pod in evicted_after else "spared")
        for pod in sorted(evicted_before ^ evicted_after)
        if pod not in reported
    ]
    return changed


def _placement_change(before: str | None, after: str | None) -> PodChange:
    """Name a change of node: the pod is now placed ("starts"), now pending ("waits"), or elsewhere."""
    if before is None:
        return "starts"
    return "waits" if after is None else "moves"
