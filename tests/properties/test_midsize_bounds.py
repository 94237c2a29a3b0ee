"""Bounds at the sizes where the relaxation, and not CP-SAT, closes the tiers."""

import importlib
import json
from dataclasses import replace

import pytest
from support.paths import ROOT

import kubestow as ks
from kubestow.encoders.build import build_problem
from kubestow.instances.manifests import snapshot_of
from kubestow.solver.api import solve_round
from kubestow.solver.options import SolveOptions


@pytest.fixture
def midsize(monkeypatch):
    monkeypatch.syspath_prepend(str(ROOT))
    importlib.import_module("benchmarks.proofs")
    return importlib.import_module("benchmarks.midsize")


# The first 13 each lead with another constraint family. In 560, a tier that counts gangs has no slack.
@pytest.mark.slow
@pytest.mark.parametrize("seed", [*range(13), 560])
def test_no_plan_beats_a_bound(midsize, seed):
    snapshot, planted = midsize.rounds.midsize_round(seed)
    assert planted.placed
    assert list(midsize.examination.faults_of(snapshot, planted, work_limit=1)) == []


def test_member_without_weight_still_completes_its_gang(midsize):
    cluster = ks.cluster(
        [ks.node(f"n-{k}", cpu="2").label(rack=f"r-{k // 2}") for k in range(4)],
        ks.group("g", "rack", gang=5),
        ks.pod("worker").req(cpu="1").member("g").times(4),
        ks.pod("launcher").member("g"),
    )
    solved = solve_round(replace(cluster.snapshot, weight_by="cpu"), SolveOptions(work_limit=1))
    problem = build_problem(solved.cluster)
    assert len(solved.outcome.placed) == 5
    assert midsize.examination.faults_of_relaxation(problem, solved.outcome) == []
    with midsize.mutants.mutated("a gang has one member less"):
        faults = midsize.examination.faults_of_relaxation(problem, solved.outcome)
    assert {fault.is_veto for fault in faults} == {True, False}


def hami_pod(name, memory, annotations, **spec):
    limits = {"nvidia.com/gpu": "1", "nvidia.com/gpumem": str(memory)}
    container = {"name": "main", "image": "example.com/app:1", "resources": {"limits": limits}}
    spec |= {"containers": [container], "schedulerName": "hami-scheduler"}
    return {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": name, "annotations": annotations},
        "spec": spec,
    }


def four_cards(running, pending):
    """Return a node with four cards of 24000, on each of which pods with the `running` shares run."""
    card = {"count": 10, "devmem": 24000, "devcore": 100, "type": "NVIDIA-Example", "health": True}
    register = json.dumps([{"id": f"GPU-{k}", "index": k, "mode": "hami-core", **card} for k in range(4)])
    metadata = {"name": "gpu", "annotations": {"hami.io/node-nvidia-register": register}}
    status = {"allocatable": {"pods": "110", "nvidia.com/gpu": "40"}}
    items = [{"apiVersion": "v1", "kind": "Node", "metadata": metadata, "status": status}]
    for k in range(4):
        for j, memory in enumerate(running):
            allocated = {"hami.io/vgpu-devices-allocated": f"GPU-{k},NVIDIA,{memory},0:;"}
            items.append(hami_pod(f"old-{k}-{j}", memory, allocated, nodeName="gpu"))
    items += [hami_pod(f"new-{k}", memory, {}, priority=10) for k, memory in enumerate(pending)]
    return snapshot_of(items, name="cards")


@pytest.mark.parametrize("running, evictions", [((7000, 7000), 1), ((3000,) * 6, 2)])
def test_free_memory_on_different_cards_saves_no_eviction(running, evictions):
    tier = ks.solve(four_cards(running, (12000, 12000)), work_limit=5).plan.tiers[2]
    assert (tier.value, tier.bound, tier.proof) == (2 * evictions, 2 * evictions, "certified")


@pytest.mark.parametrize("running", [(), (5000,)])
def test_verifier_rejects_a_wrong_bound_on_shared_gpus(midsize, monkeypatch, running):
    solved = solve_round(four_cards(running, (13000, 11000, 8000) * 5), SolveOptions(work_limit=0.3))
    assert midsize.examination.faults_of_relaxation(build_problem(solved.cluster), solved.outcome) == []
    monkeypatch.setitem(
        midsize.mutants.MUTANTS, "a row", lambda _, program: program.capacity.__ifloordiv__(2)
    )
    with midsize.mutants.mutated("a row"):
        faults = midsize.examination.faults_of_relaxation(build_problem(solved.cluster), solved.outcome)
    assert any(fault.is_veto for fault in faults)
