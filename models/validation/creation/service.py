"""New services.

Required by the API server but not here: ports.

Source: kubernetes pkg/apis/core/validation (ValidateService).
"""

from ...kubernetes.controllers import Service
from ..faults import Faults, in_enum
from .names import address, format_errors, label_faults


def new_service_faults(service: Service) -> Faults:
    """Find faults of a new service."""
    spec = service.spec
    yield from label_faults(spec.selector, "spec.selector")
    yield from in_enum(
        spec.type or None, ("ClusterIP", "NodePort", "LoadBalancer", "ExternalName"), "spec.type"
    )
    if spec.cluster_ip != "None":
        yield from format_errors(spec.cluster_ip, address, "spec.clusterIP")
