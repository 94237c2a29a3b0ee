"""Attach certificates to the proven tiers of a planner's answer, and challenge those that get none."""

from __future__ import annotations

from contextlib import suppress
from typing import TYPE_CHECKING, Any, Final

from ...certificates.knapsacks.claims import InvalidCertificate
from ...certificates.node_choice.verifier import ChoiceVerifier, cost_of
from ...models.certificate import NODE_CHOICE, Certificate
from ...models.results.consolidation import Consolidation
from ...models.results.provision import Provision
from ...models.results.rebalance import Rebalance
from ...runtime.deadline import Deadline, OutOfTime, monotonic
from ...solver.failures import collected_notes, containing_errors
from ...solver.proofs.pool_search import BranchAndBound
from .certificate_veto import Proposal, proposals

if TYPE_CHECKING:
    from collections.abc import Callable

    from ...models.certificate import Premises
    from ...models.snapshot import Snapshot


_SHARE: Final = 0.05  # of the time limit; the second opinion has as much
_MAX_SECONDS: Final = 2.0
_MIN_VETO_SHARE: Final = 0.3
# Indexing the round cannot be interrupted, and takes up to this long for each pod, and for each offer.
_SECONDS_PER_POD: Final = 3e-4
_SECONDS_PER_OFFER: Final = 3e-3


def with_certificates[Answer: (Rebalance, Provision, Consolidation)](
    answer: Answer,
    snapshot: Snapshot,
    premises: Premises,
    n_movable: int,
    time_limit: float,
    try_proposal: Callable[[Proposal], Answer | None] = lambda _: None,
) -> Answer:
    """Return the answer with the certificates that are found in time. Ctrl-C ends the search for them.

    A proven tier without a certificate is challenged (`veto`). `try_proposal` returns a new answer if it has
    found a better plan, and that answer is returned instead.
    """
    tiers = answer.tiers if isinstance(answer, Provision) else answer.optimal.tiers
    wanted = [tier.name for tier in tiers if tier.proven and tier.proof == "solver only"]
    if not wanted:
        return answer
    start, seconds = monotonic(), min(_SHARE * time_limit, _MAX_SECONDS)
    setup_seconds = _SECONDS_PER_POD * len(snapshot.pods) + _SECONDS_PER_OFFER * len(premises.stock)
    interrupted = answer.stats.interrupted if isinstance(answer, Rebalance) else answer.interrupted
    elapsed = answer.stats.wall_seconds if isinstance(answer, Rebalance) else answer.seconds
    deadline = Deadline(start + seconds)
    # The veto gets as much time again, if the limit allows that, or else a part of the certificates' time.
    veto_deadline = deadline.extended_by(min(seconds, max(time_limit - elapsed - seconds, 0)))
    deadline = min(deadline, veto_deadline.reserving(_MIN_VETO_SHARE * seconds))
    certificates: dict[str, Certificate] = {}
    unchecked = set(wanted)

    def tick() -> None:
        if veto_deadline.expired:
            raise OutOfTime

    with containing_errors(), suppress(OutOfTime, InvalidCertificate, KeyboardInterrupt):
        if interrupted or seconds < setup_seconds:
            raise OutOfTime
        verifier = ChoiceVerifier(snapshot, premises, [tier.name for tier in tiers], tick)
        if len(verifier.model.replacement_by_pod) != n_movable:
            raise InvalidCertificate("the premises do not reproduce the round")
        for tier in tiers:
            is_in_doubt = False
            if tier.name in wanted and verifier.knows(tier):
                target, share = cost_of(tier, tier.value), 1 if tier.name == wanted[-1] else 0.6
                if cases := BranchAndBound(verifier, tier.name, target, deadline.fraction(share)).prove(()):
                    certificates[tier.name] = Certificate(
                        tier=tier.name, relaxation=NODE_CHOICE, cases=tuple(cases)
                    )
                else:
                    for proposal in proposals(verifier.model, tier.name, target, veto_deadline):
                        if (better := try_proposal(proposal)) is not None:
                            return with_certificates(better, snapshot, premises, n_movable, time_limit)
                        # After an internal error, the trial may have failed because a model is wrong.
                        is_in_doubt = bool(collected_notes())
            if not is_in_doubt:
                unchecked.discard(tier.name)
            verifier.assume_tier_value(tier)
    marks: dict[str, dict[str, Any]] = {name: {"checked": False} for name in unchecked}
    marks |= {name: {"proof": "certified"} for name in certificates}
    update: dict[str, Any] = {"tiers": tuple(t.model_copy(update=marks.get(t.name)) for t in tiers)}
    if not isinstance(answer, Provision):
        update = {"optimal": answer.optimal.model_copy(update=update)}
    if not isinstance(answer, Rebalance):
        update["seconds"] = round(answer.seconds + monotonic() - start, 3)
    if certificates:
        update["certificates"] = tuple(certificates.values())
        update["premises"] = premises.model_copy(update={"digest": verifier.digest})
    return answer.model_copy(update=update)
