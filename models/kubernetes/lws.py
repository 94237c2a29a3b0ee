"""LeaderWorkerSet's keys, and the settings of its pods. Source: kubernetes-sigs/lws pkg/controllers."""

from collections.abc import Iterator, Mapping
from itertools import repeat
from typing import Any, Final

from .field_paths import map_at

KIND: Final = ("leaderworkerset.x-k8s.io", "LeaderWorkerSet")
PREFIX: Final = "leaderworkerset.sigs.k8s.io/"
EXCLUSIVE: Final = f"{PREFIX}exclusive-topology"
SUBGROUP_EXCLUSIVE: Final = f"{PREFIX}subgroup-exclusive-topology"
GROUP_KEY: Final = f"{PREFIX}group-key"
SUBGROUP_KEY: Final = f"{PREFIX}subgroup-key"
WORKER_INDEX: Final = f"{PREFIX}worker-index"
SUBGROUP_INDEX: Final = f"{PREFIX}subgroup-index"
NUMERIC_LABELS: Final = (f"{PREFIX}group-index", WORKER_INDEX, SUBGROUP_INDEX)


def pod_set_settings(raw: Mapping[str, Any]) -> Iterator[dict[str, Any]]:
    """Repeat further fields of `CustomPodSet` for a raw LeaderWorkerSet; may raise PathError."""
    annotations = map_at(raw, "metadata.annotations")
    policy = map_at(raw, "spec.leaderWorkerTemplate.subGroupPolicy")
    keys = (EXCLUSIVE, SUBGROUP_EXCLUSIVE) if policy else (EXCLUSIVE,)
    return repeat(
        {
            "podAnnotations": {key: annotations[key] for key in keys if key in annotations},
            "subGroupSize": policy.get("subGroupSize"),
            "excludesLeader": policy.get("subGroupPolicyType") == "LeaderExcluded",
            "volumeClaimTemplates": map_at(raw, "spec.leaderWorkerTemplate").get("volumeClaimTemplates"),
        }
    )
