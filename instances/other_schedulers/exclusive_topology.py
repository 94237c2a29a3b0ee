"""Apply the exclusive topology of JobSets and LeaderWorkerSets to new pods.

The operators' webhooks give affinities to the leader, and pin the other pods to its domain once it is bound.
Here every new pod gets the affinities, so that one round can place the whole group.
"""

from ...models.imposed_rules import ImposedRule
from ...models.kubernetes import jobset, lws
from ...models.kubernetes.affinity import Affinity
from ...models.kubernetes.annotations import NEEDS_ADMISSION
from ...models.kubernetes.pod import Pod
from ...models.lifecycle.exclusive_domains import GROUP_LABELS, exclusive_affinity
from .translation import Translation


def translate(translation: Translation) -> None:
    """Apply the webhooks to the pending pods that have not passed them."""
    if translation.metadata_keys.isdisjoint(GROUP_LABELS):
        return
    for pod in translation.pods:
        labels, annotations = pod.metadata.labels, pod.metadata.annotations
        if pod.spec.node_name or jobset.NODE_SELECTOR in annotations:
            continue
        if jobset.JOB_KEY in labels and jobset.PRIORITY not in labels:
            translation.label(pod, jobset.PRIORITY, str(pod.priority))
        for key, label in GROUP_LABELS.items():
            if not (level := annotations.get(key)):
                continue
            is_excluded_leader = label == lws.SUBGROUP_KEY and labels.get(lws.WORKER_INDEX) == "0"
            if label in labels:
                _add_terms(translation, translation.current(pod), level, label)
            elif not is_excluded_leader:
                translation.caveat(f"not modelled: {key} of pods without the label {label}", [pod])


def _add_terms(translation: Translation, pod: Pod, level: str, label: str) -> None:
    affinity = pod.spec.affinity or Affinity()
    parts = (affinity.pod_affinity, affinity.pod_anti_affinity)
    has_terms = all(part and any(term.topology_key == level for term in part.required) for part in parts)
    follows_leader = level in pod.spec.node_selector and NEEDS_ADMISSION not in pod.metadata.annotations
    origin = "its exclusive topology"
    if follows_leader:
        translation.impose(pod, ImposedRule("nodeSelector", level, origin))
    else:
        translation.impose(
            pod, ImposedRule("podAffinity", level, origin), ImposedRule("podAntiAffinity", level, origin)
        )
    if not (has_terms or follows_leader):
        translation.edit(pod, affinity=exclusive_affinity(pod, level, label))
