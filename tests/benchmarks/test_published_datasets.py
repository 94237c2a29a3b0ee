"""The readers of the Tianchi and ROADEF data, on small invented files in their formats."""

import gzip
import importlib
import subprocess
import sys

import pytest
from support.paths import DATA, ROOT

import kubestow as ks
from kubestow.instances.manifests import load_snapshot, snapshot_of

TIANCHI = DATA / "published" / "tianchi"
ROADEF = DATA / "published" / "roadef" / "model_sample.txt"


@pytest.fixture
def published(monkeypatch):
    monkeypatch.syspath_prepend(str(ROOT))
    return importlib.import_module("benchmarks.published")


def rows(instance):
    return [(app.requests, app.replicas, app.conflicts, app.max_per_node) for app in instance.apps]


def placed_count(instance):
    return len(ks.solve(ks.Cluster(snapshot_of(instance.manifests())), workers=1).placed)


def test_tianchi_keeps_expressible_rules_and_drops_oversized_apps(published):
    instance = published.tianchi.read_tianchi(TIANCHI)
    assert rows(instance) == [((16, 8), 3, [], 2), ((8, 32), 2, ["a2"], None), ((4, 4), 1, [], None)]
    assert instance.capacities == [(64, 128)] * 2


def test_tianchi_subset_selects_by_machine_or_else_by_container_number(published):
    instance = published.tianchi.read_tianchi(TIANCHI, 2, (0,))
    assert rows(instance) == [((16, 8), 2, [], None), ((8, 32), 1, [], None)]
    assert len(instance.capacities) == 1


def test_tianchi_limit_per_node_and_conflict_hold_in_the_manifests(published):
    instance = published.tianchi.read_tianchi(TIANCHI)
    assert placed_count(instance) == 6
    instance.capacities = [(1000, 1000)]
    assert placed_count(instance) == 4  # two of the first app, and the second app without the third


def test_roadef_keeps_capacities_requests_and_services(published):
    instance = published.read_roadef(ROADEF)
    assert instance.capacities == [(100, 200, 5), (50, 300, 0)]
    assert rows(instance) == [((30, 40, 0), 1, [], 1), ((20, 50, 0), 1, [], 1), ((10, 60, 5), 1, [], None)]


@pytest.mark.parametrize("machines, expected", [((0, 1), 3), ((0,), 2), ((1,), 1)])
def test_roadef_services_and_extended_resources_hold_in_the_manifests(published, machines, expected):
    instance = published.read_roadef(ROADEF)
    instance.capacities = [instance.capacities[machine] for machine in machines]
    assert placed_count(instance) == expected


def test_gzipped_file_reads_like_uncompressed_file(published, tmp_path):
    (tmp_path / "model.txt.gz").write_bytes(gzip.compress(ROADEF.read_bytes()))
    assert published.read_roadef(tmp_path / "model.txt") == published.read_roadef(ROADEF)


def test_truncated_roadef_file_is_rejected(published, tmp_path):
    (tmp_path / "model.txt").write_text(ROADEF.read_text()[:40])
    with pytest.raises(ValueError, match="is truncated"):
        published.read_roadef(tmp_path / "model.txt")


def test_written_list_loads_as_the_manifests(published, tmp_path):
    instance = published.read_roadef(ROADEF)
    published.write_manifests(instance, tmp_path / "cluster.json")
    assert load_snapshot(tmp_path / "cluster.json").pods == snapshot_of(instance.manifests()).pods


def test_skip_reason_names_only_the_missing_files(published, tmp_path, monkeypatch):
    monkeypatch.setenv("KUBESTOW_DATA", str(tmp_path))
    (tmp_path / "tianchi").symlink_to(TIANCHI)
    assert published.missing_data().startswith(f"{tmp_path} lacks roadef/model_b_04.txt;")
    (tmp_path / "roadef").mkdir()
    (tmp_path / "roadef" / "model_b_04.txt.gz").touch()
    assert published.missing_data() == ""


@pytest.mark.slow
def test_benchmark_without_data_is_skipped_with_one_line(tmp_path, monkeypatch):
    monkeypatch.setenv("KUBESTOW_DATA", str(tmp_path))
    command = [sys.executable, "-m", "benchmarks", "published"]
    output = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, check=True).stdout
    assert output.splitlines()[-1].startswith(f"  skipped: {tmp_path} lacks tianchi/")
