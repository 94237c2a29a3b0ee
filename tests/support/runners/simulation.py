"""Run simulation scenarios and query their logs."""

from collections import Counter
from dataclasses import replace

from kubestow.instances import catalogue, scenarios
from kubestow.instances.scenarios.loader import load_scenario
from kubestow.models.inputs.scenario import Put
from kubestow.models.kubernetes.features import FeatureGates
from kubestow.models.kubernetes.pod import Pod
from kubestow.simulation.engine import Simulation
from kubestow.simulation.greedy import GreedyScheduler


class Run:
    """A finished run."""

    def __init__(self, scenario, scheduler=GreedyScheduler):
        self.simulation = Simulation(scenario, scheduler)
        self.log = []
        self.simulation.record.sink = self.log.append
        self.record = self.simulation.run()

    def of(self, event, **fields):
        """Return the log entries of an event type whose fields have these values."""
        return [e for e in self.log if e["event"] == event and all(e.get(k) == v for k, v in fields.items())]

    def times(self, event, **fields):
        return [e["t"] for e in self.of(event, **fields)]

    def bound(self, pod):
        """Return the one time at which a pod was bound, and where."""
        [entry] = self.of("PodBound", pod=f"default/{pod}")
        return entry["t"], entry["node"]


def overfull(run, capacity):
    """Return the log entries after which a node's requests exceed `capacity` CPUs."""
    added = (e.action.objects for e in run.simulation.scenario.events if isinstance(e.action, Put))
    objects = [*run.simulation.scenario.snapshot.pods, *(item for items in added for item in items)]
    requests = {
        item.key: sum(c.resources.requests["cpu"] for c in item.spec.containers)
        for item in objects
        if isinstance(item, Pod)
    }
    used = Counter()
    for pod in objects:
        if isinstance(pod, Pod) and pod.spec.node_name:
            used[pod.spec.node_name] += requests[pod.key]
    entries = []
    for entry in run.log:
        if entry["event"] in ("PodBound", "PodGone", "PodFinished") and entry["node"]:
            cpu = requests[entry["pod"]]
            used[entry["node"]] += cpu if entry["event"] == "PodBound" else -cpu
            if used[entry["node"]] > capacity:
                entries.append(entry)
    return entries


def bundled(name, gates=""):
    return load_scenario(scenarios.path(name), catalogue.locate, FeatureGates.parse(gates))


def scenario(tmp_path, text, **changes):
    """Read a scenario from text."""
    path = tmp_path / "scenario.yaml"
    path.write_text(text)
    return replace(load_scenario(path), **changes)
