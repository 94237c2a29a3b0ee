"""Sample users' tiers at regular times of a simulation.

A tier values one round, so a sample treats the run so far as one. Its placed pods are those that were bound
during the run and still run, and its victims are all pods that were preempted.
"""

from __future__ import annotations

from dataclasses import replace
from statistics import fmean
from typing import TYPE_CHECKING, Any, Final

from ..framework.build import build_cluster
from ..framework.events.changes import identity
from ..framework.queue.clock import SECOND
from ..models.kubernetes.pod import Pod
from ..models.lifecycle.owners import with_spec
from ..models.tiers import CUSTOM_TIERS
from ..outcomes.measures.custom_tiers import custom_value
from .snapshots import snapshot_of_store

if TYPE_CHECKING:
    from .world import World

SAMPLES: Final = 60
"""The number of samples. The last is at the end of the run."""


class TierSamples:
    """The values of the tiers that are registered when a run begins."""

    def __init__(self, world: World) -> None:
        self._world = world
        self._tiers = dict(CUSTOM_TIERS)
        self._times = [world.scenario.duration * k // SAMPLES for k in range(1, SAMPLES + 1)]
        self._values: list[dict[str, int]] = []
        self._initial_pods: set[str] = set()

    def start(self) -> None:
        """Record the pods that run before the first scheduling cycle."""
        if self._tiers:
            self._initial_pods = {identity(pod) for pod in self._world.objects.all(Pod) if pod.spec.node_name}

    def take_before(self, time: int) -> None:
        """Take the samples that are due before the clock advances to `time`."""
        while self._tiers and len(self._values) < SAMPLES and self._times[len(self._values)] < time:
            self._world.clock.now = self._times[len(self._values)]
            self._values.append(self._sample())

    def _sample(self) -> dict[str, int]:
        world = self._world
        snapshot = snapshot_of_store(world.objects, world.scenario.snapshot, world.now)
        nodes = {node.name for node in snapshot.nodes}
        pods = {pod.key: pod for pod in snapshot.pods}
        victims = []
        for victim in world.record.victims:
            # A victim cannot be part of the round if its node is gone, or a newer pod has its name.
            if victim.spec.node_name in nodes and identity(pods.get(victim.key, victim)) == identity(victim):
                pods[victim.key] = victim
                victims.append(victim.key)
        placed = {
            pod.key: pod.spec.node_name
            for pod in snapshot.pods
            if pod.spec.node_name in nodes
            and not (pod.is_terminal or pod.is_terminating or identity(pod) in self._initial_pods)
        }
        pods |= {key: with_spec(pods[key], node_name="") for key in placed}
        cluster = build_cluster(replace(snapshot, pods=tuple(pods.values())))
        index = cluster.pod_index
        placements = {index[key]: cluster.node_index[node] for key, node in placed.items() if key in index}
        evicted = [index[key] for key in victims if key in index]
        return {name: custom_value(tier, cluster, placements, evicted) for name, tier in self._tiers.items()}

    def document(self) -> dict[str, Any]:
        """Return each tier's sense, mean and samples."""
        series = {name: [sample[name] for sample in self._values] for name in self._tiers}
        return {
            name: {
                "sense": self._tiers[name].sense,
                "mean": round(fmean(values), 6),
                "seconds": [time / SECOND for time in self._times],
                "values": values,
            }
            for name, values in series.items()
        }
