"""The entry point that `solve` and `compare` pass as `SolveOptions.certifier`."""

from __future__ import annotations

from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from ...framework.index.cluster import Cluster
    from ...models.certificate import Certificate
    from ...models.plan import Plan
    from ...runtime.deadline import Deadline


def certify(cluster: Cluster, plan: Plan, deadline: Deadline) -> list[Certificate]:
    """Return the certificates that are found in time. The solvers are imported only when this is called."""
    from .strategy import find_certificates

    return find_certificates(cluster, plan, deadline)


vars(certify)["reads_only_tiers"] = True  # so the solver need not build the plan for it
