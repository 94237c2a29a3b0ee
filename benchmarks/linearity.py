"""Whether the stages outside the search grow linearly with each dimension of a cluster."""

import math
import time
import tracemalloc
from collections.abc import Callable, Iterator, Sequence
from contextlib import ExitStack
from itertools import cycle
from typing import Any, Final

import orjson

from kubestow.encoders import ENCODERS
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.framework.runs.greedy import run_to_quiescence
from kubestow.instances.manifests import parse_snapshot, snapshot_of
from kubestow.models.plan import Stats
from kubestow.outcomes.document import build_plan
from kubestow.outcomes.replay import replay
from kubestow.runtime.memory import collection_paused
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.decoder.components import relations_of

from .registry import BenchSpec, Column, FurtherTable, Row, register
from .rules import RULES, round_with

FACTOR: Final = 10
MAX_GROWTH: Final = 15
STAGES: Final = ("read", "index", "greedy", "document", "replay", "classes")
DIMENSIONS: Final = ("workloads", "requests", "terms", "pdbs", "namespaces", "labels")
GREEDY_RULES: Final = ("none", *RULES, "gangs drivers", "rack-gangs drivers")

_WORKLOADS_PER_NODE: Final = 4
_REPLICAS: Final = 2
_TWO_APP_DIMENSIONS: Final = ("namespaces", "requests", "labels")
"""The dimensions in which all workloads share two `app` labels, instead of having one each."""

_HOSTNAME: Final = "kubernetes.io/hostname"
_ZONE: Final = "topology.kubernetes.io/zone"

Manifest = dict[str, Any]


def manifests(dimension: str, size: int) -> Iterator[Manifest]:
    """Yield `size` workloads, each with its own value of one dimension, and nodes in proportion.

    Half of the workloads run at a low priority and nearly fill the nodes. The others are pending, and request
    more than all nodes have, so that the round has bindings, preemptions and unscheduled pods.
    """
    n_nodes = math.ceil(size / _WORKLOADS_PER_NODE)
    running_per_node = _WORKLOADS_PER_NODE * _REPLICAS // 2
    for n in range(n_nodes):
        labels = {_HOSTNAME: f"n{n}", _ZONE: f"z{n % 3}"}
        # A running pod requests one CPU, so two are left: enough for one pending pod.
        allocatable = {"cpu": str(running_per_node + 2), "memory": "1Ti", "pods": "110"}
        yield _object("v1", "Node", {"name": f"n{n}", "labels": labels}, status={"allocatable": allocatable})
    node_names = cycle(f"n{n}" for n in range(n_nodes))  # running pods take the nodes in turn
    for workload in range(size):
        yield from _workload_manifests(dimension, workload, node_names)


def _is_pending(workload: int) -> bool:
    return workload % 2 == 1


def _workload_manifests(dimension: str, workload: int, node_names: Iterator[str]) -> Iterator[Manifest]:
    """Yield a workload's PDB, if it has one, and its pods."""
    namespace = f"ns{workload}" if dimension == "namespaces" else "default"
    app = f"app{workload}"
    if dimension in _TWO_APP_DIMENSIONS:
        app = "app1" if _is_pending(workload) else "app0"
    spec = _pod_spec(dimension, workload, app)
    if dimension in ("pdbs", "namespaces"):
        budget = {"selector": {"matchLabels": {"app": app}}, "maxUnavailable": 1}
        metadata = {"name": f"w{workload}", "namespace": namespace}
        yield _object("policy/v1", "PodDisruptionBudget", metadata, spec=budget)
    for replica in range(_REPLICAS):
        name = f"w{workload}-{replica}"
        labels = {"app": app, **({"pod-name": name} if dimension == "labels" else {})}
        binding = {} if _is_pending(workload) else {"nodeName": next(node_names)}
        yield _object(
            "v1", "Pod", {"name": name, "namespace": namespace, "labels": labels}, spec=spec | binding
        )


def _pod_spec(dimension: str, workload: int, app: str) -> Manifest:
    is_pending = _is_pending(workload)
    memory = 1 + workload if dimension == "requests" else 1
    requests = {"cpu": "2" if is_pending else "1", "memory": f"{memory}Mi"}
    container = {"name": "main", "image": app, "resources": {"requests": requests}}
    spec: Manifest = {"priority": 100 if is_pending else 0, "containers": [container]}
    if dimension in ("workloads", "namespaces", "labels"):
        spread = {"maxSkew": 1, "topologyKey": _ZONE, "whenUnsatisfiable": "DoNotSchedule"}
        spec["topologySpreadConstraints"] = [spread | {"labelSelector": {"matchLabels": {"app": app}}}]
    if dimension in ("terms", "namespaces"):
        # The offset is odd, so that a pending workload avoids a running one, and the reverse.
        apps = {"key": "app", "operator": "In", "values": [app, f"app{workload + 3}"]}
        term = {"topologyKey": _HOSTNAME, "labelSelector": {"matchExpressions": [apps]}}
        spec["affinity"] = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    return spec


def _object(version: str, kind: str, metadata: Manifest, **parts: Manifest) -> Manifest:
    return {"apiVersion": version, "kind": kind, "metadata": metadata, **parts}


def run_stages(content: bytes, finished: Callable[[str], None]) -> None:
    """Run all stages outside the search, and call `finished` with the name of each."""
    snapshot = parse_snapshot([("cluster.json", content)], name="cluster.json")
    finished("read")
    cluster = build_cluster(snapshot)
    finished("index")
    outcome, value = greedy_outcome(cluster)
    finished("greedy")
    plan = build_plan(cluster, outcome, value, None, "greedy", Stats(admissible=outcome.admissible))
    finished("document")
    replay(cluster, plan)
    finished("replay")
    problem = build_problem(cluster)
    # The results are discarded: only the time to compute them counts.
    relations_of(problem)  # the pods whose order of binding matters
    for family in ENCODERS:
        list(family.ties(problem))  # the classes that each kind of constraint couples
    finished("classes")


def cluster_text(dimension: str, size: int) -> bytes:
    """Return `manifests` as a JSON List."""
    return orjson.dumps({"apiVersion": "v1", "kind": "List", "items": list(manifests(dimension, size))})


def _cost(content: bytes) -> dict[str, float]:
    """Return the CPU seconds of each stage and, from a second run, the peak MiB allocated by all."""
    cost: dict[str, float] = {}
    start = time.process_time()

    def finished(stage: str) -> None:
        cost[stage] = time.process_time() - start - sum(cost.values())

    with collection_paused():
        run_stages(content, finished)
    cost["seconds"] = sum(cost.values())
    tracemalloc.start()
    run_stages(content, lambda _: None)
    cost["mib"] = tracemalloc.get_traced_memory()[1] / 2**20
    tracemalloc.stop()
    return cost


def _greedy_cost(rules: str, nodes: int) -> tuple[float, int]:
    """Return greedy's CPU seconds and passes on a round of the benchmark `rules`."""
    round_ = round_with(rules, nodes)
    if "drivers" in rules.split():
        members = [
            pod["spec"]
            for pods in round_.pending.values()
            for pod in pods
            if "schedulingGroup" in pod["spec"]
        ]
        first_members = {spec["schedulingGroup"]["podGroupName"]: spec for spec in reversed(members)}
        for spec in first_members.values():
            spec["containers"][0]["resources"] = {"requests": {"cpu": "1", "memory": "2Gi"}}
    with ExitStack() as stack:
        for extension in round_.extensions:
            stack.enter_context(extension)
        cluster = build_cluster(snapshot_of(round_.items))
        start = time.process_time()
        passes = run_to_quiescence(cluster).passes
        return time.process_time() - start, passes


def _measure_greedy(rules: str, nodes: int) -> dict[str, Any]:
    _greedy_cost(rules, nodes)  # warm up imports and caches
    (small, small_passes), (large, passes) = (_greedy_cost(rules, n) for n in (nodes, FACTOR * nodes))
    return {"greedy": large, "time_growth": large / small, "small_passes": small_passes, "passes": passes}


def measure(dimension: str, size: int) -> dict[str, Any]:
    if dimension not in DIMENSIONS:
        return _measure_greedy(dimension, size)
    run_stages(cluster_text(dimension, 2), lambda _: None)  # warm up imports and caches
    small, large = (_cost(cluster_text(dimension, count)) for count in (size, FACTOR * size))
    return {
        **large,
        "time_growth": large["seconds"] / small["seconds"],
        "memory_growth": large["mib"] / small["mib"],
    }


def with_verdicts(rows: Sequence[Row]) -> list[dict[str, Any]]:
    """Add to each row whether its growth is within the limit. Rules have a table of their own."""
    rows = [row for row in rows if row["dimension"] in DIMENSIONS] or rows
    return [
        {
            **row,
            "linear": "yes" if max(row["time_growth"], row.get("memory_growth", 0)) <= MAX_GROWTH else "NO",
        }
        for row in rows
    ]


LINEARITY = register(
    BenchSpec(
        name="linearity",
        title="Growth outside the search",
        description=f"""
A cluster of 100 nodes and 400 workloads of two pods, and one that is ten times as large. In each row,
every workload has its own spread constraint (*workloads*), request, anti-affinity term, PDB, namespace with
all three rules, or pod labels that no selector reads. Half of the pods run; the others are bound, preempt or
stay pending. The stages show CPU seconds for the larger cluster, and *MiB* is the peak of allocated memory.
Time and memory may grow at most {MAX_GROWTH}-fold.""",
        cases=(
            *({"dimension": dimension, "size": 400} for dimension in DIMENSIONS),
            *({"dimension": rules, "size": 50} for rules in GREEDY_RULES),
        ),
        quick_cases=({"dimension": "namespaces", "size": 2}, {"dimension": "gangs drivers", "size": 2}),
        measure=measure,
        table_rows=with_verdicts,
        columns=(
            Column("ten times the", "{dimension}"),
            *(Column(stage, f"{{{stage}:.2f}}") for stage in STAGES),
            Column("MiB", "{mib:.0f}"),
            Column("time growth", "{time_growth:.1f}"),
            Column("memory growth", "{memory_growth:.1f}"),
            Column("linear", "{linear}"),
        ),
        further_table=FurtherTable(
            description="""
Greedy alone, on the rounds of the benchmark `rules` with 50 and 500 nodes. With *drivers*, the first member
of each gang is smaller than the others. The CPU seconds are those of the larger round.""",
            columns=(
                Column("rules", "{dimension}"),
                Column("greedy", "{greedy:.2f}"),
                Column("passes", "{small_passes} and {passes}"),
                Column("time growth", "{time_growth:.1f}"),
                Column("linear", "{linear}"),
            ),
            only_with="passes",
        ),
    )
)
