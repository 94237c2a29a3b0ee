"""The API server's Priority admission plugin, for a new pod or pod group.

Sources: kubernetes plugin/pkg/admission/priority; KEP-4664.
"""

from collections.abc import Hashable, Iterable, Iterator
from operator import itemgetter
from typing import Any

from ..errors import InputError
from .base import assemble, copy_with
from .pod import Pod, PodSpec
from .scheduling import CompositePodGroup, PodGroup, PriorityClass

SYSTEM_CLASSES = (
    PriorityClass.model_validate({"metadata": {"name": "system-cluster-critical"}, "value": 2_000_000_000}),
    PriorityClass.model_validate({"metadata": {"name": "system-node-critical"}, "value": 2_000_001_000}),
)
"""The built-in classes, which every cluster has even if a dump omits them."""


class PriorityClasses:
    """The priority classes of a cluster, by name, the built-in ones among them.

    Parameters
    ----------
    classes : iterable of PriorityClass
        The classes of the input. Among several global defaults the one with the lowest value applies.
    """

    def __init__(self, classes: Iterable[PriorityClass]) -> None:
        declared = tuple(classes)
        self._by_name = {item.name: item for item in (*SYSTEM_CLASSES, *declared)}
        self.default = min(
            (item for item in declared if item.global_default), key=lambda item: item.value, default=None
        )

    def get(self, name: str) -> PriorityClass | None:
        """Return a class by name, or None."""
        return self._by_name.get(name)

    def of(self, item: Pod | PodGroup | CompositePodGroup, file: str) -> PriorityClass | None:
        """Return the class that admission takes for a pod or group, or None for priority 0.

        Raises
        ------
        InputError
            If a class is named that does not exist, and the priority is not set either.
        """
        name = item.spec.priority_class_name
        if not name:
            return self.default if item.spec.priority is None else None
        priority_class = self.get(name)
        if priority_class is None and item.spec.priority is None:
            raise InputError(
                file,
                f"{item.kind} {item.key}",
                "spec.priorityClassName",
                f"there is no PriorityClass {name!r} in the input",
            )
        return priority_class


_PRIORITY_FIELDS = itemgetter(
    "priority",
    "priority_class_name",
    "preemption_policy",
    "allow_disruption_by_priority_greater_than_or_equal",
)


def was_admitted(pod: Pod) -> bool:
    """Whether an API server has stored a pod, and so has filled in its fields from its class."""
    return bool(pod.metadata.uid) and pod.spec.priority is not None


def admit[AnyItem: (Pod, PodGroup, CompositePodGroup)](
    item: AnyItem, classes: PriorityClasses, file: str = "", *, keeps_guard: bool = False
) -> AnyItem:
    """Return a pod or pod group with its priority and related fields filled in, if missing.

    `priority`, `preemptionPolicy` and, for a pod, KEP-4664's `allowDisruptionByPriorityGreaterThanOrEqual`
    come from its class, or else the global default. Without a class a pod has priority 0, and a group without
    a priority takes that of its pods. Fields that are already set are kept, since changing a class does not
    change existing pods. A new pod, however, cannot choose its own guard. With `keeps_guard`, a pod that
    `was_admitted` without a guard stays without one.

    Raises
    ------
    InputError
        If a class is named that does not exist, and the priority is not set either.
    """
    change = _admitted_fields(item, classes, file, keeps_guard=keeps_guard)
    return item.model_copy(update={"spec": item.spec.model_copy(update=change)}) if change else item


def _admitted_fields[AnyItem: (Pod, PodGroup, CompositePodGroup)](
    item: AnyItem, classes: PriorityClasses, file: str, *, keeps_guard: bool
) -> dict[str, Any]:
    """Return the fields of a spec that admission changes. `admit_pods` lists the values that this reads."""
    spec = item.spec
    priority_class = classes.of(item, file)
    change: dict[str, Any] = {}
    if priority_class is not None and spec.priority is None:
        change["priority"] = priority_class.value
    elif spec.priority is None and isinstance(item, Pod):
        change["priority"] = 0
    if priority_class is not None and not spec.priority_class_name:
        change["priority_class_name"] = priority_class.name
    # A group that is stored without the field, or whose class is unknown, takes the policy of its pods.
    follows_pods = not isinstance(item, Pod) and (
        item.metadata.uid or (spec.priority_class_name and priority_class is None)
    )
    if spec.preemption_policy is None and not follows_pods:
        change["preemption_policy"] = (
            priority_class.preemption_policy if priority_class else "PreemptLowerPriority"
        )
    if isinstance(item, Pod) and not (keeps_guard and was_admitted(item)):
        guard = priority_class.allow_disruption_by_priority_greater_than_or_equal if priority_class else None
        stated = item.spec.allow_disruption_by_priority_greater_than_or_equal
        is_new = not item.spec.node_name and (
            spec.priority is None or (priority_class and not item.metadata.uid)
        )
        if stated != guard and (stated is None or is_new):
            change["allow_disruption_by_priority_greater_than_or_equal"] = guard
    return change


def admit_pods(
    pods: Iterable[tuple[str, Pod]], classes: PriorityClasses, *, keeps_guard: bool = False
) -> Iterator[Pod]:
    """Admit (file, pod) pairs. Pending pods that share a spec object also share the admitted spec."""
    # The keys hold ids, so each entry stores the original spec, which keeps them from being reused.
    changes: dict[Hashable, tuple[PodSpec, dict[str, Any], set[str]]] = {}
    pending: dict[int, tuple[PodSpec, PodSpec]] = {}
    for file, pod in pods:
        spec = pod.spec
        values, fields_set = spec.__dict__, spec.__pydantic_fields_set__
        is_pending = not values["node_name"]
        key = (_PRIORITY_FIELDS(values), is_pending, not pod.metadata.uid, id(fields_set))
        entry = changes.get(key)
        if entry is None:
            change = _admitted_fields(pod, classes, file, keeps_guard=keeps_guard)
            entry = changes[key] = spec, change, spec.model_copy(update=change).__pydantic_fields_set__
        _, change, fields_set = entry
        new = assemble(PodSpec, values | change, fields_set) if change else spec
        if is_pending:
            _, new = pending.setdefault(id(spec), (spec, new))
        yield copy_with(pod, spec=new) if change else pod
