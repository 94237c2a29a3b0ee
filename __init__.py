"""kubestow: provably optimal scheduling rounds for Kubernetes, compared with kube-scheduler.

    import kubestow as ks

    ks.compare("cluster.json.gz")
    ks.why("cluster.json.gz", "shop/web-5")

See docs/python.md. Names are imported on first use, so ``import kubestow`` and ``kubestow --help`` are fast.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

if TYPE_CHECKING:
    from .api.advice import Advice
    from .api.builders.nodes import node
    from .api.builders.pods import pod
    from .api.builders.policies import budget, composite, group, namespace, priority_class
    from .api.changes import consolidate, drain, provision, rebalance, suggest, what_if
    from .api.clusters import Cluster, cluster, generate, live, load
    from .api.constraints import constraint, placement_plugin, reserve_plugin, score_plugin, tier
    from .api.model import Model, encode
    from .api.results import (
        Answer,
        Checked,
        Compared,
        Fitted,
        Pending,
        Simulated,
        Solution,
        Traced,
        Upgraded,
    )
    from .api.round_view import RoundView
    from .api.rounds import compare, explain, fit, greedy, pending, solve, trace, why
    from .api.scenarios import load_scenario
    from .api.simulations import simulate
    from .api.studies import Study
    from .api.study_results import Studied, StudiedFolder
    from .api.verification import check
    from .framework.hints.base import HintPlugin
    from .framework.hints.custom import on
    from .framework.workload.interfaces import PlacementGenerator, PlacementScorer, PlacementState
    from .framework.workload.placement import Placement, PodGroupInfo
    from .models.errors import KubestowError
    from .planners.policies.device_views import device_requests, devices, devices_after
    from .simulation.reserve import ReservePlugin

__version__ = "0.8.0"

__all__ = [
    "Advice",
    "Answer",
    "Checked",
    "Cluster",
    "Compared",
    "Fitted",
    "HintPlugin",
    "KubestowError",
    "Model",
    "Pending",
    "Placement",
    "PlacementGenerator",
    "PlacementScorer",
    "PlacementState",
    "PodGroupInfo",
    "ReservePlugin",
    "RoundView",
    "Simulated",
    "Solution",
    "Studied",
    "StudiedFolder",
    "Study",
    "Traced",
    "Upgraded",
    "budget",
    "check",
    "cluster",
    "compare",
    "composite",
    "consolidate",
    "constraint",
    "device_requests",
    "devices",
    "devices_after",
    "drain",
    "encode",
    "explain",
    "fit",
    "generate",
    "greedy",
    "group",
    "live",
    "load",
    "load_scenario",
    "namespace",
    "node",
    "on",
    "pending",
    "placement_plugin",
    "pod",
    "priority_class",
    "provision",
    "rebalance",
    "reserve_plugin",
    "score_plugin",
    "simulate",
    "solve",
    "suggest",
    "tier",
    "trace",
    "what_if",
    "why",
]

_EXPORTS = {
    "api.advice": ("Advice",),
    "api.builders.nodes": ("node",),
    "api.builders.pods": ("pod",),
    "api.builders.policies": ("budget", "composite", "group", "namespace", "priority_class"),
    "api.changes": ("consolidate", "drain", "provision", "rebalance", "suggest", "what_if"),
    "api.clusters": ("Cluster", "cluster", "generate", "live", "load"),
    "api.constraints": ("constraint", "placement_plugin", "reserve_plugin", "score_plugin", "tier"),
    "api.model": ("Model", "encode"),
    "api.results": (
        "Answer",
        "Checked",
        "Compared",
        "Fitted",
        "Pending",
        "Simulated",
        "Solution",
        "Traced",
        "Upgraded",
    ),
    "api.round_view": ("RoundView",),
    "api.rounds": ("compare", "explain", "fit", "greedy", "pending", "solve", "trace", "why"),
    "api.scenarios": ("load_scenario",),
    "api.simulations": ("simulate",),
    "api.studies": ("Study",),
    "api.study_results": ("Studied", "StudiedFolder"),
    "api.verification": ("check",),
    "framework.hints.base": ("HintPlugin",),
    "framework.hints.custom": ("on",),
    "framework.workload.interfaces": ("PlacementGenerator", "PlacementScorer", "PlacementState"),
    "framework.workload.placement": ("Placement", "PodGroupInfo"),
    "models.errors": ("KubestowError",),
    "planners.policies.device_views": ("device_requests", "devices", "devices_after"),
    "simulation.reserve": ("ReservePlugin",),
}


def __getattr__(name: str) -> Any:
    """Import a public name on first use."""
    from importlib import import_module

    for module, names in _EXPORTS.items():
        if name in names:
            value = globals()[name] = getattr(import_module(f".{module}", __name__), name)
            return value
    raise AttributeError(f"module {__name__!r} has no attribute {name!r}")


def __dir__() -> list[str]:
    """Return all public names, including those not imported yet."""
    return sorted({*globals(), *__all__})
