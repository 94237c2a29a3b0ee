"""Name the processes of a scheduler that end before its run does.

Only its parent learns how a background process has ended, so this is evidence for a loss, never a failure.
"""

from __future__ import annotations

import os
from contextlib import suppress
from pathlib import Path
from typing import Final

_MAX_WORDS: Final = 3
_MAX_NAMES: Final = 3


class EarlyExits:
    """Follows the processes of a group, other than its `launcher`. Without Linux's /proc, it finds none."""

    def __init__(self, group: int | None, launcher: int) -> None:
        self._group, self._launcher = group, launcher
        self._running: dict[int, str] = {}
        self._ended: dict[str, None] = {}

    def poll(self) -> None:
        """Look at the processes."""
        running = {}
        for folder in Path("/proc").glob("[0-9]*"):
            pid = int(folder.name)
            with suppress(OSError):  # it has just ended
                is_member = pid != self._launcher and os.getpgid(pid) == self._group
                if is_member and (name := _short_command((folder / "cmdline").read_bytes())):
                    running[pid] = name
        self._ended |= {name: None for pid, name in self._running.items() if pid not in running}
        self._running = running

    def names(self) -> list[str]:
        """Return the last commands that have ended, and have not started again."""
        return [name for name in self._ended if name not in self._running.values()][-_MAX_NAMES:]


def _short_command(command_line: bytes) -> str:
    """Return a command's first words, up to a long option, whose value may be secret; empty for a zombie."""
    words = command_line.partition(b"\0--")[0].decode(errors="replace").replace("\0", " ").split()
    return " ".join([os.path.basename(word) for word in words if not word.startswith("-")][:_MAX_WORDS])
