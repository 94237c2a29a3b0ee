"""A second definition of the default limits, read from the manifests and from greedy's victims."""

from weakref import WeakKeyDictionary

from kubestow.framework.runs.greedy import run_to_quiescence

_GREEDY_VICTIMS = WeakKeyDictionary()


def is_protected(pod):
    """Whether only a run of greedy that evicts a pod lets a plan do so."""
    annotations = pod.metadata.annotations
    controllers = [owner.kind for owner in pod.metadata.owner_references if owner.controller]
    return (
        "kubernetes.io/config.mirror" in annotations
        or annotations.get("karpenter.sh/do-not-disrupt") == "true"
        or annotations.get("cluster-autoscaler.kubernetes.io/safe-to-evict") == "false"
        or controllers in (["DaemonSet"], ["Node"])
        or bool(pod.metadata.uid and not controllers)
    )


def excesses(snapshot, victims, greedy_victims, pdb_evictions=()):
    """Return the PDBs and protected pods that some victims harm more than greedy's. Both are pod keys.

    `pdb_evictions` are further pairs of a PDB and the number of its pods that may be evicted.
    """
    pods = {pod.key: pod for pod in snapshot.pods}

    def n_evicted(budget, keys):
        return sum(
            pod.namespace == budget.namespace
            and budget.spec.selector.matches(pod.metadata.labels)
            and pod.name not in budget.status.disrupted_pods
            for pod in map(pods.get, keys)
        )

    return [
        *(key for key in set(victims) - set(greedy_victims) if is_protected(pods[key])),
        *(
            budget.key
            for budget in snapshot.pod_disruption_budgets
            if budget.spec.selector is not None
            and n_evicted(budget, victims)
            > max(
                budget.status.disruptions_allowed or 0,
                n_evicted(budget, greedy_victims),
                dict(pdb_evictions).get(budget.key, 0),
            )
        ),
    ]


def exceeds_default_limits(cluster, evicted):
    """Whether the eviction of some pods, none of them terminating, exceeds a round's default limits."""
    if cluster.snapshot.limits.disruption == "any" or not evicted:
        return False
    victims = [cluster.pods[v].key for v in evicted]
    if (fixed := cluster.snapshot.limits.greedy_harm) is not None:  # those of another round
        return bool(excesses(cluster.snapshot, victims, fixed.protected_victims, fixed.pdb_evictions))
    if cluster not in _GREEDY_VICTIMS:
        infos = {cluster.pods[v].key: cluster.pods[v] for v, _, _ in run_to_quiescence(cluster).victims}
        _GREEDY_VICTIMS[cluster] = [key for key, info in infos.items() if not info.terminating]
    return bool(excesses(cluster.snapshot, victims, _GREEDY_VICTIMS[cluster]))
