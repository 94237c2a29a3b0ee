"""Validate new Services.

Unlike the API server, this does not check ports.

Source: kubernetes pkg/apis/core/validation (ValidateService).
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..faults import FieldErrors, in_enum
from .names import address_error, format_errors, label_errors

if TYPE_CHECKING:
    from ...kubernetes.controllers import Service


def new_service_errors(service: Service) -> FieldErrors:
    """Validate a new service."""
    spec = service.spec
    yield from label_errors(spec.selector, "spec.selector")
    yield from in_enum(
        spec.type or None, ("ClusterIP", "NodePort", "LoadBalancer", "ExternalName"), "spec.type"
    )
    if spec.cluster_ip != "None":
        yield from format_errors(spec.cluster_ip, address_error, "spec.clusterIP")
