"""Minimal cores of rules that block a pod or group, proven by counting or by search."""

from dataclasses import replace

import pytest
from support.builders.core import budget, cluster, composite, group, node, pod
from support.builders.devices import claim, device_class, gpu, model, pod_with_claims, request, slice_on
from support.builders.storage import WAIT, bound
from support.builders.storage import claim as volume_claim
from support.generators.why import OPTIONS, answer_errors, round_with_queried_group, round_with_queried_pod
from support.sweeps import few_or_all

from kubestow.api.results import Answer
from kubestow.diagnosis.why.placeable import Verdict, placeable
from kubestow.diagnosis.why.question import why
from kubestow.instances import catalogue
from kubestow.instances.manifests import load_snapshot
from kubestow.models.errors import KubestowError
from kubestow.planners.check.answers import check_answer
from kubestow.planners.check.exhaustive import MAX_NODES
from kubestow.solver.api import solve

P = pod("p").req(cpu="2").priority(10)
BIG, SMALL = node("big", cpu="8"), node("small", cpu="1")
MEMBER = pod("m").req(cpu="2").priority(10).member("g")


def full(name, **more):
    """Return a node of 2 CPUs that a pod of the same priority fills."""
    return [
        node(name, cpu="2", **more),
        pod(f"on-{name}").req(cpu="2").label(app="old").on(name).priority(10),
    ]


def kinds(document):
    return [row["kind"] for row in document["core"]]


@pytest.mark.parametrize(
    "objects, expected, proof",
    [
        pytest.param([SMALL, P], ["request"], "counting", id="request exceeds every node"),
        pytest.param(
            [BIG.taint("dedicated", "gpu"), SMALL, P],
            ["taint", "request"],
            "counting",
            id="the only node that is large enough has a taint",
        ),
        pytest.param(
            [BIG.taint("a"), node("b", cpu="8").taint("b"), P],
            ["taint", "taint"],
            "counting",
            id="two tainted nodes, either of which would fit",
        ),
        pytest.param([BIG.cordoned(), P], ["unschedulable"], "counting", id="a cordoned node"),
        pytest.param(
            [BIG, P.select(disk="ssd")], ["nodeSelector"], "counting", id="selector matches no node"
        ),
        pytest.param(
            [BIG.label(disk="ssd"), P.select(disk="ssd", gpu="yes")],
            ["nodeSelector"],
            "counting",
            id="one of two selector terms is unmet",
        ),
        pytest.param(
            [BIG, P.nodes("disk", "In", "ssd")], ["nodeAffinity"], "counting", id="a term of node affinity"
        ),
        pytest.param(
            [node("n", cpu="8", pods="1"), pod("v").on("n").priority(10), P],
            ["slot"],
            "counting",
            id="a node whose slots are taken",
        ),
        pytest.param(
            [BIG, pod("v").host_port(80).on("big").priority(10), P.host_port(80)],
            ["hostPort"],
            "counting",
            id="a host port that is taken",
        ),
        pytest.param([*full("n"), P], ["request"], "counting", id="capacity used by pods of equal priority"),
        pytest.param(
            [node("n", cpu="2"), pod("v").req(cpu="2").on("n"), P.never()],
            ["preemptionPolicy", "request"],
            "counting",
            id="preemptionPolicy Never on a full node",
        ),
        pytest.param(
            [
                node("n", cpu="2"),
                pod("v").req(cpu="2").label(app="v").guard(1000).on("n"),
                budget("k", allowed=0, app="v"),
                P,
            ],
            ["guard", "budget", "request"],
            "counting",
            id="capacity used by a guarded pod",
        ),
        pytest.param(
            [node("n", cpu="2"), pod("v").req(cpu="2").on("n").priority(10).terminating(minutes_ago=60), P],
            ["terminating", "request"],
            "counting",
            id="capacity used by a terminating pod",
        ),
        pytest.param(
            [
                BIG,
                pod("v").label(app="v").on("big").priority(10).anti("hostname", {"app": "p"}),
                P.label(app="p"),
            ],
            ["runningAntiAffinity"],
            "counting",
            id="a running pod's anti-affinity",
        ),
        pytest.param(
            [BIG, pod("v").label(app="v").on("big").priority(10), P.anti("hostname", {"app": "v"})],
            ["podAntiAffinity"],
            "counting",
            id="pod's own anti-affinity",
        ),
        pytest.param(
            [BIG, P.affinity("hostname", {"app": "q"}), P.named("q").label(app="q").select(disk="ssd")],
            ["podAffinity"],
            "search",
            id="affinity to an unplaceable pod",
        ),
        pytest.param(
            [
                node("a", cpu="8", zone="a"),
                *full("b", zone="b"),
                pod("v").label(app="p").on("a").priority(10),
                P.label(app="p").spread("zone"),
                P.named("q").req(cpu="100").label(app="p").priority(10),
            ],
            ["topologySpread", "request"],
            "search",
            id="spread minimum that unplaceable pods could raise",
        ),
        pytest.param(
            [BIG, P.affinity("zone", {"app": "none"})],
            ["podAffinity"],
            "counting",
            id="an affinity to no pod",
        ),
        pytest.param(
            [
                node("a", cpu="8", zone="a"),
                *full("b", zone="b"),
                pod("v").label(app="p").on("a").priority(10),
                P.label(app="p").spread("zone"),
            ],
            ["topologySpread", "request"],
            "counting",
            id="spread with no capacity in the minimum domain",
        ),
        pytest.param(
            [BIG, P.gated("example.com/quota")], ["schedulingGate"], "counting", id="a scheduling gate"
        ),
    ],
)
def test_core_is_minimal_for_each_rule_kind(objects, expected, proof):
    document = why(cluster(*objects), "p", OPTIONS)
    assert (document["answer"], kinds(document), document["proof"]["kind"]) == (
        "impossible",
        expected,
        proof,
    )


CARDS = [BIG, device_class("gpu"), slice_on("big", gpu("g0", model="a"), gpu("g1", model="b"))]


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(
            [claim("c", request("r", count=3))], ["deviceRequest"], id="more devices than there are"
        ),
        pytest.param(
            [claim("c", request("r", model("z")))],
            ["deviceRequest", "deviceSelector"],
            id="a selector that no device satisfies",
        ),
        pytest.param(
            [claim("c", request("r", count=2), match="model")],
            ["deviceRequest", "deviceConstraint"],
            id="devices that cannot be combined",
        ),
    ],
)
def test_core_names_device_claim_rules(objects, expected):
    document = why(cluster(*CARDS, *objects, pod_with_claims("p", "c")), "p", OPTIONS)
    assert (document["answer"], kinds(document)) == ("impossible", expected)


@pytest.mark.parametrize("order", ["arb", "abr", "rab", "bra"])
def test_core_keeps_device_constraint_that_also_names_lifted_requests(order):
    """Four GPUs of four models serve all requests, unless the models must match."""
    cards = slice_on("big", *(gpu(f"g{k}", model=f"m{k}") for k in range(4)))
    requests = [request(name, count=2 if name == "r" else 1) for name in order]
    matching = claim("c", *requests, match="model", over=("r", "a", "b"))
    snapshot = cluster(BIG, device_class("gpu"), cards, matching, pod_with_claims("p", "c"))
    assert "deviceConstraint" in kinds(why(snapshot, "p", OPTIONS))


def test_exclusively_allocated_shareable_device_blocks_pod():
    """The device is allocated exclusively, so its remaining shares are unavailable."""
    objects = [
        BIG,
        device_class("gpu"),
        slice_on("big", gpu("g0", shared=True, capacity={"memory": "4"})),
        claim("held", has=[("r", "big", "g0")], at="big", users=["v"]),
        pod_with_claims("v", "held").on("big"),
        claim("c", request("r", capacity={"memory": "1"})),
        pod_with_claims("p", "c"),
    ]
    assert kinds(why(cluster(*objects), "p", OPTIONS)) == ["deviceRequest"]


def test_core_names_device_taint():
    tainted_slice = slice_on("big", gpu("g0", taints=[("broken", "NoSchedule")]))
    objects = [BIG, device_class("gpu"), tainted_slice, claim("c", request("r")), pod_with_claims("p", "c")]
    document = why(cluster(*objects, gates="DRADeviceTaints=true"), "p", OPTIONS)
    assert kinds(document) == ["deviceRequest", "deviceTaint"]


@pytest.mark.parametrize(
    "objects, expected",
    [
        pytest.param(
            [*full("a", zone="a"), node("b", cpu="8", zone="b"), bound("c", zones=["a"])],
            ["volumeReach", "request"],
            id="volume accessible only from a full node",
        ),
        pytest.param([BIG], ["volumeClaim"], id="a claim that does not exist"),
        pytest.param(
            [BIG, WAIT, volume_claim("c", storage="wait")], ["volumeClaim"], id="a claim without a volume"
        ),
    ],
)
def test_core_names_volume_rules(objects, expected):
    assert kinds(why(cluster(*objects, P.claim("c")), "p", OPTIONS)) == expected


# -- groups --


@pytest.mark.parametrize(
    "objects, expected, shortfalls",
    [
        pytest.param(
            [node("a", cpu="4"), group("g", gang=3), MEMBER.times(3)],
            ["request", "minCount"],
            {"(the whole cluster)": 1},
            id="cluster fits one member too few",
        ),
        pytest.param(
            [
                node("a", cpu="4").label(rack="r1"),
                node("b", cpu="2").label(rack="r2"),
                group("g", "rack", gang=3),
                MEMBER.times(3),
            ],
            ["request", "topology", "minCount"],
            {"r1": 1, "r2": 2},
            id="largest rack fits one member too few",
        ),
    ],
)
def test_blocked_gang_reports_shortfall_per_domain(objects, expected, shortfalls):
    document = why(cluster(*objects), "g", OPTIONS)
    assert sorted(kinds(document)) == sorted(expected)
    assert {row["domain"]: row["short"] for row in document["domains"]} == shortfalls
    assert document["proof"]["kind"] == "countingByDomain"
    assert list(shortfalls.values()) == sorted(shortfalls.values())


# -- pods that can be placed --


def test_pod_can_displace_equal_priority_pod():
    objects = [node("n", cpu="2"), P.named("a").priority(5), P.named("b").priority(5)]
    document = why(cluster(*objects), "b", OPTIONS)
    assert (document["answer"], document["leftOut"], document["tier"]) == ("atACost", ["default/a"], None)


def test_displacing_higher_priority_pod_reports_tier_cost():
    objects = [node("n", cpu="2"), P.named("a").priority(50), P.named("b").priority(5)]
    document = why(cluster(*objects), "b", OPTIONS)
    assert (document["answer"], document["leftOut"]) == ("atACost", ["default/a"])
    assert document["tier"] == {
        "name": "scheduled[priority=50]",
        "sense": "max",
        "best": 1,
        "bestBound": 1,
        "with": 0,
        "withBound": 0,
        "proven": True,
        "certain": True,
    }


def test_pod_in_optimal_plan_is_reported_as_placed():
    document = why(cluster(BIG, P), "p", OPTIONS)
    assert (document["answer"], document["placed"]) == ("placed", {"default/p": "big"})
    assert document["greedy"] == {"default/p": "big"}


def test_pod_is_placeable_after_preemption_by_another_pod():
    """The low-priority pod cannot preempt, but the preemptor uses only half of the freed CPU."""
    objects = [
        node("n", cpu="2"),
        pod("v").req(cpu="2").on("n").priority(5),
        pod("high").req(cpu="1").priority(9),
        pod("low").req(cpu="1").priority(1),
    ]
    answer = placeable(replace(cluster(*objects), asked=("default/low",)), OPTIONS)
    assert (answer.verdict, answer.ignores_other_pending) == (Verdict.YES, False)


@pytest.mark.parametrize(
    "name, message",
    [
        ("nobody", "there is no pod 'nobody'"),
        ("on-n", "is already on node n"),
        ("gone", "PodGroup default/gone has no pending pods"),
    ],
)
def test_unknown_or_running_subject_raises(name, message):
    running = pod("r").on("n").member("gone")
    with pytest.raises(KubestowError, match=message):
        why(cluster(*full("n"), group("gone", gang=1), running, P), name, OPTIONS)


# -- properties --


@pytest.mark.parametrize(
    "seed, kind",
    [
        *((seed, "placed") for seed in (3, 16)),
        *((seed, "counted") for seed in (6, 17, 30162)),
        *((seed, "searched") for seed in (8, 9, 12, 13, 19, 30213)),
    ],
)
def test_pod_core_matches_exhaustive_search(seed, kind):
    snapshot = round_with_queried_pod(seed)
    assert snapshot is not None, "no pod is pending; choose another seed"
    assert answer_errors(snapshot) == ([], kind)


@pytest.mark.parametrize(
    "seed, kind",
    [(301, "searched"), (302, "searched"), (320, "counted"), (328, "counted"), (331, "searched")],
)
def test_group_core_matches_exhaustive_search(seed, kind):
    query = round_with_queried_group(seed)
    assert query is not None, "no group is pending; choose another seed"
    assert answer_errors(*query) == ([], kind)


@pytest.mark.slow
@pytest.mark.parametrize("start", range(300, few_or_all(320, 340), 20))
def test_group_cores_match_exhaustive_search_on_many_seeds(start):
    problems = {
        seed: answer_errors(*query)
        for seed in range(start, start + 20)
        if (query := round_with_queried_group(seed))
    }
    assert {seed: errors for seed, (errors, _) in problems.items() if errors} == {}
    assert {kind for _, kind in problems.values()} - {"placed"}


@pytest.mark.slow
@pytest.mark.parametrize("start", range(100, few_or_all(140, 300), 20))
def test_pod_cores_match_exhaustive_search_on_many_seeds(start):
    answers = {
        seed: answer_errors(snapshot)
        for seed in range(start, start + 20)
        if (snapshot := round_with_queried_pod(seed))
    }
    assert {seed: errors for seed, (errors, _) in answers.items() if errors} == {}
    assert {kind for _, kind in answers.values()} > {"placed"}


def unchecked_or_wrong(snapshot):
    """Return the failed or unchecked findings for all pods that the best plan leaves unscheduled."""
    problems = []
    # Each rule of a core must be shown necessary. That the rules together block the pod can be checked
    # without the solver only in a small cluster.
    must_be_checked = ["placeable without this rule"]
    if len(snapshot.nodes) <= MAX_NODES:
        must_be_checked.append("no plan places it while all of them apply")
    for unscheduled in solve(snapshot, OPTIONS).unschedulable:
        document = why(snapshot, unscheduled.pod, OPTIONS)
        assert document["answer"] in ("impossible", "atACost")
        assert document["answer"] == "atACost" or document["core"]
        for item in check_answer(snapshot, document):
            is_wrongly_unchecked = item.holds is None and item.claim.startswith(tuple(must_be_checked))
            if item.holds is False or is_wrongly_unchecked:
                problems.append((unscheduled.pod, item))
    return problems


@pytest.mark.slow
@pytest.mark.parametrize("name", ["why-four-wait", "guard-service", "rack-gang-dead-end"])
def test_core_has_no_redundant_rule(name):
    assert unchecked_or_wrong(load_snapshot([catalogue.locate(name)])) == []


@pytest.mark.slow
@pytest.mark.parametrize("name", catalogue.names())
def test_every_unscheduled_catalogue_pod_is_explained(name):
    assert unchecked_or_wrong(load_snapshot([catalogue.locate(name)])) == []


def test_core_names_only_the_oversized_member_request():
    """Only one size is too large, so the other request is not in the core."""
    objects = [
        node("n", cpu="4"),
        group("g", gang=2),
        pod("small").req(cpu="1").member("g"),
        pod("large").req(cpu="8").member("g"),
    ]
    document = why(cluster(*objects), "g", OPTIONS)
    requests = [row["text"] for row in document["core"] if row["kind"] == "request"]
    assert requests == ["request of 8 cpu"]


def test_a_claim_that_all_members_miss_is_one_rule():
    objects = [BIG, group("g", gang=2), MEMBER.claim("none").times(2)]
    document = why(cluster(*objects), "g", OPTIONS)
    assert kinds(document) == ["volumeClaim"]
    assert len(document["core"][0]["without"]["placed"]) == 2


def test_undecided_query_falls_back_to_running_pods(monkeypatch):
    """If the effect of other pending pods is undecided, the answer is for the pod alone."""
    from kubestow.diagnosis.why import question

    def undecided(snapshot, options, like=None):
        answer = placeable(snapshot, options, like)
        return replace(answer, verdict=Verdict.OPEN)

    monkeypatch.setattr(question, "placeable", undecided)
    never = P.named("q").label(app="q").select(disk="ssd")
    objects = [BIG, P.affinity("hostname", {"app": "q"}), never]
    document = why(cluster(*objects), "p", OPTIONS)
    assert (document["answer"], kinds(document)) == ("open", ["podAffinity"])
    assert document["beside"] == "what runs"  # p was tried beside the running pods only, without q


def test_missing_child_group_gives_min_group_count_core():
    objects = [
        BIG,
        composite("root", gang=2),
        group("one", gang=1, parent="root"),
        pod("p").member("one"),
    ]
    document = why(cluster(*objects, release="1.37"), "root", OPTIONS)
    assert (document["subject"], kinds(document)) == ("CompositePodGroup default/root", ["minGroupCount"])


def test_spread_counts_are_those_of_the_member_that_has_the_constraint():
    workers = MEMBER.label(app="w").spread("zone", min_domains=3).times(2)
    snapshot = cluster(node("a", cpu="8", zone="a"), group("g", gang=3), MEMBER.named("leader"), workers)
    document = why(snapshot, "g", OPTIONS)
    [counts] = [row["counts"] for row in document["core"] if row["kind"] == "topologySpread"]
    assert (counts["topologyKey"], counts["minDomains"]) == ("topology.kubernetes.io/zone", 3)
    assert all(finding.holds is not False for finding in check_answer(snapshot, document))


def test_pod_limit_is_the_core_on_a_node_that_already_exceeds_it():
    snapshot = cluster(node("a", pods="1"), pod("old").priority(10).on("a").times(3), P)
    assert kinds(why(snapshot, "p", OPTIONS)) == ["slot"]


@pytest.mark.parametrize("core", [None, []])
def test_report_of_an_undecided_answer_claims_no_proof(core):
    document = why(cluster(SMALL, P), "p", OPTIONS)
    document |= {"answer": "open", "core": document["core"] if core is None else core}
    report = str(Answer(document))
    assert "Proven" not in report
    assert "No removable rule" not in report
    assert "--time-limit" in report


IN_ONE_ZONE = {"topology": [{"key": "topology.kubernetes.io/zone"}]}


def test_core_of_a_gang_does_not_depend_on_the_name_of_its_parent():
    def core_with_parent(name):
        objects = [
            *(node(zone, cpu="2", zone=zone) for zone in "ab"),
            composite(name, gang=1, schedulingConstraints=IN_ONE_ZONE),
            group("g", gang=2, parent=name, schedulingConstraints=IN_ONE_ZONE),
            MEMBER.times(2),
        ]
        document = why(cluster(*objects, release="1.37"), "g", OPTIONS)
        return [(row["kind"], row["object"].split()[0]) for row in document["core"]]

    assert core_with_parent("g-root") == core_with_parent("root")


def test_core_has_min_count_if_one_more_member_fits_beside_the_running_one():
    objects = [
        node("a", cpu="4", zone="a"),
        node("b", cpu="8", zone="b"),
        group("g", gang=3, schedulingConstraints=IN_ONE_ZONE),
        MEMBER.named("running").on("a"),
        MEMBER.times(2),
    ]
    document = why(cluster(*objects, release="1.37"), "g", OPTIONS)
    assert (document["answer"], sorted(kinds(document))) == (
        "impossible",
        ["minCount", "request", "topology"],
    )


def test_core_of_a_pod_without_a_profile_has_its_spread_constraint():
    snapshot = cluster(BIG, P.label(app="p").spread("zone"))
    [spreading] = snapshot.pods
    spec = spreading.spec.model_copy(update={"scheduler_name": "other"})
    snapshot = replace(snapshot, pods=(spreading.model_copy(update={"spec": spec}),))
    document = why(snapshot, "p", OPTIONS)
    assert kinds(document) in (["schedulerName"], ["topologySpread"])
    assert all(finding.holds is not False for finding in check_answer(snapshot, document))
