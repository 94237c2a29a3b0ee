"""Resolve the pod names that users give, extending kubectl's rules."""

from typing import Final

from ...models.errors import KubestowError
from ...models.snapshot import Snapshot

_KINDS: Final = ("pod/", "pods/", "po/")
"""The prefixes that kubectl prints and accepts before a pod's name."""

_DEFAULT: Final = "default"


def full_name(snapshot: Snapshot, name: str, namespace: str | None = None) -> str:
    """Return `namespace/name` of the intended pod if the namespace is given, or has to be chosen.

    Otherwise return the bare name: the caller looks it up, and reports a name that is unknown or ambiguous.

    Parameters
    ----------
    snapshot : Snapshot
    name : str
        `namespace/name`, a name, or either after `pod/`.
    namespace : str, optional
        The namespace to search. Without it, `default` wins among several pods with the same name.

    Raises
    ------
    KubestowError
        If the name includes a different namespace, or only other namespaces have such a pod.
    """
    keys = {pod.key for pod in snapshot.pods}
    if name not in keys:  # a namespace may be called `pod`
        name = next((name.removeprefix(kind) for kind in _KINDS if name.startswith(kind)), name)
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
