"""New volumes of pods.

Source: kubernetes pkg/apis/core/validation (ValidateVolumes, validateVolumeSource).
"""

from collections.abc import Sequence

from ...kubernetes.volumes import Volume
from ..faults import FieldErrors, required_text
from .names import driver_name, format_errors, label_name
from .sources import in_tree_errors
from .storage import new_claim_spec_errors


def new_volume_errors(volumes: Sequence[Volume], path: str) -> FieldErrors:
    """Validate a pod's volumes."""
    for index, volume in enumerate(volumes):
        where = f"{path}[{index}]"
        yield from format_errors(volume.name, label_name, f"{where}.name")
        yield from in_tree_errors(volume, where)
        if volume.csi is not None:
            yield from required_text(volume.csi.driver, f"{where}.csi.driver")
            yield from format_errors(volume.csi.driver, driver_name, f"{where}.csi.driver")
        template = volume.ephemeral.volume_claim_template if volume.ephemeral is not None else None
        if template is not None:
            yield from new_claim_spec_errors(template.spec, f"{where}.ephemeral.volumeClaimTemplate.spec")
