"""Quotas of job queues: a forest of limits with borrowing and lending (docs/gangs.md).

A quota covers its `retained` amount itself, and only its usage above that counts for its parent:

    usage[q] = q.used + the charges of pods + Σ children k max(0, usage[k] − k.retained)

Amounts are in milli-CPU, bytes and integer counts, unless a quota has a `scale`.
"""

from __future__ import annotations

from bisect import bisect_left
from copy import copy
from fractions import Fraction
from typing import TYPE_CHECKING

from .kubernetes.quantity import format_quantity
from .lazy_dataclass import dataclass

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence


@dataclass(frozen=True, kw_only=True)
class Quota:
    """One resource of one flavor, in one queue or group of queues.

    Attributes
    ----------
    owner, field : str
        The kind and name of the object that defines it, and the field to edit to raise the limit.
    parent : str
        The name of the quota that it borrows from.
    limit : int or None
        No pod may raise the usage above this.
    retained : int
        The usage that its parent does not count, because that much is never lent.
    nominal : int
        Usage above this is borrowed.
    used : int
        The usage that is reserved for admitted jobs, whether or not their pods run.
    scale : int
        The factor by which amounts are multiplied, so that fractions of the resource are integers.
    """

    owner: str
    resource: str
    flavor: str = ""
    field: str = ""
    parent: str = ""
    limit: int | None = None
    retained: int = 0
    nominal: int = 0
    used: int = 0
    scale: int = 1

    @property
    def name(self) -> str:
        """A unique name, which messages also use."""
        return quota_name(self.owner, self.resource, self.flavor)

    def text(self, amount: int) -> str:
        """Format an amount as manifests do."""
        return format_quantity(Fraction(amount, 1000 if self.resource == "cpu" else self.scale))


def quota_name(owner: str, resource: str, flavor: str = "") -> str:
    """Return the name of a quota."""
    return f"{resource} ({flavor}) in {owner}" if flavor else f"{resource} in {owner}"


class QuotaUsage:
    """The usage of each quota. Charges to unknown quotas are ignored."""

    def __init__(self, quotas: Sequence[Quota]) -> None:
        self.quotas = {quota.name: quota for quota in quotas}
        self.usage = dict.fromkeys(self.quotas, 0)
        self.charge((name, quota.used) for name, quota in self.quotas.items())

    def copy(self) -> QuotaUsage:
        """Return an independent copy."""
        other = copy(self)
        other.usage = dict(self.usage)
        return other

    def path(self, name: str) -> Iterator[str]:
        """Yield a quota and its ancestors."""
        while name in self.quotas:
            yield name
            name = self.quotas[name].parent

    def root(self, name: str) -> str:
        """Return the root of a quota's tree; an unknown quota is its own root."""
        return [name, *self.path(name)][-1]

    def owners(self, name: str) -> list[str]:
        """Return the owners of a quota and of its ancestors."""
        return [self.quotas[step].owner for step in self.path(name)]

    def counterparts(self, owner: str, names: Iterable[str]) -> list[str]:
        """Return an owner's quotas with the same resource and flavor as some others."""
        others = (self.quotas[name] for name in names if name in self.quotas)
        own = (quota_name(owner, quota.resource, quota.flavor) for quota in others)
        return [name for name in own if name in self.quotas]

    def borrowed(self, name: str) -> int:
        """Return a quota's usage above its nominal amount; negative if some of that is unused."""
        return self.usage[name] - self.quotas[name].nominal

    def is_borrowed(self, name: str) -> bool:
        """Whether a quota's usage is above its nominal amount."""
        return self.borrowed(name) > 0

    def without(self, jobs: Iterable[Mapping[str, int]]) -> QuotaUsage:
        """Return the usage after some jobs have released their amounts."""
        remaining = self.copy()
        for job in jobs:
            remaining.charge(job.items(), -1)
        return remaining

    def n_reclaimable(self, names: Sequence[str], jobs: Sequence[Mapping[str, int]]) -> int:
        """Return how many of the first jobs can leave, in some order, while one of some quotas is borrowed.

        Only the usage before the last of them leaves must be above nominal.
        """

        def is_too_many(count: int) -> bool:
            remaining = self.without(jobs[:count])
            for last in jobs[:count]:
                remaining.charge(last.items())
                if any(map(remaining.is_borrowed, names)):
                    return False
                remaining.charge(last.items(), -1)
            return True

        return bisect_left(range(1, len(jobs) + 1), True, key=is_too_many)

    def charge(self, amounts: Iterable[tuple[str, int]], times: int = 1) -> None:
        """Add amounts; a negative `times` releases them."""
        for name, amount in amounts:
            change = times * amount
            for quota_on_path in self.path(name):
                excess = self.usage[quota_on_path] - self.quotas[quota_on_path].retained
                self.usage[quota_on_path] += change
                # The parent sees only the part of the change that is above the retained amount.
                change = max(excess + change, 0) - max(excess, 0)

    def headrooms(self, name: str) -> Iterator[tuple[str, int]]:
        """Yield each limited quota from `name` up to the root, with the most that it allows `name` to take.

        That is its free amount plus the unused retained amounts of the quotas below it on the path. The free
        amount may be negative: as in Kueue, an exceeded quota reduces what its descendants retain.
        """
        unused = 0
        for quota_on_path in self.path(name):
            quota, usage = self.quotas[quota_on_path], self.usage[quota_on_path]
            if quota.limit is not None:
                yield quota_on_path, unused + quota.limit - usage
            unused += max(quota.retained - usage, 0)

    def exceeded(self, amounts: Iterable[tuple[str, int]]) -> tuple[str, int] | None:
        """Return the first quota that one of these amounts would exceed, with that amount."""
        for name, amount in amounts:
            for quota_on_path, headroom in self.headrooms(name):
                if amount > headroom:
                    return quota_on_path, amount
        return None

    def available(self, name: str) -> int | None:
        """Return the largest amount that can be charged to a quota; None if there is no limit."""
        return min((max(headroom, 0) for _, headroom in self.headrooms(name)), default=None)
