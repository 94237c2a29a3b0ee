"""The registries of encoders and preferences are complete, and few other modules import an encoder."""

import sys
from pathlib import Path

import pytest
from support.docs.import_graph import graph, package_of

import kubestow.encoders
import kubestow.encoders.preferences
from kubestow.encoders import ENCODERS
from kubestow.encoders.preferences import PREFERENCES
from kubestow.framework.definitions import names
from kubestow.framework.plugins import FACTORIES
from kubestow.framework.plugins.base import FilterPlugin, StaticFilter
from kubestow.models.tiers import PREFERENCES as NAMES_OF_PREFERENCES

# The modules of encoders/ that are shared code, not a constraint family.
SHARED_MODULES = {
    "cliques",
    "conflicts",
    "context",
    "custom",
    "build",
    "device_problem",
    "devices.assignment",
    "devices.build",
    "devices.identity",
    "devices.order",
    "devices.capacity",
    "devices.variables",
    "excess",
    "family",
    "label_groups",
    "linear",
    "linear_rules",
    "mobility",
    "node_limits",
    "problem",
    "skew_repair",
    "quota_rows",
    "reclaim_rows",
    "terms",
    "tier_costs",
    "victim_classes",
}

ALLOWED_IMPORTS = {
    ("solver.arrays.domain_limits", "encoders.volume_restrictions"): "reads its plain rows",
    ("encoders.build", "encoders.devices.build"): "classifies devices and claims before pod classes",
    ("planners.rebalance.skew_repair", "encoders.moves"): "finds the pods that a class replaces",
    ("planners.consolidate.state", "encoders.moves"): "tells pending pods from replacements",
    ("planners.packing.priced_model", "encoders.moves"): "finds the pods that a class replaces",
    ("planners.packing.aggregate.spread", "encoders.moves"): "finds the pods that a class replaces",
    ("planners.packing.aggregate.spread", "encoders.topology_spread"): "bounds by spread domain",
    ("planners.rebalance.spread_rows", "encoders.moves"): "finds the pods that a class replaces",
    ("planners.rebalance.spread_rows", "encoders.topology_spread"): "bounds the final counts",
    ("encoders.excess", "encoders.topology_spread"): "groups and counts of soft and fallen-back spread",
    ("encoders.fallback", "encoders.topology_spread"): "fallen-back and hard spread couple the same nodes",
    (
        "encoders.preferences.scores",
        "encoders.topology_spread",
    ): "soft and hard spread couple the same nodes",
    (
        "encoders.preferences.scores",
        "encoders.inter_pod_affinity",
    ): "soft and hard terms couple the same nodes",
    ("encoders.desired_count", "encoders.pod_groups"): "literals of a group that starts and its domains",
    ("encoders.preferred_topology", "encoders.pod_groups"): "literal of a group that starts",
    ("encoders.domains.group_types", "encoders.pod_groups"): "which classes belong to a group",
    ("encoders.domains.tree", "encoders.pod_groups"): "which classes belong to a group",
    ("encoders.composite_pod_groups", "encoders.pod_groups"): "literals of the groups in a tree",
    ("solver.search.domain_relaxation", "encoders.pod_groups"): "which classes belong to a group",
    ("planners.rebalance.assignment", "encoders.moves"): "finds the pods that a class replaces",
    ("planners.rebalance.decoding", "encoders.moves"): "finds the pods that a class replaces",
    (
        "planners.rebalance.evenness",
        "encoders.moves",
    ): "sums the same moves over the nodes",
    ("planners.packing.aggregate.coverage", "encoders.moves"): "finds the pods that a class replaces",
    ("planners.packing.aggregate.dimensions", "encoders.moves"): "finds the pods that a class replaces",
    ("planners.packing.aggregate.relaxation", "encoders.moves"): "finds the pods that a class replaces",
    ("planners.packing.aggregate.pools", "encoders.topology_spread"): "groups pods by spread constraint",
    ("solver.arrays.capacities", "encoders.volume_binding"): "the local volumes that claims compete for",
    ("solver.arrays.counters", "encoders.volume_binding"): "keeps the users of an unbound claim together",
    ("solver.arrays.model", "encoders.inter_pod_affinity"): "the classes that can never bind",
    ("solver.arrays.costs", "encoders.eviction"): "the budgets that can bind",
    ("solver.proofs.known_rules", "encoders.inter_pod_affinity"): "the verifier lacks deadlocked classes",
    ("solver.proofs.export", "encoders.eviction"): "the budgets that can bind",
    ("solver.arrays.counters", "encoders.topology_spread"): "groups pods by spread constraint",
    (
        "planners.provision.sample",
        "encoders.topology_spread",
    ): "the domains that constraints spread over",
    ("solver.model.device_solution", "encoders.devices.assignment"): "devices of a solution are read back",
    ("solver.model.device_solution", "encoders.devices.variables"): "devices of a solution are read back",
    ("solver.model.round_model", "encoders.devices.variables"): "a nogood holds the devices that were chosen",
    ("solver.model.variable_index", "encoders.devices.variables"): "the device variables of a solution",
}
"""Imports of a family from outside its package and the registry, with the reason for each."""


def modules(package):
    folder = Path(package.__file__).parent
    files = [*folder.glob("*.py"), *(folder / "devices").glob("*.py")]
    return {
        ".".join(path.relative_to(folder).with_suffix("").parts) for path in files if path.stem != "__init__"
    }


def test_every_encoder_is_listed_once():
    """A new module in encoders/ must be listed in ENCODERS or in SHARED_MODULES."""
    encoder_modules = [encoder.encode.__module__.removeprefix("kubestow.encoders.") for encoder in ENCODERS]
    assert len(encoder_modules) == len(set(encoder_modules))
    assert set(encoder_modules) == modules(kubestow.encoders) - SHARED_MODULES


def test_every_encoder_is_named_after_a_plugin():
    """Encoders carry kube-scheduler's names."""
    plugin_names = {value for name, value in vars(names).items() if name.isupper() and isinstance(value, str)}
    assert {encoder.name for encoder in ENCODERS} <= plugin_names


def test_every_encoder_of_a_kubernetes_rule_documents_its_source():
    for encoder in ENCODERS:
        module = sys.modules[encoder.encode.__module__]
        # An encoder that only adds tiers has no counterpart in kube-scheduler to cite.
        only_adds_tiers = (encoder.encode.__doc__ or "").startswith("Register")  # "Register the tier"
        assert only_adds_tiers or "Source" in module.__doc__, module.__name__


def test_every_filter_has_an_encoder_or_is_static():
    """Filters that depend on placed pods have an encoder; the others form the static mask."""
    encoded = {encoder.name for encoder in ENCODERS}
    filters = [factory for factory in FACTORIES.values() if issubclass(factory, FilterPlugin)]
    assert filters
    dynamic = {factory.name for factory in filters if not issubclass(factory, StaticFilter)}
    assert dynamic <= encoded


def test_every_preference_is_listed():
    assert set(PREFERENCES) == modules(kubestow.encoders.preferences)
    assert set(NAMES_OF_PREFERENCES) == {"none", *PREFERENCES}


def test_only_registry_and_listed_modules_import_families():
    families = {family.encode.__module__.removeprefix("kubestow.") for family in ENCODERS}
    imports = graph()
    family_modules = {
        module for module in imports if module in families or package_of(module) == "encoders.devices"
    }
    family_imports = {
        (module, target)
        for module, targets in imports.items()
        for target in targets & family_modules
        if module != "encoders" and package_of(module) != package_of(target)
    }
    assert family_imports == ALLOWED_IMPORTS.keys()


@pytest.mark.parametrize("module", ["solver.decomposition.components", "solver.decoder.components"])
def test_decomposition_and_ordering_use_only_the_registry(module):
    assert {name for name in graph()[module] if name.startswith("framework")} == set()
    assert {name for name in graph()[module] if name.startswith("encoders")} <= {
        "encoders",
        "encoders.family",
        "encoders.preferences",
        "encoders.problem",
    }
