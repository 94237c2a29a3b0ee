"""Solve a cluster periodically and publish Prometheus metrics, for `kubestow exporter`."""

import time
from collections.abc import Callable

from ..models.errors import KubestowError, is_interrupt
from ..runtime.memory import collect_if_due
from ..solver.options import SolveOptions
from .clusters import Cluster


class Monitor:
    """Solves rounds and records their metrics. `load` is called to read the cluster anew for each round."""

    def __init__(self, load: Callable[[], Cluster], options: SolveOptions) -> None:
        from ..reports.metrics import Metrics

        self.metrics = Metrics()
        self._load = load
        self._options = options

    def listen(self, host: str, port: int) -> int:
        """Start the server and return its port."""
        try:
            return self.metrics.serve(host, port)
        except OSError as error:
            raise KubestowError(f"--listen {host}:{port}: {error.strerror}") from None

    def round(self) -> bool:
        """Read and solve one round; return whether an interrupt ended it early."""
        from ..planners.round_measures import measured

        collect_if_due()
        self.metrics.record_start()
        start = time.monotonic()
        measures = measured(self._load().snapshot, self._options)
        self.metrics.solved(measures, time.monotonic() - start, time.time())
        return measures.interrupted

    def repeat(self, interval: float, report: Callable[[str], None], sleep: Callable[[float], None]) -> None:
        """Solve rounds until interrupted, and report those that fail."""
        while True:
            start = time.monotonic()
            try:
                if self.round():
                    raise KeyboardInterrupt
            except Exception as error:
                if is_interrupt(error):
                    raise KeyboardInterrupt from None
                self.metrics.failed()
                kind = "" if isinstance(error, KubestowError) else f"{type(error).__name__}: "
                report(f"error: {kind}{error}")
            sleep(max(0.0, interval - (time.monotonic() - start)))
