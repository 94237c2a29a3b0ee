"""docs/reference/plugins.md matches the code."""

import re

from support.docs.plugin_table import PAGE, updated_page
from support.paths import ROOT

from kubestow.framework.definitions.default_plugins import PLUGINS as ENTRIES
from kubestow.framework.definitions.default_plugins import configuration_name
from kubestow.framework.plugins import (
    dynamic_resources,
    inter_pod_affinity,
    node_affinity,
    node_name,
    node_ports,
    node_resources_fit,
    node_unschedulable,
    pod_topology_spread,
)

TEXT = PAGE.read_text(encoding="utf-8")
PLUGINS, _, SWITCHED_OFF = TEXT.partition("\n## Switched off\n")
ROWS = [
    [cell.strip() for cell in line.strip("|").split("|")]
    for line in PLUGINS.splitlines()
    if re.match(r"\| [A-Z]", line)
]


def test_table_is_current():
    """`make plugins` brings it up to date."""
    assert updated_page(TEXT) == TEXT, "docs/reference/plugins.md is stale: make plugins"


def test_row_follows_registry_and_keeps_its_reasons():
    reason = "UAU: `node(s) were unschedulable`"
    stale = TEXT.replace(f"| NodeUnschedulable | – | {reason} |", f"| NodeUnschedulable | 7 | {reason} |")
    assert stale != TEXT
    assert updated_page(stale) == TEXT


def test_file_of_plugin_names_it():
    for name, _, _, file in ROWS:
        assert name in (ROOT / file.strip("`")).read_text(encoding="utf-8")


def test_every_plugin_has_paragraph():
    for name, *_ in ROWS:
        assert f"\n**{name}** " in TEXT or name == "DefaultBinder"


def test_disabled_points_exist_in_their_plugins():
    changes = [line.strip("|").split("|")[:2] for line in SWITCHED_OFF.splitlines() if line.startswith("| ")]
    points_by_plugin = {
        entry.name: {configuration_name(point) for point in entry.points} for entry in ENTRIES.values()
    }
    named = {name for plugins, _ in changes for name in re.findall(r"[A-Z][A-Za-z]+", plugins)}
    assert named == points_by_plugin.keys() - {"NodeUnschedulable", "NodeName", "ImageLocality"}
    for plugins, points in changes:
        for name in re.findall(r"[A-Z][A-Za-z]+", plugins):
            assert set(re.findall(r"`(\w+)`", points)) <= points_by_plugin[name]


def test_documented_reasons_match_code():
    modules = (
        dynamic_resources,
        inter_pod_affinity,
        node_affinity,
        node_name,
        node_ports,
        node_resources_fit,
        node_unschedulable,
        pod_topology_spread,
    )
    for module in modules:
        for name, text in vars(module).items():
            if re.match(r"(REASON|MISMATCH|TOO_MANY)", name):
                assert f"`{text}`" in TEXT
