"""The model's device variables, from which the solver reads the allocations of a solution.

A *private* ResourceClaim is unallocated and belongs to one pending pod. Any other claim is *common*.
"""

from __future__ import annotations

from dataclasses import field
from typing import TYPE_CHECKING

from ...framework.definitions import names
from ...models.lazy_dataclass import dataclass

if TYPE_CHECKING:
    from ortools.sat.python import cp_model

    from ..context import Context
    from .assignment import ClaimAssignment


@dataclass(eq=False)
class DeviceVariables:
    """The device variables of a model.

    Attributes
    ----------
    private : dict
        (class, node) -> one assignment for each private claim, in the pod's order.
    common : dict
        (claim, node) -> (its assignment, the literal that it is allocated for the node).
    released : dict
        Claim -> the literal that its initial allocation is released.
    """

    private: dict[tuple[int, int], list[ClaimAssignment]] = field(default_factory=dict)
    common: dict[tuple[str, int], tuple[ClaimAssignment, cp_model.IntVar]] = field(default_factory=dict)
    released: dict[str, cp_model.IntVar] = field(default_factory=dict)

    def assignments(self) -> list[ClaimAssignment]:
        """Return the assignments of all private and common claims."""
        private = [assignment for assignments in self.private.values() for assignment in assignments]
        common = [assignment for assignment, _ in self.common.values()]
        return private + common

    def decision_variables(self) -> list[cp_model.IntVar]:
        """Return the variables that determine which claim has which devices, each once."""
        variables = [variable for assignment in self.assignments() for variable in assignment.variables()]
        variables += [literal for _, literal in self.common.values()] + list(self.released.values())
        return list({variable.index: variable for variable in variables}.values())


def device_variables(ctx: Context) -> DeviceVariables | None:
    """Return the variables of devices, or None if the model has none."""
    variables = ctx.extras.get(names.DYNAMIC_RESOURCES)
    return variables if isinstance(variables, DeviceVariables) else None
