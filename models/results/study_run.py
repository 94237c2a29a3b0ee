"""The document of `kubestow study STUDY.yaml --into DIR -o json`: the study's progress."""

from __future__ import annotations

from ..plan_model import DocumentModel


class StudySession(DocumentModel):
    """The outcome of one invocation of a study.

    Attributes
    ----------
    folder : str
    total, before, now : int
        Numbers of runs: planned, completed earlier, and completed by this invocation.
    failed : int
        Completed runs that ended with an error.
    interrupted : bool
        Whether runs remain.
    """

    folder: str
    total: int
    before: int
    now: int
    failed: int
    interrupted: bool
