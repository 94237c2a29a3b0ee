"""Build the index of a snapshot (`Cluster`): number its objects, then group equivalent pods.

Plugins compute their results once per group instead of once per pod. Each pod gets these group numbers:

- `label_class`, the *label class*: pods that every selector in the cluster treats alike;
- `count_class`, the *count class*: pods that also have equal affinity terms and host ports, so that they have
  the same effect on other pods' constraints;
- `cls`, the *class*: pods that are also equivalent for every filter and score;
- `cls_ignoring_claims`: the same as `cls`, except that the content of ResourceClaims is ignored.

Users' plugins and tiers may tell further pods apart (`classes`), which splits all four.

This step is outside the `index` package because classes depend on volume requirements, which are in a higher
layer.
"""

from contextlib import suppress
from typing import TYPE_CHECKING, Final

import numpy as np

from ..models.extensions import ACTIVE
from ..models.snapshot import Snapshot
from ..runtime.checkpoints import checkpoint
from ..runtime.memory import bulk_allocation
from ..runtime.progress import ProgressListener, ignore_progress
from .classes.plugin_keys import plugin_keys
from .definitions.arrays import Ints
from .dra.index import device_index
from .dra.pod_claims import UnusableClaimError
from .index.cluster import Cluster
from .index.label_usage import LabelUsage
from .index.matchers import LabelClass, MatcherIndex
from .index.podinfo import PodInfo
from .index.signature import claims_as_written, common_signature, individual_signature
from .volumes.signature import VolumeSignatures

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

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
        classify(cluster, watch, asks_plugins=True)
    return cluster


def classify(
    cluster: Cluster, watch: ProgressListener = ignore_progress, *, asks_plugins: bool = False
) -> None:
    """Assign the group numbers of all pods, and index the count classes by their labels.

    Without `asks_plugins`, the caller must keep apart the pods that users' code distinguishes.
    """
    count_classes = _CountClasses(cluster)
    signatures = _Signatures(cluster)
    claimless_signatures = []
    for info in cluster.pods:
        if info.index % _PODS_PER_REPORT == 0:
            watch("classifying: pods", info.index, len(cluster.pods))
            checkpoint(info.index and _PODS_PER_REPORT)
        count_classes.assign(info)
        info.signature, without_claims = signatures.of(info)
        claimless_signatures.append(without_claims)
    _number_classes(cluster, count_classes, claimless_signatures)
    for info in cluster.pods:
        info.certificate_class = info.cls_ignoring_claims
        info.certificate_label_class = info.label_class
    if asks_plugins and (keys := plugin_keys(cluster)) is not None:
        count_classes = _CountClasses(cluster, keys)
        for info in cluster.pods:
            count_classes.assign(info)
        _number_classes(cluster, count_classes, claimless_signatures)
    cluster.parse_cache.release_inherited()
    cluster.first_replica.clear()


def _number_classes(
    cluster: Cluster, count_classes: "_CountClasses", claimless_signatures: list[int]
) -> None:
    """Index the count classes, and combine them with the signatures into classes."""
    cluster.count_class_representatives = count_classes.first_pods
    cluster.count_class_of = np.array([info.count_class for info in cluster.pods], dtype=np.int64)
    cluster.matchers = count_classes.matcher_index()
    classes = _pair_numbers(cluster.count_class_of, [info.signature for info in cluster.pods])
    claimless_classes = _pair_numbers(cluster.count_class_of, claimless_signatures)
    for info, cls, claimless_class in zip(cluster.pods, classes, claimless_classes, strict=True):
        info.cls = cls
        info.cls_ignoring_claims = claimless_class


def _pair_numbers(count_classes: Ints, signatures: list[int]) -> list[int]:
    """Number the distinct pairs of a count class and a signature, in order of appearance."""
    pairs = np.array(signatures, dtype=np.int64) * len(count_classes) + count_classes
    _, first, inverse = np.unique(pairs, return_index=True, return_inverse=True)
    numbers: list[int] = first.argsort().argsort()[inverse].tolist()
    return numbers


def _number_in(numbers: "dict[Hashable, int]", key: "Hashable") -> int:
    """Return the number of a key. A new key gets the next free number, starting from 0."""
    return numbers.setdefault(key, len(numbers))


class _CountClasses:
    """Numbers the label classes and count classes. `first_pods` lists the first pod of each count class.

    Pods with different `keys` get different numbers.
    """

    def __init__(self, cluster: Cluster, keys: "Sequence[Hashable] | None" = None) -> None:
        self.first_pods: list[int] = []
        self._label_usage = LabelUsage(cluster)
        self._keys = keys
        self._label_classes: list[LabelClass] = []
        self._label_class_of_count_class: list[int] = []
        self._label_numbers: dict[Hashable, int] = {}
        self._term_numbers: dict[Hashable, int] = {}
        self._count_class_numbers: dict[Hashable, int] = {}
        # Labels and terms are slow to compare. Replicas share these objects, so their ids are tried first.
        self._pod_by_object_ids: dict[Hashable, PodInfo] = {}
        self._term_number_by_id: dict[int, int] = {}

    def assign(self, info: PodInfo) -> None:
        """Set a pod's `label_class` and `count_class`."""
        annotations = (
            frozenset(info.pod.metadata.annotations.items()) if self._label_usage.reads_all else None
        )
        key = None if self._keys is None else self._keys[info.index]
        object_ids = (info.namespace, id(info.labels), id(info.terms), info.ports, annotations, key)
        replica = self._pod_by_object_ids.setdefault(object_ids, info)
        if replica is not info:
            info.label_class = replica.label_class
            info.count_class = replica.count_class
            return

        labels = self._label_usage.key(info.namespace, info.labels)
        info.label_class = _number_in(self._label_numbers, (labels, annotations, key))
        if info.label_class == len(self._label_classes):  # a new label class
            self._label_classes.append(LabelClass(info.namespace, info.labels))

        if id(info.terms) not in self._term_number_by_id:
            self._term_number_by_id[id(info.terms)] = _number_in(self._term_numbers, info.terms)
        terms_number = self._term_number_by_id[id(info.terms)]
        info.count_class = _number_in(self._count_class_numbers, (info.label_class, terms_number, info.ports))
        if info.count_class == len(self.first_pods):  # a new count class
            self._label_class_of_count_class.append(info.label_class)
            self.first_pods.append(info.index)

    def matcher_index(self) -> MatcherIndex:
        """Return the index that finds the count classes which match a selector."""
        label_class_of = np.array(self._label_class_of_count_class, dtype=np.int64)
        return MatcherIndex(self._label_classes, label_class_of)


class _Signatures:
    """Assigns a number to each distinct pod signature (`index.signature`).

    A signature holds everything that filters and scores read of a pod, apart from its count class.
    A pod that is reused from another cluster keeps its number, unless it has volumes or ResourceClaims.
    """

    def __init__(self, cluster: Cluster) -> None:
        self._cluster = cluster
        self._table = cluster.parse_cache.signatures
        self._first_replica = cluster.first_replica
        self._common_numbers: dict[Hashable, int] = {}
        self._volumes = VolumeSignatures(cluster)
        self._pods_with_reserved_claims = {
            f"{claim.namespace}/{reference.name}"
            for claim in cluster.snapshot.resource_claims
            for reference in claim.status.reserved_for
        }

    def of(self, info: PodInfo) -> tuple[int, int]:
        """Return the numbers of a pod's full signature and of its signature without the content of claims."""
        spec = info.pod.spec
        if not (spec.volumes or spec.resource_claims):
            # A pod that is reused from another cluster has a number already.
            number = info.signature if info.signature >= 0 else self._number_of(info, (), "")
            return number, number
        claims = claims_as_written(info, self._pods_with_reserved_claims)
        volumes = self._volumes.of(info.index)
        without_claims = self._number_of(info, volumes, self._claims_placeholder(info) if claims else "")
        full = _number_in(self._table, (without_claims, claims)) if claims else without_claims
        return full, without_claims

    def _claims_placeholder(self, info: PodInfo) -> "Hashable":
        """Return what stands for a pod's claims: their requests, if an extension may read those."""
        if ACTIVE and (index := device_index(self._cluster)) is not None:
            with suppress(UnusableClaimError):
                claims = (index.claims[claim.key] for claim in index.claims_of(info.index))
                return tuple(claim.spec.devices.model_dump_json() for claim in claims)
        return _HAS_CLAIMS

    def _number_of(self, info: PodInfo, volumes: "Hashable", claims: "Hashable") -> int:
        key = self._first_replica.get(info.index, info.index), id(info.request)
        common = self._common_numbers.get(key)
        if common is None:
            common = self._common_numbers[key] = _number_in(self._table, common_signature(info))
        return _number_in(self._table, (common, *individual_signature(info, volumes, claims)))
