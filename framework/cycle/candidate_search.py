"""Find the cheapest preemption candidate among the nodes that kube-scheduler would try.

Source: kube-scheduler 1.34.1 framework/preemption/preemption.go (DryRunPreemption).
"""

from collections.abc import Callable
from typing import TYPE_CHECKING

import numpy as np

from ..definitions.arrays import Bools, Ints
from ..definitions.status import Status
from .candidate_cost import Candidate, cost_of
from .capacity_dry_runs import CapacityDryRuns, DryRunInputs, dry_run_table
from .compiled_dry_runs import CompiledDryRuns, compiled_dry_runs

if TYPE_CHECKING:
    from ..index.cluster import Cluster
    from .dry_runs import Screening


class CandidateSearch:
    """Tries the nodes in order until it has `min_candidates` candidates, of which one violates no PDB.

    The statuses of individual dry runs are recorded in `failed`.
    """

    def __init__(
        self,
        cluster: Cluster,
        screening: Screening,
        dry_run_on: Callable[[int], Candidate | Status],
        min_candidates: int,
        failed: dict[int, Status],
    ) -> None:
        self._best: Candidate | None = None
        self._cluster = cluster
        self._screening = screening
        self._dry_run_on = dry_run_on
        self._n_missing = min_candidates
        self._had_compliant = False  # in an earlier batch
        # Some nodes fail, so a small margin usually lets the first batch suffice.
        self._batch_size = min_candidates + min_candidates // 16
        self._failed = failed

    def run(self) -> Candidate | None:
        """Return the cheapest candidate, if there is any."""
        inputs = self._screening.inputs
        if inputs is not None and (compiled := compiled_dry_runs(inputs)) is not None:
            self._search_by_loop(compiled, inputs)
            return self._best
        promising = self._screening.promising.nonzero()[0]
        # The nodes that the last equal preemptor has tried cost little, so they all go into the first batch.
        last_node = -1 if inputs is None else dry_run_table(inputs).last_node
        start, end = 0, max(self._batch_size, int(promising.searchsorted(last_node, side="right")))
        while start < len(promising) and not self._try_nodes(promising[start:end]):
            start, end = end, end + self._batch_size
        return self._best

    def _search_by_loop(self, compiled: CompiledDryRuns, inputs: DryRunInputs) -> None:
        """Run the compiled search, and handle each node at which it stops."""
        promising, special, _ = self._screening
        n = 0
        while True:
            has_compliant = self._best is not None and not self._best.violations
            n, self._n_missing, candidate = compiled.search(
                inputs, promising, special, n, self._n_missing, has_compliant=has_compliant
            )
            if candidate is not None:
                self._keep_if_cheaper(candidate)
            if n < 0:
                return
            if inputs.victims.is_stale[n] and not special[n]:
                batch = promising[n:].nonzero()[0][: self._batch_size] + n
                inputs.victims.prepare(inputs.state, inputs.pdb_tracker, batch)
            else:
                self._n_missing -= self._try_node(n) is not None
                n += 1

    def _try_node(self, n: int) -> Candidate | None:
        """Run an individual dry run, and record its result."""
        if isinstance(candidate := self._dry_run_on(n), Status):
            self._failed[n] = candidate
            return None
        self._keep_if_cheaper(candidate)
        return candidate

    def _try_nodes(self, nodes: Ints) -> bool:
        """Try the next promising nodes, the plain ones in a batch; return whether the search has ended."""
        is_undecided = self._screening.special.take(nodes)
        batch = None
        if self._screening.inputs is None or np.count_nonzero(is_undecided) == len(nodes):
            helps, is_compliant = np.zeros((2, len(nodes)), dtype=np.bool_)
        else:
            batch = CapacityDryRuns(self._screening.inputs, nodes)
            # Fitting without a victim contradicts Filter, which `dry_run` reports.
            is_undecided |= batch.fits ^ batch.helps
            helps, is_compliant = batch.helps & ~is_undecided, batch.is_compliant & ~is_undecided
        in_batch = helps.nonzero()[0]
        for position in is_undecided.nonzero()[0].tolist():
            if self._nodes_until_finished(helps[:position], is_compliant[:position]) is not None:
                break
            if (candidate := self._try_node(nodes.item(position))) is not None:
                helps[position], is_compliant[position] = True, not candidate.violations

        end = self._nodes_until_finished(helps, is_compliant)
        if end is not None:
            in_batch = in_batch[: in_batch.searchsorted(end)]
        if batch is not None and in_batch.size:
            self._keep_if_cheaper(batch.cheapest(in_batch))
        self._n_missing -= int(np.count_nonzero(helps))
        self._had_compliant |= bool(np.count_nonzero(is_compliant))
        return end is not None

    def _keep_if_cheaper(self, candidate: Candidate) -> None:
        if self._best is None or cost_of(self._cluster, candidate) < cost_of(self._cluster, self._best):
            self._best = candidate

    def _nodes_until_finished(self, helps: Bools, is_compliant: Bools) -> int | None:
        """Return after how many of the next nodes the search ends; None if it needs more than these.

        `helps` marks the candidates among them, and `is_compliant` those that violate no PDB.
        """
        if np.count_nonzero(helps) < self._n_missing:
            return None
        end = helps.nonzero()[0].item(self._n_missing - 1) + 1 if self._n_missing > 0 else 0
        if self._had_compliant:
            return end
        return max(end, int(is_compliant.argmax()) + 1) if np.count_nonzero(is_compliant) else None
