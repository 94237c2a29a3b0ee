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
from dataclasses import replace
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
from .index.caches import inherit
from .index.cluster import Cluster
from .index.label_usage import LabelUsage
from .index.matchers import LabelClass, MatcherIndex
from .index.podinfo import PodInfo
from .index.signature import claims_as_written, common_signature, individual_signature
from .rules.budgets import BUDGET_CACHES
from .volumes.attachments import attachments_of
from .volumes.claims import claims_of
from .volumes.pod_volumes import VolumeUses, uses_of
from .volumes.signature import VolumeSignatures
from .volumes.storage import storage_of
from .volumes.unbound_volumes import unbound_volumes_of

if TYPE_CHECKING:
    from collections.abc import Hashable, Sequence

# The number of pods between two progress reports.
_PODS_PER_REPORT: Final = 1024

# Placeholder for the claims of a pod that has any.
_HAS_CLAIMS: Final = "some"

# The fields of a snapshot that `Storage` and `Attachments` read.
_STORAGE_FIELDS: Final = (
    "persistent_volume_claims",
    "persistent_volumes",
    "storage_classes",
    "csi_drivers",
    "csi_nodes",
    "csi_storage_capacities",
    "volume_attachments",
)

_NO_PODS: Final[Ints] = np.zeros(0, dtype=np.int64)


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


def with_added_pods(
    cluster: Cluster, snapshot: Snapshot, watch: ProgressListener = ignore_progress
) -> Cluster:
    """Return the index of a snapshot that has a cluster's nodes and pods, and then further pending pods.

    Schedule only those on it: the others keep their classes, even if an added pod shares their claims.
    Added pods get label and count classes of their own, so the earlier pods are neither read nor changed.
    """
    own_pods = cluster.snapshot.pods
    with bulk_allocation():
        extended = Cluster(replace(snapshot, pods=snapshot.pods[len(own_pods) :]), watch, beside=cluster)
        added = extended.pods
        if not (
            (snapshot.nodes, snapshot.pods[: len(own_pods)]) == (cluster.snapshot.nodes, own_pods)
            and not cluster.label_usage.reads_all
            and cluster.label_usage.covers(added)
            and extended.prepend(cluster, snapshot)
        ):
            return build_cluster(snapshot, watch, like=cluster)
        extended.label_usage = cluster.label_usage
        extended.caches[uses_of] = VolumeUses(added, uses_of(cluster))
        if all(getattr(snapshot, name) == getattr(cluster.snapshot, name) for name in _STORAGE_FIELDS):
            inherit(extended, cluster, storage_of, unbound_volumes_of)
            extended.caches[attachments_of] = attachments_of(cluster).extended(extended)
            claims_of(extended).adopt(claims_of(cluster), added)
        if snapshot.pod_disruption_budgets is cluster.snapshot.pod_disruption_budgets:
            inherit(extended, cluster, *BUDGET_CACHES)
        count_classes = _CountClasses(extended)
        for info in added:
            count_classes.assign(info)
        _number_classes(extended, count_classes, _Signatures(extended).of(added, count_classes.assigned))
    return extended


def classify(
    cluster: Cluster, watch: ProgressListener = ignore_progress, *, asks_plugins: bool = False
) -> None:
    """Assign the group numbers of all pods, and index the count classes by their labels.

    Without `asks_plugins`, the caller must keep apart the pods that users' code distinguishes.
    """
    originals = (info for info in cluster.pods if info.index not in cluster.first_replica)
    cluster.label_usage = LabelUsage(cluster.snapshot, cluster.profiles.values(), originals)
    count_classes = _CountClasses(cluster)
    for info in cluster.pods:
        if info.index % _PODS_PER_REPORT == 0:
            watch("classifying: pods", info.index, len(cluster.pods))
            checkpoint(info.index and _PODS_PER_REPORT)
        count_classes.assign(info)
    signatures = _Signatures(cluster).of(cluster.pods, count_classes.assigned)
    _number_classes(cluster, count_classes, signatures)
    if asks_plugins and (keys := plugin_keys(cluster)) is not None:
        count_classes = _CountClasses(cluster, keys)
        for info in cluster.pods:
            count_classes.assign(info)
        _number_classes(cluster, count_classes, signatures)
    cluster.parse_cache.release_inherited()
    cluster.first_replica.clear()


def _number_classes(cluster: Cluster, count_classes: _CountClasses, signatures: Ints) -> None:
    """Index the count classes, and combine them with the signatures into classes.

    The pods of the cluster's `base` have their classes already.
    """
    earlier = cluster.base.count_class_of if cluster.base else _NO_PODS
    pods = cluster.pods[len(earlier) :]
    own = np.array(count_classes.assigned, dtype=np.int64)
    cluster.count_class_representatives = count_classes.first_pods
    cluster.count_class_of = np.concatenate([earlier, own])
    cluster.matchers = count_classes.matcher_index()
    pairs = signatures * len(cluster.pods) + own
    classes = claimless_classes = _in_order_of_appearance(pairs[0], len(earlier))
    if not np.array_equal(*signatures):
        claimless_classes = _in_order_of_appearance(pairs[1], len(earlier))
    for info, cls, claimless_class in zip(pods, classes, claimless_classes, strict=True):
        info.cls = cls
        info.cls_ignoring_claims = claimless_class
        if count_classes.keys is None:
            info.certificate_class = claimless_class
            info.certificate_label_class = info.label_class


def _in_order_of_appearance(values: Ints, start: int) -> list[int]:
    """Number the distinct values from `start`."""
    _, first, inverse = np.unique(values, return_index=True, return_inverse=True)
    numbers: list[int] = (start + first.argsort().argsort())[inverse].tolist()
    return numbers


def _number_in(numbers: dict[Hashable, int], key: Hashable) -> int:
    """Return the number of a key. A new key gets the next free number, starting from 0."""
    return numbers.setdefault(key, len(numbers))


class _CountClasses:
    """Numbers the label classes and count classes.

    `first_pods` lists the first pod of each count class, and `assigned` the count class of each pod in turn.
    Pods with different `keys` get different numbers. The numbers follow those of the cluster's `base`.
    """

    def __init__(self, cluster: Cluster, keys: Sequence[Hashable] | None = None) -> None:
        base = cluster.base
        self.first_pods = list(base.count_class_representatives) if base else []
        self._label_usage = cluster.label_usage
        self.assigned: list[int] = []
        self.keys = keys
        self._pods = cluster.pods
        # Replicas may differ in their annotations and keys.
        self._first_replica = {} if self._label_usage.reads_all or keys else cluster.first_replica
        self._label_classes = list(base.matchers.label_classes) if base else []
        self._label_class_of_count_class: list[int] = base.matchers.label_class_of.tolist() if base else []
        self._label_numbers: dict[Hashable, int] = {}
        self._term_numbers: dict[Hashable, int] = {}
        self._count_class_numbers: dict[Hashable, int] = {}
        # Labels and terms are slow to compare. Replicas share these objects, so their ids are tried first.
        self._pod_by_object_ids: dict[Hashable, PodInfo] = {}
        self._term_number_by_id: dict[int, int] = {}

    def assign(self, info: PodInfo) -> None:
        """Set a pod's `label_class` and `count_class`."""
        if (first := self._first_replica.get(info.index)) is None:
            self._find_classes(info)
        else:
            replica = self._pods[first]
            info.label_class, info.count_class = replica.label_class, replica.count_class
        self.assigned.append(info.count_class)

    def _find_classes(self, info: PodInfo) -> None:
        annotations = (
            frozenset(info.pod.metadata.annotations.items()) if self._label_usage.reads_all else None
        )
        key = None if self.keys is None else self.keys[info.index]
        object_ids = (info.namespace, id(info.labels), id(info.terms), info.ports, annotations, key)
        replica = self._pod_by_object_ids.setdefault(object_ids, info)
        if replica is not info:
            info.label_class = replica.label_class
            info.count_class = replica.count_class
            return

        labels = self._label_usage.key(info.namespace, info.labels)
        info.label_class = self._label_numbers.setdefault(
            (labels, annotations, key), len(self._label_classes)
        )
        if info.label_class == len(self._label_classes):  # a new label class
            self._label_classes.append(LabelClass(info.namespace, info.labels))

        if id(info.terms) not in self._term_number_by_id:
            self._term_number_by_id[id(info.terms)] = _number_in(self._term_numbers, info.terms)
        terms_number = self._term_number_by_id[id(info.terms)]
        effect = info.label_class, terms_number, info.ports
        info.count_class = self._count_class_numbers.setdefault(effect, len(self.first_pods))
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

    def of(self, pods: Sequence[PodInfo], count_classes: Sequence[int]) -> Ints:
        """Return both numbers (`_of`) for K pods of some count classes; int64[2, K].

        A signature includes the node. So a running pod that is the only one of its count class there forms a
        class whatever its other fields are, and gets a negative number for its node instead.
        """
        nodes = np.array([info.initial_node for info in pods], dtype=np.int64)
        places = nodes * len(self._cluster.pods) + np.array(count_classes, dtype=np.int64)
        _, place_of, sizes = np.unique(places, return_inverse=True, return_counts=True)
        numbers: Ints = np.tile(~nodes, (2, 1))
        needed = np.flatnonzero((nodes < 0) | (sizes[place_of] > 1))
        for start in range(0, len(needed), _PODS_PER_REPORT):
            checkpoint(start and _PODS_PER_REPORT)
            batch = needed[start : start + _PODS_PER_REPORT]
            numbers[:, batch] = np.array([self._of(pods[i]) for i in batch.tolist()], dtype=np.int64).T
        return numbers

    def _of(self, info: PodInfo) -> tuple[int, int]:
        """Return the numbers of a pod's full signature and of its signature without the content of claims."""
        spec = info.pod.spec
        if not (spec.volumes or spec.resource_claims):
            if info.signature < 0:  # a pod that is reused from another cluster may have a number already
                info.signature = self._number_of(info, (), "")
            return info.signature, info.signature
        claims = claims_as_written(info, self._pods_with_reserved_claims)
        volumes = self._volumes.of(info.index)
        without_claims = self._number_of(info, volumes, self._claims_placeholder(info) if claims else "")
        full = _number_in(self._table, (without_claims, claims)) if claims else without_claims
        return full, without_claims

    def _claims_placeholder(self, info: PodInfo) -> Hashable:
        """Return what stands for a pod's claims: their requests, if an extension may read those."""
        if ACTIVE and (index := device_index(self._cluster)) is not None:
            with suppress(UnusableClaimError):
                claims = (index.claims[claim.key] for claim in index.claims_of(info.index))
                return tuple(claim.spec.devices.model_dump_json() for claim in claims)
        return _HAS_CLAIMS

    def _number_of(self, info: PodInfo, volumes: Hashable, claims: Hashable) -> int:
        key = self._first_replica.get(info.index, info.index), id(info.request)
        common = self._common_numbers.get(key)
        if common is None:
            common = self._common_numbers[key] = _number_in(self._table, common_signature(info))
        return _number_in(self._table, (common, *individual_signature(info, volumes, claims)))
