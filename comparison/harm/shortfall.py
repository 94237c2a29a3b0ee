"""Find what runs after greedy's plan but not after the optimal one, and the tier that outranks it."""

from __future__ import annotations

from collections import Counter
from fractions import Fraction
from typing import TYPE_CHECKING

from ...framework.dra.capacity import capacities
from ...framework.dra.index import device_index
from ...models.plan import Losses
from ...models.tiers import tier_text
from ...outcomes.measures.running_gangs import broken_gangs
from ...outcomes.objective import end_state

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...framework.state.state import State
    from ...models.plan import Tier
    from ...outcomes.outcome import Outcome, SolvedRound
    from ...solver.baseline import GreedyResult


def losses_to(greedy: GreedyResult, solved: SolvedRound) -> Losses | None:
    """Return the totals in which a plan is worse than greedy's; None if there are none."""
    pods, evictions = solved.cluster.pods, solved.plan.evictions
    ours, theirs = (_running(solved.cluster, each)["pods"] for each in (solved.outcome, greedy.outcome))
    own_gangs, other_gangs = (
        len(broken_gangs(solved.cluster, each.placed, each.victims))
        for each in (solved.outcome, greedy.outcome)
    )
    losses = Losses(
        violations=max(sum(bool(each.violates) for each in evictions) - len(greedy.value.violates), 0),
        evictions=max(len(evictions) - sum(not pods[i].terminating for i in greedy.outcome.victims), 0),
        running_pods=max(int(theirs - ours), 0),
        broken_gangs=max(own_gangs - other_gangs, 0),
    )
    if not any(count for _, count in losses):
        return None
    if (deciding := _deciding_tier(solved)) is None:
        return losses
    tier, greedy_value = deciding
    gain = tier.value - greedy_value if tier.sense == "max" else greedy_value - tier.value
    return losses.model_copy(update={"first_difference": tier.name, "gain": gain})


def _deciding_tier(solved: SolvedRound) -> tuple[Tier, int] | None:
    """Return the first tier in which a plan differs from greedy's, with greedy's value."""
    pairs = zip(solved.plan.tiers, solved.baseline[1], strict=True) if solved.baseline else ()
    return next(((tier, value) for tier, value in pairs if tier.value != value), None)


def describe_shortfall(solved: SolvedRound, *others: SolvedRound, counts_pods: bool = True) -> str:
    """Say which totals are below greedy's, and why; empty if none is, or if greedy's plan is unknown.

    The totals are the running pods, their extended resources such as GPUs, and the DRA devices in use.
    If greedy's round is among the `others`, its steps need not be applied again. A caller whose
    verdict has the running pods turns off `counts_pods`.
    """
    if solved.baseline is None or (deciding := _deciding_tier(solved)) is None:
        return ""
    cluster, (greedy, _) = solved.cluster, solved.baseline
    ours, theirs = _running(cluster, solved.outcome), _running(cluster, greedy)
    if not counts_pods:
        del theirs["pods"]
    if device_index(cluster) is not None:
        ours |= _devices_in_use(solved.end)
        end = next((other.end for other in others if other.outcome is greedy), None)
        theirs |= _devices_in_use(end or end_state(cluster, greedy))
    fewer = [
        f"{name}: {own:g} against {other:g}"
        for name in theirs
        if (own := round(float(ours.get(name, 0)), 1)) < (other := round(float(theirs[name]), 1))
    ]
    if not fewer:
        return ""
    tier, greedy_value = deciding
    return (
        f"the optimal plan uses less of the cluster than greedy's ({'; '.join(fewer)}), "
        f"in order to do better in {tier_text(tier.name)} ({tier.value} against {greedy_value})"
    )


def _running(cluster: Cluster, outcome: Outcome) -> dict[str, int | Fraction]:
    """Return the number of pods that run after a plan, and their extended resources."""
    pods = [i for i in cluster.bound if i not in outcome.victims and not cluster.pods[i].terminating]
    pods += outcome.placed
    extended = {name: r for name, r in cluster.resource_index.items() if "/" in name}
    return {"pods": len(pods), **{name: int(cluster.usage[pods, r].sum()) for name, r in extended.items()}}


def _devices_in_use(state: State) -> dict[str, int | Fraction]:
    """Return the devices in use by driver. A share counts as its largest part of any capacity."""
    index = device_index(state.cluster)
    assert index is not None
    specs = {device.id: device.spec for device in index.inventory.devices}
    in_use: Counter[str] = Counter()
    shares: dict[str, Fraction] = {}
    for allocation in state.claims.allocations.values() if state.claims else ():
        for result in (each for each in allocation.results if not each.admin):
            name = f"{result.id.driver} devices in use"
            totals = (
                capacities(specs[result.id], result.id.driver)
                if result.consumed and result.id in specs
                else {}
            )
            parts = [
                amount / totals[key].value
                for key, amount in result.consumed
                if key in totals and totals[key].value
            ]
            if parts:
                shares[name] = shares.get(name, Fraction(0)) + max(parts)
            else:
                in_use[name] += 1
    return {name: in_use[name] + shares.get(name, 0) for name in sorted({*in_use, *shares})}
