"""A selector with `NotIn` is counted as all pods minus its exceptions, as if each pod were matched."""

from random import Random

import numpy as np
import pytest

from kubestow.framework.build import build_cluster
from kubestow.framework.index import matchers
from kubestow.framework.rules.affinity_groups import (
    matching_carriers,
    matching_term_groups,
    term_groups,
    term_matcher,
)
from kubestow.framework.runs.greedy import run_to_quiescence
from kubestow.framework.state.state import State
from kubestow.instances.manifests import snapshot_of

KINDS = ("required_anti_affinity", "preferred_anti_affinity")
VALUES = {"tenant": "abcd", "tier": "xy"}


def random_term(random):
    expressions = [{"key": "tenant", "operator": "Exists"}] if random.random() < 0.7 else []
    for key, values in VALUES.items():
        if random.random() < 0.7:
            excepted = random.sample(values, random.randint(1, 2))
            expressions.append({"key": key, "operator": "NotIn", "values": excepted})
    other_namespaces = {
        "matchExpressions": [{"key": "kubernetes.io/metadata.name", "operator": "NotIn", "values": ["b"]}]
    }
    scope = random.choice([{}, {"namespaceSelector": {}}, {"namespaceSelector": other_namespaces}])
    key = random.choice(["host", "host", "zone"])
    return {"topologyKey": key, "labelSelector": {"matchExpressions": expressions}, **scope}


def random_cluster(seed):
    random = Random(seed)
    objects = [
        {
            "apiVersion": "v1",
            "kind": "Node",
            "metadata": {"name": f"n{n}", "labels": {"host": f"n{n}", "zone": f"z{n % 5}"}},
            "status": {"allocatable": {"pods": "3"}},
        }
        for n in range(12)
    ]
    for k in range(30):
        labels = {key: random.choice(values) for key, values in VALUES.items() if random.random() < 0.8}
        terms = {
            "requiredDuringSchedulingIgnoredDuringExecution": [random_term(random) for _ in range(k % 3)],
            "preferredDuringSchedulingIgnoredDuringExecution": [
                {"weight": random.randint(1, 2), "podAffinityTerm": random_term(random)}
            ],
        }
        spec = {
            "containers": [{"name": "main"}],
            "priority": random.randint(0, 2),
            "nodeName": f"n{k}" if k < 10 else "",
            "affinity": {"podAntiAffinity": terms},
        }
        metadata = {"name": f"p{k}", "namespace": random.choice("ab"), "labels": labels}
        objects.append({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec})
    return build_cluster(snapshot_of(objects))


@pytest.fixture(params=[0, 1000], ids=["as parts", "class by class"])
def cluster(request, monkeypatch, seed):
    monkeypatch.setattr(matchers, "_FEW_CLASSES", request.param)
    return random_cluster(seed)


@pytest.mark.parametrize("seed", range(3))
def test_matcher_of_a_term_counts_the_pods_that_match_it(cluster):
    state = State.initial(cluster)
    for term in (group.term for group in term_groups(cluster, KINDS[0])):
        matcher = term_matcher(cluster, term)
        matches = np.array([term.matches_existing_pod(p.namespace, p.labels) for p in cluster.pods])
        assert sorted(cluster.matched_pods(matcher)) == matches.nonzero()[0].tolist()
        assert matcher.weights_of(cluster.count_class_of).tolist() == matches.tolist()
        assert dict(matcher.weight_by_count_class) == dict.fromkeys(cluster.count_class_of[matches], 1)
        hosts = state.node_of[matches & (state.node_of >= 0)]
        assert state.counts(matcher).tolist() == np.bincount(hosts, minlength=cluster.n_nodes).tolist()


@pytest.mark.parametrize("kind", KINDS)
@pytest.mark.parametrize("seed", range(3))
def test_families_have_the_carriers_of_the_terms_that_match_a_pod(cluster, kind):
    def weights(groups, key):
        return sum(g.carriers.weights * (1 + g.term.weight) for g in groups if g.term.topology_key == key)

    for info in cluster.pods:
        expected = tuple(
            group
            for group in term_groups(cluster, kind)
            if group.term.matches_incoming_pod(info.namespace, info.labels, cluster.namespaces)
        )
        assert matching_term_groups(cluster, kind, info.index) == expected
        for key in ("host", "zone"):
            summed = matching_carriers(cluster, kind, info.index)
            assert np.array_equal(weights(summed, key), weights(expected, key))


@pytest.mark.parametrize("seed", range(6))
def test_greedy_takes_the_same_steps_with_differences(seed, monkeypatch):
    steps = run_to_quiescence(random_cluster(seed)).steps
    monkeypatch.setattr(matchers, "_FEW_CLASSES", 0)
    assert steps
    assert run_to_quiescence(random_cluster(seed)).steps == steps
