"""Read stored `explain --why` answers, so that an HTML page can show each pod's one-line verdict."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any

from ...models.errors import InputError, KubestowError
from ...models.plan import Limits
from ...planners.check.shapes import require_answer
from ..diagnosis.why import headline

if TYPE_CHECKING:
    from collections.abc import Iterable

    from .reading import Rounds


def read_whys(documents: Iterable[tuple[str, Any]], rounds: Rounds) -> dict[str, str]:
    """Return each answer's headline for every pod that it covers.

    Parameters
    ----------
    documents : iterable of tuple
        Each answer's source name and parsed document.

    Raises
    ------
    InputError
        If an answer is invalid, or its instance or eviction limits differ from the plans'.
    """
    headlines: dict[str, str] = {}
    for name, document in documents:
        if not isinstance(document, dict) or "answer" not in document:
            raise InputError(name, "", "answer", "is missing; expected `explain --why -o json`")
        try:
            require_answer(document)
            line = headline(document)
            limits = Limits.model_validate(document["limits"]) if document.get("limits") else None
        except KubestowError as error:
            raise InputError(name, "", "", str(error)) from None
        except (AttributeError, KeyError, TypeError, ValueError) as error:
            raise InputError(
                name, "", "", f"not valid output of `explain --why -o json`: {error!r}"
            ) from None
        if document.get("instance") != rounds.instance:
            message = f"is {document.get('instance')!r}, but the plan is for {rounds.instance!r}"
            raise InputError(name, "", "instance", message)
        if next(iter(rounds.plans.values())).limits != limits:
            raise InputError(name, "", "limits", "do not match the plan's eviction limits")
        headlines |= dict.fromkeys(document["pods"], line)
    return headlines
