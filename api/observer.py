"""`Observer`, a progress callback that also receives phases and status lines. The command line uses it."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from ..models.lazy_dataclass import dataclass
from ..runtime.progress import ProgressListener, ignore_progress

if TYPE_CHECKING:
    from collections.abc import Callable

    from ..solver.options import Progress, ProgressCallback


@dataclass(frozen=True)
class Observer:
    """A `progress` callback that also receives phases (`watch`) and status lines (`announce`).

    `waited` is the time spent loading the input, which counts towards the reported wall time.
    """

    search: ProgressCallback
    watch: ProgressListener
    announce: Callable[[str], None]
    waited: float

    def __call__(self, progress: Progress) -> None:
        """Report a tier's incumbent and bound."""
        self.search(progress)

    def begin(self, step: str) -> None:
        """Report a planner's next step, as a status line and as the current phase."""
        self.announce(step)
        self.watch(step)


SILENT: Final = Observer(lambda _: None, ignore_progress, lambda _: None, 0.0)


def observer(progress: ProgressCallback | None) -> Observer:
    """Return `progress` if it is an observer, or else one that reports nothing."""
    return progress if isinstance(progress, Observer) else SILENT


def progress_arguments(progress: ProgressCallback | None) -> dict[str, Any]:
    """Return the `watch` and `waited` arguments of a planner."""
    return {"watch": observer(progress).watch, "waited": observer(progress).waited}
