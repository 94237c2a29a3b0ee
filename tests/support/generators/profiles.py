"""Random scheduler configurations and feature gates, added to a round of any family.

The configurations include:

- one to three profiles, over which equivalent pods may be split;
- plugins that are disabled entirely or at a single extension point;
- `*` at an extension point or at multiPoint, and a custom order of the filters;
- arguments of NodeResourcesFit, NodeAffinity, InterPodAffinity and PodTopologySpread.

Every profile keeps a queue sort plugin and a bind plugin, since kube-scheduler does not start without them.
"""

from dataclasses import replace
from random import Random

from kubestow.framework.definitions.default_plugins import PLUGINS
from kubestow.models.kubernetes.config import KubeSchedulerConfiguration
from kubestow.models.kubernetes.features import KNOWN_GATES, FeatureGates
from support.generators.devices import tiny_devices, tiny_mixed
from support.generators.groups import tiny_groups
from support.generators.rounds import GPU, tiny
from support.generators.volumes import tiny_volumes

OPTIONAL_PLUGINS = [name for name in PLUGINS if name not in ("PrioritySort", "DefaultBinder")]
FILTERS = [name for name in OPTIONAL_PLUGINS if "filter" in PLUGINS[name].points]
CONFIG_KEYS = {
    "pre_enqueue": "preEnqueue",
    "pre_filter": "preFilter",
    "filter": "filter",
    "post_filter": "postFilter",
    "pre_score": "preScore",
    "score": "score",
    "reserve": "reserve",
    "pre_bind": "preBind",
}
DISABLED_WITH_FILTER = {"DynamicResources": ("reserve", "preBind")}
"""The extension points that are disabled together with a plugin's filter.

Without its filter, DynamicResources allocates nothing, so its later points would fail to bind the pod.
"""

CHANGES = [
    *["disable plugin"] * 4,
    *["disable plugin at one point"] * 3,
    "disable all at one point",
    "disable all, then enable some",
    "enable a filter explicitly",
]
"""The changes to a profile's plugins. Repeated entries are more likely."""

GENERATORS = (tiny, tiny_groups, tiny_devices, tiny_mixed, tiny_volumes)


def tiny_profiled(seed):
    """Return the tiny round of a seed, of any family, with random profiles."""
    rng = Random(f"profiles {seed}")
    return profiled(rng, rng.choice(GENERATORS)(seed))


def tiny_gated(seed):
    """Return the tiny round of a seed with random feature gates off; some rounds also have profiles."""
    rng = Random(f"gates {seed}")
    snapshot = rng.choice(GENERATORS)(seed)
    if rng.random() < 0.3:
        snapshot = profiled(rng, snapshot)
    disabled_gates = rng.sample(sorted(KNOWN_GATES), rng.choice((1, 1, 2, 3, 6, 12)))
    return replace(snapshot, feature_gates=FeatureGates(frozenset(disabled_gates)))


def profiled(rng, snapshot):
    """Add a random configuration to a round, and assign its pods to the profiles."""
    names = ["default-scheduler", "second", "third"][: rng.choice((1, 2, 2, 2, 3))]
    profiles = [_profile(rng, name) for name in names]
    if len(names) > 1 and rng.random() < 0.4:
        profiles[0] = {"schedulerName": names[0]}  # the default plugins
    configuration = KubeSchedulerConfiguration.model_validate({"profiles": profiles})
    scheduler_by_group = {}

    def with_scheduler(item):
        """Choose a pod's scheduler. A group's members mostly share one, since its cycle fails otherwise."""
        if item.spec.scheduler_name != "default-scheduler":
            return item
        name = rng.choice(names)
        group = item.spec.scheduling_group
        if group is not None and rng.random() < 0.95:
            name = scheduler_by_group.setdefault((item.namespace, group.pod_group_name), name)
        spec = item.spec.model_copy(update={"scheduler_name": name})
        return item.model_copy(update={"spec": spec})

    pods = tuple(map(with_scheduler, snapshot.pods))
    return replace(snapshot, pods=pods, configuration=configuration, name=f"{snapshot.name}-profiled")


def _profile(rng, name):
    plugins = {}
    for _ in range(rng.choice((1, 1, 2, 2, 3))):
        _change_plugins(rng, plugins)
    profile = {"schedulerName": name, "plugins": plugins}
    if rng.random() < 0.4:
        profile["pluginConfig"] = _arguments(rng)
    return profile


def _change_plugins(rng, plugins):
    """Make one random change to a profile's `plugins`."""

    def disable(point, plugin):
        plugins.setdefault(point, {}).setdefault("disabled", []).append({"name": plugin})

    def enable(point, plugin):
        enabled = plugins.setdefault(point, {}).setdefault("enabled", [])
        if {"name": plugin} not in enabled:
            enabled.append({"name": plugin})

    change = rng.choice(CHANGES)
    plugin = rng.choice(FILTERS if rng.random() < 0.8 else OPTIONAL_PLUGINS)
    if change == "disable plugin":
        disable("multiPoint", plugin)
    elif change == "disable plugin at one point":
        points = [point for point in PLUGINS[plugin].points if point in CONFIG_KEYS]
        weight = [5 if point == "filter" else 1 for point in sorted(points)]
        [point] = rng.choices(sorted(points), weight)
        config_keys = {CONFIG_KEYS[point]}
        if point == "filter":
            config_keys.update(DISABLED_WITH_FILTER.get(plugin, ()))
        for config_key in config_keys:
            disable(config_key, plugin)
    elif change == "disable all at one point":
        point = rng.choice(("filter", "postFilter", "score", "preBind", "reserve"))
        disable(point, "*")
        if point == "score":
            disable("preScore", "*")
        if point == "filter":
            for enabled_plugin in rng.sample(FILTERS, rng.randint(0, 6)):
                enable("filter", enabled_plugin)
    elif change == "disable all, then enable some":
        disable("multiPoint", "*")
        for enabled_plugin in (
            "PrioritySort",
            "DefaultBinder",
            *rng.sample(OPTIONAL_PLUGINS, rng.randint(4, len(OPTIONAL_PLUGINS))),
        ):
            enable("multiPoint", enabled_plugin)
    elif change == "enable a filter explicitly":  # which changes the order of the filters
        enable("filter", plugin if plugin in FILTERS else "NodeName")


def _arguments(rng):
    """Return a `pluginConfig` with random arguments for one or two plugins."""
    spread = {
        "maxSkew": 1,
        "topologyKey": "topology.kubernetes.io/zone",
        "whenUnsatisfiable": rng.choice(("DoNotSchedule", "ScheduleAnyway")),
    }
    disk = {"key": "disk", "operator": rng.choice(("In", "NotIn")), "values": ["ssd"]}
    required = {"nodeSelectorTerms": [{"matchExpressions": [disk]}]}
    added = {"requiredDuringSchedulingIgnoredDuringExecution": required}
    arguments = {
        "NodeResourcesFit": rng.choice(
            (
                {"ignoredResources": [GPU]},
                {"ignoredResourceGroups": [GPU.split("/")[0]]},
                {"scoringStrategy": {"type": "MostAllocated", "resources": [{"name": "cpu", "weight": 3}]}},
            )
        ),
        "NodeAffinity": {"addedAffinity": added},
        "InterPodAffinity": {"hardPodAffinityWeight": 0, "ignorePreferredTermsOfExistingPods": True},
        "PodTopologySpread": {"defaultingType": "List", "defaultConstraints": [spread]},
    }
    return [
        {"name": name, "args": arguments[name]} for name in rng.sample(sorted(arguments), rng.randint(1, 2))
    ]
