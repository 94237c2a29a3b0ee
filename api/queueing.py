"""Run recorded events through the queueing hints (`kubestow hints`) or the queue (`kubestow queue`).

A *case* is a rejected pod with one change to an object. A *timeline* is a sequence of operations on the
scheduling queue, and a script file has one or more.
"""

from collections.abc import Callable, Sequence
from typing import Any

from ..framework.hints.registry import GROUP_HINTS, HINT_PLUGINS
from ..framework.hints.verdicts import Verdict, judge
from ..framework.queue.replay import replay
from ..instances.inputs.recordings import read_cases, read_timelines
from ..models.inputs.recordings import HintCase
from ..models.kubernetes.features import FeatureGates
from ..models.kubernetes.kube_version import KubeVersion
from ..models.kubernetes.pod import Pod


def judge_cases(
    files: Sequence[str], feature_gates: str, version: KubeVersion
) -> list[tuple[HintCase, Verdict]]:
    """Decide for each case whether its event requeues the pod."""
    gates = FeatureGates.parse(feature_gates)
    return [(case, judge(case, gates, version)) for case in read_cases(files, (*HINT_PLUGINS, *GROUP_HINTS))]


def replay_script(
    file: str, feature_gates: str, version: KubeVersion, note: Callable[[str], None]
) -> tuple[list[dict[str, Any]], list[Pod]]:
    """Return a document for each timeline of a script, and the pods of all."""
    gates = FeatureGates.parse(feature_gates)
    timelines = read_timelines(file)
    steps = [step for timeline in timelines for step in timeline.steps]
    rejectors = {plugin for step in steps for plugin in (*step.plugins, *step.pending)}
    for name in sorted(rejectors - {*HINT_PLUGINS, *GROUP_HINTS}):
        note(f"{name} has no queueing hints, so every event requeues its pods")
    documents = [replay(timeline, gates, version) for timeline in timelines]
    return documents, [pod for timeline in timelines for pod in timeline.pods()]
