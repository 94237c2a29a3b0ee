"""Check the bounds of `rebalance`, `provision` and consolidation."""

from __future__ import annotations

from collections import Counter
from contextlib import suppress
from math import isfinite
from typing import TYPE_CHECKING

from ...certificates.knapsacks.claims import InvalidCertificate
from ...certificates.node_choice.verifier import ChoiceVerifier, cost_of
from ...models.certificate import NODE_CHOICE
from ...models.errors import KubestowError
from ...models.inputs.purchases import PRICE_SCALE
from ...models.results.provision import Provision
from ...models.results.rebalance import Rebalance
from ...models.tiers import FREE_NODES, SCORES, kind_of, scheduled
from .answers import Finding

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Sequence

    from ...framework.index.podinfo import PodInfo
    from ...models.certificate import Certificate, Premises
    from ...models.plan import Tier
    from ...models.results.consolidation import Consolidation
    from ...models.results.provision import PurchaseTier
    from ...models.snapshot import Snapshot


class PlannerBounds:
    """The bounds of an answer, and the verifier of its certificates.

    Attributes
    ----------
    input_changed : bool
        Whether the snapshot has another name than the answer's, or gives other rows than its premises record.
        The steps may still hold in such a later snapshot, so the claims that depend on it are left unchecked.
    """

    def __init__(self, snapshot: Snapshot, answer: Rebalance | Provision | Consolidation) -> None:
        self._answer, self._n_nodes = answer, len(snapshot.nodes)
        self._tiers = answer.tiers if isinstance(answer, Provision) else answer.optimal.tiers
        baseline = () if isinstance(answer, Provision) else answer.heuristic.tiers
        numbers = [x for tiers in (self._tiers, baseline) for t in tiers for x in (t.value, t.bound)]
        if not all(isfinite(x * PRICE_SCALE) for x in numbers if isinstance(x, float)):
            raise KubestowError("tiers: a value or bound is out of range; compute the answer again")
        self._verifier = None  # unless it has the rows of the premises
        if premises := answer.premises:
            with suppress(InvalidCertificate, KubestowError):
                verifier = ChoiceVerifier(snapshot, premises, [tier.name for tier in self._tiers])
                self._verifier = verifier if verifier.digest == premises.digest else None
        self.input_changed = snapshot.name != answer.instance or bool(premises and not self._verifier)

    def check(self, pending: Iterable[PodInfo]) -> Iterator[Finding]:
        """Yield the findings about the flags and about each bound. `pending` are the pods to place."""
        answer, verifier = self._answer, self._verifier
        yield from _check_flags(answer, self._tiers)
        max_values = Counter(scheduled(info.priority) for info in pending)
        max_values[FREE_NODES] = self._n_nodes
        certificates = {each.tier: each for each in answer.certificates}
        if answer.premises is not None:
            yield Finding("the premises match the answer", _agree(answer.premises, answer), "compared")
        for name in sorted(certificates.keys() - {tier.name for tier in self._tiers}):
            yield Finding(f"the certificate of {name}", False, "the answer has no such tier")
        for tier in self._tiers:
            bound = str(tier.bound).removesuffix(".0")
            claim = f"{tier.name} is {'at most' if tier.sense == 'max' else 'at least'} {bound}"
            if tier.name not in certificates or answer.premises is None:
                if tier.bound is not None:
                    yield _check_without_certificate(
                        claim, tier, max_values, input_changed=self.input_changed
                    )
            elif certificates[tier.name].relaxation != NODE_CHOICE:
                yield Finding(claim, None, "the certificate has an unknown version")
            elif verifier is None:
                yield Finding(claim, None, "the certificate is for another input")
            else:
                yield _verify(claim, verifier, tier, certificates[tier.name])
            if verifier is not None:
                verifier.assume_tier_value(tier)


def _check_flags(
    answer: Rebalance | Provision | Consolidation, tiers: Sequence[Tier | PurchaseTier]
) -> Iterator[Finding]:
    """Check that the senses, `proven` flags and status follow from the values and bounds."""
    baseline = () if isinstance(answer, Provision) else answer.heuristic.tiers
    both: list[Tier | PurchaseTier] = [*tiers, *baseline]
    beyond = [t.name for t in both if t.bound is not None and cost_of(t, t.value) < cost_of(t, t.bound)]
    yield Finding("no value is beyond its bound", not beyond, ", ".join(beyond) or "compared")
    wrong = [
        t.name
        for t in both
        if t.proven != (t.value == t.bound)
        or (t.bound is None and t.proof is not None)
        or (t.sense == "max") != (t.name in (FREE_NODES, SCORES) or kind_of(t.name) == "scheduled")
    ]
    if not isinstance(answer, Rebalance) and (answer.status == "OPTIMAL") != all(t.proven for t in tiers):
        wrong.append("status")
    claim = "the bounds agree with the values, the proven flags and the status"
    yield Finding(claim, not wrong, ", ".join(wrong) or "compared")
    if baseline:
        is_comparable = [t.name for t in tiers] == [t.name for t in baseline if t.bound is None]
        is_no_worse = [cost_of(t, t.value) for t in tiers] <= [cost_of(t, t.value) for t in baseline]
        yield Finding("the optimum is no worse than the baseline", is_comparable and is_no_worse, "compared")


def _check_without_certificate(
    claim: str, tier: Tier | PurchaseTier, max_values: Counter[str], *, input_changed: bool
) -> Finding:
    """Check a bound by counting: no cost is negative, and no gain exceeds its entry in `max_values`."""
    assert tier.bound is not None
    if tier.proof == "certified":
        return Finding(claim, False, "no certificate")
    if tier.name == SCORES:  # its range depends on which pods may move
        return Finding(claim, None, "no certificate")
    limit = max_values[tier.name] if tier.sense == "max" else 0
    if cost_of(tier, tier.bound) <= cost_of(tier, limit):
        return Finding(claim, True, "by counting")
    if tier.proof != "counted":
        return Finding(claim, None, "no certificate")
    if input_changed and tier.sense == "max":
        return Finding(claim, None, "the input has changed")
    return Finding(claim, False, f"counting gives only {limit}")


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
