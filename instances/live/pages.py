"""Paginated listing that survives expired continue tokens.

A list is read at one resource version. If that version expires (410), the rest is read at a later one, using
the token that the server sends, or the list is restarted. Either way each object is yielded once.

Source: the API concepts of Kubernetes, "retrieving large results sets in chunks"; client-go tools/pager.
"""

from collections.abc import Iterator
from typing import Any, Final, NamedTuple

from ...models.errors import KubestowError
from .client import ApiError, Client, Response

LIMIT: Final = 500
"""The number of objects requested per page."""

_MAX_RESTARTS: Final = 5
_MAX_EMPTY_PAGES: Final = 100
"""The most consecutive pages without a new object, beyond those that a restarted list repeats."""

_GONE: Final = 410


class Page(NamedTuple):
    """A part of a list; `inconsistent` if its resource version differs from the previous part's."""

    items: list[dict[str, Any]]
    response: Response
    inconsistent: bool


def pages(client: Client, path: str) -> Iterator[Page]:
    """Yield the pages of a list.

    Raises
    ------
    ApiError
        If the server rejects the request.
    KubestowError
        If the continue token expires repeatedly, pagination loops, or a response is not a list of objects.
    """
    seen: set[str] = set()
    token = ""
    inconsistent = False
    starts = 1
    page_number = 0
    last_page_with_new_objects = 0
    used_tokens: set[str] = set()
    while True:
        query = {"limit": str(LIMIT), **({"continue": token} if token else {})}
        try:
            response = client.get(path, query)
        except ApiError as error:
            if error.status != _GONE or not token:
                raise
            starts += 1
            if starts > _MAX_RESTARTS:
                raise KubestowError(f"{path}: the continue token expired {_MAX_RESTARTS} times") from None
            token = _token(error.document)
            inconsistent = True
            used_tokens.clear()
            continue
        page_number += 1
        new = [item for item in _items(response, path, page_number) if _key(item) not in seen]
        seen.update(map(_key, new))
        yield Page(new, response, inconsistent)
        inconsistent = False
        token = _token(response.document)
        if not token:
            return
        if new:
            last_page_with_new_objects = page_number
        pages_without_new_objects = page_number - last_page_with_new_objects
        # A restarted list first repeats the objects that were read before, in at most as many pages.
        max_repeated_pages = last_page_with_new_objects
        if token in used_tokens or pages_without_new_objects > max_repeated_pages + _MAX_EMPTY_PAGES:
            raise KubestowError(f"{path}: pagination loops: page {page_number} leads back to an earlier one")
        used_tokens.add(token)


def _items(response: Response, path: str, number: int) -> list[dict[str, Any]]:
    items = response.document.get("items")
    if items is None:
        return []
    if not isinstance(items, list):
        raise KubestowError(f"{path}: page {number}: items must be a list")
    for index, item in enumerate(items):
        if not isinstance(item, dict):
            raise KubestowError(f"{path}: page {number}: items[{index}] must be an object")
    return items


def _token(document: dict[str, Any]) -> str:
    meta = document.get("metadata")
    token = meta.get("continue") if isinstance(meta, dict) else None
    return token if isinstance(token, str) else ""


def _key(item: dict[str, Any]) -> str:
    meta = item.get("metadata")
    meta = meta if isinstance(meta, dict) else {}
    return f"{meta.get('namespace', '')}/{meta.get('name', '')}"
