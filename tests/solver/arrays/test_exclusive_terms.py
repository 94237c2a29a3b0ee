"""The merged terms of exclusive tenants forbid the same pairs of pods as their own, in far fewer counters."""

from random import Random

import pytest
from support.builders.core import cluster, node
from support.runners.kernels import model_of
from support.sweeps import few_or_all

import kubestow as ks
from kubestow.framework.build import build_cluster
from kubestow.framework.rules.affinity import existing_term_matches, incoming_term_matches
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.models.kubernetes.pod import Pod
from kubestow.solver.arrays import exclusive_terms
from kubestow.solver.arrays.exclusive_terms import merged_terms


def tenant_pod(name, labels, excepted, key="kubernetes.io/hostname", *, needs_label=True, **spec):
    """Return a pod that avoids all others, except those with one of the `excepted` labels."""
    expressions = [
        {"key": label, "operator": "NotIn", "values": [value]} for label, value in excepted.items()
    ]
    expressions += [{"key": "tenant", "operator": "Exists"}] * needs_label
    term = {"topologyKey": key, "labelSelector": {"matchExpressions": expressions}}
    affinity = {"podAntiAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": [term]}}
    spec = {"containers": [{"name": "main"}], "affinity": affinity, **spec}
    return Pod.model_validate({"metadata": {"name": name, "labels": labels}, "spec": spec})


def random_tenants(seed):
    """Some pods have no tenant, except a tenant that is not theirs, or also except a team."""
    random = Random(seed)
    key = random.choice(["kubernetes.io/hostname", "topology.kubernetes.io/zone"])
    needs_label, objects = random.random() < 0.5, [node(f"n{k}", zone=f"z{k % 4}") for k in range(6)]
    for k in range(20):
        labels = {"tenant": random.choice("abcdefg"), "team": random.choice("xy")}
        excepted = {"tenant": labels["tenant"] if random.random() < 0.9 else random.choice("abz")}
        if random.random() < 0.15:
            excepted["team"] = labels["team"]
        if random.random() < 0.15:
            del labels["tenant"]
        spec = {"priority": random.randint(0, 2), "nodeName": f"n{k}" if k < 3 else ""}
        objects.append(tenant_pod(f"p{k}", labels, excepted, key, needs_label=needs_label, **spec))
    return cluster(objects)


@pytest.mark.parametrize("matches", [incoming_term_matches, existing_term_matches])
@pytest.mark.parametrize("seed", range(10))
def test_merged_terms_match_the_pods_that_their_originals_do(seed, matches, monkeypatch):
    monkeypatch.setattr(exclusive_terms, "_MIN_TENANTS", 2)
    index = build_cluster(random_tenants(seed))
    terms = list(dict.fromkeys(term for info in index.pods for term in info.terms.required_anti_affinity))
    merged = list(merged_terms(terms))
    assert any(len(originals) > 1 for _, originals in merged)
    for term in terms:
        carried = [each for each, originals in merged if term in originals]
        for pod in range(len(index.pods)):
            assert any(matches(index, each, pod) for each in carried) == matches(index, term, pod)


@pytest.mark.parametrize("seed", range(few_or_all(4, 60)))
def test_engines_reach_the_first_optimum_and_their_bounds_admit_the_others(seed, monkeypatch):
    monkeypatch.setattr(exclusive_terms, "_MIN_TENANTS", 2)
    snapshot, limits = random_tenants(seed), EvictionLimits(disruption="any")
    optimum = ks.solve(snapshot, methods=["cp-sat"], limits=limits).plan
    plan = ks.solve(snapshot, methods=["local-search", "node-relaxation"], limits=limits, work_limit=1).plan
    assert all(tier.proven for tier in optimum.tiers)
    assert plan.tiers[0].value == optimum.tiers[0].value
    for tier, best in zip(plan.tiers, optimum.tiers, strict=True):
        assert min(tier.value, tier.bound) <= best.value <= max(tier.value, tier.bound)
        if tier.value != best.value:
            break


def test_eight_times_the_tenants_add_six_counters():
    def n_counters(n_tenants):
        labels = [{"tenant": f"t{k}"} for k in range(n_tenants)]
        pods = [tenant_pod(f"p{k}", each, each) for k, each in enumerate(labels)]
        return len(model_of(cluster(node("m"), node("n"), pods)).counters)

    assert (n_counters(32), n_counters(256)) == (10, 16)
