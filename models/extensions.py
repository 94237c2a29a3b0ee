"""The extensions that a user has registered, and the attribution of errors to them (docs/extend.md)."""

from __future__ import annotations

from contextlib import AbstractContextManager, contextmanager
from dataclasses import field
from functools import wraps
from typing import TYPE_CHECKING, Literal
from uuid import UUID, uuid4

from .crash_sites import crash_message
from .errors import ExtensionError, InternalError, is_interrupt
from .lazy_dataclass import dataclass
from .scoped import ScopedList

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable, Iterator, Mapping


ExtensionKind = Literal["constraint", "score plugin", "tier", "placement plugin", "reserve plugin"]


@dataclass(frozen=True)
class Extension:
    """A user's plugin or tier.

    `install` adds it to the caller's tables (`scoped`) for the duration of a block. `traits` returns what it
    distinguishes of a pod's replicas. `identity` makes a copy in another process equal to the original.
    """

    kind: ExtensionKind
    name: str
    install: Callable[[], AbstractContextManager[object]] = field(compare=False)
    traits: Callable[..., Hashable] | None = field(default=None, compare=False)
    identity: UUID = field(default_factory=uuid4)

    def __post_init__(self) -> None:
        if not (self.traits is None or callable(self.traits)):
            raise ExtensionError(f"{self}: traits must be a function of a pod, such as `lambda pod: ()`")

    def __str__(self) -> str:
        return f"{self.kind} {self.name}"


ACTIVE: ScopedList[Extension] = ScopedList()
"""The extensions of the `with` blocks around the caller."""

INHERITED: set[str] = set()
"""The extensions that a scheduler's process receives from its study. Registering one again does nothing."""


@contextmanager
def registered(extension: Extension) -> Iterator[None]:
    """Register an extension for the duration of a block."""
    if str(extension) in INHERITED:
        yield
        return
    with extension.install(), ACTIVE.including(extension):
        yield


def trust_notes(kind: ExtensionKind) -> list[str]:
    """Return a note for each constraint or tier whose traits are taken on trust."""
    return [
        f"bounds and proofs rest on the declared traits of {each}, which are not verified"
        for each in ACTIVE
        if each.kind == kind and each.traits
    ]


def recorded_extensions(document: Mapping[str, object]) -> tuple[str, ...]:
    """Return the extensions that a saved result names."""
    listed = document.get("extensions")
    return tuple(map(str, listed)) if isinstance(listed, list | tuple) else ()


def differing_rules(recorded: Iterable[str]) -> list[str]:
    """Return the constraints and tiers that keep this process from recomputing a result.

    A result without custom tiers can be recomputed whichever are registered, by ignoring them.
    """
    labels, active = set(recorded), set(map(str, ACTIVE))
    differing = {label for label in labels - active if label.startswith(("constraint ", "tier "))}
    if has_tier(labels):
        differing |= {label for label in active - labels if label.startswith("tier ")}
    return sorted(differing)


def has_tier(labels: Iterable[str]) -> bool:
    """Whether a result's extensions include a tier."""
    return any(label.startswith("tier ") for label in labels)


def attributed[**P, T](label: str, function: Callable[P, T]) -> Callable[P, T]:
    """Wrap a user's function, so that its exceptions become an `ExtensionError` that starts with `label`."""

    @wraps(function)
    def call(*arguments: P.args, **keywords: P.kwargs) -> T:
        try:
            return function(*arguments, **keywords)
        except Exception as error:
            # kubestow's own exceptions, such as that of a deadline, pass through the user's code.
            if is_interrupt(error) or type(error).__module__.startswith("kubestow."):
                raise
            name = getattr(function, "__name__", "its function")
            raise ExtensionError(f"{label}: {name} raised {crash_message(error)}") from error

    return call


def blamed(error: InternalError) -> Exception:
    """Attribute a disagreement between the model and the replay to the custom rules, if there are any."""
    rules = [each for each in ACTIVE if each.kind in ("constraint", "tier")]
    if not rules:
        return error
    suspects = [each for each in rules if each.name in str(error).replace(":", " ").split()] or rules
    return ExtensionError(
        f"{' or '.join(map(str, suspects))}: the encoder contradicts the replay ({error}); "
        "make it agree with the filter or value function (docs/extend.md)"
    )
