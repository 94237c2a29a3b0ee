"""If only a KEP's rule keeps a pod pending, `solve` names that rule and its object.

Each test also solves its cluster without the rule, and requires every pod to run.
"""

import random

import pytest
from support.builders import devices, dumps
from support.builders.core import budget, cluster, group, node, pod
from support.generators.variants import without_default_limits
from support.sweeps import seeds

import kubestow as ks
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.reports.diagnosis.pending import next_command

SEEDS = seeds(3, 30)
RACK = "example.com/rack"


def solved(*objects):
    return ks.solve(cluster(*objects), workers=1, work_limit=2).plan


def only_cause(common, with_rule, without_rule):
    unlimited = without_default_limits(cluster(*common, *without_rule))
    assert not ks.solve(unlimited, workers=1, work_limit=2).plan.unschedulable
    [cause] = solved(*common, *with_rule).pending_causes
    return cause


def racks(n_racks, size=1):
    return [node(f"n{r}-{k}").label({RACK: f"r{r}"}) for r in range(n_racks) for k in range(size)]


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("unlabelled", [[], [node("bare")]], ids=["labelled", "unlabelled"])
def test_min_domains_is_named_with_the_nodes_that_lack_its_key(seed, unlabelled):
    rng = random.Random(seed)
    n, skew = rng.randint(1, 4), rng.randint(1, 2)
    web = pod("web").label(app="web").times(n * skew + rng.randint(1, 3))
    strict, loose = (web.spread(RACK, max_skew=skew, min_domains=d) for d in (n + 1, n))
    cause = only_cause([*unlabelled, *racks(n, rng.randint(1, 2))], [strict], [loose])
    assert f"{RACK} (minDomains {n + 1}, but {n} eligible)" in cause.text
    assert ("bare does not have that label" in cause.text) == bool(unlabelled)
    assert "new domain" in cause.remedy


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize(
    "status, advice", [(None, "set nodeProvisioningTimeout"), ("True", "wait for the node")]
)
def test_unmet_fallback_criterion_is_named(seed, status, advice):
    rng = random.Random(seed)
    n, progress = rng.randint(2, 4), "NodeProvisioningInProgress"
    criteria = ["NodeProvisioningFailed", "PreemptionFailed"][: rng.randint(1, 2)]
    web = pod("web").label(app="web").req(cpu="1").spread(RACK, fallback=criteria).unschedulable().times(n)
    common = [*racks(n), pod("hog").req(cpu="4").on(f"n{rng.randrange(n)}-0")]
    waiting = web.condition(progress, status) if status else web
    cause = only_cause(common, [waiting], [web.condition(progress, "False")])
    assert RACK in cause.text
    assert "criterion NodeProvisioningFailed is not met" in cause.text
    assert advice in cause.remedy


def test_fallback_names_the_timeout_that_has_not_passed():
    [cause] = ks.solve("fallback-autoscaler-is-silent", work_limit=2).plan.pending_causes
    assert [each.rule for each in cause.fact.also] == ["fallback-timeout"]


@pytest.mark.parametrize("seed", SEEDS)
def test_label_that_a_queueing_hint_waits_for_is_named(seed):
    rng = random.Random(seed)
    value = f"pool-{rng.randrange(100)}"
    common = [*racks(rng.randint(1, 4)), pod("p").select(pool=value).times(rng.randint(1, 3))]
    cause = only_cause(common, [node("new")], [node("new").label(pool=value)])
    assert f"pool={value}" in cause.text
    assert f"pool={value}" in cause.remedy


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("conflict", ["cpu", "port", "gang"])
def test_guard_is_named_with_its_budget(seed, conflict):
    rng = random.Random(seed)
    n, guard = rng.randint(2, 4), rng.randint(501, 2000)
    allowed = rng.randrange(n)
    base = pod("p").host_port(80) if conflict == "port" else pod("p").req(cpu="3")
    running = [base.named(f"svc-{r}").label(app="svc").on(f"n{r}-0") for r in range(n)]
    job = base.priority(500).times(allowed + 1)
    jobs = [job.member("g"), group("g", gang=allowed + 1)] if conflict == "gang" else [job]
    common = [*racks(n), budget("keep", app="svc", allowed=allowed), *jobs]
    cause = only_cause(common, [each.guard(guard) for each in running], running)
    assert f"PDB default/keep, which only priority {guard} or more may violate" in cause.text
    assert next_command(cause).startswith("kubestow suggest")


@pytest.mark.parametrize("job", [pod("job").req(cpu="3"), pod("job").req(cpu="2").never()])
def test_guard_is_not_blamed_if_the_pod_would_wait_without_it(job):
    running = [pod("svc").label(app="svc").guard(1000), pod("db").priority(900)]
    objects = [node("a"), budget("keep", app="svc", allowed=0), *(p.req(cpu="2").on("a") for p in running)]
    assert solved(*objects, job.priority(500)).pending_causes[0].fact.rule == "shortage"


@pytest.mark.parametrize("seed", SEEDS)
@pytest.mark.parametrize("key", [RACK, "example.com/absent"])
def test_topology_constraint_is_named_with_its_group(seed, key):
    rng = random.Random(seed)
    size = rng.randint(1, 3)
    common = [
        *racks(rng.randint(2, 3), size),
        node("bare"),
        pod("w").req(cpu="3").member("g").times(size + 1),
    ]
    cause = only_cause(common, [group("g", key, gang=size + 1)], [group("g", gang=size + 1)])
    assert all(part in cause.text for part in (key, "topology constraint", "pod group default/g"))
    assert f"with {key}" in cause.remedy


def test_equal_gangs_are_all_named_and_a_shortage_is_not_blamed_on_topology():
    gangs = [
        each
        for name in "gh"
        for each in (group(name, RACK, gang=3), pod(name).req(cpu="3").member(name).times(3))
    ]
    [cause] = solved(*racks(2), *gangs).pending_causes
    assert (cause.fact.rule, cause.fact.objects) == ("gang", ("default/g", "default/h"))


@pytest.mark.parametrize("seed", SEEDS)
def test_match_attribute_is_named_with_its_claim(seed):
    size = random.Random(seed).randint(1, 4)
    cards = [devices.gpu(f"g{k}", fabric=f"f{k % 2}") for k in range(2 * size)]
    members = devices.pod_with_claims("w", "linked").member("g").times(2)
    common = [node("a"), devices.device_class(), devices.slice_on("a", *cards), group("g", gang=2), members]
    request = devices.request("r", count=size + 1)
    cause = only_cause(
        common, [devices.claim("linked", request, match="fabric")], [devices.claim("linked", request)]
    )
    assert f"matchAttribute {devices.DRIVER}/fabric of ResourceClaim default/linked" in cause.text


def test_shared_claim_that_confines_a_gang_is_named():
    cards = [devices.device_class(), devices.slice_on("n0-0", devices.gpu("g")), devices.claim("linked")]
    members = devices.pod_with_claims("w", "linked").req(cpu="3").member("g").times(2)
    [cause] = solved(*racks(2), *cards, group("g", gang=2), members).pending_causes
    assert (cause.fact.rule, cause.fact.values) == ("gang-devices", {"claim": "default/linked"})


@pytest.mark.parametrize("kind", ["PodGroup", "Workload"])
def test_dra_constraints_make_the_answer_conditional(kind, tmp_path):
    spec = {"schedulingConstraints": {"draConstraints": [{"resourceClaimTemplateName": "linked"}]}}
    if kind == "PodGroup":
        version, member, spec = "v1alpha2", pod("w").member("g"), spec | {"schedulingPolicy": {"basic": {}}}
    else:
        version, member = "v1alpha1", pod("w").replica("g", "a")
        spec = {"podGroups": [spec | {"name": "a", "policy": {"basic": {}}}]}
    raw = {
        "apiVersion": f"scheduling.k8s.io/{version}",
        "kind": kind,
        "metadata": {"name": "g"},
        "spec": spec,
    }
    [condition] = ks.solve(
        dumps.load_objects(tmp_path, dumps.node("a", kubelet=False), member.build().to_manifest(), raw),
        work_limit=1,
    ).plan.conditions
    assert "draConstraints" in condition.cause


LOW = pod("low").label(app="low").req(cpu="4")
HIGH = pod("high").req(cpu="4").priority(10)


@pytest.mark.parametrize(
    "objects, limits, text",
    [
        (
            [HIGH, budget("pdb", {"app": "low"}, allowed=0)],
            {"violations": 0},
            "PDB default/pdb, beyond --max-violations 0",
        ),
        ([HIGH.times(2)], {"evictions": 1}, "beyond --max-evictions 1"),
        ([HIGH], {"evictions": 0}, "not enough free cpu"),
        (
            [HIGH.req(cpu="5"), budget("pdb", {"app": "low"}, allowed=0)],
            {"violations": 0},
            "more cpu is requested",
        ),
        (
            [group("g", RACK, gang=1), HIGH.member("g")],
            {"rights": "kube-scheduler"},
            "does not preempt for a group with a topology constraint",
        ),
    ],
)
def test_limit_is_named_if_it_forbids_the_preemption_that_a_pod_needs(objects, limits, text):
    snapshot = cluster(*racks(2), LOW.named("a").on("n0-0"), LOW.named("b").on("n1-0"), *objects)
    plan = ks.solve(snapshot, limits=EvictionLimits(**limits), workers=1, work_limit=2).plan
    [cause] = plan.pending_causes
    assert text in cause.text


def test_comparison_names_the_guard_for_the_optimal_plan_too():
    result = ks.compare("guard-service", work_limit=2)
    assert [cause.fact.rule for cause in result.comparison.optimal.pending_causes] == ["guarded"]
    assert "rejected by" not in str(result)
    assert "--reschedule" not in str(result)


@pytest.mark.parametrize("attribute, text", [("fabric", "matches the selector"), ("absent", "no such key")])
def test_selector_that_fails_is_not_called_a_mismatch(attribute, text):
    request = devices.request("r", f'device.attributes["{devices.DRIVER}"].{attribute} == "b"')
    supply = devices.device_class(), devices.slice_on("a", devices.gpu("g", fabric="a"))
    objects = node("a"), *supply, devices.claim("own", request), devices.pod_with_claims("web", "own")
    assert text in ks.explain(cluster(*objects), "web").document["rootCause"]["text"]
