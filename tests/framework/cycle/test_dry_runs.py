"""Batched preemption dry runs match the dry run of each node.

A dry run finds the victims that a preemptor needs on one node. The batch decides a node by arithmetic on
requests, which works if at most one possible victim matters to a filter that is not about capacity, such as a
spread constraint. If that pod makes the filter fail, it must leave and is called the *forced* victim.
"""

from collections import Counter
from random import Random

import numpy as np
import pytest
from support.builders.core import budget, cluster, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on
from support.builders.storage import bound, csi_node
from support.generators.rounds import SMALL, Size, generate
from support.paths import DATA

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle import capacity_dry_runs, nominated_pods, preemption, runtime
from kubestow.framework.cycle.candidate_cost import Candidate, cost_of
from kubestow.framework.cycle.capacity_dry_runs import CapacityDryRuns
from kubestow.framework.cycle.cycle import apply, schedule_one
from kubestow.framework.cycle.dry_runs import screen
from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.cycle.preemption import NOT_HELPFUL, dry_run, preempt
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.definitions.message import fit_error
from kubestow.framework.definitions.status import Code
from kubestow.framework.state.state import State
from kubestow.instances.manifests import load_snapshot

FAMILIES = ("f-preemption", "h-mixed", "i-volumes")
INSTANCES = [
    path for name in FAMILIES for path in sorted(DATA.glob(f"conformance/{name}/*.instance.json.gz"))
]
CROWDED = Size(nodes=(8, 12), running=(40, 60), pending=(10, 16), apps=3, cores=8)


class Attempt:
    """One preemptor in one state."""

    def __init__(self, cluster_index, state, i, pdb_tracker):
        self.cluster_index, self.state, self.i, self.pdb_tracker = cluster_index, state, i, pdb_tracker
        self.framework = framework_for(cluster_index, i)
        self.result = self.framework.filter_all(state, i, nominated=True)
        self.resolvable_nodes = np.flatnonzero(self.result.codes == Code.UNSCHEDULABLE).astype(np.int64)

    def dry_run_on(self, n):
        return dry_run(self.framework, self.state, self.i, n, self.result, self.pdb_tracker)

    def sequential_choice(self):
        """Return the best candidate and the message, from a separate dry run of every node."""
        dry_runs = {n: self.dry_run_on(n) for n in self.resolvable_nodes.tolist()}
        candidates = [run for run in dry_runs.values() if isinstance(run, Candidate)]
        args = self.framework.profile.args("DefaultPreemption")
        n_wanted = max(
            len(dry_runs) * args.min_candidate_nodes_percentage // 100, args.min_candidate_nodes_absolute
        )
        while n_wanted < len(candidates) and all(run.violations for run in candidates[:n_wanted]):
            n_wanted += 1
        if candidates := candidates[:n_wanted]:
            return min(candidates, key=lambda candidate: cost_of(self.cluster_index, candidate)), ""
        size = self.cluster_index.n_nodes
        reasons = Counter(reason for n in range(size) for reason in dry_runs.get(n, NOT_HELPFUL).reasons)
        return None, f"preemption: {fit_error(size, reasons)}"

    def batched_choice(self):
        """Return the best candidate and the message of `preempt`, which batches the dry runs."""
        outcome = preempt(self.framework, self.state, self.i, self.result, self.pdb_tracker)
        return outcome.best, outcome.message(self.cluster_index.n_nodes)

    def screening(self):
        nodes = self.result.nodes_with(Code.UNSCHEDULABLE)
        assert nodes.nonzero()[0].tolist() == self.resolvable_nodes.tolist()
        return screen(self.framework, self.state, self.i, self.result, self.pdb_tracker, nodes)

    def check_agreement(self):
        """Compare each node and the final choice; return on how many nodes the batch finds victims."""
        if self.result.pre_filter is None:
            reasons = (reason for n in self.result.rejected() for reason in self.result.status(n).reasons)
            assert +self.result.reason_counts() == Counter(reasons)
        if not len(self.resolvable_nodes):
            return 0
        promising, special, inputs = self.screening()
        for n in self.resolvable_nodes.tolist():
            assert promising[n] or not isinstance(self.dry_run_on(n), Candidate)
        n_candidates = 0
        if (plain := np.flatnonzero(promising & ~special)).size:
            runs = CapacityDryRuns(inputs, plain)
            n_candidates = runs.helps.sum()
            for position, n in enumerate(plain.tolist()):
                single_result = self.dry_run_on(n)
                assert runs.helps[position] == runs.fits[position] == isinstance(single_result, Candidate)
                if runs.helps[position]:
                    assert runs.cheapest(np.array([position])) == single_result
                    assert runs.is_compliant[position] == (not single_result.violations)
        if self.cluster_index.pods[self.i].preempts and self.i not in self.state.nominated:
            assert self.batched_choice() == self.sequential_choice()
        return n_candidates


@pytest.mark.parametrize("path", INSTANCES, ids=lambda path: f"{path.parent.name}/{path.name[:3]}")
def test_batched_dry_runs_match_on_recorded_instance(path):
    cluster_index = build_cluster(load_snapshot([path]))
    state, pdb_tracker = State.initial(cluster_index, nominations=True), PdbTracker(cluster_index)
    for i in cluster_index.pending:
        attempt = Attempt(cluster_index, state, i, pdb_tracker)
        if not attempt.result.error():
            attempt.check_agreement()
        apply(state, schedule_one(attempt.framework, state, i, pdb_tracker), pdb_tracker)


@pytest.mark.slow
def test_batched_dry_runs_match_on_random_rounds():
    """Some pods are first placed, marked or nominated on random nodes."""
    candidates = 0
    for seed in range(60):
        rng = Random(seed)
        cluster_index = build_cluster(generate(rng, rng.choice((CROWDED, SMALL)), f"crowded-{seed}"))
        state, pdb_tracker = State.initial(cluster_index), PdbTracker(cluster_index)
        for i in cluster_index.pending:
            move = rng.choice(("place", "nominate", "nominate", "none", "none"))
            if move == "place":
                state.place(i, rng.randrange(cluster_index.n_nodes))
            elif move == "nominate":
                state.nominate(i, rng.randrange(cluster_index.n_nodes))
        for j in np.flatnonzero(state.node_of >= 0).tolist():
            if rng.random() < 0.1:
                state.mark_terminating(j)
        pdb_tracker.charge(rng.sample(range(len(cluster_index.pods)), 2))
        for i in cluster_index.pending:
            if state.node_of[i] < 0:
                candidates += Attempt(cluster_index, state, i, pdb_tracker).check_agreement()
    assert candidates > 200


@pytest.mark.parametrize("seed", range(6))
def test_cached_dry_runs_follow_state_changes(seed):
    """Marks, nominations and PDB charges occur between consecutive cycles of one framework."""
    rng = Random(seed)
    cluster_index = build_cluster(generate(rng, CROWDED, f"kept-{seed}"))
    state, pdb_tracker = State.initial(cluster_index), PdbTracker(cluster_index)
    for i in cluster_index.pending:
        attempt = Attempt(cluster_index, state, i, pdb_tracker)
        attempt.check_agreement()
        apply(state, schedule_one(attempt.framework, state, i, pdb_tracker), pdb_tracker)
        match rng.choice(("mark", "charge", "nominate", "withdraw", "none", "none")):
            case "mark":
                state.mark_terminating(int(rng.choice(np.flatnonzero(state.node_of >= 0))))
            case "charge":
                pdb_tracker.charge([rng.randrange(len(cluster_index.pods))])
            case "nominate" if state.node_of[i] < 0:
                state.nominate(i, rng.randrange(cluster_index.n_nodes))
            case "withdraw" if state.nominated:
                state.withdraw_nomination(rng.choice(list(state.nominated)))
        for j in cluster_index.pending:
            if state.node_of[j] < 0 and cluster_index.pods[j].cls == cluster_index.pods[i].cls:
                Attempt(cluster_index, state, j, pdb_tracker).check_agreement()
                break


def interacting_cluster(rng):
    """A full cluster whose pods have few distinct requests and affect each other through every filter."""
    names = [f"n{k}" for k in range(6)]
    objects = [node(name, cpu="4", **({"zone": "ab"[k % 2]} if k else {})) for k, name in enumerate(names)]
    objects += [csi_node(name, volumes=rng.choice((1, 2))) for name in names]
    objects.append(budget("b", app="x", allowed=rng.choice((0, 1))))

    def random_pod(name, cpu):
        base = pod(name).req(cpu=cpu).label(app=rng.choice("xyz"))
        key, app = rng.choice(("hostname", "zone")), {"app": rng.choice("xyz")}
        objects.append(bound(name))
        rules = (base.host_port(80), base.anti(key, app), base.affinity(key, app), base.spread(key))
        return rng.choice((base, base, base.claim(name), *rules))

    running = [random_pod(f"{name}-{k}", "1").priority(rng.choice((0, 1, 9))).on(name)
               for name in names for k in range(rng.choice((3, 4)))]  # fmt: skip
    pending = [random_pod(f"p{k}", rng.choice("12")).priority(rng.choice((1, 5))).times(2) for k in range(8)]
    return build_cluster(cluster(objects, running, pending))


@pytest.mark.parametrize("few_changes", [0, 6])
@pytest.mark.parametrize("seed", range(12))
def test_batched_dry_runs_match_with_every_kind_of_filter(seed, few_changes, monkeypatch):
    """Without the shortcut for few changes, each filter evaluates them in bulk if it can."""
    monkeypatch.setattr(nominated_pods, "_FEW_CHANGES", few_changes)
    rng = Random(seed)
    cluster_index = interacting_cluster(rng)
    state, pdb_tracker = State.initial(cluster_index), PdbTracker(cluster_index)
    for i in rng.sample(cluster_index.pending, len(cluster_index.pending)):
        attempt = Attempt(cluster_index, state, i, pdb_tracker)
        attempt.check_agreement()
        if rng.random() < 0.3:
            state.nominate(i, rng.randrange(cluster_index.n_nodes))
        elif rng.random() < 0.5:
            apply(state, schedule_one(attempt.framework, state, i, pdb_tracker), pdb_tracker)


def limiting_candidates(number):
    """Return a configuration with which preemption stops after this many candidates."""
    args = {"minCandidateNodesPercentage": 0, "minCandidateNodesAbsolute": number}
    return {"profiles": [{"pluginConfig": [{"name": "DefaultPreemption", "args": args}]}]}


@pytest.mark.parametrize("seed", range(8))
def test_batched_dry_runs_match_on_nodes_with_many_small_pods(seed):
    """The victims reach beyond the pods that a batch removes at first, and there are several batches."""
    rng = Random(seed)
    nodes = [node(f"n{k}", cpu="7", memory="7Gi") for k in range(7)]
    running = [
        pod(f"v{n}-{k}")
        .req(cpu=f"{rng.choice((50, 100, 150))}m", memory=f"{rng.choice((50, 100, 150))}Mi")
        .priority(rng.choice((-5, 0, 1, 9)))
        .label(app=rng.choice("xyyy"))
        .on(f"n{n}")
        for n in range(7)
        for k in range(64)
    ]
    pending = [
        pod(f"p{k}").req(cpu=rng.choice("124"), memory=f"{rng.choice('124')}Gi").priority(5) for k in range(5)
    ]
    pdb, configuration = (
        budget("b", app="x", allowed=rng.randrange(6)),
        limiting_candidates(rng.choice((1, 3))),
    )
    cluster_index = build_cluster(cluster(nodes, running, pending, pdb, configuration=configuration))
    state, pdb_tracker = State.initial(cluster_index), PdbTracker(cluster_index)
    n_candidates = 0
    for i in cluster_index.pending:
        attempt = Attempt(cluster_index, state, i, pdb_tracker)
        n_candidates += attempt.check_agreement()
        apply(state, schedule_one(attempt.framework, state, i, pdb_tracker), pdb_tracker)
    assert n_candidates


def test_equal_preemptors_repeat_only_the_dry_run_on_the_changed_node(monkeypatch):
    nodes = [node(f"n{k}", cpu="2") for k in range(5)]
    running = [pod(f"v{k}").req(cpu="1").priority(k).on(f"n{k}").times(2) for k in range(5)]
    cluster_index = build_cluster(cluster(nodes, running, pod("p").req(cpu="1").priority(9).times(4)))
    batch_sizes, reprieve = [], capacity_dry_runs._reprieve  # noqa: SLF001

    def counting_reprieve(amounts, spare):
        batch_sizes.append(spare.shape[1])
        return reprieve(amounts, spare)

    monkeypatch.setattr(capacity_dry_runs, "_reprieve", counting_reprieve)
    state, pdb_tracker = State.initial(cluster_index), PdbTracker(cluster_index)
    for i in cluster_index.pending:
        attempt = Attempt(cluster_index, state, i, pdb_tracker)
        attempt.check_agreement()
        apply(state, schedule_one(attempt.framework, state, i, pdb_tracker), pdb_tracker)
    assert sorted(state.nominated.values()) == [0, 0, 1, 1]
    assert batch_sizes == [5, 1, 1]  # the third preemptor no longer tries the first node


def test_nodes_with_equal_guards_share_one_dry_run_for_the_message(monkeypatch):
    guards = (100, 100, 100, 200, 200)
    nodes = [node(f"n{k}", cpu="2") for k in range(len(guards))]
    running = [pod(f"v{k}").req(cpu="2").label(app="x").guard(g).on(f"n{k}") for k, g in enumerate(guards)]
    attempt = attempt_for(nodes, running, budget("b", app="x", allowed=0), PREEMPTOR)
    expected, tried = attempt.sequential_choice(), []

    def counting_dry_run(framework, state, i, n, **keywords):
        tried.append(n)
        return dry_run(framework, state, i, n, **keywords)

    monkeypatch.setattr(preemption, "dry_run", counting_dry_run)
    assert attempt.batched_choice() == expected
    assert f"3 {preemption.GUARDED.format(guard=100)}" in expected[1]
    assert tried == [0, 3]


def test_batch_skips_nodes_without_the_preemptors_devices():
    """Preemption frees no device, so only node b, which has a free one, is a candidate."""
    nodes = [node(name, cpu="2") for name in "ab"]
    running = [pod(f"v-{name}").req(cpu="2").priority(k).on(name) for k, name in enumerate("ab")]
    devices = [device_class("gpu"), slice_on("b", gpu("gpu-0")), claim("c", request("r"))]
    attempt = attempt_for(nodes, running, devices, pod_with_claims("p", "c").req(cpu="2").priority(10))
    assert attempt.screening().promising.tolist() == [False, True]
    assert attempt.check_agreement() == 1


def test_a_change_on_another_node_changes_which_victim_is_forced():
    """Pod p needs one of the three CPUs of node n, and spreads app=x over the zones with a skew of 1.

    With v in zone a and no match in zone b, p would make it 2 : 0, so v is forced to leave. Once r runs in
    zone b it is 2 : 1, and evicting u, which has the lowest priority, is enough.
    """
    nodes = [node("n", cpu="3", zone="a"), node("o", cpu="1", zone="b")]
    running = [
        victim("v", app="x").priority(2),
        victim("w").priority(1),
        victim("u"),
        pod("s").host_port(80).on("o"),  # keeps p from simply going to node o
    ]
    spread = pod("p").req(cpu="1").priority(10).label(app="x").spread("zone").host_port(80)
    first = attempt_for(*nodes, *running, pod("r").label(app="x").priority(20), spread)
    cluster_index, state = first.cluster_index, first.state

    def highest_victim_priority():
        attempt = Attempt(cluster_index, state, first.i, first.pdb_tracker)
        attempt.check_agreement()
        on_n = CapacityDryRuns(attempt.screening().inputs, np.array([0])).cheapest(np.array([0]))
        return cost_of(cluster_index, on_n).highest

    assert highest_victim_priority() == 2  # v
    state.place(cluster_index.pod_index["default/r"], cluster_index.node_index["o"])
    assert highest_victim_priority() == 0  # u


def attempt_for(*objects, name="p"):
    cluster_index = build_cluster(cluster(*objects))
    state = State.initial(cluster_index, nominations=True)
    i = cluster_index.pod_index[f"default/{name}"]
    return Attempt(cluster_index, state, i, PdbTracker(cluster_index))


def victim(name, **labels):
    return pod(name).req(cpu="1").label(labels).on("n")


PREEMPTOR = pod("p").req(cpu="2").priority(10)
TWO_CPU_NODE = node("n", cpu="2")
ZONED_NODE = node("n", cpu="2", zone="a")
NOMINATED = pod("r").priority(20).label(app="x").nominated("n")
OTHER_NODES = [
    node("full", zone="a").cordoned(),
    node("free", zone="b").cordoned(),
    pod("r").label(app="x").on("full").times(2),
]
ANTI_AFFINE_VICTIM = pod("w").req(cpu="1").on("n").label(app="x").anti("hostname", {"app": "y"})


@pytest.mark.parametrize(
    "objects, decided_in_batch",
    [
        pytest.param([TWO_CPU_NODE, victim("v"), victim("w"), PREEMPTOR], True, id="only resource requests"),
        pytest.param(
            [TWO_CPU_NODE, victim("v"), victim("w"), PREEMPTOR.label(app="x").spread("hostname")],
            True,
            id="spread constraint matches no pod on the node",
        ),
        pytest.param(
            [TWO_CPU_NODE, victim("v", app="x"), victim("w"), PREEMPTOR.label(app="x").spread("hostname")],
            True,
            id="spread constraint matches one possible victim",
        ),
        # Only rerunning the filter shows which of v and w may stay, so the node needs its own dry run.
        pytest.param(
            [
                TWO_CPU_NODE,
                victim("v", app="x"),
                victim("w", app="x"),
                PREEMPTOR.label(app="x").spread("hostname"),
            ],
            False,
            id="spread constraint matches two possible victims",
        ),
        pytest.param(
            [TWO_CPU_NODE, victim("v"), ANTI_AFFINE_VICTIM, PREEMPTOR.label(app="y")],
            True,
            id="victim's anti-affinity rejects the preemptor",
        ),
        pytest.param(
            [TWO_CPU_NODE, victim("v").host_port(80), victim("w"), PREEMPTOR.host_port(80)],
            True,
            id="conflicting host port",
        ),
        pytest.param(
            [TWO_CPU_NODE, victim("v").host_port(80), victim("w"), PREEMPTOR.host_port(90)],
            True,
            id="different host port",
        ),
        pytest.param(
            [
                ZONED_NODE,
                victim("v", app="x"),
                victim("w"),
                *OTHER_NODES,
                PREEMPTOR.label(app="x").spread("zone"),
            ],
            True,
            id="spread constraint fails for any victims",
        ),
        pytest.param(
            [TWO_CPU_NODE, victim("v"), victim("w"), NOMINATED, PREEMPTOR.label(app="x").spread("hostname")],
            True,
            id="spread constraint matches a nominated pod",
        ),
        pytest.param(
            [TWO_CPU_NODE, victim("v"), victim("w"), NOMINATED, PREEMPTOR.anti("hostname", {"app": "x"})],
            True,
            id="anti-affinity matches a nominated pod",
        ),
        pytest.param(
            [TWO_CPU_NODE, victim("v"), victim("w"), NOMINATED, PREEMPTOR.host_port(80)],
            True,
            id="nominated pod does not conflict",
        ),
        pytest.param(
            [TWO_CPU_NODE, victim("v").guard(100), victim("w"), PREEMPTOR], True, id="a guarded pod"
        ),
        pytest.param(
            [TWO_CPU_NODE, victim("v").guard(5), victim("w"), PREEMPTOR],
            True,
            id="preemptor's priority is above the guard",
        ),
        pytest.param(
            [TWO_CPU_NODE, victim("v", app="x"), victim("w"), budget("b", app="x", allowed=0), PREEMPTOR],
            True,
            id="one budget",
        ),
        pytest.param(
            [
                TWO_CPU_NODE,
                victim("v", app="x"),
                victim("w"),
                *(budget(b, app="x", allowed=0) for b in ("b", "c")),
                PREEMPTOR,
            ],
            True,
            id="two budgets over one pod",
        ),
    ],
)
def test_batch_decides_node_unless_two_victims_matter_to_other_filters(objects, decided_in_batch):
    attempt = attempt_for(*objects)
    promising, special, _ = attempt.screening()
    assert (not (promising & special).any()) == decided_in_batch
    attempt.check_agreement()


def test_relevant_pods_cache_is_per_class_and_cleared_above_its_limit(monkeypatch):
    """The pods relevant to a host port are those that use it, so each pod's entry holds only that pod."""
    ports = (80, 81, 82)
    cluster_index = build_cluster(cluster(TWO_CPU_NODE, [pod(f"p{port}").host_port(port) for port in ports]))
    state, framework = State.initial(cluster_index), framework_for(cluster_index, 0)

    def relevant_pods(i):
        filters = framework.pre_filter(state, i).active_filters
        [(plugin, data)] = [(plugin, data) for plugin, data in filters if plugin.name == "NodePorts"]
        return framework.relevant_pods(plugin, data, i)

    monkeypatch.setattr(runtime, "_MAX_RELEVANT_BYTES", 24)
    first = relevant_pods(0)
    assert relevant_pods(1).pods.tolist() == [1]  # the cache held one pod, which is within the limit
    assert relevant_pods(0) is first
    assert relevant_pods(2).pods.tolist() == [2]  # it held two, so it was cleared first
    assert relevant_pods(0) is not first
    assert relevant_pods(0).pods.tolist() == [0]


def test_candidate_limit_counts_nodes_in_input_order():
    """With a limit of one candidate, the first node without a PDB violation wins, not the best node."""
    nodes = [node(name, cpu="2") for name in ("a", "b", "c")]
    running = [pod(f"v-{name}").req(cpu="2").priority(k).on(name).label(app=name)
               for k, name in ((3, "a"), (2, "b"), (1, "c"))]  # fmt: skip
    configuration = limiting_candidates(1)
    cluster_index = build_cluster(
        cluster(nodes, running, budget("b", app="a", allowed=0), PREEMPTOR, configuration=configuration)
    )
    attempt = Attempt(
        cluster_index,
        State.initial(cluster_index),
        cluster_index.pod_index["default/p"],
        PdbTracker(cluster_index),
    )
    best, _ = attempt.batched_choice()
    assert (cluster_index.node_names[best.node], best.violations) == ("b", 0)
