"""Whether a placement has, or can still reach, the required number of pods or child groups.

A *placement* is a candidate set of nodes for the group, such as one rack.

Source: kube-scheduler plugins/gangscheduling (PlacementFeasible).
"""


def why_infeasible(needed: int, scheduled: int, remaining: int) -> str:
    """Return why a placement is not, or not yet, feasible; empty if it is.

    Parameters
    ----------
    needed : int
        The number required.
    scheduled : int
        The number placed so far.
    remaining : int
        How many are still to be tried.
    """
    if scheduled + remaining < needed:
        return f"minCount ({needed}) cannot be satisfied: {scheduled} scheduled, {remaining} remaining"
    if scheduled < needed:
        return f"minCount ({needed}) is not yet satisfied: {scheduled} scheduled, {remaining} remaining"
    return ""
