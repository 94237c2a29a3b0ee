"""Attach certificates to the proven tiers of a planner's answer."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final, TypeVar

from ....framework.certificates.claims import InvalidCertificate
from ....models.certificate import NODE_CHOICE, Certificate
from ....models.results.consolidation import Consolidation
from ....models.results.provision import Provision
from ....models.results.rebalance import Rebalance
from ....solver.deadline import Deadline, OutOfTime, monotonic
from ....solver.failures import containing_errors
from ..search import BranchAndBound
from .verifier import ChoiceVerifier, cost_of

if TYPE_CHECKING:
    from ....models.certificate import Premises
    from ....models.snapshot import Snapshot

Answer = TypeVar("Answer", Rebalance, Provision, Consolidation)

_SHARE: Final = 0.05  # of the time limit; the second opinion has as much
_MAX_SECONDS: Final = 2.0
# Indexing the round cannot be interrupted, and takes up to this long for each pod, and for each offer.
_SECONDS_PER_POD: Final = 3e-4
_SECONDS_PER_OFFER: Final = 3e-3


def with_certificates(
    answer: Answer, snapshot: Snapshot, premises: Premises, n_movable: int, time_limit: float
) -> Answer:
    """Return the answer with the certificates that are found in time. Ctrl-C ends the search for them."""
    tiers = answer.tiers if isinstance(answer, Provision) else answer.optimal.tiers
    wanted = [tier.name for tier in tiers if tier.proven and tier.proof == "solver only"]
    start, seconds = monotonic(), min(_SHARE * time_limit, _MAX_SECONDS)
    setup_seconds = _SECONDS_PER_POD * len(snapshot.pods) + _SECONDS_PER_OFFER * len(premises.stock)
    interrupted = answer.stats.interrupted if isinstance(answer, Rebalance) else answer.interrupted
    if interrupted or not wanted or seconds < setup_seconds:
        return answer
    deadline, found = Deadline(start + seconds), {}

    def tick() -> None:
        if deadline.expired:
            raise OutOfTime

    with containing_errors(), suppress(OutOfTime, InvalidCertificate, KeyboardInterrupt):
        verifier = ChoiceVerifier(snapshot, premises, [tier.name for tier in tiers], tick)
        if len(verifier.model.replacement_by_pod) != n_movable:
            raise InvalidCertificate("the premises do not reproduce the round")
        for tier in tiers:
            if tier.name in wanted and verifier.knows(tier):
                target, share = cost_of(tier, tier.value), 1 if tier.name == wanted[-1] else 0.6
                if cases := BranchAndBound(verifier, tier.name, target, deadline.fraction(share)).prove(()):
                    found[tier.name] = Certificate(tier=tier.name, relaxation=NODE_CHOICE, cases=tuple(cases))
            verifier.assume_tier_value(tier)
    marked = tuple(t.model_copy(update={"proof": "certified"}) if t.name in found else t for t in tiers)
    update: dict[str, Any] = {"tiers": marked}
    if not isinstance(answer, Provision):
        update = {"optimal": answer.optimal.model_copy(update=update)}
    if not isinstance(answer, Rebalance):
        update["seconds"] = round(answer.seconds + monotonic() - start, 3)
    if found:
        update["certificates"] = tuple(found.values())
        update["premises"] = premises.model_copy(update={"digest": verifier.digest})
    return answer.model_copy(update=update)
