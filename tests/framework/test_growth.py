"""No step scans all pods, claims or groups for each node, pod or group. Steps are counted, not timed."""

import sys

import pytest
from support.builders.core import cluster, composite, group, node, pod, workload
from support.builders.devices import claim, device_class

from kubestow.diagnosis.trace import explain
from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.group_victims import VictimUnit
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.rules.groups import groups
from kubestow.framework.runs.greedy import run_to_quiescence
from kubestow.framework.state.state import State
from kubestow.models.kubernetes.pod import Pod
from kubestow.outcomes.measures.preferences import soft_points


def groups_with_workloads(size):
    objects = [[workload(f"w{k}"), group(f"g{k}", gang=1), pod(f"p{k}").member(f"g{k}")] for k in range(size)]
    cluster_index = build_cluster(cluster(node("n"), objects))
    return lambda: groups(cluster_index)


def leaves_of_one_tree(size):
    leaves = [[group(f"g{k}", gang=1, parent="root"), pod(f"p{k}").member(f"g{k}")] for k in range(size)]
    cluster_index = build_cluster(cluster(node("n"), composite("root"), leaves, release="1.37"))
    return lambda: groups(cluster_index)


def preferred_anti_affinity(size):
    pods = pod("p").label(app="web").prefer_anti(1, "hostname", {"app": "web"}).times(size)
    cluster_index = build_cluster(cluster([node(f"n{k}") for k in range(size)], pods))
    end, placed = State.initial(cluster_index), {i: i for i in range(size)}
    for i, n in placed.items():
        end.place(i, n)
    return lambda: soft_points(cluster_index, end, placed)


def explained_affinity(size):
    nodes = [[node(f"n{k}", zone="z1"), pod(f"r{k}").on(f"n{k}")] for k in range(size)]
    repelling = pod("v").anti("zone", {"app": "web"}).on("n0")
    pending = pod("p").label(app="web").affinity("zone", {"app": "db"}).anti("zone", {"app": "cache"})
    snapshot = cluster(nodes, repelling, pending)
    return lambda: explain(snapshot, "p")


def extended_resources_and_claims(size):
    pods = pod("p").req({"example.com/gpu": "1"}).times(size)
    claims = [claim(f"c{k}") for k in range(size)]
    cluster_index = build_cluster(cluster(node("n"), device_class(serves="example.com/gpu"), claims, pods))
    state = State.initial(cluster_index)

    def run():
        for i in cluster_index.pending:
            framework_for(cluster_index, i).pre_filter(state.copy(), i)

    return run


def exclusive_tenants(size):
    objects = []
    for k in range(5 * size):  # few tenants are counted class by class
        others = [{"key": "tenant", "operator": "NotIn", "values": [f"t{k}"]}]
        term = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchExpressions": others}}
        affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
        metadata = {"name": f"p{k}", "labels": {"tenant": f"t{k}"}}
        spec = {"containers": [{"name": "main"}], "affinity": affinity}
        objects += node(f"n{k}"), Pod.model_validate({"metadata": metadata, "spec": spec})
    cluster_index = build_cluster(cluster(objects))
    return lambda: run_to_quiescence(cluster_index)


def count_lines(run):
    """Return the number of lines that the framework executes."""
    lines = 0

    def count(frame, event, argument):
        nonlocal lines
        lines += 1
        return count if "framework" in frame.f_globals.get("__name__", "") else None

    previous = sys.gettrace()
    sys.settrace(count)
    try:
        run()
    finally:
        sys.settrace(previous)
    return lines


@pytest.mark.parametrize(
    "make",
    [
        groups_with_workloads,
        leaves_of_one_tree,
        preferred_anti_affinity,
        explained_affinity,
        extended_resources_and_claims,
        exclusive_tenants,
    ],
)
def test_ten_times_the_input_takes_at_most_eleven_times_the_steps(make):
    make(2)()  # imports
    assert count_lines(make(200)) <= 11 * count_lines(make(20))


@pytest.mark.parametrize("release", ["1.36", "1.37"])
def test_failed_group_preemption_does_not_compare_all_pairs_of_victims(monkeypatch, release):
    comparisons = []
    monkeypatch.setattr(VictimUnit, "__eq__", lambda self, other: comparisons.append(self) or self is other)
    too_large = pod("p").member("g").req(cpu="9").priority(1)
    objects = [node("n", cpu="4"), group("g", gang=1, priority=1), too_large, pod("v").times(50).on("n")]
    assert not run_to_quiescence(build_cluster(cluster(objects, release=release))).steps
    assert len(comparisons) <= 50
