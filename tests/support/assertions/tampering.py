"""Functions that each change one part of a valid plan."""

from collections.abc import Callable
from dataclasses import dataclass

from kubestow.models.plan import Plan


@dataclass(frozen=True)
class Tampering:
    name: str
    change: Callable[[Plan], Plan]
    message: str

    def title(self):
        return self.name


def steps(*new_steps):
    return lambda plan: plan.model_copy(update={"steps": new_steps})


def lists(**fields):
    return lambda plan: plan.model_copy(update={name: make(plan) for name, make in fields.items()})


def tier(number, **fields):
    def change(plan):
        tiers = list(plan.tiers)
        tiers[number] = tiers[number].model_copy(update=fields)
        return plan.model_copy(update={"tiers": tuple(tiers)})

    return change
