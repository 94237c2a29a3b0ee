"""Read the plan to apply, and reject one that cannot be applied."""

from __future__ import annotations

import re
from typing import TYPE_CHECKING, Any

from pydantic import ValidationError

from ...instances.stored_results import read_result
from ...models.errors import InputError
from ...models.plan import Plan
from ...models.validation.creation.names import label_name_error, subdomain_error
from ...outcomes.applying.deferred import deferred_pods
from .shell import node_facts

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ...models.node_precondition import NodePrecondition
    from ...models.plan_objects import PlanObjects, TouchedPod

_EXPECTED = "a plan, as `kubestow solve -o json` prints it"
_CLUSTER_SCOPED = ("Node", "PersistentVolume")
_SAFE_TEXT = re.compile(r"[\w./:=-]*", re.ASCII)
NO_UIDS = (
    "the input has no UIDs; make the plan from a snapshot, --live or the output of `kubectl get -o json`"
)


def read_answer(path: str) -> tuple[str, dict[str, Any]]:
    """Return the name and document of a JSON or YAML file, optionally gzipped; `-` is standard input."""
    return read_result(path, _EXPECTED)


def plan_in(
    file: str,
    document: dict[str, Any],
    scheduler: str | None,
    *,
    bypass_pdbs: bool = False,
    needs_uids: bool = True,
) -> Plan:
    """Return the plan in a plan or comparison document.

    Parameters
    ----------
    scheduler : str, optional
        `optimal` or `greedy`. Selects the plan of a comparison; a single plan must be this scheduler's.

    Raises
    ------
    InputError
        If the document is not a plan, or the plan cannot be applied.
    """
    if "before" in document and "after" in document:
        raise InputError(file, "", "", "is a comparison of two releases, and its plans cannot be applied")
    if "hindsight" in document:
        raise InputError(file, "", "", "treats running pods as pending; plan moves with `kubestow rebalance`")
    field = ""
    if "optimal" in document and "greedy" in document:
        if scheduler is None:
            choice = "--scheduler optimal or --scheduler greedy chooses one"
            raise InputError(file, "", "", f"is a comparison, which holds two plans: {choice}")
        document, field = document[scheduler], scheduler
    try:
        plan = Plan.model_validate(document)
    except ValidationError as error:
        first_error = error.errors()[0]
        location = (field, *first_error["loc"]) if field else first_error["loc"]
        where = ".".join(map(str, location))
        raise InputError(file, "", where, f"is not {_EXPECTED}: {first_error['msg']}") from None
    if scheduler not in (None, plan.scheduler):
        raise InputError(file, "", "scheduler", f"is {plan.scheduler}, not {scheduler}")
    refuse(file, plan, bypass_pdbs=bypass_pdbs, needs_uids=needs_uids)
    return plan


def require_unconditional(file: str, conditions: Sequence[str]) -> None:
    """Raise InputError if an answer has conditions, each given as a line of text."""
    if conditions:
        remedy = "check them, then pass --accept-conditions"
        others = f", and {len(conditions) - 1} more" if conditions[1:] else ""
        raise InputError(
            file, "", "conditions", f"the answer may not hold ({conditions[0]}{others}); {remedy}"
        )


def refuse(file: str, plan: Plan, *, bypass_pdbs: bool = False, needs_uids: bool = True) -> None:
    """Reject a plan that may not or cannot be applied; `bypass_pdbs` lets it delete pods past their PDBs.

    Raises
    ------
    InputError
        Naming the plan as `file`, and its problem.
    """
    if not plan.stats.verified:
        raise InputError(file, "", "stats.verified", "is false: only a plan that was replayed can be applied")
    if not plan.stats.admissible:
        problem = "the plan wastes an eviction, evicts a pod that it binds, or evicts part of a group"
        raise InputError(file, "", "stats.admissible", f"is false: {problem}")
    if plan.objects is None:
        outdated = "is missing, so the plan has no uids; solve the round again"
        raise InputError(file, "", "objects", outdated)
    for field, kind, key in _undescribed_objects(plan, plan.objects):
        raise InputError(file, f"{kind} {key}", field, "is not among the objects of the plan")
    objects = _applied(plan, plan.objects)
    for claim in objects.claims:
        results = (claim.allocation or {}).get("devices", {}).get("results", ())
        if any(result.get("bindingConditions") for result in results):
            message = "its devices have binding conditions (KEP-5007), which only a scheduler waits for"
            raise InputError(file, f"ResourceClaim {claim.claim}", "objects", message)
        configurations = (claim.allocation or {}).get("devices", {}).get("config", ())
        if any("parameters" not in item.get("opaque", {}) for item in configurations):
            message = (
                "lacks its driver's configuration, which snapshots omit; solve again with --live or a dump"
            )
            raise InputError(file, f"ResourceClaim {claim.claim}", "allocation", message)
        group, _, version = claim.api_version.partition("/")
        if problem := subdomain_error(group) or label_name_error(version):
            raise InputError(file, f"ResourceClaim {claim.claim}", "apiVersion", problem)
    for volume in objects.volume_claims:
        if (volume.volume is None) == (volume.node is None):
            ambiguous = "must have either a volume or a node to provision one for"
            raise InputError(file, f"PersistentVolumeClaim {volume.claim}", "objects", ambiguous)
    for kind, key, uid in _named_objects(plan, objects):
        require_valid_name(file, kind, key, uid if needs_uids else None)
    require_valid_nodes(file, plan.preconditions)
    if plan.preconditions:
        for pod in objects.pods:
            require_safe_text(file, f"Pod {pod.pod}", pod.uid)
    require_safe_text(file, "openNodes", *plan.open_nodes)
    recorded = {item.budget for item in plan.budget_preconditions}
    for pod in (pod for pod in objects.pods if pod.needs_deletion):
        require_safe_text(file, f"Pod {pod.pod}", *pod.budgets)
        if not bypass_pdbs:
            raise InputError(file, f"Pod {pod.pod}", "budgets", _bypass_message(pod))
        if not (pod.budgets and recorded.issuperset(pod.budgets)) and has_uids(plan):
            outdated = "lacks the state of its PDBs; solve the round again"
            raise InputError(file, f"Pod {pod.pod}", "budgetPreconditions", outdated)


def has_uids(plan: Plan) -> bool:
    """Whether every object that a plan changes has a UID, as its requests and its script require."""
    objects = plan.objects
    return objects is not None and all(uid != "" for *_, uid in _named_objects(plan, _applied(plan, objects)))


def _bypass_message(pod: TouchedPod) -> str:
    budgets = ", ".join(pod.budgets)
    if len(pod.budgets) > 1:
        problem = f"the Eviction API refuses a pod with several PDBs ({budgets})"
    else:
        problem = f"PDB {budgets} refuses its eviction"
    return f"{problem}; solve again with --never-evict, or pass --bypass-pdbs to delete it as preemption does"


def _applied(plan: Plan, objects: PlanObjects) -> PlanObjects:
    """Omit the deferred pods, and the claims that only they use: these may not exist yet."""

    def claims(pod: TouchedPod) -> tuple[str, ...]:
        return (*pod.volume_claims, *(item.claim for item in pod.reservations))

    deferred = deferred_pods(plan)
    pods = tuple(pod for pod in objects.pods if pod.pod not in deferred)
    unused = {key for pod in objects.pods if pod.pod in deferred for key in claims(pod)}
    unused.difference_update((step.deallocate for step in plan.steps), *map(claims, pods))
    return objects.model_copy(
        update={
            "pods": pods,
            "claims": tuple(item for item in objects.claims if item.claim not in unused),
            "volume_claims": tuple(item for item in objects.volume_claims if item.claim not in unused),
        }
    )


def require_valid_name(file: str, kind: str, key: str, uid: str | None = None) -> None:
    """Raise InputError for a name that no API server accepts, or an empty uid."""
    if kind in _CLUSTER_SCOPED:
        problem = subdomain_error(key)
    else:
        namespace, _, name = key.partition("/")
        problem = label_name_error(namespace) or subdomain_error(name)
    if problem:
        raise InputError(file, kind, "metadata.name", f"{key!r}: a name {problem}")
    if uid == "":
        raise InputError(file, f"{kind} {key}", "metadata.uid", f"is missing: {NO_UIDS}")


def require_valid_nodes(file: str, nodes: Iterable[NodePrecondition]) -> None:
    """Raise InputError for preconditions that cannot have come from a cluster."""
    for node in nodes:
        require_valid_name(file, "Node", node.node)
        require_safe_text(file, f"Node {node.node}", *(text for fact in node_facts([node]) for text in fact))


def require_safe_text(file: str, subject: str, *texts: str) -> None:
    """Raise InputError for a string that would break the script's records."""
    for text in texts:
        if not _SAFE_TEXT.fullmatch(text):
            raise InputError(file, subject, "", f"{text!r} is not a valid uid, owner, label or taint")


def _undescribed_objects(plan: Plan, objects: PlanObjects) -> Iterator[tuple[str, str, str]]:
    """Yield the field, kind and key of each object that is referenced but not described."""
    pods = {pod.pod for pod in objects.pods}
    claims = {claim.claim for claim in objects.claims}
    volume_claims = {claim.claim for claim in objects.volume_claims}
    for number, step in enumerate(plan.steps):
        name = step.bind or step.mark or step.leave
        if name is not None and name not in pods:
            yield f"steps[{number}]", "Pod", name
        if step.deallocate is not None and step.deallocate not in claims:
            yield f"steps[{number}]", "ResourceClaim", step.deallocate
    for nomination in plan.nominations:
        if nomination.pod not in pods:
            yield "nominations", "Pod", nomination.pod
    for pod in objects.pods:
        for reservation in pod.reservations:
            if reservation.claim not in claims:
                yield "objects.pods", "ResourceClaim", reservation.claim
        for key in pod.volume_claims:
            if key not in volume_claims:
                yield "objects.pods", "PersistentVolumeClaim", key


def _named_objects(plan: Plan, objects: PlanObjects) -> Iterator[tuple[str, str, Any]]:
    """Yield the kind, key and uid of each named object; the uid is None if it is not needed."""
    for pod in objects.pods:
        yield "Pod", pod.pod, pod.uid
        for reservation in pod.reservations:
            yield "ResourceClaim", reservation.claim, None
            group = reservation.consumer.get("resource") == "podgroups"
            consumer = f"{reservation.claim.partition('/')[0]}/{reservation.consumer.get('name')}"
            yield "PodGroup" if group else "Pod", consumer, reservation.consumer.get("uid", "")
    for claim in objects.claims:
        yield "ResourceClaim", claim.claim, claim.uid if claim.spec is None else None
    for volume in objects.volume_claims:
        yield "PersistentVolumeClaim", volume.claim, volume.uid
        if volume.volume is not None:
            yield "PersistentVolume", volume.volume, volume.volume_uid
        if volume.node is not None:
            yield "Node", volume.node, None
    for step in plan.steps:
        if step.node is not None:
            yield "Node", step.node, None
    for nomination in plan.nominations:
        yield "Node", nomination.node, None
