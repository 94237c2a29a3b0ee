"""Karpenter NodePools with a catalogue of instance types.

Each pod requests one CPU. `nodes(a1x=2)` is a node named a1x with two CPUs.
"""

import json

import pytest
from support.builders.ecosystem import nodes, obj, pods

import kubestow
from kubestow.instances.manifests import snapshot_of
from kubestow.models.errors import InputError


def instance_type(name, architecture, *, cpu, price):
    return {
        "name": name,
        "architecture": architecture,
        "resources": {"cpu": cpu, "pods": "9"},
        "overhead": {},
        "offerings": [{"Price": price, "Available": True}],
    }


TYPES = [
    instance_type("s", "amd64", cpu="2", price=2),
    instance_type("m", "amd64", cpu="3", price=4),
    instance_type("arm", "arm64", cpu="4", price=1),
]
AMD = {"key": "kubernetes.io/arch", "operator": "In", "values": ["amd64"]}


def pool(limits=None, **spec):
    return obj("karpenter.sh/v1", "NodePool", "std", limits=limits, template={"spec": spec})


def provision(tmp_path, objects, *documents):
    files = [tmp_path / f"{k}.json" for k in range(len(documents))]
    for file, document in zip(files, documents, strict=True):
        file.write_text(json.dumps(document))
    return kubestow.provision(snapshot_of(objects), list(map(str, files)), workers=1)


@pytest.mark.slow
@pytest.mark.parametrize(
    "node_pool, scheduled, price",
    [
        (pool(), 9, 2),  # 2 arm
        (pool(requirements=[AMD]), 9, 8),  # 4 s
        (pool({"cpu": 6}, requirements=[AMD]), 6, 6),  # s + m: the existing node uses 1 of the 6 CPUs
        (pool({"nodes": 2}, requirements=[AMD]), 4, 4),  # 1 m: the existing node is the other one
        (pool({"cpu": 0}), 1, 0),
        (pool(taints=[{"key": "gpu", "effect": "NoSchedule"}]), 1, 0),
        (pool(startupTaints=[{"key": "cni", "effect": "NoSchedule"}]), 9, 2),  # 2 arm
    ],
)
def test_requirements_taints_and_limits_decide_the_purchase(tmp_path, node_pool, scheduled, price):
    """One of the nine pods fits on the pool's existing node. The pool may be in the cluster or in a file."""
    cluster = [*nodes({"karpenter.sh/nodepool": "std"}, a1x=1), *pods("web", 9)]
    for result in (
        provision(tmp_path, [*cluster, node_pool], TYPES),
        provision(tmp_path, cluster, node_pool, TYPES),
    ):
        assert (result.answer.purchase.scheduled, float(result.answer.purchase.price)) == (scheduled, price)


def test_a_pool_assigns_the_labels_that_pods_select(tmp_path):
    team = {"key": "team", "operator": "In", "values": ["a", "b"], "minValues": 2}
    result = provision(
        tmp_path, [pool(requirements=[team]), *pods("web", 1, nodeSelector={"team": "b"})], TYPES
    )
    assert result.answer.purchase.scheduled == 1
    assert "not modelled: minValues of NodePool std (up to 1 pod)" in result.notes


def test_pool_without_catalogue_raises(tmp_path):
    with pytest.raises(InputError, match="catalogue of instance types"):
        provision(tmp_path, pods("web", 1), pool())


@pytest.mark.parametrize(
    "node_pool, price",
    [
        (pool() | {"status": {"conditions": [{"type": "Ready", "status": "True"}]}}, 1),  # 1 arm
        (pool() | {"status": {"conditions": [{"type": "Ready", "status": "False"}]}}, 0),
        (pool() | {"metadata": {"name": "std", "deletionTimestamp": "2026-01-01T00:00:00Z"}}, 0),
        (pool() | {"spec": {"replicas": 3, "limits": {"nodes": 0}}}, 0),
        (pool(requirements=[AMD | {"key": "beta.kubernetes.io/arch"}]), 2),  # 1 s
    ],
)
def test_only_nodes_that_karpenter_would_launch_are_bought(tmp_path, node_pool, price):
    assert float(provision(tmp_path, [node_pool, *pods("web", 1)], TYPES).answer.purchase.price) == price


@pytest.mark.slow
def test_pool_cpu_limit_caps_large_purchase(tmp_path):
    purchase = provision(tmp_path, [pool({"cpu": 103}), *pods("web", 130)], TYPES).answer.purchase
    assert (purchase.scheduled, float(purchase.price)) == (103, 25 * 1 + 4)  # 25 arm and 1 m


@pytest.mark.parametrize(
    "limit, price",
    [
        pytest.param(8, 4 * 2, id="no new node, so 4 s stay"),
        pytest.param(12, 1 + 2 * 2, id="1 arm replaces 2 s"),
        pytest.param(16, 2 * 1, id="2 arm replace 4 s"),
    ],
)
def test_pool_cpu_limit_applies_to_consolidation(tmp_path, limit, price):
    """Four full s nodes have 8 CPUs. New nodes start before old ones go, so the limit counts both."""
    labels = {
        "karpenter.sh/nodepool": "std",
        "node.kubernetes.io/instance-type": "s",
        AMD["key"]: "amd64",
        "kubernetes.io/os": "linux",
    }
    names = ("a1", "a2", "a3", "a4")
    cluster = [pool({"cpu": limit}), *nodes(labels, **dict.fromkeys(names, 2))]
    cluster += [pod for name in names for pod in pods(name, 2, nodeName=name)]
    (tmp_path / "types.json").write_text(json.dumps(TYPES))
    answer = kubestow.consolidate(snapshot_of(cluster), [str(tmp_path / "types.json")], workers=1).answer
    assert float(answer.optimal.price) == price


def test_what_if_and_suggest_note_that_they_ignore_pools():
    cluster = snapshot_of([pool(), *nodes(a1x=1), *pods("web", 2)])
    for result in (
        kubestow.what_if(cluster, workers=1),
        kubestow.suggest(cluster, alternatives=1, workers=1),
    ):
        assert any("limits of NodePools" in note for note in result.notes)


def test_short_offerings_without_pod_limit_are_read(tmp_path):
    offerings = [
        {"capacityType": "spot", "zone": zone, "price": price} for zone, price in (("a", 1), ("b", 3))
    ]
    types = [{"name": "s", "resources": {"cpu": "2100m"}, "offerings": offerings}]
    selector = {"topology.kubernetes.io/zone": "b", "karpenter.sh/capacity-type": "spot"}
    purchase = provision(tmp_path, pods("web", 2, nodeSelector=selector), types).answer.purchase
    assert (purchase.scheduled, float(purchase.price)) == (2, 3)


OS = "kubernetes.io/os"
TERMS = {"nodeSelectorTerms": [{"matchExpressions": [{"key": OS, "operator": "NotIn", "values": ["linux"]}]}]}
NOT_LINUX = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": TERMS}}
WINDOWS_AND_LINUX_TYPES = [
    {
        "name": name,
        "operatingSystems": systems,
        "resources": {"cpu": "2100m"},
        "offerings": [{"price": price}],
    }
    for name, systems, price in (("w", ["windows"], 1), ("l", ["windows", "linux"], 10))
]


@pytest.mark.parametrize(
    "extra_objects, price, note",
    [
        ([], 20, "no pod selects"),
        (pods("iis", 1, affinity=NOT_LINUX), 21, "kept off Windows"),
        ([pool()], 20, "no pod selects"),
        ([pool(), *pods("iis", 1, nodeSelector={OS: "windows"})], 21, "kept off Windows"),
        (pods("iis", 1, nodeSelector={"node.kubernetes.io/instance-type": "w"}), 21, "kept off Windows"),
        ([pool(requirements=[AMD | {"key": OS, "values": ["windows"]}])], 2, None),
    ],
)
def test_windows_is_bought_only_on_request(tmp_path, extra_objects, price, note):
    """Three web pods need two nodes: 2 * 10 on Linux, 2 * 1 on Windows. An iis pod adds a Windows node."""
    result = provision(tmp_path, [*pods("web", 3), *extra_objects], WINDOWS_AND_LINUX_TYPES)
    assert (float(result.answer.purchase.price), result.answer.waiting) == (price, ())
    windows_notes = [line for line in result.notes if "Windows" in line]
    if note is None:
        assert windows_notes == []
    else:
        [windows_note] = windows_notes
        assert note in windows_note


def test_consolidation_does_not_replace_linux_with_windows(tmp_path):
    cluster = nodes({OS: "linux", "node.kubernetes.io/instance-type": "l"}, a1=2)
    cluster += pods("web", 1, nodeName="a1")
    (tmp_path / "types.json").write_text(json.dumps(WINDOWS_AND_LINUX_TYPES))
    answer = kubestow.consolidate(snapshot_of(cluster), [str(tmp_path / "types.json")], workers=1).answer
    assert float(answer.optimal.price) == 10


def instance_type(name, cpu, *offerings):
    return {"name": name, "resources": {"cpu": cpu}, "overhead": {}, "offerings": list(offerings)}


def bought(result):
    return {item.group: item.count for item in result.answer.purchase.bought}


def test_catalogue_resources_are_capacity_not_allocatable(tmp_path):
    types = [{"name": f"c{n}", "resources": {"cpu": n}, "offerings": [{"price": n}]} for n in (1, 2)]
    assert bought(provision(tmp_path, pods("web", 1), types)) == {"c2": 1}


@pytest.mark.parametrize(
    "other, group, note", [({"price": 5}, "b", "skipped"), ({}, "a", "every node counts 1")]
)
def test_offering_without_price_is_not_treated_as_free(tmp_path, other, group, note):
    result = provision(tmp_path, pods("web", 2), [instance_type("a", 2, {}), instance_type("b", 1, other)])
    assert list(bought(result)) == [group]
    assert any(note in line for line in result.notes)


def test_reservations_limit_their_offerings(tmp_path):
    reserved = {"capacityType": "reserved", "price": 0, "ReservationCapacity": 1}
    types = [
        instance_type("Standard_D2s_v5", 1, reserved, reserved, {"capacityType": "on-demand", "price": 3})
    ]
    purchase = provision(tmp_path, pods("web", 3), types).answer.purchase
    assert (purchase.nodes, purchase.price) == (3, 3)


@pytest.mark.parametrize(
    "operator, values, scheduled",
    [("Exists", [], 2), ("NotIn", ["7"], 1), ("Gt", ["5"], 1), ("DoesNotExist", [], 0)],
)
def test_open_requirements_take_the_values_that_pods_select(tmp_path, operator, values, scheduled):
    teams = [pod for team in "37" for pod in pods(f"t{team}", 1, nodeSelector={"team": team})]
    requirement = {"key": "team", "operator": operator, "values": values}
    purchase = provision(tmp_path, [pool(requirements=[requirement]), *teams], TYPES).answer.purchase
    assert (purchase.scheduled, purchase.nodes) == (scheduled, scheduled)


@pytest.mark.parametrize("prefix", ["karpenter.k8s.aws", "eks.amazonaws.com"])
@pytest.mark.parametrize(
    "label, operator, value, name",
    [
        ("category", "In", "m", "m5.large"),
        ("generation", "Gt", "5", "m7i-flex.xlarge"),
        ("family", "NotIn", "t3", "m5.large"),
        ("size", "In", "xlarge", "m7i-flex.xlarge"),
    ],
)
def test_aws_labels_follow_from_the_type_name(tmp_path, prefix, label, operator, value, name):
    names = ("t3.large", "m5.large", "m7i-flex.xlarge")
    types = [instance_type(each, 1, {"price": k + 1}) for k, each in enumerate(names)]
    requirement = {"key": f"{prefix}/instance-{label}", "operator": operator, "values": [value]}
    assert bought(provision(tmp_path, [pool(requirements=[requirement]), *pods("web", 1)], types)) == {
        f"std-{name}": 1
    }


def test_a_pool_cannot_assign_a_hardware_label(tmp_path):
    key = "eks.amazonaws.com/instance-gpu-name"
    node_pool = pool(requirements=[{"key": key, "operator": "In", "values": ["t4"]}])
    result = provision(tmp_path, [node_pool, *pods("web", 1, nodeSelector={key: "t4"})], TYPES)
    assert not bought(result)
    assert any(f"not checked: {key}" in note for note in result.notes)


@pytest.mark.parametrize("min_values, expected", [(1, {"std-c4": 1}), (2, {"std-c2": 2}), (4, {})])
def test_min_values_needs_enough_types_that_are_as_large(tmp_path, min_values, expected):
    types = [instance_type(f"c{n}", n, {"price": 1 + n}) for n in (1, 2, 4)]
    requirement = {"key": "node.kubernetes.io/instance-type", "operator": "Exists", "minValues": min_values}
    assert bought(provision(tmp_path, [pool(requirements=[requirement]), *pods("web", 4)], types)) == expected


def test_a_misspelt_field_of_a_pool_file_gets_a_note(tmp_path):
    result = provision(tmp_path, pods("web", 1), pool() | {"spec": {"limit": {"cpu": 0}}}, TYPES)
    assert any("spec.limit" in note for note in result.notes)


@pytest.mark.parametrize("in_file", [False, True])
@pytest.mark.parametrize(
    "spec, removed",
    [
        ({}, 2),
        ({"replicas": 3}, 0),
        ({"disruption": {"consolidationPolicy": "WhenEmpty"}}, 1),
        ({"disruption": {"consolidateAfter": "Never"}}, 0),
        ({"disruption": {"budgets": [{"nodes": "0"}]}}, 0),
        ({"disruption": {"budgets": [{"nodes": "0%", "reasons": ["Underutilized"]}]}}, 1),
        ({"disruption": {"budgets": [{"nodes": "0", "reasons": ["Drifted"]}]}}, 2),
    ],
)
def test_pool_disruption_settings_limit_removed_nodes(tmp_path, spec, removed, in_file):
    labels = {"karpenter.sh/nodepool": "std", "node.kubernetes.io/instance-type": "s"}
    owner = {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web", "uid": "u", "controller": True}
    running = [pod for name in ("a1", "a2") for pod in pods(name, 1, nodeName=name)]
    for pod in running:
        pod["metadata"]["ownerReferences"] = [owner]
    cluster, files = [*nodes(labels, a1=2, a2=2, a3=2), *running], {"types.json": TYPES[:1]}
    if in_file:
        files["pool.json"] = pool() | {"spec": spec}
    else:
        cluster.append(pool() | {"spec": spec})
    for name, document in files.items():
        (tmp_path / name).write_text(json.dumps(document))
    result = kubestow.consolidate(snapshot_of(cluster), [str(tmp_path / name) for name in files], workers=1)
    assert len(result.answer.optimal.returned) == removed


def test_without_node_groups_the_clusters_own_shapes_are_offered():
    cluster = [
        *nodes({"disk": "ssd"}, a1=1, a2=1),
        *nodes(b1=4),
        *pods("db", 3, nodeSelector={"disk": "ssd"}),
    ]
    result = kubestow.provision(snapshot_of(cluster), workers=1)
    assert (bought(result), result.answer.waiting) == ({"like-a1": 1}, ())
    assert any("assumed prices" in note for note in result.notes)
