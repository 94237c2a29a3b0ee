"""Put the numbers of a cause into words."""

from collections.abc import Iterator, Mapping
from typing import Any, Final

from ...framework.definitions import names
from ...framework.index.shortfalls import format_rounded_amount
from ...models.inputs.step_costs import RECREATE
from ...models.pending import (
    Amount,
    CauseDetails,
    GangSize,
    Holder,
    NoPreemption,
    PartialGang,
    PendingCause,
    Rejection,
)
from ..terminal.text import count, listed
from .advice import CHECK, best_changes
from .wording import remedy_of, text_of

_WRONG_UNIT: Final = 20
"""A request of so many nodes is probably a slip, such as `cpu: 500` for `500m`."""


def detail_lines(cause: PendingCause, *, named: bool = False) -> Iterator[str]:
    """Yield what a cause's first pod lacks on its nearest node; an only pod is "it", unless `named`."""
    if (details := cause.details) is None:
        return
    is_outdated = any(step.kind == RECREATE for fix in best_changes(cause) for step in fix.steps)
    if is_outdated:
        yield f"{details.pod} is outdated: its owner would now create it differently"
    if details.gang:
        yield _gang_text(details.gang)
    has_devices = cause.fact is not None and cause.fact.rule == "device-constraint"
    if (nearest := details.nearest) and not has_devices:
        start = _beside_text(details.beside) if details.beside else ""
        named = named or len(cause.pods) > 1 or details.pod not in cause.pods
        subject = details.pod if named else "it"
        if details.amounts and details.candidates > 1 and _is_not_offered(cause, details.amounts[0]):
            needed = _needed(details.amounts[0])
            yield f"{subject} needs {needed}; none of the {details.candidates} nodes has any"
        elif details.amounts:
            yield f"{start}{subject} {_shortage_text(details, nearest.node, is_outdated=is_outdated)}"
        else:
            users = f"; its devices are held by {listed(map(_holder_text, details.holders))}"
            place = f"for {subject} on" if named else "on"
            text = _rejection_text(nearest) + (users if details.holders else "")
            yield f"{start}{place} {nearest.node}: {text}"
    for fact in details.facts:
        yield text_of(fact) + (f"; {CHECK}: {remedy}" if (remedy := remedy_of(fact)) else "")
    names_other_nodes = cause.fact is not None and any(each.rule == "would-fit" for each in cause.fact.tree())
    if details.second and not names_other_nodes:
        merit = "has enough" if details.amounts else "satisfies this rule"
        if nearest and nearest.plugin == names.DYNAMIC_RESOURCES:
            merit = "has free devices"
        elif nearest and details.amounts and nearest.plugin == details.second.plugin:
            merit = f"has enough {'pod slots' if (name := details.amounts[0].resource) == 'pods' else name}"
        holders = listed(map(_holder_text, details.second.holders))
        held = f"; held by {holders}" if holders else ""
        yield f"{details.second.node} {merit}, but: {_rejection_text(details.second)}{held}"
    if details.preemption:
        yield _preemption_text(details.preemption)


def _is_not_offered(cause: PendingCause, amount: Amount) -> bool:
    fact = cause.fact
    return fact is not None and fact.rule == "not-offered" and fact.values["resource"] == amount.resource


def with_details(cause: PendingCause) -> str:
    """Return a cause and its numbers as lines, for a table's cell."""
    return "\n".join([cause.text, *detail_lines(cause)])


def _shortage_text(details: CauseDetails, node: str, *, is_outdated: bool) -> str:
    first = details.amounts[0]
    is_too_large = first.needed > first.allocatable
    is_devices = details.nearest and details.nearest.plugin == names.DYNAMIC_RESOURCES
    if details.candidates > 1 and not details.beside:
        node = f"the {'largest' if is_too_large else 'best'} of {details.candidates} nodes, {node},"
    if is_too_large:
        amounts = [each for each in details.amounts if each.needed > each.allocatable]
        offered = " and ".join(_number(each, each.allocatable) for each in amounts)
        is_slip = first.needed > _WRONG_UNIT * first.allocatable > 0 and not is_outdated
        unit = "; check the request's unit" if is_slip else ""
        end = "matching, free or not" if is_devices else f"allocatable{unit}"
        return f"needs {' and '.join(map(_needed, amounts))}; {node} has {offered} {end}"
    free = " and ".join(
        f"{_number(each, each.free)} of {_number(each, each.allocatable)}" for each in details.amounts
    )
    text = f"needs {' and '.join(map(_needed, details.amounts))}; {node} has {free} free"
    if details.holders:
        holders = ", ".join(_holder_text(holder, first) for holder in details.holders)
        held = "slots are" if first.resource == "pods" else f"{first.resource} is"
        text += f"; its {'devices are' if is_devices else held} held by {holders}"
    if (
        len(details.amounts) == 1
        and details.candidates > 1
        and not details.beside
        and first.total_free >= first.needed
    ):
        text += f"; together the nodes have {_number(first, first.total_free)} free"
    return text


def _number(amount: Amount, number: int) -> str:
    return format_rounded_amount(amount.resource, number)


def _needed(amount: Amount) -> str:
    return (
        "a pod slot" if amount.resource == "pods" else f"{_number(amount, amount.needed)} {amount.resource}"
    )


def _holder_text(holder: Holder, amount: Amount | None = None) -> str:
    name = f"{holder.pods} pods in {holder.name}" if holder.pods > 1 else holder.name
    remarks = [] if amount is None or amount.resource == "pods" else [_number(amount, holder.amount)]
    remarks += ["terminating"] if holder.terminating else []
    return f"{name} ({', '.join(remarks)})" if remarks else name


def _rejection_text(rejection: Rejection) -> str:
    def text(item: Mapping[str, Any]) -> str:
        if rejection.plugin == names.INTER_POD_AFFINITY and "pods" in item:
            return f"it must avoid {item['text']}"
        if rejection.plugin == names.VOLUME_BINDING and "claim" in item:
            return f"no volume for claim {item['claim']} is accessible there"
        return str(item["text"])

    # Replicas repel each other in both directions, which is one fact.
    distinct = {
        (item["what"], str(item.get("pods", item["text"]))): item for item in reversed(rejection.missing)
    }
    return "; ".join(map(text, reversed(distinct.values())))


def _beside_text(gang: PartialGang) -> str:
    place = f" in {gang.domain}" if gang.domain else " placed"
    tie = f" (it must stay with {listed(gang.running)})" if gang.running and gang.domain else ""
    return f"with {count(gang.members, 'member')} of {gang.group}{place}{tie}, "


def _gang_text(gang: GangSize) -> str:
    scope = f"the best {gang.key} has" if gang.key else "the eligible nodes have"
    needed = count(gang.needed, "pod")
    return f"group {gang.group} must start {needed} at once; {scope} capacity for {gang.fitting}"


def _preemption_text(preemption: NoPreemption) -> str:
    match preemption.reason:
        case "policy":
            return "it preempts no pod, as its preemptionPolicy is Never"
        case "priority":
            return (
                f"nothing can be preempted: no pod on these nodes has a priority below {preemption.priority}"
            )
        case "too-little":
            return f"preempting all pods of a priority below {preemption.priority} would free too little"
        case "guarded":
            return (
                f"it could preempt {listed(preemption.victims, 3)}, but only priority {preemption.guard} "
                f"or more may violate PDB {listed(preemption.budgets, 3)}, and it has {preemption.priority}"
            )
