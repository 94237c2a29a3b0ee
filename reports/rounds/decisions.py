"""List a plan's decisions pod by pod: bindings, nominations, victims, fallbacks and pending pods."""

from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from typing import Final

from ...models.pending import PendingCause
from ...models.plan import (
    Binding,
    BrokenGang,
    Eviction,
    Fallback,
    Nomination,
    Plan,
    ProtectedVictim,
    Protection,
    ReliantPod,
    Unschedulable,
)
from ..diagnosis.advice import advice_lines
from ..diagnosis.details import detail_lines
from ..diagnosis.pending import for_pods
from ..terminal.listings import Item, Listing
from ..terminal.text import count
from ..terminal.view import View
from ..terminal.workloads import by_workload, workload_of

PROTECTIONS: Final[dict[Protection, str]] = {
    "static": "protected: static pod, which the kubelet restarts at once",
    "daemonSet": "protected: DaemonSet pod, which returns to the same node",
    "notSafeToEvict": 'protected by safe-to-evict: "false"',
    "doNotDisrupt": "protected by do-not-disrupt",
    "noController": "protected: no controller",
}
"""The warning for each kind of protected victim."""


def _listing[D: (Binding, Nomination, Eviction, Fallback, ProtectedVictim, ReliantPod, Unschedulable)](
    title: str,
    decisions: Sequence[D],
    describe: Callable[[D], str],
    losses: Collection[str] = (),
    remark: str = "",
) -> Listing:
    """List some decisions; those on the pods in `losses` are marked. `remark` follows the number of pods."""
    totals = ", ".join(filter(None, (count(len({each.pod for each in decisions}), "pod"), remark)))
    return Listing(title, totals, lambda: (Item(d.pod, describe(d), d.pod in losses) for d in decisions))


def _names(names: Iterable[str], view: View, limit: int = 2) -> str:
    return view.listed(dict.fromkeys(names), limit)


def _pods(pods: Iterable[str], view: View) -> str:
    """Name one pod or workload and count the other pods, unless there are only two."""
    names = list(dict.fromkeys(pods))
    if view.show_all or len(names) <= 2:
        return ", ".join(names)
    first = [pod for pod in names if workload_of(pod) == workload_of(names[0])]
    return by_workload(first)[0] + (f" and {len(names) - len(first)} more" if first != names else "")


def placements(plan: Plan, view: View) -> list[Listing]:
    """List the pods to bind now, and the nominated ones with the pods for which they wait."""

    def nominated(each: Nomination) -> str:
        awaited = each.victims or each.waits_for or ()
        if victims := _pods((pod for pod in awaited if pod in evicted), view):
            return f"on {each.node}, after evicting {victims}"
        return f"on {each.node}, waits for {_pods(awaited, view) or 'other pods to leave'}"

    evicted = {each.pod for each in plan.evictions}
    bindings = [each for each in plan.bindings if view.shows(each.pod)]
    nominations = [each for each in plan.nominations if view.shows(each.pod)]
    return [
        _listing("Bind now", bindings, lambda each: f"on {each.node}"),
        _listing("Nominate, bind later", nominations, nominated),
    ]


def shown_evictions(plan: Plan, view: View) -> list[Eviction]:
    """Return the evictions whose victim or preemptor is shown."""
    return [each for each in plan.evictions if view.shows(each.pod) or view.shows(each.preemptor or each.pod)]


def evictions(plan: Plan, view: View, title: str = "Evict") -> Listing:
    """List the victims, with the PDBs that they violate and their protection."""

    def describe(each: Eviction) -> str:
        parts = [f"from {each.node}, for {each.preemptor or 'no pod (wasted)'}"]
        parts += [f"violates PDB {_names(each.violates, view)}"] if each.violates else []
        parts += [PROTECTIONS[protected[each.pod]]] if each.pod in protected else []
        return "; ".join(parts)

    shown = shown_evictions(plan, view)
    protected = {each.pod: each.protection for each in plan.protected_victims}
    violating = {each.pod for each in shown if each.violates}
    remark = f"{len(violating)} violating a PDB" if violating else ""
    return _listing(title, shown, describe, {*violating, *protected}, remark)


def protected_victims(plan: Plan, view: View) -> Listing:
    """List only the protected victims."""
    pods = {each.pod for each in shown_evictions(plan, view)}
    shown = [each for each in plan.protected_victims if each.pod in pods]
    return _listing("Protected victims", shown, lambda each: PROTECTIONS[each.protection], pods)


def gang_text(gang: BrokenGang) -> str:
    """Say what remains of a broken gang."""
    return f"{count(gang.members, 'pod')} left, minCount {gang.min_count}"


def broken_gangs(plan: Plan, view: View) -> Listing:
    """List the running gangs that the evictions leave below their `minCount`."""
    items = [
        Item(each.pod_group, gang_text(each), is_loss=True)
        for each in plan.broken_gangs
        if view.shows_namespace(each.pod_group)
    ]
    return Listing("Break", count(len(items), "running gang"), lambda: items)


def fallbacks(plan: Plan, view: View) -> Listing:
    """List the pods that fall back from a hard spread constraint; with all rows, also those that may."""

    def describe(each: Fallback) -> str:
        skew = "the node lacks" if each.skew is None else f"skew {each.skew}, maxSkew {each.max_skew} over"
        effect = skew if each.applied else "not needed for"
        return f"{effect} {each.topology_key} ({', '.join(each.criteria)})"

    shown = [each for each in plan.fallbacks if view.shows(each.pod) and (each.applied or view.show_all)]
    return _listing("Fall back to ScheduleAnyway", shown, describe)


def without_evictions(pods: Sequence[ReliantPod], view: View) -> Listing:
    """List the pods that the optimum places by preemption, with their outcome without evictions."""

    def describe(each: ReliantPod) -> str:
        return f"on {each.without_evictions}" if each.without_evictions else "pending"

    shown = [each for each in pods if view.shows(each.pod)]
    lost = {each.pod for each in shown if each.without_evictions is None}
    remark = f"{len(lost)} pending" if lost else ""
    return _listing("The optimum's preemptors with no evictions", shown, describe, lost, remark)


def domains(plan: Plan, view: View) -> Listing:
    """List each pod group's topology domain."""
    names = [each.pod_group for each in plan.placements]
    names += [f"{each.composite_pod_group} (composite)" for each in plan.composite_placements]
    places = [(each.key, each.domain, each.scheduled) for each in plan.placements]
    places += [(each.key, each.domain, each.scheduled) for each in plan.composite_placements]
    items = [
        Item(name, f"{count(n_pods, 'pod')} in {key}={domain}")
        for name, (key, domain, n_pods) in zip(names, places, strict=True)
        if view.shows_namespace(name)
    ]
    return Listing("Keep together", count(len({each.name for each in items}), "pod group"), lambda: items)


def devices(plan: Plan, view: View) -> Listing:
    """List each ResourceClaim's devices."""
    claims = [each for each in plan.allocations if view.shows_namespace(each["claim"])]

    def items() -> Iterator[Item]:
        for each in claims:
            names = view.listed(f"{d['request']}={d['pool']}/{d['device']}" for d in each["devices"])
            yield Item(each["claim"], names + (f" on {each['node']}" if each.get("node") else ""))

    return Listing("Allocate devices", count(len(claims), "claim"), items, is_minor=True)


def ranked_causes(plan: Plan, view: View, first: Collection[str] = ()) -> list[PendingCause]:
    """Return the causes of the pending pods that are shown.

    Those of the pods in `first` lead, then the scheduler's order, then the most common.
    """
    causes = (for_pods(cause, view.shown(cause.pods)) for cause in plan.pending_causes)
    return sorted(
        (cause for cause in causes if cause.pods),
        key=lambda c: (not any(pod in first for pod in c.pods), c.kind != "order", -len(c.pods)),
    )


def rejection(pod: Unschedulable, view: View) -> str:
    """Name the filters that reject a pod, for a plan without root causes."""
    return f"rejected by {_names(pod.blocked_by, view, 3)}" if pod.blocked_by else pod.message


def pending(plan: Plan, view: View, title: str = "Leave pending", greedy: Plan | None = None) -> Listing:
    """List the unscheduled pods by root cause. Those that `greedy` places come first."""
    greedy_nodes = greedy.placed() if greedy else {}

    def describe(each: Unschedulable) -> str:
        node = greedy_nodes.get(each.pod)
        return f"greedy schedules it on {node}" if node else rejection(each, view)

    def item(cause: PendingCause) -> Item:
        workloads = by_workload(cause.pods)
        name = f"{workload_of(cause.pods[0])} etc. ({len(cause.pods)})" if workloads[1:] else workloads[0]
        if not (nodes := [greedy_nodes[pod] for pod in cause.pods if pod in greedy_nodes]):
            return Item(name, cause.text)
        pods = len(nodes) if cause.pods[1:] else "it"
        return Item(name, f"{cause.text}; greedy schedules {pods} on {_names(nodes, view)}", is_loss=True)

    def by_cause() -> Iterator[Item]:
        for cause in causes:
            yield (row := item(cause))
            names = [view.pod_list(cause.pods)] if cause.pods[1:] else []
            lines = (*names, *detail_lines(cause), *advice_lines(cause, len(cause.pods)))
            yield from (Item("", line) for line in lines if line != row.name)

    causes = ranked_causes(plan, view, greedy_nodes)
    shown = [each for each in plan.unschedulable if view.shows(each.pod)]
    n_lost = sum(each.pod in greedy_nodes for each in shown)
    remark = f"{n_lost} that greedy schedules" if n_lost else ""
    by_filter = _listing(title, shown, describe, greedy_nodes, remark)
    return Listing(title, by_filter.totals, by_cause) if causes else by_filter
