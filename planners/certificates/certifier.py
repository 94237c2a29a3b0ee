"""The `SolveOptions.certifier` of `solve` and `compare`."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...framework.index.cluster import Cluster
    from ...models.certificate import Certificate
    from ...models.plan import Plan
    from ...solver.deadline import Deadline


def certify(cluster: Cluster, plan: Plan, until: Deadline) -> Iterator[Certificate]:
    """Yield the certificates that are found in time. OR-Tools is imported only when this is called."""
    from .search import certificates_of

    return certificates_of(cluster, plan, until)
