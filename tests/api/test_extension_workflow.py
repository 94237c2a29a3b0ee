"""Extensions in `why`, `check`, exports and studies, and the reports of their mistakes."""

import json
import pickle

import numpy as np
import pytest
from click.testing import CliRunner
from support.docs.extensions import EXAMPLE

import kubestow as ks
from kubestow.commands.check import check
from kubestow.encoders.family import Family

HALL = EXAMPLE.hall


def power_feed(encode=EXAMPLE.encode_feeds, **hooks):
    return ks.constraint(EXAMPLE.PowerFeed, Family("PowerFeed", lambda problem: True, encode, **hooks))


@pytest.mark.parametrize(
    "encode, message",
    [
        (lambda ctx: {}["rack"], "raised KeyError"),
        (lambda ctx: ctx.model.maximize(sum(ctx.counts.values())), "ks.tier"),
        (lambda ctx: ctx.goal("x", "min", ctx.placed(ctx.problem.classes)), "ks.tier"),
        (lambda ctx: ctx.model.new_int_var(1, 0, "empty"), "CP-SAT rejects"),
    ],
)
@pytest.mark.parametrize("pods", [1, 5])
def test_encoder_mistake_names_the_rule(encode, message, pods):
    with power_feed(encode), pytest.raises(ks.KubestowError, match=f"constraint PowerFeed: .*{message}"):
        ks.solve(ks.cluster(EXAMPLE.nodes, EXAMPLE.database.times(pods)), workers=1)


@pytest.mark.parametrize(
    "filter_all",
    [lambda *_: 1 / 0, lambda *_: None, lambda *_: np.zeros(9), lambda *_: [7] * 4],
)
def test_filter_mistake_names_the_rule(filter_all):
    rule = ks.constraint(type("Broken", (EXAMPLE.PowerFeed,), {"filter_all": filter_all}), EXAMPLE.POWER)
    with rule, pytest.raises(ks.KubestowError, match="constraint PowerFeed: filter_all"):
        ks.greedy(HALL)


@pytest.mark.parametrize("value", [101, -1, 0.5])
def test_invalid_score_is_used_with_a_warning(value):
    plugin = ks.score_plugin(type("Broken", (EXAMPLE.PreferUsed,), {"score": lambda *_: value}))
    with plugin, pytest.warns(UserWarning, match="score plugin PreferUsed: .* from 0 to 100"):
        assert ks.greedy(HALL).placed


def test_score_may_have_any_range_before_it_is_normalised():
    class Last(EXAMPLE.PreferUsed):
        def score(self, data, state, i, nodes):
            return 1000.0 * nodes - 500

        def normalize(self, data, scores):
            return 100 * (scores == scores.max())

    with ks.score_plugin(Last, weight=5):
        assert set(ks.greedy(HALL).placed.values()) == {"n-2", "n-3"}


def test_filter_may_read_annotations():
    class Annotated(EXAMPLE.SolarOnly):
        def verdicts(self, i):
            return [bool(self.cluster.pods[i].pod.metadata.annotations)] * self.cluster.n_nodes

    cluster = ks.cluster(ks.node("n"), ks.pod("a").annotate("held", "yes"), ks.pod("b"))
    with ks.constraint(Annotated):
        assert list(ks.solve(cluster, workers=1).placed) == ["default/b"]


def test_why_names_the_rule_and_check_confirms_it():
    cluster = ks.cluster(
        EXAMPLE.nodes[0], EXAMPLE.database.on("n-0").times(2), EXAMPLE.database.named("third")
    )
    with power_feed():
        answer = ks.why(cluster, "third", workers=1)
    assert answer.document["answer"] == "impossible"
    assert "Plugin PowerFeed" in [rule["object"] for rule in answer.document["core"]]
    assert ks.check(answer).holds


@pytest.mark.parametrize("app, cpu, named", [("database", "1", True), ("web", "3", False)])
def test_why_names_the_rule_behind_a_cost(app, cpu, named):
    third = ks.pod("third").label(app=app).req(cpu=cpu)
    with power_feed():
        cluster = ks.cluster(EXAMPLE.nodes[0], EXAMPLE.database.priority(5).times(2), third)
        answer = ks.why(cluster, "third", workers=1)
    assert answer.document["answer"] == "atACost"
    assert ("involved: PowerFeed" in str(answer)) == named
    assert ks.check(answer).holds


def test_why_considers_pods_that_free_a_custom_rule():
    running = EXAMPLE.database.on("n-0").times(2)
    third = (
        EXAMPLE.database.named("third")
        .priority(5)
        .changed(lambda pod: pod["spec"].update(nodeSelector={"kubernetes.io/hostname": "n-1"}))
    )
    cluster = ks.cluster(EXAMPLE.nodes[:2], running, third, ks.pod("large").req(cpu="4").priority(5))
    with power_feed():
        assert ks.why(cluster, "third", workers=1).document["answer"] == "placed"


def test_check_remembers_the_cluster_and_extensions():
    with power_feed():
        compared = ks.compare(HALL, workers=1)
    for result in (compared, compared.optimal):
        checked = ks.check(result)
        assert checked.holds
        assert "PowerFeed" not in str(checked.document["claims"])
    stored = ks.check(pickle.loads(pickle.dumps(compared.optimal)), HALL).document["claims"]
    assert [claim["holds"] for claim in stored] == [True, None]
    assert "constraint PowerFeed" in stored[-1]["claim"]


def test_exported_rows_name_their_rule(tmp_path):
    with power_feed():
        ks.solve(HALL, workers=1, export_model=tmp_path / "model.mps")
    text = (tmp_path / "model.mps").read_text()
    assert " L PowerFeed[y[" in text
    assert " row" not in text


def test_comparison_frame_has_every_plan():
    compared = ks.compare(HALL, placements={"default/database-0": "n-0"}, without_evictions=True, workers=1)
    row = compared.to_frame().to_dict("records")[0]
    assert [row[plan] for plan in ("optimal", "greedy", "given", "without_evictions")] == [5, 5, 1, 5]


@pytest.mark.slow
def test_sweep_rows_name_their_knob():
    rounds = [ks.generate("deployments", nodes=3, apps=apps, pods_per_node=2) for apps in (1, 2)]
    frame = ks.Study(rounds, workers=1).run().to_frame()
    assert set(zip(frame.instance, frame.apps, strict=True)) == {
        (f"deployments-0 apps={n}", n) for n in (1, 2)
    }


@pytest.mark.slow
def test_python_scheduler_sees_the_constraint_and_may_register_it_again():
    rule = EXAMPLE.SolarOnly

    def schedule(snapshot):
        placed = ks.greedy(snapshot).placed
        with ks.constraint(rule):
            return placed

    with ks.constraint(rule):
        [row] = ks.Study([HALL], scheduler=schedule, workers=1).run().study.instances
    assert row.tiers[0].given == 4


@pytest.mark.parametrize("is_stored", [False, True])
def test_new_bare_pod_falls_back_at_its_second_attempt(is_stored):
    def with_criteria(pod):
        pod["spec"]["topologySpreadConstraints"][0]["fallbackCriteria"] = ["PreemptionFailed"]
        pod["metadata"].update(uid="1" if is_stored else "", creationTimestamp=None)

    web = ks.pod("web").label(app="web").req(cpu="2")
    nodes = ks.node("a", zone="a", cpu="8"), ks.node("b", zone="b", cpu="1")
    cluster = ks.cluster(nodes, web.named("old").on("a"), web.spread("zone").changed(with_criteria))
    plan, answer = ks.solve(cluster, workers=1), ks.why(cluster, "web", workers=1)
    assert (len(plan.placed), answer.document["answer"]) == (1, "placed")
    assert all("PreemptionFailed" in " ".join(result.notes) for result in (plan, answer))


@pytest.mark.parametrize("guard", [None, 500])
def test_new_pod_takes_its_guard_from_the_class(guard):
    pod = ks.pod("new").of_class("low").guard(1000)
    cluster = ks.cluster(
        ks.node("n"), ks.priority_class("low", 100, guard=guard), pod, pod.named("old").on("n")
    )
    guards = [pod.spec.allow_disruption_by_priority_greater_than_or_equal for pod in cluster.snapshot.pods]
    assert guards == [guard, 1000]


def test_saved_result_is_checked_with_its_load_options(tmp_path):
    loaded = ks.load("guard-service", feature_gates="DisruptionPolicyInPriorityClass=false")
    document = ks.solve(loaded, workers=1).to_dict()
    (tmp_path / "plan.json").write_text(json.dumps(document))
    assert ks.check(document).holds
    assert CliRunner().invoke(check, [str(tmp_path / "plan.json")]).exit_code == 0
    assert not ks.check({**document, "loadOptions": {}}).holds
    with pytest.raises(ks.KubestowError, match="loadOptions: is invalid"):
        ks.check({**document, "loadOptions": {"now": "noon"}})


def test_rule_that_a_profile_disables_is_noted():
    configuration = {"profiles": [{"plugins": {"filter": {"disabled": [{"name": "*"}]}}}]}
    with power_feed():
        result = ks.solve(ks.cluster(EXAMPLE.nodes, EXAMPLE.database.times(5), configuration=configuration))
    assert len(result.placed) == 5
    assert "constraint PowerFeed is disabled" in " ".join(result.notes)
