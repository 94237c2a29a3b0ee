"""A wrong bound that every model of a search shares is withdrawn, and an unfinished check is reported."""

import pytest

import kubestow as ks
from kubestow.encoders.problem import Problem
from kubestow.framework.build import build_cluster
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.outcomes.bound import Bound, Source, tiers_of
from kubestow.outcomes.objective import ObjectiveVector, TierValue
from kubestow.planners.consolidate import search as consolidation_search
from kubestow.planners.fit import copies as fit
from kubestow.planners.packing import certificate_prover as prover
from kubestow.planners.packing.certificate_veto import Proposal
from kubestow.planners.provision import search as provision_search
from kubestow.planners.rebalance import search as move_search
from kubestow.solver.failures import STRICT_ENV_VAR, report
from kubestow.solver.options import SolveOptions
from kubestow.solver.search.audit import Audit

TYPE = "node.kubernetes.io/instance-type"
# First fit needs three nodes for these, and the optimum two.
SIZES = (2, 3, 3, 3, 4, 5)
GROUP = {"name": "ten", "price": 1, "template": {"labels": {TYPE: "ten"}, "allocatable": {"cpu": "10"}}}
CATALOGUE = read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": [GROUP]})
PODS = [ks.pod(f"p{k}").req(cpu=str(cpus)).owned() for k, cpus in enumerate(SIZES)]


def scattered():
    nodes = [ks.node(f"n{k}", cpu="10").label(**{TYPE: "ten"}) for k in range(len(PODS))]
    return ks.cluster(nodes, [pod.on(f"n{k}") for k, pod in enumerate(PODS)])


PLANNERS = {
    "rebalance": (lambda: ks.rebalance(scattered(), "free-nodes"), "freeNodes", 4),
    "consolidate": (lambda: ks.consolidate(scattered(), CATALOGUE), "price", 2),
    "provision": (lambda: ks.provision(ks.cluster(PODS), CATALOGUE), "price", 2),
}


def tier_of(advice, name):
    answer = getattr(advice.answer, "optimal", advice.answer)
    return next(tier for tier in answer.tiers if tier.name == name)


def claim_optimality(state, *_):
    """Stand in for a search that proves its first plan optimal."""
    state.refresh_costs()
    for tier, name in enumerate(state.names):
        state.add_bound(name, state.value(name), state.values_above(tier), Source.AGGREGATE_RELAXATION)


@pytest.mark.parametrize("planner", PLANNERS)
def test_planner_withdraws_a_bound_that_the_verifier_beats(planner, monkeypatch):
    monkeypatch.setenv(STRICT_ENV_VAR, "0")
    for module, name in (
        (move_search, "schedule"),
        (consolidation_search, "schedule_and_challenge"),
        (provision_search, "schedule_and_challenge"),
    ):
        monkeypatch.setattr(module, name, claim_optimality)
    run, name, optimum = PLANNERS[planner]
    advice = run()
    assert tier_of(advice, name).value == optimum
    assert any("were withdrawn" in note for note in advice.answer.notes)


@pytest.mark.parametrize("planner", PLANNERS)
def test_planner_says_that_a_proof_is_unchecked(planner, monkeypatch):
    run, name, _ = PLANNERS[planner]
    assert tier_of(run(), name).checked is None
    monkeypatch.setattr(prover, "_SECONDS_PER_POD", 60)
    advice = run()
    assert tier_of(advice, name).checked is False
    assert "proven optimal (unchecked)" in str(advice)
    assert "proven (solver only, unchecked)" in str(advice)


@pytest.mark.parametrize("planner", PLANNERS)
@pytest.mark.parametrize("errors, checked", [([], None), (["internal error: a model is wrong"], False)])
def test_failed_challenge_confirms_a_proof_only_without_internal_errors(
    planner, errors, checked, monkeypatch
):
    def proposals(program, *_):
        report(errors)
        yield Proposal((0,) * len(program.premises.stock), frozenset(), {})  # no better than the answer

    monkeypatch.setattr(prover.BranchAndBound, "prove", lambda *_: None)
    monkeypatch.setattr(prover, "proposals", proposals)
    run, name, optimum = PLANNERS[planner]
    tier = tier_of(run(), name)
    assert (tier.value, tier.proven, tier.checked) == (optimum, True, checked)


def test_fit_says_that_a_proof_is_unchecked(monkeypatch):
    def run():
        return ks.fit(scattered(), ks.pod("copy").req(cpu="6"))

    assert "checked" not in run().to_dict()["optimal"]
    summarise = vars(fit)["_fitting"]

    def without_checks(plan, *arguments, **options):
        tiers = tuple(tier.model_copy(update={"checked": False}) for tier in plan.tiers)
        return summarise(plan.model_copy(update={"tiers": tiers}), *arguments, **options)

    monkeypatch.setattr(fit, "_fitting", without_checks)
    result = run()
    assert result.to_dict()["optimal"]["checked"] is False
    assert "5 copies, proven (unchecked)" in str(result)


@pytest.mark.parametrize("field", ["moves", "waits"])
def test_check_refuses_an_impossible_drain_with_moves(field):
    cluster = ks.cluster(ks.node("only", cpu="10"), PODS[0].on("only"))
    document = ks.drain(cluster, ["only"]).to_dict()
    assert ks.check(document, cluster).holds
    assert not ks.check(document | {field: 1}, cluster).holds


def test_bound_from_a_wrong_limit_of_a_class_is_withdrawn(monkeypatch):
    monkeypatch.setenv(STRICT_ENV_VAR, "0")
    max_free = vars(Problem)["max_free"].func
    monkeypatch.setattr(Problem, "max_free", property(lambda problem: max_free(problem) - 1))
    cluster = ks.cluster(
        ks.node("a", cpu="4"), ks.pod("large").req(cpu="3"), ks.pod("small").req(cpu="2").times(2)
    )
    plan = ks.solve(cluster).plan
    assert plan.status != "OPTIMAL"
    assert any("beyond the class's limit" in note for note in plan.notes)


@pytest.mark.parametrize(
    "source, checked", [(Source.NODE_RELAXATION, False), (Source.GROUP_DOMAINS, False), (Source.CP_SAT, None)]
)
def test_bound_is_unchecked_until_its_checks_have_run(source, checked):
    audit = Audit(build_cluster(scattered().snapshot), SolveOptions())
    bounds = audit.marked({"moves": Bound("moves", 3, source)})
    [tier] = tiers_of(ObjectiveVector((TierValue("moves", "min", 3),), {}, within_limits=True), bounds)
    assert (tier.proven, tier.checked) == (True, checked)
