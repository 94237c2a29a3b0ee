"""`solve` reports the work of each search method."""

import json
import re

from click.testing import CliRunner
from support.assertions.plans import OPTIONS
from support.builders.core import cluster, node, pod

from kubestow.cli import main
from kubestow.solver.api import solve

COMMAND = ["solve", "zone-spread-dead-end", "--work-limit", "20"]


def test_json_and_verbose_output_list_the_same_methods():
    result = CliRunner().invoke(main, [*COMMAND, "-v", "-o", "json"])
    methods = json.loads(result.stdout)["stats"]["methods"]
    assert all(method.keys() == {"name", "seconds", "turns", "plans", "bounds"} for method in methods)
    assert sum(method["plans"] for method in methods) > 0
    lines = re.findall(r"  (.+): [\d.]+ s in (\d+) turns?, (\d+) better plans?, (\d+) better", result.stderr)
    assert lines == [(m["name"], str(m["turns"]), str(m["plans"]), str(m["bounds"])) for m in methods]


def test_json_has_no_methods_if_greedy_is_optimal():
    assert "methods" not in solve(cluster(node("a"), pod("p")), OPTIONS).stats.model_dump()
