"""Convert the dual values (prices) of the solver's node relaxation into certificates.

A *row* is a linear inequality, and a certificate calls its price a *multiplier*. The solver numbers its rows.
A certificate names them after pods, nodes and domains instead, so that the verifier can rebuild them. The
modules `lagrangian` and `gangs` of `certificates.knapsacks` have the formula of each row.

The solver describes its rows with `RowLabel`s. A label covers one row for each domain of a topology key
(`label.key`), starting at row `label.first`. Its `kind` says what the rows express, and its `subject` what
they are about: for example, the number of a PodDisruptionBudget if the kind is "pdb". `_rows` translates one
label.

An error here cannot prove a false bound, because every certificate is verified before it is written.
"""

from __future__ import annotations

import math
from collections import defaultdict
from typing import TYPE_CHECKING, Final

import numpy as np

from ...certificates.knapsacks.ceilings import constraint_name
from ...certificates.knapsacks.quotas import quota_row_name
from ...certificates.knapsacks.verifier import MAX_DECIMALS
from ...encoders.eviction import violable_budgets
from ...models.certificate import NODE_RELAXATION, Case, Certificate
from ...outcomes.measures.weights import weights_of

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ...certificates.knapsacks.verifier import NodeVerifier
    from ..arrays.model import ArrayModel
    from ..kernel.tables import FloatVector
    from ..node_relaxation.program import Program
    from ..node_relaxation.row_builder import RowLabel

# Rounding the multipliers may use up about this share of the margin by which they prove their bound.
_ROUNDING_SHARE: Final = 0.1
# A multiplier that must outweigh a value exceeds it by this factor, so that it still does after rounding.
_OUTWEIGH_FACTOR: Final = 1.001
# The kinds of labels of the rows for anti-affinity and topology spread.
_CEILING_ROWS: Final = ("total", "ceiling", "skew", "minimum", "lastStep")


def certificate_of(tier: str, multipliers: Mapping[str, float], margin: float, n_pods: int) -> Certificate:
    """Build a certificate, with the dual values rounded to as few decimals as possible.

    The unrounded `multipliers` prove the bound with `margin` to spare, in units of the tier's cost.
    """
    # The rounding error of a multiplier can enter the bound once for each pod.
    allowed_error = _ROUNDING_SHARE * max(margin, 1e-9) / n_pods
    decimals = min(max(math.ceil(-math.log10(allowed_error)), 1), MAX_DECIMALS)
    texts = {name: f"{y:.{decimals}f}".rstrip("0").rstrip(".") for name, y in multipliers.items()}
    case = Case(multipliers={name: text for name, text in texts.items() if text not in ("0", "-0")})
    return Certificate(tier=tier, relaxation=NODE_RELAXATION, cases=(case,))


class PriceTranslator:
    """Translates the rows of the solver's program into those of the verifier.

    After `multipliers`, `is_complete` says whether the verifier has every row that has a price.
    """

    def __init__(self, model: ArrayModel, program: Program, verifier: NodeVerifier) -> None:
        self._model = model
        self._program = program
        self._verifier = verifier
        self.is_complete = False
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

    def multipliers(self, prices: FloatVector, costs_above: Sequence[int]) -> dict[str, float]:
        """Return the prices by the verifier's row names, without the rows that it lacks.

        `costs_above` has the plan's cost in each tier above the one to certify. The solver numbers the tiers
        from 1, and its row t limits the cost of tier t.
        """
        result: dict[str, float] = defaultdict(float)
        tiers_above = list(enumerate(self._model.costs.names[: len(costs_above)], start=1))
        for position, name in tiers_above:
            result[name] = prices[position]
        untranslated = prices[: self._program.first_class_row] != 0
        for label in self._program.row_labels:
            rows = list(self._rows(label, prices))
            for name, price in rows:
                result[name] += price
            if rows or label.kind == "starts":  # the verifier starts each gang at most once without a row
                untranslated[label.first : label.first + self._model.keys.sizes[label.key]] = False
        self.is_complete = not untranslated[self._program.first_coupling_row :].any()
        # The price of placing one pod of each of the verifier's classes.
        pod_values = [
            prices[self._program.first_class_row + self._variable_of[pods[0]]]
            for pods in self._verifier.model.classes
        ]
        for position, name in tiers_above:
            places_every_feasible_pod = costs_above[position - 1] <= self._program.unavoidable_cost[position]
            if places_every_feasible_pod:
                result[name] = max(
                    [result[name], *self._multipliers_that_force_placement(name, pod_values, result)]
                )
        for pods, value in zip(self._verifier.model.classes, pod_values, strict=True):
            result[f"pod[{self._cluster.pods[pods[0]].key}]"] += value
        return result

    def _multipliers_that_force_placement(
        self, tier: str, pod_values: Sequence[float], multipliers: Mapping[str, float]
    ) -> Iterator[float]:
        """Yield, for each class, the multiplier that `tier` needs so that the verifier accepts its value.

        `tier` is above the one to certify, and `pod_values` has the solver's price of one pod of each class.

        If the plan places all of a tier's pods that have a feasible node, the solver simply requires them to
        be placed, and the tier's own price may be 0. The verifier instead lets a pod's value be at most
        multiplier · gain, where the gain is the amount that the pod adds to the tier. A pod with value 6 and
        gain 2 thus needs a multiplier of 3. A higher one does no harm, because the tier's row has no slack.
        """
        for cls, gain in self._verifier.model.gains.get(tier, {}).items():
            yield _OUTWEIGH_FACTOR * pod_values[cls] / gain
        # Likewise, the solver requires the gangs that such a tier counts to start.
        for gang in weights_of(self._cluster).gangs:
            if gang.tier == tier:
                row = f"gang[{self._cluster.pods[gang.members[0]].key}]"
                yield _OUTWEIGH_FACTOR * multipliers.get(row, 0) * gang.needed

    def _rows(self, label: RowLabel, prices: FloatVector) -> Iterator[tuple[str, float]]:
        """Yield the verifier's row names and multipliers for the solver's rows under one label."""
        price = prices[label.first]
        if label.kind == "limit":
            yield label.subject, price
        elif label.kind == "pdb":
            pdb_number = label.subject
            yield f"pdb[{self._budgets[pdb_number]}]", price
        elif label.kind == "affinity":
            yield from self._affinity_rows(label, self._by_domain(label, prices))
        elif label.kind == "size":  # the verifier has one row for a class, whose price is the pod's value
            for pod in self._representatives(label.subject):
                yield f"pod[{self._cluster.pods[pod].key}]", -price
        elif label.kind == "quota":
            yield quota_row_name(*label.subject), price
        elif label.kind == "unitMember":
            yield from self._unit_rows(victim_classes=[label.subject], price=price)
        elif label.kind == "unit":
            yield from self._unit_rows(victim_classes=label.subject, price=-price)
        elif label.kind == "gang":
            yield self._gang_row_name(pod_classes=label.subject), price
        elif label.kind in ("quorum", "members", "membersOnNode"):
            pod_classes = label.subject
            for cls in pod_classes:
                yield from self._gang_domain_rows(label, cls, self._by_domain(label, prices))
        elif label.kind in _CEILING_ROWS:
            yield from self._ceiling_rows(label, self._by_domain(label, prices))

    def _representatives(self, cls: int) -> list[int]:
        """Return the pods that name the verifier's classes within one of the solver's."""
        model, members = self._verifier.model, self._model.problem.classes[cls].pods
        return [pod for pod in members if model.classes[model.class_of[pod]][0] == pod]

    def _affinity_rows(self, label: RowLabel, prices: FloatVector) -> Iterator[tuple[str, float]]:
        """Yield `affinity[POD,term=K,node=NODE]`, for the term whose domain has the same nodes."""
        model = self._verifier.model
        carrier = model.class_of[self._model.problem.classes[label.subject].pod]
        for domain in np.flatnonzero(prices).tolist():
            nodes = self._nodes_in(label, domain)
            for each in (each for each in self._verifier.affinities if nodes and carrier in each.carriers):
                if (
                    np.flatnonzero((each.domain == each.domain[nodes[0]]) & ~each.is_satisfied).tolist()
                    == nodes
                ):
                    yield f"affinity[{each.name},node={self._cluster.node_names[nodes[0]]}]", prices[domain]
                    break

    def _unit_rows(self, victim_classes: Sequence[int], price: float) -> Iterator[tuple[str, float]]:
        """Yield `unit[POD]` for members of a group that can only be evicted as a whole.

        That row is the equation `member evicted = group evicted`. The solver has an inequality for each
        direction, "unitMember" and "unit", so their prices enter with opposite signs.
        """
        problem = self._model.problem
        for cls in victim_classes:  # numbered after the classes of pending pods
            for pod in problem.victims[cls - len(problem.classes)].pods:
                yield f"unit[{self._cluster.pods[pod].key}]", price

    def _gang_row_name(self, pod_classes: Sequence[int]) -> str:
        """Return `gang[POD]`, where POD is the first member of the gang that consists of these classes."""
        member = self._model.problem.classes[pod_classes[0]].pod
        gang = next(gang for gang in weights_of(self._cluster).gangs if member in gang.members)
        return f"gang[{self._cluster.pods[gang.members[0]].key}]"

    def _nodes_in(self, label: RowLabel, domain: int) -> list[int]:
        """Return the nodes of one domain of a label's topology key, by the solver's number of the domain."""
        domain_of_node = self._model.keys.domains[label.key]
        nodes: list[int] = np.flatnonzero(domain_of_node == domain).tolist()
        return nodes

    def _by_domain(self, label: RowLabel, prices: FloatVector) -> FloatVector:
        """Return the prices of a label's rows, one for each topology domain."""
        n_domains = self._model.keys.sizes[label.key]
        return prices[label.first : label.first + n_domains]

    def _gang_domain_rows(
        self, label: RowLabel, cls: int, prices: FloatVector
    ) -> Iterator[tuple[str, float]]:
        """Yield `KIND[POD,node=NODE]` for one class of a pod group. `prices` has a value for each domain.

        kind            one row for each     POD stands for    NODE stands for
        quorum          domain               its group         its domain
        members         class and domain     its class         its domain
        membersOnNode   class and node       its class         itself
        """
        members = self._model.problem.classes[cls].pods
        named_pods = members[:1] if label.kind == "quorum" else self._representatives(cls)
        for domain in np.flatnonzero(prices).tolist():
            nodes = self._nodes_in(label, domain)
            named_nodes = nodes if label.kind == "membersOnNode" else nodes[:1]
            for node in named_nodes:
                for pod in named_pods:
                    name = f"{self._cluster.pods[pod].key},node={self._cluster.node_names[node]}"
                    yield f"{label.kind}[{name}]", prices[domain]

    def _ceiling_rows(self, label: RowLabel, prices: FloatVector) -> Iterator[tuple[str, float]]:
        """Yield `KIND[CONSTRAINT,domain=DOMAIN]` for an anti-affinity term or spread constraint.

        `prices` has a value for each domain.
        """
        counter = label.subject  # the solver's form of the constraint
        constraint = counter.source
        # A counter that stems from neither kind of constraint has no rows in the verifier.
        if constraint is None or not prices.any():
            return
        carrier = self._model.problem.classes[counter.carriers[0]].pod  # a pod that has the constraint
        name = constraint_name(self._cluster, carrier, constraint)
        if name not in self._ceilings:
            return
        if label.kind in ("total", "lastStep"):  # one row for all domains together
            kind = "ceiling" if label.kind == "total" else "lastStep"
            yield f"{kind}[{name}]", prices[0]
            return
        domains = self._cluster.domains(constraint.topology_key)
        for domain in np.flatnonzero(prices).tolist():
            # The solver and the cluster number their domains differently, so look the name up by a node.
            node = (self._model.keys.domains[label.key] == domain).argmax()
            yield f"{label.kind}[{name},domain={domains.values[domains.ids[node]]}]", prices[domain]
