"""Decide whether the verifier knows every rule behind a bound of the node relaxation.

Only then is its refusal evidence of a bug. A priced row that it lacks shows in the translation (`export`).
This module covers the rules that have no price: those of the knapsacks, and those that fix variables.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...certificates.knapsacks.dimensions import Dimension
from ...encoders.inter_pod_affinity import deadlocked_classes
from ...runtime.deadline import NEVER, Deadline
from ..kernel.search_state import NO_PRIORITY, NONE
from ..node_relaxation.tier_program import TierProgram

if TYPE_CHECKING:
    from collections.abc import Sequence

    from ...certificates.knapsacks.verifier import NodeVerifier
    from ..arrays.model import ArrayModel
    from ..node_relaxation.master import DualBound
    from ..node_relaxation.relaxation import NodeRelaxation


def assuming_classes(verifier: NodeVerifier, model: ArrayModel) -> NodeVerifier:
    """Return a verifier that also knows the classes' limits by node, the victims, and the devices' totals.

    Those are the relaxation's input, and not its rows. `class_limits` tests the limits.
    """
    problem = model.problem
    limits = {pod: cls.limit for cls in problem.classes for pod in cls.pods}
    victims = {pod for victim in problem.victims for pod in victim.pods}
    totals = []
    for total in model.devices.totals:
        amount = np.zeros(len(problem.cluster.pods), dtype=np.int64)
        amount[model.pods] = np.append(total.demand[model.devices.shape_of], total.release)[model.item_class]
        totals.append(Dimension(total.measure.name, total.free, amount))
    return verifier.assuming(limits, victims, totals)


def uses_unknown_rule(
    verifier: NodeVerifier,
    relaxation: NodeRelaxation,
    given: Sequence[int],
    dual_bound: DualBound | None,
    deadline: Deadline = NEVER,
) -> bool:
    """Whether a bound may rest on a rule that the verifier lacks, or states in a weaker form.

    `dual_bound` is None if the bound only counts the pods without a feasible node.
    """
    model, program = relaxation.model, relaxation.program
    problem, tier_program = model.problem, TierProgram(program, given)
    if deadlocked_classes(problem) or model.has_domain_limits:
        return True
    if dual_bound is None:
        return False
    bundled = {pod for each in verifier.bundled for pod in verifier.model.classes[each.carriers[0]]}
    carriers = (problem.classes[program.classes[j][0]] for j in np.flatnonzero(program.supporter != NONE))
    lacks_bundle = not all(bundled.issuperset(cls.pods) for cls in carriers)
    return dual_bound.from_patterns and (
        lacks_bundle
        or _needs_preemptor_rule(tier_program, dual_bound)
        or not (_has_plain_cards(model) or relaxation.holds_without_cards(given, dual_bound, deadline))
    )


def _has_plain_cards(model: ArrayModel) -> bool:
    """Whether the verifier's cards are exact: each pod takes equal amounts of any of its node's cards."""
    devices = model.devices
    if devices.complete != devices.slots.keys() or any(
        model.problem.classes[c].served_by_devices for c in devices.slots
    ):
        return False
    if any(
        len(shape) > 1 or (shape[0].copies > 1) != shape[0].of_one_request for shape in devices.shapes[1:]
    ):
        return False
    for layout in devices.layouts:
        if not all(
            each.shared and len(each.spec.capacity) == 1 and not each.counters
            for each in layout.source.devices
        ):
            return False
        for number, part in enumerate(devices.parts):
            amounts = layout.use[layout.options_of(number)].sum(axis=1).tolist()
            is_uniform = len(amounts) in (0, len(layout.source.devices)) and len(set(amounts)) <= 1
            if part.constraints or not (part.is_split and is_uniform):
                return False
    return True


def _needs_preemptor_rule(tier_program: TierProgram, dual_bound: DualBound) -> bool:
    """Whether a pattern could profit from a victim that none of its new pods may preempt."""
    program, priority = tier_program.program, tier_program.priorities
    victims = np.arange(program.n_pending, program.first_auxiliary)
    victims = victims[(tier_program.upper[victims] > 0) & (priority[victims] != NO_PRIORITY)]
    pods = np.flatnonzero(tier_program.upper[: program.n_pending])
    if not len(victims) or not len(pods):
        return False
    is_priced = tier_program.row < program.first_class_row
    prices = dual_bound.prices[tier_program.row[is_priced]] * program.coefficients[is_priced]
    eviction_costs = np.bincount(tier_program.term_variable[is_priced], prices, len(priority))[victims]
    return bool(eviction_costs.min() < 0 or priority[pods].min() < priority[victims].max())
