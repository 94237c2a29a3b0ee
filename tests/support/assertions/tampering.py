"""Functions that each change one part of a valid plan."""

from collections.abc import Callable
from dataclasses import dataclass

from kubestow.models.plan import Plan


@dataclass(frozen=True)
class Tampering:
    """A change to a valid plan, and the error message that replaying the changed plan must give."""

    name: str
    change: Callable[[Plan], Plan]
    message: str

    def title(self):
        return self.name


def with_steps(*new_steps):
    """Return a change that replaces a plan's steps."""
    return lambda plan: plan.model_copy(update={"steps": new_steps})


def set_fields(**fields):
    """Return a change that sets each named field of a plan to the result of a function of the plan."""
    return lambda plan: plan.model_copy(update={name: make(plan) for name, make in fields.items()})


def tier(number, **fields):
    """Return a change that sets fields of the plan's tier with this index."""

    def change(plan):
        tiers = list(plan.tiers)
        tiers[number] = tiers[number].model_copy(update=fields)
        return plan.model_copy(update={"tiers": tuple(tiers)})

    return change
