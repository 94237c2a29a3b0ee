"""Build the steps of `suggest` that relax the subject's spread, affinity, selectors or tolerations.

The *subject* is the pending pod or group in question. A *reason* is one rule that applies to it, and to
*lift* a reason is to remove that rule (`why.reasons`). `Step` explains the fields of a step.
"""

from __future__ import annotations

from dataclasses import replace
from typing import TYPE_CHECKING, Any, Final

from ...diagnosis.edits import SPREAD, at, on_specs, set_to
from ...diagnosis.why.reasons import reasons_of
from ...diagnosis.why.reasons.flavors import flavor_labels
from ...diagnosis.why.reasons.origins import origin_of
from ...diagnosis.why.spread_counts import spread_counts
from ...framework.rules.spread import hard_constraints
from ...models.fix_ranking import CONTROL_PLANE
from ...models.inputs import step_costs
from ...models.kubernetes.affinity import Affinity
from ...models.kubernetes.node import HOSTNAME
from ...models.kubernetes.queueing import UNQUEUED
from ...models.lifecycle.adoption import is_adopted
from ...models.lifecycle.daemons import is_daemon
from ...models.lifecycle.node_states import (
    ARCH,
    FARGATE,
    NO_NETWORK,
    OS,
    STARTING,
    UNINITIALISED,
    issue_of_taint,
    platform_value,
    role_of,
    role_of_mark,
)
from ...models.lifecycle.owners import owner_key
from ...models.lifecycle.platforms import selected_values
from ...models.node_matching import first_untolerated, selects
from .corrections import correction_of
from .step import Step
from .workload_steps import flavor_steps

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from ...diagnosis.why.reasons.base import Reason
    from ...framework.index.podinfo import PodInfo
    from ...framework.rules.spread import SpreadConstraint
    from ...models.kubernetes.pod import Pod, TopologySpreadConstraint
    from .step import StepInputs

_REVISION_LABEL: Final = "pod-template-hash"
"""The label that distinguishes the pods of a Deployment's revisions."""
_STEP_KIND_BY_REASON: Final = {
    "taint": step_costs.TOLERATION,
    "nodeSelector": step_costs.NODE_SELECTOR,
    "nodeAffinity": step_costs.NODE_AFFINITY,
    "podAffinity": step_costs.POD_AFFINITY,
    "podAntiAffinity": step_costs.POD_ANTI_AFFINITY,
    "topologySpread": step_costs.SCHEDULE_ANYWAY,
}
"""Maps each kind of reason that one step can remove to the kind of that step."""


def pod_steps(inputs: StepInputs) -> Iterator[Step]:
    """Yield the steps that change the subject's own spec. A rule that its pods share gives one step."""
    subject = inputs.subject
    for_flavors = {step.text: step for step in flavor_steps(inputs)}
    yield from for_flavors.values()
    for info in subject.representatives:  # one pod of each class
        yield from _spread_steps(inputs, info)
    for reason in reasons_of(subject):
        for rule in reason.merged_rules or (reason,):
            yield from (step for step in _lifting_steps(inputs, rule) if step.text not in for_flavors)


def changes_spread_counts(
    inputs: StepInputs, pods: Iterable[int], honours: Callable[[SpreadConstraint], bool]
) -> bool:
    """Whether one of `pods` has a hard spread constraint for which `honours` is true.

    Callers use this to tell whether a step can change the nodes that such a constraint counts.
    """
    cluster = inputs.subject.cluster
    return any(honours(constraint) for i in pods for constraint in hard_constraints(cluster, i))


def honours_taints(constraint: SpreadConstraint) -> bool:
    """Whether a constraint excludes nodes whose taints a pod does not tolerate."""
    return constraint.taints_policy == "Honor"


def _honours_affinity(constraint: SpreadConstraint) -> bool:
    return constraint.affinity_policy == "Honor"


# -- rules that are lifted --


def _lifting_steps(inputs: StepInputs, reason: Reason) -> Iterator[Step]:
    """Yield the steps that correct the rule of a reason, and that remove it, if there are such steps."""
    step_kind = _STEP_KIND_BY_REASON.get(reason.kind)
    if step_kind is None or not _is_in_template(inputs, reason):
        return
    # A taint belongs to a node, but the step adds a toleration to the subject.
    changed_object = inputs.subject.name if reason.kind == "taint" else reason.object
    # Allowing more nodes can add domains to a spread constraint, which may make the pod harder to place.
    may_harm = False
    if reason.kind == "taint":
        may_harm = changes_spread_counts(inputs, pods_with_profile(inputs), honours_taints)
    elif reason.kind in ("nodeSelector", "nodeAffinity"):
        may_harm = changes_spread_counts(inputs, pods_with_profile(inputs), _honours_affinity)
    elif reason.kind == "topologySpread":  # nodes without its key now count in the other constraints
        may_harm = any(
            len(hard_constraints(inputs.subject.cluster, i)) > 1 for i in pods_with_profile(inputs)
        )
    elif reason.kind == "podAffinity":  # if more pods match, it may no longer be the first of its kind
        may_harm = any(len(info.terms.required_affinity) > 1 for info in inputs.subject.infos)
    requeues = reason.kind == "nodeSelector" and any(
        (info.pod.spec.queueing or UNQUEUED).lacks_flavor for info in inputs.subject.infos
    )
    removal = Step(
        kind=step_kind,
        object=changed_object,
        text=_removal_text(reason),
        series=f"{step_kind} {reason.object} {reason.field} {reason.text}",
        subject_only=True,
        lift=reason.lift,
        via_controller=requeues,
        drawback=CONTROL_PLANE if reason.kind == "taint" and _opens_control_plane(inputs, reason) else None,
        may_harm=may_harm,
        may_harm_subject=may_harm,
    )
    if correction := correction_of(inputs.subject, reason):
        yield replace(removal, text=correction.text, lift=correction.lift, supplies=True)
    if _may_be_removed(inputs, reason):
        yield replace(removal, level=2 if correction else 1)


def _opens_control_plane(inputs: StepInputs, taint: Reason) -> bool:
    """Whether a taint keeps the subject off the control plane, although it may select a worker."""
    if role_of_mark(taint.facts["key"], taint.facts["value"]) != "control-plane":
        return False
    workers = (node for node in inputs.snapshot.nodes if role_of(node) is None)
    return any(selects(inputs.subject.infos[0].pod, node) for node in workers)


def _is_in_template(inputs: StepInputs, reason: Reason) -> bool:
    """Whether the subject's owner could change a rule by editing the pod template."""
    if reason.kind == "nodeAffinity" and any(is_daemon(info.pod) for info in inputs.subject.representatives):
        return False  # the controller pins the pod to its node; the term is not in the template
    return not (origin_of(inputs.subject, reason) or _comes_from_admission(inputs, reason))


def _may_be_removed(inputs: StepInputs, reason: Reason) -> bool:
    """Whether a rule is the subject's own, and its pods would also start without it."""
    representatives = inputs.subject.representatives
    if reason.kind in ("nodeSelector", "nodeAffinity"):
        is_platform = reason.facts.get("key", "").removeprefix("beta.") in (OS, ARCH)  # the images need it
        return not (is_platform or _selects_flavor(inputs, reason) or _selects_its_data(inputs, reason))
    if reason.kind == "topologySpread":
        return "constraint" in reason.facts  # otherwise it is the scheduler's default, not the pod's
    return reason.kind != "taint" or all(_runs_despite(inputs, info.pod, reason) for info in representatives)


def _comes_from_admission(inputs: StepInputs, reason: Reason) -> bool:
    """Whether the templates lack a rule of their pods, so that a RuntimeClass or a webhook has added it.

    Only ReplicaSets and Jobs are sure to have the template from which their pods were created.
    """

    def template_lacks_rule(pod: Pod) -> bool:
        if owner_key(pod)[0] not in ("ReplicaSet", "Job") or inputs.owners.lacks_replica_set(pod):
            return False
        if (template := inputs.owners.template(pod)) is None or is_adopted(pod):
            return False
        spec, affinity = template.spec, template.spec.affinity or Affinity()
        parts = {
            "nodeSelector": reason.facts.get("key") in spec.node_selector,
            "nodeAffinity": spec.required_node_affinity,
            "podAffinity": affinity.pod_affinity,
            "podAntiAffinity": affinity.pod_anti_affinity,
            "topologySpread": spec.topology_spread_constraints,
        }
        return not parts.get(reason.kind, True)

    return all(template_lacks_rule(info.pod) for info in inputs.subject.representatives)


def _selects_its_data(inputs: StepInputs, reason: Reason) -> bool:
    """Whether a rule names the node of a pod with a hostPath, whose data no other node has."""
    volumes = (volume for info in inputs.subject.representatives for volume in info.pod.spec.volumes)
    return reason.facts.get("key") in (HOSTNAME, "metadata.name") and any(each.host_path for each in volumes)


def _runs_despite(inputs: StepInputs, pod: Pod, taint: Reason) -> bool:
    """Whether a pod that tolerates a taint would also start on the nodes that have it."""
    key, value = taint.facts["key"], taint.facts["value"]
    if issue := issue_of_taint(key, value):
        # Only agents on the host's network, which set a node up, run that early.
        return issue in (UNINITIALISED, STARTING, NO_NETWORK) and pod.spec.host_network
    if role_of_mark(key, value) == "virtual":  # a pod must be made for its provider; Fargate takes no others
        return (key, value) != FARGATE and any(role_of_mark(*item) for item in pod.spec.node_selector.items())
    if key == ARCH:  # as on GKE, for pods whose images are not known to support Arm
        return value in selected_values(pod, ARCH)
    cluster = inputs.subject.cluster
    systems = {platform_value(cluster.nodes[cluster.node_index[name]], OS) for name in taint.facts["nodes"]}
    return systems != {"windows"} or "windows" in selected_values(pod, OS)


def _removal_text(reason: Reason) -> str:
    """Describe the step that removes a rule."""
    if reason.kind == "taint":
        facts = reason.facts
        value = f"={facts['value']}" if facts["value"] else ""
        return f"tolerate {facts['key']}{value}:{facts['effect']}"
    if reason.kind == "topologySpread":
        return f"whenUnsatisfiable ScheduleAnyway for {reason.text}"
    return f"without {reason.text}"


def _selects_flavor(inputs: StepInputs, reason: Reason) -> bool:
    """Whether a rule keeps a pod on the nodes of its queue's flavors.

    Such a rule must stay, because on other nodes the pod would not be charged to any quota.
    """
    flavor_keys = {key for labels in flavor_labels(inputs.subject) for key, _ in labels}
    is_whole_affinity = "key" not in reason.facts  # as opposed to a requirement on one label
    return bool(flavor_keys) and (is_whole_affinity or reason.facts["key"] in flavor_keys)


def pods_with_profile(inputs: StepInputs) -> list[int]:
    """Return the subject's pods that have a scheduler profile; the rules of the others are unknown."""
    profiles = inputs.subject.cluster.profiles
    return [info.index for info in inputs.subject.infos if info.scheduler in profiles]


# -- topology spread --


def _spread_steps(inputs: StepInputs, info: PodInfo) -> Iterator[Step]:
    """Yield the steps that change a spread constraint but keep it hard."""
    cluster, constraints = inputs.subject.cluster, info.pod.spec.topology_spread_constraints
    if info.scheduler not in cluster.profiles or not constraints:
        return
    for parsed in hard_constraints(cluster, info.index):
        key = parsed.topology_key
        for kind, level, text, (field, value) in _spread_edits(
            inputs, info, constraints[parsed.index], parsed
        ):
            # Counting fewer pods or nodes can also lower the minimum.
            may_harm = kind in (step_costs.MATCH_LABEL_KEYS, step_costs.NODE_TAINTS_POLICY)
            change = at(field, set_to(value), topology_key=key, is_hard=True)
            yield Step(
                kind=kind,
                object=inputs.class_name(info),
                text=f"{text} over {key}",
                units=level if kind == step_costs.MAX_SKEW else 1,
                series=f"{kind} {info.key} {parsed.index}",
                level=level,
                subject_only=True,
                lift=on_specs(inputs.subject.keys_of_class(info), SPREAD, change),
                may_harm=may_harm,
                may_harm_subject=may_harm,
            )


def _spread_edits(
    inputs: StepInputs, info: PodInfo, constraint: TopologySpreadConstraint, parsed: SpreadConstraint
) -> Iterator[tuple[str, int, str, tuple[str, Any]]]:
    """Yield the kind, level, text and changed field, with its value, of each step."""
    cluster = inputs.subject.cluster
    if (old := parsed.min_domains) > 1:
        # Down to the eligible domains; then to 1, which also suits other steps that leave fewer of them.
        domains = len(spread_counts(cluster, info.index, parsed.index)["domains"])
        for level, new in enumerate((domains, 1) if 1 < domains < old else (1,), start=1):
            yield step_costs.MIN_DOMAINS, level, f"minDomains {new} instead of {old}", ("min_domains", new)
    for level in range(1, inputs.costs.max_skew + 1):
        new = parsed.max_skew + level
        yield step_costs.MAX_SKEW, level, f"maxSkew {new} instead of {parsed.max_skew}", ("max_skew", new)
    if _REVISION_LABEL in info.labels and constraint.label_selector and not _mentions_revision(constraint):
        keys = ("match_label_keys", (*constraint.match_label_keys, _REVISION_LABEL))
        yield step_costs.MATCH_LABEL_KEYS, 1, f"matchLabelKeys {_REVISION_LABEL} for the spread", keys
    taints = tuple({taint for node in cluster.nodes for taint in node.spec.taints})
    if not honours_taints(parsed) and first_untolerated(taints, info.pod.spec.tolerations, cluster.gates):
        policy = ("node_taints_policy", "Honor")
        yield step_costs.NODE_TAINTS_POLICY, 1, "nodeTaintsPolicy Honor for the spread", policy


def _mentions_revision(constraint: TopologySpreadConstraint) -> bool:
    """Whether any field of a constraint, such as its selector or matchLabelKeys, names the revision label."""
    return _REVISION_LABEL in str(constraint.to_manifest())
