"""Encode that a queue or cohort still borrows when the last job is reclaimed from it.

For each limit of `framework.rules.reclaiming`, let a[j,q] be the amount of quota q that job j frees:

    evicted[j] − last[j] <= earlier[j]     unless a placed pod of the same owner may preempt j
    Σ last[j] <= 1
    Σ last[j] + Σ earlier[j] > 0  ->  for some contested q:  usage[q] − Σ a[j,q]·earlier[j] > nominal[q]

A child of q frees at most its excess over its retained amount. So each such child has a literal that
subtracts this excess instead of the child's jobs, and the solver chooses the smaller of the two.

Source: docs/gangs.md; kueue pkg/scheduler/preemption/classical.
"""

from __future__ import annotations

from collections import Counter
from itertools import takewhile
from typing import TYPE_CHECKING, NamedTuple

from ..framework.rules.queue_preemption import may_evict
from ..framework.rules.reclaiming import initial_usage, owners_of, reclaim_limits
from .linear import add_at_most
from .terms import Terms

if TYPE_CHECKING:
    from ortools.sat.python import cp_model

    from ..framework.rules.reclaiming import ReclaimLimit, RunningJob
    from .context import Context
    from .problem import PodClass, Problem, VictimClass


class JobClass(NamedTuple):
    """Equivalent jobs of a limit: one of them, the victim class of its first pod, and their number.

    `own_preemptors` are the classes below the limit's owner that may preempt them.
    """

    job: RunningJob
    victim: VictimClass
    size: int
    own_preemptors: tuple[PodClass, ...]

    @property
    def pods_per_job(self) -> int:
        """The pods of the victim class that belong to one job."""
        return self.victim.size // self.size


def binding_reclaim_limits(problem: Problem) -> list[tuple[ReclaimLimit, list[JobClass]]]:
    """Return the limits that a problem's evictions may break, with the classes of their jobs."""
    if problem.mobility is not None or not problem.victims or not problem.cluster.snapshot.quotas:
        return []

    def build() -> list[tuple[ReclaimLimit, list[JobClass]]]:
        limits = ((limit, _job_classes(problem, limit)) for limit in reclaim_limits(problem.cluster))
        return [(limit, classes) for limit, classes in limits if classes]

    return problem.memo("binding reclaim limits", build)


def _job_classes(problem: Problem, limit: ReclaimLimit) -> list[JobClass]:
    cluster = problem.cluster
    own_classes = [c for c in problem.classes if limit.owner in owners_of(cluster, c.pod)]
    jobs = [(job, victim) for job in limit.jobs if (victim := problem.victim_of.get(job.pods[0]))]
    sizes = Counter(victim.index for _, victim in jobs)
    own_preemptors: dict[str, tuple[PodClass, ...]] = {}
    classes = []
    for job, victim in {victim.index: (job, victim) for job, victim in jobs}.values():
        if job.victim_class not in own_preemptors:
            allowed = (c for c in own_classes if may_evict(cluster, c.pod, victim.pod))
            own_preemptors[job.victim_class] = tuple(allowed)
        classes.append(JobClass(job, victim, sizes[victim.index], own_preemptors[job.victim_class]))
    return classes


def add_reclaim_rows(ctx: Context) -> None:
    """Add the rows of each binding limit."""
    if ctx.problem.partial:  # an omitted pod of the same owner may preempt the victim
        return
    for limit, classes in binding_reclaim_limits(ctx.problem):
        model, earlier, last = ctx.model, [], []
        for each in classes:
            name = f"{limit.owner},{each.victim.index}"
            earlier.append(model.new_int_var(0, each.size, f"reclaimed earlier[{name}]"))
            last.append(model.new_bool_var(f"reclaimed last[{name}]"))
            row = ctx.evicted([each.victim]).add(earlier[-1], each.size, -each.pods_per_job)
            row.add(last[-1], 1, -each.pods_per_job)
            if each.own_preemptors:
                row.add(_is_any_placed(ctx, each.own_preemptors), 1, -each.victim.size)
            ctx.at_most(row, 0)
        borrows = [model.new_bool_var(f"borrows[{quota}]") for quota in limit.quotas]
        model.add(sum(last) <= 1)
        for each, count, is_last in zip(classes, earlier, last, strict=True):
            model.add(count + is_last <= each.size * sum(borrows))
        for quota, literal in zip(limit.quotas, borrows, strict=True):
            _require_borrowing(ctx, quota, list(zip(classes, earlier, strict=True)), literal)


def _is_any_placed(ctx: Context, classes: tuple[PodClass, ...]) -> cp_model.IntVar:
    """Return a literal that implies that a pod of one of the classes is placed."""

    def new_literal() -> cp_model.IntVar:
        literal = ctx.model.new_bool_var(f"own preemptor[{classes[0].index}]")
        ctx.at_most(Terms().add(literal, 1).extend(ctx.placed(classes), -1), 0)
        return literal

    return ctx.memo(("own preemptor", tuple(c.index for c in classes)), new_literal)


def _require_borrowing(
    ctx: Context, quota: str, earlier: list[tuple[JobClass, cp_model.IntVar]], when: cp_model.IntVar
) -> None:
    """If `when` holds, keep a quota above its nominal amount without the jobs that are reclaimed earlier."""
    usage, model = initial_usage(ctx.problem.cluster), ctx.model
    freed = Terms()
    frees_excess: dict[str, cp_model.IntVar] = {}
    for each, count in earlier:
        for name, amount in each.job.amounts.items():
            if quota not in usage.path(name):
                continue
            below = takewhile(lambda step: step != quota, usage.path(name))
            retaining = [step for step in below if usage.quotas[step].retained]
            for step in (step for step in retaining if step not in frees_excess):
                frees_excess[step] = model.new_bool_var(f"frees its excess[{step}]")
                freed.add(frees_excess[step], 1, max(usage.usage[step] - usage.quotas[step].retained, 0))
            counted = count
            if retaining:
                counted = model.new_int_var(0, each.size, f"counted[{quota},{each.victim.index}]")
                model.add(count <= counted + each.size * sum(frees_excess[step] for step in retaining))
            freed.add(counted, each.size, amount)
    row = (freed.coefficients, freed.variables, freed.uppers, usage.borrowed(quota) - 1)
    add_at_most(model, *row, when=when, name=f"reclaim[{quota}]")
