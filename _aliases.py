"""Import paths of earlier releases, resolved lazily to the modules that hold the code now."""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec
from typing import TYPE_CHECKING, Final

if TYPE_CHECKING:
    from types import ModuleType

MOVED: Final[dict[str, str]] = {
    "solver.moves": "planners.disruption.moves",
    "solver.rebalance": "planners.disruption.rebalance",
    "solver.provision": "planners.capacity.provision",
    "solver.consolidate": "planners.capacity.consolidate",
    "solver.fit": "planners.capacity.fit",
    "solver.fit_gangs": "planners.capacity.fit_gangs",
    "solver.why": "planners.diagnosis.why",
    "solver.suggest": "planners.diagnosis.suggest",
    "solver.compare": "planners.comparison.compare",
    "solver.upgrade": "planners.comparison.upgrade",
    "solver.what_if": "planners.comparison.what_if",
    "solver.round_measures": "planners.comparison.round_measures",
    "solver.simulate": "planners.comparison.simulate",
    "solver.check": "planners.check",
    "apply": "planners.apply",
    "solver.regress": "studies.regress",
    "solver.study": "studies.batch",
    "models.affinity": "models.kubernetes.affinity",
    "models.annotations": "models.kubernetes.annotations",
    "models.base": "models.kubernetes.base",
    "models.config": "models.kubernetes.config",
    "models.controllers": "models.kubernetes.controllers",
    "models.features": "models.kubernetes.features",
    "models.images": "models.kubernetes.images",
    "models.kinds": "models.kubernetes.kinds",
    "models.kube_version": "models.kubernetes.kube_version",
    "models.meta": "models.kubernetes.meta",
    "models.node": "models.kubernetes.node",
    "models.pod": "models.kubernetes.pod",
    "models.policy": "models.kubernetes.policy",
    "models.quantity": "models.kubernetes.quantity",
    "models.requests": "models.kubernetes.requests",
    "models.resource_api": "models.kubernetes.resource_api",
    "models.resource_v1beta1": "models.kubernetes.resource_v1beta1",
    "models.scheduling": "models.kubernetes.scheduling",
    "models.selectors": "models.kubernetes.label_selectors",
    "models.semver": "models.kubernetes.semver",
    "models.snapshot_info": "models.kubernetes.snapshot_info",
    "models.storage": "models.kubernetes.storage",
    "models.upstream_fields": "models.kubernetes.upstream_fields",
    "models.volumes": "models.kubernetes.volumes",
    "models.admission": "models.kubernetes.admission",
    "models.defaulting": "models.kubernetes.defaulting",
    "models.budgets": "models.kubernetes.budgets",
    "models.daemons": "models.lifecycle.daemons",
    "models.leaving": "models.lifecycle.leaving",
    "models.recount": "models.lifecycle.recount",
    "models.recreated": "models.lifecycle.recreated",
    "models.remade": "models.lifecycle.remade",
    "models.surplus": "models.lifecycle.surplus",
    "models.changes": "models.inputs.changes",
    "models.generator": "models.inputs.generator",
    "models.purchases": "models.inputs.purchases",
    "models.recordings": "models.inputs.recordings",
    "models.scenario": "models.inputs.scenario",
    "models.step_costs": "models.inputs.step_costs",
    "models.study_file": "models.inputs.study_file",
    "models.suite": "models.inputs.suite",
    "models.template": "models.inputs.template",
    "models.consolidation": "models.results.consolidation",
    "models.documents": "models.results.documents",
    "models.drain": "models.results.drain",
    "models.fit": "models.results.fit",
    "models.provision": "models.results.provision",
    "models.rebalance": "models.results.rebalance",
    "models.regress": "models.results.regress",
    "models.schemas": "models.results.schemas",
    "models.study": "models.results.study",
    "models.study_report": "models.results.study_report",
    "models.study_row": "models.results.study_row",
    "models.study_run": "models.results.study_run",
    "models.suggest": "models.results.suggest",
    "models.what_if": "models.results.what_if",
    "instances.documents": "instances.parsing.documents",
    "instances.files": "instances.parsing.files",
    "instances.json_keys": "instances.parsing.json_keys",
    "instances.json_lists": "instances.parsing.json_lists",
    "instances.json_text": "instances.parsing.json_text",
    "instances.lean": "instances.parsing.lean",
    "instances.objects": "instances.parsing.objects",
    "instances.packed_stream": "instances.parsing.packed_stream",
    "instances.rows": "instances.parsing.rows",
    "instances.scalars": "instances.parsing.scalars",
    "instances.simulator_export": "instances.parsing.simulator_export",
    "instances.unknown_fields": "instances.parsing.unknown_fields",
    "instances.yaml_text": "instances.parsing.yaml_text",
    "instances.scenario_reader": "instances.parsing.field_reader",
    "instances.openb": "instances.traces.openb",
    "instances.openb_options": "instances.traces.openb_options",
    "instances.sktrace": "instances.traces.sktrace",
    "instances.scenario_autoscaler": "instances.scenarios.autoscaler",
    "instances.scenario_cluster": "instances.scenarios.cluster",
    "instances.scenario_events": "instances.scenarios.events",
    "instances.scenario_loader": "instances.scenarios.loader",
    "instances.scenario_nodes": "instances.scenarios.nodes",
    "instances.scenario_trace": "instances.scenarios.trace",
    "instances.generated": "instances.generators.generated",
    "instances.racks": "instances.generators.racks",
    "instances.trees": "instances.generators.trees",
}
"""Old path to new path, relative to the package. An entry for a package covers its modules."""


def current_path(name: str) -> str | None:
    """Return the full name that a moved module has now, or None if it did not move."""
    package, *parts = name.split(".")
    if package == __package__:
        for length in range(len(parts), 0, -1):
            if target := MOVED.get(".".join(parts[:length])):
                return ".".join([package, target, *parts[length:]])
    return None


class AliasImporter:
    """Import hook that makes an old path name the same module object as the new path."""

    def find_spec(self, name: str, path: object = None, target: object = None) -> ModuleSpec | None:
        """Claim the import if the module moved."""
        moved = current_path(name)
        return ModuleSpec(name, self, loader_state=moved) if moved else None  # type: ignore[arg-type]

    def create_module(self, spec: ModuleSpec) -> None:
        """Let the import system create a placeholder."""

    def exec_module(self, module: ModuleType) -> None:
        """Replace the placeholder with the real module."""
        assert module.__spec__ is not None
        sys.modules[module.__name__] = import_module(module.__spec__.loader_state)


def install() -> None:
    """Register the hook ahead of the path finder, which would load a moved package's modules twice."""
    sys.meta_path.insert(0, AliasImporter())
