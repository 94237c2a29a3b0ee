"""Build the steps of `suggest` that raise the quotas of job queues, such as those of Kueue or Volcano.

The *subject* is the pending pod or group in question. A *demand* is the amount that it would charge to each
quota, for one choice of resource flavors. A *step* is one elementary change, and steps that relax the same
rule further and further form a *series*.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import partial
from math import gcd
from typing import TYPE_CHECKING

from ...framework.runs.quota_causes import demands, pods_starting_together
from ...framework.state.state import State
from ...instances.other_schedulers.quota_edits import increase_text, increases_for, with_increases
from ...models.inputs import step_costs
from .step import Step

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ...instances.other_schedulers.quota_edits import Increase
    from ...models.quota_tree import Quota, QuotaUsage
    from .step import StepInputs


def quota_steps(inputs: StepInputs) -> Iterator[Step]:
    """Yield a series of up to two steps for each flavor that the subject could use.

    The first raises the quotas enough for the subject, and the second enough for all pending pods that
    compete for them.
    """
    cluster = inputs.subject.cluster
    quotas = State.initial(cluster).quotas if inputs.snapshot.quotas else None
    if quotas is None:
        return
    pods = pods_starting_together(cluster, inputs.subject.pods[0])
    all_demands = demands(cluster, cluster.pending)
    for demand in demands(cluster, pods):
        # Quotas form trees. The roots above the quotas of this demand identify its series.
        roots = {_root(quotas.usage, name) for name in demand}
        for_subject = tuple(increases_for(quotas.usage, demand))
        for_all = _increases_for_all_pending(quotas.usage, demand, all_demands)
        distinct = [increases for increases in dict.fromkeys((for_subject, for_all)) if increases]
        for level, increases in enumerate(distinct, start=1):
            step = Step(
                kind=step_costs.QUOTA,
                object=increases[0].quota.owner,
                text="",  # set with the increases
                series=f"{step_costs.QUOTA} {sorted(roots)}",
                level=level,
            )
            yield with_quota_increases(inputs, step, increases)


def _root(usage: QuotaUsage, name: str) -> str:
    """Return the topmost ancestor of a quota; `name` itself if there is no such quota."""
    path = list(usage.path(name))
    return path[-1] if path else name


def _increases_for_all_pending(
    usage: QuotaUsage, demand: Counter[str], all_demands: Sequence[Counter[str]]
) -> tuple[Increase, ...]:
    """Return the increases with which the quotas of the subject's `demand` also hold the other pending pods.

    `all_demands` has the total demand of the pending pods for each choice of flavors. For example, there may
    be one total on spot quotas and one on on-demand quotas. The subject's own choice is taken to be the one
    that shares the most quotas with its `demand`.
    """

    def n_shared_quotas(total: Counter[str]) -> int:
        return sum(name in total for name in demand)

    total_demand = max(all_demands, key=n_shared_quotas, default=demand)
    # The total normally includes the subject's demand. It does not if the subject is gated, or uses a quota
    # that the total lacks, so take the larger of the two.
    on_own_quotas = Counter({name: max(amount, total_demand.get(name, 0)) for name, amount in demand.items()})
    # Count the pending pods' charges to other quotas as used, because they fill common ancestors.
    usage_with_others = usage.copy()
    usage_with_others.charge((name, amount) for name, amount in total_demand.items() if name not in demand)
    return tuple(increases_for(usage_with_others, on_own_quotas))


def with_quota_increases(inputs: StepInputs, step: Step, increases: Iterable[Increase]) -> Step:
    """Return a copy of a step that describes and applies (`lift`) the given quota increases."""
    needed = tuple(item for item in increases if item.amount)
    text = ", ".join(
        increase_text(item, inputs.snapshot)
        + ("" if item.quota.owner == step.object else f" in {item.quota.owner}")
        for item in needed
    )
    return replace(
        step, text=f"raise the quota: {text}", lift=partial(with_increases, needed), increases=needed
    )


def charge_unit(inputs: StepInputs, quota: Quota) -> int:
    """Return the largest amount that divides every charge, limit and usage of a quota's resource."""
    quotas = [item for item in inputs.snapshot.quotas if item.resource == quota.resource]
    names = {item.name for item in quotas}
    amounts = [
        amount for item in quotas for amount in (item.limit or 0, item.retained, item.nominal, item.used)
    ]
    for pod in inputs.snapshot.pods:
        if pod.spec.queueing:
            for alternative_flavors in pod.spec.queueing.charges:
                for charge in alternative_flavors:
                    amounts += [amount for name, amount in charge.amounts if name in names]
    return gcd(*amounts) or 1
