"""Rounds in which some running pods are terminating."""

from dataclasses import replace
from datetime import timedelta

from kubestow.models.kubernetes.meta import Condition
from support.builders.core import NOW

_PREEMPTED = Condition(type="DisruptionTarget", status="True", reason="PreemptionByScheduler")


def with_terminating_pods(snapshot, rng):
    """Make half of the running pods terminate, and give most of those a very high priority.

    A quarter of the terminating pods are an hour past their deletion time.
    """
    pods = []
    for item in snapshot.pods:
        changes = {}
        if item.spec.node_name and rng.random() < 0.5:
            deadline = snapshot.now - timedelta(minutes=rng.choice((0, 0, 0, 60)))
            changes["metadata"] = item.metadata.model_copy(update={"deletion_timestamp": deadline})
            if rng.random() < 0.7:
                changes["spec"] = item.spec.model_copy(update={"priority": 10_000})
        pods.append(item.model_copy(update=changes))
    return replace(snapshot, pods=tuple(pods))


def during_preemption(snapshot, rng):
    """Mark some running pods as preempted, and nominate most pending pods to a node."""
    names = [item.name for item in snapshot.nodes]

    def changed(item):
        meta, status = item.metadata, item.status
        if item.spec.node_name and rng.random() < 0.6:
            meta = meta.model_copy(update={"deletion_timestamp": NOW})
            status = status.model_copy(update={"conditions": (*status.conditions, _PREEMPTED)})
        if not item.spec.node_name and rng.random() < 0.8:
            status = status.model_copy(update={"nominated_node_name": rng.choice(names)})
        return item.model_copy(update={"metadata": meta, "status": status})

    return replace(snapshot, pods=tuple(map(changed, snapshot.pods)))
