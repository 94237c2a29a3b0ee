"""Find the DaemonSets whose pods on a new node need more than the requests that the model counts."""

from collections import defaultdict

from ..kubernetes.pod import Pod
from ..snapshot import Snapshot
from . import pod_factory
from .daemons import is_daemon
from .owners import owner_key


def daemons_with_claims(snapshot: Snapshot) -> set[str]:
    """Return the keys of the DaemonSets whose pods take devices, or volumes of their own."""
    specs = {
        owner_key(pod)[1]: (pod.namespace, pod.spec)
        for pod in snapshot.pods
        if (pod.spec.resource_claims or pod.spec.volumes) and is_daemon(pod)
    }
    specs |= {item.key: (item.namespace, item.spec.template.spec) for item in snapshot.daemon_sets}
    # Admin access, as for monitoring, leaves a device free.
    admin_templates = {
        (item.namespace, item.name)
        for item in snapshot.resource_claim_templates
        if all(
            request.exactly and request.exactly.admin_access for request in item.spec.spec.devices.requests
        )
    }
    return {
        key
        for key, (namespace, spec) in specs.items()
        if any(volume.ephemeral for volume in spec.volumes)
        or any(
            (namespace, claim.resource_claim_template_name) not in admin_templates
            for claim in spec.resource_claims
        )
    }


def namespaces_over_quota(snapshot: Snapshot, n_nodes: int) -> list[str]:
    """Return the namespaces whose ResourceQuotas lack room for a pod of each DaemonSet on some new nodes."""
    limited = {quota.namespace for quota in snapshot.resource_quotas}
    daemon_sets = [item for item in snapshot.daemon_sets if item.namespace in limited]
    if not (n_nodes and daemon_sets):
        return []
    factory = pod_factory.PodFactory(snapshot)
    pods: dict[str, list[Pod]] = defaultdict(list)
    for item in daemon_sets:
        pods[item.namespace].append(
            factory.admitted(pod_factory.from_template(item, item.spec.template, item.name))
        )
    return sorted(name for name in pods if factory.quotas.admissible_copies(pods[name])[0] < n_nodes)
