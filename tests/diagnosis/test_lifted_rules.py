"""A cause names a rule only if the pod, with its gang, would start without it."""

import random

import pytest
from support.builders import devices
from support.builders.core import budget, cluster, group, node, pod
from support.builders.ecosystem import nodes
from support.generators.quotas import ANY_FLAVOR, cluster_queue, kueue_job
from support.sweeps import seeds

import kubestow as ks
from kubestow.diagnosis import conflicts
from kubestow.diagnosis.causes import lifted_limits, retry_budget
from kubestow.diagnosis.why.question import why
from kubestow.instances.manifests import snapshot_of
from kubestow.reports.diagnosis.details import with_details
from kubestow.reports.diagnosis.pending import next_command
from kubestow.reports.diagnosis.wording import root_cause_document

SEEDS = seeds(3, 60)
HOST = "kubernetes.io/hostname"
FALLBACK = ["NodeProvisioningFailed"]
WEB = pod("web").label(app="web").req(cpu="1")


@pytest.fixture(autouse=True)
def as_in_a_large_round(monkeypatch):
    monkeypatch.setattr(conflicts, "_COUNTED_PODS", 0)
    monkeypatch.setattr(lifted_limits, "_MAX_PODS", 0)


def solved(snapshot):
    return ks.solve(snapshot, workers=1, work_limit=2).plan


def only_cause(*objects):
    [cause] = solved(cluster(*objects)).pending_causes
    return cause


def rules_of(cause):
    return [each.rule for each in cause.fact.tree()]


def zones(*names):
    return [node(name, zone=name).label({HOST: name}) for name in names]


@pytest.mark.parametrize("seed", SEEDS)
def test_advised_priority_is_the_lowest_that_places_the_pod(seed):
    rng = random.Random(seed)
    guards = {name: rng.sample(range(200, 9000), 4) for name in "ab"}
    size = rng.randint(1, 4)
    running = [
        pod(f"{name}{guard}").label(app="db").req(cpu="1").guard(guard).on(name)
        for name in guards
        for guard in guards[name]
    ]
    common = [*zones("a", "b"), budget("keep", app="db", allowed=0), *running]
    job = pod("job").req(cpu=str(size))
    advised = only_cause(*common, job.priority(100)).fact.values["priority"]
    assert not solved(cluster(*common, job.priority(advised))).unschedulable
    assert solved(cluster(*common, job.priority(advised - 1))).unschedulable


def test_guard_is_named_for_many_priorities_and_gangs():
    running = [
        pod(f"db-{k}").label(app="db").req(cpu="4").guard(1000).on(name) for k, name in enumerate("ab")
    ]
    gangs = [
        each
        for k in range(14)
        for each in (
            group(f"g{k}", gang=2),
            pod(f"g{k}").req(cpu="3").priority(k + 1).member(f"g{k}").times(2),
        )
    ]
    cause = only_cause(*zones("a", "b"), budget("keep", app="db", allowed=0), *running, *gangs)
    assert (cause.fact.rule, len(cause.pods)) == ("guarded", 28)


def test_min_domains_comes_before_capacity_for_every_class():
    objects = [each.offer({"cpu": "40"}) for each in zones("a", "b")]
    objects += [pod(f"batch-{zone}").req(cpu="40").on(zone) for zone in "ab"]
    for k in range(14):
        web = pod(f"web{k}").label(app=f"web{k}").priority(9)
        objects += [web.named(f"web{k}-{zone}").on(zone) for zone in "ab"]
        objects.append(web.req(cpu="1").spread("zone", min_domains=3))
    cause = only_cause(*objects)
    assert (rules_of(cause), len(cause.pods)) == (["min-domains"], 14)


def test_shortage_follows_a_rule_whose_removal_does_not_suffice():
    cause = only_cause(*zones("a"), WEB.named("old").req(cpu="4").on("a"), WEB.spread("zone", min_domains=2))
    assert rules_of(cause) == ["min-domains", "further-cause", "shortage"]
    assert cause.text.endswith(
        "is one obstacle on eligible nodes; "
        "another obstacle remains without it: not enough free cpu on eligible nodes"
    )


def test_min_domains_is_not_named_if_the_skew_is_too_large_without_it():
    running = [WEB.named("old").on("a"), pod("hog").req(cpu="4").on("b")]
    assert rules_of(only_cause(*zones("a", "b"), *running, WEB.spread("zone", min_domains=3))) == ["spread"]


def test_capacity_is_not_blamed_if_two_rules_together_reject_every_node():
    running = [WEB.named("old").req(cpu="4").on("a"), pod("proxy").req(cpu="4").host_port(80).on("b")]
    cause = only_cause(*zones("a", "b"), *running, WEB.spread("zone").host_port(80))
    assert cause.kind == "constraint"


@pytest.mark.parametrize(
    "web, is_advised",
    [
        (WEB, True),
        (WEB.host_port(80), False),
        (WEB.spread(HOST), False),
        (WEB.req(cpu="4"), False),
        (WEB.req(cpu="3").priority(5), True),
    ],
    ids=["alone", "port", "second-spread", "too-large", "by-preemption"],
)
def test_fallback_is_advised_only_if_it_places_the_pod(web, is_advised):
    old = WEB.named("old").host_port(80).priority(9).on("a")
    common = [
        *zones("a", "b"),
        old,
        pod("low").req(cpu="1").on("a"),
        pod("hog").req(cpu="4").priority(9).on("b"),
    ]
    web = web.spread("zone", fallback=FALLBACK).unschedulable()
    fallen_back = web.condition("NodeProvisioningInProgress", "False")
    assert (not solved(cluster(*common, fallen_back)).unschedulable) == is_advised
    assert ("fallback-unreported" in rules_of(only_cause(*common, web))) == is_advised


def test_shortage_names_the_rules_that_reject_the_nodes_with_capacity():
    running = [WEB.named("old").host_port(80).on("a"), pod("hog").req(cpu="4").on("b")]
    cause = only_cause(*zones("a", "b"), *running, WEB.spread("zone").host_port(80))
    assert cause.text == "not enough free cpu on eligible nodes allowed by host ports and topology spread"
    assert next_command(cause) == "kubestow suggest INSTANCE default/web"


@pytest.mark.parametrize("seed", seeds(12, 200))
def test_rack_is_blamed_only_if_the_gang_starts_without_it(seed):
    rng = random.Random(seed)
    common = [node(f"n{k}").label(rack=f"r{k}") for k in range(3)]
    common += [
        pod(f"old{k}").req(cpu=str(rng.randint(1, 3))).priority(rng.choice([0, 9])).on(f"n{k}")
        for k in range(3)
    ]
    member = pod("worker").priority(5).member("g")
    common += [member.named("launcher").req(cpu="1"), member.req(cpu=str(rng.randint(2, 3))).times(2)]
    starts = not solved(cluster(*common, group("g", gang=3))).unschedulable
    causes = solved(cluster(*common, group("g", "rack", gang=3))).pending_causes
    assert {cause.fact.rule == "gang-topology" for cause in causes} == {starts}


@pytest.mark.parametrize("n_cards, rule", [(2, "gang"), (3, "gang-topology")])
def test_rack_is_not_blamed_if_the_cluster_lacks_devices(n_cards, rule):
    objects = [devices.device_class(), *(node(f"n{k}").label(rack=f"r{k}") for k in range(3))]
    objects += [devices.slice_on(f"n{k}", devices.gpu("g")) for k in range(n_cards)]
    for k in range(3):
        objects += [devices.claim(f"c{k}"), devices.pod_with_claims(f"w{k}", f"c{k}").member("g")]
    assert only_cause(*objects, group("g", "rack", gang=3)).fact.rule == rule


def test_rack_is_blamed_for_a_large_gang():
    racks = [node(name).offer({"cpu": "100"}).label(rack=name) for name in "abc"]
    cause = only_cause(*racks, group("g", "rack", gang=300), pod("w").req(cpu="1").member("g").times(300))
    assert cause.fact.rule == "gang-topology"


def test_equal_gangs_share_one_retry(monkeypatch):
    monkeypatch.setattr(retry_budget, "_MIN_WORK", 6_000)  # for 30 pods alone, but not for 30 gangs
    objects = [node(name).label(rack=name) for name in "ab"]
    for k in range(30):
        objects += [group(f"g{k}", "rack", gang=2), pod(f"w{k}").req(cpu="3").member(f"g{k}").times(2)]
    assert only_cause(*objects).fact.rule == "gang-topology"


def test_rule_is_not_named_without_the_work_to_retry(monkeypatch):
    monkeypatch.setattr(retry_budget, "_MIN_WORK", 0)
    racks = [node(name).label(rack=name) for name in "ab"]
    cause = only_cause(*racks, group("g", "rack", gang=2), pod("w").req(cpu="3").member("g").times(2))
    assert cause.fact.rule == "gang"


WITHIN, RECLAIM = {"withinClusterQueue": "LowerPriority"}, {"reclaimWithinCohort": "LowerPriority"}
BORROW = {"borrowWithinCohort": {"policy": "LowerPriority"}}
BELOW_ZERO = {"borrowWithinCohort": {"policy": "LowerPriority", "maxPriorityThreshold": -1}}


@pytest.mark.parametrize(
    "old_queue, old_priority, cpu, policy, wider, setting",
    [
        ("p", 0, 2, {}, WITHIN, "withinClusterQueue: LowerPriority"),
        ("p", 0, 4, WITHIN | RECLAIM, BORROW, "borrowWithinCohort.policy: LowerPriority"),
        ("q", 0, 2, {}, RECLAIM, "reclaimWithinCohort: LowerPriority"),
        ("q", 9, 2, RECLAIM, {"reclaimWithinCohort": "Any"}, "reclaimWithinCohort: Any"),
        ("q", 0, 4, RECLAIM | BELOW_ZERO, BORROW, "no borrowWithinCohort.maxPriorityThreshold"),
        (
            "q",
            0,
            4,
            {},
            RECLAIM | BORROW,
            "reclaimWithinCohort: LowerPriority and borrowWithinCohort.policy: LowerPriority",
        ),
        ("p", 9, 2, {}, WITHIN | RECLAIM | BORROW, None),
        ("p", 0, 5, {}, WITHIN | RECLAIM | BORROW, None),
    ],
)
def test_queue_policy_is_named_if_a_wider_one_admits_the_job(
    old_queue, old_priority, cpu, policy, wider, setting
):
    def plan_with(preemption):
        queues = [
            *cluster_queue("p", 2, cohortName="all", preemption=preemption),
            *cluster_queue("q", 2, cohortName="all"),
        ]
        old = kueue_job("old", old_queue, cpu=4, priority=old_priority, on=["a1x"])
        new = kueue_job("new", "p", cpu=cpu, priority=5)
        return solved(snapshot_of([*nodes(a1x=20), ANY_FLAVOR, *queues, *old, *new]))

    [cause] = plan_with(policy).pending_causes
    assert [each.values["constraint"] for each in cause.fact.also] == [setting] * bool(setting)
    assert bool(next_command(cause)) != bool(setting)
    assert bool(plan_with(policy | wider).placed()) == bool(setting)


def test_queue_policy_is_not_named_if_no_node_would_hold_the_job():
    jobs = [*kueue_job("old", "p", cpu=4, on=["a1x"]), *kueue_job("new", "p", cpu=8, priority=5)]
    [cause] = solved(snapshot_of([*nodes(a1x=6), ANY_FLAVOR, *cluster_queue("p", 8), *jobs])).pending_causes
    assert rules_of(cause) == ["quota"]


SMALL = pod("small").label(app="small").req(cpu="2").owned()
LARGE = pod("large").req(cpu="4")


@pytest.mark.parametrize(
    "small, others, command",
    [
        (SMALL, [LARGE], "rebalance"),
        (SMALL.req(cpu="3"), [LARGE], "provision"),
        (SMALL, [LARGE, budget("keep", app="small", allowed=0)], "provision"),
        (SMALL.annotate("karpenter.sh/do-not-disrupt", "true"), [LARGE], "provision"),
        (SMALL, [LARGE, node("c").taint("node.kubernetes.io/not-ready")], "suggest"),
    ],
    ids=["fragmented", "full", "pdb", "protected", "not-ready"],
)
def test_next_command_follows_the_cause(small, others, command):
    cause = only_cause(*zones("a", "b"), *(small.named(f"small-{n}").on(n) for n in "ab"), *others)
    assert next_command(cause).split()[1] == command


def test_fragmented_gang_is_sent_to_rebalance():
    [cause] = ks.solve("rebalance-gang", workers=1, work_limit=2).plan.pending_causes
    assert next_command(cause) == "kubestow rebalance INSTANCE --goal admit"


def test_fragmented_devices_are_sent_to_rebalance():
    objects = [
        *zones("a", "b"),
        devices.device_class(),
        devices.template("t"),
        devices.claim("pair", devices.request("r", count=2)),
    ]
    for name in "ab":
        objects.append(devices.slice_on(name, devices.gpu("g0"), devices.gpu("g1")))
        user = f"small-{name}"
        objects.append(devices.claim(user, has=[("r", name, "g0")], at=name, users=[user], owner=user))
        objects.append(devices.pod_with_claims(user, made=[("e", user)]).owned().on(name))
    cause = only_cause(*objects, devices.pod_with_claims("large", "pair"))
    assert next_command(cause).split()[1] == "rebalance"


def test_lost_zone_is_not_to_be_deleted():
    lost = node("c", zone="c").taint("node.kubernetes.io/unreachable")
    cause = only_cause(*zones("a", "b"), lost, WEB.spread("zone", min_domains=3).times(3))
    assert "restore the node" in cause.remedy
    assert "delete" not in cause.remedy


@pytest.mark.parametrize("is_bare", [False, True])
def test_default_limit_is_named_for_a_pod_that_needs_the_place_of_another(is_bare):
    high, victim = pod("high").req(cpu="4").priority(9), pod("victim").label(app="db").req(cpu="4").on("b")
    held = [victim.annotate("karpenter.sh/do-not-disrupt", "true")] if is_bare else [victim]
    held += [] if is_bare else [budget("db", app="db", allowed=0)]
    pods = [high.named("first").created(2), high.named("second").created(1).select(zone="a")]
    snapshot = cluster(*zones("a", "b"), *held, *pods)
    expected = ("protected-pod", "default/victim") if is_bare else ("default-limit", "default/db")
    [cause] = solved(snapshot).pending_causes
    assert (cause.fact.rule, *cause.fact.objects) == expected
    answer = ks.explain(snapshot, cause.pods[0]).document["rootCause"]
    assert (answer["rule"], answer["text"]) == (cause.fact.rule, cause.text)


def test_default_limit_is_not_named_for_a_place_that_only_another_pod_can_free():
    running = [pod(name).label(app=name).req(cpu="4").priority(5).on(name) for name in "ab"]
    pods = [pod("high").req(cpu="4").priority(9), pod("low").req(cpu="4").priority(1)]
    assert rules_of(only_cause(*zones("a", "b"), *running, budget("b", app="b", allowed=0), *pods)) == [
        "shortage"
    ]


@pytest.mark.parametrize("host, rule", [("a", "guarded"), ("b", "anti-affinity")])
def test_guard_is_named_only_if_its_pod_is_on_the_preemptors_node(host, rule):
    objects = [node("a", zone="z").label(pool="x"), node("b", zone="z"), budget("keep", app="db", allowed=0)]
    db = pod("db").label(app="db").guard(1000).on(host)
    web = WEB.priority(5).select(pool="x").anti("zone", {"app": "db"})
    assert only_cause(*objects, db, web).fact.rule == rule


@pytest.mark.parametrize(
    "is_protected, text",
    [
        (False, "fits only if PDB default/db is violated further than by kube-scheduler"),
        (True, "fits only if one or more of the protected default/db-a, default/db-b are evicted"),
    ],
)
def test_every_command_names_the_default_limit_and_leads_beyond_it(is_protected, text):
    db = pod("db").label(app="db").req(cpu="3")
    db = db.annotate("karpenter.sh/do-not-disrupt", "true") if is_protected else db
    objects = [node(name).label(rack=rack) for name, rack in zip("abc", "rrs", strict=True)]
    objects += [db.named(f"db-{name}").on(name) for name in "ab"]
    objects += [] if is_protected else [budget("db", app="db", allowed=0)]
    objects += [group("g", "rack", gang=2), pod("w").req(cpu="3").priority(5).member("g").times(2)]
    objects += [pod("top").req(cpu="4").priority(9).on("c")]
    snapshot = cluster(*objects)
    for [cause] in (solved(snapshot).pending_causes, ks.pending(snapshot).summary.causes):
        assert cause.text == text
        assert next_command(cause) == "kubestow solve INSTANCE --disruption any"
    assert why(snapshot, "g", describe=root_cause_document)["rootCause"]["text"] == text


def two_racks(tainted=""):
    hosts = {name: node(name).label(rack="r" if name in "abc" else "s") for name in "abcdef"}
    return [each.taint("x") if name in tainted else each for name, each in hosts.items()]


def test_details_name_no_rack_if_the_whole_cluster_is_short():
    gang = group("g", "rack", gang=7), pod("w").req(cpu="3").member("g").times(7)
    text = with_details(only_cause(*two_racks(), *gang))
    assert "the eligible nodes have capacity for 6" in text
    assert "rack" not in text


def test_core_of_a_member_has_the_rules_that_stop_its_gang():
    gang = group("g", "rack", gang=3), pod("w").req(cpu="3").member("g").times(3)
    answer = why(cluster(*two_racks(tainted="bcef"), *gang), "w-0")
    assert answer["subject"] == "PodGroup default/g"
    assert {row["kind"] for row in answer["core"]} == {"taint", "request", "minCount"}
