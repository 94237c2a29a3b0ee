"""Fake study runs that log their start and solve nothing."""

from dataclasses import dataclass
from pathlib import Path

from kubestow.models.results.study_row import StudyRow
from kubestow.studies.rows import Solved, run_fields


@dataclass(frozen=True)
class LoggingRunner:
    """Appends each run's id to a log, which shows the started runs even after a kill."""

    log: Path

    def __call__(self, shared, run, report):
        """Log the id, and return a placeholder row."""
        with self.log.open("a") as file:
            file.write(f"{run.id}\n")
        return Solved((StudyRow(**run_fields(run, ""), status="OPTIMAL"),))
