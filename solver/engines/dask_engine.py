"""Run tasks on a local or existing Dask cluster. Only this module imports the optional, untyped Dask."""

from __future__ import annotations

import logging
import warnings
from asyncio import wait_for
from contextlib import contextmanager
from importlib import import_module
from typing import TYPE_CHECKING, Any

from ...models.errors import InternalError, KubestowError
from .base import Lost
from .shipping import pack, pack_task, run_task

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from .base import PartListener, Work

# Seconds to wait for an existing scheduler.
CONNECT_TIMEOUT = 10.0


def require_dask(address: str | None) -> Any:
    """Import `distributed`; raise KubestowError if it is missing or the scheduler cannot take work."""
    try:
        distributed = import_module("distributed")
    except ImportError:
        raise KubestowError("--engine dask: Dask is not installed; pip install 'kubestow[dask]'") from None
    if address is None:
        return distributed
    try:
        identity = import_module("distributed.utils").LoopRunner().run_sync(_identity, distributed, address)
    except Exception as error:  # the type of error depends on the address's scheme
        reason = str(error) or f"no answer in {CONNECT_TIMEOUT:g} s"
        raise KubestowError(
            f"--dask: {address}: cannot be reached (expected an address such as tcp://host:8786): {reason}"
        ) from None
    if identity.get("type") != "Scheduler":
        raise KubestowError(f"--dask: {address}: is not a Dask scheduler but a {identity.get('type')}")
    if not identity["workers"]:
        raise KubestowError(f"--dask: {address}: the scheduler has no workers")
    return distributed


async def _identity(distributed: Any, address: str) -> Mapping[str, Any]:
    """Query a server's identity; a Dask client would wait forever for an unresponsive one."""
    arguments = distributed.Security().get_connection_args("client")
    server = distributed.rpc(address, timeout=CONNECT_TIMEOUT, connection_args=arguments)
    try:
        answer: Mapping[str, Any] = await wait_for(server.identity(), CONNECT_TIMEOUT)
        return answer
    finally:
        await server.close_rpc()


@contextmanager
def open_dask(address: str | None, slots: int) -> Iterator[DaskEngine]:
    """Connect to a scheduler or start `slots` local processes; raises like `require_dask`."""
    distributed = require_dask(address)
    if address is not None:
        with distributed.Client(address, timeout=CONNECT_TIMEOUT, set_as_default=False) as client:
            yield DaskEngine(client, sum(client.nthreads().values()))
        return
    with (
        distributed.LocalCluster(
            n_workers=slots,
            threads_per_worker=1,
            processes=True,
            host="127.0.0.1",
            dashboard_address=None,
            # After Ctrl-C, busy workers are killed and would log misleading errors.
            silence_logs=logging.CRITICAL,
        ) as cluster,
        distributed.Client(cluster, set_as_default=False) as client,
    ):
        yield DaskEngine(client, slots)


class DaskEngine:
    """An `Engine` on a `distributed.Client`. It does not forward progress."""

    def __init__(self, client: Any, slots: int) -> None:
        self._client = client
        self.slots = max(slots, 1)

    def run(
        self, work: Work, shared: Any, tasks: Iterable[Any], listener: PartListener
    ) -> Iterator[tuple[int, Any]]:
        """See `Engine`."""
        # Submit the shared data as a task, which Dask can rerun. Scattered data is lost with its last worker.
        shared_future = self._submit(bytes, pack(shared))
        queue = enumerate(tasks)
        running: dict[str, tuple[int, Any]] = {}
        completed = import_module("distributed").as_completed(loop=self._client.loop)
        try:
            while True:
                while len(running) < self.slots:
                    next_task = next(queue, None)
                    if next_task is None:
                        break
                    number, task = next_task
                    future = self._submit(run_task, shared_future, pack_task(work, task))
                    running[future.key] = number, future
                    completed.add(future)
                if not running:
                    return
                future = next(completed)
                number, _ = running.pop(future.key)
                yield number, _result(future)
        except KeyboardInterrupt:
            self._client.cancel([future for _, future in running.values()])

    def _submit(self, *call: Any) -> Any:
        with warnings.catch_warnings():
            warnings.filterwarnings("ignore", "Sending large graph")
            return self._client.submit(*call, pure=False)


def _result(future: Any) -> Any:
    """Return a task's result or raise its error. Ctrl-C reaches workers too, and cancels their futures."""
    try:
        return future.result()
    except import_module("distributed.client").FutureCancelledError:
        raise KeyboardInterrupt from None
    except import_module("distributed").scheduler.KilledWorker as error:
        return Lost(InternalError(f"a Dask worker was lost: {error}"))
