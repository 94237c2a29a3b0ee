"""Raise queue quotas by editing the queues or ResourceQuotas that define them, for `suggest`.

`increases_for` finds the quotas that block a demand, and `with_increases` edits them. Quotas form trees
(`models.quota_tree`). A quota's *headroom* is the most that can still be taken from it, and Kueue's *nominal*
quota is what a queue owns, as opposed to borrows.
"""

from collections.abc import Iterable, Mapping
from dataclasses import replace
from fractions import Fraction
from math import ceil
from typing import Any, NamedTuple

from ...models.kubernetes.kai import KaiQueue
from ...models.kubernetes.kueue_queues import ClusterQueue
from ...models.kubernetes.meta import KubeObject
from ...models.kubernetes.quantity import format_quantity, parse_quantity
from ...models.kubernetes.volcano import VolcanoQueue
from ...models.quota_tree import Quota, QuotaUsage
from ...models.snapshot import Snapshot
from .kai_queues import UNITS
from .kueue_quotas import queue_title
from .translate import retranslated
from .volcano_queues import volcano_title


class Increase(NamedTuple):
    """An amount to add to a quota's field."""

    quota: Quota
    amount: int


def increases_for(usage: QuotaUsage, demand: Mapping[str, int]) -> list[Increase]:
    """Return the increases after which a demand, given as amounts by quota name, fits.

    Raising a nominal quota also raises all limits above it. Any other limit must be raised separately.
    """
    increases = []
    for name, amount in demand.items():
        excess = [
            Increase(usage.quotas[step], amount - headroom)
            for step, headroom in usage.headrooms(name)
            if amount > headroom
        ]
        if excess and usage.quotas[name].field.endswith("nominalQuota"):
            excess = [Increase(usage.quotas[name], max(item.amount for item in excess))]
        increases += excess
    return increases


def with_increases(increases: Iterable[Increase], snapshot: Snapshot) -> Snapshot:
    """Return the snapshot with raised quotas; its pods stay as they are."""
    objects: list[Any] = [*snapshot.custom_resources, *snapshot.resource_quotas]
    positions = {_owner(item): k for k, item in enumerate(objects)}
    for quota, amount in increases:
        item = objects[positions[quota.owner]]
        raw, _, _ = _raised(item, quota, amount)
        objects[positions[quota.owner]] = type(item).model_validate(raw)
    n_custom = len(snapshot.custom_resources)
    raised = replace(
        snapshot, custom_resources=tuple(objects[:n_custom]), resource_quotas=tuple(objects[n_custom:])
    )
    # Derive the quota tree again from the edited objects alone, and keep the old usage.
    used = {quota.name: quota.used for quota in snapshot.quotas}
    settings = replace(raised, pods=(), jobs=(), pod_groups=(), composite_pod_groups=())
    quotas = (replace(quota, used=used[quota.name]) for quota in retranslated(settings, ()).quotas)
    return replace(raised, quotas=tuple(quotas))


def increase_text(increase: Increase, snapshot: Snapshot) -> str:
    """Name the field that an increase changes, with its old and new value."""
    quota = increase.quota
    objects: list[KubeObject] = [*snapshot.custom_resources, *snapshot.resource_quotas]
    _, old, new = _raised(next(item for item in objects if _owner(item) == quota.owner), *increase)
    field, path = quota.field, _path(quota.field)
    if any(isinstance(step, int) for step in path):  # positions in lists tell a reader little
        field = f"{path[-1]} of {quota.name.removesuffix(f' in {quota.owner}')}"
    return f"{field} from {old.removesuffix('.0')} to {new.removesuffix('.0')}"


def _raised(item: KubeObject, quota: Quota, amount: int) -> tuple[dict[str, Any], str, str]:
    """Return an object's manifest with a raised quota, and the field's old and new value."""
    raw = item.to_manifest()
    *parents, last = _path(quota.field)
    part: Any = raw
    for step in parents:
        part = part[step]
    old = part[last]
    if isinstance(item, KaiQueue):
        total = Fraction(str(old)) + Fraction(amount, UNITS[quota.resource])
        part[last] = ceil(1000 * total) / 1000  # KAI's fields are floats; round up to three decimals
    else:
        part[last] = format_quantity(parse_quantity(old) + parse_quantity(quota.text(amount)))
    return raw, str(old), str(part[last])


def _owner(item: KubeObject) -> str:
    """Return the `Quota.owner` of the quotas that an object defines."""
    if isinstance(item, ClusterQueue):
        return queue_title(item.name)
    if isinstance(item, VolcanoQueue):
        return volcano_title(item.name)
    return f"{item.kind} {item.key}"


def _path(field: str) -> list[str | int]:
    """Split a field path such as `a.b[0].c[nvidia.com/gpu]` into keys and list indices."""
    path: list[str | int] = []
    for part in field.split("]"):
        names, bracket, key = part.partition("[")
        path += filter(None, names.split("."))
        if bracket:
            path.append(int(key) if key.isdecimal() else key)
    return path
