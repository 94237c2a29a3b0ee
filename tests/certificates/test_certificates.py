"""Version 2 certificates prove only valid bounds, and exported models have the plan's optimum.

Version 2 aggregates nodes into pools. `solve` falls back to it if it finds no certificate of version 3, which
has a knapsack for each node (docs/proof.md).
"""

import subprocess
import sys
from dataclasses import replace
from importlib.util import find_spec
from itertools import count

import pytest
from ortools.sat.python import cp_model
from support.generators.device_shares import tiny_shares
from support.generators.devices import tiny_devices, tiny_mixed
from support.generators.eviction_limits import tiny_limits
from support.generators.group_trees import tiny_trees
from support.generators.groups import tiny_groups
from support.generators.guards import tiny_guards
from support.generators.profiles import tiny_gated, tiny_profiled
from support.generators.quotas import tiny_quotas
from support.generators.rounds import tiny
from support.generators.volumes import tiny_volumes
from support.generators.whole_groups import tiny_wholes
from support.sweeps import few_or_all

import kubestow as ks
from kubestow.certificates.pools import relaxation
from kubestow.certificates.pools.verifier import certifiable, signed_cost
from kubestow.framework.build import build_cluster
from kubestow.framework.rules.supported import require_supported
from kubestow.runtime.deadline import Deadline, use_clock
from kubestow.solver.api import solve_round
from kubestow.solver.options import SolveOptions
from kubestow.solver.proofs.pool_search import certificates_of
from kubestow.solver.proofs.prover import UNDECIDED, Prover

# Each node holds one large pod, after three evictions.
FULL = ks.cluster(
    [(ks.node(n, cpu="4"), ks.pod(f"low-{n}").req(cpu="1").on(n).times(4)) for n in "ab"],
    ks.pod("high").req(cpu="2500m").priority(9).times(3),
)
# Seeds take turns to weigh pods in these ways; "" counts each pod as 1.
WEIGHTINGS = ("", "gangs", "", "cpu", "")
ROUNDS = (
    tiny,
    tiny_devices,
    tiny_mixed,
    tiny_groups,
    tiny_guards,
    tiny_limits,
    tiny_gated,
    tiny_profiled,
    tiny_quotas,
    tiny_shares,
    tiny_trees,
    tiny_volumes,
    tiny_wholes,
)


@pytest.fixture(scope="module")
def solution():
    """Solve FULL with every certificate by nodes refused, so that the plan gets those by pools."""
    with pytest.MonkeyPatch.context() as patch:
        patch.setattr(Prover, "judge", lambda *_: UNDECIDED)
        return ks.solve(FULL, workers=1, work_limit=60)


@pytest.mark.parametrize("seed", range(few_or_all(3, 80)))
@pytest.mark.parametrize("make", ROUNDS)
def test_no_certificate_excludes_a_replayed_plan(make, seed, monkeypatch):
    """Claim that each tier must cost 1 more than it does in a valid plan. No certificate may prove that."""
    if seed % 2 == 1:  # even a tiny round must then merge unlike nodes into one pool
        monkeypatch.setattr(relaxation, "MAX_POOLS", 2)
    snapshot = replace(make(seed), weight_by=WEIGHTINGS[seed % len(WEIGHTINGS)])
    try:
        require_supported(build_cluster(snapshot))
    except ks.KubestowError:
        pytest.skip("the generated profile is not supported")
    solved = solve_round(snapshot, SolveOptions(workers=1, work_limit=1))
    false_tiers = [t.model_copy(update={"bound": t.value + signed_cost(t, 1)}) for t in solved.plan.tiers]
    certifiable_tiers = [tier for tier in false_tiers if certifiable(solved.cluster, tier)]
    certificates = certificates_of(
        solved.cluster,
        solved.plan.model_copy(update={"tiers": false_tiers}),
        certifiable_tiers,
        Deadline.after(60),
    )
    assert not solved.outcome.admissible or list(certificates) == []


def test_placements_and_evictions_are_verified(solution):
    assert {certificate.relaxation for certificate in solution.plan.certificates} == {5}
    claims = ks.check(solution, FULL).to_dict()["claims"]
    assert [c["claim"] for c in claims if c["how"].startswith("verified")] == [
        "scheduled[priority=9] is at most 2",
        "evicted[priority=9,victim=0] is at least 6",
    ]


def all_multipliers(value):
    return lambda case: case.update(multipliers=dict.fromkeys(case["multipliers"], value))


def extra_multiplier(row):
    return lambda case: case["multipliers"].update({row: "1"})


def only_given(condition):
    return lambda case: case.update(given=[condition])


TAMPERINGS = {
    "no multipliers": lambda case: case.update(multipliers={}),
    "negative multipliers": all_multipliers("-1"),
    "division by zero": all_multipliers("1/0"),
    "huge exponent": all_multipliers("1e99999"),
    "zero multipliers": all_multipliers("0"),
    "row of a condition that is not given": extra_multiplier("placed[default/high-0]>9"),
    "rounding row for size zero": extra_multiplier("rounding[pool=0,priority=0,slope=0,size=0:0]"),
    "no case for plans that place up to 9 pods": only_given("placed[default/high-0]>9"),
    "no case for plans that place a pod": only_given("placed[default/high-0]<=0"),
}


@pytest.mark.parametrize("tamper", TAMPERINGS.values(), ids=TAMPERINGS)
def test_a_tampered_certificate_is_refused(solution, tamper):
    document = solution.to_dict()
    tamper(document["certificates"][-1]["cases"][0])
    assert not ks.check(document, FULL).holds


def test_greedy_refutes_an_empty_plan():
    small, large = (ks.cluster(ks.node("a", cpu=cpu), ks.pod("p").req(cpu="2")) for cpu in "14")
    document = ks.solve(small).to_dict() | {"certificates": []}
    assert "refuted: greedy reaches 1" in [c["how"] for c in ks.check(document, large).to_dict()["claims"]]


# This runs in a separate process, because OR-Tools bundles another build of HiGHS.
HIGHS = """import highspy, sys
for file in sys.argv[1:]:
    h = highspy.Highs(); h.silent(); h.readModel(file); h.run(); print(round(h.getObjectiveValue()))"""


@pytest.mark.slow
@pytest.mark.skipif(not find_spec("highspy"), reason="highspy is not installed")
def test_highs_solves_the_export_to_the_same_value(tmp_path):
    values = {}
    for k, (instance, tier) in enumerate(
        [(FULL, 0), (FULL, 2), ("zone-spread-dead-end", 0), ("rack-training-job", 0)]
    ):
        file, name = tmp_path / f"{k}.mps", ks.greedy(instance).plan.tiers[tier].name
        values[file] = (
            ks.solve(instance, export_model=file, export_tier=name, workers=1).plan.tiers[tier].value
        )
    output = subprocess.check_output([sys.executable, "-c", HIGHS, *values])
    assert list(map(int, output.split())) == list(values.values())


def test_the_proto_has_names_and_the_same_optimum(tmp_path):
    ks.solve(FULL, export_model=tmp_path / "m.pbtxt", workers=1)
    model, solver = cp_model.CpModel(), cp_model.CpSolver()
    model.proto.parse_text_format((tmp_path / "m.pbtxt").read_text())
    solver.solve(model)
    assert (solver.objective_value, model.proto.variables[0].name) == (2, "y[default/high-0,a]")


def test_domains_are_counted_in_whole_gangs():
    """A zone of three nodes holds one gang of two, although the total capacity suffices for all gangs."""
    nodes = [ks.node(f"n{k}", zone=f"z{k // 3}") for k in range(33)]
    gangs = [ks.group(f"g{k}", "topology.kubernetes.io/zone", gang=2) for k in range(16)]
    pods = [ks.pod(f"g{k}").req(cpu="3").member(f"g{k}").times(2) for k in range(16)]
    result = ks.solve(ks.cluster(nodes, gangs, pods), work_limit=6)
    assert (result.plan.tiers[0].bound, result.plan.tiers[0].proof) == (22, "certified")
    assert ks.check(result).holds


def test_no_verifier_is_built_if_its_size_rules_out_the_deadline(solution, monkeypatch):
    cluster = build_cluster(FULL.snapshot)
    assert list(certificates_of(cluster, solution.plan, solution.plan.tiers, Deadline.after(60)))
    monkeypatch.setattr("kubestow.solver.proofs.pool_search._SECONDS_PER_PAIR", 60)
    assert not list(certificates_of(cluster, solution.plan, solution.plan.tiers, Deadline.after(60)))


def test_building_a_verifier_ends_at_the_deadline(solution, monkeypatch):
    cluster = build_cluster(ks.generate("fleet", 1, nodes=30, shape="saas").snapshot)
    monkeypatch.setattr("kubestow.certificates.pools.verifier.add_topology_rows", pytest.fail)
    with use_clock(count().__next__):  # each look at the clock takes a second
        assert not list(certificates_of(cluster, solution.plan, solution.plan.tiers, Deadline.after(3)))
