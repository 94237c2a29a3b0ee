"""Keep a rolling drain within the retry limits of Jobs.

Each eviction uses one retry. A replacement that is bound to a node that still needs draining is evicted
again, so a Job can afford only so many such bindings.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

import numpy as np

from ...framework.state.moves import Bind, Mark

if TYPE_CHECKING:
    from collections.abc import Iterable

    from ...framework.definitions.arrays import Bools
    from ...framework.state.moves import Change
    from ...framework.state.state import State
    from ...outcomes.moves.placement import Choose
    from ...outcomes.moves.rules import MoveRules


def exceeds_retries(rules: MoveRules, steps: Iterable[Change]) -> bool:
    """Whether some steps evict the pods of a Job more often than it allows."""
    job_of, jobs = rules.allowances.job_of, rules.allowances.jobs
    evictions = Counter(job_of[s.pod].job for s in steps if isinstance(s, Mark) and s.pod in job_of)
    return any(count > jobs[job].retries for job, count in evictions.items())


class SpareRetries:
    """The retries that each Job has beyond one for each of its pods. Call `begin_stage` before any choice."""

    def __init__(self, rules: MoveRules) -> None:
        jobs = rules.allowances.jobs
        self._job_of = rules.allowances.job_of
        self._spare = Counter({job: limit.retries - len(limit.pods) for job, limit in jobs.items()})
        self._replacements = {
            job: np.array([rules.replacement_of(pod) for pod in limit.pods]) for job, limit in jobs.items()
        }

    def begin_stage(self, state: State, is_final: Bools) -> None:
        """Start an attempt, after which the nodes of a mask need no draining."""
        self._is_final, self._node_before = is_final, state.node_of.copy()

    def end_stage(self, steps: Iterable[Change]) -> None:
        """Charge the bindings of a successful attempt."""
        for step in steps:
            if isinstance(step, Bind) and step.pod in self._job_of and not self._is_final[step.node]:
                self._spare[self._job_of[step.pod].job] -= 1

    def restricting(self, choose: Choose) -> Choose:
        """Wrap a choice, so that the pod of a Job without a spare retry is not evicted again."""

        def restricted(state: State, pod: int, allowed: Bools) -> int:
            if (limit := self._job_of.get(pod)) is not None:
                pods = self._replacements[limit.job]
                nodes = state.node_of[pods]
                targets = nodes[(nodes >= 0) & (nodes != self._node_before[pods])]  # of this attempt
                if np.count_nonzero(~self._is_final[targets]) >= self._spare[limit.job]:
                    allowed = allowed & self._is_final
            return choose(state, pod, allowed)

        return restricted
