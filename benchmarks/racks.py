"""Racks of nodes with devices, and gangs that each need one rack and a ResourceClaim per member."""

from typing import Any

from kubestow.instances.generators import racks
from kubestow.instances.manifests import snapshot_of

from .methods import method_columns, raw_results, run_methods, with_result_cells
from .registry import BenchSpec, Column, register


def measure(racks_: int, nodes: int, devices: int, gangs: int, seconds: float) -> dict[str, Any]:
    """Solve a round with `racks_` racks, `nodes` nodes per rack and `devices` devices per node."""
    objects = racks.racks(1, racks=racks_, nodes=nodes, devices=devices, gangs=gangs)
    snapshot = snapshot_of(objects)
    pending = sum(1 for pod in snapshot.pods if not pod.spec.node_name)
    results = run_methods(snapshot, seconds)
    return {"pending": pending, "all_devices": racks_ * nodes * devices, **raw_results(results)}


RACKS = register(
    BenchSpec(
        name="racks",
        title="Racks, devices and gangs",
        description="""
Half of the devices are in use. Gangs of three priorities each need one rack, and one or two devices per
member.""",
        cases=(
            {"racks_": 8, "nodes": 8, "devices": 8, "gangs": 12, "seconds": 30.0},
            {"racks_": 64, "nodes": 16, "devices": 8, "gangs": 60, "seconds": 30.0},
        ),
        quick_cases=({"racks_": 2, "nodes": 2, "devices": 2, "gangs": 2, "seconds": 0.5},),
        measure=measure,
        table_rows=with_result_cells,
        columns=(
            Column("racks", "{racks_}"),
            Column("nodes", "{nodes} each"),
            Column("devices", "{all_devices:,}"),
            Column("gangs", "{gangs}"),
            Column("members", "{pending:,}"),
            Column("time, s", "{seconds:g}"),
            *method_columns(),
        ),
    )
)
