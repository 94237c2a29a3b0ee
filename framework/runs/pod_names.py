"""Resolve the pod names that users give, extending kubectl's rules."""

from collections.abc import Iterator
from typing import Final

from ...models.errors import KubestowError
from ...models.kubernetes.kueue_keys import WORKLOAD
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.short_names import is_name_of_kind
from ...models.kubernetes.workload_kinds import BUILT_IN_KINDS
from ...models.lifecycle.owners import Owners, owner_key, workloads_in
from ...models.snapshot import Snapshot

_DEFAULT: Final = "default"


def full_name(snapshot: Snapshot, name: str, namespace: str | None = None) -> str:
    """Return `namespace/name` of the intended pod if the namespace is given, or has to be chosen.

    Otherwise return the bare name: the caller looks it up, and reports a name that is unknown or ambiguous.

    Parameters
    ----------
    snapshot : Snapshot
    name : str
        `namespace/name`, a name, or either after a type such as `pod/` or `deploy/`. A workload stands for
        one of its pending pods.
    namespace : str, optional
        The namespace to search. Without it, `default` wins among several pods with the same name.

    Raises
    ------
    KubestowError
        If the name includes a different namespace, or only other namespaces have such a pod.
    """
    keys = {pod.key for pod in snapshot.pods}
    kind, _, rest = name.partition("/")
    if rest and name not in keys:  # a namespace may be called `pod`
        key = f"{namespace}/{rest}" if namespace and "/" not in rest else rest
        if is_name_of_kind(kind, "Pod"):
            name = rest
        elif pods := pending_pods_of(snapshot, key, kind):
            pods = [pod for pod in pods if pod.namespace == _DEFAULT] or pods
            if len(pods) > 1:
                choices = " or ".join(pod.namespace for pod in pods)
                raise KubestowError(f"{snapshot.name}: '{name}' is ambiguous; add --namespace {choices}")
            name = pods[0].key
        elif all(pod.namespace != kind for pod in snapshot.pods):
            for known in (item for item in BUILT_IN_KINDS if is_name_of_kind(kind, item)):
                exists = any(key in (item.key, item.name) for item in workloads_in(snapshot, [known]))
                problem = (
                    "has no pending pod; --expand creates missing pods" if exists else "is not in the input"
                )
                raise KubestowError(f"{snapshot.name}: {known} {key} {problem}")
    named_namespace, slash, _ = name.partition("/")
    if slash and namespace not in (None, named_namespace):
        raise KubestowError(f"--namespace {namespace}: the pod '{name}' is in namespace {named_namespace}")
    if slash:
        return name
    keys_with_name = [pod.key for pod in snapshot.pods if pod.name == name]
    if namespace is not None:
        key = f"{namespace}/{name}"
        if keys_with_name and key not in keys:
            raise KubestowError(
                f"{snapshot.name}: there is no pod '{key}'; did you mean {', '.join(keys_with_name)}?"
            )
        return key
    preferred = f"{_DEFAULT}/{name}"
    return preferred if len(keys_with_name) > 1 and preferred in keys_with_name else name


def pending_pods_of(snapshot: Snapshot, name: str, kind: str = "") -> list[Pod]:
    """Return one pending pod for each namespace with a workload or group of this name or key.

    It is the one most likely to be stuck: already rejected by kube-scheduler, or else the newest. A group is
    represented by its first member.
    """
    owners = Owners(snapshot)
    members = [
        pod
        for pod in snapshot.pending_pods
        if not pod.is_terminating
        and any(
            name in (key, key.partition("/")[2]) and (not kind or is_name_of_kind(kind, owner_kind))
            for owner_kind, key in _workloads(owners, pod)
            if owner_kind
        )
    ]

    def rank(pod: Pod) -> tuple[bool, float]:
        created = pod.metadata.creation_timestamp
        rejected = any(item.reason == "Unschedulable" for item in pod.status.conditions)
        return rejected, created.timestamp() if created else 0.0

    grouped = [pod for pod in reversed(members) if pod.spec.scheduling_group]
    return list({pod.namespace: pod for pod in (*sorted(members, key=rank), *grouped)}.values())


def _workloads(owners: Owners, pod: Pod) -> Iterator[tuple[str, str]]:
    """Yield the kind and key of everything that a pod belongs to, whether or not the input has it."""
    chain = owners.chain(pod)
    yield from map(owner_key, (pod, *chain))
    yield from ((item.kind, item.key) for item in chain)
    if owner := owners.kinds.revision_owner(pod):
        yield owner
    if membership := owners.kinds.workload_unit_of(pod):
        yield membership[0].kind, membership[1]
    if workload := pod.metadata.annotations.get(WORKLOAD):
        yield "Workload", f"{pod.namespace}/{workload}"
    if group := pod.spec.scheduling_group:
        yield "PodGroup", f"{pod.namespace}/{group.pod_group_name}"
