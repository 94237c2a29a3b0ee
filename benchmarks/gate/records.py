"""The stored results of the gate, and the verdict on a new result."""

import json
from collections.abc import Mapping
from pathlib import Path
from typing import Final, NamedTuple

from kubestow.runtime.output_file import write_file

from .comparison import (
    TierResult,
    Tiers,
    describe_difference,
    describe_gap,
    excluding_tier,
    is_better,
    merge_best,
)

BEST_KNOWN: Final = Path(__file__).with_name("best-known.json")


class Record(NamedTuple):
    """The stored results of one round and seed.

    Attributes
    ----------
    digest : str
        The digest of the round's input.
    baseline : Tiers
        The accepted result at the round's limit. Losses are measured against it.
    best : Tiers
        The best plan and bounds of any run, including longer ones. No result may contradict them.
    """

    digest: str
    baseline: Tiers
    best: Tiers

    def describes(self, digest: str, result: Tiers) -> bool:
        """Whether a result has the same input and tiers."""
        return digest == self.digest and _names(result) == _names(self.best)


class Verdict(NamedTuple):
    """A label, which is in capitals if the row fails the gate, and its reason."""

    label: str
    reason: str

    @property
    def fails(self) -> bool:
        """Whether the row fails the gate."""
        return self.label.isupper()


def judge(digest: str, result: Tiers, record: Record | None, reference: Tiers | None = None) -> Verdict:
    """Compare a result with another checkout's `reference`, or else with the stored baseline."""
    earlier_results = {}
    if record is not None and record.describes(digest, result):
        earlier_results["best-known"] = record.best
    if reference is not None:
        if _names(reference) != _names(result):
            return Verdict("CHANGED", "the two checkouts report different tiers")
        earlier_results["other checkout's"] = reference
    for source, other in earlier_results.items():
        for bounds, plan, message in (
            (result, other, f"this bound excludes the {source} plan"),
            (other, result, f"the {source} bound excludes this plan"),
        ):
            if (pair := excluding_tier(bounds, plan)) is not None:
                tier, excluded = pair
                return Verdict("UNSOUND", f"{tier.name}: {message} ({tier.bound}, {excluded.value})")
    if reference is not None:
        return Verdict(*describe_difference(result, reference))
    if record is None:
        return Verdict("new", describe_gap(result))
    if not earlier_results:
        return Verdict("CHANGED", "the input or the tiers differ from the stored ones")
    return Verdict(*describe_difference(result, record.baseline))


def updated_record(
    digest: str, result: Tiers, record: Record | None, *, scaled: bool, accept_worse: bool
) -> Record | None:
    """Return the record after a result that does not contradict it.

    A `scaled` run had another limit than the round's, so it sets no baseline. `accept_worse` replaces the
    baseline even if the result is worse or the input has changed.
    """
    if record is None or not record.describes(digest, result):
        replaces = not scaled and (record is None or accept_worse)
        return Record(digest, result, result) if replaces else record
    # Tolerated losses are not stored either, as they would add up.
    keeps_baseline = scaled or (is_better(record.baseline, result) and not accept_worse)
    return Record(digest, record.baseline if keeps_baseline else result, merge_best(record.best, result))


def read_records(file: Path) -> dict[str, Record]:
    """Return the records by `ROUND/SEED`; there are none if the file does not exist."""
    stored = json.loads(file.read_text()) if file.exists() else {}
    return {
        key: Record(
            entry["digest"],
            tuple(TierResult(*row) for row in entry["baseline"]),
            tuple(TierResult(*row) for row in entry["best"]),
        )
        for key, entry in stored.items()
    }


def write_records(file: Path, records: Mapping[str, Record]) -> None:
    """Write one record per line, so that a diff shows which rows changed."""
    lines = [f"{json.dumps(key)}: {json.dumps(records[key]._asdict())}" for key in sorted(records)]
    write_file(file, "{\n" + ",\n".join(lines) + "\n}\n")


def _names(tiers: Tiers) -> list[str]:
    return [tier.name for tier in tiers]
