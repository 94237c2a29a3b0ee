"""Rounds that were once solved wrongly, or hard to prove; the first lines of each file say why."""

import pytest
from support.assertions.plans import check_optimal
from support.builders.core import NOW
from support.paths import DATA

from kubestow.instances.manifests import parse_snapshot

FILES = sorted((DATA / "regressions").glob("*.yaml"))


@pytest.mark.slow
@pytest.mark.parametrize("file", FILES, ids=lambda file: file.stem)
def test_regression_round_is_solved_optimally(file):
    check_optimal(parse_snapshot([(file.name, file.read_bytes())], name=file.stem, now=NOW))


def test_regression_files_exist():
    assert FILES
