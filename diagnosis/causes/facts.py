"""A root cause as data, and short ways to state one."""

from __future__ import annotations

from typing import TYPE_CHECKING, NamedTuple, Unpack, cast

from ...models.kubernetes.base import copy_with
from ...models.pending import Fact

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...models.fact_rules import FactRule, FactValues
    from ...models.pending import CauseKind


class RootCause(NamedTuple):
    """The kind of a cause, and the fact that decides it."""

    kind: CauseKind
    fact: Fact

    def with_facts(self, *further: Fact) -> RootCause:
        """Return it with more facts in `also`."""
        return RootCause(self.kind, copy_with(self.fact, also=(*self.fact.also, *further)))


def fact(
    rule: FactRule,
    /,
    *objects: str,
    scope: Fact | None = None,
    also: Iterable[Fact | None] = (),
    **values: Unpack[FactValues],
) -> Fact:
    """Return a fact of one of the rules in `reports.diagnosis.rules`."""
    by_name = cast("dict[str, str | int]", values)
    return Fact(rule=rule, objects=objects, values=by_name, scope=scope, also=tuple(filter(None, also)))
