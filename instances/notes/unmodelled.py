"""Notes on input that affects placement but is not modelled."""

from collections import Counter
from collections.abc import Iterator
from typing import Final

from ...models.conditions import (
    GATED_MEMBER,
    general_causes,
    group_settings,
    open_gaps,
    peers_of_gated_members,
)
from ...models.ecosystem.rules import UnmodelledRules, cause_of
from ...models.kubernetes.config import KubeSchedulerConfiguration
from ...models.kubernetes.custom import UnmodelledKind
from ...models.kubernetes.eviction_webhooks import ADMISSION_KINDS, EvictionWebhook
from ...models.notes import Note, first_few
from ...models.snapshot import Snapshot

# Unread kinds of the cluster autoscaler, and unread kinds of jobs.
_POLICIES: Final = frozenset(("CapacityQuota", "ProvisioningRequest"))
_JOBS: Final = frozenset(("SparkApplication", "PodCliqueSet", "Workflow", "JobFlow"))


def with_pod_count(text: str, pods: int, *, at_most: bool = False) -> str:
    """Append the number of affected pods to a note."""
    count = "1 pod" if pods == 1 else f"{pods} pods"
    return Note(f"{text} (up to {count})" if at_most else f"{text} ({count})", uncounted=text)


def ignored_kinds(snapshot: Snapshot) -> Iterator[str]:
    """List the kinds that are not read, by whether they can affect placement."""
    counts = {kind: f"{number} {kind}" for kind, number in sorted(snapshot.ignored.items())}
    recorded = {item.spec.kind for item in snapshot.custom_resources if isinstance(item, UnmodelledKind)}
    if policies := [counts.pop(kind) for kind in sorted((_POLICIES | recorded) & counts.keys())]:
        yield with_pod_count(f"not modelled: {', '.join(policies)}", len(snapshot.pending_pods), at_most=True)
    if any(isinstance(item, EvictionWebhook) for item in snapshot.custom_resources):
        counts = {kind: text for kind, text in counts.items() if kind not in ADMISSION_KINDS}
    for gap in snapshot.gaps:
        if gap.kind == "objects":  # `gap_notes` reports it
            counts = {kind: text for kind, text in counts.items() if kind.partition(".")[0] != gap.name}
    counts.pop("Event", None)  # `explain` quotes their warnings
    if jobs := [counts.pop(kind) for kind in sorted(_JOBS & counts.keys())]:
        yield f"not modelled: {', '.join(jobs)}; only their pods, Kueue Workloads and PodGroups count"
    if owners := [
        counts.pop(kind) for kind in list(counts) if kind.partition(".")[0] in snapshot.ignored_pod_owners
    ]:
        text = "not modelled: {}; only existing pods and an autoscaler's minimum count"
        yield Note(text.format(", ".join(owners)), brief=text.format(first_few(owners)))
    if counts:
        text, kinds = "kinds that play no part: ", list(counts.values())
        yield Note(text + ", ".join(kinds), "routine", text + first_few(kinds))


def gap_notes(snapshot: Snapshot) -> Iterator[str]:
    """Name the kinds that could not be read, and say how to dump a whole cluster."""
    yield from (gap.cause for gap in open_gaps(snapshot, "objects"))
    if open_gaps(snapshot, "nodes", "pods"):
        yield "the input is only part of a cluster; dump all of it with `kubestow snapshot` (docs/input.md)"


def unmodelled(snapshot: Snapshot) -> Iterator[str]:
    """Describe other schedulers, and the keys, fields, gates and profile settings that have no effect."""
    profiles = {
        item.scheduler_name: item
        for item in (snapshot.configuration or KubeSchedulerConfiguration()).profiles
    }
    pods = [pod for pod in snapshot.pending_pods if not pod.is_terminating]
    for name, number in Counter(pod.spec.scheduler_name for pod in pods).items():
        if name not in profiles:
            remedy = f"map it with --scheduler-profile {name}={next(iter(profiles))}"
            yield with_pod_count(f"left pending: scheduler {name} has no profile; {remedy}", number)
        elif settings := ", ".join(group_settings(profiles[name])):
            yield with_pod_count(f"not modelled: {settings} in profile {name}", number, at_most=True)
    rules = UnmodelledRules(snapshot)
    names = Counter(name for pod in pods for name in rules.names(pod))
    for name, number in sorted(names.items()):
        if name not in snapshot.ignored:  # `ignored_kinds` reports those
            yield with_pod_count(cause_of(name), number)
    if blocked := peers_of_gated_members(snapshot):
        yield with_pod_count(GATED_MEMBER, len(blocked))
    for cause in general_causes(snapshot):
        yield with_pod_count(cause, len(snapshot.pending_pods), at_most=True)
