"""Checks of an answer's summary against its evidence: placed pods, affected pods and the tier.

The summary is recomputed from the steps, which were replayed earlier (`answers`). Claims of optimality and
bounds are not checked.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any

from ...framework.build import build_cluster
from ...framework.state.state import State
from ...solver.plans.nominations import derive_nominations
from ...solver.plans.objective import evaluate_outcome

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...framework.index.cluster import Cluster
    from ...models.snapshot import Snapshot
    from ...solver.plans.outcome import Outcome


def placement_error(cluster: Cluster, outcome: Outcome, document: Mapping[str, Any]) -> str:
    """Compare `placed`, and `victims` or `evicted` of a plan that places the pods, with its steps."""
    keys = [info.key for info in cluster.pods]
    placed = {keys[i]: cluster.node_names[n] for i, n in outcome.placed.items() if i in cluster.asked}
    if document["placed"] != placed:
        return "placed does not match the bindings in the steps"
    if "victims" in document:
        initial = State.initial(cluster)
        served = derive_nominations(cluster, initial, outcome.moves, outcome.allocations).nominations
        victims = sorted(
            {keys[v] for i, preempted in served.items() if i in cluster.asked for v in preempted}
        )
        if document["victims"] != victims:
            return "victims does not match the evictions for the pods"
        terminating = [key for key in victims if cluster.pods[cluster.pod_index[key]].terminating]
        if document.get("terminating", terminating) != terminating:
            return "terminating does not match the victims that are already being deleted"
    elif document["answer"] == "placeable" and document["evicted"] != _evicted(cluster, outcome):
        return "evicted does not match the evictions in the steps"
    return ""


def cost_mismatch(snapshot: Snapshot, best: Outcome, forced: Outcome, document: Mapping[str, Any]) -> str:
    """Compare the affected pods, and the first tier that differs, with the steps of both plans."""
    cluster = build_cluster(replace(snapshot, asked=()))
    keys = [info.key for info in cluster.pods]
    best_evicted, forced_evicted = _evicted(cluster, best), _evicted(cluster, forced)
    expected: dict[str, Any] = {
        "leftOut": sorted(keys[i] for i in best.placed.keys() - forced.placed.keys()),
        "evicted": sorted(set(forced_evicted) - set(best_evicted)),
        "spared": sorted(set(best_evicted) - set(forced_evicted)),
    }
    for name, pods in expected.items():
        if document[name] != pods:
            return f"{name} is {', '.join(pods) or 'nothing'} by the steps of both plans"
    pairs = zip(evaluate_outcome(cluster, best).tiers, evaluate_outcome(cluster, forced).tiers, strict=True)
    first = next(((one, other) for one, other in pairs if one.value != other.value), None)
    tier = document["tier"]
    if first is None or tier is None:
        return "" if first is None and tier is None else "the plans do not differ in that tier first"
    reported = (tier["name"], tier["sense"], tier["best"], tier["with"])
    counted = (first[0].name, first[0].sense, first[0].value, first[1].value)
    return "" if reported == counted else f"the first tier that differs is {counted[0]}: {counted[2:]}"


def _evicted(cluster: Cluster, outcome: Outcome) -> list[str]:
    return sorted(cluster.pods[v].key for v in outcome.victims if not cluster.pods[v].terminating)
