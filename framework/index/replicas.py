"""Recognise the replicas of a workload, so that what they share is computed once."""

from operator import itemgetter
from typing import Final

from ...models.kubernetes.pod import Pod, PodSpec

_INDIVIDUAL: Final = ("node_name", "volumes", "resource_claims")
_SPEC: Final = itemgetter(*(name for name in PodSpec.model_fields if name not in _INDIVIDUAL))
_METADATA: Final = itemgetter("namespace", "labels", "owner_references", "deletion_timestamp")


class Replicas:
    """Finds pods with equal namespaces, labels, owners, deletion times and specs, except `_INDIVIDUAL`.

    Only pods that share their containers and labels in memory are compared, as the loader's replicas do.
    """

    def __init__(self) -> None:
        self._first: dict[tuple[int, int], tuple[int, object]] = {}

    def first(self, pod: Pod, index: int) -> int:
        """Return the index of an earlier replica, or else `index`."""
        spec, metadata = pod.spec.__dict__, pod.metadata.__dict__
        key = id(spec["containers"]), id(metadata["labels"] or None)
        values = _METADATA(metadata), _SPEC(spec), len(spec["resource_claims"])
        entry = self._first.get(key)
        if entry is None or entry[1] != values:
            entry = self._first[key] = index, values
        return entry[0]
