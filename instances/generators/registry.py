"""The registry of generator families, and `generate`.

A *family* is a seeded generator of one kind of synthetic cluster. Its entry in `FAMILIES` names the function
that makes the manifests, and declares the parameters with their defaults and ranges. The small wrappers
before it give every such function the form `make(seed=seed, **parameters)`.
"""

from __future__ import annotations

import math
from dataclasses import replace
from functools import partial
from typing import TYPE_CHECKING, Any, Final

from ...models.errors import KubestowError
from ...models.inputs.generator import GeneratorFamily, Parameter, Value
from . import constrained, generated
from .constraints import HostPorts, Placement, PodAffinity
from .devices import SHARING, Devices
from .five_constraints import RULES, five_constraints
from .fleet.shapes import SHAPES, fleet
from .planted import REQUEST_UNITS, PlantedPacking
from .priority_classes import with_priority_classes
from .production.layout import POOLS, SITUATIONS
from .production.manifests import production
from .racks import racks
from .storage import Volumes
from .trees import tree

if TYPE_CHECKING:
    from collections.abc import Mapping

_MAX_COUNT: Final = 100_000
_MAX_OBJECTS: Final = 500_000

_NODES: Final = Parameter(
    name="nodes", default=6, unit="nodes", minimum=1, maximum=_MAX_COUNT, description="Number of nodes."
)
_PODS: Final = Parameter(
    name="pods_per_node",
    default=3,
    unit="pods",
    minimum=1,
    maximum=1000,
    description="Pending pods per node.",
)
_APPS: Final = Parameter(
    name="apps",
    default=6,
    unit="apps",
    minimum=1,
    maximum=_MAX_COUNT,
    description="Number of pending Deployments; relative sizes are uniform from 0.5 to 2.",
)
_ZONES: Final = Parameter(
    name="zones",
    default=3,
    unit="zones",
    minimum=1,
    maximum=1000,
    description="Zones; nodes are assigned round-robin.",
)
_UTILISATION: Final = Parameter(
    name="utilisation",
    default=0.9,
    unit="share",
    minimum=0.01,
    maximum=10,
    description="Ratio of pending CPU requests to free CPU.",
)
_HETEROGENEITY: Final = Parameter(
    name="heterogeneity",
    default=0.5,
    unit="share",
    description="Probability that a node is half or twice the usual size, each equally likely.",
)
_PRIORITIES: Final = Parameter(
    name="priorities",
    default=2,
    unit="levels",
    minimum=1,
    maximum=100,
    description="Priorities of pending pods, uniform over 100, 200, ...; running pods have 0.",
)
_IN_USE: Final = Parameter(
    name="in_use",
    default=0.3,
    unit="share",
    description="Fraction of each node's CPU that running pods use at most.",
)
_DENSITY: Final = Parameter(
    name="density", default=0.7, unit="share", description="Probability that an app has the constraint."
)
_SIZES: Final = (_NODES, _ZONES, _PODS, _APPS, _UTILISATION, _HETEROGENEITY, _PRIORITIES, _IN_USE)


def _share(name: str, default: float, description: str) -> Parameter:
    return Parameter(name=name, default=default, unit="share", description=description)


def _deployments(seed: int, *, nodes: int, utilisation: float, **parameters: Any) -> list[dict[str, Any]]:
    return generated.deployments(nodes, seed, demand=utilisation, **parameters)


def _one_app(seed: int, *, nodes: int, pods: int) -> list[dict[str, Any]]:
    del seed  # nothing is drawn
    return generated.one_app(nodes, pods)


def _planted(seed: int, **parameters: Any) -> list[dict[str, Any]]:
    return PlantedPacking(seed, **parameters).manifests()


FAMILIES: Final[Mapping[str, GeneratorFamily]] = {
    family.name: family
    for family in (
        GeneratorFamily(
            name="packing",
            title="Tight bin packing on identical nodes; the published packing family",
            make=generated.packing,
            parameters=(
                _NODES,
                replace(
                    _PODS, description="Pods for each node, in ReplicaSets of 1 to 4, uniform; 100m to 1 cpu."
                ),
                replace(_PRIORITIES, description="Priority levels 0, 1, ..., uniform over the ReplicaSets."),
                replace(
                    _UTILISATION, description="Ratio of total requests to total capacity, for CPU and memory."
                ),
            ),
        ),
        GeneratorFamily(
            name="deployments",
            title="Pending Deployments in a partly used cluster, spread over zones or hosts",
            make=_deployments,
            parameters=(
                _NODES,
                _ZONES,
                _PODS,
                _APPS,
                _UTILISATION,
                replace(_IN_USE, default=0.5, maximum=0.95),
            ),
        ),
        GeneratorFamily(
            name="rollout",
            title="Deployments that roll out together into an empty cluster, each spread over three zones",
            make=generated.rollout,
            parameters=(
                _NODES,
                replace(_PODS, description="Pending pods per node, the same number of each app."),
                replace(
                    _APPS, description="Deployments; cpu uniform from 100m to 2, memory 256 MiB to 4 GiB."
                ),
            ),
        ),
        GeneratorFamily(
            name="contested",
            title="A full cluster with PDBs, and higher-priority pods that must preempt",
            make=generated.contested,
            parameters=(
                _NODES,
                replace(
                    _PODS,
                    maximum=110,
                    description="Running pods of each node, of 40 apps with 5 low priorities.",
                ),
                Parameter(
                    name="preemptors",
                    default=10,
                    unit="pods",
                    minimum=10,
                    maximum=_MAX_COUNT,
                    description="Pending pods of ten Deployments, half of these spread over three zones.",
                ),
            ),
        ),
        GeneratorFamily(
            name="one-app",
            title="One app spread over three zones of an empty cluster; the seed has no effect",
            make=_one_app,
            parameters=(
                _NODES,
                Parameter(
                    name="pods",
                    default=18,
                    unit="pods",
                    minimum=1,
                    maximum=_MAX_COUNT,
                    description="Pending pods.",
                ),
            ),
        ),
        GeneratorFamily(
            name="racks",
            title="Gangs that request devices and must each fit in one rack",
            make=racks,
            parameters=(
                Parameter(
                    name="racks",
                    default=3,
                    unit="racks",
                    minimum=1,
                    maximum=1000,
                    description="Number of racks.",
                ),
                replace(_NODES, default=2, maximum=1000, description="Nodes per rack."),
                Parameter(
                    name="devices",
                    default=2,
                    unit="devices",
                    minimum=1,
                    maximum=128,
                    description="Devices per node.",
                ),
                Parameter(
                    name="gangs",
                    default=3,
                    unit="gangs",
                    minimum=0,
                    maximum=10_000,
                    description="Pending gangs, sized from a sixteenth of a rack's devices to all of them.",
                ),
                _share(
                    "in_use",
                    0.5,
                    "Mean share of nodes whose devices are in use; drawn per rack, with deviation 0.3.",
                ),
            ),
        ),
        GeneratorFamily(
            name="tree",
            title="One tree of groups, two to four levels, in a cluster of blocks and racks",
            make=tree,
            parameters=(
                replace(
                    _NODES,
                    default=12,
                    minimum=8,
                    description="Maximum node count, uniform from 8; two racks of 8 may exceed it.",
                ),
            ),
        ),
        GeneratorFamily(
            name="placement",
            title="Taints and tolerations, node selectors and node affinity",
            make=partial(constrained.with_constraint, "placement", Placement),
            parameters=(*_SIZES, _DENSITY, _share("tainted", 0.3, "Probability that a node is tainted.")),
        ),
        GeneratorFamily(
            name="host-ports",
            title="Pods that request host ports",
            make=partial(constrained.with_constraint, "host-ports", HostPorts),
            parameters=(
                *_SIZES,
                _DENSITY,
                Parameter(
                    name="ports",
                    default=2,
                    unit="ports",
                    minimum=1,
                    maximum=1000,
                    description="Ports that the apps share, uniform.",
                ),
            ),
        ),
        GeneratorFamily(
            name="spread",
            title="Topology spread over zones and hosts, with minDomains",
            make=constrained.spread,
            parameters=(
                *_SIZES,
                _DENSITY,
                Parameter(
                    name="max_skew",
                    default=2,
                    unit="pods",
                    minimum=1,
                    maximum=1000,
                    description="Largest maxSkew; uniform from 1.",
                ),
                _share("min_domains", 0.3, "Probability of minDomains for an app spread over zones."),
                Parameter(
                    name="missing_domains",
                    default=0,
                    unit="zones",
                    maximum=1000,
                    description="Zones that minDomains requires beyond those that exist; 0 has no effect.",
                ),
            ),
        ),
        GeneratorFamily(
            name="pod-affinity",
            title="Inter-pod affinity by zone and anti-affinity by host",
            make=partial(constrained.with_constraint, "pod-affinity", PodAffinity),
            parameters=(
                *_SIZES,
                _DENSITY,
                _share("anti", 0.5, "Probability that an app with the constraint is anti-affine to itself."),
            ),
        ),
        GeneratorFamily(
            name="volumes",
            title="Zonal volumes, bound or dynamically provisioned, with attachment limits",
            make=partial(constrained.with_constraint, "volumes", Volumes),
            parameters=(
                *_SIZES,
                _DENSITY,
                _share("bound", 0.5, "Probability that a claim is bound already, to a zone, uniform."),
                Parameter(
                    name="volumes_per_node",
                    default=3,
                    unit="volumes",
                    minimum=1,
                    maximum=1000,
                    description="Attachment limit per node.",
                ),
            ),
        ),
        GeneratorFamily(
            name="devices",
            title="Devices: whole cards, shares of cards, or partitions that use up counters",
            make=partial(constrained.with_constraint, "devices", Devices),
            parameters=(
                *_SIZES,
                _DENSITY,
                Parameter(
                    name="devices",
                    default=2,
                    unit="cards",
                    minimum=1,
                    maximum=8,
                    description="Cards per node.",
                ),
                Parameter(
                    name="sharing",
                    default="shared",
                    choices=SHARING,
                    description="Whether pods get whole cards, shares or partitions; sizes are uniform.",
                ),
            ),
        ),
        GeneratorFamily(
            name="budgets",
            title="A full cluster with PDBs and optional guards",
            make=constrained.budgets,
            parameters=(
                *_SIZES[:4],
                replace(_UTILISATION, default=4.0),
                _HETEROGENEITY,
                replace(_PRIORITIES, default=3),
                replace(_IN_USE, default=0.9),
                _share("budgeted", 0.7, "Probability that a running app has a PDB."),
                _share("allowed", 0.3, "Share of its pods that a PDB allows to be disrupted."),
                _share("guarded", 0.0, "Probability that a running app has a guard, a proposed field."),
            ),
        ),
        GeneratorFamily(
            name="mixed",
            title="All constraints together, each on an app with the same probability, and PDBs",
            make=constrained.mixed,
            parameters=(
                *_SIZES,
                replace(_DENSITY, default=0.3, description="Probability of each constraint, by app."),
            ),
        ),
        GeneratorFamily(
            name="five-constraints",
            title="One cluster per seed, with skew, minDomains, racks, device sharing or PDBs switched on",
            make=five_constraints,
            parameters=(
                replace(_NODES, minimum=6, maximum=10_000, description="Nodes, in racks of two."),
                Parameter(
                    name="load",
                    default=1.0,
                    unit="share",
                    minimum=0.8,
                    maximum=3,
                    description="Least ratio of running and pending CPU requests to capacity.",
                ),
                Parameter(
                    name="rule",
                    default="rack",
                    choices=RULES,
                    description="The rule that is switched on; nothing else depends on it.",
                ),
            ),
        ),
        GeneratorFamily(
            name="production",
            title="Node pools, DaemonSets, volumes, PDBs and GPU gangs, with a random mix of constraints",
            make=production,
            parameters=(
                replace(
                    _NODES, default=12, minimum=len(POOLS), maximum=10_000, description="Nodes in all pools."
                ),
                Parameter(
                    name="situation",
                    default="steady",
                    choices=tuple(SITUATIONS),
                    description="Which pods are pending.",
                ),
                replace(
                    _DENSITY, default=0.15, description="Typical probability of each constraint per workload."
                ),
                _share(
                    "experimental", 0.0, "Probability of spread fallback, PDB guards and composite groups."
                ),
            ),
        ),
        GeneratorFamily(
            name="fleet",
            title="A GPU, multi-tenant, batch or database cluster with more demand than capacity",
            make=fleet,
            parameters=(
                replace(_NODES, minimum=3, maximum=10_000),
                Parameter(
                    name="shape", default="saas", choices=tuple(SHAPES), description="The kind of cluster."
                ),
            ),
        ),
        GeneratorFamily(
            name="planted",
            title="Many workloads with anti-affinity between them, and a tight packing that places all pods",
            make=_planted,
            parameters=(
                _NODES,
                replace(
                    _PODS, default=4, minimum=2, maximum=50, description="Pending pods per node, at most."
                ),
                replace(
                    _APPS,
                    description="Apps with log-normal replica counts, plus one single-pod app per node.",
                ),
                replace(
                    _UTILISATION,
                    default=0.98,
                    minimum=0.1,
                    maximum=1,
                    description="Ratio of total requests to total capacity, for every resource.",
                ),
                replace(
                    _DENSITY, default=0.5, description="Probability that an app is anti-affine to itself."
                ),
                Parameter(
                    name="conflicts",
                    default=2.0,
                    unit="apps",
                    maximum=50,
                    description="Mean number of other apps that an app's anti-affinity names, at most.",
                ),
                Parameter(
                    name="requests",
                    default="rounded",
                    choices=tuple(REQUEST_UNITS),
                    description="Whole CPUs and GiB, or millicores and MiB that differ for nearly every app.",
                ),
                Parameter(
                    name="extended_resources",
                    default=0,
                    unit="resources",
                    maximum=10,
                    description="Resources that every pod requests besides CPU and memory.",
                ),
            ),
        ),
    )
}
"""Name to family, in the order in which they are listed."""


def family_of(name: str) -> GeneratorFamily:
    """Return the family with this name.

    Raises
    ------
    KubestowError
        If there is none.
    """
    if name not in FAMILIES:
        raise KubestowError(f"there is no family '{name[:40]}'; choose from {', '.join(FAMILIES)}")
    return FAMILIES[name]


def generate(name: str, seed: int = 0, **parameters: Value) -> list[dict[str, Any]]:
    """Make a round of a family: manifests as JSON values.

    Parameters
    ----------
    parameters
        Values that override the family's defaults.

    Raises
    ------
    KubestowError
        If there is no such family or parameter, or a value is out of range.
    """
    family = family_of(name)
    return with_priority_classes(family.make(seed=seed, **parameters_of(family, parameters)))


def parameters_of(family: GeneratorFamily, parameters: dict[str, Value]) -> dict[str, Value]:
    """Complete parameters with the defaults; raise KubestowError if they are invalid, alone or together."""
    values = {parameter.name: parameter.default for parameter in family.parameters}
    values |= {name: family.parameter(name).check(value) for name, value in parameters.items()}
    # Limit the number of nodes, and then that of each kind of object on them.
    for factor_names in (
        ("racks", "nodes"),
        ("racks", "nodes", "pods_per_node"),
        ("racks", "nodes", "devices"),
        ("racks", "nodes", "volumes_per_node"),
    ):
        factors = {name: int(values[name]) for name in factor_names if name in values}
        if (total := math.prod(factors.values())) > _MAX_OBJECTS:
            raise KubestowError(f"{' × '.join(factors)} is {total}; reduce it to at most {_MAX_OBJECTS}")
    return values
