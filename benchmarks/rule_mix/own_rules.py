"""Switch on each kind of user's rule that changes the valid plans or the best one."""

from collections.abc import Callable, Mapping
from functools import cached_property, partial
from typing import Any, Final

import numpy as np

import kubestow as ks
from kubestow.encoders.context import Context
from kubestow.encoders.family import Family
from kubestow.framework.definitions.arrays import Ints
from kubestow.framework.definitions.status import Code
from kubestow.framework.index.cluster import Cluster
from kubestow.framework.plugins.base import FilterPlugin, StaticFilter
from kubestow.framework.state.state import State

from .base import HOST, RACK, Round


def _label(round_: Round, label: str) -> None:
    for _, pods in round_.some_apps():
        amount = round_.rng.choice("123")
        for pod in pods:
            pod["metadata"]["labels"][label] = amount


def _amount(cluster: Cluster, pod: int, label: str) -> int:
    return int(cluster.pods[pod].labels.get(label, 0))


class _Licensed(StaticFilter):
    name = "Licensed"

    def verdicts(self, i: int) -> Any:
        return (self.cluster.domains(RACK).ids % 4 < _amount(self.cluster, i, "licence")).astype(np.uint8)

    def explain(self, i: int, n: int, verdict: int) -> tuple[str, ...]:
        return ("node(s) had no licence",)


def _static_filter(round_: Round) -> None:
    _label(round_, "licence")
    round_.extensions.append(ks.constraint(_Licensed, traits=lambda _: ()))


def _budget(round_: Round, label: str, key: str, limit: int) -> None:
    """Limit the sum of a label over the pods of each domain. Only pending pods have the label."""

    class Budget(FilterPlugin):
        name = label
        codes = (Code.SUCCESS, Code.UNSCHEDULABLE)

        @cached_property
        def amounts(self) -> Ints:
            return np.array([_amount(self.cluster, j, label) for j in range(len(self.cluster.pods))])

        def pre_filter(self, state: State, i: int) -> Any:
            if not self.amounts[i]:
                return None
            domains, is_bound = self.cluster.domains(key).ids, state.node_of >= 0
            used = np.bincount(domains[state.node_of[is_bound]], self.amounts[is_bound], len(domains))
            return used[domains] + self.amounts[i]

        def filter_all(self, data: Any, state: State, i: int) -> Any:
            return (data > limit).astype(np.uint8)

        def fork(self, data: Any, state: State, i: int, n: int) -> Any:
            return [data[n]]

        def concerned(self, data: Any) -> Any:
            return self.amounts > 0

        def add(self, fork: Any, j: int) -> None:
            fork[0] += self.amounts[j]

        def remove(self, fork: Any, j: int) -> None:
            fork[0] -= self.amounts[j]

        def check(self, fork: Any) -> int:
            return int(fork[0] > limit)

        def reasons(self, fork: Any, verdict: int) -> tuple[str, ...]:
            return (f"node(s) had too little {label}",)

    def encode(ctx: Context) -> None:
        cluster = ctx.problem.cluster
        domains = cluster.domains(key).ids
        users = {
            k: ctx.problem.select(partial(lambda k, i: _amount(cluster, i, label) == k, k)) for k in (1, 2, 3)
        }
        for domain in np.unique(domains):
            nodes = np.flatnonzero(domains == domain).tolist()
            used = ctx.placed([], nodes)
            for amount, pods in users.items():
                used.extend(ctx.placed(pods.classes, nodes), amount)
            ctx.at_most(used, limit - sum(k * int(pods.fixed[nodes].sum()) for k, pods in users.items()))

    _label(round_, label)
    family = Family(label, lambda _: True, encode, order_sensitive=lambda _: ())
    round_.extensions.append(ks.constraint(Budget, family, traits=lambda _: ()))


def _linear_tier(round_: Round) -> None:
    def odd_racks(cluster: Cluster) -> Ints:
        return np.flatnonzero(cluster.domains(RACK).ids % 2)

    def value(cluster: Cluster, placed: Mapping[int, int], _: object) -> int:
        return int(np.isin(list(placed.values()), odd_racks(cluster)).sum())

    def encode(ctx: Context) -> Any:
        return ctx.placed(ctx.problem.classes, odd_racks(ctx.problem.cluster).tolist())

    round_.extensions.append(
        ks.tier("oddRacks", "min", value, encode, before="violations[priority=1000]", traits=lambda _: ())
    )


OWN_RULES: Final[dict[str, Callable[[Round], None]]] = {
    "own-filter": _static_filter,
    "own-node-budget": partial(_budget, label="bandwidth", key=HOST, limit=3),
    "own-rack-budget": partial(_budget, label="power", key=RACK, limit=12),
    "own-tier": _linear_tier,
}
