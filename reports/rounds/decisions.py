"""List a plan's decisions by workload: bindings, nominations, victims, fallbacks and pending pods."""

from collections import defaultdict
from collections.abc import Callable, Collection, Iterable, Iterator, Sequence
from dataclasses import replace
from typing import TypeVar

from ...models.pending import PendingCause
from ...models.plan import Binding, Eviction, Fallback, Nomination, Plan, ReliantPod, Unschedulable
from ..diagnosis.advice import advice_lines
from ..diagnosis.details import detail_lines
from ..diagnosis.pending import for_pods
from ..terminal.listings import Item, Listing
from ..terminal.text import count
from ..terminal.view import View
from ..terminal.workloads import by_workload, workload_of

D = TypeVar("D", Binding, Nomination, Eviction, Fallback, ReliantPod, Unschedulable)


def _listing(
    title: str,
    decisions: Sequence[D],
    describe: Callable[[Sequence[D]], str],
    losses: Collection[str] = (),
    loss_text: str = "",
    place: Callable[[Sequence[D]], str] | None = None,
) -> Listing:
    """Group decisions by workload, largest first. Those on the pods in `losses` come before all others.

    `place` gives the part of a description that is never dropped.
    """
    members: dict[tuple[bool, str], list[D]] = defaultdict(list)
    for each in decisions:
        members[each.pod in losses, workload_of(each.pod)].append(each)
    groups = sorted(members.values(), key=lambda group: (group[0].pod not in losses, -len(group)))

    def item(group: Sequence[D]) -> Item:
        pods = {each.pod for each in group}
        short_text = place(group) if place else ""
        return Item(by_workload(pods)[0], describe(group), len(pods), group[0].pod in losses, short_text)

    items = [item(group) for group in groups]
    totals = count(sum(each.size for each in items), "pod")
    if n_losses := sum(each.size for each in items if each.is_loss):
        totals += f", {n_losses} {loss_text}"
    return Listing(title, totals, items, lambda: (item([each]) for each in decisions), has_phrases=True)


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

    def bound(group: Sequence[Binding]) -> str:
        return f"on {_names((each.node for each in group), view, 3)}"

    def place(group: Sequence[Binding | Nomination]) -> str:
        return f"on {_names((each.node for each in group), view)}"

    def nominated(group: Sequence[Nomination]) -> str:
        nodes = _names((each.node for each in group), view)
        awaited = [pod for each in group for pod in each.victims or each.waits_for or ()]
        if victims := _pods((pod for pod in awaited if pod in evicted), view):
            return f"on {nodes}, after evicting {victims}"
        return f"on {nodes}, waits for {_pods(awaited, view) or 'other pods to leave'}"

    evicted = {each.pod for each in plan.evictions}
    bindings = [each for each in plan.bindings if view.shows(each.pod)]
    nominations = [each for each in plan.nominations if view.shows(each.pod)]
    return [
        _listing("Bind now", bindings, bound, place=place),
        replace(_listing("Nominate, bind later", nominations, nominated, place=place), is_packed_last=True),
    ]


def evictions(plan: Plan, view: View, title: str = "Evict") -> Listing:
    """List the victims, first those whose eviction violates a PDB."""

    def describe(group: Sequence[Eviction]) -> str:
        nodes = _names((each.node for each in group), view)
        preemptors = _pods((each.preemptor for each in group if each.preemptor), view) or "no pod (wasted)"
        budgets = _names((budget for each in group for budget in each.violates), view)
        return f"from {nodes}, for {preemptors}" + (f"; violates PDB {budgets}" if budgets else "")

    def place(group: Sequence[Eviction]) -> str:
        nodes = _names((each.node for each in group), view)
        return f"from {nodes}" + (", violating a PDB" if group[0].violates else "")

    shown = [
        each for each in plan.evictions if view.shows(each.pod) or view.shows(each.preemptor or each.pod)
    ]
    violating = {each.pod for each in shown if each.violates}
    return _listing(title, shown, describe, violating, "violating a PDB", place)


def broken_gangs(plan: Plan, view: View) -> Listing:
    """List the running gangs that the evictions leave below their `minCount`."""
    items = [
        Item(each.pod_group, f"keeps {each.members} of minCount {each.min_count}", is_loss=True)
        for each in plan.broken_gangs
        if view.shows_namespace(each.pod_group)
    ]
    return Listing("Break", count(len(items), "running gang"), items, has_phrases=True)


def fallbacks(plan: Plan, view: View) -> Listing:
    """List the pods that fall back from a hard spread constraint; with all rows, also those that may."""

    def describe(group: Sequence[Fallback]) -> str:
        worst = max(group, key=lambda each: (each.skew or 0) - each.max_skew)
        skew = "the node lacks" if worst.skew is None else f"skew {worst.skew}, maxSkew {worst.max_skew} over"
        effect = skew if worst.applied else "not needed for"
        return f"{effect} {worst.topology_key} ({', '.join(worst.criteria)})"

    shown = [each for each in plan.fallbacks if view.shows(each.pod) and (each.applied or view.show_all)]
    return _listing("Fall back to ScheduleAnyway", shown, describe)


def without_evictions(pods: Sequence[ReliantPod], view: View) -> Listing:
    """List the pods that the optimum places by preemption, with their outcome without evictions."""

    def describe(group: Sequence[ReliantPod]) -> str:
        nodes = _names(filter(None, (each.without_evictions for each in group)), view)
        return f"on {nodes}" if nodes else "pending"

    shown = [each for each in pods if view.shows(each.pod)]
    lost = {each.pod for each in shown if each.without_evictions is None}
    return _listing("The optimum's preemptors with no evictions", shown, describe, lost, "pending")


def groups_and_devices(plan: Plan, view: View) -> list[Listing]:
    """List each pod group's topology domain, and each ResourceClaim's devices."""
    names = [each.pod_group for each in plan.placements]
    names += [f"{each.composite_pod_group} (composite)" for each in plan.composite_placements]
    domains = [(each.key, each.domain, each.scheduled) for each in plan.placements]
    domains += [(each.key, each.domain, each.scheduled) for each in plan.composite_placements]
    groups = [
        Item(name, f"{count(n_pods, 'pod')} in {key}={domain}")
        for name, (key, domain, n_pods) in zip(names, domains, strict=True)
        if view.shows_namespace(name)
    ]
    claims = [
        Item(
            each["claim"],
            view.listed(f"{d['request']}={d['pool']}/{d['device']}" for d in each["devices"])
            + (f" on {each['node']}" if each.get("node") else ""),
        )
        for each in plan.allocations
        if view.shows_namespace(each["claim"])
    ]
    return [
        Listing(
            "Keep together", count(len({each.name for each in groups}), "pod group"), groups, is_minor=True
        ),
        Listing("Allocate devices", count(len(claims), "claim"), claims, is_minor=True),
    ]


def ranked_causes(plan: Plan, view: View) -> list[PendingCause]:
    """Return the causes of the pending pods that are shown: the scheduler's order, then the most common."""
    causes = (for_pods(cause, view.shown(cause.pods)) for cause in plan.pending_causes)
    return sorted(
        (cause for cause in causes if cause.pods), key=lambda cause: (cause.kind != "order", -len(cause.pods))
    )


def pending(plan: Plan, view: View, title: str = "Leave pending", greedy: Plan | None = None) -> Listing:
    """List the unscheduled pods by root cause. Those that `greedy` places come first."""
    greedy_nodes = greedy.placed() if greedy else {}
    causes = sorted(ranked_causes(plan, view), key=lambda cause: greedy_nodes.keys().isdisjoint(cause.pods))

    def describe(group: Sequence[Unschedulable]) -> str:
        if group[0].pod in greedy_nodes:
            return f"with greedy on {_names((greedy_nodes[each.pod] for each in group), view, 3)}"
        filters = _names((name for each in group for name in each.blocked_by), view, 3)
        return f"rejected by {filters}" if filters else group[0].message

    def item(cause: PendingCause) -> Item:
        workloads = by_workload(cause.pods)
        name = f"{workload_of(cause.pods[0])} etc. ({len(cause.pods)})" if workloads[1:] else workloads[0]
        if not (nodes := [greedy_nodes[pod] for pod in cause.pods if pod in greedy_nodes]):
            return Item(name, cause.text, len(cause.pods))
        loss = f"{len(nodes)} " if cause.pods[1:] else ""
        return Item(name, f"{cause.text}; {loss}with greedy on {_names(nodes, view)}", len(cause.pods), True)

    def with_numbers() -> Iterator[Item]:
        for cause in causes:
            yield (row := item(cause))
            names = [view.pod_list(cause.pods)] if cause.pods[1:] else []
            lines = (*names, *detail_lines(cause), *advice_lines(cause, len(cause.pods)))
            yield from (Item("", line) for line in lines if line != row.name)

    shown = [each for each in plan.unschedulable if view.shows(each.pod)]
    by_filter = _listing(title, shown, describe, greedy_nodes, "that greedy schedules")
    if not causes:
        return by_filter
    return Listing(title, by_filter.totals, [*map(item, causes)], with_numbers, first_rows=0 if greedy else 3)
