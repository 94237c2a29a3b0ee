"""Build the common kinds of `Request`: patching an object or its status, and waiting for a condition.

The parameters are the fields of `Request`: `description` is one line of text, and `place` the object's
address in the API.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from .request import Request, Until, Wait

if TYPE_CHECKING:
    from .places import Place

STRATEGIC: Final = "application/strategic-merge-patch+json"
JSON_PATCH: Final = "application/json-patch+json"
_STATUS: Final = "status"


def patch_request(
    step: int,
    action: str,
    description: str,
    place: Place,
    body: Any,
    *,
    content_type: str = STRATEGIC,
    subresource: str = "",
    if_refused: bool = False,
) -> Request:
    """Return a patch of an object, or of its subresource.

    Parameters
    ----------
    body : object
        A strategic merge patch that names the uid, or a JSON patch that tests it.
    if_refused : bool
        Whether to send the patch only if the API server has refused the last eviction.
    """
    return Request(
        step=step,
        action=action,
        description=description,
        verb="patch",
        path=f"{place.path}/{subresource}" if subresource else place.path,
        content_type=content_type,
        body=body,
        only_if_eviction_refused=if_refused,
        place=place,
        subresource=subresource,
    )


def status_patch(
    step: int,
    action: str,
    description: str,
    place: Place,
    uid: str,
    status: dict[str, Any],
    *,
    if_refused: bool = False,
) -> Request:
    """Return a patch of an object's status. `uid` is empty for an object that the plan itself creates."""
    body = {"metadata": {"uid": uid}, _STATUS: status} if uid else {_STATUS: status}
    return patch_request(step, action, description, place, body, subresource=_STATUS, if_refused=if_refused)


def status_json_patch(
    step: int, action: str, description: str, place: Place, body: list[dict[str, Any]]
) -> Request:
    """Return a JSON patch of an object's status, which may include `test` operations."""
    return patch_request(step, action, description, place, body, content_type=JSON_PATCH, subresource=_STATUS)


def wait_request(step: int, description: str, place: Place, until: Until, uid: str) -> Request:
    """Return a request that polls the object with this `uid` for the condition `until`."""
    return Request(
        step=step,
        action="wait",
        description=description,
        verb="get",
        path=place.path,
        wait=Wait(until=until, uid=uid),
        place=place,
    )
