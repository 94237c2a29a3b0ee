"""The loops of `framework.loops` give the same results as the array operations of the plugins."""

from collections import Counter
from dataclasses import replace
from itertools import chain
from random import Random
from unittest.mock import Mock

import numpy as np
import pytest
from support.builders import core
from support.builders.core import budget, group, node, pod
from support.builders.lifecycle import cluster
from support.generators.families import TINY, cluster_or_skip
from support.paths import DATA
from support.sweeps import seeds

from kubestow.framework.cycle.candidate_cost import Candidate
from kubestow.framework.cycle.candidate_search import CandidateSearch
from kubestow.framework.cycle.cycle import apply, schedule_one
from kubestow.framework.cycle.dry_runs import Screening, inputs_of
from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.definitions.status import Code, Status
from kubestow.framework.loops import active, group_reprieve, node_ranks
from kubestow.framework.plugins.base import NodeCapacity
from kubestow.framework.runs.greedy import run_to_quiescence
from kubestow.framework.runs.trace import trace_cluster
from kubestow.framework.state.state import State
from kubestow.instances.manifests import load_snapshot
from kubestow.models.kubernetes.config import KubeSchedulerConfiguration
from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.solver import cycle_loops
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.kernel import compiler

RECORDED = sorted(DATA.glob("conformance/*/*.instance.json.gz"))
GPU, HOST, ZONE, RACK = "example.com/gpu", "kubernetes.io/hostname", "topology.kubernetes.io/zone", "rack"
RESOURCES = ("cpu", "memory", "ephemeral-storage", GPU)


@pytest.fixture(params=["interpreted", "compiled"])
def loops(request):
    """Interpreted loops check their indices, and compiled ones their types."""
    if request.param == "interpreted":
        return active.INTERPRETED
    return active.Loops._make(compiler._load(loop, compiling=True) for loop in active.INTERPRETED)  # noqa: SLF001


@pytest.fixture
def with_and_without(loops, monkeypatch):
    """Return a function that gives the results of a run on a snapshot with the loops, and without."""
    monkeypatch.setattr(active, "MIN_NODES", 0)

    def results(run, snapshot):
        for installed in ([loops], []):
            monkeypatch.setattr(active, "_installed", installed)
            yield run(cluster_or_skip(snapshot))

    return results


def amounts(rng, scale):
    """Return uneven amounts, some of which are missing."""
    choices = {
        "cpu": f"{rng.randint(100 * scale, 1500 * scale)}m",
        "memory": f"{rng.randint(100 * scale, 3000 * scale)}Mi",
        "ephemeral-storage": f"{rng.randint(scale, 9 * scale)}Gi",
        GPU: str(rng.randint(1, scale)),
    }
    shares = (0.95, 0.9, 0.8, 0.7) if scale > 1 else (0.9, 0.8, 0.3, 0.2)
    return {
        name: choices[name] for name, share in zip(RESOURCES, shares, strict=True) if rng.random() < share
    }


def random_node(rng, name):
    labels = {HOST: name, ZONE: rng.choice("abc"), RACK: rng.choice("vwxyz")}
    return {
        "apiVersion": "v1",
        "kind": "Node",
        "metadata": {"name": name, "labels": {k: v for k, v in labels.items() if rng.random() < 0.85}},
        "status": {"allocatable": amounts(rng, 4) | {"pods": str(rng.randint(3, 9))}},
    }


def random_replicas(rng, app, nodes):
    """Return the equal pods of an application; those with an entry in `nodes` run there."""
    requests = amounts(rng, 1)
    container = {"name": "main", "resources": {"requests": requests, "limits": requests}}
    if rng.random() < 0.1:
        container["ports"] = [{"containerPort": 80, "hostPort": 80}]
    constraints = [
        {
            "topologyKey": key,
            "maxSkew": rng.randint(1, 3),
            "whenUnsatisfiable": "ScheduleAnyway",
            "labelSelector": {"matchLabels": {"app": rng.choice((app, app, "app0"))}},
        }
        for key in rng.sample((HOST, ZONE, RACK), rng.choice((0, 1, 2, 2, 3)))
    ]
    priority = rng.choice((0, 5, 10, 20) if nodes else (10, 20, 30))
    spec = {"containers": [container], "priority": priority, "topologySpreadConstraints": constraints}
    return [
        {
            "apiVersion": "v1",
            "kind": "Pod",
            "metadata": {"name": f"{app}-{k}", "labels": {"app": app}},
            "spec": spec | ({"nodeName": nodes[k]} if k < len(nodes) else {}),
            "status": {"startTime": f"2025-01-0{rng.randint(1, 3)}T00:00:00Z"} if k < len(nodes) else {},
        }
        for k in range(len(nodes) + rng.randint(2, 6))
    ]


def random_configuration(rng):
    def weighted():
        return [
            {"name": name, "weight": rng.randint(1, 3)} for name in rng.sample(RESOURCES, rng.randint(1, 4))
        ]

    strategy = {"type": rng.choice(("LeastAllocated", "MostAllocated", "RequestedToCapacityRatio"))}
    if strategy["type"] == "RequestedToCapacityRatio":
        shape = [{"utilization": x, "score": y} for x, y in ((30, 0), (70, 10), (100, 3))]
        strategy["requestedToCapacityRatio"] = {"shape": shape}
    arguments = {
        "NodeResourcesFit": {"scoringStrategy": strategy | {"resources": weighted()}},
        "NodeResourcesBalancedAllocation": {"resources": [each | {"weight": 1} for each in weighted()]},
    }
    scorers = [{"name": name, "weight": rng.randint(1, 4)} for name in (*arguments, "PodTopologySpread")]
    profile = {
        "plugins": {"score": {"enabled": scorers}},
        "pluginConfig": [{"name": name, "args": args} for name, args in arguments.items()],
    }
    return KubeSchedulerConfiguration.model_validate({"profiles": [profile]})


def uneven_round(seed):
    """Return a crowded round whose nodes lack some resources and labels, with random scoring."""
    rng = Random(seed)
    names = [f"n{k}" for k in rng.sample(range(100), 14)]
    pods = [random_replicas(rng, f"app{k}", rng.sample(names, 8) if k < 4 else ()) for k in range(9)]
    pdb = {
        "apiVersion": "policy/v1",
        "kind": "PodDisruptionBudget",
        "metadata": {"name": "app0"},
        "spec": {"maxUnavailable": 1, "selector": {"matchLabels": {"app": "app0"}}},
        "status": {"disruptionsAllowed": rng.randint(0, 1)},
    }
    # A pod without constraints gets the default ones by its Service. They also score nodes without labels.
    services = [
        {"apiVersion": "v1", "kind": "Service", "metadata": {"name": app}, "spec": {"selector": {"app": app}}}
        for app in ("app0", "app1", "app2", "app4", "app5")
    ]
    snapshot = cluster(*(random_node(rng, name) for name in names), *chain(*pods), pdb, *services)
    version = KubeVersion.parse(rng.choice(("1.34", "1.36")))
    return replace(snapshot, configuration=random_configuration(rng), kube_version=version)


def random_gang(rng, name, node_names, prefers_nodes):
    """Return a gang of up to three roles that differ in their requests and nodes, in any order."""
    roles = []
    for size in rng.sample([1, rng.randint(2, 6), rng.choice([0, 0, 2])], 3):
        roles += [(amounts(rng, 1), rng.choice([{}, {}, {}, {"pool": "a"}, {"pool": "b"}]))] * size
    if rng.random() < 0.3:
        rng.shuffle(roles)
    priority = rng.choice([0, 6, 10, 10])
    objects = [group(name, gang=max(1, len(roles) - rng.choice([0, 0, 0, 1, 3])), priority=priority)]
    for k, (requests, selector) in enumerate(roles):
        member = pod(f"{name}{k}").member(name).req(requests).select(**selector).priority(priority)
        for weight, host in zip((3, 40, 100), node_names if prefers_nodes else (), strict=False):
            member = member.prefer_nodes(weight, "host", "In", host)
        if rng.random() < 0.02:
            member = member.prefer_anti(50, "hostname", {"app": "low"})
        objects.append(member.nominated(rng.choice(node_names)) if rng.random() < 0.1 else member)
    return objects


def gang_round(seed, release="1.36"):
    """Return gangs that compete for resources on full nodes, with PDBs, guards and whole running groups."""
    rng = Random(seed)
    names = [f"n{k}" for k in rng.sample(range(100), rng.randint(4, 10))]
    objects = [budget("low", {"app": "low"}, allowed=rng.randint(0, 3))]
    objects += [group(name, gang=1, priority=rng.choice([-5, 3]), whole=True) for name in "uv"]
    for name in names:
        size = {"cpu": rng.choice("345"), "memory": rng.choice(["6Gi", "9Gi"]), "pods": rng.choice([7, 20])}
        storage = {"ephemeral-storage": "40Gi", GPU: rng.choice("248")}
        host = node(name, **size).offer(storage).label(pool=rng.choice("ab"), host=name)
        for k in range(rng.randrange(4) if seed % 2 else 0):
            host = host.taint(f"soft{k}", effect="PreferNoSchedule")
        objects.append(host)
        for number in range(rng.randint(3, 7)):
            running = pod(f"{name}-{number}").req(amounts(rng, 1)).started(rng.randint(0, 9)).on(name)
            running = running.priority(rng.choice([-5, -5, 3, 7])).label(app=rng.choice(["low", "old"]))
            variations = [running.member(rng.choice("uv")), running.guard(50), running.terminating()]
            objects.append(rng.choices([running, *variations], [40, 4, 2 * (seed % 3 == 0), 1])[0])
    objects.append(pod("lone").req(cpu="1").priority(rng.choice([5, 10])).nominated(rng.choice(names)))
    objects += [random_gang(rng, name, names, prefers_nodes=seed % 4 > 1) for name in "ghklm"]
    return replace(core.cluster(*objects, release=release), configuration=random_configuration(rng))


def cycles_of(index):
    """Return the ranks of all nodes and the decision, for each cycle of a pass."""
    state, pdb_tracker, cycles = State.initial(index), PdbTracker(index), []
    for i in index.pending:
        framework = framework_for(index, i)
        view = framework.class_view(state, i)
        ranks = view.ranks.tolist(), framework.feasible_nodes(view, state, i, None).tolist()
        cycle = schedule_one(framework, state, i, pdb_tracker)
        cycles.append((*ranks, cycle.outcome, cycle.node, cycle.victims, cycle.violations))
        apply(state, cycle, pdb_tracker)
    return cycles


def searches_of(index):
    """Return the searches of some preemptors, with a further capacity, forced victims and special nodes."""
    rng, state, pdb_tracker = np.random.default_rng(0), State.initial(index), PdbTracker(index)
    nodes, searches = np.arange(index.n_nodes), []
    capacity = NodeCapacity(nodes >= 0, rng.integers(0, 3, len(index.pods)), rng.integers(-2, 3, len(nodes)))
    forced = np.array([rng.choice([-1, -1, *state.pods_on(n)]) for n in nodes])

    def dry_run_on(n):
        pods = state.pods_on(n)
        return Candidate(n, pods[:1], n % 2) if pods and n % 3 else Status(Code.UNSCHEDULABLE)

    for evicted in (*index.bound[:2], None):  # charging a PDB changes the result, but no capacity
        for i in index.pending[::4]:
            inputs = inputs_of(framework_for(index, i), state, i, pdb_tracker)
            inputs = inputs._replace(capacities=(capacity,), forced=forced)
            single_nodes = [(nodes == n, nodes < 0) for n in nodes]
            for promising, special in (*single_nodes, *(rng.random((4, 2, len(nodes))) < [[0.8], [0.2]])):
                screening, failed = Screening(promising, special, inputs), {}
                search = CandidateSearch(index, screening, dry_run_on, int(rng.integers(1, 6)), failed)
                searches.append((search.run(), failed))
        pdb_tracker.charge([] if evicted is None else [evicted])
    return searches


def steps_of(index):
    run = run_to_quiescence(index)
    return run.steps, run.nominations


@pytest.mark.parametrize("seed", range(60))
def test_cycles_are_equal_on_uneven_nodes_with_any_scoring(seed, with_and_without):
    with_loops, without = with_and_without(cycles_of, uneven_round(seed))
    assert with_loops == without


@pytest.mark.parametrize("seed", range(20))
def test_searches_are_equal_with_a_further_capacity_and_forced_victims(seed, with_and_without):
    with_loops, without = with_and_without(searches_of, uneven_round(seed))
    assert with_loops == without


@pytest.mark.parametrize("path", RECORDED, ids=lambda path: f"{path.parent.name}/{path.name[:3]}")
def test_greedy_is_equal_on_recorded_instance(path, with_and_without):
    with_loops, without = with_and_without(steps_of, load_snapshot([path]))
    assert with_loops == without


@pytest.mark.parametrize("seed", range(8))
@pytest.mark.parametrize("generate", TINY, ids=lambda generate: generate.__name__)
def test_greedy_is_equal_on_each_family(generate, seed, with_and_without):
    with_loops, without = with_and_without(steps_of, generate(seed))
    assert with_loops == without


@pytest.mark.parametrize("release", ["1.36", "1.37"])
@pytest.mark.parametrize("seed", seeds(8, 500))
def test_gangs_preempt_as_in_the_plain_algorithm(seed, release, loops, monkeypatch):
    def outcome():
        index = cluster_or_skip(gang_round(seed, release))
        return steps_of(index), trace_cluster(index)

    monkeypatch.setattr(active, "MIN_NODES", 0)
    monkeypatch.setattr(active, "_installed", [loops])
    monkeypatch.setattr("kubestow.framework.state.state._MIN_BULK_REMOVALS", 2)
    with_shortcuts = outcome()
    monkeypatch.setattr(active, "_installed", [])
    monkeypatch.setattr("kubestow.framework.state.state._MIN_BULK_REMOVALS", 10**9)
    monkeypatch.setattr("kubestow.framework.workload.evictable._latest", lambda _: {})
    monkeypatch.setattr("kubestow.framework.workload.v1_36.preemption.kinds_of", lambda *_: None)
    assert with_shortcuts == outcome()


def test_gang_rounds_reach_every_result_of_the_reprieve_loop(monkeypatch):
    results = Counter()

    def reprieve_units(*arguments):
        results[result := group_reprieve.reprieve_units(*arguments)] += 1
        return result

    monkeypatch.setattr(active, "MIN_NODES", 0)
    monkeypatch.setattr(active, "_installed", [active.INTERPRETED._replace(reprieve_units=reprieve_units)])
    try_leaders = Mock(wraps=group_reprieve._try_leaders)  # noqa: SLF001
    monkeypatch.setattr(group_reprieve, "_try_leaders", try_leaders)
    for seed in range(25):
        steps_of(cluster_or_skip(gang_round(seed)))
    assert set(results) == {group_reprieve.FITS, group_reprieve.DOES_NOT_FIT, group_reprieve.NEEDS_SCORES}
    assert try_leaders.call_count > results.total()


def test_uneven_rounds_call_every_loop(monkeypatch):
    calls = Counter()

    def counting(loop):
        def call(*arguments):
            calls[loop] += 1
            return loop(*arguments)

        return call

    monkeypatch.setattr(active, "MIN_NODES", 0)
    monkeypatch.setattr(active, "_installed", [active.Loops._make(map(counting, active.INTERPRETED))])
    for seed in range(3):
        cycles_of(cluster_or_skip(uneven_round(seed)))
    steps_of(cluster_or_skip(gang_round(0)))
    assert set(calls) == set(active.INTERPRETED)


@pytest.mark.parametrize("min_cycles, n_loads", [(10, 1), (1_000, 0)])
def test_greedy_loads_the_loops_only_for_a_long_round(min_cycles, n_loads, monkeypatch):
    loads = []
    monkeypatch.setattr(cycle_loops, "MIN_NODES", 0)
    monkeypatch.setattr(cycle_loops, "_MIN_CYCLES", min_cycles)
    monkeypatch.setattr(compiler, "install_cycle_loops", lambda: loads.append(True))
    greedy_outcome(cluster_or_skip(uneven_round(0)))
    assert len(loads) == n_loads


def test_greedy_loads_the_loops_for_few_pods_in_many_gangs(monkeypatch):
    index = cluster_or_skip(gang_round(0))
    monkeypatch.setattr(cycle_loops, "MIN_NODES", 0)
    monkeypatch.setattr(cycle_loops, "_MIN_CYCLES", len(index.pending) + 20)
    monkeypatch.setattr(compiler, "install_cycle_loops", install := Mock())
    greedy_outcome(index)
    install.assert_called_once()


def test_loops_are_not_installed_if_one_is_missing_from_the_cache(monkeypatch):
    monkeypatch.setattr(active, "_installed", [])
    monkeypatch.setattr(
        compiler, "_load", lambda loop, compiling: loop if loop is active.INTERPRETED[0] else None
    )
    assert not compiler.install_cycle_loops.__wrapped__()
    assert not active._installed  # noqa: SLF001


def test_amounts_beyond_64_bits_use_no_loops(monkeypatch):
    monkeypatch.setattr(active, "MIN_NODES", 0)
    monkeypatch.setattr(active, "_installed", [active.INTERPRETED])
    huge = random_node(Random(0), "a") | {"status": {"allocatable": {"memory": "7Ei", "pods": "1"}}}
    assert active.loops_for(cluster_or_skip(cluster(huge))) is None
    assert active.loops_for(cluster_or_skip(uneven_round(0))) is active.INTERPRETED


@pytest.mark.parametrize("bits", [20, 45, 46, 47, 54])
def test_a_percentage_is_exact_around_the_precision_of_floats(bits):
    rng = Random(1)
    for _ in range(2000):
        whole = rng.randrange(2**bits, 2 ** (bits + 1))
        part = min(max(whole * rng.randint(0, 100) // 100 + rng.randint(-1, 1), 0), whole)
        assert node_ranks._percent(part, whole) == 100 * part // whole  # noqa: SLF001
