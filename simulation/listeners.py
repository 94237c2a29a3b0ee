"""Notify simulated components of changes to objects; each receives only the kinds that it subscribes to."""

from collections.abc import Callable
from dataclasses import dataclass
from enum import IntEnum
from typing import Final

from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.pod import Pod

Listener = Callable[[KubeObject | None, KubeObject | None], None]
"""Called with an object before and after a change; None stands for an object that does not exist."""


class PodLocation(IntEnum):
    """The location of a pod after a change."""

    WAITING = 0
    ON_NODE = 1
    GONE = 2


WAITING: Final = PodLocation.WAITING
ON_NODE: Final = PodLocation.ON_NODE
GONE: Final = PodLocation.GONE


@dataclass(slots=True)
class Subscription:
    """The changes that a component listens to; see `Listeners.add`."""

    listener: Listener
    kinds: tuple[str, ...]
    owned: bool
    claiming: bool
    only: PodLocation | None
    asleep: bool


class Listeners:
    """The listeners to changes, in order of registration."""

    def __init__(self) -> None:
        self._subscriptions: list[Subscription] = []
        self._cache: dict[tuple[object, ...], tuple[Listener, ...]] = {}

    def add(
        self,
        listener: Listener,
        *kinds: str,
        owned: bool = False,
        claiming: bool = False,
        only: PodLocation | None = None,
        asleep: bool = False,
    ) -> Subscription:
        """Register a listener, which is called after each change of an object of the given kinds.

        Parameters
        ----------
        listener : callable
        *kinds : str
        owned : bool
            Report only objects that have an owner.
        claiming : bool
            Report only pods that have resource claims.
        only : PodLocation or None
            Report only pods with this location after the change; None for all.
        asleep : bool
            Report nothing until `wake` is called.

        Returns
        -------
        Subscription
        """
        subscription = Subscription(listener, kinds, owned, claiming, only, asleep)
        self._subscriptions.append(subscription)
        self._cache.clear()
        return subscription

    def wake(self, subscription: Subscription) -> None:
        """Activate a listener; it keeps its position in the order of registration."""
        if subscription.asleep:
            subscription.asleep = False
            self._cache.clear()

    def of(self, item: KubeObject, location: PodLocation | None = None) -> tuple[Listener, ...]:
        """Return the listeners for a change of an object; `location` is where a pod is afterwards."""
        is_owned = bool(item.metadata.owner_references)
        claims = not isinstance(item, Pod) or bool(item.spec.resource_claims)
        kind = type(item).__name__  # a custom workload counts as the built-in kind whose model it has
        key = kind, is_owned, claims, location
        listeners = self._cache.get(key)
        if listeners is None:
            listeners = self._cache[key] = tuple(
                subscription.listener
                for subscription in self._subscriptions
                if not subscription.asleep
                and kind in subscription.kinds
                and (is_owned or not subscription.owned)
                and (claims or not subscription.claiming)
                and (location is None or subscription.only in (None, location))
            )
        return listeners
