"""Build the steps of `suggest` that relax the subject's spread, affinity, selectors or tolerations.

The *subject* is the pending pod or group in question. A *reason* is one rule that applies to it, and to
*lift* a reason is to remove that rule (`why.reasons`). `Step` explains the fields of a step.
"""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING, Any, Final

from ....framework.index.taints import HARD_EFFECTS, tolerates
from ....framework.rules.spread import hard_constraints
from ....models.inputs import step_costs
from ....models.lifecycle.daemons import is_daemon
from ..why.reasons import reasons_of
from ..why.reasons.base import on_specs
from .step import Step

if TYPE_CHECKING:
    from collections.abc import Callable, Iterable, Iterator

    from ....framework.index.podinfo import PodInfo
    from ....framework.rules.spread import SpreadConstraint
    from ....models.kubernetes.pod import PodSpec, TopologySpreadConstraint
    from ..why.reasons import Reason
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
    for info in subject.representatives:  # one pod of each class
        yield from _max_skew_steps(inputs, info)
    for reason in reasons_of(subject):
        for rule in reason.merged_rules or (reason,):
            yield from _lifting_steps(inputs, rule)
    for info in subject.representatives:
        yield from _narrower_count_steps(inputs, info)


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
    """Yield the step that removes the rule of a reason, if there is such a step and it is enabled."""
    step_kind = _STEP_KIND_BY_REASON.get(reason.kind)
    cost = None if step_kind is None else inputs.costs.of(step_kind)
    if step_kind is None or cost is None or not _may_be_removed(inputs, reason):
        return
    # A taint belongs to a node, but the step adds a toleration to the subject.
    changed_object = inputs.subject.name if reason.kind == "taint" else reason.object
    # Allowing more nodes can add domains to a spread constraint, which may make the pod harder to place.
    may_harm = False
    if reason.kind == "taint":
        may_harm = changes_spread_counts(inputs, pods_with_profile(inputs), honours_taints)
    elif reason.kind in ("nodeSelector", "nodeAffinity"):
        may_harm = changes_spread_counts(inputs, pods_with_profile(inputs), _honours_affinity)
    yield Step(
        kind=step_kind,
        object=changed_object,
        text=_removal_text(reason),
        cost=cost,
        series=f"{step_kind} {reason.object} {reason.field} {reason.text}",
        subject_only=True,
        lift=reason.lift,
        may_harm=may_harm,
        may_harm_subject=may_harm,
    )


def _may_be_removed(inputs: StepInputs, reason: Reason) -> bool:
    """Whether the subject's owner could remove a rule by editing the pod template."""
    representatives = inputs.subject.representatives
    if reason.kind == "nodeAffinity" and any(is_daemon(info.pod) for info in representatives):
        return False  # the controller pins the pod to its node; the term is not in the template
    if reason.kind in ("nodeSelector", "nodeAffinity"):
        return not _selects_flavor(inputs, reason)
    if reason.kind == "topologySpread":
        if "constraint" not in reason.facts:
            return False  # the scheduler's default, not the pod's
        return all(_may_be_soft(info, reason.facts["constraint"]) for info in representatives)
    return True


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
    queueings = (info.pod.spec.queueing for info in inputs.subject.representatives)
    # Each entry of `charges` lists the flavors that are alternatives, each with its node labels.
    choices = (alternatives for queueing in queueings if queueing for alternatives in queueing.charges)
    flavor_keys = {
        key for alternatives in choices for charge in alternatives for key, _ in charge.node_labels
    }
    is_whole_affinity = "key" not in reason.facts  # as opposed to a requirement on one label
    return bool(flavor_keys) and (is_whole_affinity or reason.facts["key"] in flavor_keys)


def _may_be_soft(info: PodInfo, index: int) -> bool:
    """Whether a pod's spread constraint at `index` may become soft (ScheduleAnyway).

    The API allows only one soft constraint for each topology key.
    """
    constraints = info.pod.spec.topology_spread_constraints
    key = constraints[index].topology_key if index < len(constraints) else ""
    return not any(item.topology_key == key and not item.is_hard for item in constraints)


def pods_with_profile(inputs: StepInputs) -> list[int]:
    """Return the subject's pods that have a scheduler profile; the rules of the others are unknown."""
    profiles = inputs.subject.cluster.profiles
    return [info.index for info in inputs.subject.infos if info.scheduler in profiles]


# -- topology spread --


def _max_skew_steps(inputs: StepInputs, info: PodInfo) -> Iterator[Step]:
    """Yield a series of steps for each hard spread constraint: maxSkew + 1, + 2, ..., at a growing cost."""
    cost = inputs.costs.of(step_costs.MAX_SKEW)
    constraints = info.pod.spec.topology_spread_constraints
    if cost is None or info.scheduler not in inputs.subject.cluster.profiles or not constraints:
        return
    max_increase = inputs.costs.max_skew
    for parsed in hard_constraints(inputs.subject.cluster, info.index):
        constraint = constraints[parsed.index]  # as written in the spec
        pod_keys = inputs.subject.keys_of_class(info)
        pod_names = inputs.class_name(info)
        for increase in range(1, max_increase + 1):
            max_skew = constraint.max_skew + increase
            yield Step(
                kind=step_costs.MAX_SKEW,
                object=pod_names,
                text=f"maxSkew {max_skew} instead of {constraint.max_skew} over {constraint.topology_key}",
                cost=cost * increase,
                series=f"{step_costs.MAX_SKEW} {info.key} {parsed.index}",
                level=increase,
                subject_only=True,
                lift=on_specs(pod_keys, partial(_with_fields, parsed.index, {"max_skew": max_skew})),
            )


def _narrower_count_steps(inputs: StepInputs, info: PodInfo) -> Iterator[Step]:
    """Yield the steps that keep a spread constraint hard, but narrow what it counts.

    One counts only the pods of this Deployment revision. The other counts only the nodes whose taints the pod
    tolerates.
    """
    cluster, spec = inputs.subject.cluster, info.pod.spec
    if info.scheduler not in cluster.profiles or not spec.topology_spread_constraints:
        return
    has_revision = _REVISION_LABEL in info.labels
    taints = {taint for node in cluster.nodes for taint in node.spec.taints if taint.effect in HARD_EFFECTS}
    has_untolerated_taint = not all(
        any(tolerates(t, taint, cluster.gates) for t in spec.tolerations) for taint in taints
    )
    for parsed in hard_constraints(cluster, info.index):
        constraint = spec.topology_spread_constraints[parsed.index]
        options = []  # the kind, text and changed fields of each step
        if has_revision and constraint.label_selector and not _mentions_revision(constraint):
            keys: dict[str, Any] = {"match_label_keys": (*constraint.match_label_keys, _REVISION_LABEL)}
            options.append((step_costs.MATCH_LABEL_KEYS, f"matchLabelKeys {_REVISION_LABEL}", keys))
        if has_untolerated_taint and not honours_taints(parsed):
            policy = {"node_taints_policy": "Honor"}
            options.append((step_costs.NODE_TAINTS_POLICY, "nodeTaintsPolicy Honor", policy))
        for kind, text, fields in options:
            if (cost := inputs.costs.of(kind)) is not None:
                yield Step(
                    kind=kind,
                    object=inputs.class_name(info),
                    text=f"{text} for the spread over {constraint.topology_key}",
                    cost=cost,
                    series=f"{kind} {info.key} {parsed.index}",
                    subject_only=True,
                    lift=on_specs(
                        inputs.subject.keys_of_class(info), partial(_with_fields, parsed.index, fields)
                    ),
                    may_harm=True,  # counting fewer pods or nodes can also lower the minimum
                    may_harm_subject=True,
                )


def _mentions_revision(constraint: TopologySpreadConstraint) -> bool:
    """Whether any field of a constraint, such as its selector or matchLabelKeys, names the revision label."""
    return _REVISION_LABEL in str(constraint.to_manifest())


def _with_fields(index: int, fields: dict[str, Any], spec: PodSpec) -> dict[str, Any]:
    """Return the spec update that sets some fields of the spread constraint at `index`."""

    def changed(position: int, item: TopologySpreadConstraint) -> TopologySpreadConstraint:
        return item.model_copy(update=fields) if position == index else item

    constraints = tuple(
        changed(position, item) for position, item in enumerate(spec.topology_spread_constraints)
    )
    return {"topology_spread_constraints": constraints}
