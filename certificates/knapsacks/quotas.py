"""Certificate rows for the quotas of job queues (`models.quota_tree`).

No binding raises a quota's usage above its limit, so the usage grows by at most `max(limit − usage, 0)`. A
child adds `max(usage − retained, 0)` to it. The row `quota[NAME;unit=U;without=CHILD;…]` takes the second
argument for the descendants that it names, and the first for all others. It is divided by U and rounded down.
"""

from __future__ import annotations

import re
from collections import Counter, defaultdict
from typing import TYPE_CHECKING, Final, NamedTuple

import numpy as np

from ...framework.index.quota_charges import charges_by_nodes, charges_on, is_charged
from ...framework.state.state import State
from .claims import InvalidCertificate

if TYPE_CHECKING:
    from collections.abc import Collection, Iterable, Sequence

    from ...framework.definitions.arrays import Bools, Ints
    from ...framework.index.cluster import Cluster

_NAME: Final = re.compile(r"quota\[([^;]+);unit=([1-9]\d{0,29})((?:;without=[^;]+)*)\]", re.ASCII)
# A larger charge is lowered to this, so that sums fit in 64 bits.
_MAX_CHARGE: Final = 2**48


def quota_row_name(quota: str, unit: int, without: Iterable[str]) -> str:
    """Return the name from which `Quotas` builds a row."""
    return f"quota[{quota};unit={unit}{''.join(f';without={child}' for child in without)}]"


class QuotaRow(NamedTuple):
    """`Σ charges[class][node] · placed − Σ releases[pod] · evicted <= limit`."""

    charges: dict[int, Ints]
    releases: dict[int, int]
    limit: int


class Quotas:
    """Builds the quota rows of one round.

    `pods` has one pending pod of each class, and `copies` the most pods of each class on each node.
    """

    def __init__(self, cluster: Cluster, pods: Sequence[int], copies: Ints, victims: Iterable[int]) -> None:
        state = State.initial(cluster)
        self.quotas = {} if state.quotas is None else state.quotas.usage.quotas
        self._usage = {} if state.quotas is None else state.quotas.usage.usage
        self._charges: dict[str, list[tuple[int, Bools, int]]] = defaultdict(list)
        self._releases: dict[str, Counter[int]] = defaultdict(Counter)
        for cls, pod in enumerate(pods):
            for nodes, amounts in charges_by_nodes(cluster, pod) if is_charged(cluster, pod) else ():
                for name, amount in amounts if copies[cls, nodes].any() else ():
                    self._charges[name].append((cls, nodes, amount))
        for pod in victims:
            if is_charged(cluster, pod):
                for name, amount in charges_on(cluster, pod, cluster.pods[pod].initial_node):
                    self._releases[name][pod] += amount
        # Only the children whose usage can change.
        self.children: dict[str, dict[str, None]] = defaultdict(dict)
        for name in (*self._charges, *self._releases):
            for quota in () if state.quotas is None else state.quotas.usage.path(name):
                self.children[self.quotas[quota].parent][quota] = None

    def named(self, name: str) -> QuotaRow:
        """Return the row of a name; raise InvalidCertificate if there is none."""
        match = _NAME.fullmatch(name)
        if match is None or match[1] not in self.quotas or self.quotas[match[1]].limit is None:
            raise InvalidCertificate(f"the input has no row {name}")
        return self.row(match[1], int(match[2]), match[3].split(";without="))

    def row(self, quota: str, unit: int, without: Collection[str]) -> QuotaRow:
        """Return a row of a quota that has a limit."""
        limit = max((self.quotas[quota].limit or 0) - self._usage[quota], 0)
        charges: dict[int, Ints] = {}
        releases: Counter[int] = Counter()
        included = [quota]
        while included:
            name = included.pop()
            releases.update(self._releases[name])
            for cls, nodes, amount in self._charges[name]:
                charges[cls] = charges.get(cls, 0) + np.where(nodes, min(amount // unit, _MAX_CHARGE), 0)
            for child in self.children[name]:
                excess = self._usage[child] - self.quotas[child].retained
                if child in without:
                    limit += max(excess, 0)
                else:
                    limit += max(-excess, 0)
                    included.append(child)
        return QuotaRow(charges, {pod: -(-amount // unit) for pod, amount in releases.items()}, limit // unit)
