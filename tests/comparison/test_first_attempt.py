"""Greedy's round and a simulation let the same pods fall back (KEP-3990)."""

import json
from random import Random

import pytest
from support.builders.core import cluster, node, pod
from support.runners.simulation import Run, scenario
from support.sweeps import seeds

import kubestow as ks

WEB = pod("web").label(app="web").req(cpu="2")
REPLICA = WEB.spread("zone", fallback=["PreemptionFailed"])


def third_story(n_replicas):
    nodes = node("a", zone="a", cpu="16"), node("b", zone="b", cpu="4")
    balloon = pod("balloon").req(cpu="4").priority(-10).on("b")
    return [*nodes, WEB.named("old").on("a"), balloon, REPLICA.times(n_replicas)]


def random_story(seed):
    rng = Random(f"fallback {seed}")
    objects = []
    for zone in "abc"[: rng.randint(2, 3)]:
        cpu = rng.choice((2, 4, 6, 16))
        objects.append(node(zone, zone=zone, cpu=str(cpu)))
        if rng.random() < 0.6:
            priority = rng.choice((-10, -10, 10))
            objects.append(pod(f"balloon-{zone}").req(cpu=str(min(cpu, 4))).priority(priority).on(zone))
    return [*objects, REPLICA.times(rng.randint(3, 9))]


def bound_in_simulation(tmp_path, objects):
    snapshot = cluster(*objects)
    manifests = [item.to_manifest() for item in (*snapshot.nodes, *snapshot.pods)]
    document = {"kind": "Scenario", "duration": "10m", "cluster": {"objects": manifests}}
    run = Run(scenario(tmp_path, json.dumps(document)))
    return sorted(entry["pod"] for entry in run.of("PodBound"))


def test_greedy_binds_all_seven_replicas_of_the_third_story(tmp_path):
    placed = ks.greedy(ks.cluster(*third_story(7))).placed
    assert sorted(placed) == bound_in_simulation(tmp_path, third_story(7))
    assert len(placed) == 7


@pytest.mark.parametrize("seed", seeds(few=25, full=200))
def test_greedy_and_a_simulation_bind_as_many_replicas(tmp_path, seed):
    objects = random_story(seed)
    assert len(ks.greedy(ks.cluster(*objects)).placed) == len(bound_in_simulation(tmp_path, objects))


def test_stored_pod_that_was_not_tried_falls_back_too():
    stored = [each.created(5) if hasattr(each, "created") else each for each in third_story(7)]
    assert len(ks.greedy(ks.cluster(*stored)).placed) == 7
