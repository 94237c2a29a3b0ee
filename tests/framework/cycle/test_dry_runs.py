"""Dry runs of many nodes at once find what the dry run of each node finds."""

from collections import Counter
from random import Random

import numpy as np
import pytest
from support.builders.core import budget, cluster, node, pod
from support.builders.storage import bound, csi_node
from support.generators.rounds import SMALL, Size, generate
from support.paths import DATA

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle import runtime
from kubestow.framework.cycle.budget_ledger import PdbTracker
from kubestow.framework.cycle.candidate_cost import Candidate, cost_of
from kubestow.framework.cycle.cycle import apply, schedule_one
from kubestow.framework.cycle.dry_runs import DryRuns
from kubestow.framework.cycle.preemption import NOT_HELPFUL, dry_run, preempt
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.definitions.message import fit_error
from kubestow.framework.definitions.status import Code
from kubestow.framework.state.state import State
from kubestow.instances.manifests import load_snapshot

SAMPLE = DATA / "conformance"
INSTANCES = sorted(SAMPLE.glob("[fhi]*/*.instance.json.gz"))
CROWDED = Size(nodes=(8, 12), running=(40, 60), pending=(10, 16), apps=3, cores=8)


class Attempt:
    """One preemptor in one state."""

    def __init__(self, members, state, i, ledger):
        self.members, self.state, self.i, self.pdb_tracker = members, state, i, ledger
        self.framework = framework_for(members, i)
        self.result = self.framework.filter_all(state, i, nominated=True)
        self.potential = np.flatnonzero(self.result.codes == Code.UNSCHEDULABLE).astype(np.int64)

    def each(self, n):
        return dry_run(self.framework, self.state, self.i, n, self.result, self.pdb_tracker)

    def one_by_one(self):
        """Best candidate and message by the dry run of every node."""
        tried = {n: self.each(n) for n in self.potential.tolist()}
        found = [one for one in tried.values() if isinstance(one, Candidate)]
        if found:
            return min(found, key=lambda one: cost_of(self.members, one)), ""
        size = self.members.n_nodes
        return None, f"preemption: {fit_error(size, (tried.get(n, NOT_HELPFUL) for n in range(size)))}"

    def at_once(self):
        found = preempt(self.framework, self.state, self.i, self.result, self.pdb_tracker)
        return found.best, found.message(self.members.n_nodes)

    def together(self):
        return DryRuns(self.framework, self.state, self.i, self.result, self.pdb_tracker, self.potential)

    def agree(self):
        """Compare node by node, then the choice; return how many nodes were candidates together."""
        assert self.result.status_counts() == Counter(map(self.result.status, self.result.rejected(None)))
        if not len(self.potential):
            return 0
        runs = self.together()
        for place, n in enumerate(self.potential.tolist()):
            if runs.decided[place]:
                alone = self.each(n)
                assert runs.helps[place] == isinstance(alone, Candidate)
                if runs.helps[place]:
                    assert runs.cheapest([place]) == (cost_of(self.members, alone), place)
                    assert runs.violations[place] == alone.violations
        if self.members.pods[self.i].preempts and self.i not in self.state.nominated:
            assert self.at_once() == self.one_by_one()
        return runs.helps.sum()


@pytest.mark.parametrize("path", INSTANCES, ids=lambda path: f"{path.parent.name}/{path.name[:3]}")
def test_every_attempt_of_a_recorded_instance(path):
    members = build_cluster(load_snapshot([path]))
    state, ledger = State.initial(members, nominations=True), PdbTracker(members)
    for i in members.pending:
        attempt = Attempt(members, state, i, ledger)
        if not attempt.result.error():
            attempt.agree()
        apply(state, schedule_one(attempt.framework, state, i, ledger), ledger)


@pytest.mark.slow
def test_random_rounds():
    """Crowded ones and small ones, each after some of its pods were placed, marked or nominated anywhere."""
    candidates = 0
    for seed in range(60):
        dice = Random(seed)
        members = build_cluster(generate(dice, dice.choice((CROWDED, SMALL)), f"crowded-{seed}"))
        state, ledger = State.initial(members), PdbTracker(members)
        for i in members.pending:
            move = dice.choice(("place", "nominate", "nominate", "none", "none"))
            if move == "place":
                state.place(i, dice.randrange(members.n_nodes))
            elif move == "nominate":
                state.nominate(i, dice.randrange(members.n_nodes))
        for j in np.flatnonzero(state.node_of >= 0).tolist():
            if dice.random() < 0.1:
                state.mark(j)
        ledger.pay(dice.sample(range(len(members.pods)), 2))
        for i in members.pending:
            if state.node_of[i] < 0:
                candidates += Attempt(members, state, i, ledger).agree()
    assert candidates > 200


@pytest.mark.parametrize("seed", range(6))
def test_what_is_kept_of_a_class_follows_every_change(seed):
    """Cycles one after another by one framework, beside nominations, marks and payments that come between."""
    dice = Random(seed)
    members = build_cluster(generate(dice, CROWDED, f"kept-{seed}"))
    state, ledger = State.initial(members), PdbTracker(members)
    for i in members.pending:
        attempt = Attempt(members, state, i, ledger)
        attempt.agree()
        apply(state, schedule_one(attempt.framework, state, i, ledger), ledger)
        match dice.choice(("mark", "pay", "nominate", "withdraw", "none", "none")):
            case "mark":
                state.mark(int(dice.choice(np.flatnonzero(state.node_of >= 0))))
            case "pay":
                ledger.pay([dice.randrange(len(members.pods))])
            case "nominate" if state.node_of[i] < 0:
                state.nominate(i, dice.randrange(members.n_nodes))
            case "withdraw" if state.nominated:
                state.withdraw(dice.choice(list(state.nominated)))
        for j in members.pending:
            if state.node_of[j] < 0 and members.pods[j].cls == members.pods[i].cls:
                Attempt(members, state, j, ledger).agree()
                break


def entangled(dice):
    """A full cluster whose pods have few distinct requests and affect each other through every filter."""
    names = [f"n{k}" for k in range(6)]
    objects = [node(name, cpu="4", **({"zone": "ab"[k % 2]} if k else {})) for k, name in enumerate(names)]
    objects += [csi_node(name, volumes=dice.choice((1, 2))) for name in names]
    objects.append(budget("b", app="x", allowed=dice.choice((0, 1))))

    def made(name, cpu):
        one = pod(name).req(cpu=cpu).label(app=dice.choice("xyz"))
        key, app = dice.choice(("hostname", "zone")), {"app": dice.choice("xyz")}
        objects.append(bound(name))
        rules = (one.host_port(80), one.anti(key, app), one.affinity(key, app), one.spread(key))
        return dice.choice((one, one, one.claim(name), *rules))

    running = [made(f"{name}-{k}", "1").priority(dice.choice((0, 1, 9))).on(name)
               for name in names for k in range(dice.choice((3, 4)))]  # fmt: skip
    pending = [made(f"p{k}", dice.choice("12")).priority(dice.choice((1, 5))).times(2) for k in range(8)]
    return build_cluster(cluster(objects, running, pending))


@pytest.mark.parametrize("seed", range(12))
def test_classes_with_equal_requests_share_results_but_not_forced_victims(seed):
    dice = Random(seed)
    members = entangled(dice)
    state, ledger = State.initial(members), PdbTracker(members)
    for i in dice.sample(members.pending, len(members.pending)):
        attempt = Attempt(members, state, i, ledger)
        attempt.agree()
        if dice.random() < 0.3:
            state.nominate(i, dice.randrange(members.n_nodes))
        elif dice.random() < 0.5:
            apply(state, schedule_one(attempt.framework, state, i, ledger), ledger)


def test_a_change_on_another_node_changes_which_victim_is_forced():
    nodes = [node("n", cpu="3", zone="a"), node("o", cpu="1", zone="b")]
    running = [v("v", app="x").priority(2), v("w").priority(1), v("u"), pod("s").host_port(80).on("o")]
    spread = pod("p").req(cpu="1").priority(10).label(app="x").spread("zone").host_port(80)
    first = look(*nodes, *running, pod("r").label(app="x").priority(20), spread)
    members, state = first.members, first.state

    def highest():
        attempt = Attempt(members, state, first.i, first.pdb_tracker)
        attempt.agree()
        return attempt.together().cheapest([0])[0].highest

    assert highest() == 2
    state.place(members.pod_index["default/r"], 1)
    assert highest() == 0


def look(*objects, name="p"):
    members = build_cluster(cluster(*objects))
    state = State.initial(members, nominations=True)
    i = members.pod_index[f"default/{name}"]
    return Attempt(members, state, i, PdbTracker(members))


def v(name, **labels):
    return pod(name).req(cpu="1").label(labels).on("n")


BIG = pod("p").req(cpu="2").priority(10)
TWO = node("n", cpu="2")
ZONED = node("n", cpu="2", zone="a")
EXPECTED = pod("r").priority(20).label(app="x").nominated("n")
ELSEWHERE = [
    node("full", zone="a").cordoned(),
    node("free", zone="b").cordoned(),
    pod("r").label(app="x").on("full").times(2),
]
ANTI = pod("w").req(cpu="1").on("n").label(app="x").anti("hostname", {"app": "y"})


@pytest.mark.parametrize(
    "objects, judged",
    [
        pytest.param([TWO, v("v"), v("w"), BIG], True, id="requests and nothing else"),
        pytest.param(
            [TWO, v("v"), v("w"), BIG.label(app="x").spread("hostname")],
            True,
            id="a constraint that counts nobody there",
        ),
        pytest.param(
            [TWO, v("v", app="x"), v("w"), BIG.label(app="x").spread("hostname")],
            True,
            id="a constraint that counts somebody who could leave",
        ),
        pytest.param(
            [TWO, v("v", app="x"), v("w", app="x"), BIG.label(app="x").spread("hostname")],
            False,
            id="a constraint that counts two who could leave",
        ),
        pytest.param(
            [TWO, v("v"), ANTI, BIG.label(app="y")], True, id="a pod that keeps the preemptor away"
        ),
        pytest.param([TWO, v("v").host_port(80), v("w"), BIG.host_port(80)], True, id="its port in the way"),
        pytest.param([TWO, v("v").host_port(80), v("w"), BIG.host_port(90)], True, id="a port beside it"),
        pytest.param(
            [ZONED, v("v", app="x"), v("w"), *ELSEWHERE, BIG.label(app="x").spread("zone")],
            True,
            id="a constraint that fails whoever leaves",
        ),
        pytest.param(
            [TWO, v("v"), v("w"), EXPECTED, BIG.label(app="x").spread("hostname")],
            True,
            id="a constraint that counts somebody who is nominated",
        ),
        pytest.param(
            [TWO, v("v"), v("w"), EXPECTED, BIG.anti("hostname", {"app": "x"})],
            True,
            id="somebody who is nominated and whom the preemptor avoids",
        ),
        pytest.param(
            [TWO, v("v"), v("w"), EXPECTED, BIG.host_port(80)],
            True,
            id="somebody who is nominated and not in the way",
        ),
        pytest.param([TWO, v("v").guard(100), v("w"), BIG], True, id="a guarded pod"),
        pytest.param([TWO, v("v").guard(5), v("w"), BIG], True, id="a guard that the preemptor is above"),
        pytest.param(
            [TWO, v("v", app="x"), v("w"), budget("b", app="x", allowed=0), BIG], True, id="one budget"
        ),
        pytest.param(
            [TWO, v("v", app="x"), v("w"), *(budget(b, app="x", allowed=0) for b in ("b", "c")), BIG],
            True,
            id="two budgets over one pod",
        ),
    ],
)  # fmt: skip
def test_what_is_a_matter_of_room(objects, judged):
    attempt = look(*objects)
    assert attempt.together().decided.tolist() == [judged]
    attempt.agree()


def test_which_pods_matter_is_kept_for_each_class_up_to_a_limit(monkeypatch):
    ports = (80, 81, 82)
    members = build_cluster(cluster(TWO, [pod(f"p{port}").host_port(port) for port in ports]))
    state, framework = State.initial(members), framework_for(members, 0)

    def matters(i):
        return framework.relevant_pods(framework.pre_filter(state, i))

    monkeypatch.setattr(runtime, "_MAX_RELEVANT_PODS", 1)
    first = matters(0)
    assert (matters(1).pods.tolist(), matters(0) is first) == ([1], True)
    assert (matters(2).pods.tolist(), matters(0) is first, matters(0).pods.tolist()) == ([2], False, [0])


def test_the_early_end_counts_candidates_in_input_order():
    """With one candidate wanted, the first node that costs no violation is taken, not the best one."""
    nodes = [node(name, cpu="2") for name in ("a", "b", "c")]
    running = [pod(f"v-{name}").req(cpu="2").priority(k).on(name).label(app=name)
               for k, name in ((3, "a"), (2, "b"), (1, "c"))]  # fmt: skip
    configuration = {
        "profiles": [
            {
                "pluginConfig": [
                    {
                        "name": "DefaultPreemption",
                        "args": {"minCandidateNodesPercentage": 0, "minCandidateNodesAbsolute": 1},
                    }
                ]
            }
        ]
    }
    members = build_cluster(
        cluster(nodes, running, budget("b", app="a", allowed=0), BIG, configuration=configuration)
    )
    attempt = Attempt(members, State.initial(members), members.pod_index["default/p"], PdbTracker(members))
    best, _ = attempt.at_once()
    assert (members.node_names[best.node], best.violations) == ("b", 0)
