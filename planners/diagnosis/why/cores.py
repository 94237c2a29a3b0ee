"""Other minimal cores: further sets of rules, each sufficient to keep a pod pending.

Every unknown core omits at least one rule of each known core. So one rule of each known core is chosen and
lifted; if the remaining rules still keep the pod pending, they contain a new core. All choices are tried,
smallest first (R. Reiter, A theory of diagnosis from first principles, Artificial Intelligence 32, 1987).
Each core is minimised by the same test as the first.
"""

from __future__ import annotations

from collections import deque
from typing import TYPE_CHECKING, NamedTuple

from .placeable import Verdict

if TYPE_CHECKING:
    from .core import Core, CoreSearch


class OtherCores(NamedTuple):
    """The cores other than the first, and whether the list is complete."""

    cores: tuple[Core, ...]
    complete: bool


def other_cores(search: CoreSearch, first: Core, max_cores: int) -> OtherCores:
    """Find up to `max_cores` further minimal cores.

    The list is reported as complete only if every query finished in time, and lifting a rule never makes a
    pod less placeable.
    """
    cores = [first]
    queue: deque[frozenset[int]] = deque([frozenset()])
    seen, complete = {frozenset[int]()}, search.monotone and bool(first.reasons)
    while queue and len(cores) <= max_cores:
        lifted_ids = queue.popleft()
        core = next((item for item in cores if lifted_ids.isdisjoint(map(id, item.reasons))), None)
        if core is None:
            if not search.in_time:
                return OtherCores(tuple(cores[1:]), complete=False)
            remaining = [reason for reason in search.reasons if id(reason) not in lifted_ids]
            verdict = search.query(remaining).verdict
            complete &= verdict is not Verdict.OPEN
            if verdict is not Verdict.NO:
                continue
            core = search.run(remaining)
            complete &= core.proven
            if not core.proven:
                continue
            cores.append(core)
        for reason in core.reasons:
            extended = lifted_ids | {id(reason)}
            if extended not in seen:
                seen.add(extended)
                queue.append(extended)
    return OtherCores(tuple(cores[1:]), complete=complete and not queue)
