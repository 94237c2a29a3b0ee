"""Let a scheduler decide one round on a control plane.

The cluster is loaded and the scheduler started, and it then runs until it is *quiet*. `binary_run` and
`program_run` define that for their kinds of scheduler.
"""

from __future__ import annotations

from contextlib import ExitStack
from functools import partial
from typing import TYPE_CHECKING

from ..process_group import ProcessGroup, ProgramFailure
from ..services import borrowed
from .binary import instance_gates
from .binary_run import BinaryRun
from .manifests import Skipped
from .program_run import ProgramRun
from .round_objects import round_objects
from .store import Store

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...models.inputs.placements import Placements
    from ...models.snapshot import Snapshot
    from .binary import Binary
    from .client import Manifest


def place(
    binary: Binary,
    snapshot: Snapshot,
    source: str,
    timeout: float,
    folder: str | None,
    renamed: Mapping[str, str],
) -> tuple[Placements, float]:
    """Return a scheduler's decisions, and the seconds from its start of work to its last decision.

    The pending pods have their `schedulerName` `renamed`.

    Raises
    ------
    Skipped
        If the control plane cannot hold the instance, or none of its pods is for the scheduler.
    ProgramFailure
        If a program ends, or the scheduler is not quiet after `timeout` seconds.
    """
    objects = round_objects(snapshot, renamed, for_program=binary.quiet_period is not None)
    with ExitStack() as stack:
        try:
            store = _store_for(binary, snapshot, objects.definitions, stack)
        except ProgramFailure as error:
            if instance_gates(snapshot) and "feature gate" in str(error):
                raise Skipped(f"the instance's feature gates are refused: {error}") from None
            raise
        stack.enter_context(store.session())
        group = stack.enter_context(ProcessGroup())
        run_type = BinaryRun if binary.quiet_period is None else ProgramRun
        run = run_type(store, group, binary, snapshot, objects)
        run.start(stack, folder)
        seconds = run.schedule(timeout)
        return run.placements(source), seconds


def _store_for(binary: Binary, snapshot: Snapshot, definitions: list[Manifest], stack: ExitStack) -> Store:
    gates = binary.server_gates_for(snapshot)
    if binary.quiet_period is not None:  # it may leave anything behind, such as leases and webhooks
        return stack.enter_context(Store(gates, for_program=True))
    while True:
        store = stack.enter_context(borrowed((Store, gates), partial(Store, gates)))
        if store.definitions in ([], definitions):
            return store
        store.close()  # a server forgets its kinds only slowly
