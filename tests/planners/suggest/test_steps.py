"""For each kind of obstacle, the cheapest suggestion is the step that removes it."""

from dataclasses import replace
from fractions import Fraction
from pkgutil import resolve_name

import pytest
import yaml
from support.builders import ecosystem
from support.builders.core import budget, cluster, group, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on

from kubestow.diagnosis.why import core, proven_core
from kubestow.instances.manifests import snapshot_of
from kubestow.instances.what_if.apply import apply_changes
from kubestow.instances.what_if.file import read_changes
from kubestow.models.inputs.step_costs import DEFAULT_COSTS, StepCosts
from kubestow.planners.suggest.master import MasterProblem
from kubestow.planners.suggest.question import suggest
from kubestow.planners.suggest.step import Menu, Step
from kubestow.planners.suggest.suggest_options import SuggestOptions
from kubestow.planners.what_if.answer import with_daemons_and_budgets
from kubestow.reports.diagnosis.suggest import suggest_report
from kubestow.runtime.deadline import Deadline, OutOfTime, use_clock
from kubestow.solver.api import solve
from kubestow.solver.options import SolveOptions

OPTIONS = SolveOptions(workers=1, time_limit=60)
P = pod("p").req(cpu="2").priority(10)
BIG, FULL = node("big", cpu="8"), [node("n", cpu="2"), pod("on-n").req(cpu="2").on("n").priority(10)]
LOST_VOLUME = {"name": "data", "persistentVolumeClaim": {"claimName": "lost"}}
MEMBER = pod("m").req(cpu="2").member("g")


def run_suggest(objects, name="p", **options):
    snapshot = cluster(*objects)
    names = None if name is None else [name]
    return suggest(snapshot, names, SuggestOptions(**options), OPTIONS)


def costs_for(*kinds):
    """Return step costs that offer only these kinds."""
    return StepCosts(costs={kind: DEFAULT_COSTS[kind] for kind in kinds})


def step_kinds(answer):
    return [[step.kind for step in each.steps] for each in answer.suggestions]


@pytest.mark.parametrize(
    "objects, kind, cost",
    [
        pytest.param([BIG.taint("dedicated"), P], "toleration", 3, id="a taint is tolerated"),
        pytest.param([BIG.cordoned(), P], "uncordon", 1, id="a node is uncordoned"),
        pytest.param([BIG, P.select(disk="ssd")], "nodeSelector", 4, id="a term of a selector is dropped"),
        pytest.param(
            [BIG, P.nodes("disk", "In", "ssd")], "nodeAffinity", 4, id="a term of node affinity is dropped"
        ),
        pytest.param(
            [node("n", cpu="8", zone="a"), P.affinity("zone", {"app": "db"})],
            "podAffinity",
            4,
            id="a term of pod affinity is dropped",
        ),
        pytest.param(
            [BIG, pod("db").label(app="db").priority(10).on("big"), P.anti("hostname", {"app": "db"})],
            "podAntiAffinity",
            5,
            id="a term of anti-affinity is dropped",
        ),
        pytest.param([node("n", cpu="1"), P], "request", 4, id="a request is lowered"),
        pytest.param(
            [node("n", cpu="2"), pod("old").req(cpu="2").on("n").priority(10).terminating(minutes_ago=60), P],
            "terminating",
            2,
            id="terminating pod is force-deleted",
        ),
        pytest.param([*FULL, P], "addNode", 8, id="node is added if nothing else helps"),
        pytest.param(
            [node("n", cpu="4"), group("g", gang=3), MEMBER.times(3)], "minCount", 3, id="a smaller gang"
        ),
    ],
)
def test_cheapest_step_removes_obstacle(objects, kind, cost):
    name = "g" if kind == "minCount" else "p"
    menu = (kind,) if kind in ("addNode", "minCount") else tuple(k for k in DEFAULT_COSTS if k != "addNode")
    [answer] = run_suggest(objects, name, costs=costs_for(*menu), alternatives=1).answers
    assert (answer.answer, step_kinds(answer)) == ("suggestions", [[kind]])
    [suggestion] = answer.suggestions
    assert (
        suggestion.cost,
        suggestion.cheapest,
        suggestion.proven,
        suggestion.left_out,
        suggestion.evicted,
    ) == (
        cost,
        True,
        True,
        (),
        (),
    )
    assert suggestion.placed


ZONES = [
    node("a", cpu="8", zone="a"),
    node("b", cpu="1", zone="b"),
    pod("w").req(cpu="1").label(app="w").priority(10).on("a"),
]
SPREAD = P.label(app="w").spread("zone")


def test_max_skew_is_raised_minimally():
    [answer] = run_suggest([*ZONES, SPREAD], costs=costs_for("maxSkew", "scheduleAnyway")).answers
    assert step_kinds(answer) == [["maxSkew"], ["scheduleAnyway"]]
    assert answer.suggestions[0].steps[0].text.startswith("maxSkew 2 instead of 1 over ")


def test_wider_topology_is_suggested_before_dropping_it():
    def place(name, rack):
        return node(name, cpu="2").label(rack=rack, row="r")

    objects = [place("n1", "r1"), place("n2", "r2"), group("g", "rack", gang=2), MEMBER.times(2)]
    [answer] = run_suggest(objects, "g", costs=costs_for("topologyWider", "topologyDropped")).answers
    assert step_kinds(answer) == [["topologyWider"], ["topologyDropped"]]
    assert answer.suggestions[0].steps[0].text == "the whole group in one row instead of one rack"


GUARDED = [
    node("n", cpu="2"),
    pod("on-n").req(cpu="2").label(app="db").on("n").guard(1000),
    budget("db", {"app": "db"}, allowed=0),
]


def test_pdb_and_priority_steps_need_others_may_wait():
    objects = [*GUARDED, P]
    menu = costs_for("budget", "priority")
    gates = "DisruptionPolicyInPriorityClass=true"
    snapshot = cluster(*objects, gates=gates)
    answers = {}
    for others_may_wait in (False, True):
        options = SuggestOptions(costs=menu, others_may_wait=others_may_wait)
        [answers[others_may_wait]] = suggest(snapshot, ["p"], options, OPTIONS).answers
    assert answers[False].answer == "nothing"
    assert step_kinds(answers[True]) == [["budget"], ["priority"]]
    assert [each.evicted for each in answers[True].suggestions] == [("default/on-n",)] * 2
    assert answers[True].suggestions[1].steps[0].text == "priority 1000 instead of 10"


def test_idle_claim_is_deallocated_if_post_filter_is_disabled():
    off = {"postFilter": {"disabled": [{"name": "DynamicResources"}]}}
    objects = [
        node("a"),
        device_class(),
        slice_on("a", gpu("card")),
        claim("idle", request("r"), has=[("r", "a", "card")], at="a"),
        claim("mine", request("r")),
        pod_with_claims("p", "mine"),
    ]
    snapshot = cluster(*objects, configuration={"profiles": [{"plugins": off}]})
    options = SuggestOptions(costs=costs_for("deallocate", "request"))
    [answer] = suggest(snapshot, ["p"], options, OPTIONS).answers
    assert step_kinds(answer) == [["deallocate"]]
    assert answer.suggestions[0].steps[0].object == "ResourceClaim default/idle"


def test_request_is_lowered_minimally():
    objects = [node("n", cpu="1500m"), P]
    [answer] = run_suggest(objects, costs=costs_for("request")).answers
    [step] = answer.suggestions[0].steps
    assert step.text == "request 1500m cpu instead of 2"


def test_request_is_not_lowered_below_minimum_share():
    costs = replace(costs_for("request"), request=Fraction(4, 5))
    [answer] = run_suggest([node("n", cpu="1500m"), P], costs=costs).answers
    assert (answer.answer, answer.complete) == ("nothing", True)


def test_two_steps_are_combined_if_one_is_not_enough():
    objects = [BIG.taint("dedicated").cordoned(), P]
    [answer] = run_suggest(objects, costs=costs_for("toleration", "uncordon")).answers
    assert step_kinds(answer) == [["toleration", "uncordon"]]
    assert answer.suggestions[0].cost == 4


def test_higher_priority_pods_use_freed_capacity_first():
    """One uncordoned node goes to the higher-priority pod, so two are needed."""
    objects = [
        node("c1", cpu="2").cordoned(),
        node("c2", cpu="2").cordoned(),
        P.named("first").priority(20),
        P,
    ]
    [answer] = run_suggest(objects, costs=costs_for("uncordon")).answers
    assert step_kinds(answer) == [["uncordon", "uncordon"]]


def test_step_that_displaces_others_needs_others_may_wait():
    """With a higher priority, the pod would displace another pod."""
    objects = [node("n", cpu="2"), P.named("first").priority(20), P]
    assert run_suggest(objects, costs=costs_for("priority")).answers[0].answer == "nothing"
    [answer] = run_suggest(objects, costs=costs_for("priority"), others_may_wait=True).answers
    assert answer.suggestions[0].left_out == ("default/first",)


def test_no_step_is_needed_if_optimal_plan_places_pod():
    objects = [node("n", cpu="2"), P, P.named("q")]
    [answer] = run_suggest(objects, "q", others_may_wait=True).answers
    assert (answer.answer, answer.suggestions) == ("placed", ())


def test_equivalent_pods_share_one_answer():
    objects = [node("n", cpu="1"), P.times(3), pod("other").req(cpu="1").select(disk="ssd")]
    answers = run_suggest(objects, None, costs=costs_for("request", "nodeSelector")).answers
    assert [(each.pods, len(each.alike)) for each in answers] == [
        (("default/p-0",), 2),
        (("default/other",), 0),
    ]


def test_step_kind_without_cost_is_not_offered():
    [answer] = run_suggest([BIG.taint("dedicated"), P], costs=StepCosts(costs={})).answers
    assert (answer.answer, answer.menu) == ("nothing", 0)


@pytest.mark.parametrize(
    "objects, name",
    [
        pytest.param([BIG.taint("dedicated"), P], "p", id="a toleration"),
        pytest.param([node("n", cpu="1500m"), P], "p", id="a request"),
        pytest.param([*ZONES, SPREAD], "p", id="a skew"),
        pytest.param([node("n", cpu="4"), group("g", gang=3), MEMBER.times(3)], "g", id="a gang"),
        pytest.param([BIG.cordoned(), P], "p", id="a cordon"),
        pytest.param(
            [node("n", cpu="2"), pod("old").req(cpu="2").on("n").priority(10).terminating(minutes_ago=60), P],
            "p",
            id="terminating pod",
        ),
        pytest.param([*FULL, P], "p", id="a node"),
    ],
)
def test_applying_suggested_changes_places_pod(objects, name):
    snapshot = cluster(*objects)
    [answer] = run_suggest(objects, name).answers
    for suggestion in answer.suggestions:
        document = yaml.safe_load(yaml.safe_dump(suggestion.changes))
        changed = apply_changes(snapshot, read_changes("changes.yaml", document))
        plan = solve(with_daemons_and_budgets(snapshot, changed)[0], OPTIONS)
        assert not plan.placed().keys().isdisjoint(answer.pods)


def test_kept_pods_come_first_and_are_never_evicted():
    """The low-priority pod displaces the high-priority one, and the running pod stays."""
    objects = [
        node("n", cpu="2"),
        node("m", cpu="2"),
        pod("low").req(cpu="2").priority(1),
        pod("high").req(cpu="2").priority(9),
        pod("v").req(cpu="2").on("m"),
    ]
    snapshot = replace(cluster(*objects), kept=("default/low", "default/v"))
    plan = solve(snapshot, OPTIONS)
    assert (plan.placed(), plan.evictions) == ({"default/low": "n"}, ())
    assert plan.tiers[0].model_dump() == {
        "proof": "counted",
        "name": "kept",
        "sense": "max",
        "value": 1,
        "bound": 1,
        "proven": True,
    }


def test_answer_is_open_without_time():
    snapshot = cluster(BIG.taint("dedicated"), P)
    no_time = replace(OPTIONS, time_limit=1e-6)
    [answer] = suggest(snapshot, ["p"], SuggestOptions(), no_time).answers
    assert (answer.answer, answer.complete, answer.suggestions) == ("open", False, ())


@pytest.mark.slow
@pytest.mark.parametrize("limit", [1, 3, 8, 20])
def test_no_expensive_call_starts_after_the_time_limit(monkeypatch, limit):
    """The fake clock shows the number of expensive calls so far, so each of them takes one second."""
    started = []

    def counted(function):
        def call(*args, **kwargs):
            started.append(function.__name__)
            return function(*args, **kwargs)

        return call

    for name in ("question.menu_of", "trial.placeable", "trial.solve_round"):
        path = f"kubestow.planners.suggest.{name}"
        monkeypatch.setattr(path, counted(resolve_name(path)))
    for module in (core, proven_core):
        monkeypatch.setattr(module, "placeable", counted(module.placeable))
    distinct_pods = [pod(f"p{k}").req(cpu=f"{1000 + k}m") for k in range(200)]
    replicas = [pod(f"replica-{k}").req(cpu="2") for k in range(2)]
    snapshot = cluster(BIG.taint("dedicated"), *distinct_pods, *replicas)
    with use_clock(lambda: float(len(started))):
        document = suggest(snapshot, None, SuggestOptions(), replace(OPTIONS, time_limit=limit))
    assert len(started) == limit
    assert len(document.answers) == len(distinct_pods) + 1  # the replicas share one answer
    # `menu` is the number of steps that were offered for a pod, and 0 if the pod was not examined.
    examined = [answer for answer in document.answers if answer.menu > 0]
    skipped = [answer for answer in document.answers if answer.menu == 0]
    assert any(answer.alike for answer in examined)  # the replicas, as the largest class, come first
    assert {(answer.answer, answer.complete) for answer in skipped} == {("open", False)}
    second_section = suggest_report(document).renderables[1]
    assert any("raise --time-limit" in str(line) for line in second_section.summary)


def test_hopeless_pod_is_answered_before_a_trial_uses_up_the_time(monkeypatch):
    """Above 30 nodes, all pods are first screened by quick proofs that need no trial (a solve with changes).

    That shows that no toleration helps p, whose selector matches no node. The replicas come first otherwise,
    and their one trial uses up the time.
    """
    trials = []

    def slow_changes(snapshot, changes):
        trials.append(changes)
        return apply_changes(snapshot, changes)

    monkeypatch.setattr("kubestow.planners.suggest.trial.apply_changes", slow_changes)
    nodes = [node(f"n{k}", cpu="8").taint("dedicated") for k in range(31)]
    replicas = [pod(f"replica-{k}").req(cpu="2") for k in range(2)]
    snapshot = cluster(*nodes, *replicas, P.select(disk="ssd"))
    with use_clock(lambda: 100.0 * len(trials)):
        document = suggest(snapshot, None, SuggestOptions(costs=costs_for("toleration")), OPTIONS)
    answers = {answer.subject: answer.answer for answer in document.answers}
    assert (answers["Pod default/p"], len(trials)) == ("nothing", 1)


def test_core_search_starts_no_query_after_the_cutoff():
    snapshot = replace(cluster(BIG.taint("dedicated"), P), asked=("default/p",))
    with use_clock(lambda: 1.0), pytest.raises(OutOfTime):
        core.CoreSearch(snapshot, [], OPTIONS, None, Deadline(1.0)).find_core(None)


def test_missing_claim_is_answered_without_a_trial():
    raw = [*ecosystem.nodes(a1x=4), *ecosystem.pods("p", 1, volumes=[LOST_VOLUME])]
    [answer] = suggest(snapshot_of(raw), ["p-0"], SuggestOptions(), OPTIONS).answers
    assert (answer.answer, answer.trials) == ("nothing", 0)
    assert answer.blocking == ("PersistentVolumeClaim lost is not in the input",)


def test_spread_can_count_one_revision_or_usable_nodes():
    old = pod("old").label(app="web", **{"pod-template-hash": "1"}).priority(10).on("a")
    new = P.label(app="web", **{"pod-template-hash": "2"}).spread("zone", select={"app": "web"})
    objects = [node("a", cpu="8", zone="a"), node("b", cpu="8", zone="b").taint("gpu"), old, new]
    [answer] = run_suggest(objects, costs=costs_for("matchLabelKeys", "nodeTaintsPolicy")).answers
    assert sorted(step_kinds(answer)) == [["matchLabelKeys"], ["nodeTaintsPolicy"]]


@pytest.mark.parametrize("spare, steps", [(1, [["move"]]), (0, [])])
def test_pod_is_moved_only_if_it_fits_elsewhere(spare, steps):
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "web", "controller": True}
    [web] = ecosystem.pods("web", 1, nodeName="a1x", restartPolicy="Always")
    web["metadata"]["ownerReferences"] = [owner]
    pinned = ecosystem.pods("p", 1, nodeSelector={ecosystem.HOST: "a1x"})
    snapshot = snapshot_of([*ecosystem.nodes(a1x=1, a1y=spare), web, *pinned])
    [answer] = suggest(snapshot, ["p-0"], SuggestOptions(costs=costs_for("move")), OPTIONS).answers
    assert step_kinds(answer) == steps
    assert all(item.kubectl[1].endswith("/default/pods/web-0/eviction -f -") for item in answer.suggestions)


def test_quick_trial_keeps_the_best_plan_and_claims_no_proof(monkeypatch):
    """In large rounds, a quick trial only adds the pod to the best plan instead of solving the round again.

    Its failures prove nothing, so a cheaper suggestion may exist.
    """
    snapshot = cluster(node("n", cpu="2"), BIG.taint("dedicated"), P, pod("first").req(cpu="2").priority(20))
    monkeypatch.setattr("kubestow.planners.suggest.question.SMALL_NODES", 0)
    monkeypatch.setattr("kubestow.planners.suggest.question._MIN_ROUNDS", 10**9)
    best = suggest(snapshot, ["p"], SuggestOptions(), OPTIONS).answers[0].suggestions[0]
    assert ([step.kind for step in best.steps], best.placed) == (["toleration"], {"default/p": "big"})
    assert (best.left_out, best.cheapest, best.proven) == ((), False, False)


def test_no_copy_of_a_node_is_tried_if_all_lack_a_label():
    objects = [BIG, node("off", cpu="8").cordoned(), P.select(disk="ssd")]
    [answer] = run_suggest(objects, costs=costs_for("addNode", "uncordon")).answers
    assert (answer.answer, answer.trials, answer.blocking) == ("nothing", 0, ("nodeSelector disk=ssd",))


def test_step_that_adds_a_spread_domain_does_not_rule_out_the_sets_without_it():
    # Without the selector, zone b counts and is the only choice, but an urgent pod needs its node.
    urgent = pod("urgent").req(cpu="2").priority(99)
    objects = [
        *(node(name, cpu="2", zone="a").label(pool="x") for name in ("a-1", "a-2")),
        node("b-1", cpu="2", zone="b"),
        pod("peer").label(app="p").priority(99).on("a-1"),
        pod("foe").label(app="foe").priority(99).on("a-2"),
        *(urgent.named(f"for-{name}").select(hostname=name) for name in ("a-1", "b-1")),
        P.label(app="p").select(pool="x").spread("zone").anti("hostname", {"app": "foe"}),
    ]
    costs = costs_for("nodeSelector", "podAntiAffinity")
    [answer] = run_suggest(objects, others_may_wait=True, costs=costs).answers
    assert step_kinds(answer) == [["podAntiAffinity"]]


def test_master_problem_orders_the_steps_of_a_large_gang():
    step = Step(kind="minCount", object="", text="", cost=0, series="gang")
    menu = Menu(tuple(replace(step, cost=1000 * level, level=level) for level in range(1, 3000)))
    master = MasterProblem(menu, seed=0)
    master.require_one(menu.steps[6:])
    assert master.cheapest() == (menu.steps[6],)


@pytest.mark.parametrize("min_count", [50, 2**31 - 1])
def test_min_count_above_the_members_has_no_steps_of_its_own(min_count):
    objects = [node("n", cpu="4"), group("g", gang=min_count), MEMBER.times(3)]
    [answer] = run_suggest(objects, "g", costs=costs_for("minCount"), alternatives=1).answers
    [suggestion] = answer.suggestions
    assert suggestion.cost == 3 * (min_count - 2)
    assert [step.text for step in suggestion.steps] == [f"minCount 2 instead of {min_count}"]
