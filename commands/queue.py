"""The `hints` and `queue` commands, which run recorded events through the scheduling queue."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

import click

from .help import Command
from .inputs import gates_option, harmless_option, kube_version_option, stdin_once
from .printing import Printing, pod_names, printing
from .stderr import note

if TYPE_CHECKING:
    from ..models.kubernetes.kube_version import KubeVersion


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow hints cases.jsonl
  kubestow hints cases.jsonl -o name
  kubestow hints cases.jsonl -o json
  kubestow hints cases.jsonl --feature-gates InPlacePodVerticalScaling=false
""",
)
@click.argument("cases", nargs=-1, required=True, metavar="CASES...", callback=stdin_once)
@printing("wide", "name", "json", names_help="the requeued pods", pods=True)
@gates_option
@kube_version_option
@harmless_option
def hints(
    cases: tuple[str, ...],
    printing: Printing,
    feature_gates: str,
    kube_version: KubeVersion,
    assume_harmless: tuple[str, ...],
) -> None:
    """Show which cluster events requeue which pods.

    CASES are JSON Lines files, optionally gzipped, or `-` for standard input. Each line {"id", "plugin",
    "pod", "old", "new", "objects"} asks whether the change from old to new requeues a pod that the plugin
    rejected.
    """
    from ..api.notes import dict_with_notes, merged_conditions
    from ..api.queueing import judge_cases
    from ..reports.diagnosis.hints import hints_report
    from ..reports.rounds.conditions import with_conditions

    results = judge_cases(cases, feature_gates, kube_version, assume_harmless)
    verdicts = [(case, verdict) for case, verdict, _ in results]
    view = printing.view(" ".join(cases), (case.pod for case, _ in verdicts))
    if printing.output == "json":
        for case, verdict, conditions in results:
            document = dict_with_notes({"id": case.name, **verdict.document()}, (), conditions)
            printing.emit(document, partial(hints_report, [(case, verdict)]), compact=True)
        return
    requeued = view.shown(case.pod.key for case, verdict in verdicts if verdict.queue)
    merged = merged_conditions(item for _, _, conditions in results for item in conditions)
    printing.emit(
        {}, lambda: with_conditions(hints_report(verdicts, view), merged), partial(pod_names, requeued)
    )


@click.command(
    cls=Command,
    epilog="""\b
Examples:
  kubestow queue script.yaml
  kubestow queue script.yaml -n default -o wide
  kubestow queue script.yaml -o json
  kubestow queue script.yaml --feature-gates SchedulerPopFromBackoffQ=false
  kubestow queue script.yaml --feature-gates SchedulerQueueingHints=false
""",
)
@click.argument("script")
@printing("wide", "name", "json", names_help="the pods still pending at the end", pods=True)
@gates_option
@kube_version_option
@harmless_option
def queue(
    script: str,
    printing: Printing,
    feature_gates: str,
    kube_version: KubeVersion,
    assume_harmless: tuple[str, ...],
) -> None:
    """Run a script through the scheduling queue.

    Shows the queue's contents after each step. SCRIPT is a JSON or YAML list of {"name", "objects", "trace"},
    or `-` for standard input. Each step has a time `at` in seconds and an `op`: event (old, new), pop, fail
    (pod, plugins, pending), bound (pod), activate (pod) or wait. Ticks and flushes run automatically.
    """
    from ..api.notes import merged_conditions, recorded_conditions
    from ..api.queueing import replay_script
    from ..reports.diagnosis.queue import left_in_queue, queue_report
    from ..reports.rounds.conditions import with_conditions

    documents, pods = replay_script(script, feature_gates, kube_version, note, assume_harmless)
    view = printing.view(script, pods)
    remaining = view.shown(key for document in documents for key in left_in_queue(document))
    merged = merged_conditions(item for each in documents for item in recorded_conditions(script, each))
    printing.emit(
        documents,
        lambda: with_conditions(queue_report(documents, view), merged),
        partial(pod_names, remaining),
    )
