"""Write the files that a failed suite leaves: the logs of its schedulers, and the names of shrunk cases."""

from __future__ import annotations

import re
import tempfile
from itertools import count
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ..models.errors import KubestowError
from ..models.results.regress import SchedulerLog
from ..runtime.output_file import write_file

if TYPE_CHECKING:
    from ..models.results.regress import Regression
    from ..studies.regress.running import SolvedSuite

_MAX_NAME_LENGTH: Final = 100


def require_folder(option: str, folder: str) -> None:
    """Raise KubestowError if files cannot be written to a folder, which need not exist yet."""
    existing = next(path for path in (Path(folder), *Path(folder).absolute().parents) if path.exists())
    if not existing.is_dir():
        raise KubestowError(f"{option}: {existing} is not a folder")


def unused_file(folder: str, instance: str, scheduler: str, extension: str) -> Path:
    """Name a file. An earlier one is never replaced, because a suite may include it."""
    stem = re.sub(r"(\.(ya?ml|json|gz))+$", "", instance.rstrip("/").rpartition("/")[2])
    stem = re.sub(r"[^\w.]+", "-", f"{stem[:_MAX_NAME_LENGTH]}-{scheduler}").strip("-.")
    paths = (Path(folder, f"{stem}{f'-{number}' if number > 1 else ''}.{extension}") for number in count(1))
    return next(path for path in paths if not path.exists())


def with_logs(regression: Regression, solved: SolvedSuite, folder: str | None) -> Regression:
    """Write the log of each scheduler that failed or got worse, by default to a new temporary folder."""
    logs, failing_losses = [], regression.failing_losses
    for item in () if regression.interrupted else regression.instances:
        if (result := solved.results.get(item.instance)) is None:
            continue
        losers = [each.scheduler for each in item.rounds if each.verdict in ("worse", "contradiction")]
        losers += (name for instance, name in failing_losses if instance == item.instance)
        for name in filter(result.logs.get, dict.fromkeys((*result.errors, *losers))):
            try:
                folder = folder or tempfile.mkdtemp(prefix="kubestow-logs-")
                Path(folder).mkdir(parents=True, exist_ok=True)
            except OSError as error:
                raise KubestowError(f"--logs: {error.filename}: {error.strerror}") from None
            file = unused_file(folder, item.instance, name, "log")
            write_file(file, result.logs[name])
            logs.append(SchedulerLog(instance=item.instance, scheduler=name, file=str(file)))
    return regression.model_copy(update={"logs": tuple(logs)})
