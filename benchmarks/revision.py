"""The commit at which a benchmark is measured."""

import subprocess
from pathlib import Path
from typing import Final

ROOT: Final = Path(__file__).resolve().parent.parent
UNKNOWN: Final = "an unknown commit"

_NOT_MEASURED: Final = (":!docs", ":!tests", ":!*.md")
"""Git pathspecs of the files that no measurement depends on."""


def describe_revision(checkout: Path = ROOT) -> str:
    """Name the checkout's commit, and say whether the product or the benchmarks differ from it."""
    if not (checkout / ".git").exists():
        return UNKNOWN
    commit = _git(checkout, "rev-parse", "--short=8", "HEAD")
    changes = _git(checkout, "status", "--porcelain", "--untracked-files=normal", "--", *_NOT_MEASURED)
    return f"commit {commit} with uncommitted changes" if changes else f"commit {commit}"


def _git(checkout: Path, *arguments: str) -> str:
    return subprocess.check_output(["git", *arguments], cwd=checkout, text=True).strip()
