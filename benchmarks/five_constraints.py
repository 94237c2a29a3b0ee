"""Run the bundled study five-constraints, and write its table and figure into the manual.

`make five-constraints` runs this module. Under its work limit, only the CPU time depends on the machine.
"""

from __future__ import annotations

import re
import resource
import subprocess
import sys
import tempfile
from pathlib import Path

import kubestow as ks

DOCS = Path(__file__).parent.parent / "docs"
NAME = "five-constraints"


def main() -> None:
    """Run the study into the folder that the argument names, or into a temporary one."""
    with tempfile.TemporaryDirectory() as temporary:
        folder = sys.argv[1] if sys.argv[1:] else temporary
        command = Path(sys.executable).with_name("kubestow")
        subprocess.run([command, "study", NAME, "--into", folder, "--workers", "1"], check=True)
        usage = resource.getrusage(resource.RUSAGE_CHILDREN)
        print(f"CPU time: {usage.ru_utime + usage.ru_stime:.0f} s")
        study = ks.Study.load(folder)
        study.plot(DOCS / "img" / f"{NAME}.svg", "effects")
        table = study.tables(table="effects").split("\n\n", 1)[1]  # without its title
    page = DOCS / f"{NAME}.md"
    marked = re.compile(r"(?s)(?<=<!-- effects: begin -->\n).*(?=<!-- effects: end -->)")
    page.write_text(marked.sub(lambda _: f"\n{table}\n", page.read_text(encoding="utf-8")), encoding="utf-8")


if __name__ == "__main__":
    main()
