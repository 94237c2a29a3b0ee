"""kube-scheduler's behaviour when a plugin is disabled at some or all extension points.

In expected statuses, "U" is the code Unschedulable (preemption may help), and "UAU" is
UnschedulableAndUnresolvable (it cannot).
"""

import pytest
from support.builders.core import cluster, node, pod
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on
from support.builders.storage import DRIVER, NOW, PROVISIONING_CLASS, WAIT, bound, csi_node, volume
from support.builders.storage import claim as volume_claim
from support.runners.filters import PodProbe, profile, run_pass

from kubestow.diagnosis.trace import explain
from kubestow.framework.cycle.runtime import framework_for
from kubestow.framework.index.cluster import Cluster
from kubestow.framework.rules.supported import unsupported
from kubestow.framework.state.state import State

Z2 = {"topology.kubernetes.io/zone": "z2"}


def disable(*names, **points):
    """Return a configuration that disables `names` everywhere, and other plugins at the given points."""
    plugins = {
        point: {"disabled": [{"name": name} for name in plugin_names]}
        for point, plugin_names in points.items()
    }
    if names:
        plugins["multiPoint"] = {"disabled": [{"name": name} for name in names]}
    return profile(**plugins)


REJECTED = [
    pytest.param("NodeUnschedulable", [node("a").cordoned(), pod("p")], id="NodeUnschedulable"),
    pytest.param("TaintToleration", [node("a").taint("k", "v"), pod("p")], id="TaintToleration"),
    pytest.param("NodeAffinity", [node("a"), pod("p").select(disk="ssd")], id="NodeAffinity"),
    pytest.param(
        "NodePorts", [node("a"), pod("v").host_port(80).on("a"), pod("p").host_port(80)], id="NodePorts"
    ),
    pytest.param("NodeResourcesFit", [node("a", cpu="1"), pod("p").req(cpu="2")], id="NodeResourcesFit"),
    pytest.param(
        "NodeResourcesFit", [node("a", pods="1"), pod("v").on("a"), pod("p")], id="NodeResourcesFit, slots"
    ),
    pytest.param(
        "VolumeRestrictions",
        [
            node("a"),
            PROVISIONING_CLASS,
            *bound("x", modes=("ReadWriteOncePod",)),
            pod("v").claim("x").on("a"),
            pod("p").claim("x"),
        ],
        id="VolumeRestrictions",
    ),
    pytest.param(
        "NodeVolumeLimits",
        [
            node("a"),
            csi_node("a", **{DRIVER: 0}),
            PROVISIONING_CLASS,
            volume_claim("x", storage="make"),
            pod("p").claim("x"),
        ],
        id="NodeVolumeLimits",
    ),
    pytest.param(
        "VolumeBinding",
        [node("a"), WAIT, volume_claim("x", storage="wait"), pod("p").claim("x")],
        id="VolumeBinding",
    ),
    pytest.param(
        "VolumeZone",
        [node("a", zone="z1"), PROVISIONING_CLASS, *bound("x", labels=Z2), pod("p").claim("x")],
        id="VolumeZone",
    ),
    pytest.param(
        "PodTopologySpread",
        [
            node("a", zone="z1"),
            node("b", zone="z2").cordoned().taint("k", "v"),
            pod("v").label(app="web").on("a"),
            pod("p").label(app="web").spread("zone", max_skew=1, node_taints="Ignore"),
        ],
        id="PodTopologySpread",
    ),
    pytest.param(
        "InterPodAffinity",
        [node("a"), pod("v").label(app="web").on("a"), pod("p").label(app="web").anti("hostname")],
        id="InterPodAffinity",
    ),
]


def plugins_and_feasible(probe):
    result = probe.framework.filter_all(probe.state, probe.pod)
    return result.plugins, result.feasible.tolist()


@pytest.mark.parametrize("plugin, objects", REJECTED)
def test_disabled_filter_rejects_no_node(plugin, objects):
    """The plugin rejects node a by default, but not if it is disabled everywhere or only at Filter."""
    plugins, feasible = plugins_and_feasible(PodProbe(*objects))
    assert plugin in plugins
    assert 0 not in feasible
    for configuration in (disable(plugin), disable(filter=(plugin,))):
        probe = PodProbe(*objects, configuration=configuration)
        assert 0 in plugins_and_feasible(probe)[1]
        assert probe.framework.static_mask(probe.pod)[0]


NEEDS_PRE_FILTER = [
    "NodePorts",
    "NodeResourcesFit",
    "VolumeRestrictions",
    "VolumeBinding",
    "PodTopologySpread",
    "InterPodAffinity",
    "DynamicResources",
]


@pytest.mark.parametrize("plugin", NEEDS_PRE_FILTER)
def test_filter_without_pre_filter_is_an_error(plugin):
    """The filter fails to read its cycle state, even for a pod without requests."""
    cycles = run_pass(node("a"), node("b"), pod("p"), configuration=disable(preFilter=(plugin,)))
    assert cycles["p"]["result"] == "unschedulable"
    state = f'error reading "PreFilter{plugin}" from cycleState: not found'
    if plugin in ("VolumeBinding", "DynamicResources"):
        state = "not found"
    assert cycles["p"]["message"] == f'running "{plugin}" filter plugin: {state}'
    probe = PodProbe(node("a"), pod("p"), configuration=disable(preFilter=(plugin,)))
    assert not probe.framework.static_mask(probe.pod).any()


def test_an_earlier_filter_may_still_reject_all_nodes():
    objects = [node("a").cordoned(), pod("p")]
    probe = PodProbe(*objects, configuration=disable(preFilter=("NodeResourcesFit",)))
    assert probe.rejected == {"a": "UAU NodeUnschedulable: node(s) were unschedulable"}


_TERM = {"matchFields": [{"key": "metadata.name", "operator": "In", "values": ["a"]}]}
ONLY_A = {"nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [_TERM]}}}


@pytest.mark.parametrize(
    "plugin, objects, rejected",
    [
        pytest.param(
            "NodeAffinity",
            [node("a"), node("b"), pod("p").changed(lambda d: d["spec"].update(affinity=ONLY_A))],
            {"b": "UAU NodeAffinity: node(s) didn't match Pod's node affinity/selector"},
            id="NodeAffinity rejects nodes one by one",
        ),
        pytest.param(
            "NodeVolumeLimits",
            [
                node("a"),
                node("b"),
                csi_node("a", **{DRIVER: 0}),
                PROVISIONING_CLASS,
                volume_claim("x", storage="make"),
                pod("p").claim("x"),
            ],
            {"a": "U NodeVolumeLimits: node(s) exceed max volume count"},
            id="NodeVolumeLimits checks the volumes",
        ),
        pytest.param(
            "VolumeZone",
            [
                node("a", zone="z1"),
                node("b", zone="z2"),
                PROVISIONING_CLASS,
                *bound("x", labels=Z2),
                pod("p").claim("x"),
            ],
            {"a": "UAU VolumeZone: node(s) had no available volume zone"},
            id="VolumeZone checks the volumes",
        ),
        pytest.param(
            "VolumeZone",
            [node("a"), NOW, volume_claim("x", storage="now"), pod("p").claim("x")],
            {"a": "UAU VolumeZone: PersistentVolume had no name"},
            id="VolumeZone reports the PreFilter error on each node",
        ),
    ],
)
def test_stateless_filter_works_without_pre_filter(plugin, objects, rejected):
    configuration = disable(preFilter=(plugin,))
    if plugin == "VolumeZone":  # VolumeBinding would reject an unbound claim first
        configuration = disable("VolumeBinding", preFilter=(plugin,))
    assert PodProbe(*objects, configuration=configuration).rejected == rejected


@pytest.mark.parametrize(
    "plugin, objects, reason",
    [
        pytest.param(
            "VolumeBinding",
            [NOW, volume_claim("x", storage="now"), pod("p").claim("x")],
            "pod has unbound immediate PersistentVolumeClaims",
            id="VolumeBinding",
        ),
        pytest.param(
            "DynamicResources",
            [device_class(), pod_with_claims("p", "c")],
            'could not find ResourceClaim "default/c"',
            id="DynamicResources",
        ),
    ],
)
def test_pre_filter_rejects_although_filter_is_disabled(plugin, objects, reason):
    # The PreFilter of VolumeZone rejects an unbound claim too.
    also_disabled = ("VolumeZone",) if plugin == "VolumeBinding" else ()
    configuration = profile(
        filter={"disabled": [{"name": plugin}]},
        multiPoint={"disabled": [{"name": name} for name in also_disabled]},
    )
    probe = PodProbe(node("a"), *objects, configuration=configuration)
    assert probe.rejected == {"a": f"UAU {plugin}: {reason}"}
    assert not probe.framework.static_mask(probe.pod).any()


@pytest.mark.parametrize(
    "plugin, error_prefix",
    [
        pytest.param("TaintToleration", "failed to read", id="TaintToleration"),
        pytest.param("PodTopologySpread", "error reading", id="PodTopologySpread"),
        pytest.param("InterPodAffinity", "failed to read", id="InterPodAffinity"),
        pytest.param("NodeAffinity", "", id="NodeAffinity scores without state"),
        pytest.param("NodeResourcesFit", "", id="NodeResourcesFit scores without state"),
        pytest.param(
            "NodeResourcesBalancedAllocation", "", id="NodeResourcesBalancedAllocation scores without state"
        ),
    ],
)
def test_score_without_pre_score_fails_if_it_needs_state(plugin, error_prefix):
    """The attempt ends in an error if several nodes are feasible; a single node is not scored."""
    configuration = disable(preScore=(plugin,))
    cycle = run_pass(node("a"), node("b"), pod("p").req(cpu="1"), configuration=configuration)["p"]
    text = f'{error_prefix} "PreScore{plugin}" from cycleState: not found'
    assert cycle.get("message", "") == (
        f'running Score plugins: plugin "{plugin}" failed with: {text}' if error_prefix else ""
    )
    assert run_pass(node("a"), pod("p"), configuration=configuration)["p"]["node"] == "a"


# -- Reserve and PreBind --

VOLUME_OBJECTS = [node("a"), node("b"), WAIT, volume_claim("x"), volume("v")]


@pytest.mark.parametrize(
    "configuration, objects, error",
    [
        pytest.param(
            disable(preFilter=("VolumeBinding",), filter=("VolumeBinding",)),
            [pod("p")],
            'running Reserve plugin "VolumeBinding": not found',
            id="VolumeBinding Reserve fails without state",
        ),
        pytest.param(
            disable(preFilter=("VolumeBinding",), filter=("VolumeBinding",), reserve=("VolumeBinding",)),
            [pod("p")],
            'running PreBind plugin "VolumeBinding": not found',
            id="VolumeBinding PreBind fails without state",
        ),
        pytest.param(
            disable(reserve=("VolumeBinding",)),
            [pod("p")],
            'running PreBind plugin "VolumeBinding": no pod volumes found for node',
            id="VolumeBinding PreBind fails without Reserve",
        ),
        pytest.param(
            disable(reserve=("VolumeBinding",)),
            [*VOLUME_OBJECTS[2:], pod("p").claim("x")],
            'running PreBind plugin "VolumeBinding": binding volumes: context deadline exceeded',
            id="VolumeBinding PreBind times out without Reserve",
        ),
        pytest.param(
            disable(reserve=("VolumeBinding",)),
            [PROVISIONING_CLASS, *bound("y"), pod("p").claim("y")],
            "",
            id="a pod whose claims are all bound passes",
        ),
        pytest.param(
            disable(preFilter=("DynamicResources",), filter=("DynamicResources",)),
            [pod("p")],
            'running Reserve plugin "DynamicResources": not found',
            id="DynamicResources Reserve fails without state",
        ),
        pytest.param(
            disable(filter=("DynamicResources",)),
            [device_class(), claim("c", request("r")), pod_with_claims("p", "c")],
            'running Reserve plugin "DynamicResources": claim allocation not found for node',
            id="Reserve of DynamicResources fails without its filter",
        ),
        pytest.param(
            disable(filter=("DynamicResources",), reserve=("DynamicResources",)),
            [device_class(), claim("c", request("r")), pod_with_claims("p", "c")],
            'running PreBind plugin "DynamicResources": status.reservedFor: Forbidden: may not be specified '
            "when `allocated` is not set",
            id="DynamicResources PreBind fails without its filter",
        ),
        pytest.param(
            disable(
                filter=("DynamicResources",), reserve=("DynamicResources",), preBind=("DynamicResources",)
            ),
            [device_class(), claim("c", request("r")), pod_with_claims("p", "c")],
            "",
            id="pod is bound with only DynamicResources PreFilter",
        ),
        pytest.param(
            disable("DynamicResources"),
            [pod_with_claims("p", "c")],
            "",
            id="missing claim is ignored without DynamicResources",
        ),
    ],
)
def test_binding_fails_if_earlier_extension_point_is_disabled(configuration, objects, error):
    probe = PodProbe(node("a"), node("b"), *objects, configuration=configuration)
    assert plugins_and_feasible(probe)[1] == [0, 1], "the filters let the pod pass"
    assert probe.message == error
    assert probe.framework.filter_node(probe.state, probe.pod, 0).ok == (not error)
    assert probe.framework.static_mask(probe.pod).all() == (not error)


@pytest.mark.parametrize(
    "configuration, assumed",
    [
        pytest.param(profile(), True, id="by default"),
        pytest.param(disable("VolumeBinding"), False, id="VolumeBinding disabled"),
        pytest.param(disable(filter=("VolumeBinding",)), False, id="filter disabled"),
        pytest.param(disable(preBind=("VolumeBinding",)), True, id="PreBind disabled"),
        pytest.param(
            disable(reserve=("VolumeBinding",), preBind=("VolumeBinding",)), False, id="Reserve disabled"
        ),
    ],
)
def test_volume_is_assumed_only_with_filter_and_reserve(configuration, assumed):
    probe = PodProbe(*VOLUME_OBJECTS, pod("p").claim("x"), configuration=configuration)
    probe.state.place(probe.pod, 0)
    assert bool(probe.state.volumes.assumed.claim_by_volume) == assumed


DEVICES = [node("a"), device_class(), slice_on("a", gpu("d0")), claim("c", request("r"))]


@pytest.mark.parametrize(
    "configuration, allocates",
    [
        pytest.param(profile(), True, id="by default"),
        pytest.param(disable("DynamicResources"), False, id="DynamicResources disabled"),
        pytest.param(
            disable(
                filter=("DynamicResources",), reserve=("DynamicResources",), preBind=("DynamicResources",)
            ),
            False,
            id="only PreFilter enabled",
        ),
    ],
)
def test_claim_is_allocated_only_with_filter_and_reserve(configuration, allocates):
    probe = PodProbe(*DEVICES, pod_with_claims("p", "c"), configuration=configuration)
    probe.state.place(probe.pod, 0, probe.framework.reserve(probe.state, probe.pod, 0))
    assert ("default/c" in probe.state.claims.allocations) == allocates
    assert ("default/c" in probe.state.claims.reserved) == allocates


@pytest.mark.parametrize(
    "configuration, helps",
    [
        pytest.param(profile(), True, id="by default"),
        pytest.param(disable(postFilter=("DefaultPreemption",)), False, id="PostFilter disabled"),
        pytest.param(disable("DefaultPreemption"), False, id="DefaultPreemption disabled"),
        pytest.param(disable("DynamicResources"), True, id="unrelated plugin disabled"),
        pytest.param(
            disable(
                preFilter=("DynamicResources",),
                filter=("DynamicResources",),
                reserve=("DynamicResources",),
                preBind=("DynamicResources",),
            ),
            False,
            id="earlier PostFilter fails without state",
        ),
    ],
)
def test_preemption_needs_working_post_filter(configuration, helps):
    objects = [node("a", cpu="1"), pod("v").req(cpu="1").on("a"), pod("p").priority(9).req(cpu="1")]
    assert run_pass(*objects, configuration=configuration)["p"]["result"] == (
        "nominated" if helps else "unschedulable"
    )
    cluster_index = PodProbe(*objects, configuration=configuration).cluster
    assert cluster_index.pods[cluster_index.pod_index["default/p"]].preempts == helps


@pytest.mark.parametrize(
    "points, refused",
    [
        pytest.param({"preBind": ("DynamicResources",)}, "plugins.preBind", id="allocation without PreBind"),
        pytest.param({"reserve": ("DynamicResources",)}, "plugins.reserve", id="allocation without Reserve"),
        pytest.param(
            {"reserve": ("*",), "preBind": ("*",)},
            "plugins.reserve",
            id="allocation without any Reserve or PreBind",
        ),
        pytest.param(
            {"filter": ("DynamicResources",), "preBind": ("DynamicResources",)},
            "",
            id="no allocation without the filter",
        ),
    ],
)
def test_unrecorded_device_allocation_is_unsupported(points, refused):
    needs = unsupported(
        PodProbe(*DEVICES, pod_with_claims("p", "c"), configuration=disable(**points)).cluster
    )
    assert [refused in need for need in needs] == ([True] if refused else [])
    assert all("profile default-scheduler" in need and "Pod default/p" in need for need in needs)
    assert unsupported(PodProbe(*DEVICES, pod("p"), configuration=disable(**points)).cluster) == []


def test_each_pod_is_filtered_by_its_own_profile():
    configuration = {
        "profiles": [
            {"schedulerName": "default-scheduler"},
            {
                "schedulerName": "careless",
                "plugins": {"multiPoint": {"disabled": [{"name": "NodeResourcesFit"}]}},
            },
        ]
    }
    big = pod("p").req(cpu="9")
    probe = PodProbe(node("a"), big, big.named("q").scheduler("careless"), configuration=configuration)
    state = State.initial(probe.cluster)
    assert isinstance(probe.cluster, Cluster)
    fits = {
        info.pod.name: framework_for(probe.cluster, info.index).filter_node(state, info.index, 0).ok
        for info in probe.cluster.pods
    }
    assert fits == {"p": False, "q": True}


@pytest.mark.parametrize(
    "objects, plugin, missing",
    [
        pytest.param(
            [node("a"), pod("p").select(disk="ssd")],
            "NodeAffinity",
            ["ssd"],
            id="a node that the pod's selector does not match",
        ),
        pytest.param(
            [node("a"), NOW, volume_claim("x", storage="now"), pod("p").claim("x")],
            "VolumeZone",
            [],
            id="pod is rejected on every node alike",
        ),
    ],
)
def test_explain_reports_shortfall_without_pre_filter(objects, plugin, missing):
    # VolumeBinding would reject the unbound claim before VolumeZone sees it.
    also_disabled = ("VolumeBinding",) if plugin == "VolumeZone" else ()
    configuration = disable(*also_disabled, preFilter=(plugin,))
    [row] = explain(cluster(*objects, configuration=configuration), "p")["nodes"]
    assert row["plugin"] == plugin
    assert len(row["missing"]) == len(missing)
    assert all(part in str(item) for part, item in zip(missing, row["missing"], strict=True))
