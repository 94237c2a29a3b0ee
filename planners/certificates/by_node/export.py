"""Convert the dual values (prices) of the solver's node relaxation into certificates.

A *row* is a linear inequality, and a certificate calls its dual value a *multiplier*. The solver numbers its
rows, and describes each block of them with a `RowLabel`: its `kind`, its `first` row and its `subject`. A
certificate names its rows after pods, nodes and domains instead, so that the verifier can rebuild them. The
modules `lagrangian` and `gangs` of this package have the formula of each row.

    kind                            subject                    rows of the verifier
    maxEvictions, maxViolations     none                       the same name
    pdb                             the number of a PDB        pdb[KEY]
    unitMember                      a class of victims         unit[POD], for each of its pods
    unit                            a group's victim classes   unit[POD], with the opposite sign
    gang                            a gang's classes           gang[POD]
    quorum, members, membersOnNode  a pod group's classes      KIND[POD,node=NODE]
    ceiling, skew, minimum          a constraint's counter     KIND[CONSTRAINT,domain=DOMAIN]
    total                           a constraint's counter     ceiling[CONSTRAINT], over all domains
    lastStep                        a constraint's counter     lastStep[CONSTRAINT], over all domains

A *counter* describes an anti-affinity term or spread constraint (its `source`) and the classes that have it
(its `carriers`). Tiers are numbered by *position* from 1, which is also the number of the row that limits a
tier's cost.

An error here cannot prove a false bound, because every certificate is verified before it is written.
"""

from __future__ import annotations

import math
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ....encoders.eviction import violable_budgets
from ....framework.planning.measures.weights import weights_of
from ....models.certificate import NODE_RELAXATION, Case, Certificate
from .ceilings import constraint_name
from .verifier import MAX_DECIMALS

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ....solver.arrays.model import ArrayModel
    from ....solver.kernel.tables import FloatVector
    from ....solver.node_relaxation.program import Program
    from ....solver.node_relaxation.row_builder import RowLabel
    from .verifier import NodeVerifier

# Rounding the multipliers may use up about this share of the margin by which they prove their bound.
_ROUNDING_SHARE: Final = 0.1
# A multiplier that must outweigh a value exceeds it by this factor, so that it still does after rounding.
_OUTWEIGH_FACTOR: Final = 1.001
# The kinds of labels of the rows for anti-affinity and topology spread.
_CEILING_ROWS: Final = ("total", "ceiling", "skew", "minimum", "lastStep")


def certificate_of(tier: str, multipliers: Mapping[str, float], margin: float, n_pods: int) -> Certificate:
    """Build a certificate, with the dual values rounded to as few decimals as possible.

    `margin` is the amount by which the unrounded values exceed what the bound needs.
    """
    # The rounding error of a multiplier can enter the bound once for each pod.
    allowed_error = _ROUNDING_SHARE * max(margin, 1e-9) / n_pods
    decimals = min(max(math.ceil(-math.log10(allowed_error)), 1), MAX_DECIMALS)
    texts = {name: f"{y:.{decimals}f}".rstrip("0").rstrip(".") for name, y in multipliers.items()}
    case = Case(multipliers={name: text for name, text in texts.items() if text not in ("0", "-0")})
    return Certificate(tier=tier, relaxation=NODE_RELAXATION, cases=(case,))


class PriceNames:
    """Translates the rows of the solver's program into those of the verifier."""

    def __init__(self, model: ArrayModel, program: Program, verifier: NodeVerifier) -> None:
        self._model = model
        self._program = program
        self._verifier = verifier
        self._cluster = model.problem.cluster
        self._budgets = [budget.key for budget, _ in violable_budgets(model.problem)]
        self._ceilings = {ceiling.name for ceiling in verifier.ceilings}
        # The solver's variable for each pending pod.
        self._variable_of = {
            pod: variable
            for variable, classes in enumerate(program.classes)
            for cls in classes
            for pod in model.problem.classes[cls].pods
        }

    def multipliers(self, prices: FloatVector, given: Sequence[int]) -> dict[str, float]:
        """Return the dual values by the verifier's row names, without the rows that it lacks.

        `given` has the plan's cost in each tier above the one to certify.
        """
        result: dict[str, float] = defaultdict(float)
        tiers_above = list(enumerate(self._model.costs.names[: len(given)], start=1))
        for position, name in tiers_above:
            result[name] = prices[position]
        for label in self._program.row_labels:
            for name, price in self._rows(label, prices):
                result[name] += price
        # The dual value of placing one pod of each of the verifier's classes.
        pod_values = [
            prices[self._program.first_class_row + self._variable_of[pods[0]]]
            for pods in self._verifier.model.classes
        ]
        for position, name in tiers_above:
            # If a tier above costs no more than its pods without a feasible node, the solver requires all its
            # other pods to be placed. The verifier has no such rule. It needs multiplier · gain >= pod value
            # instead, where `gain` is the amount that placing one pod adds to the tier's value.
            if given[position - 1] <= self._program.unavoidable_cost[position]:
                gain_by_class = self._verifier.model.gains.get(name, Counter())
                for cls, gain in gain_by_class.items():
                    result[name] = max(result[name], _OUTWEIGH_FACTOR * pod_values[cls] / gain)
        for pods, value in zip(self._verifier.model.classes, pod_values, strict=True):
            result[f"pod[{self._cluster.pods[pods[0]].key}]"] = value
        return result

    def _rows(self, label: RowLabel, prices: FloatVector) -> Iterator[tuple[str, float]]:
        """Yield the verifier's row names and multipliers for one labelled block of the solver's rows."""
        problem, pods = self._model.problem, self._cluster.pods
        price = prices[label.first]
        if label.kind in ("maxEvictions", "maxViolations"):
            yield label.kind, price
        elif label.kind == "pdb":
            yield f"pdb[{self._budgets[label.subject]}]", price
        elif label.kind in ("unit", "unitMember"):
            # In a group that is evicted whole, a member is evicted exactly if the group is. The solver has
            # an inequality for each direction, and the verifier one equation for each member.
            classes = label.subject if label.kind == "unit" else [label.subject]
            sign = -1 if label.kind == "unit" else 1
            for cls in classes:  # victim classes, which are numbered after the pod classes
                for pod in problem.victims[cls - len(problem.classes)].pods:
                    yield f"unit[{pods[pod].key}]", sign * price
        elif label.kind == "gang":
            member = problem.classes[label.subject[0]].pod
            gang = next(gang for gang in weights_of(self._cluster).gangs if member in gang.members)
            yield f"gang[{pods[gang.members[0]].key}]", price
        elif label.kind in ("quorum", "members", "membersOnNode"):
            for cls in label.subject:
                yield from self._gang_rows(label, cls, self._by_domain(label, prices))
        elif label.kind in _CEILING_ROWS and label.subject.source is not None:
            yield from self._domain_rows(label, self._by_domain(label, prices))

    def _by_domain(self, label: RowLabel, prices: FloatVector) -> FloatVector:
        """Return the dual values of a block that has a row for each topology domain."""
        return prices[label.first :][: self._model.keys.sizes[label.key]]

    def _gang_rows(self, label: RowLabel, cls: int, prices: FloatVector) -> Iterator[tuple[str, float]]:
        """Yield the rows of `gangs` for one of the solver's classes. `prices` has a value for each domain."""
        model, members = self._verifier.model, self._model.problem.classes[cls].pods
        # The verifier may split the class, and names each part by its first pod.
        representatives = [pod for pod in members if model.classes[model.class_of[pod]][0] == pod]
        named_pods = members[:1] if label.kind == "quorum" else representatives
        for domain in np.flatnonzero(prices).tolist():
            nodes = np.flatnonzero(self._model.keys.domains[label.key] == domain).tolist()
            named_nodes = nodes if label.kind == "membersOnNode" else nodes[:1]
            for node in named_nodes:
                for pod in named_pods:
                    name = f"{self._cluster.pods[pod].key},node={self._cluster.node_names[node]}"
                    yield f"{label.kind}[{name}]", prices[domain]

    def _domain_rows(self, label: RowLabel, prices: FloatVector) -> Iterator[tuple[str, float]]:
        """Yield the rows of an anti-affinity term or spread constraint. `prices` has a value by domain."""
        if not prices.any():
            return
        source = label.subject.source
        carrier = self._model.problem.classes[label.subject.carriers[0]].pod
        name = constraint_name(self._cluster, carrier, source)
        if name not in self._ceilings:
            return
        if label.kind in ("total", "lastStep"):  # one row for all domains together
            kind = "ceiling" if label.kind == "total" else "lastStep"
            yield f"{kind}[{name}]", prices[0]
            return
        domains = self._cluster.domains(source.topology_key)
        for domain in np.flatnonzero(prices).tolist():
            node = (self._model.keys.domains[label.key] == domain).argmax()
            yield f"{label.kind}[{name},domain={domains.values[domains.ids[node]]}]", prices[domain]
