"""Release definitions are consistent with each other and with docs/reference/release-tables.md."""

from dataclasses import fields

from support.docs.release_tables import PAGE, RULES, updated_page

from kubestow.framework.definitions.default_plugins import PLUGINS
from kubestow.framework.definitions.releases import PROPOSED_GATES, RELEASES, Release
from kubestow.models.kubernetes.features import KNOWN_GATES, SINCE, FeatureGates
from kubestow.models.kubernetes.kube_version import KubeVersion


def test_release_page_is_current():
    """`make release-tables` brings it up to date."""
    page = PAGE.read_text(encoding="utf-8")
    assert page == updated_page(page), f"{PAGE.name} is stale: make release-tables"


def test_every_release_rule_has_table_row():
    fields_without_row = {"version", "absent", "absent_points", "gates"}
    assert set(RULES) == {item.name for item in fields(Release)} - fields_without_row


def test_every_gate_has_a_default_or_is_a_proposal():
    newest = RELEASES[max(KubeVersion, key=list(KubeVersion).index)]
    assert KNOWN_GATES.keys() - PROPOSED_GATES <= newest.gates.keys()
    assert KNOWN_GATES.keys() >= PROPOSED_GATES
    assert not any(PROPOSED_GATES & release.gates.keys() for release in RELEASES.values())


def test_a_release_has_no_gate_that_came_later():
    for version, release in RELEASES.items():
        gates = FeatureGates().known_to(version)
        for name in SINCE:
            if gates.enabled(name):
                assert name in release.gates
            else:
                assert not release.gates.get(name)


def test_absent_plugins_and_points_are_registered():
    for release in RELEASES.values():
        assert release.absent <= PLUGINS.keys()
        for name, points in release.absent_points.items():
            assert points <= PLUGINS[name].points
