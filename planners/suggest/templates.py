"""Translate a change of a pod into a change of the workload template from which the pod was created.

The two differ, because admission adds containers, tolerations and selector terms to the pod.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final, NamedTuple, TypeGuard

from ...models.kubernetes.controllers import Deployment, Job, StatefulSet
from ...models.kubernetes.field_paths import value_at
from ...models.lifecycle.owners import Owners, is_built_in
from ...models.lifecycle.pod_factory import PodFactory
from ...models.lifecycle.revisions import up_to_date_pods

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping

    from ...models.imposed_rules import ImposedRule
    from ...models.kubernetes.meta import KubeObject
    from ...models.kubernetes.pod import Pod, PodSpec
    from ...models.snapshot import Snapshot


CONTAINERS: Final = ("containers", "initContainers")
NO_PARTITION: Final = {"spec": {"updateStrategy": {"rollingUpdate": {"partition": 0}}}}
_REQUIRED: Final = "requiredDuringSchedulingIgnoredDuringExecution"


class Owner(NamedTuple):
    """A workload, and the spec of its pod template."""

    workload: KubeObject
    spec: PodSpec


def owner_of(snapshot: Snapshot, pod: Pod) -> Owner | None:
    """Return the pod's topmost workload in the input, such as the Deployment of its ReplicaSet."""
    top = Owners(snapshot).top(pod)
    return Owner(top, top.spec.template.spec) if top and top.spec.template else None


def is_patched_in_place(owner: Owner | None, spec_patch: Mapping[str, Any]) -> bool:
    """Whether a pod has no mutable template, and only gains tolerations, which the API allows."""
    return spec_patch.keys() == {"tolerations"} and (owner is None or isinstance(owner.workload, Job))


def may_keep_revision(item: KubeObject | None) -> bool:
    """Whether a StatefulSet needs `NO_PARTITION` to recreate a deleted pod from its new template.

    If its strategy has only a type, `status.currentReplicas` acts as the partition. Source: kubernetes
    pkg/controller/statefulset (newVersionedStatefulSetPod).
    """
    if not (isinstance(item, StatefulSet) and is_built_in(item)):
        return False
    strategy = item.spec.update_strategy
    return strategy.type == "RollingUpdate" and strategy.model_fields_set == {"type"}


def is_paused(item: KubeObject | None) -> TypeGuard[Deployment]:
    """Whether an object is a Deployment whose rollout is paused."""
    return isinstance(item, Deployment) and is_built_in(item) and item.spec.paused


def after_resuming(snapshot: Snapshot, *pods: Pod) -> dict[str, Pod]:
    """Return the pods that resuming a paused Deployment replaces, by key and with their new spec."""
    if not any(item.spec.paused for item in snapshot.deployments):
        return {}
    factory, resumed = PodFactory(snapshot), {}
    for pod in pods:
        item = factory.owners.top(pod)
        if is_paused(item) and not up_to_date_pods(factory.owners, item.spec.template, [pod]):
            resumed[pod.key] = pod.model_copy(
                update={"spec": factory.replacement(pod, item.spec.template).spec}
            )
    return resumed


def injected_containers(snapshot: Snapshot, pod: Pod) -> frozenset[str]:
    """Return the names of the containers that admission added, and that the template therefore lacks."""
    owner = owner_of(snapshot, pod)
    if owner is None or not owner.spec.containers:
        return frozenset()
    template_names = {item.name for item in (*owner.spec.containers, *owner.spec.init_containers)}
    return frozenset(item.name for item in (*pod.spec.containers, *pod.spec.init_containers)) - template_names


def without_derived_terms(value: Any) -> Any:
    """Remove the selector terms that the API server derives from `matchLabelKeys` and `mismatchLabelKeys`.

    The server rejects a new pod that already has them.
    """
    if isinstance(value, list):
        return [without_derived_terms(item) for item in value]
    if not isinstance(value, dict):
        return value
    derived = {(key, "In") for key in value.get("matchLabelKeys", ())}
    derived |= {(key, "NotIn") for key in value.get("mismatchLabelKeys", ())}
    if derived and (selector := value.get("labelSelector")):
        terms = [t for t in selector.get("matchExpressions", ()) if (t["key"], t["operator"]) not in derived]
        return {**value, "labelSelector": {**selector, "matchExpressions": terms}}
    return {key: without_derived_terms(item) for key, item in value.items()}


def without_imposed_terms(spec: Mapping[str, Any], imposed: Iterable[ImposedRule]) -> dict[str, Any]:
    """Remove the requirements that another system imposes from the node affinity of a spec or its patch."""
    foreign = {(rule.key, rule.operator) for rule in imposed if rule.kind == "nodeAffinity"}
    terms = value_at(spec, f"affinity.nodeAffinity.{_REQUIRED}.nodeSelectorTerms")
    if not (foreign and terms):
        return dict(spec)
    own = []
    for term in terms:
        items = [item for item in term["matchExpressions"] if (item["key"], item["operator"]) not in foreign]
        if any((term := term | {"matchExpressions": items}).values()) and term not in own:
            own.append(term)
    nodes = spec["affinity"]["nodeAffinity"] | {_REQUIRED: {"nodeSelectorTerms": own} if own else None}
    return {**spec, "affinity": spec["affinity"] | {"nodeAffinity": nodes}}


def new_priority_class(spec_patch: Mapping[str, Any]) -> str | None:
    """Name the class that the commands create, if a patch sets a priority that has none."""
    needs_class = spec_patch.get("priority") is not None and not spec_patch.get("priorityClassName")
    return f"priority-{spec_patch['priority']}" if needs_class else None


def submitted_patch(snapshot: Snapshot, pod: Pod, spec_patch: Mapping[str, Any]) -> dict[str, Any]:
    """Return a patch of a pod's spec without its containers, and without the values that others add."""
    patch = {name: value for name, value in spec_patch.items() if name not in CONTAINERS}
    if "priority" in patch:  # admission derives it and the policy from the class, and rejects other values
        name = new_priority_class(patch) or patch.get("priorityClassName")
        patch |= {"priorityClassName": name, "priority": None, "preemptionPolicy": None}
    return without_imposed_terms(without_derived_terms(patch), snapshot.imposed_rules.get(pod.key, ()))


def template_patch(snapshot: Snapshot, pod: Pod, patch: Mapping[str, Any], owner: Owner) -> dict[str, Any]:
    """Convert a `submitted_patch` of a pod into a patch of its owner's template."""
    submitted = submitted_patch(snapshot, pod, pod.spec.to_manifest())
    return patch_for_template(patch, submitted, owner.spec.to_manifest())


def patch_for_template(
    patch: Mapping[str, Any], pod: Mapping[str, Any], template: Mapping[str, Any]
) -> dict[str, Any]:
    """Convert a merge patch of a pod into a merge patch of its template.

    `pod` and `template` are the two objects before the change. Each list of the template gains and loses the
    same items as the pod's list. If the patch changes the pod's [a, injected] to [a, injected, b], the
    template's [a] becomes [a, b].
    """
    result = {}
    for key, value in patch.items():
        if isinstance(value, dict):
            value = patch_for_template(value, pod.get(key) or {}, template.get(key, {}))
        elif isinstance(value, list):
            before = pod.get(key, [])
            retained = [item for item in template.get(key, ()) if item in value or item not in before]
            value = retained + [item for item in value if item not in before and item not in retained]
        if key in template or value not in (None, {}):  # otherwise there is nothing to remove
            result[key] = value
    return result


def changed_requests(pod: Pod, spec: Mapping[str, Any]) -> Iterator[tuple[str, dict[str, str]]]:
    """Yield each container whose requests the patch `spec` changes, such as `("app", {"cpu": "500m"})`."""
    before = {item.name: item for item in (*pod.spec.containers, *pod.spec.init_containers)}
    for field in CONTAINERS:
        for item in spec.get(field, ()):
            requests = item.get("resources", {}).get("requests", {})
            old = before[item["name"]].model_dump(mode="json", by_alias=True)["resources"]["requests"]
            new = {name: amount for name, amount in requests.items() if old.get(name) != amount}
            if new:
                yield item["name"], {name: str(amount) for name, amount in sorted(new.items())}
