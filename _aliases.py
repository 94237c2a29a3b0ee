"""Module paths and names of earlier releases, resolved lazily to the current code."""

from __future__ import annotations

import sys
from importlib import import_module
from importlib.machinery import ModuleSpec, PathFinder
from types import ModuleType
from typing import Any, Final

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
    "solver.provision.climb": "solver.backends.lexicographic",
    "solver.bounds.lp": "solver.backends.lp",
    "solver.model.interrupts": "solver.backends.interrupts",
    "solver.model.cp_solver": "solver.backends.cpsat",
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
    # Paths that predate the subpackages of framework/ and solver/.
    "cli_group": "commands.group",
    "cli_inputs": "commands.inputs",
    "cli_queue": "commands.queue",
    "cli_simulate": "commands.simulate",
    "cli_study": "commands.study",
    "encoders.device_choice": "encoders.devices.choice",
    "encoders.device_identity": "encoders.dra.identity",
    "encoders.device_problem": "encoders.dra.problem",
    "encoders.device_sums": "encoders.devices.sums",
    "encoders.domain_master": "encoders.domains.master",
    "encoders.dynamic_resources": "encoders.devices.dynamic_resources",
    "framework.affinity": "framework.index.affinity",
    "framework.affinity_groups": "framework.rules.affinity_groups",
    "framework.budgets": "framework.rules.budgets",
    "framework.changes": "framework.events.changes",
    "framework.class_view": "framework.cycle.class_view",
    "framework.cluster": "framework.index.cluster",
    "framework.counters": "framework.dra.counters",
    "framework.crowding": "framework.cycle.nominated_pods",
    "framework.diagnosis": "framework.runs.diagnosis",
    "framework.domains": "framework.vocabulary.domains",
    "framework.dry_runs": "framework.cycle.dry_runs",
    "framework.explain": "framework.runs.explain",
    "framework.fallback": "framework.index.fallback",
    "framework.filter_result": "framework.cycle.filter_result",
    "framework.greedy": "framework.runs.greedy",
    "framework.group_rules": "framework.measures.group_rules",
    "framework.group_wishes": "framework.measures.group_preferences",
    "framework.groups": "framework.rules.groups",
    "framework.harm": "framework.cycle.candidate_cost",
    "framework.hopeless": "framework.cycle.quick_rejection",
    "framework.importance": "framework.cycle.importance",
    "framework.ledger": "framework.cycle.budget_ledger",
    "framework.matchers": "framework.index.matchers",
    "framework.message": "framework.vocabulary.message",
    "framework.missing": "framework.index.missing",
    "framework.names": "framework.vocabulary.names",
    "framework.node_filter": "framework.cycle.node_filter",
    "framework.node_selection": "framework.index.node_selection",
    "framework.nominations": "framework.state.nominations",
    "framework.objects": "framework.events.objects",
    "framework.owners": "framework.index.owners",
    "framework.plugins.priority_sort": "framework.index.queue_order",
    "framework.podinfo": "framework.index.podinfo",
    "framework.ports": "framework.index.ports",
    "framework.preemption": "framework.cycle.preemption",
    "framework.preferences": "framework.measures.preferences",
    "framework.profile": "framework.vocabulary.default_plugins",
    "framework.queue.places": "framework.queue.transitions",
    "framework.resources": "framework.vocabulary.resources",
    "framework.runtime": "framework.cycle.runtime",
    "framework.scored_resources": "framework.rules.scored_resources",
    "framework.signature": "framework.index.signature",
    "framework.simulation": "simulation",
    "framework.simulation.claims": "framework.volumes.claims",
    "framework.simulation.fallback_hints": "framework.events.moment",
    "framework.skew": "framework.measures.skew",
    "framework.spread": "framework.rules.spread",
    "framework.status": "framework.vocabulary.status",
    "framework.supported": "framework.rules.supported",
    "framework.taints": "framework.index.taints",
    "framework.touched": "framework.state.dirty_nodes",
    "framework.trace": "framework.runs.trace",
    "framework.workload.current_scores": "framework.workload.scores",
    "framework.workload.forms": "framework.workload.variants",
    "solver.afar": "solver.search.domain_relaxation",
    "solver.allocated": "solver.plans.device_allocations",
    "solver.attain": "solver.patterns.attainment",
    "solver.baseline": "solver.plans.greedy_baseline",
    "solver.blocks": "solver.patterns.node_types",
    "solver.bounding": "solver.search.tier_bounds",
    "solver.cover": "solver.patterns.integer_master",
    "solver.dask_engine": "solver.decomposition.dask_engine",
    "solver.decode": "solver.ordering.decoding",
    "solver.device_seats": "solver.plans.device_topology",
    "solver.devices": "solver.model.device_solution",
    "solver.engine": "solver.decomposition.engine",
    "solver.excerpt": "solver.model.submodel",
    "solver.gangs": "solver.ordering.gangs",
    "solver.interrupting": "solver.model.interrupts",
    "solver.listing": "solver.patterns.enumeration",
    "solver.lp": "solver.bounds.lp",
    "solver.master": "solver.patterns.restricted_master",
    "solver.mixing": "solver.patterns.recombination",
    "solver.narrate": "solver.plans.nominations",
    "solver.near": "solver.lns.search",
    "solver.neighbourhoods": "solver.lns.neighbourhoods",
    "solver.order": "solver.ordering.sequencer",
    "solver.order_search": "solver.ordering.dfs_order",
    "solver.outcome": "solver.plans.outcome",
    "solver.outward": "solver.bounds.safe_bounds",
    "solver.parts": "solver.decomposition.components",
    "solver.places": "solver.model.variable_index",
    "solver.play": "solver.plans.apply",
    "solver.preemptors": "solver.plans.preemptors",
    "solver.pricing": "solver.patterns.pricing",
    "solver.quick_order": "solver.ordering.greedy_order",
    "solver.relations": "solver.ordering.components",
    "solver.relaxation": "solver.bounds.lp_relaxation",
    "solver.replay": "solver.plans.replay",
    "solver.rows": "solver.model.sparse_rows",
    "solver.solution": "solver.model.solution",
    "solver.squeeze": "solver.patterns.slack_bounds",
    "solver.starts": "solver.search.construction",
    "solver.topology": "solver.plans.topology",
    "solver.vector": "solver.plans.objective",
    "solver.violating": "solver.plans.budget_violations",
}
"""Old path to new path, relative to the package. An entry for a package covers its modules."""

RENAMED: Final[dict[str, str]] = {
    "models.progress:Watch": "ProgressListener",
    "solver.warm:Warmth": "WarmStart",
    "solver.decomposition.base:Watch": "PartListener",
    "solver.provision.climb:climb": "solve_lexicographic",
    "solver.provision.climb:Climbed": "LexicographicResult",
    "solver.model.round_model:new_solver": "solver.backends.cpsat:new_solver",
    "encoders.dra.identity:MOST_APART": "encoders.dra.problem:MOST_APART",
    "encoders.dra.problem:device_problem": "encoders.dra.build:device_problem",
    "encoders.problem:build_problem": "encoders.build:build_problem",
    "framework.cycle.candidate_cost:Harm": "CandidateCost",
    "framework.cycle.candidate_cost:harm_of": "cost_of",
    "framework.cycle.nominated_pods:Crowding": "NominatedPods",
    "framework.cycle:Cycle": "framework.cycle.cycle:Cycle",
    "framework.cycle:Outcome": "framework.cycle.cycle:Outcome",
    "framework.cycle:apply": "framework.cycle.cycle:apply",
    "framework.cycle:complete": "framework.cycle.cycle:complete",
    "framework.cycle:find_node": "framework.cycle.cycle:find_node",
    "framework.cycle:schedule_one": "framework.cycle.cycle:schedule_one",
    "framework.events.moment:FallbackSpread": "framework.hints.spread_fallback:FallbackSpread",
    "framework.events:ANY_EVENT": "framework.events.events:ANY_EVENT",
    "framework.events:ASSIGNED_POD_ADD": "framework.events.events:ASSIGNED_POD_ADD",
    "framework.events:ASSIGNED_POD_DELETE": "framework.events.events:ASSIGNED_POD_DELETE",
    "framework.events:Action": "framework.events.events:Action",
    "framework.events:ClusterEvent": "framework.events.events:ClusterEvent",
    "framework.events:FORCE_ACTIVATE": "framework.events.events:FORCE_ACTIVATE",
    "framework.events:NODE_ADD": "framework.events.events:NODE_ADD",
    "framework.events:NODE_DELETE": "framework.events.events:NODE_DELETE",
    "framework.events:NODE_TAINT": "framework.events.events:NODE_TAINT",
    "framework.events:POD_ADD": "framework.events.events:POD_ADD",
    "framework.events:POD_DELETE": "framework.events.events:POD_DELETE",
    "framework.events:POD_UPDATE": "framework.events.events:POD_UPDATE",
    "framework.events:Resource": "framework.events.events:Resource",
    "framework.events:UNSCHEDULABLE_TIMEOUT": "framework.events.events:UNSCHEDULABLE_TIMEOUT",
    "framework.events:action_names": "framework.events.events:action_names",
    "framework.events:matches": "framework.events.events:matches",
    "framework.index.affinity:matches_all": "framework.rules.affinity:matches_all",
    "framework.index.affinity:preferred_affinity": "framework.rules.affinity:preferred_affinity",
    "framework.index.affinity:preferred_anti_affinity": "framework.rules.affinity:preferred_anti_affinity",
    "framework.index.affinity:required_affinity": "framework.rules.affinity:required_affinity",
    "framework.index.affinity:required_anti_affinity": "framework.rules.affinity:required_anti_affinity",
    "framework.index.taints:tolerated_mask": "framework.rules.tolerations:tolerated_mask",
    "framework.state.dirty_nodes:Touched": "DirtyNodes",
    "framework.state:NO_ALLOCATIONS": "framework.state.state:NO_ALLOCATIONS",
    "framework.state:State": "framework.state.state:State",
    "framework.vocabulary.default_plugins:Profile": "framework.vocabulary.profile:Profile",
    "framework.vocabulary.default_plugins:expand": "framework.vocabulary.profile:expand",
    "framework.vocabulary.default_plugins:profiles_of": "framework.vocabulary.profile:profiles_of",
    "framework.volumes.storage:SELECTED_NODE": "models.kubernetes.annotations:SELECTED_NODE",
    "framework.workload.cycle:Member": "framework.workload.outcome:Member",
    "framework.workload.cycle:WAITING": "framework.workload.placing:WAITING",
    "framework.workload.variants:Proposal": "framework.workload.proposal:Proposal",
    "instances.scenarios.loader:HOST": "instances.scenarios.cluster:HOST",
    "instances.scenarios.loader:ZONE": "models.kubernetes.node:ZONE",
    "reports.layout:ROWS": "reports.page:ROWS",
    "simulation.engine:TIME_EVENTS_EVERY": "framework.queue.scheduling_queue:TIME_EVENTS_EVERY",
    "simulation.world:Listener": "simulation.listeners:Listener",
    "solver.columns:Patterns": "solver.patterns.column_generation:Patterns",
    "solver.columns:SCALE": "solver.patterns.column_generation:SCALE",
    "solver.columns:TOLERANCE": "solver.patterns.column_generation:TOLERANCE",
    "solver.decomposition.engine:Engine": "solver.decomposition.base:Engine",
    "solver.decomposition:LEAST": "solver.decomposition.search:LEAST",
    "solver.decomposition:MOST": "solver.decomposition.search:MOST",
    "solver.decomposition:restrict": "solver.decomposition.outcomes:restrict",
    "solver.decomposition:search_round": "solver.decomposition.search:search_round",
    "solver.decomposition:unite": "solver.decomposition.outcomes:unite",
    "solver.lns.neighbourhoods:Way": "NeighbourhoodOperator",
    "solver.model.submodel:Excerpt": "Submodel",
    "solver.model.variable_index:Places": "VariableIndex",
    "solver.model:COMPLETING": "solver.model.round_model:COMPLETING",
    "solver.model:RoundModel": "solver.model.round_model:RoundModel",
    "solver.model:SearchResult": "solver.model.round_model:SearchResult",
    "solver.model:WEIGHT_LIMIT": "solver.model.round_model:WEIGHT_LIMIT",
    "solver.model:WeightedSum": "solver.model.round_model:WeightedSum",
    "solver.model:together": "solver.model.round_model:together",
    "solver.model:weighted_range": "solver.model.round_model:weighted_range",
    "solver.model:weights": "solver.model.round_model:weights",
    "solver.ordering.greedy_order:QuickSequence": "GreedyOrder",
    "solver.ordering.sequencer:Assignment": "solver.ordering.assignment:Assignment",
    "solver.patterns.integer_master:Cover": "IntegerMaster",
    "solver.patterns.node_types:BlockType": "NodeType",
    "solver.patterns.node_types:Blocks": "NodeTypes",
    "solver.patterns.node_types:blocks_of": "node_types_of",
    "solver.patterns.slack_bounds:Squeeze": "SlackBounds",
    "solver.plans.apply:play": "apply_moves",
    "solver.plans.nominations:narrate": "derive_nominations",
    "solver.plans.objective:Valuation": "ObjectiveVector",
    "solver.plans:build_plan": "solver.plans.document:build_plan",
    "solver.plans:fallbacks_of": "solver.plans.document:fallbacks_of",
    "solver.search.domain_relaxation:FromAfar": "DomainRelaxation",
    "solver.search:Search": "solver.search.tier_search:Search",
}
"""`module:OldName` to `NewName`, or to `other.module:Name` if the name left the module.

Both modules may be old paths, so entries stay valid when a module moves again.
"""


def current_path(name: str) -> str | None:
    """Return the full name that a moved module has now, or None if it did not move."""
    package, *parts = name.split(".")
    if package == __package__:
        for length in range(len(parts), 0, -1):
            if target := MOVED.get(".".join(parts[:length])):
                moved = ".".join([package, target, *parts[length:]])
                return current_path(moved) or moved
    return None


class AliasImporter:
    """Import hook that makes an old path name the same module object as the new path."""

    def __init__(self) -> None:
        self._renamed: dict[str, dict[str, str]] = {}
        for old, new in RENAMED.items():
            module, _, name = f"{__package__}.{old}".partition(":")
            self._renamed.setdefault(current_path(module) or module, {})[name] = new

    def find_spec(self, name: str, path: Any = None, target: object = None) -> ModuleSpec | None:
        """Claim the import if the module moved or has renamed names."""
        if moved := current_path(name):
            return ModuleSpec(name, self, loader_state=moved)  # type: ignore[arg-type]
        if name in self._renamed and (spec := PathFinder.find_spec(name, path)):
            vars(spec.loader)["create_module"] = self._with_old_names
            return spec
        return None

    def _with_old_names(self, spec: ModuleSpec) -> ModuleType:
        """Create an empty module whose `__getattr__` (PEP 562) resolves its old names."""
        module = ModuleType(spec.name)
        renamed = self._renamed.get(spec.name, {})

        def resolve(name: str) -> Any:
            if name not in renamed:
                raise AttributeError(f"module {spec.name!r} has no attribute {name!r}")
            path, _, new = renamed[name].rpartition(":")
            return getattr(import_module(f".{path}", __package__) if path else module, new)

        vars(module)["__getattr__"] = resolve
        return module

    def create_module(self, spec: ModuleSpec) -> None:
        """Let the import system create a placeholder."""

    def exec_module(self, module: ModuleType) -> None:
        """Replace the placeholder with the real module."""
        assert module.__spec__ is not None
        sys.modules[module.__name__] = import_module(module.__spec__.loader_state)


def install() -> None:
    """Register the hook ahead of the path finder, which would load a moved package's modules twice."""
    sys.meta_path.insert(0, AliasImporter())
