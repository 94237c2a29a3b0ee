"""The tables of docs/reference/release-tables.md: generated from the code's release definitions.

To update them:

    PYTHONPATH=tests python -m support.docs.release_tables --write
"""

from kubestow.framework.definitions.default_plugins import PLUGINS
from kubestow.framework.definitions.releases import PROPOSED_GATES, RELEASES
from kubestow.framework.definitions.workload_cycles import WorkloadCycle
from kubestow.models.kubernetes.features import KNOWN_GATES
from support.docs.marked_page import replace_between_marks, run_generator
from support.paths import ROOT

PAGE = ROOT / "docs" / "reference" / "release-tables.md"
MARK = "releases"

RULES = {
    "untolerated_taint": "TaintToleration message",
    "balanced_allocation": "NodeResourcesBalancedAllocation scores",
    "image_volumes": "ImageLocality counts image volumes",
    "whole_pools": "a device pool is validated across all nodes",
    "allows_several_shares_per_request": "one request may have several shares of a device",
    "allocator_leaks_counters": "greedy leaks the counters of a rejected device",
    "empty_offers": "an allocatable of 0 keeps devices from serving an extended resource",
    "oversized_unresolvable": "preemption skips a node whose allocatable is below the request",
    "requires_csi_drivers": "VolumeLimitScaling applies to CSI drivers that do not opt in",
    "workload_cycle": "variant of the pod group cycle",
    "current_cycle": "`workloadCycle: Current` selects",
    "whole_groups": "every preemptor evicts groups with disruptionMode `all` whole",
    "empty_selectors_match": "an empty selector of a spread constraint or PDB selects its whole namespace",
    "qualifies_capacities": "a capacity is found with or without the driver's domain",
    "pool_faults_are_local": "`All` skips the nodes of an incomplete or invalid pool",
    "empty_label_is_domain": "an empty label value is a topology domain for groups",
    "samples_placements": "a group takes its nominated placement, and scores only some others",
    "members_outrank_pods": "a group's member is a more important victim than a standalone pod",
    "ranks_by_victims": "a preempting group prefers nodes with cheap victims",
    "max_tree_levels": "most levels of a tree of groups",
    "validates_policies": "the policies within a group or tree must agree",
    "gang_jobs": "simulations treat an indexed Job as a gang",
}
"""The row heading of each `Release` field."""


def cell_text(value):
    """Return a rule's value as a cell."""
    if isinstance(value, bool):
        return "yes" if value else "no"
    if isinstance(value, int):
        return str(value)
    if isinstance(value, str):
        return f"`{value.format(key='key', value='value')}`"
    if isinstance(value, WorkloadCycle):
        return value.name
    return value.value


def weight_of(release, plugin):
    """Return a plugin's weight in a release, a dash if it does not score, or `absent`."""
    entry = release.plugins.get(plugin)
    if entry is None:
        return "absent"
    return str(entry.weight) if entry.weight else "–"


def default_of(release, gate):
    """Return the default of a gate in a release."""
    return {True: "on", False: "off", None: "absent"}[release.gates.get(gate)]


def table(head, rows):
    """Return a table over the releases."""
    names = [version.value for version in RELEASES]
    lines = [f"| {head} | {' | '.join(names)} |", "|---" * (1 + len(names)) + "|"]
    return [*lines, *(f"| {' | '.join(row)} |" for row in rows), ""]


def tables():
    """Return all tables."""
    releases = list(RELEASES.values())
    plugins = [(name, *(weight_of(release, name) for release in releases)) for name in PLUGINS]
    rules = [
        (text, *(cell_text(getattr(release, field)) for release in releases)) for field, text in RULES.items()
    ]
    gates = [
        (f"`{gate}`", *(default_of(release, gate) for release in releases))
        for gate in KNOWN_GATES
        if gate not in PROPOSED_GATES
    ]
    return "\n".join(
        [
            "## Plugins and their weights",
            "",
            *table("plugin", plugins),
            "## Rules",
            "",
            *table("rule", rules),
            "## Feature gates",
            "",
            "These are upstream's defaults. kubestow enables a gate if the input uses its fields, unless",
            "you switch it off. Gates of unreleased proposals are not listed.",
            "",
            *table("gate", gates),
        ]
    )


def updated_page(page):
    """Return the page with its tables up to date."""
    return replace_between_marks(page, MARK, tables())


if __name__ == "__main__":
    run_generator(PAGE, __doc__.partition("\n")[0], updated_page)
