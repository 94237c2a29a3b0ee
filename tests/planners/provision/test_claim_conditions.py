"""Answers are conditional on claims that do not exist yet, and on those of DaemonSet pods on new nodes."""

import pytest
import yaml

import kubestow as ks
from kubestow.instances.node_groups.file import read_catalogue
from kubestow.models.lifecycle.missing_claims import CLAIMS_NOT_CREATED

GROUP = {"name": "four", "template": {"allocatable": {"cpu": "4", "pods": "10"}}}
CATALOGUE = read_catalogue("groups.yaml", {"kind": "NodeGroups", "nodeGroups": [GROUP]})
DEVICE = {"resourceClaims": [{"name": "card", "resourceClaimTemplateName": "card"}]}
CLAIM_SPEC = {"accessModes": ["ReadWriteOnce"], "resources": {"requests": {"storage": "1Gi"}}}
VOLUME = {"volumes": [{"name": "scratch", "ephemeral": {"volumeClaimTemplate": {"spec": CLAIM_SPEC}}}]}


def manifest(version, kind, name, **fields):
    return {"apiVersion": version, "kind": kind, "metadata": {"name": name}, **fields}


def pod_spec(cpu, fields):
    return {"containers": [{"name": "main", "resources": {"requests": {"cpu": cpu}}}], **fields}


def pod(name, fields):
    return manifest("v1", "Pod", name, spec=pod_spec("3", fields))


def daemon_set(fields):
    template = {"metadata": {"labels": {"app": "agent"}}, "spec": pod_spec("100m", fields)}
    spec = {"selector": {"matchLabels": {"app": "agent"}}, "template": template}
    return manifest("apps/v1", "DaemonSet", "agent", spec=spec)


def claim_template(**fields):
    request = {"name": "card", "exactly": {"deviceClassName": "cards", **fields}}
    spec = {"spec": {"devices": {"requests": [request]}}}
    return manifest("resource.k8s.io/v1", "ResourceClaimTemplate", "card", spec=spec)


def quota(hard):
    return manifest("v1", "ResourceQuota", "limit", spec={"hard": hard})


@pytest.fixture
def load(tmp_path):
    def load(*objects, **options):
        node = manifest("v1", "Node", "old", status={"allocatable": {"cpu": "1", "pods": "10"}})
        path = tmp_path / "cluster.yaml"
        path.write_text(yaml.safe_dump_all([node, *objects]))
        return ks.load(path, **options)

    return load


def causes(result):
    return [item.cause for item in result.conditions]


@pytest.mark.parametrize(
    "objects, expected",
    [
        ([daemon_set(DEVICE), claim_template()], "the claims of DaemonSet default/agent"),
        ([daemon_set(VOLUME)], "the claims of DaemonSet default/agent"),
        ([daemon_set({}), quota({"pods": "3"})], "a ResourceQuota in default may reject DaemonSet pods"),
        ([daemon_set({}), quota({"pods": "4"})], None),
        ([daemon_set(DEVICE), claim_template(adminAccess=True)], None),
    ],
)
def test_purchase_is_conditional_if_daemon_pods_take_more_than_requests(load, objects, expected):
    result = ks.provision(load(pod("a", {}), pod("b", {}), *objects, expand=False), CATALOGUE)
    assert causes(result) == ([f"not modelled: {expected} on new nodes"] if expected else [])


ANSWERS = {
    "solve": ks.solve,
    "provision": lambda cluster: ks.provision(cluster, CATALOGUE),
    "admit": lambda cluster: ks.rebalance(cluster, "admit"),
    "fit": lambda cluster: ks.fit(cluster, ks.pod("copy").req(cpu="1")),
    "suggest": lambda cluster: ks.suggest(cluster, "default/a"),
}


@pytest.mark.parametrize("command", ANSWERS)
@pytest.mark.parametrize("fields", [DEVICE, VOLUME], ids=["device", "volume"])
def test_answer_is_conditional_until_claims_are_created(load, command, fields):
    objects = pod("a", fields), claim_template()
    assert CLAIMS_NOT_CREATED in causes(ANSWERS[command](load(*objects, expand=False)))
    assert CLAIMS_NOT_CREATED not in causes(ANSWERS[command](load(*objects)))


def test_claim_that_a_quota_rejects_is_no_condition(load):
    cluster = load(pod("a", VOLUME), quota({"persistentvolumeclaims": "0"}))
    assert CLAIMS_NOT_CREATED not in causes(ks.solve(cluster))
