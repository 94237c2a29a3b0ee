"""How fast simulations run: kube-scheduler's loop, and optimal rounds one after another."""

import time
from functools import partial
from typing import Any

from kubestow.instances.manifests import snapshot_of
from kubestow.models.inputs.scenario import SECOND, Arrivals, ArrivalType, Cordon, Scenario, TimedEvent
from kubestow.models.kubernetes.pod import Pod
from kubestow.planners.simulate.simulate import OptimalScheduler
from kubestow.simulation.engine import Simulation
from kubestow.solver.api import load_solver

from .registry import BenchSpec, Column, register

HOUR = 3600 * SECOND
CPU_REQUESTS = ("500m", "1", "2", "4", "250m", "3")


def node(k: int) -> dict[str, Any]:
    """Return the manifest of node k."""
    labels = {"kubernetes.io/hostname": f"n{k}", "topology.kubernetes.io/zone": f"z{k % 3}"}
    allocatable = {"cpu": "16", "memory": "64Gi", "pods": "110"}
    meta = {"name": f"n{k}", "labels": labels}
    return {"apiVersion": "v1", "kind": "Node", "metadata": meta, "status": {"allocatable": allocatable}}


def pod(k: int, cpu: str) -> Pod:
    """Return pod template k. Every second template spreads over zones."""
    app = {"app": f"app-{k}"}
    spec: dict[str, Any] = {
        "containers": [{"name": "main", "resources": {"requests": {"cpu": cpu, "memory": "1Gi"}}}]
    }
    if k % 2:
        spec["topologySpreadConstraints"] = [
            {
                "maxSkew": 1,
                "topologyKey": "topology.kubernetes.io/zone",
                "whenUnsatisfiable": "DoNotSchedule",
                "labelSelector": {"matchLabels": app},
            }
        ]
    manifest = {"metadata": {"name": f"p{k}", "labels": app}, "spec": spec, "status": {"phase": "Pending"}}
    return Pod.model_validate(manifest)


def scenario(nodes: int, pods: int, changes: int) -> Scenario:
    """Return an hour in which about `pods` pods arrive, and nodes are alternately cordoned and uncordoned."""
    arrival_types = tuple(ArrivalType(pod(k, cpu), 1.0, 1200 * SECOND) for k, cpu in enumerate(CPU_REQUESTS))
    events = [TimedEvent(0, Arrivals(pods / 3600, HOUR, arrival_types))]
    events += [
        TimedEvent(k * HOUR // changes, Cordon(f"n{k // 2 * 37 % nodes}", on=k % 2 == 0))
        for k in range(changes)
    ]
    snapshot = snapshot_of([node(k) for k in range(nodes)], name="benchmark")
    return Scenario("benchmark", snapshot, HOUR, seed=1, events=tuple(events))


def measure(nodes: int, pods: int, changes: int) -> dict[str, Any]:
    simulation = Simulation(scenario(nodes, pods, changes))
    start = time.process_time()
    record = simulation.run()
    cpu_seconds = time.process_time() - start
    return {
        "cpu": cpu_seconds,
        "rate": HOUR / SECOND / cpu_seconds,
        "bound": len(record.waits),
        "rebuilds": simulation.world.index.rebuilds,
    }


SIMULATION = register(
    BenchSpec(
        name="simulation",
        title="A simulated hour",
        description="""
Pods of six templates arrive at random and run for 20 minutes on average, while nodes are cordoned and
uncordoned. The rate is simulated seconds per CPU second.""",
        cases=(
            {"nodes": 100, "pods": 2000, "changes": 500},
            {"nodes": 1000, "pods": 4000, "changes": 1000},
            {"nodes": 1000, "pods": 20000, "changes": 5000},
        ),
        quick_cases=({"nodes": 10, "pods": 50, "changes": 20},),
        measure=measure,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("arrivals", "{pods:,}"),
            Column("node changes", "{changes:,}"),
            Column("bound", "{bound:,}"),
            Column("CPU, s", "{cpu:.1f}"),
            Column("simulated s/s", "{rate:,.0f}"),
            Column("reindexed", "{rebuilds}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)


def measure_rounds(nodes: int, pods: int) -> dict[str, Any]:
    """Simulate the hour with optimal rounds, without warm starts (`alone`) and with them (`after`)."""
    load_solver()
    row: dict[str, Any] = {}
    for name, warm in (("alone", False), ("after", True)):
        simulation = Simulation(scenario(nodes, pods, 0), partial(OptimalScheduler, warm=warm))
        start = time.process_time()
        record = simulation.run()
        row[name] = 1000 * (time.process_time() - start) / record.rounds
        row |= {f"rounds_{name}": record.rounds, f"bound_{name}": len(record.waits)}
    return row


ROUNDS = register(
    BenchSpec(
        name="rounds",
        title="Warm starts",
        description="""
CPU time per round in a simulated hour with an optimal round every 5 s, on a loaded machine.""",
        cases=({"nodes": 200, "pods": 4000},),
        quick_cases=({"nodes": 5, "pods": 60},),
        measure=measure_rounds,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("arrivals", "{pods:,}"),
            Column("rounds", "{rounds_after:,}"),
            Column("bound", "{bound_alone:,} · {bound_after:,}"),
            Column("cold, ms", "{alone:.1f}"),
            Column("warm, ms", "{after:.1f}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)
