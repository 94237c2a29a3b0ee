"""The affinities by which a Job of a JobSet, or a LeaderWorkerSet group, has a domain to itself.

Sources: kubernetes-sigs/jobset and kubernetes-sigs/lws, pkg/webhooks/pod_webhook.go.
"""

from typing import Final

from ..kubernetes import jobset, lws
from ..kubernetes.affinity import Affinity, PodAffinity, PodAffinityTerm
from ..kubernetes.label_selectors import LabelSelector, LabelSelectorRequirement
from ..kubernetes.pod import Pod
from .owners import with_spec

# For each annotation, the label that identifies a group.
GROUP_LABELS: Final = {
    jobset.EXCLUSIVE: jobset.JOB_KEY,
    lws.EXCLUSIVE: lws.GROUP_KEY,
    lws.SUBGROUP_EXCLUSIVE: lws.SUBGROUP_KEY,
}


def exclusive_affinity(pod: Pod, level: str, label: str) -> Affinity:
    """Return a pod's affinity with terms for its own group, which replace any earlier terms on `label`."""
    affinity, labels = pod.spec.affinity or Affinity(), pod.metadata.labels
    near, apart = affinity.pod_affinity or PodAffinity(), affinity.pod_anti_affinity or PodAffinity()
    own_group = [LabelSelectorRequirement(key=label, operator="In", values=(labels[label],))]
    other_groups = [
        LabelSelectorRequirement(key=label, operator="Exists"),
        LabelSelectorRequirement(key=label, operator="NotIn", values=(labels[label],)),
    ]
    is_jobset = label == jobset.JOB_KEY
    if is_jobset and jobset.PRIORITY in labels:  # it repels the Jobs of its own priority, in all namespaces
        priority = (labels[jobset.PRIORITY],)
        other_groups.append(LabelSelectorRequirement(key=jobset.PRIORITY, operator="In", values=priority))

    def with_term(part: PodAffinity, requirements: list[LabelSelectorRequirement]) -> PodAffinity:
        term = PodAffinityTerm(
            label_selector=LabelSelector(match_expressions=tuple(requirements)),
            namespace_selector=LabelSelector() if is_jobset else None,
            topology_key=level,
        )
        terms = (*(old for old in part.required if not _reads(old, label)), term)
        return part.model_copy(update={"required_during_scheduling_ignored_during_execution": terms})

    parts = {"pod_affinity": with_term(near, own_group), "pod_anti_affinity": with_term(apart, other_groups)}
    return affinity.model_copy(update=parts)


def in_copied_group(pod: Pod, copy: int) -> Pod:
    """Return a pod as a member of a numbered copy of its exclusive group, which needs another domain."""
    for key, label in GROUP_LABELS.items():
        meta = pod.metadata
        level = meta.annotations.get(key)
        if level and label in meta.labels and jobset.NODE_SELECTOR not in meta.annotations:
            labels = meta.labels | {label: f"{meta.labels[label]}-{copy}"}
            pod = pod.model_copy(update={"metadata": meta.model_copy(update={"labels": labels})})
            unpinned = {name: value for name, value in pod.spec.node_selector.items() if name != level}
            pod = with_spec(pod, node_selector=unpinned, affinity=exclusive_affinity(pod, level, label))
    return pod


def _reads(term: PodAffinityTerm, label: str) -> bool:
    return bool(
        term.label_selector and any(item.key == label for item in term.label_selector.match_expressions)
    )
