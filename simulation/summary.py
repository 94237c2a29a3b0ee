"""The summary document of a simulation."""

from collections.abc import Mapping
from typing import Any

from ..framework.queue.clock import SECOND
from ..models.inputs.scenario import Scenario
from ..models.results.wait_bound import with_distances
from .engine import Simulation
from .job_statistics import job_statistics


def document_of(scenario: Scenario, runs: Mapping[str, Simulation]) -> dict[str, Any]:
    """Return the document of `kubestow simulate`: the result of each scheduler's run of a scenario."""
    return {
        "scenario": scenario.name,
        "title": scenario.title,
        "seconds": scenario.duration / SECOND,
        "seed": scenario.seed,
        **({"warmUpSeconds": scenario.warm_up / SECOND} if scenario.warm_up else {}),
        "runs": with_distances({name: summary(run) for name, run in runs.items()}),
    }


def summary(run: Simulation) -> dict[str, Any]:
    """Return the result of a run.

    These keys need explaining:

    - `jobs` has the statistics by which to compare schedulers (`job_statistics`).
    - `pods` counts the objects that were created without a node, including replacements. `deleted` ones were
      never bound.
    - `timeToSchedule` repeats three percentiles of the jobs' waits.
    - `attempts.wasted` are the scheduling attempts that did not bind their pod.
    - `violations` are the evictions that violated a PodDisruptionBudget.
    - `fallbacks` are the pods bound with a spread constraint that fell back to a soft one (KEP-3990).
    - `rounds` is the number of rounds that an optimal or a user's scheduler planned, and `provenRounds`
      that of the optimal ones that were proven within their limit.
    - `knowsRunTimes` marks a built-in scheduler that reads the exact run times.
    - `tiers` has the samples of users' tiers, if there are any.
    - `hints` counts queueing hints, which decide whether an event requeues a pending pod. kube-scheduler
      would call `asked` of them, and `queue` of those requeue the pod. The simulator calls only `run`,
      because equivalent pods share one call.
    """
    record, queue_counts = run.record, run.world.queue.counts
    jobs = job_statistics(run.world)
    return {
        "seconds": run.world.clock.now / SECOND,
        "jobs": jobs,
        "pods": {
            "created": record.created,
            "scheduled": len(record.waits),
            "waiting": record.waiting,
            "deleted": record.deleted_unbound,
        },
        "timeToSchedule": {name: jobs["waitSeconds"][name] for name in ("p50", "p99", "max")},
        "attempts": {"total": sum(record.metrics.attempts.values()), "wasted": record.wasted},
        **record.totals(),
        "rounds": record.rounds,
        **({} if record.proven_rounds is None else {"provenRounds": record.proven_rounds}),
        **({"knowsRunTimes": True} if record.knows_run_times else {}),
        **({"waitBound": record.wait_bound.document()} if record.wait_bound else {}),
        "hints": {
            "asked": sum(queue_counts.hints.values()),
            "queue": sum(
                n for (_plugin, _event, verdict), n in queue_counts.hints.items() if verdict != "QueueSkip"
            ),
            "run": queue_counts.evaluations,
        },
        "notes": record.notes,
        **({"tiers": tiers} if (tiers := run.tier_samples.document()) else {}),
    }
