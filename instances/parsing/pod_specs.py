"""Speed up loading by validating the spec that a workload's pods share only once.

Replicas have equal specs, apart from their node. Once one has passed, the others need only their metadata and
status parsed and checked. Anything doubtful is left to the full validation, which reports the errors.
"""

from collections.abc import Hashable
from hashlib import blake2b
from typing import Any

import orjson
from pydantic import ValidationError

from ...models.kubernetes.base import ParseCache
from ...models.kubernetes.pod import Pod, PodSpec
from ...models.validation.common import metadata_errors
from ...models.validation.creation.metadata import new_metadata_errors
from ...models.validation.creation.names import object_name_error


class ValidSpecs:
    """Pod specs that are valid and have their defaults filled in, by the key of their raw form."""

    def __init__(self, parse_cache: ParseCache) -> None:
        self._parse_cache = parse_cache
        self._specs: dict[Hashable, PodSpec] = {}

    def add(self, key: Hashable, spec: PodSpec) -> None:
        """Record the spec of a pod that has passed all checks."""
        self._specs[key] = spec

    def read(self, key: Hashable, raw: dict[str, Any], *, stored: bool) -> Pod | None:
        """Return a pod whose spec is known and whose other fields are valid; otherwise None."""
        spec = self._specs.get(key)
        if spec is None:
            return None
        node_name = raw["spec"].get("nodeName")
        if node_name != spec.node_name:
            if not stored and object_name_error(node_name):  # which returns the error in an invalid name
                return None
            spec = spec.model_copy(update={"node_name": node_name})
        try:
            pod = Pod.model_validate({**raw, "spec": spec}, context=self._parse_cache)
        except ValidationError:
            return None
        if any(metadata_errors(pod.metadata)):
            return None
        return None if not stored and any(new_metadata_errors(pod.metadata, pod.kind)) else pod


def spec_key(raw: dict[str, Any], *, stored: bool) -> Hashable | None:
    """Return a key of everything that the validation and defaults of a pod's spec read, except its node.

    Returns None if the pod has an unusual form.
    """
    spec, metadata, status = raw.get("spec"), raw.get("metadata"), raw.get("status") or {}
    if type(spec) is not dict or type(metadata) is not dict or type(status) is not dict:
        return None
    bound = "nodeName" in spec
    if bound:
        if type(spec["nodeName"]) is not str or not spec["nodeName"]:
            return None
        spec = {**spec, "nodeName": ""}
    try:
        text = orjson.dumps(spec, option=orjson.OPT_PASSTHROUGH_DATETIME)
        if b"atchLabelKeys" in text:  # (mis)matchLabelKeys merge the pod's labels into its selectors
            text += orjson.dumps(metadata.get("labels"))
    except orjson.JSONEncodeError:
        return None
    if b"null" in text:  # orjson also writes NaN and infinity as null, so different specs could share a key
        return None
    digest = blake2b(text, digest_size=16).digest()
    # A UID or a phase shows that the API server has already merged the label keys into the selectors.
    # `default_pod` looks at the UID, and the checks for new pods look at both.
    has_uid, has_phase = bool(metadata.get("uid")), status.get("phase") is not None
    return digest, bound, stored, has_uid, has_phase
