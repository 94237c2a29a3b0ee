"""Unusual but valid objects. Invalid ones are in tests/instances/broken."""

import pytest

from kubestow.models.errors import InputError
from kubestow.models.kubernetes.kinds import CUSTOM_KINDS, KINDS
from kubestow.models.validation import RULES, check, object_errors
from kubestow.models.validation.creation import NEW_RULES, creation_errors
from kubestow.models.validation.reading import read

MAIN = {"containers": [{"name": "main"}]}


def parse_object(kind, spec=None, **fields):
    raw = {"kind": kind, "apiVersion": "v1", "metadata": {"name": "x"}, **fields}
    if spec is not None:
        raw["spec"] = spec
    return read(KINDS[kind], raw, "f.yaml")


def spread(**fields):
    return {**MAIN, "topologySpreadConstraints": [{"topologyKey": "zone", "maxSkew": 1, **fields}]}


def affinity(**fields):
    return {**MAIN, "affinity": fields}


def node_terms(*terms):
    required = {"nodeSelectorTerms": list(terms)}
    return affinity(nodeAffinity={"requiredDuringSchedulingIgnoredDuringExecution": required})


def claim(request, **fields):
    return {"devices": {"requests": [{"name": "r", **request}], **fields}}


GPU = {"resourceClaims": [{"name": "g", "resourceClaimName": "c"}]}
POOL = {"driver": "d", "pool": {"name": "p"}}


def main_container(**fields):
    return {"containers": [{"name": "main", **fields}]}


FROM_TEMPLATE = {"workloadName": "w", "templateName": "t"}
ALL = {"all": {}}


def leaf(name, mode=None):
    return {"name": name, "schedulingPolicy": {"gang": {"minCount": 2}}, "disruptionMode": mode or "single"}


def branch(name, *children, mode=None):
    """A template of a group of groups, with those of its children."""
    return {
        "name": name,
        "schedulingPolicy": {"gang": {"minGroupCount": len(children)}},
        "disruptionMode": mode or "single",
        "compositePodGroupTemplates": [c for c in children if "podGroupTemplates" in c],
        "podGroupTemplates": [c for c in children if "podGroupTemplates" not in c],
    }


OWNER = {"kind": "ReplicaSet", "name": "web", "controller": True}
TERM = {"topologyKey": "kubernetes.io/hostname", "labelSelector": {"matchLabels": {"app": "a"}}}
GI = 2**30


def term(**fields):
    required = {"requiredDuringSchedulingIgnoredDuringExecution": [{**TERM, **fields}]}
    return affinity(podAntiAffinity=required)


def tolerating(**fields):
    return {**MAIN, "tolerations": [{"key": "a", **fields}]}


def claim_tolerating(*tolerations):
    return claim({"exactly": {"deviceClassName": "g", "tolerations": list(tolerations)}})


def rolling_update(**fields):
    return {
        "selector": {"matchLabels": {"a": "b"}},
        "strategy": {"rollingUpdate": fields},
        "template": {"metadata": {"labels": {"a": "b"}}, "spec": MAIN},
    }


CAPACITY = {"storageClassName": "s", "maximumVolumeSize": "-1"}


def device(**fields):
    return {**POOL, "allNodes": True, "devices": [{"name": "d", **fields}]}


def shared_device(**policy):
    capacity = {"memory": {"value": 8 * GI, "requestPolicy": policy}}
    return device(allowMultipleAllocations=True, capacity=capacity)


ACCEPTED = [
    ("minimal pod", "Pod", MAIN),
    ("uppercase name", "Pod", MAIN, {"metadata": {"name": "P1", "namespace": "Team-A"}}),
    ("an owner without a uid", "Pod", MAIN, {"metadata": {"name": "p", "ownerReferences": [OWNER]}}),
    ("extended resource without limit", "Pod", main_container(resources={"requests": {"x.com/gpu": "1"}})),
    (
        "request equal to limit",
        "Pod",
        main_container(resources={"requests": {"cpu": "1"}, "limits": {"cpu": "1000m"}}),
    ),
    ("a container port without a host port", "Pod", main_container(ports=[{"containerPort": 65535}])),
    (
        "one host port for two protocols",
        "Pod",
        main_container(
            ports=[{"containerPort": 1, "hostPort": 5, "protocol": kind} for kind in ("TCP", "UDP")]
        ),
    ),
    (
        "hard and soft constraint on one topology key",
        "Pod",
        MAIN
        | {
            "topologySpreadConstraints": [
                {"topologyKey": "zone", "maxSkew": 1, "whenUnsatisfiable": action}
                for action in ("DoNotSchedule", "ScheduleAnyway")
            ]
        },
    ),
    ("minDomains on a hard constraint", "Pod", spread(whenUnsatisfiable="DoNotSchedule", minDomains=7)),
    (
        "both fallback criteria",
        "Pod",
        spread(
            whenUnsatisfiable="DoNotSchedule",
            fallbackCriteria=["PreemptionFailed", "NodeProvisioningFailed"],
        ),
    ),
    (
        "an empty list of fallback criteria on a soft constraint",
        "Pod",
        spread(whenUnsatisfiable="ScheduleAnyway", fallbackCriteria=[]),
    ),
    ("wildcard toleration", "Pod", {**MAIN, "tolerations": [{"operator": "Exists"}]}),
    ("two equal tolerations", "Pod", {**MAIN, "tolerations": [{"key": "a"}, {"key": "a"}]}),
    ("a node selector term without conditions", "Pod", node_terms({})),
    (
        "Gt with non-numeric value",
        "Pod",
        node_terms({"matchExpressions": [{"key": "a", "operator": "Gt", "values": ["x"]}]}),
    ),
    ("an affinity without terms", "Pod", affinity(podAffinity={}, nodeAffinity={})),
    (
        "disruption threshold at system priority",
        "Pod",
        {**MAIN, "allowDisruptionByPriorityGreaterThanOrEqual": 2_000_000_000},
    ),
    ("system priority", "Pod", {**MAIN, "priority": 2_000_001_000}),
    ("a negative priority", "Pod", {**MAIN, "priority": -5}),
    ("a claim that a container uses", "Pod", main_container(resources={"claims": [{"name": "g"}]}) | GPU),
    (
        "one container uses two requests of a claim",
        "Pod",
        main_container(
            resources={"claims": [{"name": "g", "request": request_name} for request_name in "xy"]}
        )
        | GPU,
    ),
    (
        "one taint key with two effects",
        "Node",
        {"taints": [{"key": "a", "effect": effect} for effect in ("NoSchedule", "NoExecute")]},
    ),
    ("PDB with empty spec", "PodDisruptionBudget", {}),
    ("PDB with maxUnavailable 0", "PodDisruptionBudget", {"maxUnavailable": 0}),
    ("PDB with minAvailable 100%", "PodDisruptionBudget", {"minAvailable": "100%"}),
    (
        "system PriorityClass",
        "PriorityClass",
        None,
        {"metadata": {"name": "system-node-critical"}, "value": 2_000_001_000},
    ),
    ("PriorityClass with negative value", "PriorityClass", None, {"value": -10}),
    (
        "basic group with desiredCount",
        "PodGroup",
        {"schedulingPolicy": {"basic": {"desiredCount": 4}}},
    ),
    (
        "a composite pod group",
        "CompositePodGroup",
        {"schedulingPolicy": {"gang": {"minGroupCount": 2}}, "workloadRef": FROM_TEMPLATE},
    ),
    (
        "a workload with a tree of templates",
        "Workload",
        {"compositePodGroupTemplates": [branch("root", branch("replica", leaf("workers"), leaf("driver")))]},
    ),
    (
        "a tree of four levels",
        "Workload",
        {"compositePodGroupTemplates": [branch("a", branch("b", branch("c", leaf("d"))))]},
    ),
    (
        "subtree with disruptionMode all",
        "Workload",
        {"compositePodGroupTemplates": [branch("root", branch("part", leaf("g", ALL), mode=ALL))]},
    ),
    (
        "a claim for all devices",
        "ResourceClaim",
        claim({"exactly": {"deviceClassName": "g", "allocationMode": "All"}}),
    ),
    (
        "a claim with alternatives, and a constraint on one",
        "ResourceClaim",
        claim(
            {"firstAvailable": [{"name": "a", "deviceClassName": "g"}]},
            constraints=[{"requests": ["r/a"], "matchAttribute": "x.com/y"}],
        ),
    ),
    ("a claim without requests", "ResourceClaim", {"devices": {}}),
    ("a slice for all nodes", "ResourceSlice", {**POOL, "allNodes": True}),
    (
        "a slice with counters only",
        "ResourceSlice",
        {**POOL, "sharedCounters": [{"name": "c", "counters": {"m": {"value": "1"}}}]},
    ),
    (
        "count 0 with allocationMode All",
        "ResourceClaim",
        claim({"exactly": {"deviceClassName": "g", "allocationMode": "All", "count": 0}}),
    ),
    (
        "a slice with taints and per-device nodes",
        "ResourceSlice",
        {
            **POOL,
            "perDeviceNodeSelection": True,
            "devices": [{"name": "d", "nodeName": "n", "taints": [{"key": "k", "effect": "None"}]}],
        },
    ),
    (
        "a claim that is allocated",
        "ResourceClaim",
        claim({"exactly": {"deviceClassName": "g"}}),
        {"status": {"allocation": {"devices": {"results": []}, "nodeSelector": {"nodeSelectorTerms": [{}]}}}},
    ),
    ("DeviceClass with selector", "DeviceClass", {"selectors": [{"cel": {"expression": "true"}}]}),
    ("DeviceClass without selectors", "DeviceClass", {}),
    (
        "a rule that taints devices",
        "DeviceTaintRule",
        {
            "deviceSelector": {"selectors": [{"cel": {"expression": "true"}}]},
            "taint": {"key": "k", "effect": "NoExecute"},
        },
    ),
    (
        "volume with node affinity",
        "PersistentVolume",
        {
            "accessModes": ["ReadWriteOnce"],
            "capacity": {"storage": "1"},
            "nodeAffinity": {"required": {"nodeSelectorTerms": [{}]}},
        },
    ),
    (
        "ReadWriteOncePod claim with empty selector",
        "PersistentVolumeClaim",
        {"accessModes": ["ReadWriteOncePod"], "resources": {"requests": {"storage": "1"}}, "selector": {}},
    ),
    (
        "StorageClass with two allowed zones",
        "StorageClass",
        None,
        {
            "provisioner": "p",
            "allowedTopologies": [{"matchLabelExpressions": [{"key": "zone", "values": ["a", "b"]}]}],
        },
    ),
    ("a driver without a limit", "CSINode", {"drivers": [{"name": "d", "nodeID": "n"}]}),
    (
        "CSIStorageCapacity with empty topology",
        "CSIStorageCapacity",
        None,
        {"storageClassName": "s", "capacity": "1Gi", "nodeTopology": {}},
    ),
    (
        "an attachment",
        "VolumeAttachment",
        {"attacher": "a", "nodeName": "n", "source": {"persistentVolumeName": "v"}},
    ),
    (
        "a Deployment",
        "Deployment",
        {
            "selector": {"matchLabels": {"a": "b"}},
            "template": {"metadata": {"labels": {"a": "b", "c": "d"}}, "spec": MAIN},
        },
    ),
    (
        "a ReplicationController without a selector",
        "ReplicationController",
        {"template": {"metadata": {"labels": {"a": "b"}}, "spec": MAIN}},
    ),
    (
        "a DaemonSet",
        "DaemonSet",
        {
            "selector": {"matchLabels": {"a": "b"}},
            "template": {"metadata": {"labels": {"a": "b"}}, "spec": MAIN},
        },
    ),
    ("a Job without a selector", "Job", {"template": {"spec": MAIN}}),
    ("kind without specific validation rules", "Namespace", None),
    ("name of 253 characters", "Pod", MAIN, {"metadata": {"name": "a" * 253}}),
    (
        "label key and value of maximum length",
        "Node",
        None,
        {"metadata": {"name": "n", "labels": {f"a.b/{'K' * 63}": "v" * 63}}},
    ),
    ("a label without a value", "Node", None, {"metadata": {"name": "n", "labels": {"a": ""}}}),
    (
        "uppercase annotation key",
        "Pod",
        MAIN,
        {"metadata": {"name": "p", "annotations": {"A.B/C": "?"}}},
    ),
    ("restart policies of containers", "Pod", main_container(restartPolicy="OnFailure")),
    (
        "Gt beyond 64 bits",
        "Pod",
        node_terms({"matchExpressions": [{"key": "k", "operator": "Gt", "values": ["9" * 20]}]}),
    ),
    (
        "a preferred term with an invalid label value",
        "Pod",
        affinity(
            nodeAffinity={
                "preferredDuringSchedulingIgnoredDuringExecution": [
                    {
                        "weight": 1,
                        "preference": {
                            "matchExpressions": [{"key": "k", "operator": "In", "values": ["a b"]}]
                        },
                    }
                ]
            }
        ),
    ),
    ("Lt toleration with negative value", "Pod", tolerating(operator="Lt", value="-5")),
    (
        "topology key that is not a valid label key",
        "Pod",
        spread(whenUnsatisfiable="DoNotSchedule", topologyKey="a/b/c"),
    ),
    (
        "duplicate matchLabelKeys absent from pod",
        "Pod",
        spread(whenUnsatisfiable="DoNotSchedule", labelSelector={}, matchLabelKeys=["hash", "hash"]),
    ),
    ("mismatchLabelKeys key also in selector", "Pod", term(mismatchLabelKeys=["app"])),
    ("duplicate namespace", "Pod", term(namespaces=["a", "a"])),
    (
        "an address with leading zeros",
        "Pod",
        main_container(ports=[{"containerPort": 1, "hostPort": 1, "hostIP": "010.0.0.1"}]),
    ),
    ("an IPv6 address", "Pod", main_container(ports=[{"containerPort": 1, "hostPort": 1, "hostIP": "::1"}])),
    (
        "same host port on specific and wildcard address",
        "Pod",
        main_container(
            ports=[
                {"containerPort": 1, "hostPort": 5},
                {"containerPort": 2, "hostPort": 5, "hostIP": "10.0.0.2"},
            ]
        ),
    ),
    (
        "an init container with the host port of a container",
        "Pod",
        {
            "containers": [{"name": "a", "ports": [{"containerPort": 1, "hostPort": 1}]}],
            "initContainers": [{"name": "b", "ports": [{"containerPort": 1, "hostPort": 1}]}],
        },
    ),
    ("duplicate container port", "Pod", main_container(ports=[{"containerPort": 1}, {"containerPort": 1}])),
    (
        "resource in kubernetes.io domain",
        "Pod",
        main_container(resources={"limits": {"deviceclass.resource.kubernetes.io/gpu": 1}}),
    ),
    ("uppercase scheduling gate", "Pod", {**MAIN, "schedulingGates": [{"name": "Foo"}]}),
    ("arbitrary schedulerName", "Pod", {**MAIN, "schedulerName": "A_B"}),
    (
        "arbitrary claimName",
        "Pod",
        {**MAIN, "volumes": [{"name": "v", "persistentVolumeClaim": {"claimName": "A B"}}]},
    ),
    ("arbitrary capacity names", "Node", None, {"status": {"capacity": {"a b": 1, "foo": 2}}}),
    ("maxSurge far above 100%", "Deployment", rolling_update(maxSurge="200000%")),
    ("a Job that restarts on failure", "Job", {"template": {"spec": {**MAIN, "restartPolicy": "OnFailure"}}}),
    (
        "v1alpha2 basic group with disruptionMode PodGroup",
        "PodGroup",
        {"schedulingPolicy": {"basic": {}}, "disruptionMode": "PodGroup"},
        {"apiVersion": "scheduling.k8s.io/v1alpha2"},
    ),
    (
        "NFS volume",
        "PersistentVolume",
        {"accessModes": ["ReadWriteOnce"], "capacity": {"storage": 1}, "nfs": {"server": "s", "path": "/"}},
    ),
    (
        "StorageClass with empty reclaimPolicy",
        "StorageClass",
        None,
        {"provisioner": "P.io/x", "reclaimPolicy": "", "allowedTopologies": []},
    ),
    ("negative maximumVolumeSize", "CSIStorageCapacity", None, CAPACITY),
    ("device toleration with empty key", "ResourceClaim", claim_tolerating({"value": "x"})),
    (
        "matchAttribute with uppercase domain",
        "ResourceClaim",
        claim({"exactly": {"deviceClassName": "g"}}, constraints=[{"matchAttribute": "D.x/a"}]),
    ),
    ("pool name with slash", "ResourceSlice", {**POOL, "pool": {"name": "a/b"}, "allNodes": True}),
    ("an attribute with a list", "ResourceSlice", device(attributes={"a": {"ints": [1, 2]}})),
    ("a capacity without a value", "ResourceSlice", device(capacity={"m": {}})),
    (
        "duplicate device taint",
        "ResourceSlice",
        device(taints=[{"key": "a", "effect": "NoSchedule"}, {"key": "a", "effect": "NoSchedule"}]),
    ),
    (
        "binding conditions",
        "ResourceSlice",
        device(bindingConditions=["A"], bindingFailureConditions=["B"]),
    ),
    ("requestPolicy with validValues", "ResourceSlice", shared_device(default=GI, validValues=[GI, 2 * GI])),
    (
        "requestPolicy with stepped range",
        "ResourceSlice",
        shared_device(default=GI, validRange={"min": GI, "max": 3 * GI, "step": GI}),
    ),
    ("requestPolicy with only a default", "ResourceSlice", shared_device(default=GI)),
    (
        "requestPolicy with fractional step",
        "ResourceSlice",
        shared_device(default="1", validRange={"min": "500m", "step": "300m"}),
    ),
    (
        "a range beyond the capacity",
        "ResourceSlice",
        shared_device(default=GI, validRange={"min": GI, "max": 9 * GI}),
    ),
    (
        "requestPolicy on exclusive device",
        "ResourceSlice",
        device(capacity={"m": {"value": 1, "requestPolicy": {"validValues": [1]}}}),
    ),
]


@pytest.mark.parametrize("row", ACCEPTED, ids=[row[0] for row in ACCEPTED])
def test_unusual_valid_object_has_no_errors(row):
    _, kind, spec, *fields = row
    new = parse_object(kind, spec, **(fields[0] if fields else {}))
    assert [*creation_errors(new), *object_errors(new)] == []


def test_all_errors_of_object_are_listed():
    pod = parse_object("Pod", spread(maxSkew=0, minDomains=-1, whenUnsatisfiable="ScheduleAnyway"))
    assert [error.field for error in object_errors(pod)] == [
        "spec.topologySpreadConstraints[0].maxSkew",
        "spec.topologySpreadConstraints[0].minDomains",
        "spec.topologySpreadConstraints[0].minDomains",
    ]


def test_first_error_is_raised_with_file_object_and_field():
    with pytest.raises(InputError) as caught:
        check(parse_object("PriorityClass", value=1_000_000_001), "f.yaml")
    error = caught.value
    assert (error.file, error.object, error.field) == ("f.yaml", "PriorityClass x", "value")
    assert error.message == "must be at most 1000000000, not 1000000001"
    assert error.exit_code == 2


def test_validation_rules_name_known_kinds():
    custom = {f"{kind}.{group}" for kind, group in CUSTOM_KINDS}
    assert RULES.keys() | NEW_RULES.keys() <= KINDS.keys() | custom


def test_ports_with_empty_names_are_no_duplicates():
    ports = [{"containerPort": port, "name": ""} for port in (80, 443)]
    assert not list(object_errors(parse_object("Pod", {"containers": [{"name": "main", "ports": ports}]})))
