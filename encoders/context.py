"""`Context`: a CP-SAT model under construction, with the variables that all encoders share.

There are two kinds of decision variables. y[c,n] is the number of pods of class c placed on node n, and
evicted[v] the number of evicted pods of victim class v. Encoders use them through `count`, `placed`,
`placement_literal` and `evicted`. A class has no variable for a node that it cannot use, and helper literals
(Boolean variables) are created on first use. Variables are named so that exported models are readable.

`with_checkpoints` and `checkpoint` report the work done, so that a time limit or Ctrl-C can interrupt a long
build. Handling eight existing variables counts as one unit of work, like creating one.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any, Literal

import numpy as np

from ..runtime.checkpoints import checkpoint, with_checkpoints
from .linear import LOWEST, add_row
from .terms import Goal, Terms

if TYPE_CHECKING:
    from collections.abc import Callable, Hashable, Iterable, Sequence

    from ortools.sat.python import cp_model

    from ..framework.definitions.arrays import Bools
    from .problem import PodClass, Problem, VictimClass


class Context:
    """Variables of one CP-SAT model over one `Problem`."""

    def __init__(self, problem: Problem) -> None:
        from ortools.sat.python import cp_model

        self.problem = problem
        self.model = cp_model.CpModel()
        self.goals: list[Goal] = []
        self.nonlinear_rules: list[str] = []
        """The custom rules that rows cannot express exactly (`custom.is_row`), as `constraint NAME`."""
        self.rows_by_rule: list[tuple[str, range]] = []
        """The name of each encoded family or preference, with the indices of its constraints."""
        self.n_variables_by_rule: Counter[str] = Counter()
        """The number of variables that each of them has added."""
        names = problem.cluster.node_names
        pods = problem.cluster.pods
        self.counts: dict[tuple[int, int], cp_model.IntVar] = {}
        """The variables y[c,n], by (class index, node)."""
        self._limits = [cls.limit.tolist() for cls in with_checkpoints(problem.classes)]
        self._counts_by_class: list[dict[int, cp_model.IntVar]] = []
        self._classes_on: dict[int, list[PodClass]] = {}
        self._add_placement_variables()
        self.evictions: dict[int, cp_model.IntVar] = {
            v.index: self.model.new_int_var(0, v.size, f"evicted[{pods[v.pod].key}]")
            for v in with_checkpoints(problem.victims)
        }
        """The variables evicted[v], by the index of the victim class."""
        self.bought: dict[int, cp_model.IntVar] = {
            n: self.model.new_bool_var(f"bought[{names[n]}]") for n in sorted(problem.optional)
        }
        """For each node that the solution may buy, whether it is bought."""
        self._require_purchases()
        self._placed_literals: dict[tuple[int, tuple[int, ...]], cp_model.IntVar] = {}
        self._evicted_literals: dict[int, cp_model.IntVar] = {}
        self._memo: dict[Hashable, Any] = {}
        self.extras: dict[str, Any] = {}
        """Variables that a family needs to read back from a solution, by family name."""
        for cls in problem.classes:
            self.at_most(self.placed([cls]), cls.size, name=f"size[{pods[cls.pod].key}]")

    def _add_placement_variables(self) -> None:
        """Create y[c,n] for each node in a class's mask, and index the variables by class and by node."""
        cluster = self.problem.cluster
        new_int_var = self.model.new_int_var
        for cls, limits in zip(self.problem.classes, self._limits, strict=True):
            label = cluster.pods[cls.pod].key
            count_on = {
                node: new_int_var(0, limits[node], f"y[{label},{cluster.node_names[node]}]")
                for node in np.flatnonzero(cls.mask).tolist()
            }
            self._counts_by_class.append(count_on)
            checkpoint(len(count_on))
            for node, variable in count_on.items():
                self.counts[cls.index, node] = variable
                self._classes_on.setdefault(node, []).append(cls)

    def _require_purchases(self) -> None:
        """Add y[c,n] <= limit·bought[n] for the nodes that exist only if they are bought."""
        for (class_index, node), variable in self.counts.items():
            if node in self.bought:
                limit = self._limits[class_index][node]
                add_row(self.model, (1, -limit), (variable, self.bought[node]), LOWEST, 0)

    def classes_on(self, node: int) -> Sequence[PodClass]:
        """Return the classes that may be placed on a node."""
        return self._classes_on.get(node, ())

    def count(self, cls: PodClass, node: int) -> cp_model.IntVar | None:
        """Return the number of the class's pods placed on the node; None if none can be."""
        return self.counts.get((cls.index, node))

    def placed(self, classes: Iterable[PodClass], nodes: Iterable[int] | None = None) -> Terms:
        """Return the number of the classes' pods placed on the given nodes, or anywhere."""
        variables: list[cp_model.IntVar] = []
        uppers: list[int] = []
        node_list = None if nodes is None else list(nodes)
        for cls in classes:
            count_on, limits = self._counts_by_class[cls.index], self._limits[cls.index]
            if node_list is not None and len(node_list) == 1:  # by far the most calls
                node = node_list[0]
                if node in count_on:
                    variables.append(count_on[node])
                    uppers.append(limits[node])
                continue
            feasible_nodes = (
                count_on if node_list is None else [node for node in node_list if node in count_on]
            )
            variables += [count_on[node] for node in feasible_nodes]
            uppers += [limits[node] for node in feasible_nodes]
        checkpoint(1 + len(variables) // 8)
        return Terms(variables, [1] * len(variables), uppers)

    def evicted(self, victims: Iterable[VictimClass]) -> Terms:
        """Return the number of evicted pods of the victim classes."""
        terms = Terms()
        for v in victims:
            terms.add(self.evictions[v.index], v.size)
        return terms

    def at_most(
        self, terms: Terms, bound: int, *, when: cp_model.IntVar | None = None, name: str = ""
    ) -> None:
        """Constrain an expression to at most `bound`, enforced by literal `when`; skip redundant rows.

        For small coefficients only: use `linear.add_at_most` for resource amounts.
        """
        if terms.high > bound:
            add_row(
                self.model,
                terms.coefficients,
                terms.variables,
                LOWEST,
                bound - terms.constant,
                when=when,
                name=name,
            )

    def placement_literal(self, cls: PodClass, nodes: Sequence[int] | Bools) -> cp_model.IntVar | None:
        """Return a literal that is implied by placing a pod of the class on one of the nodes.

        It may also be true without a placement. None if no pod of the class can be placed there.
        """
        count_on, limits = self._counts_by_class[cls.index], self._limits[cls.index]
        node_list = np.flatnonzero(nodes).tolist() if isinstance(nodes, np.ndarray) else sorted(nodes)
        feasible_nodes = tuple(n for n in node_list if n in count_on)
        checkpoint(1 + len(node_list) // 8)
        if not feasible_nodes:
            return None
        key = (cls.index, feasible_nodes)
        if key not in self._placed_literals:
            if len(feasible_nodes) == 1 and limits[feasible_nodes[0]] == 1:
                self._placed_literals[key] = count_on[feasible_nodes[0]]  # the count is already a Boolean
            else:
                label = self.problem.cluster.pods[cls.pod].key
                literal = self.model.new_bool_var(f"lands[{label},{len(self._placed_literals)}]")
                for n in feasible_nodes:  # y[c,n] <= limit·literal
                    add_row(self.model, (1, -limits[n]), (count_on[n], literal), LOWEST, 0)
                self._placed_literals[key] = literal
        return self._placed_literals[key]

    def any_node_exists(self, nodes: Iterable[int]) -> cp_model.IntVar | None:
        """Return a literal that is true exactly if one of the nodes is bought.

        Return None if one of them exists without being bought.
        """
        node_tuple = tuple(nodes)
        if not self.bought or any(n not in self.bought for n in node_tuple):
            return None

        def new_literal() -> cp_model.IntVar:
            literal = self.model.new_bool_var(f"there[{len(self._memo)}]")
            purchases = [self.bought[n] for n in node_tuple]
            self.model.add_max_equality(literal, purchases)
            return literal

        return self.memo(("any bought", node_tuple), new_literal)

    def all_evicted(self, victim: VictimClass) -> cp_model.IntVar:
        """Return a literal that implies that every pod of the victim class is evicted."""
        variable = self.evictions[victim.index]
        if victim.size == 1:
            return variable
        if victim.index not in self._evicted_literals:
            literal = self.model.new_bool_var(f"gone[{self.problem.cluster.pods[victim.pod].key}]")
            self.model.add(variable >= victim.size * literal)
            self._evicted_literals[victim.index] = literal
        return self._evicted_literals[victim.index]

    def memo[T](self, key: Hashable, make: Callable[[], T]) -> T:
        """Return the result of `make()`, cached by key, so that families can share literals."""
        if key not in self._memo:
            self._memo[key] = make()
        value: T = self._memo[key]
        return value

    def goal(
        self,
        name: str,
        sense: Literal["max", "min"],
        terms: Terms,
        *,
        least: int | None = None,
        most: int | None = None,
    ) -> None:
        """Add a tier to the objective; `least` and `most` are known bounds on its value."""
        low = terms.low if least is None else max(least, terms.low)
        high = terms.high if most is None else min(most, terms.high)
        self.goals.append(Goal(name, sense, terms, low, high))
