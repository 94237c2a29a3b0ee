"""Node-by-node certificates (version 3) prove valid bounds, and cannot prove invalid ones."""

import random
from dataclasses import replace

import pytest
from support.docs.import_graph import graph, reachable
from support.generators.device_shares import tiny_shares
from support.generators.devices import tiny_devices, tiny_mixed
from support.generators.eviction_limits import tiny_limits
from support.generators.group_trees import tiny_trees
from support.generators.groups import tiny_groups
from support.generators.guards import tiny_guards
from support.generators.profiles import tiny_gated, tiny_profiled
from support.generators.rounds import tiny
from support.generators.terminating import with_terminating_pods
from support.generators.volumes import tiny_volumes
from support.generators.whole_groups import tiny_wholes
from support.oracle.exhaustive import best_plan
from support.sweeps import few_or_all

import kubestow as ks
from kubestow.framework.build import build_cluster
from kubestow.framework.planning.measures.weights import weights_of
from kubestow.framework.rules.eviction_units import eviction_units
from kubestow.framework.rules.groups import group_of
from kubestow.framework.rules.supported import require_supported
from kubestow.models.certificate import NODE_RELAXATION, Case, Certificate
from kubestow.planners.certificates.by_node import verifier as node_verifier
from kubestow.planners.certificates.by_node.prover import Prover
from kubestow.planners.certificates.by_node.verifier import NodeVerifier
from kubestow.planners.certificates.verifier import InvalidCertificate, certifiable, signed_cost
from kubestow.solver.api import solve_greedy
from kubestow.solver.deadline import Deadline
from kubestow.solver.work import metering

FAMILIES = (
    *(tiny, tiny_devices, tiny_mixed, tiny_groups, tiny_guards, tiny_limits),
    *(tiny_gated, tiny_profiled, tiny_shares, tiny_trees, tiny_volumes, tiny_wholes),
)
# The nodes have CPU for three large pods in total, but each holds only one.
FULL = ks.cluster(
    [(ks.node(name, cpu="4"), ks.pod(f"low-{name}").req(cpu="1").on(name).times(4)) for name in "ab"],
    ks.pod("high").req(cpu="2500m").priority(9).times(3),
)


@pytest.fixture(scope="module")
def solution():
    return ks.solve(FULL, workers=1, work_limit=60)


def row_names(verifier, above):
    """Return the name of every row that a certificate may use."""
    cluster, model = verifier.model.cluster, verifier.model
    names = [*model.limits, *(tier.name for tier in above if certifiable(cluster, tier))]
    names += [f"pod[{cluster.pods[pods[0]].key}]" for pods in model.classes]
    names += [f"gang[{cluster.pods[gang.members[0]].key}]" for gang in weights_of(cluster).gangs]
    names += [
        f"unit[{cluster.pods[pod].key}]"
        for group in eviction_units(cluster)
        for pod in group.evicted_together
    ]
    members = [cluster.pods[pods[0]].key for pods in model.classes if group_of(cluster, pods[0])]
    for kind in ("quorum", "members", "membersOnNode"):
        names += [f"{kind}[{pod},node={node}]" for pod in members for node in cluster.node_names]
    for ceiling in (ceiling for ceiling in verifier.ceilings if ceiling.name):
        values = cluster.domains(ceiling.key).values
        domains = [f",domain={values[number]}" for number in sorted(set(ceiling.domain.tolist()) - {-1})]
        for kind in ("ceiling", "skew", "minimum") if domains else ():
            names += [f"{kind}[{ceiling.name}{domain}]" for domain in ("", *domains)]
        names += [f"lastStep[{ceiling.name}]"] if domains else []
    return names


def random_multipliers(names, base, rng):
    """Replace some multipliers with small values, which are often optimal in a tiny round."""
    density = rng.choice((0.1, 0.3, 0.9))
    changes = {name: rng.choice(("0", "0.5", "1", "1", "2", "3")) for name in names if rng.random() < density}
    signed = [name for name in changes if name.startswith(("pod", "unit")) and rng.random() < 0.2]
    return base | changes | {name: f"-{changes[name]}" for name in signed}


def proves(verifier, tier, multipliers, above):
    certificate = Certificate(
        tier=tier.name, relaxation=NODE_RELAXATION, cases=[Case(multipliers=multipliers)]
    )
    try:
        verifier.verify(tier, certificate, above)
    except InvalidCertificate as error:
        reason = str(error)
    else:
        return True
    assert reason == "its multipliers do not prove the bound"
    return False


@pytest.mark.parametrize("seed", range(few_or_all(4, 120)))
@pytest.mark.parametrize("family", FAMILIES)
def test_no_multipliers_prove_a_bound_that_exhaustive_search_beats(family, seed):
    snapshot = replace(family(seed), weight_by=("", "gangs", "", "cpu", "")[seed % 5])
    rng = random.Random(seed)
    snapshot = with_terminating_pods(snapshot, rng) if seed % 4 == 3 else snapshot
    cluster = build_cluster(snapshot)
    try:
        require_supported(cluster)
    except ks.KubestowError:
        pytest.skip("the generated profile is not supported")
    optimum = {name: value for name, (_, value) in best_plan(cluster).tiers.items()}
    greedy = solve_greedy(snapshot)
    tiers = [
        tier.model_copy(update=dict.fromkeys(("value", "bound"), optimum.get(tier.name, 0)))
        for tier in greedy.tiers
    ]
    verifier, prover = NodeVerifier(cluster), Prover(cluster, greedy.model_copy(update={"tiers": tiers}))
    for position, tier in enumerate(tiers):
        if not certifiable(cluster, tier):
            continue
        with metering():
            certificate = prover.certify_with_fresh_duals(tier, Deadline.after(1))
        best = {} if certificate is None else certificate.cases[0].multipliers
        above, beaten = tiers[:position], tier.model_copy(update={"bound": tier.value + signed_cost(tier, 1)})
        names = row_names(verifier, above)
        for multipliers in (best, *(random_multipliers(names, base, rng) for base in [best, {}] * 8)):
            assert not proves(verifier, beaten, multipliers, above), (tier.name, multipliers)


def test_bounds_that_need_indivisible_pods_are_verified(solution):
    claims = ks.check(solution, FULL).to_dict()["claims"]
    assert {certificate.relaxation for certificate in solution.plan.certificates} == {NODE_RELAXATION}
    assert [claim["claim"] for claim in claims if claim["how"].startswith("verified")] == [
        "scheduled[priority=9] is at most 2",
        "evicted[priority=9,victim=0] is at least 6",
    ]


def test_bound_that_needs_an_integer_spread_minimum_is_verified():
    """The fourth replica requires one in zone c, which costs three evictions.

    A fractional solution would place two thirds of a replica there, at the cost of two evictions.
    """
    snapshot = ks.cluster(
        [ks.node(zone, cpu="3" if zone == "c" else "9", zone=zone) for zone in "abc"],
        ks.pod("low").req(cpu="1").on("c").times(3),
        ks.pod("web").label(app="web").req(cpu="3").priority(9).spread("zone").times(4),
    )
    solved = ks.solve(snapshot, workers=1, work_limit=60)
    [certificate] = solved.plan.certificates
    assert "lastStep[default/web-0,spread=0]" in certificate.cases[0].multipliers
    claims = ks.check(solved, snapshot).to_dict()["claims"]
    verified = [claim["claim"] for claim in claims if claim["how"].startswith("verified")]
    assert verified == ["evicted[priority=9,victim=0] is at least 3"]


@pytest.mark.parametrize(
    "changes, reason",
    [
        ({"scheduled[priority=9]": "0"}, "do not prove"),
        ({"scheduled[priority=9]": "-1"}, "is negative"),
        ({"scheduled[priority=9]": "1/0"}, "not a decimal number"),
        ({"scheduled[priority=9]": "1e99999"}, "not a decimal number"),
        ({"scheduled[priority=9]": "999999999999999999.5"}, "too large"),
        ({"pod[default/high-0]": "0"}, "do not prove"),
        ({"pod[default/high-0]": "-5"}, "do not prove"),
        ({"pod[default/low-a-0]": "1"}, "has no row"),
        ({"evicted[priority=9,victim=0]": "5"}, "has no row"),
        ({"violations[priority=0]": "5"}, "has no row"),
        ({"quorum[default/high-0,node=a]": "1"}, "has no row"),
        ({"maxEvictions": "1"}, "has no row"),
        ({"skew[default/high-0,spread=0,domain=a]": "1"}, "has no row"),
    ],
)
def test_tampered_multipliers_are_refused(solution, changes, reason):
    document = solution.to_dict()
    document["certificates"][-1]["cases"][0]["multipliers"].update(changes)
    [refused] = [claim for claim in ks.check(document, FULL).to_dict()["claims"] if claim["holds"] is False]
    assert reason in refused["how"]


@pytest.mark.parametrize(
    "edit", [lambda case: [], lambda case: [case | {"given": ["placed[default/high-0]>9"]}]]
)
def test_certificate_without_one_unconditional_case_is_refused(solution, edit):
    document = solution.to_dict()
    document["certificates"][-1]["cases"] = edit(document["certificates"][-1]["cases"][0])
    assert not ks.check(document, FULL).holds


def test_documented_multipliers_prove_the_bound_and_no_tighter_one(solution):
    *above, tier = solution.plan.tiers[:3]
    verifier = NodeVerifier(build_cluster(FULL.snapshot))
    multipliers = {"scheduled[priority=9]": "3", "pod[default/high-0]": "3"}
    assert proves(verifier, tier, multipliers, above)
    assert not proves(verifier, tier.model_copy(update={"bound": 7}), multipliers, above)


def test_certificate_is_refused_beyond_the_work_limit(solution, monkeypatch):
    monkeypatch.setattr(node_verifier, "MAX_WORK", 0)
    assert any("more work" in claim["how"] for claim in ks.check(solution, FULL).to_dict()["claims"])


def test_verifier_imports_nothing_from_the_solver():
    modules = reachable(graph(), "planners.certificates.by_node.verifier")
    assert not [module for module in modules if module.startswith(("solver", "encoders"))]
