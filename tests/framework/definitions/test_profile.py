"""Expanding a scheduler profile into plugins, their order and their weights."""

import pytest
from support.builders.core import node, pod
from support.runners.filters import PodProbe, profile, run_pass

from kubestow.framework.definitions import names
from kubestow.framework.definitions.default_plugins import (
    FILTER,
    PLUGINS,
    POST_FILTER,
    PRE_FILTER,
    PRE_SCORE,
    SCORE,
)
from kubestow.framework.definitions.profile import expand
from kubestow.framework.definitions.releases import RELEASES
from kubestow.models.errors import KubestowError
from kubestow.models.kubernetes.config import KubeSchedulerConfiguration
from kubestow.models.kubernetes.features import FeatureGates
from kubestow.models.kubernetes.kube_version import KubeVersion

FILTERS = [
    "NodeUnschedulable",
    "NodeName",
    "TaintToleration",
    "NodeAffinity",
    "NodePorts",
    "NodeResourcesFit",
    "VolumeRestrictions",
    "NodeVolumeLimits",
    "VolumeBinding",
    "VolumeZone",
    "PodTopologySpread",
    "InterPodAffinity",
    "DynamicResources",
    "NodeDeclaredFeatures",
]
SCORES = {
    "TaintToleration": 3,
    "NodeAffinity": 2,
    "NodeResourcesFit": 1,
    "VolumeBinding": 1,
    "PodTopologySpread": 2,
    "InterPodAffinity": 2,
    "DynamicResources": 2,
    "NodeResourcesBalancedAllocation": 1,
    "ImageLocality": 1,
}


def expanded(release=KubeVersion.V1_36, **plugins):
    configured = KubeSchedulerConfiguration.model_validate(profile(**plugins)).profiles[0]
    return expand(configured, RELEASES[release], FeatureGates())


def test_default_profile_has_upstream_plugins_and_weights():
    default = expanded()
    assert list(default.points[FILTER]) == FILTERS
    assert list(default.points[PRE_FILTER]) == FILTERS[3:]
    assert list(default.points[PRE_SCORE]) == [
        name for name in SCORES if name not in ("ImageLocality", "DynamicResources")
    ]
    assert list(default.points[SCORE]) == list(SCORES)
    assert default.points[POST_FILTER] == ("DynamicResources", "DefaultPreemption")
    assert dict(default.weights) == SCORES


def test_1_34_lacks_device_scoring_and_declared_features():
    default = expanded(KubeVersion.V1_34)
    assert list(default.points[FILTER]) == FILTERS[:-1]
    assert list(default.points[SCORE]) == [name for name in SCORES if name != "DynamicResources"]


def test_every_plugin_has_extension_points_and_one_name():
    declared_names = {
        value for name, value in vars(names).items() if name.isupper() and isinstance(value, str)
    }
    assert declared_names >= set(PLUGINS)
    assert all(entry.points for entry in PLUGINS.values())


@pytest.mark.parametrize(
    "plugins, point, expected",
    [
        pytest.param(
            {"score": {"disabled": [{"name": "*"}], "enabled": [{"name": "ImageLocality", "weight": 7}]}},
            SCORE,
            ("ImageLocality",),
            id="wildcard disables defaults of extension point",
        ),
        pytest.param(
            {"postFilter": {"disabled": [{"name": "DynamicResources"}]}},
            POST_FILTER,
            ("DefaultPreemption",),
            id="plugin disabled at one extension point",
        ),
        pytest.param(
            {"filter": {"enabled": [{"name": "InterPodAffinity"}, {"name": "NodePorts"}]}},
            FILTER,
            (
                "InterPodAffinity",
                "NodePorts",
                *(n for n in FILTERS if n not in ("InterPodAffinity", "NodePorts")),
            ),
            id="plugins enabled at a point come first, in their order",
        ),
        pytest.param(
            {"multiPoint": {"disabled": [{"name": "NodePorts"}]}},
            FILTER,
            tuple(name for name in FILTERS if name != "NodePorts"),
            id="multiPoint disables a plugin everywhere",
        ),
        pytest.param(
            {
                "multiPoint": {"disabled": [{"name": "NodePorts"}], "enabled": [{"name": "NodePorts"}]},
            },
            FILTER,
            (*(name for name in FILTERS if name != "NodePorts"), "NodePorts"),
            id="re-enabled plugin comes last",
        ),
        pytest.param(
            {
                "multiPoint": {
                    "disabled": [{"name": "*"}],
                    "enabled": [{"name": "PrioritySort"}, {"name": "DefaultBinder"}, {"name": "NodeName"}],
                },
            },
            FILTER,
            ("NodeName",),
            id="multiPoint with all defaults disabled",
        ),
        pytest.param(
            {
                "multiPoint": {"disabled": [{"name": "NodeName"}]},
                "filter": {"enabled": [{"name": "NodeName"}]},
            },
            FILTER,
            (*(name for name in FILTERS if name != "NodeName"), "NodeName"),
            id="a plugin enabled only at the point comes last",
        ),
    ],
)
def test_profile_determines_plugin_order(plugins, point, expected):
    assert expanded(**plugins).points[point] == expected


@pytest.mark.parametrize(
    "plugins, weight",
    [
        pytest.param({}, 3, id="the default weight"),
        pytest.param(
            {"score": {"enabled": [{"name": "TaintToleration", "weight": 9}]}}, 9, id="weight set at score"
        ),
        pytest.param(
            {"score": {"enabled": [{"name": "TaintToleration"}]}}, 1, id="missing weight defaults to 1"
        ),
        pytest.param(
            {"multiPoint": {"enabled": [{"name": "TaintToleration", "weight": 5}]}},
            5,
            id="weight set at multiPoint",
        ),
        pytest.param(
            {
                "multiPoint": {"enabled": [{"name": "TaintToleration", "weight": 5}]},
                "score": {"enabled": [{"name": "TaintToleration", "weight": 4}]},
            },
            4,
            id="score weight overrides multiPoint weight",
        ),
    ],
)
def test_profile_determines_score_weight(plugins, weight):
    assert expanded(**plugins).weights["TaintToleration"] == weight
    probe = PodProbe(node("a"), pod("p"), configuration=profile(**plugins))
    assert probe.scores("TaintToleration") == {"a": 100 * weight}


@pytest.mark.parametrize(
    "plugins, match",
    [
        pytest.param(
            {"filter": {"enabled": [{"name": "Trimaran"}]}},
            "unknown plugin 'Trimaran'",
            id="an unknown plugin",
        ),
        pytest.param(
            {"score": {"enabled": [{"name": "NodeName"}]}},
            "NodeName.*extension point",
            id="an extension point that the plugin lacks",
        ),
        pytest.param(
            {"queueSort": {"disabled": [{"name": "*"}]}},
            "queueSort.*PrioritySort",
            id="no queueSort plugin",
        ),
        pytest.param(
            {"bind": {"disabled": [{"name": "*"}]}}, "plugins.bind: DefaultBinder", id="no bind plugin"
        ),
        pytest.param(
            {"multiPoint": {"disabled": [{"name": "*"}], "enabled": [{"name": "PrioritySort"}]}},
            "plugins.bind: DefaultBinder",
            id="bind plugin disabled by wildcard",
        ),
        pytest.param(
            {"permit": {"enabled": [{"name": "VolumeBinding"}]}},
            "plugins.permit: plugin VolumeBinding has no extension point 'permit'; it has preFilter, filter,",
            id="extension point that no plugin implements",
        ),
        pytest.param(
            {"filter": {"enabled": [{"name": "NodePorts"}, {"name": "NodePorts"}]}},
            "plugins.filter.enabled: plugin NodePorts is listed twice",
            id="one plugin twice at a point",
        ),
    ],
)
def test_invalid_profile_raises(plugins, match):
    with pytest.raises(KubestowError, match=match):
        expanded(**plugins)


def test_each_pod_uses_its_own_profile():
    configuration = {
        "profiles": [
            {"schedulerName": "default-scheduler"},
            {
                "schedulerName": "packer",
                "pluginConfig": [
                    {"name": "NodeResourcesFit", "args": {"scoringStrategy": {"type": "MostAllocated"}}}
                ],
            },
        ]
    }
    running = pod("v").req(cpu="1", memory="2Gi").on("a")
    pending_pod = pod("spread").req(cpu="1", memory="2Gi").created(9)
    cycles = run_pass(
        node("a"),
        node("b"),
        running,
        pending_pod,
        pending_pod.named("pack").req(cpu="2", memory="4Gi").scheduler("packer").created(1),
        configuration=configuration,
    )
    assert cycles["spread"]["node"] == "b"
    # Each node now holds one pod, so "pack" would fill 3 of its 4 CPUs and 6 of its 8Gi.
    # MostAllocated scores that as 75; the default, LeastAllocated, would give 25.
    fit_scores = {name: scores["NodeResourcesFit"] for name, scores in cycles["pack"]["scores"].items()}
    assert fit_scores == {"a": 75, "b": 75}


def test_without_score_plugins_the_smallest_name_wins():
    configuration = profile(score={"disabled": [{"name": "*"}]})
    cycle = run_pass(
        node("b"), node("a"), pod("v").req(cpu="1").on("a"), pod("p"), configuration=configuration
    )["p"]
    assert cycle["node"] == "a"
