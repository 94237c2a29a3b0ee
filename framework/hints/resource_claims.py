"""Which resource claims the pods of a cluster use, as the cluster is now."""

from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.resource_api import ResourceClaim
from ...models.kubernetes.scheduling import PodGroup
from ..dra.pod_claims import PodClaims
from ..events.objects import ObjectStore


def pod_claims(objects: ObjectStore, gates: FeatureGates) -> PodClaims:
    """Return a lookup of pods' claims that follows changes to the store."""
    groups = objects.by_key(PodGroup) if gates.enabled("DRAWorkloadResourceClaims") else {}
    return PodClaims(objects.by_key(ResourceClaim), groups)
