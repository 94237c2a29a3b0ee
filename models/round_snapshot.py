"""The snapshot of a simulated round. Its pods are copied only if something reads them."""

from __future__ import annotations

from dataclasses import fields
from functools import cached_property, partial
from typing import TYPE_CHECKING, Any, Final

from .snapshot import Snapshot

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Mapping

    from .kubernetes.pod import Pod

_CACHED: Final = [name for name, member in vars(Snapshot).items() if isinstance(member, cached_property)]


class RoundSnapshot(Snapshot):
    """A `Snapshot` in every respect. Its copies have none of these attributes.

    Attributes
    ----------
    pending_keys, node_names : collection of str
        The pods of the round, and the nodes.
    live_round : object
        While a scheduler decides, the `LiveRound` that can stand in for an index of the snapshot, if any.
    """

    pending_keys: Collection[str] = ()
    node_names: Collection[str] = ()
    live_round: object = None
    _read_pods: Callable[[], tuple[Pod, ...]]

    @classmethod
    def of(
        cls, base: Snapshot, read_pods: Callable[[], tuple[Pod, ...]], values: Mapping[str, object]
    ) -> RoundSnapshot:
        """Return a snapshot with other pods, and other values of some attributes."""
        snapshot = object.__new__(cls)
        vars(snapshot).update(vars(base), **values, _read_pods=read_pods)
        for name in ("pods", *_CACHED):
            vars(snapshot).pop(name, None)
        return snapshot

    @cached_property
    def pods(self) -> tuple[Pod, ...]:
        """The pods."""
        return self._read_pods()

    def _fields(self) -> dict[str, Any]:
        return {field.name: getattr(self, field.name) for field in fields(self)}

    def __reduce__(self) -> tuple[Callable[[], Snapshot], tuple[()]]:
        return partial(Snapshot, **self._fields()), ()

    def __eq__(self, other: object) -> bool:
        return other == Snapshot(**self._fields())

    __hash__ = Snapshot.__hash__
