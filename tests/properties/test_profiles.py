"""Optimal plans under profiles that disable plugins or extension points."""

from dataclasses import replace

import pytest
from support.applicable import require, retry_until_applicable
from support.assertions.plans import OPTIONS, check_optimal, solve_and_replay
from support.builders.core import KEYS, cluster, group, node, pod, workload
from support.builders.devices import claim, device_class, gpu, pod_with_claims, request, slice_on
from support.builders.storage import PROVISIONING_CLASS, bound, csi_node
from support.generators.profiles import tiny_profiled

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.supported import unsupported


def without(*plugins, name="reduced", **points):
    """Return a configuration with a second profile that disables plugins entirely or at some points."""
    disabled = {
        point: {"disabled": [{"name": plugin} for plugin in names]} for point, names in points.items()
    }
    if plugins:
        disabled["multiPoint"] = {"disabled": [{"name": plugin} for plugin in plugins]}
    return {
        "profiles": [{"schedulerName": "default-scheduler"}, {"schedulerName": name, "plugins": disabled}]
    }


def with_reduced_profile(item):
    return item.scheduler("reduced")


BIG = pod("p").req(cpu="3")
SMALL = pod("q").req(cpu="1")
GANG = group("g", gang=2)
PAIR = workload("w", {"name": "g", "policy": {"gang": {"minCount": 2}}})
ZONED = group("g", KEYS["zone"], desired=6)


@pytest.mark.parametrize(
    "objects, configuration, placed",
    [
        pytest.param(
            [
                node("a", cpu="2"),
                PAIR,
                with_reduced_profile(BIG.replica("w", "g")),
                SMALL.req(cpu="2").replica("w", "g"),
            ],
            without("NodeResourcesFit"),
            2,
            id="the gang member with the resource filter binds first",
        ),
        pytest.param(
            [
                node("a", pods="1"),
                GANG,
                with_reduced_profile(pod("p").member("g")),
                with_reduced_profile(pod("q").member("g")),
            ],
            without(filter=["NodeResourcesFit"]),
            2,
            id="a gang needs no pod slots without the resource filter",
        ),
        pytest.param(
            [node("a", cpu="2"), with_reduced_profile(BIG.priority(9)), SMALL.times(2)],
            without("NodeResourcesFit"),
            3,
            id="a pod without the resource filter binds last",
        ),
        pytest.param(
            [
                node("a", cpu="2"),
                pod("v").req(cpu="2").priority(-5).on("a"),
                with_reduced_profile(BIG),
                SMALL.times(2).priority(3),
            ],
            without("NodeResourcesFit"),
            3,
            id="a pod without the resource filter binds after preemptors",
        ),
        pytest.param(
            [node("a"), with_reduced_profile(pod("p").host_port(80).priority(9)), pod("q").host_port(80)],
            without("NodePorts"),
            2,
            id="a pod without the port filter binds after the pod that has it",
        ),
        pytest.param(
            [
                node("a", zone="z1"),
                with_reduced_profile(pod("p").label(app="web").anti("zone").priority(9)),
                pod("q").label(app="web"),
            ],
            without("InterPodAffinity"),
            2,
            id="a pod without the affinity filter binds after the pod that its anti-affinity rejects",
        ),
        pytest.param(
            [
                node("a"),
                csi_node("a", volumes=0),
                PROVISIONING_CLASS,
                *bound("x"),
                with_reduced_profile(pod("p").claim("x")),
                pod("q").claim("x"),
            ],
            without("NodeVolumeLimits"),
            2,
            id="a volume attached without the limit filter is free for the next pod",
        ),
        pytest.param(
            [
                node("a"),
                device_class(),
                claim("c", request("r")),
                with_reduced_profile(pod_with_claims("p", "c")),
                pod_with_claims("q", "c"),
            ],
            without("DynamicResources"),
            1,
            id="claims are ignored without DynamicResources",
        ),
        pytest.param(
            [
                node("a"),
                node("b"),
                device_class(),
                slice_on("a", gpu("d0")),
                claim("c", request("r")),
                with_reduced_profile(pod_with_claims("p", "c").select(disk="b")),
                pod_with_claims("q", "c"),
            ],
            without("NodeAffinity", filter=["DynamicResources"]),
            2,
            id="a pod without the device filter binds after the pod that allocates their claim",
        ),
        pytest.param(
            [
                node("a"),
                device_class(),
                slice_on("a", gpu("d0")),
                claim("c", request("r")),
                with_reduced_profile(pod_with_claims("p", "c")),
            ],
            without(filter=["DynamicResources"]),
            0,
            id="a pod without the device filter is not placed alone",
        ),
        pytest.param(
            [node("a"), with_reduced_profile(pod("p")), pod("q")],
            without(preFilter=["InterPodAffinity"]),
            1,
            id="a filter whose PreFilter is disabled rejects every node",
        ),
        pytest.param(
            [node("a", zone="z1", cpu="2"), ZONED, with_reduced_profile(SMALL.member("g").times(2))],
            without("NodeResourcesFit"),
            2,
            id="desiredCount needs no capacity without the resource filter",
        ),
    ],
)
def test_optimum_follows_each_pods_profile(objects, configuration, placed):
    snapshot = cluster(*objects, configuration=configuration)
    optimal, _ = check_optimal(snapshot)
    assert len(optimal.placed()) == placed


def test_desired_count_is_met_without_resource_filter():
    objects = [node("a", zone="z1", cpu="2"), ZONED, SMALL.member("g").times(2)]
    short, _ = check_optimal(cluster(*objects))
    met, _ = check_optimal(
        cluster(*objects[:2], with_reduced_profile(objects[2]), configuration=without("NodeResourcesFit"))
    )
    assert [next(t.value for t in plan.tiers if t.name == "desiredCount") for plan in (short, met)] == [4, 0]


@pytest.mark.parametrize("prefer", ["scores", "pack", "spread"])
@pytest.mark.parametrize("seed", range(4))
@retry_until_applicable
def test_preference_tiers_are_proven_under_random_profiles(seed, prefer):
    """The oracle knows only the default score weights, so this checks just the proof and the replay."""
    snapshot = tiny_profiled(seed)
    require(not unsupported(build_cluster(snapshot)))
    optimal, _ = solve_and_replay(snapshot, replace(OPTIONS, prefer=prefer))
    require(optimal.stats.admissible)
    assert all(tier.proven for tier in optimal.tiers)
