"""Run the scheduling queue's periodic work while its virtual clock advances.

A *tick*, every second, activates the pods whose backoff is over. A *flush*, every 30 seconds, retries the
pods that have been unschedulable for too long. A *time event*, also every 30 seconds, lets pods react to a
timeout (KEP-3990). Work that would change nothing is skipped.
"""

from collections.abc import Iterator
from typing import Final

from .scheduling_queue import SchedulingQueue

TICK: Final = "tick"
FLUSH: Final = "flush"
TIME: Final = "time"


def next_work(queue: SchedulingQueue) -> tuple[int, str] | None:
    """Return the time and kind of the queue's next periodic work; None if there is none.

    If due at the same time, the tick comes before the flush, and the flush before the time event.
    """
    if queue.is_paused or not queue.has_waiting:
        return None
    first = None
    for time, name in ((queue.next_tick(), TICK), (queue.next_flush(), FLUSH), (queue.next_time(), TIME)):
        if time is not None and (first is None or time < first[0]):
            first = time, name
    return first


def do(queue: SchedulingQueue, name: str) -> None:
    """Run the periodic task with this name."""
    if name == TICK:
        queue.tick()
    elif name == FLUSH:
        queue.flush()
    else:
        queue.pass_time()


def work_until(queue: SchedulingQueue, time: int) -> Iterator[tuple[int, str]]:
    """Move the clock forward and do all periodic work on the way.

    Parameters
    ----------
    queue : SchedulingQueue
    time : int
        The time at which the clock stops (nanoseconds), inclusive.

    Yields
    ------
    (int, str)
        The time and kind of each piece of work, after it is done.
    """
    while (due := next_work(queue)) is not None and due[0] <= time:
        when, name = due
        queue.clock.now = when
        do(queue, name)
        yield due
    queue.clock.now = time
