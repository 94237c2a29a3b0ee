"""`fit` finds the maximum number of copies, compared with hand calculations and exhaustive search."""

from dataclasses import replace
from random import Random

import pytest
from support.assertions.expected_optima import high, low
from support.assertions.plans import OPTIONS, failure_report
from support.builders.core import budget, cluster, group, node, pod
from support.builders.storage import NOW, WAIT, volume
from support.generators.guards import guard_round
from support.oracle.exhaustive import best_plan

from kubestow.framework.build import build_cluster
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.models.inputs.template import Template
from kubestow.planners.fit.copies import FIRST_COPIES, FitOptions, fit
from kubestow.planners.fit.gangs import can_ungroup
from kubestow.reports.changes.fit import fit_report
from kubestow.runtime.deadline import use_clock
from kubestow.runtime.progress import BACKGROUND_WORK
from kubestow.solver.api import solve_both_rounds
from kubestow.solver.baseline import greedy_outcome

EVICT = FitOptions(evict=True)


def template(item, *gang):
    snapshot = cluster(node("n"), item, *gang)
    return Template(snapshot.pods[0], *snapshot.pod_groups)


def scratch(storage_class):
    """Return a generic ephemeral volume of a GiB."""
    spec = {"accessModes": ["ReadWriteOnce"], "storageClassName": storage_class}
    spec["resources"] = {"requests": {"storage": "1Gi"}}
    return {"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": spec}}}


ONE = template(pod("x").req(cpu="1").priority(50))
PAIR = template(pod("x").req(cpu="1").priority(50).member("g"), group("g", gang=2, version="v1alpha2"))
SPREAD = template(
    pod("x").label(app="x").req(cpu="1").priority(50).spread("zone", select={"app": "x"}, max_skew=1)
)
GATED = template(pod("x").req(cpu="1").priority(50).gated("example.com/quota"))
SCRATCH = template(pod("x").req(cpu="1").priority(50).volume(**scratch("wait")))
BOUND_EARLY = template(pod("x").req(cpu="1").priority(50).volume(**scratch("now")))
EMPTY = cluster(node("a", cpu="3"), node("b", cpu="2"))


def busy_with(pending):
    """Return a cluster with 2 free CPUs on node a, and a third that evicting v frees.

    Node b is filled by a pod of the copies' priority. Both `low` (priority 0) and `high` (100) request 1 CPU.
    """
    running = low.named("v").on("a"), low.named("w").priority(50).on("b")
    return cluster(node("a", cpu="3"), node("b", cpu="1"), *running, pending)


BUSY = busy_with(high.named("p"))


@pytest.mark.parametrize(
    "snapshot, copy_template, options, copies",
    [
        pytest.param(EMPTY, ONE, FitOptions(), 5, id="as many as there are cores"),
        pytest.param(EMPTY, ONE, FitOptions(most=4), 4, id="as many as are asked for"),
        pytest.param(EMPTY, ONE, FitOptions(most=6), 5, id="fewer than are asked for"),
        pytest.param(EMPTY, PAIR, FitOptions(), 2, id="whole gangs only"),
        pytest.param(cluster(), ONE, FitOptions(), 0, id="no nodes"),
        pytest.param(EMPTY, GATED, FitOptions(), 0, id="a gate keeps every copy out of the queue"),
        pytest.param(BUSY, GATED, EVICT, 0, id="a gate with another pending pod"),
        pytest.param(BUSY, ONE, FitOptions(), 1, id="with running and pending pods"),
        pytest.param(BUSY, ONE, FitOptions(ignore_pending=True), 2, id="pending pods are ignored"),
        pytest.param(BUSY, ONE, EVICT, 2, id="lower-priority pods are evicted"),
        pytest.param(
            BUSY,
            ONE,
            FitOptions(evict=True, ignore_pending=True),
            3,
            id="evictions with pending pods ignored",
        ),
        pytest.param(
            busy_with(high.priority(50).req(cpu="2")),
            ONE,
            FitOptions(),
            0,
            id="a pending pod of equal priority comes first",
        ),
        pytest.param(
            busy_with(low.priority(49).req(cpu="2")),
            ONE,
            FitOptions(),
            2,
            id="a pending pod of lower priority comes last",
        ),
        pytest.param(
            cluster(node("a", zone="r", cpu="4"), node("b", zone="s", cpu="1")),
            SPREAD,
            FitOptions(),
            3,
            id="spread allows two in one zone and one in the other",
        ),
        pytest.param(
            cluster(
                node("a", cpu="2"),
                low.named("v").label(app="web").guard(50).on("a"),
                low.named("w").label(app="web").guard(51).on("a"),
                budget("app", app="web", allowed=0),
            ),
            ONE,
            EVICT,
            1,
            id="a guard that the copies reach, and one that they do not",
        ),
        pytest.param(
            cluster(*EMPTY.nodes, WAIT, volume("u", on="a"), volume("v", on="a"), volume("w", on="b")),
            SCRATCH,
            FitOptions(),
            3,
            id="a volume for each copy",
        ),
        pytest.param(
            cluster(*EMPTY.nodes, NOW, volume("u", storage="now", on="a")),
            BOUND_EARLY,
            FitOptions(),
            5,
            id="volumes that are bound before their pods are looked at",
        ),
        pytest.param(cluster(node("a", cpu="40")), ONE, FitOptions(), 40, id="more than are tried at first"),
    ],
)
def test_maximum_copies_are_proven(snapshot, copy_template, options, copies):
    answer = fit(snapshot, copy_template, options, OPTIONS)
    assert answer.optimal.copies == answer.optimal.bound == copies
    assert answer.optimal.proven
    assert sum(each.pods for each in answer.optimal.nodes) == copies * copy_template.size
    assert answer.greedy.bound is None
    assert answer.enough is (copies == options.most)
    assert (answer.optimal.next is None) is answer.enough


def test_next_copy_has_scheduler_message():
    answer = fit(EMPTY, ONE, FitOptions(), OPTIONS)
    assert answer.optimal.next.message.startswith("0/2 nodes are available: 2 Insufficient cpu.")
    assert answer.optimal.next.blocked_by == ("NodeResourcesFit",)
    assert answer.tried == FIRST_COPIES


def test_greedy_fits_fewer_if_pending_pod_takes_large_node():
    """Greedy puts the pod on the emptier node, the only one that is large enough for a copy."""
    large = template(pod("x").req(cpu="3").priority(50))
    answer = fit(
        cluster(node("a", cpu="3"), node("b", cpu="2"), high.req(cpu="2")), large, FitOptions(), OPTIONS
    )
    assert (answer.optimal.copies, answer.greedy.copies) == (1, 0)
    assert answer.optimal.waiting_scheduled == answer.greedy.waiting_scheduled == 1


def test_copies_of_a_gang_without_a_priority_do_not_evict_each_other():
    gang = template(pod("x").req(cpu="1").member("g"), group("g", gang=2, version="v1alpha2"))
    answer = fit(EMPTY, gang, EVICT, OPTIONS)
    assert answer.greedy.evictions == ()
    assert answer.greedy.copies == answer.optimal.copies == 2


def test_eviction_limits_apply_to_copies():
    snapshot = cluster(node("a", cpu="2"), low.named("v").on("a"), low.named("w").on("a"))
    limited = replace(OPTIONS, limits=EvictionLimits(evictions=1))
    assert fit(snapshot, ONE, EVICT, limited).optimal.copies == 1
    assert fit(snapshot, ONE, EVICT, OPTIONS).optimal.copies == 2
    assert fit(snapshot, ONE, FitOptions(), OPTIONS).optimal.copies == 0


def test_no_bound_is_reported_if_all_tried_copies_fit(monkeypatch):
    """Without a user's limit, the number of copies tried is not an upper bound."""
    monkeypatch.setattr("kubestow.planners.fit.copies.MAX_PODS", 4)
    answer = fit(EMPTY, ONE, FitOptions(), OPTIONS)
    assert (answer.optimal.copies, answer.optimal.bound, answer.optimal.proven) == (4, None, False)


@pytest.mark.parametrize("evict", [False, True])
@pytest.mark.parametrize("seed", range(12))
def test_copy_count_matches_exhaustive_search(seed, evict):
    """The exhaustive search uses explicit copies and the original priorities and guards."""
    rng = Random(seed)
    base = guard_round(rng, f"fit-{seed}")
    base = replace(base, pods=tuple(p for p in base.pods if p.spec.node_name or rng.random() < 0.5))
    priority = rng.choice((15, 25))  # a level of its own
    item = pod("x").label(app=rng.choice("xy")).req(cpu="1").priority(priority)
    copy_objects = [item.named(f"x-{k}").created(0) for k in range(3)]
    with_copies = replace(base, pods=(*base.pods, *cluster(*copy_objects).pods))
    with_copies = with_copies if evict else replace(with_copies, limits=EvictionLimits(evictions=0))
    best = best_plan(build_cluster(with_copies))
    answer = fit(base, template(item), FitOptions(most=3, evict=evict), OPTIONS)
    if not answer.stats.admissible:
        pytest.skip("greedy's inadmissible outcome is better than every plan")
    _, expected = best.tiers[f"scheduled[priority={priority}]"]
    assert answer.optimal.copies == expected, failure_report(
        with_copies, f"{answer.optimal.copies} copies of {expected}", best
    )
    assert answer.optimal.proven


@pytest.mark.parametrize("seed", range(10))
def test_gang_count_matches_exhaustive_search(seed):
    """Cover gangs counted as ungrouped pods, including size 1, with running and pending pods."""
    rng = Random(seed)
    base = guard_round(rng, f"fit-gangs-{seed}")
    base = replace(base, pods=tuple(p for p in base.pods if rng.random() < 0.6))
    size, priority = rng.choice((1, 2, 2, 3)), rng.choice((15, 25))
    item = pod("x").label(app=rng.choice("xy")).req(cpu="1").priority(priority)
    copy_template = template(item.member("g"), group("g", gang=size))
    copy_objects = [
        part
        for k in range(3)
        for part in (
            group(f"g-{k}", gang=size, priority=priority),
            *(item.named(f"x-{k}-{j}").member(f"g-{k}").created(0) for j in range(size)),
        )
    ]
    added = cluster(*copy_objects)
    with_copies = replace(
        base,
        pods=(*base.pods, *added.pods),
        pod_groups=added.pod_groups,
        limits=EvictionLimits(evictions=0),
    )
    best = best_plan(build_cluster(with_copies))
    answer = fit(base, copy_template, FitOptions(most=3), OPTIONS)
    _, expected = best.tiers[f"scheduled[priority={priority}]"]
    assert size * answer.optimal.copies == expected, failure_report(
        with_copies, f"{answer.optimal.copies} copies", best
    )
    assert answer.optimal.proven


def test_bound_on_plain_pods_also_bounds_gangs(monkeypatch):
    """The bound on the members proves the gang count even without time for a gang search."""
    monkeypatch.setattr("kubestow.planners.fit.copies._GANG_SHARE", 0)
    answer = fit(cluster(*(node(f"n{k}", cpu="3") for k in range(3))), PAIR, FitOptions(most=16), OPTIONS)
    assert (answer.optimal.copies, answer.optimal.bound, answer.optimal.proven) == (4, 4, True)


def test_gang_with_evictions_or_topology_is_not_plain():
    rack = template(pod("x").req(cpu="1").member("g"), group("g", "rack", gang=2))
    no_evictions = replace(OPTIONS, limits=EvictionLimits(evictions=0))
    assert can_ungroup(PAIR, no_evictions)
    assert not can_ungroup(PAIR, OPTIONS)
    assert not can_ungroup(rack, no_evictions)
    assert not can_ungroup(ONE, no_evictions)


def test_a_gang_with_the_default_preemption_policy_is_a_set_of_plain_pods():
    spec = PAIR.group.spec.model_copy(update={"preemption_policy": "PreemptLowerPriority"})
    defaulted = replace(PAIR, group=PAIR.group.model_copy(update={"spec": spec}))
    assert can_ungroup(defaulted, replace(OPTIONS, limits=EvictionLimits(evictions=0)))


def test_scheduling_gate_is_reported_as_reason():
    answer = fit(EMPTY, GATED, FitOptions(), OPTIONS)
    assert answer.optimal.proven
    assert "example.com/quota" in answer.optimal.next.message


def test_ctrl_c_while_a_later_round_is_set_up_keeps_the_earlier_round(monkeypatch):
    rounds = []

    def solve_once(*args, **keywords):
        if rounds:
            raise KeyboardInterrupt
        rounds.append(solve_both_rounds(*args, **keywords))
        return rounds[0]

    monkeypatch.setattr("kubestow.planners.fit.copies.solve_both_rounds", solve_once)
    # The first round tries 2 copies. Both fit, so a second round with more copies follows.
    monkeypatch.setattr("kubestow.planners.fit.copies._beyond_greedy", lambda *args: 2)
    try:
        answer = fit(EMPTY, ONE, FitOptions(), OPTIONS)
    except KeyboardInterrupt:
        pytest.fail("the first round was discarded")
    assert (answer.tried, answer.optimal.copies, answer.greedy.copies) == (2, 2, 2)
    assert (answer.stats.interrupted, answer.optimal.proven) == (True, False)


@pytest.mark.parametrize("free_cpus, tried", [(3, 16), (15, 32), (70, 100)])
def test_greedy_runs_once_if_few_copies_fit_into_a_large_cluster(monkeypatch, free_cpus, tried):
    runs = []
    monkeypatch.setattr(
        "kubestow.planners.fit.copies.greedy_outcome",
        lambda *args, **keywords: runs.append(1) or greedy_outcome(*args, **keywords),
    )
    snapshot = cluster(node("n", cpu=str(free_cpus), pods="1000"), pod("running").on("n").times(800))
    answer = fit(snapshot, ONE, FitOptions(), OPTIONS)
    assert (answer.optimal.copies, answer.optimal.proven, answer.tried) == (free_cpus, True, tried)
    assert len(runs) == 1


def test_note_advises_a_limit_if_there_was_no_time_for_more_copies(monkeypatch):
    now = [0.0]

    def slow_round(*args, **keywords):
        plans = solve_both_rounds(*args, **keywords)
        now[0] += 8
        return plans

    monkeypatch.setattr("kubestow.planners.fit.copies._beyond_greedy", lambda *_: 16)
    monkeypatch.setattr("kubestow.planners.fit.copies.solve_both_rounds", slow_round)
    with use_clock(lambda: now[0]):
        answer = fit(cluster(node("n", cpu="40")), ONE, FitOptions(), replace(OPTIONS, time_limit=10))
    assert (answer.optimal.copies, answer.optimal.bound) == (16, None)
    assert "all that were tried fit, so more may" in fit_report(answer).renderables[1].plain
    assert answer.notes == ("the time limit left no time to try more than 16 copies; raise it to 50 s",)


def test_slow_trial_is_followed_by_one_round_beyond_the_free_capacity(monkeypatch):
    now = [0.0]

    def slow_greedy(*args, **keywords):
        now[0] += 2
        return greedy_outcome(*args, **keywords)

    monkeypatch.setattr("kubestow.planners.fit.copies.greedy_outcome", slow_greedy)
    with use_clock(lambda: now[0]):
        answer = fit(cluster(node("n", cpu="100")), ONE, FitOptions(), replace(OPTIONS, time_limit=60))
    assert (answer.optimal.copies, answer.optimal.proven, answer.tried, now[0]) == (100, True, 116, 2)


def test_short_limit_is_announced_and_noted_once(monkeypatch):
    now, remarks = [0.0], set()

    def slow_greedy(*args, **keywords):
        now[0] += 20
        return greedy_outcome(*args, **keywords)

    def watch(*_):
        remarks.update(text for text in BACKGROUND_WORK if "limit" in text)

    monkeypatch.setattr("kubestow.planners.fit.copies.greedy_outcome", slow_greedy)
    with use_clock(lambda: now[0]):
        answer = fit(EMPTY, ONE, FitOptions(), replace(OPTIONS, time_limit=10), watch=watch)
    assert remarks == {"too little time for this input: --time-limit 80 would do"}
    [note] = answer.notes
    assert note.startswith("the time limit of 10 s was exceeded: choosing the number of copies 20.0 s")
