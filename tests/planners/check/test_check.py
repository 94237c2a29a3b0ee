"""`kubestow check` accepts unmodified documents and rejects tampered ones."""

import copy
import json
import sys
from dataclasses import replace

import pytest
from click.testing import CliRunner
from support.assertions.plans import failure_report
from support.builders.core import budget, cluster, group, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on
from support.generators.devices import tiny_devices
from support.generators.why import OPTIONS
from support.oracle import placing

from kubestow.cli import main
from kubestow.comparison.compare import compare
from kubestow.diagnosis.why.question import why
from kubestow.framework.build import build_cluster
from kubestow.models.errors import KubestowError
from kubestow.models.eviction_limits import EvictionLimits, PodSelector
from kubestow.models.kubernetes.storage import PersistentVolume
from kubestow.planners.check.documents import check_document
from kubestow.planners.check.exhaustive import MAX_NODES, places_any
from kubestow.planners.check.recount import counting_errors
from kubestow.solver.api import solve

P = pod("p").req(cpu="2").priority(10)
GUARDED = [
    node("n", cpu="2"),
    pod("v").req(cpu="2").label(app="v").guard(1000).on("n"),
    budget("k", allowed=0, app="v"),
    node("m", cpu="2").taint("dedicated", "gpu"),
    P,
]
SPREAD = [
    node("a", cpu="8", zone="a"),
    node("b", cpu="1", zone="b"),
    pod("v").label(app="p").on("a").priority(10),
    P.label(app="p").spread("zone"),
]
ANTI_AFFINITY = [
    node("a", cpu="8", zone="a"),
    pod("v").label(app="v").on("a").priority(10),
    P.anti("zone", {"app": "v"}),
]
NO_AFFINITY_TARGET = [node("a", cpu="8", zone="a"), node("b", cpu="8"), P.affinity("zone", {"app": "none"})]
ONE_OF_TWO_FITS = [node("n", cpu="2"), pod("w").req(cpu="1").on("n"), P, P.named("q")]
SPREAD_WITH_UNPLACEABLE_POD = [*SPREAD, P.named("q").req(cpu="100").label(app="p")]
"""Pod q could raise the spread constraint's minimum, but it fits no node."""
GANG = [
    node("a", cpu="4").label(rack="r1"),
    group("g", "rack", gang=3),
    pod("m").req(cpu="2").member("g").times(3),
]


# Placing p costs q, which has a higher priority, its place.
COSTLY = [node("n", cpu="2"), P, P.named("q").priority(20)]
# p fits only if v is evicted.
EVICTING = [node("n", cpu="2"), pod("v").req(cpu="2").on("n"), P]

# The smallest well-formed answer and core row, which the tests of malformed documents damage.
IMPOSSIBLE = {
    "answer": "impossible",
    "subject": "Pod default/p",
    "pods": ["default/p"],
    "core": [],
    "proof": {"kind": "search"},
}
CORE_ROW = {
    "kind": "request",
    "object": "Pod default/p",
    "field": "f",
    "text": "t",
    "without": {"others": "standing", "placed": {}, "evicted": [], "steps": [], "allocations": []},
}


def why_document(objects, name="p"):
    """Return the JSON output of `explain --why`."""
    return json.loads(json.dumps(why(cluster(*objects), name, OPTIONS)))


def failed_claims(objects, answer):
    return [item.claim for item in check_document(cluster(*objects), answer) if item.holds is False]


@pytest.mark.parametrize(
    "objects, name",
    [
        pytest.param(GUARDED, "p", id="by counting"),
        pytest.param(SPREAD, "p", id="by counting domains of a constraint"),
        pytest.param(ANTI_AFFINITY, "p", id="by unevictable pods"),
        pytest.param(NO_AFFINITY_TARGET, "p", id="by a missing affinity target"),
        pytest.param(SPREAD_WITH_UNPLACEABLE_POD, "p", id="by search"),
        pytest.param(GANG, "g", id="a group by domain"),
        pytest.param(ONE_OF_TWO_FITS, "q", id="at a cost"),
        pytest.param([node("n"), P], "p", id="placed"),
    ],
)
def test_unmodified_why_answer_passes(objects, name):
    findings = check_document(cluster(*objects), why_document(objects, name))
    *checked, unexamined = findings
    assert checked
    unchecked_claims = {item.claim for item in checked if item.holds is None}
    assert all(item.holds is not False for item in checked)
    assert unchecked_claims <= {"that plan is the best one without it"}
    assert unexamined.holds is None
    assert "status" in unexamined.claim or "roundsAsked" in unexamined.claim


def _set(path, value):
    """Return a function that sets the field at `path` in a document."""

    def change(answer):
        *parents, last = path
        for step in parents:
            answer = answer[step]
        answer[last] = value

    return change


@pytest.mark.parametrize(
    "objects, change",
    [
        pytest.param(GUARDED, _set(["proof", "nodes", 0, "held"], "1"), id="held amount"),
        pytest.param(GUARDED, _set(["proof", "nodes", 0, "wanted"], "3"), id="requested amount"),
        pytest.param(GUARDED, _set(["proof", "nodes", 0, "resource"], "memory"), id="the resource"),
        pytest.param(GUARDED, lambda answer: answer["core"].append(answer["core"][0]), id="duplicate rule"),
        pytest.param(GUARDED, _set(["proof", "staying"], []), id="the unevictable pods"),
        pytest.param(GUARDED, lambda answer: answer["proof"]["nodes"].pop(), id="omitted node"),
        pytest.param(GUARDED, _set(["proof", "nodes", 1, "reason"], 0), id="a node under another rule"),
        pytest.param(GUARDED, _set(["pods", 0], "default/x"), id="the subject"),
        pytest.param(GUARDED, _set(["core", 0, "text"], "guard of 7"), id="the text of a rule"),
        pytest.param(GUARDED, lambda answer: answer["core"].pop(), id="omitted rule"),
        pytest.param(
            GUARDED, lambda answer: answer["core"][-1]["without"]["steps"].pop(), id="the step that places it"
        ),
        pytest.param(
            GUARDED, _set(["core", 0, "without", "steps", -1, "node"], "m"), id="a step to another node"
        ),
        pytest.param(
            GUARDED, _set(["core", 0, "without", "placed"], {"default/p": "m"}), id="the witness's placement"
        ),
        pytest.param(
            GUARDED, _set(["core", 0, "without", "evicted"], ["default/p"]), id="the witness's victims"
        ),
        pytest.param(
            SPREAD_WITH_UNPLACEABLE_POD,
            lambda answer: answer["core"].pop(),
            id="a rule of a core that search found",
        ),
        pytest.param(SPREAD, _set(["proof", "nodes", 0, "counted"], 2), id="the spread count"),
        pytest.param(SPREAD, _set(["proof", "nodes", 0, "minimum"], -1), id="the minimum"),
        pytest.param(SPREAD, _set(["proof", "nodes", 0, "domain"], "b"), id="a domain"),
        pytest.param(ANTI_AFFINITY, _set(["proof", "staying"], []), id="the anti-affinity pods"),
        pytest.param(
            ONE_OF_TWO_FITS, lambda answer: answer["evidence"]["steps"].pop(), id="the steps of a plan"
        ),
        pytest.param(GUARDED, _set(["priority"], 11), id="its priority"),
        pytest.param(GUARDED, _set(["core", 0, "facts", "guard"], 7), id="a fact of a rule"),
        pytest.param(SPREAD, _set(["core", 0, "counts", "minimum"], 7), id="a count of a rule"),
        pytest.param(COSTLY, _set(["leftOut"], []), id="the displaced pods"),
        pytest.param(COSTLY, _set(["spared"], ["default/v"]), id="the spared victims"),
        pytest.param(COSTLY, _set(["tier", "with"], 1), id="the tier's value"),
        pytest.param(COSTLY, _set(["tier"], None), id="no tier that differs"),
        pytest.param(COSTLY, _set(["placed"], {"default/p": "m"}), id="the placement"),
        pytest.param(
            COSTLY, lambda answer: answer["bestEvidence"]["steps"].pop(), id="the best plan's steps"
        ),
        pytest.param(EVICTING, _set(["victims"], []), id="the victims"),
    ],
)
def test_tampered_why_answer_fails(objects, change):
    answer = why_document(objects)
    assert not failed_claims(objects, answer)
    changed = copy.deepcopy(answer)
    change(changed)
    assert failed_claims(objects, changed)


def test_added_affinity_target_refutes_core():
    answer = why_document(NO_AFFINITY_TARGET)
    late = [*NO_AFFINITY_TARGET, pod("late").label(app="none")]
    assert "no plan places it while all of them apply" in failed_claims(late, answer)


def test_added_preemptor_refutes_core():
    """A pod added after the answer was computed may evict the victim."""
    answer = why_document(GUARDED)
    late = [*GUARDED, pod("late").priority(2000)]
    claims = failed_claims(late, answer)
    assert "no plan places it while all of them apply" in claims


@pytest.mark.parametrize(
    "answer, message",
    [
        ({"answer": "impossible"}, "not valid output of `kubestow explain --why -o json`"),
        ({**IMPOSSIBLE, "subject": "Pod default/x"}, "there is no pod"),
        ({**IMPOSSIBLE, "subject": 5}, "subject: Input should be"),
        ({**IMPOSSIBLE, "pods": [5]}, "pods.0: Input should be"),
        ({**IMPOSSIBLE, "answer": "perhaps"}, "perhaps"),
        ({**IMPOSSIBLE, "proof": {"kind": "faith"}}, "proof.kind"),
        ({key: IMPOSSIBLE[key] for key in IMPOSSIBLE if key != "core"}, "core: Field required"),
        (
            {**IMPOSSIBLE, "core": [{**CORE_ROW, "without": {**CORE_ROW["without"], "others": "asleep"}}]},
            "without.others",
        ),
        ({"steps": 3}, "not valid output of `kubestow solve`"),
        ({"optimal": "x"}, "not valid output of `kubestow solve`"),
        ({"optimal": [1]}, "not valid output of `kubestow solve`"),
    ],
)
def test_malformed_document_raises(answer, message):
    with pytest.raises(KubestowError, match=message):
        check_document(cluster(*GUARDED), answer)


# -- plans --


def test_summary_of_the_plan_without_violations_is_reported_as_not_checked():
    document = solve(cluster(*GUARDED), OPTIONS).model_dump(by_alias=True)
    summary = {"scheduled": 999, "evictions": 0, "proven": True, "firstDifference": None, "loss": 0}
    findings = check_document(cluster(*GUARDED), document | {"withoutViolations": summary})
    assert [item.holds for item in findings if "withoutViolations" in item.claim] == [None]


def test_a_plan_is_replayed_and_its_bounds_are_counted():
    plan = solve(cluster(*GUARDED), OPTIONS)
    *findings, unexamined = check_document(cluster(*GUARDED), plan.model_dump(by_alias=True))
    assert all(item.holds for item in findings)
    assert (unexamined.holds, unexamined.explanation) == (None, "not examined")
    assert unexamined.claim.startswith("stats: ")
    assert "scheduled[priority=10] is at most 0" in [item.claim for item in findings]


@pytest.mark.parametrize(
    "limits",
    [
        pytest.param(EvictionLimits(evictions=0), id="no evictions"),
        pytest.param(EvictionLimits(never=(PodSelector.parse("default:"),)), id="namespace is never evicted"),
    ],
)
def test_a_plan_within_limits_holds(limits):
    answer = solve(cluster(*EVICTING), replace(OPTIONS, limits=limits)).model_dump(by_alias=True)
    assert not answer["bindings"]
    assert failed_claims(EVICTING, answer) == []


def test_plan_with_missing_step_fails():
    answer = solve(cluster(*ONE_OF_TWO_FITS), OPTIONS).model_dump(by_alias=True)
    answer["steps"] = answer["steps"][:-1]
    assert failed_claims(ONE_OF_TWO_FITS, answer) == ["the steps form the stated plan"]


def test_bound_known_only_to_solver_is_unchecked():
    answer = solve(cluster(*ONE_OF_TWO_FITS), OPTIONS).model_dump(by_alias=True)
    findings = {item.claim: item.holds for item in check_document(cluster(*ONE_OF_TWO_FITS), answer)}
    assert findings["scheduled[priority=10] is at most 1"] is None


def test_plan_with_partial_gang_fails():
    """Part of a gang cannot start, whatever the document claims."""
    objects = [*GANG, node("b", cpu="2").label(rack="r1")]
    answer = solve(cluster(*objects), OPTIONS).model_dump(by_alias=True)
    assert not failed_claims(objects, answer)
    answer["steps"] = answer["steps"][:1]
    for admissible in (True, False):
        answer["stats"] = {**answer["stats"], "admissible": admissible}
        assert failed_claims(objects, answer)


def test_false_inadmissible_flag_fails():
    answer = solve(cluster(*ONE_OF_TWO_FITS), OPTIONS).model_dump(by_alias=True)
    answer["stats"] = {**answer["stats"], "admissible": False}
    assert failed_claims(ONE_OF_TWO_FITS, answer) == ["the plan is not admissible"]


def test_missing_objects_are_reported_as_unchecked():
    answer = solve(cluster(*ONE_OF_TWO_FITS), OPTIONS).model_dump(by_alias=True)
    findings = {
        c.claim: c.holds for c in check_document(cluster(*ONE_OF_TWO_FITS), {**answer, "objects": None})
    }
    assert findings["objects match the steps"] is None


@pytest.mark.parametrize(
    "change, claim",
    [
        pytest.param(_set(["tiers", 0, "optimal"], 99), "the tier table", id="value in the tier table"),
        pytest.param(_set(["firstDifference"], "fallback"), "firstDifference", id="the first difference"),
        pytest.param(
            _set(["pods"], [{"pod": "default/p", "greedy": None, "optimal": "n"}]),
            "the pod table",
            id="a pod",
        ),
        pytest.param(
            _set(
                ["withoutEvictions", "pods"], [{"pod": "default/p", "optimal": "n", "withoutEvictions": "n"}]
            ),
            "the pods that rely",
            id="pod that relies on evictions",
        ),
    ],
)
def test_tampered_comparison_table_fails(change, claim):
    round_ = cluster(*EVICTING)
    answer = json.loads(compare(round_, OPTIONS, without_evictions=True).model_dump_json(by_alias=True))
    assert not failed_claims(EVICTING, answer)
    change(answer)
    [failure] = failed_claims(EVICTING, answer)
    assert failure.startswith(claim)


# -- the search without a solver --


def test_a_large_round_is_not_searched():
    many = cluster(*[node(f"n{k}") for k in range(MAX_NODES + 1)], P)
    assert places_any(build_cluster(replace(many, asked=("default/p",)))) is None


PAIRED = [
    node("n"),
    device_class(),
    slice_on("n", gpu("x", model="one"), gpu("y", model="two")),
    claim("pair", request("r", count=2), match="model"),
    pod_with_claims("p", "pair"),
]
"""The claim requests two GPUs of one model, but the two GPUs differ."""


def test_device_core_is_verified_by_exhaustive_search():
    answer = why_document(PAIRED)
    assert answer["proof"]["kind"] == "search"
    assert {row["kind"] for row in answer["core"]} == {"deviceRequest", "deviceConstraint"}
    findings = {item.claim: item for item in check_document(cluster(*PAIRED), answer)}
    assert (
        findings["no plan places it while all of them apply"].explanation
        == "exhaustive search over step orders"
    )
    assert all(item.holds for item in findings.values() if not item.claim.startswith("fields other than"))


@pytest.mark.parametrize("field", ["device", "pool", "driver"])
def test_witness_with_unknown_device_fails(field):
    answer = why_document(PAIRED)
    answer["core"][1]["without"]["allocations"][0]["devices"][0][field] = "no-such"
    [failure] = failed_claims(PAIRED, answer)
    assert failure.startswith("placeable without this rule")


@pytest.mark.parametrize("kind", ["deviceRequest", "deviceConstraint"])
def test_incomplete_device_core_fails(kind):
    """Neither rule blocks the pod alone, so the search finds an allocation."""
    answer = why_document(PAIRED)
    answer["core"] = [row for row in answer["core"] if row["kind"] != kind]
    assert len(answer["core"]) == 1
    assert "no plan places it while all of them apply" in failed_claims(PAIRED, answer)


@pytest.mark.parametrize("seed", range(24))
def test_device_search_matches_oracle(seed):
    snapshot, compared = tiny_devices(seed), False
    for info in build_cluster(snapshot).pods:
        queried = build_cluster(replace(snapshot, asked=(info.key,)))
        if info.index not in queried.pending or (verdict := places_any(queried)) is None:
            continue
        assert verdict == placing.places_any(queried), failure_report(
            snapshot, f"{info.key} has a place: {verdict}"
        )
        compared = True
    if not compared:
        pytest.skip("the search handles the claims of no pending pod")


@pytest.mark.parametrize(
    "objects",
    [
        pytest.param([claim("c", request("r", mode="All")), pod_with_claims("p", "c")], id="all devices"),
        pytest.param([claim("c", request("r", admin=True)), pod_with_claims("p", "c")], id="admin access"),
        pytest.param(
            [claim("c"), pod_with_claims("p", "c"), pod_with_claims("q", "c")], id="a claim of two pods"
        ),
        pytest.param(
            [claim("c", has=[("r", "n", "x")], at="n"), pod_with_claims("p", "c")], id="allocated claim"
        ),
    ],
)
def test_unsupported_claims_are_not_searched(objects):
    snapshot = cluster(node("n"), device_class(), slice_on("n", gpu("x")), *objects)
    assert places_any(build_cluster(replace(snapshot, asked=("default/p",)))) is None


# -- the command --


@pytest.mark.parametrize(
    "change, code",
    [
        pytest.param(lambda text: text, 0, id="unmodified"),
        pytest.param(lambda text: text.replace('"2"', '"1"'), 1, id="amounts of 2 in the proof become 1"),
    ],
)
def test_exit_code_reports_verdict(change, code):
    explained = CliRunner().invoke(main, ["explain", "guard-service", "promo-0", "--why", "-o", "json"])
    result = CliRunner().invoke(main, ["check", "-", "-o", "json"], input=change(explained.stdout))
    assert result.exit_code == code, result.output
    assert json.loads(result.stdout)["holds"] == (code == 0)


@pytest.mark.parametrize(
    "text, line",
    [
        ('{"a"', "is not JSON"),
        ("[]", "is not a kubestow result"),
        ("a: [", "is not YAML"),
        ('{"optimal": "x"}', "error: -: not valid output of `kubestow solve`"),
        ('{"answer": "placed", "subject": 5}', "placed.subject: Input should be"),
    ],
)
def test_bad_input_is_one_line(text, line):
    result = CliRunner().invoke(main, ["check", "-", "guard-service"], input=text)
    assert result.exit_code == 2
    assert line in result.stderr


@pytest.mark.parametrize("text", ['{"optimal": "x"}', '{"optimal": [1]}', '{"instance": 5}'])
def test_document_without_instance_is_one_line_error(text):
    result = CliRunner().invoke(main, ["check", "-"], input=text)
    assert result.exit_code == 2
    assert "does not name its INSTANCE" in result.stderr


@pytest.mark.parametrize(
    "files, arguments, message",
    [
        pytest.param({}, ["guard-service", "plan.json"], "'guard-service' does not exist", id="an instance"),
        pytest.param(
            {"r.yaml": "kind: Node\n---\nkind: Pod\n"}, ["r.yaml", "plan.json"], "must hold one", id="a round"
        ),
        pytest.param(
            {"r.yaml": "apiVersion: v1\nkind: List\nitems: []\n"},
            ["r.yaml", "plan.json"],
            "r.yaml: is a Kubernetes object, not a kubestow result",
            id="a list of objects",
        ),
    ],
)
def test_swapped_arguments_are_explained_in_one_line(files, arguments, message, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    for name, text in files.items():
        (tmp_path / name).write_text(text)
    result = CliRunner().invoke(main, ["check", *arguments])
    assert result.exit_code == 2
    assert message in result.stderr
    assert "takes the result first, then its input" in result.stderr
    assert result.stderr.count("\n") == 1


@pytest.mark.parametrize("operator", ["Lt", "Gt"])
def test_comparing_toleration_does_not_tolerate_an_equal_value(operator):
    objects = node("n").taint("sla", "900"), P.tolerate("sla", "900", operator=operator)
    snapshot = cluster(*objects, gates="TaintTolerationComparisonOperators=true")
    answer = json.loads(json.dumps(why(snapshot, "p", OPTIONS)))
    assert answer["proof"]["kind"] == "counting"
    assert all(item.holds is not False for item in check_document(snapshot, answer))


@pytest.mark.parametrize("operator, value", [("Lt", "901"), ("Gt", "899")])
def test_proof_fails_if_a_comparing_toleration_tolerates_the_taint(operator, value):
    tainted = node("n").taint("sla", "900")
    answer = why_document([tainted, P])
    snapshot = cluster(
        tainted, P.tolerate("sla", value, operator=operator), gates="TaintTolerationComparisonOperators=true"
    )
    errors = counting_errors(snapshot, "default/p", answer["core"], answer["proof"])
    assert list(errors) == ["n: the taint is tolerated"]


def test_answer_about_a_cluster_with_many_possible_victims_is_checked():
    names = ["a", "b", "c", "d"]
    victims = [pod(f"{name}{k}").on(name) for name in names for k in range(100)]
    objects = [*(node(name, cpu="1") for name in names), *victims, P]
    assert not failed_claims(objects, why_document(objects))


def test_exhaustive_search_distinguishes_which_pod_follows_an_eviction():
    # The only plans bind `low` beside v, evict v for `high`, and bind the target after `low`.
    # Both join team x in their zone. `other` is a pod of that team that never leaves zone b, so after v's
    # eviction neither can start in zone a as the first pod of the team.
    team_pod = pod("p").label(team="x").req(cpu="1").affinity("zone", {"team": "x"})
    snapshot = cluster(
        node("n", cpu="4", zone="a"),
        node("full", cpu="0", zone="b"),
        pod("v").label(team="x").req(cpu="3").on("n"),
        pod("other").label(team="x").priority(100).on("full"),
        team_pod.named("high").priority(10),
        team_pod.named("low").label(role="low"),
        pod("target").req(cpu="1").affinity("zone", {"role": "low"}),
    )
    assert places_any(build_cluster(replace(snapshot, asked=("default/target",))))


def test_recount_ignores_the_fields_of_a_volume_affinity():
    term = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["other"]}]}
    spec = {"nodeAffinity": {"required": {"nodeSelectorTerms": [term]}}}
    volume = PersistentVolume.model_validate({"metadata": {"name": "disk"}, "spec": spec})
    snapshot = replace(cluster(node("n"), P), persistent_volumes=(volume,))
    core = [{"kind": "volumeReach", "facts": {"volume": "disk"}}]
    proof = {"staying": [], "nodes": [{"node": "n", "reason": 0}]}
    errors = counting_errors(snapshot, "default/p", core, proof)
    assert list(errors) == ["n: the volume is accessible from this node"]


@pytest.mark.parametrize(
    "running, pending",
    [
        pytest.param(pod("v").req(cpu="3"), P, id="request"),
        pytest.param(pod("v"), P.affinity("zone", {"app": "none"}), id="affinity"),
        pytest.param(pod("v").label(app="v"), P.anti("zone", {"app": "v"}), id="anti-affinity"),
        pytest.param(pod("v").anti("zone", {"app": "p"}), P.label(app="p"), id="running anti-affinity"),
        pytest.param(pod("v").label(app="p"), P.label(app="p").spread("zone"), id="spread"),
    ],
)
def test_recount_reads_each_pod_a_few_times(running, pending):
    def count_lines(n_nodes):
        names = [f"n{k}" for k in range(n_nodes)]
        objects = [node("small", cpu="1", zone="small"), pending]
        for name in names:
            objects += node(name, cpu="4", zone=name), running.named(name).priority(10).on(name)
        snapshot, answer = cluster(*objects), why_document(objects)
        assert answer["proof"]["kind"] == "counting"
        lines = []

        def trace(frame, event, argument):
            lines.append(event)
            return trace

        previous = sys.gettrace()
        sys.settrace(trace)
        try:
            errors = list(counting_errors(snapshot, "default/p", answer["core"], answer["proof"]))
        finally:
            sys.settrace(previous)
        assert not errors
        return len(lines)

    assert count_lines(40) < 2.2 * count_lines(20)


def test_other_core_cannot_be_proven_for_another_pod():
    objects = [node("n", cpu="1"), P, P.named("q").req(cpu="3")]
    answer = why_document(objects)
    proof_for_q = why_document(objects, "q")["proof"]
    answer["otherCores"] = [{"core": answer["core"], "proof": proof_for_q, "pods": ["default/q"]}]
    assert failed_claims(objects, answer) == ["no plan places it while all of them apply"]


def test_core_cannot_cite_a_host_port_that_the_pod_does_not_request():
    holder = pod("v").host_port(80).priority(10).on("n")
    answer = why_document([node("n"), holder, P.host_port(80)])
    assert "Pod default/p: hostPort 80/TCP" in failed_claims([node("n"), holder, P], answer)
