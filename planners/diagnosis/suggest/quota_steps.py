"""Build the steps of `suggest` that raise the quotas of job queues, such as those of Kueue or Volcano.

The *subject* is the pending pod or group in question. A *demand* is the amount that it would charge to each
quota, for one choice of resource flavors. `Step` explains the fields of a step.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import partial
from math import gcd
from typing import TYPE_CHECKING

from ....framework.runs.quota_causes import demands, pods_starting_together
from ....framework.state.state import State
from ....instances.gangs.quota_edits import increases_for, with_increases
from ....models.inputs import step_costs
from .step import Step

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator

    from ....instances.gangs.quota_edits import Increase
    from ....models.quota_tree import Quota
    from .step import MenuInputs


def quota_steps(inputs: MenuInputs) -> Iterator[Step]:
    """Yield a series of up to two steps for each flavor that the subject could use.

    The first raises the quotas enough for the subject, and the second enough for all pending pods that
    compete for them.
    """
    cluster, cost = inputs.subject.cluster, inputs.costs.of(step_costs.QUOTA)
    quotas = State.initial(cluster).quotas if inputs.snapshot.quotas else None
    if cost is None or quotas is None:
        return
    pods = pods_starting_together(cluster, inputs.subject.pods[0])  # the pods that must start together
    all_demands = demands(cluster, cluster.pending)
    for demand in demands(cluster, pods):
        # The roots of the demand's quota trees identify the series.
        roots = {[name, *quotas.usage.path(name)][-1] for name in demand}
        # The demand of all pending pods, under the choice of flavors that overlaps most with this one.
        competing = max(all_demands, key=lambda total: sum(name in total for name in demand), default=demand)
        combined_demand = Counter({name: max(n, competing[name]) for name, n in demand.items()})
        # What the competing pods charge to other quotas counts as used already.
        usage_with_others = quotas.usage.copy()
        usage_with_others.charge((name, n) for name, n in competing.items() if name not in demand)
        for_subject = tuple(increases_for(quotas.usage, demand))
        for_all = tuple(increases_for(usage_with_others, combined_demand))
        distinct = [increases for increases in dict.fromkeys((for_subject, for_all)) if increases]
        for level, increases in enumerate(distinct, start=1):
            step = Step(
                kind=step_costs.QUOTA,
                object=increases[0].quota.owner,
                text="",
                cost=cost,
                series=f"{step_costs.QUOTA} {sorted(roots)}",
                level=level,
            )
            yield with_quota_increases(step, increases)


def with_quota_increases(step: Step, increases: Iterable[Increase]) -> Step:
    """Return a copy of a step with the given quota increases."""
    needed = tuple(item for item in increases if item.amount)
    text = ", ".join(f"{quota.name} by {quota.text(amount)}" for quota, amount in needed)
    return replace(
        step, text=f"raise the quota: {text}", lift=partial(with_increases, needed), increases=needed
    )


def charge_unit(inputs: MenuInputs, quota: Quota) -> int:
    """Return the largest amount that divides every pod's charge of a quota's resource."""
    names = {item.name for item in inputs.snapshot.quotas if item.resource == quota.resource}
    queueings = (pod.spec.queueing for pod in inputs.snapshot.pods)
    charges = (charge for item in queueings if item for choice in item.charges for charge in choice)
    return gcd(*(amount for charge in charges for name, amount in charge.amounts if name in names)) or 1
