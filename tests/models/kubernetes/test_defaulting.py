"""Pods get the API server's defaults: requests, host ports and merged label keys."""

import pytest

from kubestow.models.kubernetes.defaulting import default_pod
from kubestow.models.kubernetes.pod import Pod


def pod(spec, **meta):
    return Pod.model_validate({"metadata": {"name": "p", **meta}, "spec": spec})


def container(requests=None, limits=None, **fields):
    return {"name": "a", "resources": {"requests": requests or {}, "limits": limits or {}}, **fields}


def requests_of(spec):
    defaulted = default_pod(pod(spec)).spec
    return [item.resources.requests for item in (*defaulted.init_containers, *defaulted.containers)]


def test_a_limit_without_a_request_becomes_the_request():
    spec = {
        "containers": [container({"cpu": "1"}, {"cpu": "2", "memory": "3"})],
        "initContainers": [container(limits={"cpu": "4"})],
    }
    assert requests_of(spec) == [{"cpu": 4}, {"cpu": 1, "memory": 3}]


POD_LEVEL = [
    ("without limits nothing is filled in", {"requests": {"cpu": "1"}}, {"cpu": 1}),
    ("request defaults to the containers' sum", {"limits": {"cpu": "9"}}, {"cpu": 3}),
    (
        "request defaults to the limit if no container has one",
        {"limits": {"memory": "9"}},
        {"cpu": 3, "memory": 9},
    ),
    ("an explicit request is kept", {"requests": {"cpu": "5"}, "limits": {"cpu": "9"}}, {"cpu": 5}),
]


@pytest.mark.parametrize(
    "resources, expected", [row[1:] for row in POD_LEVEL], ids=[row[0] for row in POD_LEVEL]
)
def test_pod_level_requests_are_defaulted(resources, expected):
    containers = [container({"cpu": "1"}), {**container(limits={"cpu": "2"}), "name": "b"}]
    defaulted = default_pod(pod({"containers": containers, "resources": resources}))
    assert defaulted.spec.resources.requests == expected


def test_host_network_defaults_host_ports():
    ports = [{"containerPort": 80}, {"containerPort": 81, "hostPort": 8081}]
    spec = {"containers": [container(ports=ports)], "hostNetwork": True}
    (defaulted,) = default_pod(pod(spec)).spec.containers
    assert [port.host_port for port in defaulted.ports] == [80, 8081]
    (defaulted,) = default_pod(pod({**spec, "hostNetwork": False})).spec.containers
    assert [port.host_port for port in defaulted.ports] == [0, 8081]


def anti_affinity(**term):
    complete = {"topologyKey": "zone", "labelSelector": {"matchLabels": {"app": "web"}}, **term}
    required = {"requiredDuringSchedulingIgnoredDuringExecution": [complete]}
    return {"containers": [container()], "affinity": {"podAntiAffinity": required}}


def selector_of(defaulted):
    return defaulted.spec.affinity.pod_anti_affinity.required[0].label_selector


LABELS = {"app": "web", "rev": "2"}


def test_label_keys_of_affinity_terms_are_merged_into_the_selector():
    spec = anti_affinity(matchLabelKeys=["rev", "missing"])
    selector = selector_of(default_pod(pod(spec, labels=LABELS)))
    assert selector.matches(LABELS)
    assert not selector.matches({"app": "web", "rev": "1"})
    spec = anti_affinity(mismatchLabelKeys=["rev"])
    selector = selector_of(default_pod(pod(spec, labels=LABELS)))
    assert not selector.matches(LABELS)
    assert selector.matches({"app": "web", "rev": "1"})


def test_label_keys_of_preferred_terms_are_merged():
    term = {"topologyKey": "zone", "labelSelector": {}, "matchLabelKeys": ["rev"]}
    preferred = {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 1, "podAffinityTerm": term}]}
    spec = {"containers": [container()], "affinity": {"podAffinity": preferred}}
    (item,) = default_pod(pod(spec, labels=LABELS)).spec.affinity.pod_affinity.preferred
    assert item.pod_affinity_term.label_selector.matches({"rev": "2"})
    assert not item.pod_affinity_term.label_selector.matches({"rev": "1"})


def test_merging_label_keys_twice_changes_nothing():
    once = default_pod(pod(anti_affinity(matchLabelKeys=["rev"]), labels=LABELS))
    assert default_pod(once) is once


def test_a_stored_pod_keeps_its_selectors():
    stored = pod(anti_affinity(matchLabelKeys=["rev"]), labels=LABELS, uid="u")
    assert default_pod(stored) is stored


def test_complete_pod_is_returned_unchanged():
    complete = pod({"containers": [container({"cpu": "1"}, {"cpu": "1"})], "affinity": {"nodeAffinity": {}}})
    assert default_pod(complete) is complete
