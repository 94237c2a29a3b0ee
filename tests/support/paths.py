"""Where the tests find the repository's own files."""

import os
from pathlib import Path

TESTS = Path(__file__).parents[1]
ROOT = TESTS.parent
DATA = TESTS / "data"
EXTERNAL_DATA = Path(os.environ.get("KUBESTOW_DATA") or ROOT / ".cache" / "data").resolve()
"""Public traces that are not bundled. Tests that need a missing one are skipped."""
