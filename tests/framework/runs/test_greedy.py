"""The greedy baseline: passes, preemption and nominations."""

import gc

import pytest
from support.builders.core import budget, cluster, group, node, pod
from support.generators.families import TINY, cluster_or_skip
from support.runners.moves import format_moves

from kubestow.framework.build import build_cluster
from kubestow.framework.runs.greedy import run_to_quiescence
from kubestow.runtime.memory import collection_paused


class Run:
    """A run of the greedy baseline, with pods and nodes given by name."""

    def __init__(self, *objects, **more):
        self.cluster = build_cluster(cluster(*objects, **more))
        self.outcome = run_to_quiescence(self.cluster)

    def name(self, i):
        return self.cluster.pods[i].pod.name

    @property
    def steps(self):
        return format_moves(self.cluster, self.outcome.steps)

    @property
    def placed(self):
        return {self.name(i): self.cluster.node_names[n] for i, n in self.outcome.node_of_new.items()}

    @property
    def nominations(self):
        return {
            self.name(i): [self.name(j) for j in victims]
            for i, (_, victims) in self.outcome.nominations.items()
        }

    @property
    def victims(self):
        return {self.name(v): self.name(p) for v, _, p in self.outcome.victims}


PREEMPTOR = pod("p").req(cpu="2").priority(10)


def small_node(name="n", cpu="2"):
    return node(name, cpu=cpu)


def victim(name="v", *, on="n", priority=0, cpu="2"):
    return pod(name).req(cpu=cpu).priority(priority).on(on)


@pytest.mark.parametrize(
    "objects, steps",
    [
        pytest.param([small_node(), PREEMPTOR], ["bind p n"], id="a pod that fits is bound"),
        pytest.param([small_node(cpu="1"), PREEMPTOR], [], id="pod that does not fit stays pending"),
        pytest.param(
            [small_node(), victim(), PREEMPTOR],
            ["mark v", "leave v", "bind p n"],
            id="victims leave, then the preemptor binds",
        ),
        pytest.param(
            [small_node(), victim("v", cpu="1"), victim("w", cpu="1"), PREEMPTOR, pod("q").req(cpu="1")],
            ["mark v", "mark w", "leave v", "leave w", "bind p n"],
            id="all victims of a pass leave together",
        ),
        pytest.param(
            [small_node(cpu="3"), victim(cpu="3"), PREEMPTOR, pod("q").req(cpu="1")],
            ["mark v", "leave v", "bind p n", "bind q n"],
            id="freed capacity is used in the next pass",
        ),
        pytest.param(
            [small_node(), pod("q").req(cpu="2").priority(5).nominated("n"), victim(priority=3), PREEMPTOR],
            ["mark v", "leave v", "bind p n"],
            id="preemptor displaces a lower-priority nominated pod",
        ),
        pytest.param(
            [small_node(), victim().terminating(), PREEMPTOR],
            ["leave v", "bind p n"],
            id="a terminating victim leaves without being marked",
        ),
        pytest.param(
            [
                small_node(),
                pod("q").req(cpu="2").nominated("n").never(),
                victim(priority=0).terminating(),
                victim("w", cpu="0"),
            ],
            [],
            id="a nomination of the input that does not fit is lost",
        ),
        pytest.param(
            [
                small_node("a", cpu="2"),
                small_node("b", cpu="4"),
                pod("x").req(cpu="1").created(9),
                pod("y").req(cpu="4").created(5),
            ],
            ["bind x b"],
            id="early binding may block a later pod",
        ),
    ],
)
def test_greedy_produces_expected_steps(objects, steps):
    assert Run(*objects).steps == steps


TERMINATING_VICTIM = (
    victim(cpu="2").terminating().condition("DisruptionTarget", "True", reason="PreemptionByScheduler")
)


@pytest.mark.parametrize(
    "objects, steps, nominations",
    [
        pytest.param(
            [
                small_node(),
                small_node("m"),
                TERMINATING_VICTIM,
                victim("w", on="m", priority=-5),
                PREEMPTOR.nominated("n"),
            ],
            [],
            {"p": "n"},
            id="waits although another node has a cheaper victim",
        ),
        pytest.param(
            [small_node(), small_node("m"), TERMINATING_VICTIM, victim("w", on="m", priority=-5), PREEMPTOR],
            ["mark w", "leave w", "bind p m"],
            {},
            id="does not wait without a nomination",
        ),
        pytest.param(
            [
                small_node(),
                small_node("m"),
                victim().terminating(),
                victim("w", on="m", priority=-5),
                PREEMPTOR.nominated("n"),
            ],
            ["mark w", "leave w", "bind p m"],
            {},
            id="does not wait for a pod deleted by others",
        ),
        pytest.param(
            [
                small_node(),
                small_node("m"),
                TERMINATING_VICTIM.priority(10),
                victim("w", on="m", priority=-5),
                PREEMPTOR.nominated("n"),
            ],
            ["mark w", "leave w", "bind p m"],
            {},
            id="does not wait for a pod of equal priority",
        ),
        pytest.param(
            [small_node(), small_node("m"), TERMINATING_VICTIM, PREEMPTOR.nominated("n")],
            ["bind p m"],
            {},
            id="does not wait if another node is free",
        ),
        pytest.param(
            [
                small_node(),
                small_node("m"),
                TERMINATING_VICTIM,
                victim("w", on="m", priority=7),
                PREEMPTOR.nominated("n"),
                pod("q").req(cpu="2"),
            ],
            [],
            {"p": "n"},
            id="waits and reserves capacity against lower priorities",
        ),
        pytest.param(
            [
                small_node(),
                victim(),
                PREEMPTOR.named("q").created(9).select(hostname="n"),
                PREEMPTOR.created(1).nominated("n"),
            ],
            ["mark v", "leave v", "bind p n"],
            {},
            id="waits for another pod's victim of the same pass",
        ),
        pytest.param(
            [
                small_node(cpu="4"),
                TERMINATING_VICTIM,
                PREEMPTOR.named("u").req(cpu="1500m").priority(50),
                PREEMPTOR.req(cpu="3").nominated("n"),
                pod("s").req(cpu="500m"),
            ],
            ["bind u n", "bind s n"],
            {},
            id="does not wait if a higher priority took the capacity",
        ),
    ],
)
def test_nominated_pod_waits_only_for_terminating_victim(objects, steps, nominations):
    run = Run(*objects)
    names = run.cluster.node_names
    assert run.steps == steps
    assert {run.name(i): names[n] for i, n in run.outcome.state.nominated.items()} == nominations


def test_nominated_pods_keep_their_victims_after_they_have_bound():
    run = Run(small_node(), victim(), PREEMPTOR)
    assert run.placed == {"p": "n"}
    assert run.nominations == {"p": ["v"]}
    assert run.victims == {"v": "p"}
    assert run.outcome.state.node_of[run.cluster.pod_index["default/p"]] == 0
    assert run.outcome.passes == 2


def test_a_pod_that_was_bound_may_be_evicted_by_a_later_pass():
    # `high` has affinity to `friend`, which comes later in the queue; meanwhile `low` takes its node.
    run = Run(
        node("a", zone="z", cpu="2"),
        node("b", zone="z", cpu="2"),
        pod("high").req(cpu="2").priority(10).select(hostname="a").affinity("zone", {"app": "friend"}),
        pod("friend").req(cpu="1").priority(5).label(app="friend").select(hostname="b"),
        pod("low").req(cpu="1").select(hostname="a"),
    )
    assert run.steps == ["bind friend b", "bind low a", "mark low", "leave low", "bind high a"]
    assert run.placed == {"friend": "b", "high": "a"}
    assert run.victims == {"low": "high"}


def test_an_eviction_may_be_wasted():
    # `q` does not see that `p`, which keeps others out of the zone, is nominated to the other node.
    run = Run(
        node("a", zone="z", cpu="2"),
        node("b", zone="z", cpu="2"),
        victim("v", on="a"),
        victim("w", on="b"),
        PREEMPTOR.select(hostname="a").anti("zone", {"app": "q"}).created(9),
        pod("q").label(app="q").req(cpu="2").priority(10).select(hostname="b").created(1),
    )
    assert run.placed == {"p": "a"}
    assert run.victims == {"v": "p", "w": "q"}
    assert run.nominations == {"p": ["v"]}


@pytest.mark.parametrize(
    "allowed, placed",
    [
        pytest.param(1, {"p": "a"}, id="first victim used the only disruption"),
        pytest.param(2, {"p": "a", "q": "b"}, id="one disruption remains"),
    ],
)
def test_pdb_is_charged_for_victims_of_earlier_pass(allowed, placed):
    # `q` has affinity to `p`, so it can preempt only in the second pass. Its victim is guarded.
    run = Run(
        node("a", zone="z", cpu="2"),
        node("b", zone="z", cpu="2"),
        victim("v", on="a").label(app="x"),
        victim("w", on="b").label(app="x").guard(100),
        budget("k", allowed=allowed, app="x"),
        PREEMPTOR.label(app="first").select(hostname="a"),
        pod("q").req(cpu="2").priority(9).select(hostname="b").affinity("zone", {"app": "first"}),
    )
    assert run.placed == placed


def test_unguarded_victim_does_not_consume_pdb_within_its_pass():
    """Both pods preempt in one pass, so q still finds the one allowed disruption for the guarded w."""
    run = Run(
        small_node("a"),
        small_node("b"),
        victim("v", on="a").label(app="x"),
        victim("w", on="b").label(app="x").guard(100),
        budget("k", allowed=1, app="x"),
        PREEMPTOR.select(hostname="a"),
        pod("q").req(cpu="2").priority(9).select(hostname="b"),
    )
    assert run.placed == {"p": "a", "q": "b"}


def test_identical_pods_that_fail_are_tried_once():
    run = Run(small_node(cpu="1"), pod("p").req(cpu="2").times(50))
    assert (run.steps, run.outcome.passes) == ([], 1)


def test_gated_and_foreign_pods_are_left_alone():
    assert Run(small_node(), pod("g").gated(), pod("f").scheduler("other")).steps == []
    assert Run(small_node(), pod("g").gated(), gates="PodSchedulingReadiness=false").steps == ["bind g n"]


MEMBER = pod("m").member("g").label(app="x").priority(10).spread("hostname")
GANG_WITHOUT_VICTIMS = [
    node("a", cpu="10"),
    node("b", cpu="2"),
    group("g", gang=3),
    victim(on="a", cpu="7"),
    MEMBER.named("m1").req(cpu="1"),
    MEMBER.named("m2").req(cpu="2"),
    MEMBER.named("m3").req(cpu="2"),
]
"""In 1.37 this gang preempts, but needs no victim.

Node a has 3 free CPUs and b has 2. The first attempt puts m1 on the emptier b and m2 on a, so m3 fits
nowhere. Preemption tries again without the running pod, and puts m1 and m3 on a and m2 on b. The running pod
still fits next to those, so the members are nominated and nothing is evicted.
"""


def test_member_nominations_do_not_block_own_group():
    run = Run(*GANG_WITHOUT_VICTIMS, release="1.37")
    assert run.placed == {"m1": "a", "m2": "b", "m3": "a"}
    assert run.victims == {}


def test_repeatedly_lost_nominations_end_run(monkeypatch):
    """Without a quorum the nominated members never bind. Each pass nominates them again, yet the run ends."""
    monkeypatch.setattr("kubestow.framework.runs.greedy._GreedyRun._has_quorum", lambda *_: False)
    run = Run(*GANG_WITHOUT_VICTIMS, release="1.37")
    assert (run.placed, run.outcome.steps) == ({}, [])


@pytest.mark.parametrize("generate", TINY, ids=lambda generate: generate.__name__)
def test_built_in_plugins_leave_no_reference_cycles(generate):
    """The garbage collector does not run during such a round."""
    for seed in range(4):
        index = cluster_or_skip(generate(seed))
        run_to_quiescence(index)  # imports and fills caches
        with collection_paused():
            gc.collect(1)
            run_to_quiescence(index)
            assert gc.collect(1) == 0
