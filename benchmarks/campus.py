"""Rounds with all five constraints at once, and with drivers' devices."""

from functools import partial
from typing import Any

from kubestow.comparison.first_attempt import after_first_attempt
from kubestow.instances.manifests import snapshot_of
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.models.plan import Plan, Rights
from kubestow.models.tiers import kind_of
from kubestow.solver.api import solve_both_rounds
from kubestow.solver.options import SolveOptions

from .gaps import WIDE_GAP_COLUMNS, second_search
from .gate.campus import campus_cluster
from .gate.drivers import driver_cluster
from .gate.edge.cluster import edge_cluster
from .gate.inference.cluster import inference_cluster
from .registry import BenchSpec, Column, FurtherTable, register
from .rights import placed_by_priority


def _total(plan: Plan, kind: str) -> int:
    return sum(tier.value for tier in plan.tiers if kind_of(tier.name) == kind)


def first_open_tier(plan: Plan, greedy: Plan) -> dict[str, str]:
    """Return the cells for a plan's first unproven tier: its name, and its value, bound and greedy's."""
    if (tier := next((tier for tier in plan.tiers if not tier.proven), None)) is None:
        return {"open_tier": "none", "open_values": "–"}
    values = (
        tier.value,
        tier.bound,
        next((each.value for each in greedy.tiers if each.name == tier.name), None),
    )
    cells = ("–" if value is None else f"{value:,}" for value in values)
    return {"open_tier": f"`{tier.name}`", "open_values": " / ".join(cells)}


def measure(
    nodes: int,
    seconds: float,
    shape: str = "campus",
    seed: int = 1,
    rights: Rights = "full",
    *,
    searches_again: bool = False,
) -> dict[str, Any]:
    generators = {"campus": campus_cluster, "inference": inference_cluster, "edge": edge_cluster}
    generate = generators.get(shape) or partial(driver_cluster, shape=shape)
    cluster = after_first_attempt(snapshot_of(generate(seed, n_nodes=nodes)))
    options = SolveOptions(time_limit=seconds, limits=EvictionLimits(rights=rights))
    solved, baseline = solve_both_rounds(cluster, options)
    greedy, optimal = baseline.plan, solved.plan
    pending = sum(not pod.spec.node_name for pod in cluster.pods)
    return {
        "pending": pending,
        "greedy": placed_by_priority(greedy),
        "optimal": placed_by_priority(optimal),
        **{kind: f"{_total(greedy, kind)} / {_total(optimal, kind)}" for kind in ("violations", "evicted")},
        **first_open_tier(optimal, greedy),
        "took": optimal.stats.wall_seconds,
        **(second_search(cluster, solved, seconds) if searches_again else {}),
    }


CAMPUS = register(
    BenchSpec(
        name="campus",
        title="Time and quality by size",
        description=(
            "A generated campus of seed 1, with topology spread, `minDomains`, rack gangs, "
            "shared GPUs and guarded PDBs.\nPlaced pods are listed by priority, highest first."
        ),
        cases=tuple({"nodes": nodes, "seconds": 60.0} for nodes in (30, 100, 300, 1000)),
        quick_cases=({"nodes": 4, "seconds": 0.3},),
        measure=measure,
        columns=(
            Column("nodes", "{nodes:,}"),
            Column("pending", "{pending:,}"),
            Column("time, s", "{took:.0f} of {seconds:g}"),
            Column("greedy", "{greedy}"),
            Column("kubestow", "{optimal}"),
            Column("violations, greedy / kubestow", "{violations}"),
            Column("victims, greedy / kubestow", "{evicted}"),
            Column("first unproven tier", "{open_tier}"),
            Column("its plan / bound / greedy", "{open_values}"),
            Column("MiB", "{peak_mb:.0f}"),
        ),
    )
)

DRIVERS = register(
    BenchSpec(
        name="drivers",
        title="Devices as drivers publish them",
        description=(
            "Generated nodes with 8 GPUs: with MIG partitions, with NICs under one PCIe root, "
            "shared by memory and cores,\nor mixed. `inference` has all five constraints on its GPU nodes, "
            "in unequal zones. The optimum evicts pods to free their devices,\n"
            "[which kube-scheduler does not](model.md#rights)."
        ),
        cases=tuple(
            {"shape": shape, "nodes": nodes, "seconds": 60.0}
            for shape, sizes in {
                "mig": [200],
                "nic": [200],
                "two-capacities": [200],
                "mixed": [1000],
                "inference": [30, 100, 300, 1000],
            }.items()
            for nodes in sizes
        ),
        quick_cases=({"shape": "nic", "nodes": 2, "seconds": 0.3},),
        measure=partial(measure, searches_again=True),
        columns=(Column("shape", "{shape}"), *CAMPUS.columns),
        further_table=FurtherTable(
            "A [second search](#contested-clusters) tells whether the plan or the bound is weak.",
            WIDE_GAP_COLUMNS,
            only_with="wide_tier",
        ),
    )
)

EDGE = register(
    BenchSpec(
        name="edge",
        title="Gangs with a driver and workers",
        description=(
            "A generated edge cluster, with Spark and MPI jobs as rack gangs, SR-IOV functions "
            "and shared NICs.\nThe search was not tuned on its seed, 4. With kube-scheduler's "
            "[rights](model.md#rights), the bounds are weak."
        ),
        cases=tuple(
            {"nodes": nodes, "seconds": 60.0, "rights": rights}
            for nodes, rights in ((300, "full"), (300, "kube-scheduler"), (1000, "full"))
        ),
        quick_cases=({"nodes": 10, "seconds": 0.3, "rights": "full"},),
        measure=partial(measure, shape="edge", seed=4),
        columns=(Column("rights", "{rights}"), *CAMPUS.columns),
    )
)
