"""Engine selection, and the in-process and multi-process engines."""

from __future__ import annotations

import os
import signal
import sys
import threading
import time
from contextlib import contextmanager, suppress
from functools import partial
from queue import SimpleQueue
from typing import TYPE_CHECKING, Any

from ...models.errors import InternalError, KubestowError, is_interrupt, is_out_of_memory
from ...runtime.memory import freeze_heap
from .base import Lost

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator
    from multiprocessing.connection import Connection
    from types import FrameType

    from ...runtime.deadline import Deadline
    from ..options import SolveOptions
    from .base import Engine, PartListener, Work


_MAX_WAIT_SECONDS = 1e6  # a longer timeout overflows
_PARENT_CHECK_SECONDS = 0.5
_BACKGROUND_NICENESS = 10


def require_engine(options: SolveOptions) -> None:
    """Raise KubestowError if the engine is unavailable, even if the round will not need it."""
    if options.engine == "dask":
        from .dask_engine import require_dask

        require_dask(options.dask)


def has_spare_core(options: SolveOptions) -> bool:
    """Whether a stage may run in a process of its own."""
    return options.workers > 1 and options.work_limit is None and options.engine == "local"


@contextmanager
def engine_for(options: SolveOptions, n_tasks: int, *, isolated: bool = False) -> Iterator[Engine]:
    """Open the configured engine; `isolated` forces a process per task even with a single slot."""
    if options.engine == "dask":
        from .dask_engine import open_dask

        with open_dask(options.dask, min(options.workers, n_tasks)) as engine:
            yield engine
    else:
        slots = min(options.workers, n_tasks)
        yield Processes(max(slots, 1)) if isolated or slots > 1 else InProcess()


class InProcess:
    """Runs one task after another, in this process."""

    slots = 1

    def run(
        self, work: Work, shared: Any, tasks: Iterable[Any], listener: PartListener
    ) -> Iterator[tuple[int, Any]]:
        """See `Engine`."""
        for number, task in enumerate(tasks):
            yield number, work(shared, task, partial(listener, number))


class Processes:
    """Runs each task in a separate process.

    On Linux a process is forked and shares memory; elsewhere `shared` is pickled.
    """

    def __init__(self, slots: int) -> None:
        import multiprocessing

        self.slots = slots
        self._context: Any = multiprocessing.get_context("fork" if sys.platform == "linux" else "spawn")
        self._running: dict[Connection, tuple[int, Any]] = {}
        self._interrupted = False
        self._signalled: set[Connection] = set()

    def run(
        self, work: Work, shared: Any, tasks: Iterable[Any], listener: PartListener
    ) -> Iterator[tuple[int, Any]]:
        """See `Engine`."""
        from multiprocessing.connection import wait

        queue = enumerate(tasks)
        with self._forwarding_interrupts():
            while True:
                while not self._interrupted and len(self._running) < self.slots:
                    next_task = next(queue, None)
                    if next_task is None:
                        break
                    self._start(work, shared, *next_task)
                if not self._running:
                    return
                ready = set(wait(list(self._running)))
                for connection in [c for c in self._running if c in ready]:
                    yield from self._receive(connection, listener)

    @contextmanager
    def _forwarding_interrupts(self) -> Iterator[None]:
        """Forward Ctrl-C to the child processes during the block, and kill any that remain at its end."""
        self._interrupted = False
        self._signalled.clear()
        is_main_thread = threading.current_thread() is threading.main_thread()
        previous_handler = signal.signal(signal.SIGINT, self._forward_interrupt) if is_main_thread else None
        try:
            yield
        finally:
            if is_main_thread:
                signal.signal(signal.SIGINT, previous_handler)
            self.close()

    def close(self) -> None:
        """Kill the processes that still run."""
        for connection, (_, process) in self._running.items():
            process.kill()
            process.join()
            connection.close()
        self._running.clear()

    def _forward_interrupt(self, number: int, frame: FrameType | None) -> None:
        self._interrupted = True
        for connection, (_, process) in list(self._running.items()):
            self._signalled.add(connection)
            if process.is_alive():
                os.kill(process.pid, signal.SIGINT)

    def _start(self, work: Work, shared: Any, number: int, task: Any) -> None:
        if self._context.get_start_method() != "fork":
            from .shipping import pack, pack_task, run_task

            work, shared, task = run_task, pack(shared), pack_task(work, task)
        parent_end, child_end = self._context.Pipe(duplex=False)
        arguments = (child_end, work, shared, task, os.getpid())
        process = self._context.Process(target=_serve, args=arguments, daemon=True)
        # A daemon, such as a pool's worker, may have no children lest they outlive it. Ours exit with it.
        self._context.current_process().daemon = False
        # Until it installs its own handler, a child would run the parent's on Ctrl-C.
        with _interrupts_blocked():
            process.start()
            child_end.close()
            self._running[parent_end] = number, process
        # Only this thread blocks SIGINT; another may have received it before the process was registered.
        if self._interrupted and parent_end not in self._signalled and process.is_alive():
            os.kill(process.pid, signal.SIGINT)

    def _receive(self, connection: Connection, listener: PartListener) -> Iterator[tuple[int, Any]]:
        number, process = self._running[connection]
        try:
            kind, content = connection.recv()
        except EOFError, OSError:  # the process ended before a message, or in the middle of one
            process.join()
            kind = "interrupted" if self._interrupted else "result"
            content = Lost(InternalError(f"a search process exited with code {process.exitcode}"))
        if kind == "progress":
            listener(number, content)
            return
        del self._running[connection]
        connection.close()
        process.join()
        if kind == "error":
            raise content
        if kind == "result":
            yield number, content


class BackgroundTask(Processes):
    """One task in a child process, while this process goes on. Ctrl-C does not reach it, so `close` it."""

    def __init__(self, work: Work, shared: Any, task: Any = None) -> None:
        super().__init__(1)
        self._start(work, shared, 0, task)

    @property
    def is_busy(self) -> bool:
        """Whether it runs, and has no message waiting."""
        return any(not connection.poll() for connection in self._running)

    def lower_priority(self) -> None:
        """Let the operating system prefer the other processes of this run."""
        niceness = os.nice(0) + _BACKGROUND_NICENESS
        for _, process in self._running.values():
            with suppress(ProcessLookupError):
                os.setpriority(os.PRIO_PROCESS, process.pid, niceness)

    def has_message_by(self, deadline: Deadline) -> bool:
        """Wait for a message or a deadline; return whether `receive` has one, or finds the process ended."""
        from multiprocessing.connection import wait

        seconds = min(max(deadline.remaining, 0), _MAX_WAIT_SECONDS)
        return bool(self._running and wait(list(self._running), seconds))

    def last_report(self, deadline: Deadline) -> Any:
        """Wait for its end or a deadline, and return its latest report; None if there is none."""
        latest = None
        while self.has_message_by(deadline):
            latest = self.receive() or latest
        self.close()
        return latest

    def receive(self) -> Any:
        """Wait for its next report or its result; None if the process has ended without one."""
        messages: list[Any] = []
        for connection in list(self._running):
            for _, result in self._receive(connection, lambda _, item: messages.append(item)):
                messages.append(result)
        return None if not messages or isinstance(messages[0], Lost) else messages[0]


@contextmanager
def _interrupts_blocked() -> Iterator[None]:
    """Block SIGINT here and in new child processes, which unblock it once they have a handler."""
    if not hasattr(signal, "pthread_sigmask"):
        yield
        return
    signal.pthread_sigmask(signal.SIG_BLOCK, {signal.SIGINT})
    try:
        yield
    finally:
        signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGINT})


class _ParentChannel:
    """A child process's connection to its parent.

    A thread writes the messages. Otherwise a large one would stop the task until the parent reads it, and
    Ctrl-C could cut it off.
    """

    def __init__(self, connection: Connection) -> None:
        self._connection = connection
        self._messages: SimpleQueue[bytes | None] = SimpleQueue()
        self._writer = threading.Thread(target=self._write, daemon=True)
        self._writer.start()
        self._is_ending = False
        signal.signal(signal.SIGINT, self._interrupt)
        # SIGTERM kills the child instead of interrupting it, so the parent sees a lost task.
        signal.signal(signal.SIGTERM, signal.SIG_DFL)

    def unblock_interrupts(self) -> None:
        """Unblock the interrupts that were deferred during startup."""
        if hasattr(signal, "pthread_sigmask"):
            signal.pthread_sigmask(signal.SIG_UNBLOCK, {signal.SIGINT})

    def _interrupt(self, number: int, frame: FrameType | None) -> None:
        if not self._is_ending:
            raise KeyboardInterrupt

    def _write(self) -> None:
        with self._connection, suppress(BrokenPipeError):  # the parent has gone
            for message in iter(self._messages.get, None):
                self._connection.send_bytes(message)

    def send_progress(self, item: Any) -> None:
        """Send progress, without waiting for the parent."""
        from multiprocessing.reduction import ForkingPickler

        self._messages.put(bytes(ForkingPickler.dumps(("progress", item))))

    def send_last(self, kind: str, content: Any = None) -> None:
        """Send the final message, and ignore Ctrl-C from now on."""
        from multiprocessing.reduction import ForkingPickler

        self._is_ending = True
        self._messages.put(bytes(ForkingPickler.dumps((kind, content))))
        self._messages.put(None)
        self._writer.join()


def _exit_with_parent(parent_id: int) -> None:
    """End this process once its parent has gone, even by `kill -9`.

    The parent's sentinel would not do alone: every sibling that is forked later holds it open too.
    """
    from multiprocessing import parent_process

    parent = parent_process()
    while parent is not None and os.getppid() == parent_id and parent.is_alive():
        time.sleep(_PARENT_CHECK_SECONDS)
    os._exit(1)


def _serve(connection: Connection, work: Work, shared: Any, task: Any, parent_id: int) -> None:
    """Run a task in this child process, and send the result or the error."""
    channel = _ParentChannel(connection)
    freeze_heap()  # a collection of the inherited objects would copy every page that the parent shares
    threading.Thread(target=_exit_with_parent, args=(parent_id,), daemon=True).start()
    if hasattr(os, "setpgrp"):
        os.setpgrp()  # Ctrl-C in a terminal reaches the parent only, which passes it on once
    try:
        channel.unblock_interrupts()
        result = work(shared, task, channel.send_progress)
    except KeyboardInterrupt:
        channel.send_last("interrupted")
    except (KubestowError, InternalError) as error:
        channel.send_last("error", error)
    except Exception as error:
        import traceback

        if is_interrupt(error):
            channel.send_last("interrupted")
        elif is_out_of_memory(error):
            channel.send_last("error", MemoryError("a search process ran out of memory"))
        else:
            channel.send_last("error", InternalError(f"in a search process:\n{traceback.format_exc()}"))
    else:
        channel.send_last("result", result)
