"""VolumeZone: a volume with zone or region labels can only be used on nodes in those zones and regions.

A node without any such label accepts every volume. A volume's deprecated beta label is compared with the
node's beta label, or with its current label if the node has no beta label. The reverse does not apply.

`base.StaticFilter` describes the methods. `i` is the pod being scheduled and `n` a node. A *verdict* is 0 if
the node passes, and otherwise selects a reason.

Source: kube-scheduler 1.34.1 plugins/volumezone.
"""

from typing import ClassVar, Final

import numpy as np

from ...models.kubernetes.node import ZONE
from ..definitions import names
from ..definitions.arrays import Bools
from ..definitions.status import Code, Status
from ..index.shortfalls import Shortfall, format_label
from ..volumes.claims import not_found
from ..volumes.migration import OLD_REGION, OLD_ZONE, REGION
from ..volumes.pod_volumes import uses_of
from ..volumes.storage import storage_of
from ..volumes.zones import LABELS, Zones, zones_of
from .base import StaticFilter, Verdicts

REASON: Final = "node(s) had no available volume zone"
NO_NAME: Final = "PersistentVolume had no name"
NO_CLASS: Final = "PersistentVolumeClaim had no pv name and storageClass name"

_CURRENT_LABEL_OF: Final = {OLD_ZONE: ZONE, OLD_REGION: REGION}


class VolumeZone(StaticFilter):
    """Rejects nodes outside the zones of the pod's bound volumes."""

    name: ClassVar[str] = names.VOLUME_ZONE
    fixed_reasons: ClassVar[bool] = True

    def verdicts(self, i: int) -> Verdicts | Status | None:
        """Filter every node; skip a pod without zoned volumes, reject one whose claim gets no volume."""
        volume_zones: list[Zones] = []
        storage = storage_of(self.cluster)
        for use in uses_of(self.cluster).of(i).named_claims:
            claim = storage.claims.get(use.key)
            if claim is None:
                return self._reject(not_found(use.name))
            volume = claim.spec.volume_name
            if not volume:
                name = storage.class_of(claim)
                if not name:
                    return self._reject(NO_CLASS)
                if name not in storage.classes:
                    return self._reject(f'storageclass.storage.k8s.io "{name}" not found')
                if not storage.waits_for_consumer(claim):
                    return self._reject(NO_NAME)
                continue
            if volume not in storage.volume_number:
                return self._reject(f'persistentvolume "{volume}" not found')
            volume_zones += zones_of(storage.volumes[storage.volume_number[volume]])
        return self._zone_verdicts(volume_zones) if volume_zones else None

    def _reject(self, reason: str) -> Status:
        return Status(Code.UNRESOLVABLE, self.name, (reason,))

    def _zone_verdicts(self, volume_zones: list[Zones]) -> Verdicts:
        zoned = np.zeros(self.cluster.n_nodes, dtype=np.bool_)
        for key in LABELS:
            zoned |= self.cluster.domains(key).present
        inside = np.ones(self.cluster.n_nodes, dtype=np.bool_)
        for key, values in volume_zones:
            mask = self._nodes_with_value(key, values)
            if key in _CURRENT_LABEL_OF:
                mask = np.where(
                    self.cluster.domains(key).present,
                    mask,
                    self._nodes_with_value(_CURRENT_LABEL_OF[key], values),
                )
            inside &= mask
        return self.cluster.arrays.shared((zoned & ~inside).astype(np.uint8))

    def _nodes_with_value(self, key: str, values: frozenset[str]) -> Bools:
        domains = self.cluster.domains(key)
        is_listed = np.array([value in values for value in domains.values], dtype=np.bool_)
        return domains.to_nodes(is_listed, missing=False)

    def node_shortfalls(self, i: int, n: int, verdict: int) -> tuple[Shortfall, ...]:
        """Report the location of each volume in another zone, and that of the node."""
        storage, labels = storage_of(self.cluster), self.cluster.nodes[n].metadata.labels
        shortfalls: list[Shortfall] = []
        for use in uses_of(self.cluster).of(i).named_claims:
            name = storage.claims[use.key].spec.volume_name
            if not name:
                continue  # it waits for its first consumer
            volume = storage.volumes[storage.volume_number[name]]
            for key, places in zones_of(volume):
                node_key = key if key in labels else _CURRENT_LABEL_OF.get(key, key)
                if labels.get(node_key) not in places:
                    zones = " or ".join(sorted(places))
                    node_label = format_label(labels, node_key)
                    text = f"volume {volume.name} is in {key}={zones}, the node has {node_label}"
                    facts = {"volume": volume.name, "topologyKey": key, "domains": sorted(places)}
                    shortfalls.append(Shortfall(key, text, facts=facts))
        return tuple(shortfalls)

    def explain(self, i: int, n: int, verdict: int) -> tuple[str, ...]:
        """Report that the node is elsewhere."""
        return (REASON,)
