"""Build the index of a snapshot (`Cluster`): number its objects, then group equivalent pods.

Plugins compute their results once per group instead of once per pod. Each pod gets these group numbers:

- `label_cls`: pods that every selector in the cluster treats alike;
- `unit`, the *count class*: pods that also have equal affinity terms and host ports, so that they have the
  same effect on other pods' constraints;
- `cls`, the *class*: pods that are also equivalent for every filter and score;
- `but_claims`: the same as `cls`, except that the content of ResourceClaims is ignored.

This step is outside the `index` package because classes depend on volume requirements, which are in a higher
layer.
"""

from typing import TYPE_CHECKING, Final

import numpy as np

from ..models.memory import bulk_allocation
from ..models.progress import ProgressListener, ignore_progress
from ..models.snapshot import Snapshot
from .index.cluster import Cluster
from .index.label_usage import LabelUsage
from .index.matchers import LabelClass, MatcherIndex
from .index.podinfo import PodInfo
from .index.signature import claims_as_written, signature
from .volumes.signature import VolumeSignatures

if TYPE_CHECKING:
    from collections.abc import Hashable

# The number of pods between two progress reports.
_PODS_PER_REPORT: Final = 1024

# Placeholder for the claims of a pod that has any.
_HAS_CLAIMS: Final = "some"


def build_cluster(
    snapshot: Snapshot, watch: ProgressListener = ignore_progress, *, like: Cluster | None = None
) -> Cluster:
    """Return the index of a snapshot, with its pods classified; `watch` receives progress in pods.

    Parameters
    ----------
    like : Cluster, optional
        The index of a similar snapshot, whose parsed pods are reused.
    """
    with bulk_allocation():
        cluster = Cluster(snapshot, watch, like=like)
        classify(cluster, watch)
    return cluster


def classify(cluster: Cluster, watch: ProgressListener = ignore_progress) -> None:
    """Assign the group numbers of all pods, and index the count classes by their labels."""
    label_classes: dict[Hashable, int] = {}
    units: dict[Hashable, int] = {}
    # Pods of one workload share their labels and terms, which are slow to compare.
    first_with_objects: dict[Hashable, PodInfo] = {}
    term_numbers: dict[Hashable, int] = {}
    number_of_terms: dict[int, int] = {}
    usage = LabelUsage(cluster)
    classes: dict[Hashable, int] = {}
    but_claims: dict[Hashable, int] = {}
    labelled: list[LabelClass] = []
    unit_labels: list[int] = []
    unit_pods: list[int] = []
    signatures = _Signatures(cluster)
    for info in cluster.pods:
        if info.index % _PODS_PER_REPORT == 0:
            watch("classifying: pods", info.index, len(cluster.pods))
        # Throughout, `table.setdefault(key, len(table))` numbers the distinct keys from 0.
        first = first_with_objects.setdefault(
            (info.namespace, id(info.labels), id(info.terms), info.ports), info
        )
        if first is not info:
            info.label_cls, info.unit = first.label_cls, first.unit
        else:
            key = usage.key(info.namespace, info.labels)
            info.label_cls = label_classes.setdefault(key, len(label_classes))
            if info.label_cls == len(labelled):
                labelled.append(LabelClass(info.namespace, info.labels))
            if id(info.terms) not in number_of_terms:
                number_of_terms[id(info.terms)] = term_numbers.setdefault(info.terms, len(term_numbers))
            unit = (info.label_cls, number_of_terms[id(info.terms)], info.ports)
            info.unit = units.setdefault(unit, len(units))
            if info.unit == len(unit_labels):  # a new count class
                unit_labels.append(info.label_cls)
                unit_pods.append(info.index)
        info.signature, without_claims = signatures.of(info)
        info.cls = classes.setdefault((info.unit, info.signature), len(classes))
        info.but_claims = but_claims.setdefault((info.unit, without_claims), len(but_claims))
    cluster.readings.end()
    cluster.unit_pods = unit_pods
    cluster.unit_of = np.array([info.unit for info in cluster.pods], dtype=np.int64)
    cluster.units = MatcherIndex(labelled, np.array(unit_labels, dtype=np.int64))


class _Signatures:
    """Assigns a number to each distinct pod signature (`index.signature`).

    A pod that is reused from another cluster keeps its number, unless it has volumes or ResourceClaims.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._table = cluster.readings.signatures
        self._by_objects: dict[Hashable, int] = {}
        self._volumes = VolumeSignatures(cluster)
        self._consumers = {
            f"{claim.namespace}/{reference.name}"
            for claim in cluster.snapshot.resource_claims
            for reference in claim.status.reserved_for
        }

    def of(self, info: PodInfo) -> tuple[int, int]:
        """Return the numbers of a pod's full signature and of its signature without the content of claims."""
        spec = info.pod.spec
        is_reused = info.signature >= 0  # a new pod has no number yet
        if is_reused and not (spec.volumes or spec.resource_claims):
            return info.signature, info.signature
        if not (spec.volumes or spec.resource_claims):
            # Replicas share these objects, which determine the rest of the signature.
            shared = id(spec), id(info.request), id(info.default_selector), info.held, info.terminating
            if shared not in self._by_objects:
                self._by_objects[shared] = self._number(signature(info, (), ""))
            return self._by_objects[shared], self._by_objects[shared]
        claims = claims_as_written(info, self._consumers)
        volumes = self._volumes.of(info.index)
        without_claims = self._number(signature(info, volumes, _HAS_CLAIMS if claims else ""))
        full = self._number((without_claims, claims)) if claims else without_claims
        return full, without_claims

    def _number(self, pod_signature: "Hashable") -> int:
        return self._table.setdefault(pod_signature, len(self._table))
