"""Node-by-node certificates (version 3) prove valid bounds, and cannot prove invalid ones.

A certificate gives multipliers to named *rows*, which are linear constraints that every plan satisfies.
docs/reference/certificate-format.md lists the rows.
"""

import random
from dataclasses import replace

import pytest
from support.docs.import_graph import graph, reachable
from support.generators.device_shares import tiny_common_claims, tiny_shares
from support.generators.devices import tiny_devices, tiny_mixed
from support.generators.eviction_limits import tiny_limits
from support.generators.group_trees import tiny_trees
from support.generators.groups import tiny_groups
from support.generators.guards import tiny_guards
from support.generators.profiles import tiny_gated, tiny_profiled
from support.generators.quotas import tiny_quotas
from support.generators.rounds import tiny
from support.generators.terminating import with_terminating_pods
from support.generators.variants import without_default_limits
from support.generators.volumes import tiny_volumes
from support.generators.whole_groups import tiny_wholes
from support.oracle.exhaustive import best_plan
from support.sweeps import few_or_all

import kubestow as ks
from kubestow.certificates.knapsacks import verifier as node_verifier
from kubestow.certificates.knapsacks.quotas import quota_row_name
from kubestow.certificates.knapsacks.verifier import NodeVerifier
from kubestow.certificates.pools.verifier import InvalidCertificate, certifiable, signed_cost
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.rules.eviction_limits import never_evict_mask
from kubestow.framework.rules.eviction_units import eviction_units, preemptor_nodes
from kubestow.framework.rules.groups import group_of
from kubestow.framework.rules.preemptor_priority import min_preemptor_priority
from kubestow.framework.rules.supported import require_supported
from kubestow.models.certificate import NODE_RELAXATION, Case, Certificate
from kubestow.models.plan import Tier
from kubestow.outcomes.measures.weights import weights_of
from kubestow.outcomes.outcome import Outcome
from kubestow.runtime.deadline import NEVER, Deadline
from kubestow.runtime.work import metering
from kubestow.solver.api import solve_greedy
from kubestow.solver.arrays.decoding import assignment_of
from kubestow.solver.proofs.prover import Prover, costs_in
from kubestow.solver.search.array_search import new_relaxation

# Generators of tiny rounds.
FAMILIES = (
    *(tiny, tiny_devices, tiny_mixed, tiny_groups, tiny_guards, tiny_limits, tiny_quotas),
    *(tiny_gated, tiny_profiled, tiny_shares, tiny_trees, tiny_volumes, tiny_wholes, tiny_common_claims),
)
# Seeds take turns to weigh pods in these ways; "" counts each pod as 1.
WEIGHTINGS = ("", "gangs", "", "cpu", "")
# The nodes have CPU for three large pods in total, but each holds only one.
FULL = ks.cluster(
    [(ks.node(name, cpu="4"), ks.pod(f"low-{name}").req(cpu="1").on(name).times(4)) for name in "ab"],
    ks.pod("high").req(cpu="2500m").priority(9).times(3),
)


@pytest.fixture(scope="module")
def solution():
    return ks.solve(FULL, workers=1, work_limit=60)


def row_names(verifier, above):
    """Return the name of every row that a certificate may use, given the tiers above its own."""
    model = verifier.model
    cluster = model.cluster
    first_of_each_class = [pods[0] for pods in model.classes]
    return [
        *model.limits,  # PDBs and limits on evictions
        *(tier.name for tier in above if certifiable(cluster, tier)),
        *(f"pod[{cluster.pods[pod].key}]" for pod in first_of_each_class),
        *group_row_names(cluster, first_of_each_class),
        *(
            f"affinity[{each.name},node={cluster.node_names[node]}]"
            for each in verifier.affinities
            for node in (~each.is_satisfied).nonzero()[0]
        ),
        *quota_row_names(cluster.snapshot.quotas),
        *(name for ceiling in verifier.ceilings for name in ceiling_row_names(cluster, ceiling)),
    ]


def quota_row_names(quotas):
    """Return each limited quota's rows, with all its children or without one, in units that need rounding."""
    return [
        quota_row_name(quota.name, unit, without)
        for quota in quotas
        if quota.limit is not None
        for unit in (1000, 1500)
        for without in ((), *((child.name,) for child in quotas if child.parent == quota.name))
    ]


def group_row_names(cluster, first_of_each_class):
    """Return the rows for gangs, for groups that are evicted whole, and for a group's topology domain."""
    names = [f"gang[{cluster.pods[gang.members[0]].key}]" for gang in weights_of(cluster).gangs]
    for unit in eviction_units(cluster):
        names += [f"unit[{cluster.pods[pod].key}]" for pod in unit.evicted_together]
    members = [cluster.pods[pod].key for pod in first_of_each_class if group_of(cluster, pod)]
    for kind in ("quorum", "members", "membersOnNode"):
        names += [f"{kind}[{pod},node={node}]" for pod in members for node in cluster.node_names]
    return names


def ceiling_row_names(cluster, ceiling):
    """Return the rows of a *ceiling*: a spread or anti-affinity constraint's limit on the pods per domain."""
    domain_numbers = list(ceiling.partition.nodes)
    if not ceiling.name or not domain_numbers:  # certificates cannot refer to a ceiling without a name
        return []
    values = cluster.domains(ceiling.key).values
    suffixes = ["", *(f",domain={values[number]}" for number in domain_numbers)]  # "" sums over all domains
    names = [
        f"{kind}[{ceiling.name}{suffix}]" for kind in ("ceiling", "skew", "minimum") for suffix in suffixes
    ]
    return [*names, f"lastStep[{ceiling.name}]"]


def random_multipliers(names, base, rng):
    """Replace some multipliers of `base` with small values, which are often optimal in a tiny round.

    Some of the `pod` and `unit` rows get negative values, which the format allows only for those.
    """
    density = rng.choice((0.1, 0.3, 0.9))
    changes = {name: rng.choice(("0", "0.5", "1", "1", "2", "3")) for name in names if rng.random() < density}
    negated = [name for name in changes if name.startswith(("pod", "unit")) and rng.random() < 0.2]
    return base | changes | {name: f"-{changes[name]}" for name in negated}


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


@pytest.mark.slow
@pytest.mark.parametrize("seed", range(few_or_all(4, 120)))
@pytest.mark.parametrize("family", FAMILIES)
def test_no_multipliers_prove_a_bound_that_exhaustive_search_beats(family, seed):
    """Claim that each tier must cost 1 more than its optimum does, and try to prove that false bound.

    The attempts are the prover's multipliers for the true bound, variations of them, and random ones.
    """
    snapshot = replace(family(seed), weight_by=WEIGHTINGS[seed % len(WEIGHTINGS)])
    rng = random.Random(seed)
    snapshot = with_terminating_pods(snapshot, rng) if seed % 4 == 3 else snapshot
    cluster = build_cluster(snapshot)
    try:
        require_supported(cluster)
    except ks.KubestowError:
        pytest.skip("the generated profile is not supported")
    optimum = {name: value for name, (_, value) in best_plan(cluster).tiers.items()}
    greedy = solve_greedy(snapshot)
    tiers = []
    for tier in greedy.tiers:
        value = optimum.get(tier.name, 0)
        tiers.append(tier.model_copy(update={"value": value, "bound": value}))
    verifier, prover = NodeVerifier(cluster), Prover(cluster)
    for position, tier in enumerate(tiers):
        if not certifiable(cluster, tier):
            continue
        with metering():  # the deadline counts work instead of time, so results are reproducible
            if relaxation := new_relaxation(build_problem(cluster), 0, NEVER):
                *given, target = costs_in(relaxation, tier, tiers[:position])
                relaxation.improve(
                    given, target, assignment_of(relaxation.model, Outcome()), Deadline.after(0.5)
                )
            certificate, is_rejected = prover.judge(tier, tiers[:position], relaxation, NEVER)
        assert not is_rejected, tier.name
        from_prover = {} if certificate is None else certificate.cases[0].multipliers
        above = tiers[:position]
        names = row_names(verifier, above)
        attempts = [from_prover]
        for _ in range(8):
            attempts += [random_multipliers(names, from_prover, rng), random_multipliers(names, {}, rng)]
        # `signed_cost` gives -1 for a maximised tier: "at most 2" for an optimum of 3.
        with_false_bound = tier.model_copy(update={"bound": tier.value + signed_cost(tier, 1)})
        for multipliers in attempts:
            assert not proves(verifier, with_false_bound, multipliers, above), (tier.name, multipliers)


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
    """The example of the certificate format proves 6 evictions: 3 for each of the 2 large pods that fit."""
    *above, tier = solution.plan.tiers[:3]
    assert (tier.name, tier.bound) == ("evicted[priority=9,victim=0]", 6)
    verifier = NodeVerifier(build_cluster(FULL.snapshot))
    multipliers = {"scheduled[priority=9]": "3", "pod[default/high-0]": "3"}
    assert proves(verifier, tier, multipliers, above)
    assert not proves(verifier, tier.model_copy(update={"bound": 7}), multipliers, above)


def test_certificate_is_refused_beyond_the_work_limit(solution, monkeypatch):
    monkeypatch.setattr(node_verifier, "MAX_WORK", 0)
    assert any("more work" in claim["how"] for claim in ks.check(solution, FULL).to_dict()["claims"])


def test_verifier_imports_nothing_from_the_solver():
    modules = reachable(graph(), "certificates.knapsacks.verifier")
    assert not [module for module in modules if module.startswith(("solver", "encoders"))]


def test_verification_can_stop_while_a_chain_of_affinities_propagates():
    chain = [ks.pod(f"p{k}").label(app=f"a{k}").affinity("zone", {"app": f"a{k + 1}"}) for k in range(8)]
    checker = NodeVerifier(build_cluster(ks.cluster(ks.node("n", zone="a"), chain).snapshot))
    tier = Tier(name="scheduled[priority=0]", sense="max", value=0, bound=0, proven=True)
    certificate = Certificate(tier=tier.name, relaxation=4, cases=(Case(given=(), multipliers={}),))
    allowance = iter(range(2 * len(chain)))  # two passes

    with pytest.raises(StopIteration):
        checker.verify(tier, certificate, [], lambda _: next(allowance))
    assert checker.placement_limits is None
    checker.verify(tier, certificate, [])
    assert not checker.placement_limits.copies.any()


@pytest.mark.parametrize("family", [tiny_quotas, tiny_wholes])
def test_evictable_pods_are_those_with_a_preemptor_on_any_of_their_preemptor_nodes(family):
    for cluster in (build_cluster(without_default_limits(family(seed))) for seed in range(20)):
        expected = [
            victim
            for victim in sorted(cluster.bound)
            if any(
                cluster.pods[i].preempts
                and cluster.pods[i].priority >= min_preemptor_priority(cluster, victim)
                and framework_for(cluster, i).static_mask(i)[list(preemptor_nodes(cluster, victim))].any()
                for i in cluster.pending
            )
        ]
        if (protected := never_evict_mask(cluster)) is not None:
            expected = [victim for victim in expected if not protected[victim]]
        assert NodeVerifier(cluster).model.evictable.nonzero()[0].tolist() == expected


@pytest.mark.parametrize("kind", ["ceiling", "skew"])
def test_row_without_a_domain_counts_every_empty_domain(kind):
    """Each of three zones takes one pod, although it has two nodes."""
    nodes = [ks.node(f"{zone}{k}", zone=zone) for zone in "abc" for k in range(2)]
    pods = ks.pod("web").label(app="web").anti("zone").times(5)
    verifier = NodeVerifier(build_cluster(ks.cluster(nodes, pods).snapshot))
    multipliers = {"pod[default/web-0]": "1", f"{kind}[default/web-0,antiAffinity=0]": "1"}
    for bound in (2, 3):
        tier = Tier(name="scheduled[priority=0]", sense="max", value=bound, bound=bound, proven=True)
        assert proves(verifier, tier, multipliers, ()) == (bound == 3)
