"""Weighted objectives against exhaustive search."""

from dataclasses import replace
from random import Random

import pytest
from click.testing import CliRunner
from support.assertions.plans import check_optimal
from support.generators.devices import tiny_devices
from support.generators.groups import tiny_groups
from support.generators.packing import tiny_packing
from support.generators.rounds import tiny
from support.runners.search_params import search_with
from support.sweeps import few_or_all

import kubestow as ks
from kubestow.cli import main

CLUSTER = ks.cluster(
    ks.node("a", cpu="4"), ks.pod("p").req(cpu="1").times(3), ks.pod("z").req(cpu="4").annotate("worth", "-1")
)


@pytest.mark.parametrize("seed", range(1, few_or_all(5, 60)))
@pytest.mark.parametrize(
    "make, by",
    [
        (tiny, "cpu"),
        (tiny_groups, "gangs"),
        *((f, "annotation:worth") for f in (tiny, tiny_groups, tiny_devices, tiny_packing)),
    ],
)
def test_the_plan_equals_the_exhaustive_search(make, by, seed, monkeypatch):
    def annotated(pod):
        annotations = {**pod.metadata.annotations, "worth": random.choice("0127")}
        return pod.model_copy(
            update={"metadata": pod.metadata.model_copy(update={"annotations": annotations})}
        )

    if seed % 2:
        search_with(monkeypatch, small_model=0)
    snapshot, random = make(seed), Random(seed)
    check_optimal(replace(snapshot, weight_by=by, pods=tuple(map(annotated, snapshot.pods))))


def test_a_large_pod_outweighs_small_ones():
    result = ks.compare(CLUSTER, weight_by="cpu", workers=1)
    assert "greedy places 3000; 4000 is possible" in str(result)
    assert ks.check(result, CLUSTER).holds
    assert len(ks.solve(CLUSTER, weight_by="pods", workers=1).placed) == 3


@pytest.mark.slow
def test_a_variant_sets_the_weight(tmp_path):
    (tmp_path / "c.yaml").write_text(CLUSTER.to_manifest())
    (tmp_path / "s.yaml").write_text("{instances: [c.yaml], variants: [{name: v, weightBy: cpu}]}")
    CliRunner().invoke(main, ["study", f"{tmp_path}/s.yaml", f"--into={tmp_path}/out", "--rows=csv"])
    assert ks.Study.load(tmp_path / "out").statistics.gaps[0].mean == 1000


@pytest.mark.parametrize(
    "by, message",
    [("gpu", "no such resource"), ("annotation:x", "no pod has it"), ("annotation:worth", "not '-1'")],
)
def test_undefined_weights_are_refused(by, message):
    result = CliRunner().invoke(main, ["solve", "-", "--weight-by", by], CLUSTER.to_manifest())
    assert (result.exit_code, message in result.stderr) == (2, True)
