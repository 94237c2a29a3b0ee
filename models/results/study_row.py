"""One row of a study's results: one tier of one run.

A *run* solves one instance with one scheduler, *variant* (a named set of settings) and seed. A *tier* is one
level of the lexicographic objective, and a *family* is a group of instances from one source. *Greedy* is the
simulated kube-scheduler.
"""

from __future__ import annotations

from collections.abc import Iterable

from ..plan import Sense
from ..plan_model import PlanModel, VerdictCondition


class StudyRow(PlanModel):
    """One tier of one run; a run that failed has a single row without a tier, and says why in `error`.

    Attributes
    ----------
    run : str
        The run's ID: a hash of its definition.
    input_hash : str
        SHA-256 of the instance; empty if it could not be read or generated.
    seed : int or None
        The search seed; None for greedy.
    seconds : float
        Duration of the run, including loading.
    number : int or None
        The tier's position, most important first; None for a measure that does not rank runs.
    bound : int or None
        Holds given the values of the tiers above; None for greedy.
    tier_seconds : float or None
        Seconds until the tier's value or bound last changed; None if no search was needed.
    conditions : str or None
        The causes of the plan's conditions, one per line.
    single_node, single_zone : int or None
        The workloads that the loss of one node, or of one zone, would take down (`Exposure`).
    notes, extensions : str or None
        The notes on a user's plan or an unchecked proof, and the study's extensions, one per line.
    from_greedy : bool or None
        True if a user's scheduler returned greedy's outcome, which counts even if it is not admissible.
    measurement : float or None
        In place of `value`, a measure of a simulation.
    work_limit : float or None
        If set, it replaced `time_limit` for the search.
    methods : str or None
        The methods to which the search was restricted, separated by commas.
    """

    run: str
    instance: str
    family: str
    input_hash: str
    scheduler: str
    variant: str
    seed: int | None
    kube_version: str
    time_limit: float
    threads: int
    kubestow: str
    ortools: str
    python: str
    nodes: int
    pending: int
    running: int
    status: str
    admissible: bool
    seconds: float
    error: str | None = None
    number: int | None = None
    tier: str | None = None
    sense: Sense | None = None
    value: int | None = None
    bound: int | None = None
    proven: bool | None = None
    tier_seconds: float | None = None
    conditions: str | None = None
    single_node: int | None = None
    single_zone: int | None = None
    notes: str | None = None
    extensions: str | None = None
    from_greedy: bool | None = None
    measurement: float | None = None
    work_limit: float | None = None
    methods: str | None = None


def conditions_in(rows: Iterable[StudyRow]) -> tuple[VerdictCondition, ...]:
    """Return the distinct conditions of some rows, which do not store the pods."""
    causes = {cause for row in rows for cause in (row.conditions or "").splitlines()}
    return tuple(VerdictCondition(cause=cause, pods=()) for cause in sorted(causes))
