"""The `Request` model: one call to the API server, or one wait, in the application of a plan."""

from collections.abc import Mapping
from typing import Any, Literal

from pydantic import BaseModel, ConfigDict, Field

from ...models.budget_precondition import BudgetPrecondition
from ...models.node_precondition import NodePrecondition
from .places import Place

Verb = Literal["get", "create", "delete", "patch"]

Until = Literal["gone", "deallocated", "bound"]
"""What a wait awaits: no object has the uid, a ResourceClaim is deallocated, or a volume claim is bound."""

TOO_MANY_REQUESTS = 429


class Wait(BaseModel):
    """A condition to wait for, by polling the object at the request's path."""

    model_config = ConfigDict(frozen=True)

    until: Until
    uid: str


class Request(BaseModel):
    """A request to an API server, or a wait.

    Attributes
    ----------
    step : int or None
        The step of the plan (from 0) that it applies; None for requests that precede all steps.
    action : str
        A one-word description.
    description : str
        A one-line description.
    verb : str
        The API's verb.
    body : object or None
    expect : mapping or None
        For `get`: the required values of the object's fields, with null for an absent field. A mismatch
        means that the plan is stale.
    may_refuse : bool
        Whether the plan expects the response 429.
    only_if_eviction_refused : bool
        Whether the request is only made if the last eviction was answered 429.
    wait : Wait or None
    precondition : NodePrecondition or None
        For the check of a node: the state that it has to be in.
    budgets : tuple of BudgetPrecondition
        For the check before a deletion: the only PDBs that may cover the pod, each with its lowest state.
    place, subresource
        The object's address.
    """

    model_config = ConfigDict(frozen=True)

    step: int | None
    action: str
    description: str
    verb: Verb
    body: Any = None
    expect: dict[str, Any] | None = None
    may_refuse: bool = False
    only_if_eviction_refused: bool = False
    wait: Wait | None = None
    precondition: NodePrecondition | None = None
    budgets: tuple[BudgetPrecondition, ...] = ()
    place: Place = Field(exclude=True)
    subresource: str = Field(default="", exclude=True)

    @property
    def path(self) -> str:
        """The path to call."""
        if self.subresource:
            return f"{self.place.path}/{self.subresource}"
        return self.place.collection if self.verb == "create" else self.place.path

    @property
    def content_type(self) -> str | None:
        """The type of the body. A patch that is a list of operations is a JSON patch."""
        if self.verb == "patch":
            return f"application/{'json' if isinstance(self.body, list) else 'strategic-merge'}-patch+json"
        return None if self.body is None else "application/json"

    def document(self) -> Mapping[str, Any]:
        """Return the request as a JSON value, omitting unused fields except body and wait."""
        document: dict[str, Any] = {"step": self.step, "action": self.action, "about": self.description}
        document |= {"verb": self.verb, "path": self.path}
        if self.content_type is not None:
            document["contentType"] = self.content_type
        document["body"] = self.body
        if self.expect is not None:
            document["expect"] = self.expect
        if self.precondition is not None:
            document["precondition"] = self.precondition.model_dump(by_alias=True, mode="json")
        if self.budgets:
            document["budgets"] = [budget.model_dump(by_alias=True) for budget in self.budgets]
        if self.may_refuse:
            document["mayAnswer"] = TOO_MANY_REQUESTS
        if self.only_if_eviction_refused:
            document["onlyAfter"] = TOO_MANY_REQUESTS
        document["wait"] = None if self.wait is None else self.wait.model_dump()
        return document
