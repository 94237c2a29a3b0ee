"""The API objects that a plan affects, with the details needed to apply it (docs/apply.md).

Besides names, API requests need pod UIDs, new claim statuses and the volume of each claim. A UID is empty if
the input has none.
"""

from typing import Any

from pydantic import SerializerFunctionWrapHandler, model_serializer

from .plan_model import PlanModel


class _AffectedObject(PlanModel):
    """An object that a plan affects; empty fields are omitted from the document."""

    @model_serializer(mode="wrap")
    def _omit_empty_fields(self, write: SerializerFunctionWrapHandler) -> dict[str, Any]:
        return {name: value for name, value in write(self).items() if value}


class Reservation(PlanModel):
    """A ResourceClaim that is reserved when a pod is bound.

    `consumer` is the entry added to `status.reservedFor`: the pod or its pod group.
    """

    claim: str
    consumer: dict[str, Any]


class TouchedPod(_AffectedObject):
    """A pod that a step binds or evicts.

    Attributes
    ----------
    pod, uid : str
    budgets : tuple of str
        The PodDisruptionBudgets that the Eviction API applies to the victim.
    refused : bool
        Whether the Eviction API rejects the eviction, given the plan's order (`Plan.asked`).
    reservations : tuple of Reservation
        The ResourceClaims that its binding reserves.
    volume_claims : tuple of str
        The PersistentVolumeClaims that are bound with it.
    needs_admission : bool
        Whether its gang system has to admit it before it is bound or moved.
    """

    pod: str
    uid: str = ""
    budgets: tuple[str, ...] = ()
    refused: bool = False
    reservations: tuple[Reservation, ...] = ()
    volume_claims: tuple[str, ...] = ()
    needs_admission: bool = False

    @property
    def needs_deletion(self) -> bool:
        """Whether the Eviction API cannot remove it: a PDB refuses, or several PDBs cover it."""
        return self.refused or len(self.budgets) > 1


class TouchedClaim(_AffectedObject):
    """A ResourceClaim whose status the plan changes, or whose consumer it evicts.

    Attributes
    ----------
    claim, api_version, uid : str
        `uid` is also empty for a claim that is created for extended resources (`spec`).
    consumers : tuple of dict
        `status.reservedFor` in the input.
    allocated : bool
        Whether the claim is allocated in the input.
    allocation : dict or None
        The new `status.allocation`; None if the plan allocates nothing.
    spec : dict or None
        The spec of a claim that does not exist yet.
    request_mappings : tuple of dict
        Which container's resource each request of such a claim serves.
    """

    claim: str
    api_version: str
    uid: str = ""
    consumers: tuple[dict[str, Any], ...] = ()
    allocated: bool = False
    allocation: dict[str, Any] | None = None
    spec: dict[str, Any] | None = None
    request_mappings: tuple[dict[str, Any], ...] = ()


class TouchedVolumeClaim(_AffectedObject):
    """A PersistentVolumeClaim that is bound to an existing `volume`, or provisioned for a `node`.

    Exactly one of the two is set. `reserved` is true if the volume already references the claim.
    """

    claim: str
    uid: str = ""
    volume: str | None = None
    volume_uid: str = ""
    reserved: bool = False
    node: str | None = None


class PlanObjects(_AffectedObject):
    """The objects that a plan's steps affect, each once, in step order.

    `held_gangs` lists the new members of each gang whose steps have an eviction between them. No member's
    Binding may be sent before the last one's step.
    """

    pods: tuple[TouchedPod, ...] = ()
    claims: tuple[TouchedClaim, ...] = ()
    volume_claims: tuple[TouchedVolumeClaim, ...] = ()
    held_gangs: tuple[tuple[str, ...], ...] = ()
