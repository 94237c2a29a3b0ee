"""Rounds in which some running pods are terminating."""

from dataclasses import replace
from datetime import timedelta


def with_terminating_pods(snapshot, rng):
    """Delete half of the running pods, a quarter of them long ago, and raise some above every pending pod."""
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
