"""Reading pod groups: API versions, members, reasons to wait, and the nodes of an eviction unit."""

import pytest
from support.builders.core import cluster, composite, group, node, pod, workload
from support.runners.groups import GroupRound

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.eviction_units import preemptor_nodes
from kubestow.framework.rules.groups import NO_DOMAIN, group_of, pinned_domains
from kubestow.models.kubernetes.scheduling import PodGroup, Workload

NODES = [node("a").label(rack="r1"), node("b").label(rack="r2"), node("c")]
GANG = {"name": "half", "policy": {"gang": {"minCount": 2}}}
MISSING = 'waiting for pod\'s pod group "g" to appear in scheduling queue'
TOO_FEW = "waiting for minCount pods from a gang to appear in scheduling queue"


def scheduling_object(kind, version, name, spec):
    return kind.model_validate(
        {
            "apiVersion": f"scheduling.k8s.io/{version}",
            "metadata": {"name": name, "namespace": "default"},
            "spec": spec,
        }
    )


def pod_group(version, **spec):
    return scheduling_object(PodGroup, version, "g", spec)


@pytest.mark.parametrize(
    "objects, min_count, desired, keys",
    [
        pytest.param(
            [pod_group("v1alpha2", schedulingPolicy={"gang": {"minCount": 2}})], 2, None, (), id="v1alpha2"
        ),
        pytest.param(
            [pod_group("v1alpha3", schedulingPolicy={"gang": {"minCount": 2}})], 2, None, (), id="v1alpha3"
        ),
        pytest.param(
            [
                pod_group(
                    "v1beta1",
                    workloadRef={"workloadName": "w", "templateName": "t"},
                    schedulingPolicy={"gang": {"minCount": 2}},
                    schedulingConstraints={"topology": [{"key": "rack"}]},
                    disruptionMode={"single": {}},
                )
            ],
            2,
            None,
            ("rack",),
            id="v1beta1",
        ),
        pytest.param(
            [
                pod_group(
                    "v1alpha2",
                    schedulingPolicy={"basic": {}},
                    schedulingConstraints={"topologyConstraints": [{"topologyKey": "rack"}]},
                )
            ],
            None,
            None,
            ("rack",),
            id="an early draft's topologyKey",
        ),
        pytest.param(
            [
                pod_group(
                    "v1alpha2",
                    schedulingPolicy={"basic": {"desiredCount": 4}},
                    schedulingConstraints={"topologyConstraints": [{"level": "rack"}]},
                )
            ],
            None,
            4,
            ("rack",),
            id="the proposal's level, and desiredCount",
        ),
        pytest.param([group("g", "row", "rack", "row", gang=2)], 2, None, ("row", "rack"), id="several keys"),
    ],
)
def test_pod_group_is_parsed_in_every_api_version(objects, min_count, desired, keys):
    (parsed,) = GroupRound(NODES, *objects, pod("p").member("g").times(2)).groups
    assert (parsed.key, parsed.name, parsed.namespace) == ("default/g", "g", "default")
    assert (parsed.min_count, parsed.desired_count, parsed.topology_keys) == (min_count, desired, keys)
    assert parsed.waiting_reason is None
    assert parsed.enqueued


def test_preferred_key_is_not_required():
    constraints = {"topology": [{"key": "rack"}, {"key": "row", "mode": "Preferred"}]}
    spec = {"schedulingPolicy": {"basic": {}}, "schedulingConstraints": constraints}
    (parsed,) = GroupRound(NODES, pod_group("v1alpha2", **spec), pod("p").member("g")).groups
    assert (parsed.topology_keys, parsed.preferred_keys) == (("rack",), ("row",))


def test_a_group_of_a_workload_has_replicas_by_key():
    pods = [pod(f"p{k}{j}").replica("w", "half", key) for k, key in enumerate(("x", "y", "")) for j in (0, 1)]
    constraints = {"topologyConstraints": [{"level": "rack"}]}
    parsed = GroupRound(NODES, workload("w", {**GANG, "schedulingConstraints": constraints}), pods).groups
    assert [g.key for g in parsed] == ["default/w/half/x", "default/w/half/y", "default/w/half"]
    assert [g.members for g in parsed] == [(0, 1), (2, 3), (4, 5)]
    assert {(g.min_count, g.topology_keys, g.waiting_reason) for g in parsed} == {(2, ("rack",), None)}


def test_group_names_are_namespaced():
    parsed = GroupRound(
        NODES,
        group("g", gang=1),
        group("g", gang=3, namespace="other"),
        pod("p").member("g"),
        pod("p", namespace="other").member("g"),
    ).groups
    assert [(g.key, g.min_count, g.waiting_reason) for g in parsed] == [
        ("default/g", 1, None),
        ("other/g", 3, TOO_FEW),
    ]


def test_members_are_split_into_running_pending_and_gated():
    round_ = GroupRound(
        NODES,
        group("g", gang=2),
        pod("first").member("g").created(9),
        pod("stranger"),
        pod("runs").member("g").on("a"),
        pod("leaves").member("g").on("b").terminating(),
        pod("held").member("g").gated(),
        pod("urgent").member("g").priority(5).created(1),
        pod("elsewhere").member("g").scheduler("other"),
        pod("gone").member("g").terminating(),
    )
    (parsed,) = round_.groups
    by_name = {
        field: [round_.name(i) for i in getattr(parsed, field)]
        for field in ("members", "running", "pending", "gated")
    }
    assert by_name == {
        "members": ["first", "runs", "leaves", "held", "urgent", "elsewhere", "gone"],
        "running": ["runs", "leaves"],
        "pending": ["urgent", "first"],
        "gated": ["held"],
    }
    pod_index = round_.cluster.pod_index
    assert group_of(round_.cluster, pod_index["default/stranger"]) is None
    assert group_of(round_.cluster, pod_index["default/held"]) is parsed


def test_pod_group_reference_overrides_workload_reference():
    both = pod("p").replica("w", "half").member("g")
    (parsed,) = GroupRound(NODES, group("g", gang=1), workload("w", GANG), both).groups
    assert parsed.key == "default/g"


@pytest.mark.parametrize(
    "objects, reason",
    [
        pytest.param([pod("p").member("g")], MISSING, id="no PodGroup"),
        pytest.param(
            [group("g", gang=1, namespace="other"), pod("p").member("g")],
            MISSING,
            id="group in another namespace",
        ),
        pytest.param(
            [pod("p").replica("w", "half")],
            'waiting for pods\'s workload "w" to appear in scheduling queue',
            id="no Workload",
        ),
        pytest.param(
            [workload("w", GANG), pod("p").replica("w", "whole")],
            'pod group "whole" doesn\'t exist for a workload "w"',
            id="no such group in the Workload",
        ),
        pytest.param([group("g", gang=2), pod("p").member("g")], TOO_FEW, id="too few pods"),
        pytest.param(
            [group("g", gang=2), pod("p").member("g"), pod("q").member("g").gated()],
            None,
            id="gated pod counts",
        ),
        pytest.param(
            [group("g", gang=2), pod("p").member("g"), pod("q").member("g").on("a")],
            None,
            id="a running pod counts",
        ),
        pytest.param(
            [group("g", gang=2), pod("p").member("g"), pod("q").member("g").scheduler("other")],
            None,
            id="a pod of another scheduler counts",
        ),
        pytest.param(
            [workload("w", GANG), [pod(n).replica("w", "half", n) for n in "pq"]],
            TOO_FEW,
            id="each replica needs minCount pods of its own",
        ),
        pytest.param([group("g"), pod("p").member("g")], None, id="the basic policy needs no minimum"),
    ],
)
def test_incomplete_group_reports_waiting_reason(objects, reason):
    parsed_groups = GroupRound(NODES, *objects).groups
    assert parsed_groups
    for parsed in parsed_groups:
        assert parsed.waiting_reason == reason
        assert parsed.enqueued == (reason is None)


TWO_PROFILES = {"profiles": [{"schedulerName": "one"}, {"schedulerName": "two"}]}
UNEQUAL_PRIORITIES = [pod("p").member("g").priority(2), pod("q").member("g").priority(1)]
MESSAGE_PREFIX = "all pods in a single pod group should "


@pytest.mark.parametrize(
    "version, spec, pods, reason",
    [
        pytest.param(
            "v1alpha2",
            {},
            [pod("p").member("g").scheduler("one"), pod("q").member("g").scheduler("two")],
            MESSAGE_PREFIX + 'have the same .spec.schedulerName set, got: "two" and "one"',
            id="two schedulers",
        ),
        pytest.param(
            "v1alpha2",
            {},
            [p.scheduler("one") for p in UNEQUAL_PRIORITIES],
            None,
            id="priorities may differ in early API versions",
        ),
        pytest.param(
            "v1beta1",
            {},
            [p.scheduler("one") for p in UNEQUAL_PRIORITIES],
            MESSAGE_PREFIX + "match the priority of the pod group, got: 1 and 2",
            id="priorities must match in later API versions",
        ),
        pytest.param(
            "v1beta1",
            {"priority": 2},
            [UNEQUAL_PRIORITIES[0].scheduler("one")],
            None,
            id="group priority matches members",
        ),
        pytest.param(
            "v1beta1",
            {"priority": 3},
            [UNEQUAL_PRIORITIES[0].scheduler("one")],
            MESSAGE_PREFIX + "match the priority of the pod group, got: 2 and 3",
            id="group priority differs from members",
        ),
        pytest.param(
            "v1beta1",
            {},
            [UNEQUAL_PRIORITIES[0].scheduler("one")],
            None,
            id="group without priority inherits it from pods",
        ),
    ],
)
def test_group_with_inconsistent_members_is_enqueued_with_a_reason(version, spec, pods, reason):
    """Unlike an incomplete group, it enters the queue. Its cycle then fails with the reason."""
    (parsed,) = GroupRound(
        NODES, group("g", version=version, **spec), pods, configuration=TWO_PROFILES
    ).groups
    assert parsed.waiting_reason == reason
    assert parsed.enqueued


def test_replicas_of_a_workload_may_have_two_schedulers():
    pods = [pod("p").replica("w", "half").scheduler("one"), pod("q").replica("w", "half").scheduler("two")]
    (parsed,) = GroupRound(NODES, workload("w", GANG), pods, configuration=TWO_PROFILES).groups
    assert parsed.waiting_reason is None


@pytest.mark.parametrize(
    "gate, expected",
    [
        ("GenericWorkload", None),
        ("GangScheduling", (None, None, ("rack",))),
        ("TopologyAwareWorkloadScheduling", (2, None, ())),
        ("WorkloadBasicPolicyDesiredCount", (2, None, ("rack",))),
    ],
)
def test_feature_gates_disable_group_fields(gate, expected):
    parsed = GroupRound(NODES, group("g", "rack", gang=2), pod("p").member("g"), gates=f"{gate}=false").groups
    assert [(g.min_count, g.desired_count, g.topology_keys) for g in parsed] == (
        [expected] if expected else []
    )


def test_without_its_gate_desired_count_is_ignored():
    objects = (NODES, group("g", desired=4), pod("p").member("g"))
    assert GroupRound(*objects).groups[0].desired_count == 4
    assert GroupRound(*objects, gates="WorkloadBasicPolicyDesiredCount=false").groups[0].desired_count is None


def test_missing_group_does_not_block_without_gang_gate():
    (parsed,) = GroupRound(NODES, pod("p").member("g"), gates="GangScheduling=false").groups
    assert parsed.waiting_reason is None
    assert not parsed.is_constrained


def test_classes_do_not_mix_groups():
    round_ = GroupRound(
        NODES,
        group("g", gang=1),
        group("h", gang=1),
        pod("p").member("g").times(2),
        pod("q").member("h"),
        pod("r"),
    )
    g0, g1, h, no_group = (info.cls for info in round_.cluster.pods)
    assert g0 == g1
    assert len({g0, h, no_group}) == 3
    without_gate = GroupRound(NODES, pod("q").member("h"), pod("r"), gates="GenericWorkload=false")
    assert len({info.cls for info in without_gate.cluster.pods}) == 1


@pytest.mark.parametrize(
    "nodes, pinned",
    [
        pytest.param([], set(), id="no running member"),
        pytest.param(["a"], {"r1"}, id="one running member"),
        pytest.param(["a", "b"], {"r1", "r2"}, id="in two racks"),
        pytest.param(["b", "c"], {"r2", None}, id="with a member on a node without the label"),
    ],
)
def test_running_members_pin_domains(nodes, pinned):
    running = [pod(f"r-{n}").member("g").on(n) for n in nodes]
    round_ = GroupRound(NODES, group("g", "rack", gang=1), running, pod("p").member("g"))
    domains = pinned_domains(round_.cluster, round_.state, round_.groups[0], "rack")
    values = round_.cluster.domains("rack").values
    assert {None if d == NO_DOMAIN else values[d] for d in domains} == pinned


def test_later_workload_version_resolves_template():
    later = scheduling_object(
        Workload,
        "v1beta1",
        "w",
        {"podGroupTemplates": [{"name": "half", "schedulingPolicy": {"gang": {"minCount": 2}}}]},
    )
    (parsed,) = GroupRound(NODES, later, pod("p").replica("w", "half").times(2)).groups
    assert parsed.min_count == 2


RUNNING = [
    pod("a1").member("g").on("a"),
    pod("b1").member("g").on("b"),
    pod("dying").member("g").on("c").terminating(),
    pod("lost").member("g").on("nowhere"),
    pod("alone").on("b"),
]


def test_preemptor_nodes_cover_topmost_whole_composite():
    """The topmost group that is evicted whole is the unit; a group outside its tree is separate."""
    index = build_cluster(
        cluster(
            NODES,
            composite("top", disruptionMode="all"),
            composite("middle", parent="top", disruptionMode="all"),
            group("g", parent="middle", disruptionMode="all"),
            group("h", parent="top"),
            group("i", parent=None),
            pod("g1").member("g").on("a"),
            pod("h1").member("h").on("b"),
            pod("h2").member("h").on("c").terminating(),
            pod("i1").member("i").on("c"),
            release="1.37",
        )
    )
    for name, expected in {"g1": "ab", "h1": "ab", "h2": "c", "i1": "c"}.items():
        candidates = preemptor_nodes(index, index.pod_index[f"default/{name}"])
        assert "".join(index.node_names[n] for n in candidates) == expected, name


@pytest.mark.parametrize(
    "mode, gates, nodes",
    [
        pytest.param(
            "PodGroup", "", {"a1": "ab", "b1": "ab", "dying": "c", "alone": "b"}, id="evicted whole"
        ),
        pytest.param(
            {"all": {}}, "", {"a1": "ab", "b1": "ab", "dying": "c", "alone": "b"}, id="v1beta1 spelling"
        ),
        pytest.param("Pod", "", {"a1": "a", "b1": "b", "dying": "c", "alone": "b"}, id="disruption mode Pod"),
        pytest.param(
            "PodGroup", "WorkloadAwarePreemption=false", {"a1": "a", "b1": "b"}, id="without the gate"
        ),
        pytest.param("PodGroup", "GenericWorkload=false", {"a1": "a", "b1": "b"}, id="without groups"),
    ],
)
def test_preemptor_nodes_cover_whole_group(mode, gates, nodes):
    rules = group("g", disruptionMode=mode)
    index = build_cluster(cluster(NODES, rules, RUNNING, gates=gates))
    for name, expected in nodes.items():
        candidates = preemptor_nodes(index, index.pod_index[f"default/{name}"])
        assert "".join(index.node_names[n] for n in candidates) == expected, name
