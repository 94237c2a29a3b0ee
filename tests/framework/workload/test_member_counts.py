"""With gangs whose members differ, greedy has the outcome of the plain algorithm, in far fewer cycles."""

from random import Random
from unittest.mock import Mock

import pytest
from support.builders.core import budget, cluster, group, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on
from support.sweeps import seeds

from kubestow.framework.build import build_cluster
from kubestow.framework.definitions.releases import RELEASES
from kubestow.framework.loops import active
from kubestow.framework.runs.greedy import run_to_quiescence
from kubestow.framework.runs.trace import trace_cluster
from kubestow.framework.workload import attempt, member_counts
from kubestow.framework.workload.v1_36 import preemption


def random_rule(rng, app):
    """Return a function that adds one rule to a pod, or more often none."""
    other = {"app": rng.choice([app, app, "low", "g"])}
    rules = [
        lambda each: each.host_port(80),
        lambda each: each.anti("hostname", other),
        lambda each: each.anti("zone", other),
        lambda each: each.prefer_anti(50, "zone", other),
        lambda each: each.spread("zone", select=other),
        lambda each: each.affinity("zone", other),
        lambda each: each.disk("shared"),
        lambda each: each.select(zone="z0"),
    ]
    return rng.choice(rules) if rng.random() < 0.3 else lambda each: each


def random_gang(rng, name, node_names):
    """Return a gang of up to three roles, in any order."""
    roles = []
    for size in rng.sample([1, rng.randint(2, 6), rng.choice([0, 0, 2])], 3):
        requests = {"cpu": rng.choice("1234"), "memory": rng.choice(["1Gi", "2Gi", "5Gi"])}
        roles += [(requests, rng.choice([0, 0, 0, 0, 1, 1, 2]), random_rule(rng, name))] * size
    if rng.random() < 0.3:
        rng.shuffle(roles)
    priority, keys = rng.choice([0, 5, 10, 10]), rng.choice([[], ["rack"]])
    objects = [group(name, *keys, gang=max(1, len(roles) - rng.choice([0, 0, 1, 3])), priority=priority)]
    nominated_share = rng.choice([0, 0, 0.03, 0.5])
    for k, (requests, n_devices, with_rule) in enumerate(roles):
        key = f"{name}{k}"
        member = pod_with_claims(key, key) if n_devices else pod(key)
        member = with_rule(member.member(name).req(**requests).priority(priority).label(app=name))
        objects.append(member.nominated(rng.choice(node_names)) if rng.random() < nominated_share else member)
        objects += [claim(key, request("r", count=n_devices))] if n_devices else []
    return objects


def random_round(rng):
    names = [f"n{k}" for k in range(rng.randint(4, 9))]
    objects = [device_class(), budget("low", {"app": "low"}, allowed=rng.randint(0, 3))]
    for k, name in enumerate(names):
        size = {"cpu": rng.choice("689"), "memory": "12Gi", "pods": rng.choice([5, 20])}
        objects.append(node(name, zone=f"z{k % 2}", **size).label(rack=f"r{k % 3}"))
        objects.append(slice_on(name, *(gpu(f"d{d}") for d in range(rng.randint(1, 4)))))
        for number in range(rng.randint(1, 4)):
            running = pod(f"{name}-{number}").req(cpu=rng.choice("122"), memory=rng.choice(["1Gi", "3Gi"]))
            running = running.priority(rng.choice([-5, -5, 3, 7])).label(app=rng.choice(["low", "old"]))
            objects.append(random_rule(rng, "h")(running).on(name))
    nominee = pod("lone").req(cpu="3").priority(rng.choice([5, 10])).nominated(rng.choice(names))
    return [*objects, *(random_gang(rng, name, names) for name in "ghk"), random_rule(rng, "g")(nominee)]


def outcome_of(snapshot):
    outcome = run_to_quiescence(build_cluster(snapshot))
    trace = trace_cluster(build_cluster(snapshot))
    return outcome.steps, outcome.victims, outcome.nominations, outcome.state.bindings(), trace


@pytest.mark.parametrize("release", RELEASES)
@pytest.mark.parametrize("seed", seeds(10, 200))
def test_greedy_equals_the_plain_algorithm(seed, release, monkeypatch):
    snapshot = cluster(*random_round(Random(f"{release} {seed}")), release=release)
    monkeypatch.setattr("kubestow.framework.workload.preemption._FIRST_REMOVALS", 1)  # these rounds are small
    monkeypatch.setattr("kubestow.framework.state.state._MIN_BULK_REMOVALS", 2)
    monkeypatch.setattr(active, "MIN_NODES", 0)
    monkeypatch.setattr(active, "_installed", [active.INTERPRETED] * (seed % 2))
    with_shortcuts = outcome_of(snapshot)
    monkeypatch.setattr("kubestow.framework.state.state._MIN_BULK_REMOVALS", 10**9)
    monkeypatch.setattr("kubestow.framework.workload.evictable._latest", lambda _: {})
    monkeypatch.setattr("kubestow.framework.workload.preemption._pods_that_matter", lambda *_: None)
    monkeypatch.setattr(member_counts, "kinds_of", lambda *_: None)
    for shortcut in ("kinds_of", "_nodes_that_matter", "group_cannot_end_in_error"):
        monkeypatch.setattr(preemption, shortcut, lambda *_: None)
    assert with_shortcuts == outcome_of(snapshot)


@pytest.mark.parametrize(
    "release, keys, is_full", [("1.36", [], True), ("1.36", ["rack"], False), ("1.37", ["rack"], True)]
)
def test_more_nodes_take_no_more_member_cycles(release, keys, is_full, monkeypatch):
    def count_cycles(n_nodes):
        nodes = [node(f"n{k}", cpu="4").label(rack=f"r{k // 4}") for k in range(n_nodes)]
        running = [pod(f"v{k}").req(cpu="4").on(f"n{k}") for k in range(n_nodes) if is_full]
        members = [pod("driver").req(cpu="1"), pod("worker").req(cpu="2").times(4)]
        gang = [group("g", *keys, gang=5, priority=9), *(each.member("g").priority(9) for each in members)]
        find_node.reset_mock()
        outcome = run_to_quiescence(build_cluster(cluster(nodes, running, gang, release=release)))
        assert len(outcome.node_of_new) == 5
        return find_node.call_count

    monkeypatch.setattr(attempt, "find_node", find_node := Mock(wraps=attempt.find_node))
    assert count_cycles(40) == count_cycles(8)


@pytest.mark.parametrize(
    "with_rule",
    [
        pytest.param(lambda each: each.anti("hostname"), id="anti-affinity"),
        pytest.param(lambda each: each.prefer_anti(50, "hostname", {"app": "g"}), id="preferred term"),
        pytest.param(lambda each: each.spread("hostname"), id="spread"),
    ],
)
def test_members_with_rules_are_not_checked_for_unrelated_victims_in_1_37(with_rule, monkeypatch):
    def count_cycles(n_nodes):
        nodes = [node(f"n{k}", cpu="4") for k in range(n_nodes)]
        running = [pod(f"v{k}").req(cpu="4").on(f"n{k}") for k in range(n_nodes)]
        members = with_rule(pod("worker").req(cpu="2").label(app="g").member("g").priority(9)).times(3)
        find_node.reset_mock()
        snapshot = cluster(nodes, running, group("g", gang=3, priority=9), members, release="1.37")
        assert len(run_to_quiescence(build_cluster(snapshot)).node_of_new) == 3
        return find_node.call_count

    find_node = Mock(wraps=attempt.find_node)
    monkeypatch.setattr("kubestow.framework.workload.preemption.find_node", find_node)
    assert count_cycles(40) == count_cycles(8)
