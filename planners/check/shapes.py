"""Validate the structure of an answer of `explain --why`, as far as its check relies on it.

A *core* is a minimal set of rules that keeps a pod pending.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Annotated, Any, Literal

from pydantic import Field, TypeAdapter, ValidationError

from ...models.errors import KubestowError
from ...models.plan_model import PlanModel

if TYPE_CHECKING:
    from collections.abc import Mapping


class _Evidence(PlanModel):
    """The steps that place a pod, and the devices that they allocate."""

    steps: tuple[dict[str, Any], ...]
    allocations: tuple[dict[str, Any], ...]


class _Without(_Evidence):
    """The plan that places the pod once a rule of the core is removed.

    `others` says whether the rules outside the core are in force ("standing") or removed too ("lifted").
    """

    others: Literal["standing", "lifted"]
    placed: dict[str, str]
    evicted: tuple[str, ...]


class _Row(PlanModel):
    """A rule of the core."""

    kind: str
    object: str
    field: str
    text: str
    without: _Without


class _Proof(PlanModel):
    """Why no plan places the pod."""

    kind: Literal["counting", "countingByDomain", "search"]


class _Core(PlanModel):
    """Another set of rules that keeps the pod pending."""

    core: tuple[_Row, ...]
    proof: _Proof


class _Impossible(PlanModel):
    """The answer that no plan places the pod."""

    answer: Literal["impossible"]
    subject: str
    pods: tuple[str, ...]
    core: tuple[_Row, ...]
    proof: _Proof
    other_cores: tuple[_Core, ...] = ()


class _Open(PlanModel):
    """An undecided answer on whether a plan places the pod, with the findings so far."""

    answer: Literal["open"]
    subject: str
    pods: tuple[str, ...]
    core: tuple[_Row, ...] = ()
    proof: _Proof | None = None


class _Placeable(PlanModel):
    """The answer that a plan places the pod."""

    answer: Literal["placed", "atACost", "placeable"]
    subject: str
    pods: tuple[str, ...]
    evidence: _Evidence


_ANSWER: TypeAdapter[_Impossible | _Open | _Placeable] = TypeAdapter(
    Annotated[_Impossible | _Open | _Placeable, Field(discriminator="answer")]
)


def require_answer(document: Mapping[str, Any]) -> None:
    """Reject a document that does not have the structure of an answer.

    Raises
    ------
    KubestowError
        Naming the first field that is missing or invalid.
    """
    try:
        _ANSWER.validate_python(document)
    except ValidationError as error:
        first_error = error.errors()[0]
        field = ".".join(map(str, first_error["loc"]))
        raise KubestowError(
            f"not valid output of `kubestow explain --why -o json`: {field or 'answer'}: {first_error['msg']}"
        ) from None
