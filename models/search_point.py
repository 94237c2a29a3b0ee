"""A tier's best value so far (the incumbent) and its bound, at one time in the search (docs/output.md)."""

from .plan_model import PlanModel


class SearchPoint(PlanModel):
    """A tier's incumbent and bound, valid until the tier's next point.

    Attributes
    ----------
    seconds : float
        Time since the start of the time limit, to the millisecond.
    tier : str
    value : int
        The incumbent's value.
    bound : int or None
        Holds given the incumbent's higher tiers, like `Tier.bound`; None if unknown.
    """

    seconds: float
    tier: str
    value: int
    bound: int | None
