"""Sharing parsed parts between objects gives the same result as parsing each alone."""

import pytest

from kubestow.models.errors import InputError
from kubestow.models.kubernetes.base import ParseCache
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.validation.reading import read

CONTAINER = {"name": "c", "image": "i", "resources": {"requests": {"cpu": "1"}}}
SPEC = {
    "containers": [CONTAINER],
    "initContainers": [CONTAINER | {"name": "i"}],
    "nodeSelector": {"a": "b"},
    "tolerations": [{"operator": "Exists", "effect": "NoExecute", "tolerationSeconds": 1}],
    "affinity": {"nodeAffinity": {"preferredDuringSchedulingIgnoredDuringExecution": [{"weight": 1}]}},
    "topologySpreadConstraints": [
        {"maxSkew": 1, "topologyKey": "zone", "whenUnsatisfiable": "DoNotSchedule"},
    ],
}
META = {
    "labels": {"app": "web"},
    "ownerReferences": [{"kind": "ReplicaSet", "name": "r", "controller": True}],
}


def pod(name="p", **spec):
    return {"kind": "Pod", "metadata": META | {"name": name}, "spec": SPEC | spec}


def parse_pair(first, second):
    """Parse two pods with a shared cache, and the second one without it."""
    cache = ParseCache()
    return read(Pod, first, "f", cache), read(Pod, second, "f", cache), read(Pod, second, "f")


@pytest.mark.parametrize(
    "name",
    [
        "containers",
        "init_containers",
        "node_selector",
        "tolerations",
        "affinity",
        "topology_spread_constraints",
    ],
)
def test_equal_parts_are_shared_between_pods(name):
    first, second, uncached = parse_pair(pod("p"), pod("q"))
    assert second == uncached
    assert getattr(second.spec, name) is getattr(first.spec, name)
    assert getattr(uncached.spec, name) is not getattr(first.spec, name)


def test_labels_and_owners_are_shared_and_names_are_not():
    first, second, uncached = parse_pair(pod("p"), pod("q"))
    assert second.metadata == uncached.metadata
    assert second.metadata.labels is first.metadata.labels
    assert second.metadata.owner_references is first.metadata.owner_references
    assert (first.name, second.name) == ("p", "q")


def test_containers_differing_in_ignored_fields_are_shared():
    first, second, uncached = parse_pair(
        pod(containers=[CONTAINER | {"volumeMounts": [{"name": "token-1"}]}]),
        pod(containers=[CONTAINER | {"volumeMounts": [{"name": "token-2"}]}]),
    )
    assert second == uncached
    assert second.spec.containers is first.spec.containers


@pytest.mark.parametrize(
    "earlier, later",
    [
        pytest.param(
            {"containers": [CONTAINER]},
            {"containers": [CONTAINER | {"restartPolicy": "Always"}]},
            id="container with another restart policy",
        ),
        pytest.param(
            {"containers": [CONTAINER]},
            {"containers": [CONTAINER, CONTAINER | {"name": "d"}]},
            id="an additional container",
        ),
        pytest.param({"nodeSelector": {"a": "null"}}, {"nodeSelector": {"a": None}}, id="a null"),
        pytest.param({"nodeSelector": {"a": ""}}, {"nodeSelector": {}}, id="empty value and empty map"),
        pytest.param({"affinity": {"nodeAffinity": {}}}, {"affinity": {}}, id="an empty affinity"),
        pytest.param({"affinity": {}}, {"affinity": None}, id="no affinity"),
    ],
)
def test_parts_that_differ_are_not_confused(earlier, later):
    first, second, uncached = parse_pair(pod(**earlier), pod(**later))
    assert second == uncached
    assert second.spec != first.spec


@pytest.mark.parametrize(
    "valid, invalid",
    [
        pytest.param({"nodeSelector": {"a": "1"}}, {"nodeSelector": {"a": 1}}, id="a number for a string"),
        pytest.param(
            {"tolerations": [{"tolerationSeconds": 1}]},
            {"tolerations": [{"tolerationSeconds": True}]},
            id="a Boolean for a number",
        ),
        pytest.param(
            {"tolerations": [{"tolerationSeconds": 1}]},
            {"tolerations": [{"tolerationSeconds": 1.0}]},
            id="a fraction for a number",
        ),
        pytest.param({"containers": [CONTAINER]}, {"containers": ["c"]}, id="a string for a container"),
        pytest.param({"containers": [CONTAINER]}, {"containers": CONTAINER}, id="a map for a list"),
        pytest.param({"containers": [CONTAINER]}, {"containers": [{}]}, id="a name is missing"),
        pytest.param(
            {"nodeSelector": {"a": None}}, {"nodeSelector": {"a": float("nan")}}, id="value that is not JSON"
        ),
    ],
)
def test_invalid_part_gives_same_error_with_warm_cache(valid, invalid):
    cache = ParseCache()
    read(Pod, pod(**valid), "f", cache)
    with pytest.raises(InputError) as with_cache:
        read(Pod, pod(**invalid), "f", cache)
    with pytest.raises(InputError) as uncached:
        read(Pod, pod(**invalid), "f")
    assert str(with_cache.value) == str(uncached.value)
