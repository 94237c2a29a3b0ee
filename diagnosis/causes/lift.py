"""The rules that a retry treats as absent."""

from __future__ import annotations

from typing import Final, NamedTuple


class Lift(NamedTuple):
    """A set of lifted rules. The default lifts none.

    Attributes
    ----------
    gone : frozenset of int
        Pods that have left their nodes, because nothing forbids their eviction or their move.
    filters : frozenset of str
        The filters that pass every node.
    topology_keys : frozenset of str
        The keys of which a group may span several domains.
    fallbacks : bool
        Whether the spread constraints that have `fallbackCriteria` are soft.
    min_domains : bool
        Whether `minDomains` is ignored.
    """

    gone: frozenset[int] = frozenset()
    filters: frozenset[str] = frozenset()
    topology_keys: frozenset[str] = frozenset()
    fallbacks: bool = False
    min_domains: bool = False


NOTHING: Final = Lift()
