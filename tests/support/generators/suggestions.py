"""Tiny rounds for checking suggestions against every set of steps, each solved exhaustively.

A *step* is one change that `suggest` can propose to get a pod scheduled. A *series* has the steps that relax
the same rule further and further, such as maxSkew + 1 and maxSkew + 2; a suggestion takes at most one of
them. The *menu* of a question has all the steps that may be taken.
"""

import random
from dataclasses import replace
from itertools import product

from kubestow.framework.build import build_cluster
from kubestow.instances.what_if.apply import apply_changes
from kubestow.models.errors import KubestowError
from kubestow.models.inputs.step_costs import StepCosts
from kubestow.planners.suggest.change_sets import change_set_of
from kubestow.planners.suggest.question import SuggestQuestion, menu_of, subjects_of
from kubestow.planners.suggest.step import Menu
from kubestow.planners.suggest.suggest_options import SuggestOptions
from kubestow.planners.what_if.answer import with_daemons_and_budgets
from kubestow.solver.api import solve_round
from kubestow.solver.options import SolveOptions
from support.generators.devices import tiny_mixed
from support.generators.groups import tiny_groups
from support.generators.guards import tiny_guards
from support.generators.rounds import tiny
from support.generators.volumes import tiny_volumes
from support.oracle.placing import best_plan_helps

FAMILIES = (tiny, tiny_guards, tiny_groups, tiny_mixed, tiny_volumes)
OPTIONS = SolveOptions(workers=1, time_limit=60)


def disturbed_round(seed):
    """Return a tiny round of any family, possibly with a cordoned node and a terminating pod."""
    rng = random.Random(seed)
    snapshot = FAMILIES[seed % len(FAMILIES)](seed)
    nodes, pods = list(snapshot.nodes), list(snapshot.pods)
    if nodes and rng.random() < 0.4:
        n = rng.randrange(len(nodes))
        spec = nodes[n].spec.model_copy(update={"unschedulable": True})
        nodes[n] = nodes[n].model_copy(update={"spec": spec})
    running = [k for k, pod in enumerate(pods) if pod.spec.node_name]
    if running and rng.random() < 0.3:
        k = rng.choice(running)
        meta = pods[k].metadata.model_copy(update={"deletion_timestamp": snapshot.now})
        pods[k] = pods[k].model_copy(update={"metadata": meta})
    return replace(snapshot, nodes=tuple(nodes), pods=tuple(pods))


def suggestion_question(seed, max_series=4):
    """Return a question about a pod or group that the best plan leaves unscheduled, or None.

    Its menu is reduced to `max_series` series of steps, so that all their combinations can be tried.
    The rare steps that add a domain are always kept too.
    """
    rng = random.Random(seed)
    snapshot = disturbed_round(seed)
    before = solve_round(snapshot, OPTIONS)
    subjects = list(subjects_of(before, names=None))
    if not subjects or not before.plan.stats.admissible:
        return None
    subject, equivalent_pods = rng.choice(subjects)
    options = SuggestOptions(others_may_wait=rng.random() < 0.4, costs=StepCosts(max_skew=2, budget=1))

    question = SuggestQuestion(snapshot, before, subject, equivalent_pods, options, OPTIONS)
    menu = menu_of(question.inputs)
    chosen = {step.series for step in menu.steps if step.supplies and step.consequences}
    others = sorted(menu.series.keys() - chosen)
    chosen.update(rng.sample(others, min(max_series, len(others))))
    return replace(question, menu=Menu(tuple(step for step in menu.steps if step.series in chosen)))


def step_sets(menu):
    """Return every set of steps that has at most one step of each series, cheapest first."""
    by_series = [[None, *(s for s in menu.steps if s.series == name)] for name in menu.series]
    chosen = [tuple(step for step in each if step is not None) for each in product(*by_series)]
    return sorted(chosen, key=lambda steps: sum(step.cost for step in steps))


def helps(question, steps):
    """Whether, after the steps, an optimal plan places the subject and harms no protected pod."""
    try:
        changed = apply_changes(question.snapshot, change_set_of(question.inputs, steps))
    except KubestowError:
        return False  # the API server refuses it
    after, _ = with_daemons_and_budgets(question.snapshot, changed)
    protected = tuple(
        sorted(question.inputs.protected | {step.moved_pod for step in steps if step.moved_pod})
    )
    queried = tuple(sorted(question.subject.keys))
    # `asked` and `kept` are the snapshot's fields for the queried and the protected pods.
    return best_plan_helps(build_cluster(replace(after, asked=queried, kept=protected)))


def _lowest_helpful_cost(question):
    """Return the cost of the cheapest set of steps that helps, or None if no set does."""
    for steps in step_sets(question.menu):
        if helps(question, steps):
            return sum(step.cost for step in steps)
    return None


def answer_errors(question):
    """Answer the question, and check the answer by exhaustive search.

    Return the errors and the answer's verdict, such as "placed" (no step is needed) or "open" (undecided).
    """
    question.run(60.0, lambda *_: None)
    answer, errors = question.answer(), []
    cheapest = _lowest_helpful_cost(question)
    suggested_cost = 0 if answer.answer == "placed" else None
    if answer.suggestions:
        results = question.results
        suggested_cost = results.helpful_trials[0].cost
        if not (results.is_proven_cheapest[0] and answer.suggestions[0].proven):
            errors.append("the cheapest set is not proven")
        if answer.suggestions[0].cheapest and answer.suggestions[0].cost != cheapest:
            errors.append("the first suggestion is wrongly called the cheapest")
    elif answer.answer == "open":
        errors.append("the answer is open")
    if suggested_cost != cheapest:
        errors.append(f"{answer.answer} costs {suggested_cost}, the cheapest of all sets {cheapest}")
    for trial in question.results.helpful_trials:
        if not helps(question, trial.steps):
            errors.append(f"does not help: {[step.text for step in trial.steps]}")
    return errors, answer.answer
