"""Run tasks on a local or existing Dask cluster. Only this module imports the optional, untyped Dask."""

from __future__ import annotations

import logging
import os
import signal
import threading
import time
import warnings
from asyncio import run_coroutine_threadsafe, wait_for
from concurrent.futures import CancelledError, Future
from contextlib import ExitStack, contextmanager, suppress
from importlib import import_module
from typing import TYPE_CHECKING, Any

from ...models.errors import InternalError, KubestowError
from .base import Lost
from .shipping import pack, pack_task, run_task

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator, Mapping

    from .base import PartListener, Work

# Seconds to wait for an existing scheduler.
CONNECT_TIMEOUT = 10.0
# Seconds to wait during a run for a scheduler that does not answer, or whose workers are all gone.
LOST_TIMEOUT = 60.0
_QUERY_SECONDS = 1.0
_POLL_SECONDS = 0.01
_STOP_SECONDS = 0.5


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
    interrupt = _Interrupt()
    with interrupt.handling(), ExitStack() as stack:
        distributed = require_dask(address)
        if address is None:
            cluster = stack.enter_context(
                distributed.LocalCluster(
                    n_workers=slots,
                    threads_per_worker=1,
                    processes=True,
                    host="127.0.0.1",
                    dashboard_address=None,
                    # After Ctrl-C, busy workers are killed and would log misleading errors.
                    silence_logs=logging.CRITICAL,
                )
            )
            stack.callback(_stop_workers, cluster, interrupt)
        stack.enter_context(_without_client_logs())
        client = distributed.Client(address or cluster, timeout=CONNECT_TIMEOUT, set_as_default=False)
        stack.callback(_close, client)
        if address is None and hasattr(os, "setpgrp"):
            client.run(os.setpgrp)  # Ctrl-C in a terminal then reaches only this process
        interrupt.raises = False
        yield DaskEngine(client, sum(client.nthreads().values()) if address else slots, interrupt)


@contextmanager
def _without_client_logs() -> Iterator[None]:
    """Hide the tracebacks that a client logs when it loses its scheduler, which `_lost_cluster` reports."""
    loggers = [logging.getLogger(f"distributed.{name}") for name in ("client", "batched", "utils")]

    def has_no_traceback(record: logging.LogRecord) -> bool:
        return not record.exc_info

    for logger in loggers:
        logger.addFilter(has_no_traceback)
    try:
        yield
    finally:
        for logger in loggers:
            logger.removeFilter(has_no_traceback)


def _close(client: Any) -> None:
    with suppress(TimeoutError, OSError):  # the scheduler is lost
        client.close(timeout=min(CONNECT_TIMEOUT, LOST_TIMEOUT))


def _lost_cluster(reason: str) -> KubestowError:
    return KubestowError(
        f"lost the Dask cluster: {reason}; restore it and repeat the command, which resumes a study"
    )


class _Watchdog:
    """Queries the scheduler while tasks run. Dask itself waits for ever for it, and for new workers."""

    def __init__(self, client: Any) -> None:
        self._client = client
        self._query: Future[int] | None = None
        self._since_query = self._since_workers = 0.0
        self._has_answered = False

    def wait(self, seconds: float) -> None:
        """Sleep; raise KubestowError if the cluster has not been able to work for too long."""
        time.sleep(seconds)
        self._since_query += seconds
        self._since_workers += seconds
        if self._query is not None and self._query.done():
            self._has_answered = not self._query.cancelled() and self._query.exception() is None
            if self._has_answered and self._query.result():
                self._since_workers, self._has_answered = 0.0, False
            self._query = None
        if self._query is None and self._since_query >= _QUERY_SECONDS:
            self._since_query = 0.0
            self._query = run_coroutine_threadsafe(self._n_workers(), self._client.loop.asyncio_loop)
        if self._since_workers > LOST_TIMEOUT + _QUERY_SECONDS:
            problem = "had no workers" if self._has_answered else "not answered"
            raise _lost_cluster(f"its scheduler has {problem} for {LOST_TIMEOUT:g} s")

    async def _n_workers(self) -> int:
        return len(await wait_for(self._client.scheduler.ncores(), LOST_TIMEOUT))


class _Interrupt:
    """Records Ctrl-C, whichever handler the caller has. While Dask starts, it also `raises`."""

    def __init__(self) -> None:
        self.is_set = False
        self.raises = True

    @contextmanager
    def handling(self) -> Iterator[None]:
        if threading.current_thread() is not threading.main_thread():
            yield
            return
        previous_handler = signal.signal(signal.SIGINT, self._receive)
        try:
            yield
        finally:
            signal.signal(signal.SIGINT, previous_handler)

    def _receive(self, *_: object) -> None:
        self.is_set = True
        if self.raises:
            self.raises = False
            raise KeyboardInterrupt


def _stop_workers(cluster: Any, interrupt: _Interrupt) -> None:
    """After Ctrl-C, end the local workers without waiting for their tasks."""
    if interrupt.is_set:
        for nanny in list(cluster.workers.values()):
            with suppress(Exception):  # closing the cluster tries again
                cluster.sync(nanny.close, timeout=_STOP_SECONDS)


class DaskEngine:
    """An `Engine` on a `distributed.Client`. It does not forward progress."""

    def __init__(self, client: Any, slots: int, interrupt: _Interrupt | None = None) -> None:
        self._client = client
        self._interrupt = interrupt or _Interrupt()
        self.slots = max(slots, 1)

    def on_each_worker(self, function: Callable[..., object], *arguments: object) -> None:
        """Call a function on each worker that can be reached, unless Ctrl-C was pressed."""
        if not self._interrupt.is_set:
            with suppress(Exception):  # the type of error depends on how a worker was lost
                self._client.run(function, *arguments, on_error="ignore")

    def run(
        self, work: Work, shared: Any, tasks: Iterable[Any], listener: PartListener
    ) -> Iterator[tuple[int, Any]]:
        """See `Engine`."""
        # Submit the shared data as a task, which Dask can rerun. Scattered data is lost with its last worker.
        shared_future = self._submit(bytes, pack(shared))
        queue = enumerate(tasks)
        running: dict[str, tuple[int, Any]] = {}
        completed = import_module("distributed").as_completed(loop=self._client.loop)
        watchdog = _Watchdog(self._client)
        try:
            while True:
                while len(running) < self.slots and not self._interrupt.is_set:
                    next_task = next(queue, None)
                    if next_task is None:
                        break
                    number, task = next_task
                    future = self._submit(run_task, shared_future, pack_task(work, task))
                    running[future.key] = number, future
                    completed.add(future)
                if not running:
                    return
                while not completed.has_ready():
                    if self._interrupt.is_set:
                        raise KeyboardInterrupt
                    watchdog.wait(_POLL_SECONDS)
                future = next(completed)
                number, _ = running.pop(future.key)
                yield number, self._result(future)
        except KeyboardInterrupt:
            with suppress(Exception):  # the type of error depends on how a scheduler was lost
                self._client.sync(
                    self._cancel, [f for _, f in running.values()], callback_timeout=CONNECT_TIMEOUT
                )

    async def _cancel(self, futures: list[Any]) -> None:
        await self._client.cancel(futures, asynchronous=True)

    def _submit(self, *call: Any) -> Any:
        with warnings.catch_warnings():
            warnings.filterwarnings("ignore", "Sending large graph")
            if self._client.status != "running":
                raise _lost_cluster("the connection to its scheduler was closed")
            return self._client.submit(*call, pure=False)

    def _result(self, future: Any) -> Any:
        """Return a task's result or raise its error. Ctrl-C and a lost scheduler both cancel futures."""
        try:
            return future.result(timeout=LOST_TIMEOUT)
        except import_module("distributed").scheduler.KilledWorker as error:
            return Lost(InternalError(f"a Dask worker was lost: {error}"))
        except (CancelledError, TimeoutError) as error:
            if self._interrupt.is_set:
                raise KeyboardInterrupt from None
            if future.status == "error":  # the task's own
                raise
            is_closed = "connection" in str(error) or self._client.status != "running"
            reason = "the connection to its scheduler was closed" if is_closed else "it has dropped a task"
            raise _lost_cluster(reason) from None
