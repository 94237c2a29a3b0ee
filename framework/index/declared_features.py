"""Features that nodes declare, and those that a pod needs of its node (KEP-5328).

Two of the features in upstream's library at 1.36 affect scheduling: rules that restart all containers of a
pod (KEP-5532), and user namespaces with the host's network (KEP-5607). The others affect only updates of
running pods. Release 1.37 adds bind mount options.

Source: k8s.io/component-helpers/nodedeclaredfeatures (features/registry.go and the features it lists).
"""

from typing import Final

from ...models.kubernetes.pod import PodSpec

RESTART_ALL: Final = "RestartAllContainersOnContainerExits"
HOST_NETWORK_USERS: Final = "UserNamespacesHostNetworkSupport"
BIND_MOUNT_OPTIONS: Final = "VolumeBindMountOptions"  # 1.37

_NO_FEATURES: Final[frozenset[str]] = frozenset()


def required_features(spec: PodSpec) -> frozenset[str]:
    """Return the features that a pod needs of its node."""
    features: set[str] = set()
    for container in (*spec.containers, *spec.init_containers):
        for rule in container.restart_policy_rules:
            if rule.action == "RestartAllContainers":
                features.add(RESTART_ALL)
        if container.volume_mounts:  # the parser keeps only those that have bind mount options
            features.add(BIND_MOUNT_OPTIONS)
    if spec.host_network and spec.host_users is False:
        features.add(HOST_NETWORK_USERS)
    return frozenset(features) or _NO_FEATURES
