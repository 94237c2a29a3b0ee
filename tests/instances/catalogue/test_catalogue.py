"""The bundled instances and their index agree."""

from pathlib import Path

import pytest
import yaml

from kubestow.instances import catalogue
from kubestow.instances.manifests import load_snapshot
from kubestow.models.errors import KubestowError
from kubestow.models.kubernetes.features import KNOWN_GATES

NAMES = catalogue.names()
FOLDER = catalogue.path(NAMES[0]).parent


def documents(name: str) -> list[dict]:
    return list(yaml.safe_load_all(catalogue.path(name).read_text(encoding="utf-8")))


def test_every_file_has_an_entry_and_every_entry_a_file():
    assert sorted(NAMES) == sorted(p.stem for p in FOLDER.glob("*.yaml") if p.stem != "index")


@pytest.mark.parametrize("name", NAMES)
def test_instance_file_is_small_and_starts_with_its_name(name):
    objects = documents(name)
    kinds = [o["kind"] for o in objects]
    assert 1 <= kinds.count("Node") < 12
    assert 1 <= kinds.count("Pod") < 40
    # Regression suites hash the file's bytes, so its header does not follow changes of the title.
    assert catalogue.path(name).read_text().startswith(f"# {name}: ")


@pytest.mark.parametrize("name", NAMES)
def test_entry_has_story_and_source(name):
    entry = catalogue.describe(name)
    assert all([entry.title, entry.story, entry.source, entry.greedy, entry.optimal])
    assert not entry.title.endswith(".")


@pytest.mark.parametrize("name", NAMES)
def test_entry_needs_match_object_kinds(name):
    kinds = {o["kind"] for o in documents(name)}
    text = catalogue.path(name).read_text()
    expected = set()
    if kinds & {"PodGroup", "Workload"}:
        expected.add("PodGroup")
    if "CompositePodGroup" in kinds:
        expected.add("CompositePodGroup")
    if "ResourceClaim" in kinds:
        expected.add("DRA")
    if "persistentVolumeClaim" in text:
        expected.add("PersistentVolumeClaim")
    assert set(catalogue.describe(name).needs) == expected


@pytest.mark.parametrize("name", NAMES)
def test_expected_outcomes_are_consistent(name):
    entry = catalogue.describe(name)
    pending = sum(not pod.spec.node_name for pod in load_snapshot(catalogue.path(name)).pods)
    for outcomes in filter(None, [entry.expect, entry.without]):
        assert outcomes.greedy.scheduled <= outcomes.optimal.scheduled <= pending
        for outcome in (outcomes.greedy, outcomes.optimal):
            assert outcome.violations <= outcome.evictions


def test_gates_disabled_by_entries_exist():
    entries = [catalogue.describe(name) for name in NAMES]
    gates = {gate for entry in entries if entry.without for gate in entry.without.feature_gates}
    assert gates <= set(KNOWN_GATES)


@pytest.mark.parametrize("kep", ["KEP-3022", "KEP-3990", "KEP-4247", "KEP-4664", "KEP-5732"])
def test_every_kep_has_at_least_four_examples(kep):
    assert sum(kep in catalogue.describe(n).source for n in NAMES) >= 4


def test_first_instance_beats_greedy_in_placements_and_evictions():
    expect = catalogue.describe(NAMES[0]).expect
    assert expect.optimal.scheduled > expect.greedy.scheduled
    assert expect.optimal.evictions < expect.greedy.evictions


def test_unknown_name_raises_with_suggestion():
    with pytest.raises(KubestowError, match=r"no bundled .*'guard-servise'; did you mean 'guard-service'"):
        catalogue.path("guard-servise")


def test_every_catalogue_path_is_a_file():
    assert all(isinstance(catalogue.path(n), Path) and catalogue.path(n).is_file() for n in NAMES)
