"""The generator families that add constraints to a `BaseRound`: one family per constraint, and `mixed`.

Each app gets a constraint with probability `density`. `sizes` are the arguments of `BaseRound`. `registry`
describes all parameters.
"""

from __future__ import annotations

from collections import Counter
from inspect import signature
from typing import TYPE_CHECKING, Any

from .base_round import BaseRound, Manifest
from .constraints import HostPorts, Placement, PodAffinity, Spread
from .devices import Devices
from .objects import (
    manifest,
)
from .storage import Volumes

if TYPE_CHECKING:
    from collections.abc import Callable, Sequence

    Constraint = Callable[[list[Manifest]], None]


def with_constraint(
    family: str, rule: Callable[..., Constraint], seed: int, *, density: float, **sizes: Any
) -> list[Manifest]:
    """One constraint. `rule` makes it from the round and from those keywords that its signature names."""
    _, *names = signature(rule).parameters
    arguments = [sizes.pop(name) for name in names]
    base = _base_round(family, seed, (*arguments, density), sizes)
    return _constrained(base, density, [rule(base, *arguments)])


def spread(
    seed: int, *, density: float, max_skew: int, min_domains: float, missing_domains: int, **sizes: Any
) -> list[Manifest]:
    """Topology spread. `missing_domains` changes only the values of `minDomains`, and no random draw."""
    base = _base_round("spread", seed, (max_skew, min_domains, density), sizes)
    return _constrained(base, density, [Spread(base, max_skew, min_domains, missing_domains)])


def budgets(seed: int, *, budgeted: float, allowed: float, guarded: float, **sizes: Any) -> list[Manifest]:
    """Budgets and guards on the running pods of a full cluster."""
    base = _base_round("budgets", seed, (budgeted, allowed, guarded), sizes)
    protect(base, budgeted, allowed, guarded)
    return base.objects()


def mixed(seed: int, *, density: float, **sizes: Any) -> list[Manifest]:
    """Every constraint on each app with the same probability, and budgets on half the running apps."""
    base = _base_round("mixed", seed, (density,), sizes)
    rules: list[Constraint] = [
        Placement(base, 0.3),
        HostPorts(base, 3),
        Spread(base, 2, 0.3),
        PodAffinity(base, 0.5),
        Volumes(base, 0.5, 4),
        Devices(base, 2, "shared"),
    ]
    protect(base, 0.5, 0.3, 0.0)
    return _constrained(base, density, rules)


def _base_round(family: str, seed: int, parameters: tuple[object, ...], sizes: dict[str, Any]) -> BaseRound:
    return BaseRound("/".join(map(str, (family, seed, *parameters, *sorted(sizes.items())))), **sizes)


def _constrained(base: BaseRound, density: float, rules: Sequence[Constraint]) -> list[Manifest]:
    for pods in base.apps.values():
        for constrain in rules:
            if base.rng.random() < density:
                constrain(pods)
    return base.objects()


_GUARD = 250


def protect(base: BaseRound, budgeted: float, allowed: float, guarded: float) -> None:
    """Give running apps PodDisruptionBudgets, and some of them a KEP-4664 guard.

    Each running app gets a PDB with probability `budgeted`. It allows the share `allowed` of the app's pods,
    rounded down, to be disrupted. With probability `guarded`, the app's PriorityClass lets only preemptors of
    priority 250 or more violate the PDB, which means the third priority level of pending pods and above.
    """
    for app, running in sorted(Counter(pod["metadata"]["labels"]["app"] for pod in base.running).items()):
        selector = {"matchLabels": {"app": app}}
        if base.rng.random() < budgeted:
            spec = {"minAvailable": running - int(running * allowed), "selector": selector}
            base.others.append(manifest("PodDisruptionBudget", app, spec=spec))
        if base.rng.random() < guarded:
            guard = manifest("PriorityClass", f"guarded-{app}", value=0)
            base.others.append(guard | {"allowDisruptionByPriorityGreaterThanOrEqual": _GUARD})
            for pod in base.running:
                if pod["metadata"]["labels"]["app"] == app:
                    del pod["spec"]["priority"]
                    pod["spec"]["priorityClassName"] = f"guarded-{app}"
