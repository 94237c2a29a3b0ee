"""Describe what a node lacks for a pod, as a message and as numbers.

Upstream reports only "Insufficient cpu"; users also need the amount to fix the pod or the node.
"""

from collections.abc import Iterable, Mapping
from dataclasses import field
from fractions import Fraction
from typing import TYPE_CHECKING, Any, Final

from ...models.kubernetes.label_selectors import CompiledSelector, Requirement
from ...models.kubernetes.quantity import format_quantity
from ...models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from ...models.kubernetes.node import Taint
    from .cluster import Cluster

_MAX_EXACT_LENGTH: Final = 7
"""Amounts with more characters than this are rounded in messages."""

_SHOWN: Final = 3
"""The number of blocking pods that a message names; it only counts the rest."""


@dataclass(frozen=True, slots=True)
class Shortfall:
    """One unmet requirement.

    Attributes
    ----------
    what : str
        A resource, a label, a taint, a domain ...
    text : str
        The requested amount, the available amount and the shortfall.
    gap : float
        The missing fraction, used to rank nodes; 1 if it is not measurable.
    facts : mapping
        The numbers and names in `text`, as JSON values.
    """

    what: str
    text: str
    gap: float = 1.0
    facts: Mapping[str, Any] = field(default_factory=dict)

    def document(self) -> dict[str, Any]:
        """Return it as a JSON value."""
        return {"what": self.what, **self.facts, "text": self.text}


def format_amount(resource: str, number: int) -> str:
    """Format an amount as manifests do: cpu is counted in thousandths, everything else in units."""
    if resource == "cpu":
        return format_quantity(Fraction(number, 1000))
    return format_quantity(Fraction(number))


def format_rounded_amount(resource: str, number: int) -> str:
    """Format an amount like `format_amount`, but rounded if it would have many digits."""
    exact = format_amount(resource, number)
    if resource == "cpu" or len(exact) <= _MAX_EXACT_LENGTH:
        return exact
    for suffix, size in (("Ti", 2**40), ("Gi", 2**30), ("Mi", 2**20), ("Ki", 2**10)):
        if abs(number) >= size:
            return f"{number / size:.2f}{suffix}"
    return exact


def short_of(resource: str, requested: int, free: int, allocatable: int) -> Shortfall:
    """Report that a node has too little of a resource."""
    short = requested - free
    numbers = {"wanted": requested, "free": free, "allocatable": allocatable, "short": short}
    formatted = {name: format_rounded_amount(resource, number) for name, number in numbers.items()}
    unit = "pod" if resource == "pods" and requested == 1 else resource
    return Shortfall(
        what=resource,
        text="{wanted} {unit} requested, {free} of {allocatable} free: {short} short".format(
            unit=unit, **formatted
        ),
        gap=short / max(requested, 1),
        facts={name: format_amount(resource, number) for name, number in numbers.items()},
    )


def format_condition(item: Requirement) -> str:
    """Format one label condition in kubectl's selector syntax."""
    match item.operator:
        case "In" if len(item.values) == 1:
            return f"{item.key}={item.values[0]}"
        case "NotIn" if len(item.values) == 1:
            return f"{item.key}!={item.values[0]}"
        case "In" | "NotIn":
            return f"{item.key} {item.operator.lower()} ({','.join(item.values)})"
        case "Exists":
            return item.key
        case "DoesNotExist":
            return f"!{item.key}"
        case "Gt" | "Lt":
            return f"{item.key}{'>' if item.operator == 'Gt' else '<'}{','.join(item.values)}"


def describe_selector(selector: CompiledSelector | None) -> str:
    """Describe the pods that a selector selects: `with app=web,tier=front`."""
    return f"with {selected_labels(selector)}"


def selected_labels(selector: CompiledSelector | None) -> str:
    """Describe the labels that a selector requires: `app=web,tier=front`."""
    if selector is None:
        return "nothing (no selector)"
    return "any labels" if selector.is_empty else ",".join(map(format_condition, selector.requirements))


def format_taint(taint: Taint) -> str:
    """Format a taint as kubectl does."""
    value = f"={taint.value}" if taint.value else ""
    return f"{taint.key}{value}:{taint.effect}"


def format_label(labels: Mapping[str, str], key: str) -> str:
    """Format a node's value for a label: `zone=a`, `no zone`."""
    return f"{key}={labels[key]}" if key in labels else f"no {key}"


def format_pod_names(cluster: Cluster, pods: Iterable[int]) -> str:
    """List the names of the first few pods."""
    keys = [cluster.pods[j].key for j in pods]
    if len(keys) <= _SHOWN + 1:
        return ", ".join(keys)
    return f"{', '.join(keys[:_SHOWN])} and {len(keys) - _SHOWN} more"
