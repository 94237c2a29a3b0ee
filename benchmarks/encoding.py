"""The time and memory needed to build a model."""

import resource
import time
from typing import Any

from kubestow.encoders import encode
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.instances.generators.generated import deployments
from kubestow.instances.manifests import snapshot_of

from .registry import BenchSpec, Column, register


def measure(nodes: int, classes: int) -> dict[str, Any]:
    import ortools.sat.python.cp_model  # noqa: F401, imported before timing starts

    cluster = build_cluster(snapshot_of(deployments(nodes, seed=0, apps=classes)))
    initial_mb = resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
    wall_start, cpu_start = time.perf_counter(), time.process_time()
    problem = build_problem(cluster)
    model = encode(problem).model
    return {
        "pods": len(cluster.pending),
        "victims": len(problem.victims),
        "variables": len(model.proto.variables),
        "rows": len(model.proto.constraints),
        "took": time.perf_counter() - wall_start,
        "cpu": time.process_time() - cpu_start,
        "added": resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024 - initial_mb,
    }


ENCODING = register(
    BenchSpec(
        name="encoding",
        title="Building the model",
        description="""
Time and memory to build the CP-SAT model for spread Deployments of three priorities, in a half-full
cluster with PDBs.""",
        cases=(
            {"nodes": 200, "classes": 60},
            {"nodes": 1000, "classes": 60},
            {"nodes": 1000, "classes": 200},
            {"nodes": 5000, "classes": 200},
        ),
        quick_cases=({"nodes": 10, "classes": 5},),
        measure=measure,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("classes", "{classes}"),
            Column("pods", "{pods:,}"),
            Column("victim classes", "{victims:,}"),
            Column("variables", "{variables:,}"),
            Column("rows", "{rows:,}"),
            Column("seconds", "{took:.1f}"),
            Column("CPU, s", "{cpu:.1f}"),
            Column("added, MiB", "{added:,.0f}"),
            Column("peak, MiB", "{peak_mb:,.0f}"),
        ),
    )
)
