"""Build the common kinds of `Request`: patching an object or its status, and waiting for a condition.

The parameters are the fields of `Request`: `description` is one line of text, and `place` the object's
address in the API.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from .request import Request, Until, Wait

if TYPE_CHECKING:
    from .places import Place

_STATUS: Final = "status"


def patch_request(step: int, action: str, description: str, place: Place, body: Any, **more: Any) -> Request:
    """Return a strategic merge patch that names the object's uid, or a JSON patch that tests it."""
    return Request(
        step=step, action=action, description=description, verb="patch", body=body, place=place, **more
    )


def status_patch(
    step: int, action: str, description: str, place: Place, uid: str, status: dict[str, Any], **more: Any
) -> Request:
    """Return a patch of an object's status. `uid` is empty for an object that the plan itself creates."""
    body = {"metadata": {"uid": uid}, _STATUS: status} if uid else {_STATUS: status}
    return patch_request(step, action, description, place, body, subresource=_STATUS, **more)


def wait_request(step: int, description: str, place: Place, until: Until, uid: str) -> Request:
    """Return a request that polls the object with this `uid` for the condition `until`."""
    return Request(
        step=step,
        action="wait",
        description=description,
        verb="get",
        wait=Wait(until=until, uid=uid),
        place=place,
    )
