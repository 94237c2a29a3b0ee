"""Check the bounds of `rebalance`, `provision` and consolidation."""

from __future__ import annotations

from contextlib import suppress
from math import isfinite
from typing import TYPE_CHECKING

from ...framework.certificates.claims import InvalidCertificate
from ...models.certificate import NODE_CHOICE
from ...models.errors import KubestowError
from ...models.inputs.purchases import PRICE_SCALE
from ...models.results.provision import Provision
from ...models.results.rebalance import Rebalance
from ..certificates.node_choice.verifier import ChoiceVerifier, cost_of
from .answers import Finding

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...models.certificate import Certificate, Premises
    from ...models.plan import Tier
    from ...models.results.consolidation import Consolidation
    from ...models.results.provision import PurchaseTier
    from ...models.snapshot import Snapshot


def check_bounds(snapshot: Snapshot, answer: Rebalance | Provision | Consolidation) -> Iterator[Finding]:
    """Yield a finding for each bound that counting does not give.

    The steps may still hold in a later snapshot, so a changed input leaves the bounds unchecked.
    """
    tiers = answer.tiers if isinstance(answer, Provision) else answer.optimal.tiers
    if not all(isfinite(x * PRICE_SCALE) for t in tiers for x in (t.value, t.bound) if isinstance(x, float)):
        raise KubestowError("tiers: a value or bound is out of range; compute the answer again")
    certificates, premises, verifier = (
        {each.tier: each for each in answer.certificates},
        answer.premises,
        None,
    )
    if premises is not None:
        yield Finding("the premises match the answer", _agree(premises, answer), "compared")
        with suppress(InvalidCertificate, KubestowError):
            verifier = ChoiceVerifier(snapshot, premises, [tier.name for tier in tiers])
    for tier in tiers:
        bound = str(tier.bound).removesuffix(".0")
        claim = f"{tier.name} is {'at most' if tier.sense == 'max' else 'at least'} {bound}"
        if tier.name not in certificates or premises is None:
            if tier.proof in ("certified", "solver only"):
                yield Finding(claim, False if tier.proof == "certified" else None, "no certificate")
        elif certificates[tier.name].relaxation != NODE_CHOICE:
            yield Finding(claim, None, "the certificate has an unknown version")
        elif verifier is None or verifier.digest != premises.digest:
            yield Finding(claim, None, "the certificate is for another input")
        else:
            yield _verify(claim, verifier, tier, certificates[tier.name])
        if verifier is not None:
            verifier.assume_tier_value(tier)


def _verify(
    claim: str, verifier: ChoiceVerifier, tier: Tier | PurchaseTier, certificate: Certificate
) -> Finding:
    try:
        if tier.bound is None or not verifier.knows(tier):
            raise InvalidCertificate("the tier has no bound that a certificate can prove")
        if verifier.proven_cost(tier.name, certificate) < cost_of(tier, tier.bound):
            raise InvalidCertificate("it proves only a weaker bound")
    except InvalidCertificate as error:
        return Finding(claim, False, f"invalid certificate: {error}")
    return Finding(claim, True, "verified by its certificate, given the premises and the tiers above")


def _agree(premises: Premises, answer: Rebalance | Provision | Consolidation) -> bool:
    """Whether the premises hold in place only the pods and nodes that the answer reports."""
    if isinstance(answer, Provision):
        return premises.pending == "all" and premises.unmovable is None
    if premises.unmovable != tuple(each.pod for each in answer.unmovable):
        return False
    held = {each.node for each in answer.unmovable} | {each.node for each in answer.protected}
    if isinstance(answer, Rebalance):
        is_unlimited = not (premises.limits or premises.stock)
        return is_unlimited and premises.max_moves == answer.max_moves and held.issuperset(premises.kept)
    return premises.max_moves is None and held >= premises.prices.keys() & premises.kept
