"""Skipping cycles, and running them on the live index, changes no binding, time, count or log entry."""

import random
from contextlib import nullcontext
from dataclasses import replace
from functools import partial

import numpy as np
import pytest
from support.builders.scenarios import pod, template, write_scenario
from support.sweeps import seeds

import kubestow as ks
from kubestow.framework.plugins.base import StaticFilter
from kubestow.framework.queue.pre_enqueue import PreEnqueue
from kubestow.framework.queue.scheduling_queue import SchedulingQueue
from kubestow.instances.scenarios.loader import load_scenario
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.simulation import greedy, groups
from kubestow.simulation.autoscaler import Autoscaler
from kubestow.simulation.engine import Simulation
from kubestow.simulation.summary import summary

GATES = (
    "SchedulerQueueingHints",
    "SchedulerPopFromBackoffQ",
    "SchedulerAsyncPreemption",
    "WorkloadAwarePreemption",
)
HOST = "kubernetes.io/hostname"


def random_template(rng, name, has_rules=True):
    selector = {"matchLabels": {"app": name}}
    spread = {
        "maxSkew": 1,
        "topologyKey": "rack",
        "whenUnsatisfiable": "DoNotSchedule",
        "labelSelector": selector,
        "fallbackCriteria": {"k0": ["PreemptionFailed"], "k1": ["NodeProvisioningFailed"]}.get(name, []),
    }
    apart = {
        "requiredDuringSchedulingIgnoredDuringExecution": [{"topologyKey": HOST, "labelSelector": selector}]
    }
    rules = [
        *({}, {}, {}, {"priority": 5}, {"priority": 9, "preemptionPolicy": "Never"}),
        *({"priorityClassName": "guarded"}, {"nodeSelector": {"rack": "n-0"}}),
        *({"topologySpreadConstraints": [spread]}, {"affinity": {"podAntiAffinity": apart}}),
    ]
    result = template(
        name, str(rng.randint(1, 4)), {"app": name}, **rng.choice(rules if has_rules else rules[:4])
    )
    [container] = result["spec"]["containers"]
    container["resources"]["requests"]["memory"] = rng.choice(["1Gi", "30Gi", "50Gi"])
    container["ports"] = [{"containerPort": 80, "hostPort": 80}] if rng.random() < 0.1 else []
    return result


def random_scenario(folder, seed, **fields):
    """Return an overloaded cluster. Slow cycles let events, ticks and flushes fall into attempts."""
    rng = random.Random(seed)
    run_times = rng.choice([[20, 60, 400], [60, 3000]])
    has_rules = rng.random() < 0.6
    kinds = [
        {"pod": random_template(rng, f"k{k}", has_rules), "runsFor": rng.choice(run_times)} for k in range(3)
    ]
    n_gang_kinds = rng.choice([0, 1, 2])
    for kind in kinds[:n_gang_kinds]:
        kind |= {
            "count": rng.choice([2, 3, 5]),
            "weight": 0.3,
            **rng.choice([{}, {}, {"topologyKey": "rack"}]),
        }
    has_gangs = n_gang_kinds > 0
    arrivals = {"for": 150, "rate": 0.2, "pods": kinds, "onEviction": rng.choice(["drop", "restart"])}
    guarded = {"apiVersion": "scheduling.k8s.io/v1", "kind": "PriorityClass", "metadata": {"name": "guarded"}}
    objects = [guarded | {"value": 1, "allowDisruptionByPriorityGreaterThanOrEqual": 100}]
    if rng.random() < 0.3:
        spec = {"minAvailable": 3, "selector": {"matchLabels": {"app": rng.choice(["k0", "web"])}}}
        objects.append(
            {
                "apiVersion": "policy/v1",
                "kind": "PodDisruptionBudget",
                "metadata": {"name": "b"},
                "spec": spec,
            }
        )
    # A gang and a Deployment could evict and replace a pod in every cycle.
    if rng.random() < 0.4 and not has_gangs:
        spec = {
            "replicas": 5,
            "selector": {"matchLabels": {"app": "web"}},
            "template": random_template(rng, "web"),
        }
        objects.append(
            {"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"name": "web"}, "spec": spec}
        )
    changes = [
        *({"cordon": "n-1"}, {"uncordon": "n-1"}, {"drain": "n-2"}, {"delete": "Node n-3"}),
        *({"add": [pod("big", "4")]}, {"add": [pod("big", "100m")]}, {"delete": "Pod default/k1-5"}),
    ]
    events = [{"at": rng.randint(20, 200), **change} for change in changes if rng.random() < 0.4]
    scheduler = {
        "cycle": rng.choice(["0s", "1ms", "70ms", "250ms"]),
        "featureGates": ",".join(f"{gate}=false" for gate in GATES if rng.random() < 0.15),
    }
    duration = 700 if max(run_times) < 700 else 4000
    path = write_scenario(
        *(folder, {"at": 0, "arrivals": arrivals}, *events),
        **{
            "nodes": 4,
            "racks": 2,
            "objects": objects,
            "scheduler": scheduler,
            "duration": duration,
            "seed": seed,
            **fields,
        },
        pace={"start": 1, "stop": 0 if has_gangs else rng.choice([0, 5])},
    )
    scenario = load_scenario(path)
    version = rng.choice([KubeVersion.V1_36, KubeVersion.V1_36, max(KubeVersion)])
    return replace(scenario, snapshot=replace(scenario.snapshot, kube_version=version))


def outcome(scenario, *, repeats, logs=False):
    simulation = Simulation(scenario, partial(greedy.GreedyScheduler, repeats=repeats))
    world, bindings = simulation.world, []

    def note_binding(old, new):
        if old and new and new.spec.node_name != old.spec.node_name:
            bindings.append((world.clock.now, new.key, new.spec.node_name))

    world.listeners.add(note_binding, "Pod")
    log = []
    simulation.record.sink = log.append if logs else None
    record = simulation.run()
    queue = sorted((item.key, item.attempts, item.timestamp) for item in world.queue.unschedulable)
    world.queue.counts.evaluations = 0  # the simulator's own calls
    return bindings, summary(simulation), record.metrics, world.queue.counts, queue, log


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(14, 200))
def test_repeats_change_no_binding_time_count_or_log_entry(tmp_path, monkeypatch, seed):
    scenario = random_scenario(tmp_path, seed)
    logs = seed % 3 == 2
    actual = outcome(scenario, repeats=True, logs=logs)
    monkeypatch.setattr(groups, "live_index", lambda *_: None)
    assert actual == outcome(scenario, repeats=False, logs=logs)


def waiting_gangs(folder, seconds, **fields):
    """Return a scenario in which two gangs and a pod wait behind one job."""
    rows = [f"0,{seconds},1,1", "10,60,4,2", "20,60,2,4", "50,60,4,1", "70,60,4,2"]
    (folder / "jobs.csv").write_text("\n".join(["arrival,duration,cpu,count", *rows]))
    table = {"at": 0, "jobs": {"file": "jobs.csv"}}
    blocker = pod("blocker", "1", nodeName="n-1")
    events = table, {"at": seconds, "delete": "Pod default/blocker"}
    return load_scenario(write_scenario(folder, *events, nodes=2, objects=[blocker], **fields))


@pytest.mark.slow
@pytest.mark.parametrize("logs", [False, True])
@pytest.mark.parametrize("cycle", ["0s", "1ms", "7s"])
def test_skipped_periods_change_no_time_count_or_log_entry(tmp_path, cycle, logs):
    scenario = waiting_gangs(tmp_path, 9000, scheduler={"cycle": cycle})
    assert outcome(scenario, repeats=True, logs=logs) == outcome(scenario, repeats=False, logs=logs)


def test_a_wait_of_a_year_takes_as_many_steps_as_one_of_a_day(tmp_path, monkeypatch):
    flushes, flush = [], SchedulingQueue.flush
    monkeypatch.setattr(SchedulingQueue, "flush", lambda queue: flushes.append(1) or flush(queue))
    steps = []
    for n_periods in (260, 95_000):
        flushes.clear()
        simulation = Simulation(waiting_gangs(tmp_path, 330 * n_periods))
        assert simulation.run().wasted > 9 * (n_periods - 1)
        steps.append((simulation.events, len(flushes)))
    assert steps[0] == steps[1]


@pytest.mark.slow
def test_a_gang_arrives_with_few_checks_for_each_member(tmp_path, monkeypatch):
    (tmp_path / "jobs.csv").write_text("arrival,duration,cpu,count\n0,60,100m,100")
    checks, run = [], PreEnqueue.run
    monkeypatch.setattr(PreEnqueue, "run", lambda *arguments: checks.append(1) or run(*arguments))
    path = write_scenario(tmp_path, {"at": 0, "jobs": {"file": "jobs.csv"}}, nodes=4)
    assert len(Simulation(load_scenario(path)).run().waits) == 100
    assert len(checks) < 3 * 100


def test_retries_in_a_full_cluster_run_no_cycle(tmp_path, monkeypatch):
    small = [pod(f"small-{k}", "100m") for k in range(20)]
    large = [pod(f"large-{k}", "4") for k in range(10)]
    deletions = [{"at": 5 + k, "delete": f"Pod default/small-{k}"} for k in range(19)]
    path = write_scenario(tmp_path, {"at": 1, "add": large}, *deletions, objects=small, duration=30)
    cycles, find_node = [], greedy.find_node
    monkeypatch.setattr(greedy, "find_node", lambda *arguments: cycles.append(1) or find_node(*arguments))
    assert Simulation(load_scenario(path)).run().wasted == 10 * 20
    assert len(cycles) == 20 + 1


class NotSecond(StaticFilter):
    name = "NotSecond"

    def verdicts(self, i):
        return np.full(self.cluster.n_nodes, self.rejects(i), np.uint8)

    def rejects(self, i):
        return self.cluster.pods[i].key.endswith("-1")

    def explain(self, i, n, verdict):
        return ("node(s) refused the pod",)


class NotInFirstHour(NotSecond):
    def rejects(self, i):
        return self.cluster.snapshot.now.hour < 1


def autoscaler(**group):
    return {"groups": [{"name": "new", "template": {"allocatable": {"cpu": "3"}}, "max": 2, **group}]}


def waiting_pods(folder, seconds, feature):
    """Return a scenario in which two pods wait for a node to become free, and a context to run it in."""
    spread = {"maxSkew": 1, "topologyKey": "none", "whenUnsatisfiable": "DoNotSchedule"}
    criteria = {"fallback": "PreemptionFailed", "timeout": "NodeProvisioningFailed"}.get(feature)
    constraints = [spread | {"fallbackCriteria": [criteria]}] if criteria else []
    pods = [pod(f"p-{k}", "4", topologySpreadConstraints=constraints) for k in range(2)]
    fields = {"autoscaler": autoscaler()} if feature == "autoscaler" else {}
    if feature == "timeout":
        arguments = {"name": "PodTopologySpread", "args": {"nodeProvisioningTimeout": "50m"}}
        kind = {"apiVersion": "kubescheduler.config.k8s.io/v1", "kind": "KubeSchedulerConfiguration"}
        fields["scheduler"] = {"configuration": kind | {"profiles": [{"pluginConfig": [arguments]}]}}
    objects = [pod("blocker", "4", nodeName="n-0"), *pods]
    event = {"at": seconds, "delete": "Pod default/blocker"}
    path = write_scenario(folder, event, objects=objects, duration=seconds + 2400, **fields)
    rule = {"filter": NotSecond, "clock": NotInFirstHour}.get(feature)
    return load_scenario(path), ks.constraint(rule) if rule else nullcontext()


@pytest.mark.parametrize("feature", ["autoscaler", "fallback", "filter"])
def test_a_longer_wait_takes_no_more_steps_with(tmp_path, feature):
    steps = []
    for n_periods in (20, 200):
        scenario, context = waiting_pods(tmp_path, 330 * n_periods, feature)
        with context:
            simulation = Simulation(scenario)
            assert simulation.run().wasted > 2 * n_periods
        steps.append(simulation.events)
    assert steps[0] == steps[1]


@pytest.mark.parametrize("feature", ["autoscaler", "fallback", "timeout", "filter", "clock"])
def test_repeats_change_no_result_with(tmp_path, feature):
    scenario, context = waiting_pods(tmp_path, 2000, feature)
    with context:
        actual = outcome(scenario, repeats=True, logs=True)
        assert actual == outcome(scenario, repeats=False, logs=True)
    [(time, _, _)] = actual[0]
    assert time / 1e9 == pytest.approx({"timeout": 3030, "clock": 3630}.get(feature, 2000), abs=1)


@pytest.mark.slow
@pytest.mark.parametrize("seed", seeds(1, 24))
def test_skipped_scans_change_no_result(tmp_path, monkeypatch, seed):
    settings = autoscaler(soldOut=seed % 3 == 1) | {"unneeded": "45s"}
    scenario = random_scenario(tmp_path, seed, autoscaler=settings, duration=1000)
    actual = outcome(scenario, repeats=True, logs=True)
    monkeypatch.setattr(Autoscaler, "wake", Autoscaler._schedule_scan)  # noqa: SLF001
    assert actual == outcome(scenario, repeats=True, logs=True)
