"""The study files that ship with kubestow, and run by name."""

from __future__ import annotations

from pathlib import Path


def locate(argument: str | Path) -> str | Path:
    """Return the file of the bundled study that `argument` names, unless it is a file itself."""
    bundled = {file.stem: file for file in Path(__file__).parent.glob("*.yaml")}
    return argument if Path(argument).is_file() else bundled.get(str(argument), argument)
