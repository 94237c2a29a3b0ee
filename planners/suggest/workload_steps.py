"""Build the steps of `suggest` to which a controller reacts: rollouts, fresh pods and Kueue's flavors."""

from __future__ import annotations

from functools import partial
from typing import TYPE_CHECKING

from ...diagnosis.edits import on_pods
from ...diagnosis.why.reasons.base import listed
from ...instances.other_schedulers.kueue_flavors import taint_text, untolerated_taints
from ...instances.what_if.apply import apply_changes
from ...models.fix_ranking import OUTAGE
from ...models.inputs import step_costs
from ...models.inputs.changes import ChangeSet, DeletePod, Patch
from ...models.kubernetes.controllers import DaemonSet, Deployment, Job
from ...models.kubernetes.kueue import ResourceFlavor
from ...models.kubernetes.pod import Pod, Toleration
from ...models.kubernetes.requests import pod_requests
from ...models.lifecycle.exclusive_domains import exclusive_group
from ...models.lifecycle.owners import Owners, active_pods, is_built_in, is_made_up, owner_key, with_spec
from ...models.lifecycle.pod_factory import PodFactory
from ...models.lifecycle.revisions import up_to_date_pods
from ...models.lifecycle.rollouts import has_automatic_updates, rollout_limits
from ...models.lifecycle.startup import claim_keys
from .step import Step
from .templates import NO_PARTITION, after_resuming, is_paused, may_keep_revision

if TYPE_CHECKING:
    from collections.abc import Container, Iterator

    from ...models.inputs.changes import Change
    from .step import StepInputs


def rollout_steps(inputs: StepInputs) -> Iterator[Step]:
    """If the subject is a surge pod, yield the settings with which old pods leave before it is ready."""
    owners = inputs.owners
    item = owners.top(inputs.subject.infos[0].pod)
    if not (isinstance(item, Deployment | DaemonSet) and is_built_in(item)):
        return
    if not (has_automatic_updates(item) or is_paused(item)):
        return
    pods = active_pods(inputs.snapshot, item)
    current = {pod.key for pod in up_to_date_pods(owners, item.spec.template, pods)}
    if len(current) < len(pods) and inputs.subject.keys <= current:
        yield from old_pods_first(item, len(pods))


def old_pods_first(item: Deployment | DaemonSet, n_pods: int) -> Iterator[Step]:
    """Yield the settings that let more and more of a workload's old pods leave before new ones are ready."""
    if isinstance(item, DaemonSet):
        replicas, surges = n_pods, rollout_limits(item, n_pods)[0]
        field, settings = "updateStrategy", [{"maxSurge": 0, "maxUnavailable": 1}] if surges else []
    else:
        replicas = item.spec.replicas
        now = replicas if item.spec.strategy.type == "Recreate" else rollout_limits(item, replicas)[1]
        values = sorted({now + 1, now + 2, replicas})
        field, settings = "strategy", [{"maxUnavailable": n} for n in values if now < n <= replicas]
    resumed, start = ({"paused": False}, "resume the rollout with ") if is_paused(item) else ({}, "")
    for level, setting in enumerate(settings, start=1):
        limits = " and ".join(f"{name} {value}" for name, value in setting.items())
        yield Step(
            kind=step_costs.ROLLOUT,
            object=f"{item.kind} {item.key}",
            text=f"{start}{limits}, so that old pods leave first",
            units=level,
            cost=level * step_costs.DEFAULT_COSTS[step_costs.ROLLOUT],
            series=step_costs.ROLLOUT,
            level=level,
            drawback=OUTAGE if setting["maxUnavailable"] >= replicas else None,
            change=Patch(f"{item.kind}/{item.key}", {"spec": {field: {"rollingUpdate": setting}, **resumed}}),
            via_controller=True,
        )


def resume_steps(inputs: StepInputs) -> Iterator[Step]:
    """Yield a step that resumes each paused Deployment of which the subject has outdated pods."""
    resumed = after_resuming(inputs.snapshot, *(info.pod for info in inputs.subject.infos))
    for (kind, key), pods in inputs.owners.dependents(resumed.values()).items():
        if kind == "Deployment":
            yield Step(
                kind=step_costs.ROLLOUT,
                object=f"{kind} {key}",
                text="resume the paused rollout",
                series=f"resume {key}",
                lift=on_pods({pod.key for pod in pods}, lambda pod: resumed[pod.key]),
                via_controller=True,
            )


def recreate_steps(inputs: StepInputs) -> Iterator[Step]:
    """Yield a step that deletes the pending pods whose controllers would now create them differently."""
    snapshot = inputs.snapshot
    if not (pods := [info.pod for info in inputs.subject.infos if _may_be_outdated(inputs, info.pod)]):
        return
    factory = PodFactory(snapshot)
    if not (stale := [pod for pod in pods if _rules(factory.replacement(pod)) != _rules(pod)]):
        return
    owners = {owner_key(pod): inputs.owners.of(pod) for pod in stale}
    patches = (Patch("/".join(key), NO_PARTITION) for key, item in owners.items() if may_keep_revision(item))
    changes: tuple[Change, ...] = (*patches, *(DeletePod(f"pod/{pod.key}") for pod in stale))
    # The deletions must not fail a Job or restart a group.
    if apply_changes(snapshot, ChangeSet(name="trial", changes=changes)).recreated.keys() == {
        p.key for p in stale
    }:
        yield Step(
            kind=step_costs.RECREATE,
            object=f"Pod {listed([pod.key for pod in stale])}",
            text="delete the outdated pending pods, so that they are recreated from the current template",
            series=step_costs.RECREATE,
            change=changes[0],
            consequences=changes[1:],
            via_controller=True,
        )


def _may_be_outdated(inputs: StepInputs, pod: Pod) -> bool:
    """Whether a pod can differ from its successor by more than the changes that webhooks would repeat."""
    owner = inputs.owners.of(pod)
    if owner is None or not inputs.owners.template(pod) or is_made_up(pod) or pod.spec.queueing:
        return False
    if exclusive_group(pod):  # it is pinned to the domain that its leader had at the time
        return True
    # Jobs and the ReplicaSets of Deployments keep their templates.
    return not (isinstance(owner, Job) or isinstance(inputs.owners.top(pod), Deployment))


def _rules(pod: Pod) -> object:
    spec = pod.spec
    placement = spec.node_selector, spec.affinity, spec.topology_spread_constraints, set(spec.tolerations)
    return placement, pod_requests(pod), pod.priority, spec.scheduler_name, set(claim_keys(pod))


def flavor_steps(inputs: StepInputs) -> Iterator[Step]:
    """Yield a toleration for each taint of a ResourceFlavor, which the nodes need not have."""
    subject = inputs.subject
    flavors = [item.spec for item in inputs.snapshot.custom_resources if isinstance(item, ResourceFlavor)]
    pods = [info.pod for info in subject.representatives if info.pod.spec.queueing]
    labels = {key for flavor in flavors for key in flavor.node_labels}
    if not pods:
        return
    owners = inputs.owners
    for taint in dict.fromkeys(
        t for flavor in flavors for pod in pods for t in untolerated_taints(flavor, pod)
    ):
        toleration = Toleration(key=taint.key, operator="Equal", value=taint.value, effect=taint.effect)
        yield Step(
            kind=step_costs.TOLERATION,
            object=subject.name,
            text=f"tolerate {taint_text(taint)}",
            series=f"{step_costs.TOLERATION} {taint_text(taint)}",
            lift=on_pods(subject.keys, partial(_tolerating, toleration, labels, owners)),
            via_controller=True,
        )


def _tolerating(toleration: Toleration, flavor_labels: Container[str], owners: Owners, pod: Pod) -> Pod:
    """Add a toleration, and undo the pod's restriction to the flavors that were eligible without it."""
    own = (owners.template(pod) or pod).spec
    selector = {
        k: v for k, v in pod.spec.node_selector.items() if k in own.node_selector or k not in flavor_labels
    }
    tolerations = (*pod.spec.tolerations, toleration)
    return with_spec(pod, tolerations=tolerations, node_selector=selector, affinity=own.affinity)
