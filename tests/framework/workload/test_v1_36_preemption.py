"""Group preemption in kube-scheduler 1.36.2, for the whole group or member by member.

`started(9)` and `created(9)` mean nine minutes ago, which is earlier than `started(1)`.
"""

from random import Random

import numpy as np
import pytest
from support.applicable import require, retry_until_applicable
from support.builders.core import budget, cluster, group, node, pod
from support.runners.groups import GroupRound

from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.pdb_tracker import PdbTracker
from kubestow.framework.rules.groups import groups
from kubestow.framework.workload.attempt import try_placement
from kubestow.framework.workload.member_counts import counted_attempts
from kubestow.framework.workload.member_kinds import kinds_of
from kubestow.framework.workload.placement import Placement, current_group_info
from kubestow.framework.workload.units import initial_state
from kubestow.framework.workload.v1_36.attempt import (
    group_cannot_end_in_error,
    group_fits,
    with_members_in_flight,
)
from kubestow.framework.workload.v1_36.reprieve_order import breaking, units_of
from kubestow.framework.workload.variant_selection import variant_for
from kubestow.solver.api import solve_greedy

POD_PREEMPTION_GATES = "TopologyAwareWorkloadScheduling=false,WorkloadAwarePreemption=false"
TWO_NODES = [node("a", cpu="2"), node("b", cpu="2")]
GANG = group("g", gang=2, priority=10)
NO_PLACEMENT = "0/1 placements are available, first placement status: pod group is unschedulable"


class Round(GroupRound):
    """A round of 1.36."""

    def __init__(self, *objects, **options):
        super().__init__(*objects, **{"release": "1.36", **options})

    @property
    def victims(self):
        """The names of group g's victims in the first pass."""
        return " ".join(key.partition("/")[2] for key in self.group_cycles["g"]["victims"])


def member(name="p", *, cpu="2"):
    return pod(name).member("g").req(cpu=cpu)


def running_pod(name, on, *, priority=0, cpu="2", of=None):
    builder = pod(name).req(cpu=cpu).priority(priority).on(on)
    return builder.member(of) if of else builder


PAIR = member().times(2)
LOW_PODS = (running_pod("v", "a"), running_pod("w", "b"))
ATOMIC_GROUP = group("h", disruptionMode="PodGroup")


# -- victims --


@pytest.mark.parametrize(
    "objects, victims",
    [
        pytest.param([TWO_NODES, GANG, PAIR, *LOW_PODS], "v w", id="both nodes are needed"),
        pytest.param([TWO_NODES, GANG, PAIR, LOW_PODS[0]], "v", id="one node is free"),
        pytest.param(
            [
                [node("a", cpu="2"), node("b", cpu="2"), group("g", gang=3, priority=10)],
                [member(cpu="1").times(3), running_pod("whole", "a"), running_pod("half", "b", cpu="1")],
            ],
            "whole",
            id="members may change nodes between trials",
        ),
        pytest.param(
            [
                [node("a", cpu="3"), group("g", gang=1, priority=10), member()],
                [running_pod("old", "a", cpu="1").started(9), running_pod("new", "a", cpu="2").started(1)],
            ],
            "new",
            id="at equal priority the earlier start is reprieved first",
        ),
        pytest.param(
            [
                [node("a", cpu="3"), group("g", gang=1, priority=10), member()],
                [
                    running_pod("old", "a", cpu="2").started(9),
                    running_pod("high", "a", cpu="1", priority=1).started(1),
                ],
            ],
            "old",
            id="higher priority is reprieved before earlier start",
        ),
        pytest.param(
            [
                [node("a", cpu="2"), group("g", gang=1, priority=10), group("h"), member(cpu="1")],
                [
                    running_pod("old", "a", cpu="1").started(9),
                    running_pod("m", "a", cpu="1", of="h").started(1),
                ],
            ],
            "old",
            id="group member is reprieved before an older pod",
        ),
        pytest.param(
            [
                [node("a", cpu="2"), group("g", gang=1, priority=10), member(cpu="1")],
                [
                    running_pod("old", "a", cpu="1").label(app="x").started(9),
                    running_pod("protected", "a", cpu="1").label(app="k"),
                ],
                [budget("none", app="k", allowed=0)],
            ],
            "old",
            id="a PDB-violating pod is reprieved before all others",
        ),
        pytest.param(
            [
                [node("a", cpu="4"), ATOMIC_GROUP, group("g", gang=1, priority=10), member(cpu="1")],
                [running_pod("m", "a", of="h").times(2)],
            ],
            "m-0 m-1",
            id="a whole group, although one pod would be enough",
        ),
        pytest.param(
            [
                [node("a", cpu="4"), group("h"), group("g", gang=1, priority=10), member(cpu="1")],
                [running_pod("m", "a", of="h").times(2)],
            ],
            "m-1",
            id="one pod of a group that may be split",
        ),
        pytest.param(
            [
                [node("a", cpu="4"), group("h", disruptionMode="PodGroup", priority=10)],
                [group("g", gang=1, priority=10), member(cpu="1"), running_pod("m", "a", of="h").times(2)],
            ],
            "",
            id="whole group of equal priority is never a victim",
        ),
        pytest.param(
            [
                [node("a", cpu="4"), ATOMIC_GROUP, group("g", gang=1, priority=10), member(cpu="1")],
                [running_pod("m", "a", of="h", priority=99).times(2)],
            ],
            "m-0 m-1",
            id="a whole group without a priority counts as 0",
        ),
        pytest.param(
            [node("a", cpu="2"), group("g", gang=1), member().priority(99), running_pod("v", "a")],
            "",
            id="group without priority does not preempt",
        ),
        pytest.param(
            [
                node("a", cpu="2"),
                group("g", gang=1, priority=10),
                member().priority(-5),
                running_pod("v", "a"),
            ],
            "v",
            id="group priority overrides member priority",
        ),
        pytest.param(
            [node("a", cpu="2"), group("g", gang=1, priority=10), member(), running_pod("r", "a", of="g")],
            "r",
            id="a running member of the same group",
        ),
        # As upstream, the gang evicts its own member: r still counts towards minCount while the
        # dry run has it removed, so p and r seem to make two.
        pytest.param(
            [node("a", cpu="2"), group("g", gang=2, priority=10), member(), running_pod("r", "a", of="g")],
            "r",
            id="evicted member still counts as placed",
        ),
        pytest.param(
            [
                node("a", cpu="2"),
                group("g", gang=1, priority=10),
                member(),
                running_pod("v", "a").terminating(),
            ],
            "v",
            id="victim is already terminating",
        ),
        pytest.param(
            [TWO_NODES, group("g", priority=10), PAIR, *LOW_PODS], "w", id="a basic group needs one node"
        ),
        pytest.param(
            [TWO_NODES, GANG, PAIR.never(), *LOW_PODS], "", id="no victims if a member does not preempt"
        ),
        pytest.param(
            [
                [[node(n, cpu="2").label(rack=n) for n in "ab"], group("g", "rack", gang=1, priority=10)],
                [PAIR, *LOW_PODS],
            ],
            "",
            id="no victims for a constrained group",
        ),
    ],
)
def test_group_preemption_selects_victims(objects, victims):
    assert Round(*objects).victims == victims


@pytest.mark.parametrize(
    "objects, code, reason",
    [
        pytest.param(
            [TWO_NODES, GANG, PAIR.never(), *LOW_PODS],
            "Unschedulable",
            "not eligible due to preemptionPolicy=Never.",
            id="a member does not preempt",
        ),
        pytest.param(
            [TWO_NODES, GANG, PAIR, running_pod("v", "a", priority=10), running_pod("w", "b", priority=10)],
            "UnschedulableAndUnresolvable",
            "No preemption victims found for incoming preemptor",
            id="no pod has lower priority",
        ),
        pytest.param(
            [TWO_NODES, GANG, PAIR, running_pod("v", "a"), running_pod("w", "b", priority=10)],
            "Unschedulable",
            NO_PLACEMENT,
            id="preemption would not help",
        ),
    ],
)
def test_failed_group_preemption_reports_reason(objects, code, reason):
    entry = Round(*objects).group_cycles["g"]
    assert (entry["result"], entry["message"]) == ("unschedulable", f"{NO_PLACEMENT}, {reason}")
    assert (entry["preemption"]["code"], entry["preemption"]["message"]) == (code, reason)


@pytest.mark.parametrize("other_priority", [0, 10], ids=["would fit", "would still not fit"])
def test_attempt_without_protected_pods_counts_as_a_try(other_priority):
    guarded = running_pod("v", "a").label(app="v").guard(99)
    other = running_pod("w", "b", priority=other_priority)
    round_ = Round(TWO_NODES, GANG, PAIR, guarded, other, budget("keep", app="v", allowed=0))
    assert round_.group_cycles["g"]["preemption"]["tries"] == 2


def test_group_does_not_preempt_without_plugin():
    no_preemption = {"profiles": [{"plugins": {"postFilter": {"disabled": [{"name": "DefaultPreemption"}]}}}]}
    entry = Round(TWO_NODES, GANG, PAIR, *LOW_PODS, configuration=no_preemption).group_cycles["g"]
    reason = "default preemption plugin is not registered, workload aware preemption is disabled"
    assert entry["message"] == f"{NO_PLACEMENT}, {reason}"


def test_group_waiting_on_preemption_nominates_fitting_member():
    """Only the member that fits without an eviction is nominated."""
    round_ = Round(TWO_NODES, GANG, PAIR, LOW_PODS[0])
    assert [(c["result"], c["node"], c["victims"]) for c in round_.trace.values()] == [
        ("nominated", "b", []),
        ("unschedulable", None, []),
    ]
    assert round_.trace["p-0"]["message"] == NO_PLACEMENT
    assert round_.trace["p-1"]["message"].startswith("0/2 nodes are available: 2 Insufficient cpu. no new")
    entry = round_.group_cycles["g"]
    assert (entry["result"], entry["message"], entry["placement"]) == (
        "waitingOnPreemption",
        NO_PLACEMENT,
        None,
    )
    # Once without any victim, once with v reprieved.
    assert entry["preemption"] == {"code": "Success", "tries": 2}


# -- units and budgets --


def units(*objects):
    cluster_index = build_cluster(cluster(*objects))
    state = initial_state(cluster_index)
    return cluster_index, sorted(units_of(cluster_index, state), key=lambda unit: unit.rank)


def unit_names(cluster_index, victim_units):
    return [" ".join(cluster_index.pods[j].pod.name for j in unit.pods) for unit in victim_units]


def test_victim_units_are_sorted_by_importance():
    cluster_index, victim_units = units(
        node("a", cpu="64"),
        node("b", cpu="64"),
        group("h", disruptionMode="PodGroup", priority=5),
        group("i", disruptionMode="PodGroup", priority=5),
        group("j", priority=5),
        running_pod("late", "a", priority=5).started(1),
        running_pod("early", "b", priority=5).started(9),
        running_pod("one", "a", of="j", priority=5).started(2),
        running_pod("two", "b", of="j", priority=5).started(8),
        [running_pod(f"h-{k}", "b", of="h").started(3) for k in range(2)],
        [running_pod(f"i-{k}", "ab"[k], of="i").started(9 - k) for k in range(2)],
        running_pod("top", "a", priority=6),
    )
    assert unit_names(cluster_index, victim_units) == [
        "top",
        "i-0 i-1",
        "h-0 h-1",
        "two",
        "one",
        "early",
        "late",
    ]


@pytest.mark.parametrize(
    "allowed, pods, violating",
    [
        pytest.param({"x": 1, "y": 1}, ["x", "x"], [1], id="second pod exceeds the budget"),
        pytest.param({"x": 0, "y": 1}, ["x y", "y"], [0], id="a pod stops at the first empty budget"),
        pytest.param({"x": 1, "y": 0}, ["x y", "x"], [0, 1], id="earlier budgets stay consumed"),
        pytest.param({"x": 1, "y": 1}, ["", "y", "x"], [], id="a pod without a PDB violates none"),
    ],
)
def test_units_that_violate_pdb_are_identified(allowed, pods, violating):
    objects = [
        running_pod(f"p-{k}", "a").label({name: "1" for name in pdb_names.split()})
        for k, pdb_names in enumerate(pods)
    ]
    cluster_index, victim_units = units(
        node("a"), objects, [budget(n, allowed=left, **{n: "1"}) for n, left in allowed.items()]
    )
    assert sorted(breaking(victim_units, PdbTracker(cluster_index))) == violating


def test_a_unit_stops_at_its_first_pod_that_breaks_a_budget():
    members = [running_pod("m-0", "a", of="h").label(x="1"), running_pod("m-1", "a", of="h").label(y="1")]
    lone = running_pod("z", "a", priority=-1).label(y="1")
    cluster_index, victim_units = units(
        node("a"),
        ATOMIC_GROUP,
        members,
        lone,
        budget("none", allowed=0, x="1"),
        budget("one", allowed=1, y="1"),
    )
    assert unit_names(cluster_index, victim_units) == ["m-0 m-1", "z"]
    # m-1 has not drawn on the budget that z needs.
    assert breaking(victim_units, PdbTracker(cluster_index)) == {0}


# -- to quiescence --


@pytest.mark.parametrize(
    "objects, steps",
    [
        pytest.param(
            [TWO_NODES, GANG, PAIR, *LOW_PODS],
            ["mark v", "mark w", "leave v", "leave w", "bind p-0 a", "bind p-1 b"],
            id="the group binds in its next cycle",
        ),
        pytest.param(
            [TWO_NODES, GANG, PAIR, LOW_PODS[0]],
            ["mark v", "leave v", "bind p-0 b", "bind p-1 a"],
            id="with the nominated member on its node",
        ),
        pytest.param(
            [node("a", cpu="2"), GANG, PAIR, running_pod("v", "a").terminating()], [], id="half a gang waits"
        ),
        pytest.param(
            [node("a", cpu="4"), GANG, PAIR, running_pod("v", "a", cpu="4").terminating()],
            ["leave v", "bind p-0 a", "bind p-1 a"],
            id="a terminating victim needs no eviction",
        ),
        pytest.param(
            [node("a", cpu="2"), group("g", priority=10), PAIR.priority(10), running_pod("v", "a")],
            ["mark v", "leave v", "bind p-0 a"],
            id="basic group starts with one member",
        ),
        pytest.param(
            [node("a", cpu="2"), group("g", priority=10), PAIR],
            ["bind p-0 a", "mark p-0", "leave p-0", "bind p-1 a"],
            id="members below their group's priority preempt each other",
        ),
        pytest.param(
            [node("a", cpu="4"), ATOMIC_GROUP, GANG, PAIR, running_pod("m", "a", of="h").times(2)],
            ["mark m-0", "mark m-1", "leave m-0", "leave m-1", "bind p-0 a", "bind p-1 a"],
            id="whole group is evicted",
        ),
    ],
)
def test_group_preemption_produces_expected_steps(objects, steps):
    assert Round(*objects).steps == steps


# -- members that preempt singly --


def test_members_preempt_singly_without_workload_aware_gate():
    round_ = Round(TWO_NODES, GANG, PAIR.priority(10), *LOW_PODS, gates=POD_PREEMPTION_GATES)
    assert [(c["result"], c["node"], c["victims"]) for c in round_.trace.values()] == [
        ("nominated", "a", ["default/v"]),
        ("nominated", "b", ["default/w"]),
    ]
    entry = round_.group_cycles["g"]
    message = "pod group is unschedulable, pod group is waiting for preemption to complete"
    assert (entry["result"], entry["message"], entry["victims"]) == ("waitingOnPreemption", message, [])
    assert round_.steps == ["mark v", "mark w", "leave v", "leave w", "bind p-0 a", "bind p-1 b"]


def test_a_member_that_fits_waits_for_the_others_victims():
    objects = [
        TWO_NODES,
        GANG,
        member("p").priority(10).created(9),
        member("q").priority(10).created(8),
        LOW_PODS[0],
    ]
    cycles = Round(*objects, gates=POD_PREEMPTION_GATES).trace
    assert cycles["p"]["message"] == (
        "pod group is unschedulable, pod group is waiting for preemption to complete"
    )
    assert cycles["q"]["message"] == "0/2 nodes are available: 2 Insufficient cpu."
    assert [(c["result"], c["node"]) for c in cycles.values()] == [("nominated", "b"), ("nominated", "a")]


def test_victims_are_evicted_even_if_group_fails():
    objects = [node("a", cpu="2"), GANG, PAIR.priority(10), running_pod("v", "a")]
    round_ = Round(*objects, gates=POD_PREEMPTION_GATES)
    first, second = round_.trace.values()
    assert (first["result"], first["node"], first["victims"]) == ("unschedulable", None, ["default/v"])
    assert first["message"].startswith("pod group is unschedulable, waiting for minCount pods")
    assert second["result"] == "unschedulable"
    assert round_.group_cycles["g"]["message"] == "pod group is unschedulable"
    assert round_.steps == ["mark v", "leave v"]


def test_preempting_member_clears_nominations():
    """It clears those of a lower-priority pod and of another member, which counts as priority 0."""
    other = member("q", cpu="1").priority(10).created(1).nominated("a")
    outside = pod("lone").req(cpu="1").priority(5).nominated("a").never()
    members = [member("p").priority(10).created(9), other]
    round_ = Round(TWO_NODES, GANG, members, outside, *LOW_PODS, gates=POD_PREEMPTION_GATES)
    assert round_.trace["p"]["clearedNominations"] == ["default/q", "default/lone"]


# -- properties --


def random_round(seed):
    """Return nodes with running pods and groups, some evicted only as a whole, and a pending group."""
    rng = Random(seed)
    names = [f"n{k}" for k in range(rng.randint(2, 4))]
    objects = [node(name, cpu=str(rng.randint(2, 6))).label(zone=f"z{k % 2}") for k, name in enumerate(names)]
    for name in ("h", "i"):
        mode = rng.choice(["Pod", "PodGroup"])
        objects.append(group(name, disruptionMode=mode, priority=rng.choice([None, 0, 5])))
    for k in range(rng.randint(3, 8)):
        running = running_pod(f"v{k}", rng.choice(names), cpu=str(rng.randint(1, 2)))
        running = running.priority(rng.choice([-1, 0, 5, 50])).started(rng.randint(1, 5))
        if rng.random() < 0.4:
            running = running.member(rng.choice("ghi"))
        if rng.random() < 0.2:
            running = running.label(app="x").anti("zone", {"app": "p"})
        if rng.random() < 0.2:
            running = running.terminating()
        objects.append(running)
    size = rng.randint(1, 4)
    objects.append(group("g", gang=rng.choice([None, rng.randint(1, size)]), priority=rng.choice([None, 10])))
    for k in range(size):
        pending_member = (
            member(f"p{k}", cpu=str(rng.randint(1, 3))).label(app="p").priority(rng.choice([0, 3, 10]))
        )
        if rng.random() < 0.2:
            pending_member = pending_member.nominated(rng.choice(names))
        if rng.random() < 0.2:
            pending_member = pending_member.anti("hostname", {"app": "p"})
        objects.append(pending_member)
    objects += [pod(f"lone{k}").req(cpu="1").priority(rng.choice([0, 7])) for k in range(rng.randint(0, 2))]
    return objects


@pytest.mark.parametrize("seed", range(60))
@retry_until_applicable
def test_early_exit_fit_check_matches_full_attempt(seed):
    """`group_fits` stops once the answer is known, whereas `try_placement` tries every member.

    It always stops when too few members are left. With `error_free` it also stops at the quorum, because no
    later member can fail with an error. Random pods are removed one after another, as during preemption.
    """
    rng = Random(seed)
    cluster_index = build_cluster(cluster(*random_round(seed)))
    state, pdb_tracker = initial_state(cluster_index), PdbTracker(cluster_index)
    pod_group = next(g for g in groups(cluster_index) if g.name == "g")
    require(pod_group.enqueued)
    info = current_group_info(cluster_index, state, pod_group)
    variant = variant_for(cluster_index, pod_group.pending[0])
    everywhere = Placement("", np.ones(cluster_index.n_nodes, dtype=bool))
    trial = with_members_in_flight(state, info)  # a copy; the second pass goes on with the pods left in it
    before = trial.node_of.copy()
    require((before >= 0).any())
    for error_free in (False, group_cannot_end_in_error(variant, trial, info)):
        for j in np.flatnonzero(trial.node_of >= 0).tolist():
            if rng.random() < 0.5:
                trial.remove(j, devices=False)
            full_attempt = try_placement(variant, trial, info, everywhere, pdb_tracker, post_filter=False)
            placement_before = trial.node_of.copy()
            assert (
                group_fits(variant, trial, info, everywhere, pdb_tracker, error_free=error_free)
                == full_attempt.feasible
            )
            assert (trial.node_of == placement_before).all()
    assert (state.node_of == before).all()


def equivalent_members_round(seed):
    """Return identical members among anti-affine pods, nominated pods and full nodes."""
    rng = Random(seed)
    names = [f"n{k}" for k in range(rng.randint(2, 5))]
    objects = [
        node(name, cpu=str(rng.randint(2, 9)), pods=rng.randint(2, 8)).label(zone=f"z{k % 2}")
        for k, name in enumerate(names)
    ]
    for k in range(rng.randint(3, 10)):
        running = running_pod(
            f"v{k}", rng.choice(names), cpu=str(rng.randint(1, 2)), priority=rng.choice([0, 5, 50])
        )
        objects.append(running.anti("zone", {"app": "p"}) if rng.random() < 0.2 else running)
    size = rng.randint(2, 6)
    priority = rng.choice([0, 6])
    pending_member = member(cpu=str(rng.randint(1, 3))).label(app="p").priority(priority)
    objects += [group("g", gang=rng.randint(1, size), priority=10), pending_member.times(size)]
    objects += [
        pod(f"lone{k}").req(cpu="1").priority(rng.choice([0, 7])).nominated(rng.choice(names))
        for k in range(rng.randint(0, 3))
    ]
    return objects


@pytest.mark.slow
def test_equivalent_member_count_matches_full_attempt():
    fits = []
    for seed in range(80):
        rng = Random(seed)
        cluster_index = build_cluster(cluster(*equivalent_members_round(seed)))
        state, pdb_tracker = initial_state(cluster_index), PdbTracker(cluster_index)
        (pod_group,) = groups(cluster_index)
        info, variant = (
            current_group_info(cluster_index, state, pod_group),
            variant_for(cluster_index, pod_group.pending[0]),
        )
        everywhere = Placement("", np.ones(cluster_index.n_nodes, dtype=bool))
        trial = with_members_in_flight(state, info)
        for j in np.flatnonzero(trial.node_of >= 0).tolist():
            if rng.random() < 0.2:
                trial.remove(j, devices=False)
            full_attempt = try_placement(
                variant, trial, info, everywhere, pdb_tracker, post_filter=False
            ).feasible
            fits.append(full_attempt)
            assert counted_attempts(variant, trial, info, [everywhere] * 2)[0].feasible == full_attempt
    assert 0.2 < sum(fits) / len(fits) < 0.8  # otherwise one result was hardly tested


@pytest.mark.parametrize(
    "members, n_kinds",
    [
        pytest.param(PAIR, 1, id="equal members"),
        pytest.param([member("p"), member("q", cpu="1")], 2, id="different requests"),
        pytest.param([member("p"), member("q").nominated("a")], 0, id="one member is nominated"),
        pytest.param(PAIR.host_port(80), 1, id="conflicting host ports"),
        pytest.param(PAIR.label(app="p").anti("hostname", {"app": "p"}), 1, id="anti-affinity by node"),
        pytest.param(PAIR.label(app="p").anti("zone", {"app": "p"}), 0, id="anti-affinity by zone"),
        pytest.param(PAIR.label(app="p").spread("hostname"), 0, id="topology spread"),
    ],
)
def test_members_have_kinds_only_if_they_interact_within_nodes(members, n_kinds):
    cluster_index = build_cluster(cluster(TWO_NODES, GANG, members))
    state = initial_state(cluster_index)
    (pod_group,) = groups(cluster_index)
    info = current_group_info(cluster_index, state, pod_group)
    kinds = kinds_of(
        variant_for(cluster_index, pod_group.pending[0]), with_members_in_flight(state, info), info
    )
    assert len(kinds or ()) == n_kinds


@pytest.mark.parametrize("gates", ["", POD_PREEMPTION_GATES], ids=["group preemption", "pod preemption"])
@pytest.mark.parametrize("seed", range(40))
def test_greedy_terminates_and_plan_replays(seed, gates):
    """The replay accepts every step, and no pod is evicted twice or placed after its eviction."""
    plan = solve_greedy(cluster(*random_round(seed), gates=gates))
    evicted = {eviction.pod for eviction in plan.evictions}
    assert plan.stats.verified
    assert not evicted & {*plan.placed()}
    assert len(evicted) == len(plan.evictions)
