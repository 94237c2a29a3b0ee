"""NodeResourcesFit: pod requests, filtering and scoring strategies.

In expected statuses, "U" is the code Unschedulable (preemption may help), and "UAU" is
UnschedulableAndUnresolvable (it cannot).
"""

import pytest
from support.builders.core import node, pod
from support.runners.filters import PodProbe, profile, run_pass

from kubestow.framework.plugins.node_resources_fit import shape_table
from kubestow.models.errors import KubestowError
from kubestow.models.kubernetes.config import UtilizationShapePoint

GPU = "example.com/gpu"


def insufficient(*resources, code="U"):
    return {"a": f"{code} NodeResourcesFit: " + "; ".join(f"Insufficient {name}" for name in resources)}


def resources(builder, *, init=(), overhead=None, pod_level=None):
    """Add init containers, given as (requests, is sidecar), an overhead and pod-level requests."""

    def change(doc):
        doc["spec"]["initContainers"] = [
            {"name": f"i{k}", "resources": {"requests": requests}}
            | ({"restartPolicy": "Always"} if sidecar else {})
            for k, (requests, sidecar) in enumerate(init)
        ]
        if overhead:
            doc["spec"]["overhead"] = overhead
        if pod_level:
            doc["spec"]["resources"] = {"requests": pod_level}

    return builder.changed(change)


@pytest.mark.parametrize(
    "target, running, p, rejected",
    [
        pytest.param(
            node("a", cpu="2"), [], pod("p").req(cpu="2"), {}, id="pod may use all allocatable capacity"
        ),
        pytest.param(
            node("a", cpu="2"),
            [pod("v").req(cpu="500m")],
            pod("p").req(cpu="2"),
            insufficient("cpu"),
            id="running pods use capacity",
        ),
        pytest.param(
            node("a", cpu="2"),
            [],
            pod("p").req(cpu="3"),
            insufficient("cpu", code="UAU"),
            id="request above allocatable is unresolvable",
        ),
        pytest.param(
            node("a", cpu="2", memory="1Gi"),
            [pod("v").req(cpu="1")],
            pod("p").req(cpu="2", memory="2Gi"),
            insufficient("cpu", "memory", code="UAU"),
            id="all shortages are reported, and one can make the node unresolvable",
        ),
        pytest.param(
            node("a").offer({GPU: "2"}),
            [pod("v").req({GPU: "1"})],
            pod("p").req({GPU: "2"}),
            insufficient(GPU),
            id="extended resources are reported by name",
        ),
        pytest.param(
            node("a"),
            [],
            pod("p").req({GPU: "1"}),
            insufficient(GPU, code="UAU"),
            id="a node without the resource has none of it",
        ),
        pytest.param(
            node("a").offer({"ephemeral-storage": "1Gi"}),
            [],
            pod("p").req({"ephemeral-storage": "2Gi"}),
            insufficient("ephemeral-storage", code="UAU"),
            id="ephemeral storage counts",
        ),
        pytest.param(
            node("a", pods="1"),
            [pod("v")],
            pod("p"),
            {"a": "U NodeResourcesFit: Too many pods"},
            id="the last slot is taken",
        ),
        pytest.param(
            node("a", cpu="2", pods="1"),
            [pod("v").req(cpu="1")],
            pod("p").req(cpu="2"),
            {"a": "U NodeResourcesFit: Too many pods; Insufficient cpu"},
            id="pod slots are reported first",
        ),
        pytest.param(
            node("a", cpu="1"),
            [pod("v").req(cpu="2")],
            pod("p").req(memory="1Mi"),
            {},
            id="an over-committed resource is ignored if not requested",
        ),
        pytest.param(
            node("a", cpu="2"),
            [pod("v").req(cpu="1").terminating()],
            pod("p").req(cpu="2"),
            insufficient("cpu"),
            id="a terminating pod still holds its share",
        ),
        pytest.param(
            node("a", cpu="1"),
            [],
            pod("p").req(cpu="1000000u"),
            {},
            id="quantities are compared, not their spellings",
        ),
        pytest.param(
            node("a", cpu="1"),
            [],
            pod("p").req(cpu="1000001u"),
            insufficient("cpu", code="UAU"),
            id="a request rounds up",
        ),
    ],
)
def test_filter_reports_insufficient_resources(target, running, p, rejected):
    assert PodProbe(target, *(v.on("a") for v in running), p).rejected == rejected


@pytest.mark.parametrize(
    "p, millicores",
    [
        pytest.param(
            resources(pod("p").req(cpu="1"), init=[({"cpu": "500m"}, True), ({"cpu": "2"}, False)]),
            2500,
            id="init container adds to earlier sidecars",
        ),
        pytest.param(
            resources(pod("p").req(cpu="1"), init=[({"cpu": "2"}, False), ({"cpu": "500m"}, True)]),
            2000,
            id="later sidecar does not add to the init container",
        ),
        pytest.param(
            resources(pod("p").req(cpu="5"), overhead={"cpu": "100m"}, pod_level={"cpu": "1"}),
            1100,
            id="overhead adds to pod-level requests",
        ),
    ],
)
def test_request_includes_init_containers_and_overhead(p, millicores):
    probe = PodProbe(node("a"), p)
    assert probe.cluster.pods[probe.pod].request[0] == millicores


@pytest.mark.parametrize(
    "gate, p, millicores",
    [
        pytest.param(
            "PodLevelResources",
            resources(pod("p").req(cpu="3"), pod_level={"cpu": "1"}),
            3000,
            id="pod-level requests are ignored",
        ),
        pytest.param(
            "SidecarContainers",
            resources(pod("p").req(cpu="1"), init=[({"cpu": "500m"}, True)]),
            1000,
            id="a sidecar is an init container like any other",
        ),
    ],
)
def test_request_ignores_feature_when_gate_is_off(gate, p, millicores):
    probe = PodProbe(node("a"), p, gates=f"{gate}=false")
    assert probe.cluster.pods[probe.pod].request[0] == millicores


def test_container_status_is_ignored_without_in_place_resize():
    status = {"name": "main", "resources": {"requests": {"cpu": "3"}}, "allocatedResources": {"cpu": "3"}}
    resized = pod("v").req(cpu="1").on("a").changed(lambda d: d["status"].update(containerStatuses=[status]))
    objects = (node("a", cpu="4"), resized, pod("p").req(cpu="2"))
    assert PodProbe(*objects).rejected == insufficient("cpu")
    assert PodProbe(*objects, gates="InPlacePodVerticalScaling=false").rejected == {}


def test_ignored_resources_are_not_checked():
    configuration = profile(
        args={"NodeResourcesFit": {"ignoredResources": [GPU], "ignoredResourceGroups": ["acme.org"]}}
    )
    p = pod("p").req({GPU: "1", "acme.org/tpu": "1"})
    assert PodProbe(node("a"), p, configuration=configuration).rejected == {}
    assert PodProbe(node("a"), p).rejected == insufficient(GPU, "acme.org/tpu", code="UAU")


def strategy(kind, *, names=("cpu", "memory"), weights=(1, 1), shape=None):
    pairs = zip(names, weights, strict=True)
    chosen = {"type": kind, "resources": [{"name": name, "weight": weight} for name, weight in pairs]}
    if shape:
        points = [{"utilization": x, "score": y} for x, y in shape]
        chosen["requestedToCapacityRatio"] = {"shape": points}
    return profile(args={"NodeResourcesFit": {"scoringStrategy": chosen}})


RISING_SHAPE = ((0, 0), (100, 10))
"""Points of (utilisation in %, score from 0 to 10). Scaled by 10, the score equals the utilisation."""
SCORED_NODE = node("a", cpu="4", memory="8Gi").offer({GPU: "2"})
"""The score is the weighted mean over resources of the percentage free (LeastAllocated) or used."""


@pytest.mark.parametrize(
    "configuration, running, p, score",
    [
        # 3900m of 4000m and 7992Mi of 8192Mi stay free: 97 % each, rounded down.
        pytest.param(None, [], pod("p"), 97, id="missing requests default to 100m and 200Mi"),
        pytest.param(
            None, [], pod("p").req(cpu="1", memory="2Gi"), 75, id="LeastAllocated prefers free capacity"
        ),
        pytest.param(
            None,
            [pod("v").req(cpu="3")],
            pod("p").req(cpu="2", memory="0"),
            (0 + 97) // 2,  # v's memory defaults to 200Mi
            id="over-committed cpu scores zero",
        ),
        pytest.param(
            strategy("LeastAllocated", weights=(3, 1)),
            [],
            pod("p").req(cpu="2", memory="0"),
            (3 * 50 + 1 * 100) // 4,
            id="weights shift the mean",
        ),
        pytest.param(
            strategy("MostAllocated"),
            [],
            pod("p").req(cpu="1", memory="2Gi"),
            25,
            id="MostAllocated prefers used capacity",
        ),
        pytest.param(
            strategy("MostAllocated"),
            [pod("v").req(cpu="3", memory="0")],
            pod("p").req(cpu="2", memory="0"),
            (100 + 0) // 2,
            id="MostAllocated counts over-commitment as full",
        ),
        pytest.param(
            strategy("RequestedToCapacityRatio", shape=RISING_SHAPE),
            [pod("v").req(cpu="3", memory="0")],
            pod("p").req(cpu="2", memory="0"),
            100,
            id="shape caps utilisation at 100 and skips zero scores",
        ),
        pytest.param(
            strategy("RequestedToCapacityRatio", shape=RISING_SHAPE, weights=(1, 2)),
            [],
            pod("p").req(cpu="1", memory="4Gi"),
            round((1 * 25 + 2 * 50) / 3),
            id="the shape's mean is rounded",
        ),
        pytest.param(
            strategy("LeastAllocated", names=("cpu", GPU)),
            [],
            pod("p").req(cpu="1"),
            75,
            id="unrequested extended resource is ignored",
        ),
        pytest.param(
            strategy("LeastAllocated", names=("cpu", GPU)),
            [],
            pod("p").req({"cpu": "1", GPU: "1"}),
            (75 + 50) // 2,
            id="requested extended resource counts",
        ),
    ],
)
def test_score_follows_scoring_strategy(configuration, running, p, score):
    probe = PodProbe(SCORED_NODE, *(v.on("a") for v in running), p, configuration=configuration)
    assert probe.scores("NodeResourcesFit") == {"a": score}


def test_a_node_without_any_of_the_resources_scores_zero():
    only_gpu = strategy("LeastAllocated", names=(GPU,), weights=(1,))
    assert PodProbe(node("a"), pod("p").req({GPU: "1"}), configuration=only_gpu).scores(
        "NodeResourcesFit"
    ) == {"a": 0}


@pytest.mark.parametrize(
    "shape, used, score",
    [
        pytest.param(((20, 2), (80, 9)), 0, 20, id="below the first point"),
        pytest.param(((20, 2), (80, 9)), 100, 90, id="above the last point"),
        pytest.param(((20, 2), (80, 9)), 50, 55, id="linear between points"),
        pytest.param(((0, 10), (100, 0)), 33, 67, id="a falling line"),
        pytest.param(((0, 10), (3, 0)), 1, 67, id="a falling line truncates toward zero"),
    ],
)
def test_shape_table_interpolates_between_points(shape, used, score):
    points = [UtilizationShapePoint(utilization=x, score=y) for x, y in shape]
    assert shape_table(points)[used] == score


def test_a_ratio_without_a_shape_is_refused():
    with pytest.raises(KubestowError, match="shape"):
        PodProbe(node("a"), pod("p"), configuration=strategy("RequestedToCapacityRatio"))


EIB = 2**60


def test_exbibytes_are_counted_to_the_byte():
    probe = PodProbe(
        node("a", memory=str(7 * EIB)),
        node("b", memory=str(7 * EIB - 1)),
        *(pod(f"v{k}").req(memory=str(3 * EIB)).on(name) for k, name in enumerate("aabb")),
        pod("p").req(memory=str(EIB)),
    )
    assert probe.rejected == {"b": "U NodeResourcesFit: Insufficient memory"}


def test_scores_of_exbibytes_are_exact():
    probe = PodProbe(node("a", cpu="4", memory=str(8 * EIB - 1)), pod("p").req(cpu="1", memory=str(2 * EIB)))
    # (75 + 74) // 2: the free memory is one byte less than three quarters.
    assert probe.scores("NodeResourcesFit") == {"a": 74}
    assert probe.scores("NodeResourcesBalancedAllocation") == {"a": 75}


def test_too_small_node_is_no_preemption_candidate():
    cycle = run_pass(
        node("a", cpu="2"),
        node("b", cpu="2"),
        pod("v").req(cpu="2").on("a"),
        pod("p").req(cpu="3").priority(10),
    )["p"]
    assert cycle["message"] == (
        "0/2 nodes are available: 2 Insufficient cpu. no new claims to deallocate, "
        "preemption: 0/2 nodes are available: 2 Preemption is not helpful for scheduling."
    )
