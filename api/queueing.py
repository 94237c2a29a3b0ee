"""Run recorded events through the queueing hints (`kubestow hints`) or the queue (`kubestow queue`).

A *case* is a rejected pod with one change to an object. A *timeline* is a sequence of operations on the
scheduling queue, and a script file has one or more.
"""

from collections.abc import Callable, Iterable, Sequence
from typing import Any

from ..framework.hints.registry import GROUP_HINTS, HINT_PLUGINS
from ..framework.hints.verdicts import Verdict, judge
from ..framework.queue.replay import replay
from ..instances.inputs.recordings import read_cases, read_timelines
from ..instances.parsing.timestamps import EPOCH
from ..models.conditions import general_causes
from ..models.ecosystem.rules import UnmodelledRules, cause_of
from ..models.inputs.recordings import HintCase
from ..models.kubernetes.features import FeatureGates
from ..models.kubernetes.kube_version import KubeVersion
from ..models.kubernetes.meta import KubeObject
from ..models.kubernetes.pod import Pod
from ..models.plan_model import VerdictCondition
from ..models.snapshot import Snapshot
from .notes import merged_conditions


def judge_cases(
    files: Sequence[str], feature_gates: str, version: KubeVersion, harmless: Sequence[str] = ()
) -> list[tuple[HintCase, Verdict, tuple[VerdictCondition, ...]]]:
    """Decide for each case whether its event requeues the pod."""
    gates = FeatureGates.parse(feature_gates)
    results = []
    for case in read_cases(files, (*HINT_PLUGINS, *GROUP_HINTS)):
        conditions = _conditions([case.pod], case.objects, (case.old, case.new), gates, harmless)
        results.append((case, judge(case, gates, version), conditions))
    return results


def replay_script(
    file: str,
    feature_gates: str,
    version: KubeVersion,
    note: Callable[[str], None],
    harmless: Sequence[str] = (),
) -> tuple[list[dict[str, Any]], list[Pod]]:
    """Return a document for each timeline of a script, and the pods of all."""
    gates = FeatureGates.parse(feature_gates)
    timelines = read_timelines(file)
    steps = [step for timeline in timelines for step in timeline.steps]
    rejectors = {plugin for step in steps for plugin in (*step.plugins, *step.pending)}
    for name in sorted(rejectors - {*HINT_PLUGINS, *GROUP_HINTS}):
        note(f"{name} has no queueing hints, so every event requeues its pods")
    documents = []
    for timeline in timelines:
        document = replay(timeline, gates, version)
        document.pop("conditions", None)  # a script may be the output of an earlier run
        pending = [pod for pod in timeline.pods() if not pod.spec.node_name]
        changed = [item for step in timeline.steps for item in (step.old, step.new)]
        if conditions := _conditions(pending, timeline.objects, changed, gates, harmless):
            document["conditions"] = [item.model_dump(mode="json") for item in conditions]
        documents.append(document)
    return documents, [pod for timeline in timelines for pod in timeline.pods()]


def _conditions(
    pods: Sequence[Pod],
    objects: Iterable[KubeObject],
    changed: Sequence[KubeObject | None],
    gates: FeatureGates,
    harmless: Sequence[str],
) -> tuple[VerdictCondition, ...]:
    """Return the unmodelled rules of pending pods, and of the objects whose change could requeue them."""
    settings = Snapshot(name="", now=EPOCH, feature_gates=gates, harmless=tuple(harmless))
    versions = [item for item in changed if item is not None]
    rules = UnmodelledRules(settings, (*objects, *versions))
    others = (item for item in versions if not isinstance(item, Pod) or item.spec.node_name)
    shared = [*general_causes(settings), *map(cause_of, UnmodelledRules(settings, others).all_names())]
    return merged_conditions(
        VerdictCondition(cause=cause, pods=(pod.key,))
        for pod in pods
        for cause in (*shared, *map(cause_of, rules.names(pod)))
    )
