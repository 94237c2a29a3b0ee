"""Run the steps around the search on a file, with the `kubestow` on the path.

Each step waits for a line of input, and prints its name, CPU seconds and peak memory as a line of JSON.
Greedy's plan stands in for the search's, so that every checkout builds and replays the same one. Code that
has moved is imported by the path that every release has.
"""

import gc
import json
import resource
import sys
from collections.abc import Callable
from functools import partial
from importlib import import_module
from importlib.util import find_spec
from time import process_time
from typing import TYPE_CHECKING, TypeVar

import kubestow as ks
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.models.plan import Stats
from kubestow.outcomes.document import build_plan
from kubestow.outcomes.outcome import Outcome, SolvedRound
from kubestow.outcomes.replay import replay
from kubestow.solver.baseline import greedy_outcome
from kubestow.solver.node_relaxation.program import build_program
from kubestow.solver.search import array_search

if TYPE_CHECKING:
    from kubestow.encoders.problem import Problem

T = TypeVar("T")
DEFAULT_TIME_LIMIT = 60


def main() -> None:
    def step(name: str, run: Callable[[], T]) -> T:
        input()
        start = process_time()
        result = run()
        seconds, mib = process_time() - start, resource.getrusage(resource.RUSAGE_SELF).ru_maxrss / 1024
        gc.freeze()  # so that no step pays for collecting the objects of earlier ones
        print(json.dumps([name, seconds, mib]), flush=True)
        return result

    snapshot = step("reading", lambda: ks.load(sys.argv[1]).snapshot)
    cluster = step("indexing", lambda: build_cluster(snapshot))
    problem = step("classes", lambda: build_problem(cluster))
    model = step("array model", lambda: vars(array_search)["array_model"](problem))
    step("relaxation", lambda: build_program(model))
    outcome, value = step("greedy", lambda: greedy_outcome(cluster))
    stats = Stats(verified=True, admissible=outcome.admissible)
    plan = step("plan", lambda: build_plan(cluster, outcome, value, None, "greedy", stats))
    end = step("replay", lambda: replay(cluster, plan))
    summary = import_module("kubestow.diagnosis.causes.summary")
    step("root causes", lambda: summary.pending_causes(SolvedRound(plan, outcome, cluster, end)))
    if find_spec("kubestow.solver.preferences"):  # older releases have no such pass
        step("preferences", _preference_pass(problem, outcome))


def _preference_pass(problem: "Problem", outcome: Outcome) -> Callable[[], None]:
    """Return the search for preferences on the admissible part of an outcome, with its default time."""
    from kubestow.outcomes.objective import evaluate_outcome
    from kubestow.runtime.deadline import NEVER
    from kubestow.runtime.timetable import preference_seconds
    from kubestow.solver.decoder.decoding import salvage
    from kubestow.solver.options import SolveOptions
    from kubestow.solver.polish.candidate import EditablePlan
    from kubestow.solver.polish.relocation import relocate

    array_search.new_local_search(problem, SolveOptions(), NEVER)  # the pass reuses the search's arrays
    admissible = outcome.without_roles(
        salvage(problem, outcome.moves, outcome.allocations), outcome.allocations
    )
    plan = EditablePlan(problem.cluster, admissible, evaluate_outcome(problem.cluster, admissible), "none")
    return partial(relocate, plan, {}, preference_seconds(DEFAULT_TIME_LIMIT), problem)


if __name__ == "__main__":
    main()
