"""The rules and values that a `Fact` can have (docs/reference/facts.md).

Stored answers name them, so none may be removed. `reports.diagnosis.rules` has their words.
"""

from typing import Literal, TypedDict

FactRule = Literal[
    # Scopes
    "any-node",
    "selected-nodes",
    "named-nodes",
    "volume-zone",
    "volume-nodes",
    "free-volume-nodes",
    "claim-nodes",
    "allowed-nodes",
    # Before any node is tried
    "queue",
    "no-flavor",
    "gate",
    "own-gate",
    "scheduler-name",
    "short-group",
    "shrunk-group",
    "succeeded-members",
    "untried-group",
    "quota",
    "message",
    "absent",
    "own-claim",
    "ephemeral-claim",
    "deleted-claim",
    "device-request",
    "empty-device-class",
    "selector-error",
    "device-selector",
    # Nodes
    "no-nodes",
    "recorded",
    "recorded-shortage",
    "recorded-selector",
    "recorded-claims",
    "recorded-unbound",
    "recorded-taint",
    "no-other-node",
    "no-other-worker",
    "absent-node",
    "own-node",
    "node-name",
    "selector",
    "selector-elsewhere",
    "selector-and-volumes",
    "selector-and-volumes-elsewhere",
    "absent-host",
    "selected-label",
    "other-value",
    "absent-label",
    "imposed-label",
    "absent-topology",
    "unlabelled-nodes",
    "partly-labelled",
    "cordoned",
    "unavailable",
    "would-fit",
    "lost-nodes",
    "node-issue",
    "excluded-agent",
    "bootstrap",
    "fargate",
    "taint",
    "no-worker",
    # Volumes
    "empty-zone",
    "absent-volume-node",
    "volume-hostname",
    "volume-label",
    "no-value",
    "similar-label",
    "actual-value",
    "local-volume",
    "last-in-zone",
    "zone-conflict",
    "immediate-class",
    "separate-volumes",
    "filter",
    "unbound-claim",
    "no-provisioner",
    "empty-class",
    "no-classes",
    "no-default-class",
    "released-volume",
    "claimed-volume",
    "volume-mismatch",
    "volume-class",
    "volume-elsewhere",
    "volumes-taken",
    "no-matching-volume",
    "used-volume",
    "volume-location",
    "not-bound-yet",
    "unsubmitted-binding",
    "unsubmitted-claim",
    "claim-selector",
    "silent-provisioner",
    "selected-node",
    "absent-selected-node",
    "storage-capacity",
    "no-storage-capacity",
    "allowed-topologies",
    # Capacity
    "unhealthy-devices",
    "not-offered",
    "no-local-storage",
    "no-huge-pages",
    "no-allocatable",
    "no-device-plugin",
    "oversized",
    "split-request",
    "shortage",
    "mixed-shortage",
    "pod-limit",
    "too-small",
    "small-node",
    "full-node",
    "devices",
    "device-constraint",
    "guarded",
    "default-limit",
    "protected-pod",
    "violation-limit",
    "eviction-limit",
    "queue-policy",
    "fragmented",
    "claim-elsewhere",
    "tainted-device",
    "idle-claim",
    "shareable-claim",
    "used-claim",
    "no-slices",
    "broken-pool",
    "may-evict",
    "idle-resource",
    "idle-devices",
    "other-devices",
    "conflict",
    "further-cause",
    "after-preemption",
    # Other pods
    "spread",
    "min-domains",
    "fallback-timeout",
    "fallback-provisioning",
    "fallback-unreported",
    "fallback-preemption",
    "anti-affinity",
    "affinity",
    "host-port",
    "own-replica",
    "other-revision",
    "broad-selector",
    "further-node",
    "taken-port",
    "service-port",
    "volume-limit",
    "absent-driver",
    "volume-in-use",
    "queue-quota",
    "other-filter",
    "moved-spread",
    "shared-volume",
    "nominated",
    "overdue",
    "reserved",
    "gang",
    "gang-topology",
    "gang-devices",
    "gang-claim",
    "unused",
    "order",
    "extra-right",
    # Plans
    "cannot-move",
    "left-over",
    "emptiest-domain",
    "crowded",
    "crowded-and-blocked",
    "repair",
    "larger-node",
]


class FactValues(TypedDict, total=False):
    """The names and types of the values of all rules."""

    claim: str
    constraint: str
    controller: str
    cordoned: int
    count: int
    device_class: str
    difference: str
    domain: str
    domains: int
    existing: int
    gates: str
    key: str
    label: str
    labels: str
    location: str
    locations: str
    message: str
    minDomains: int
    needed: int
    node: str
    origin: str
    partly: int
    priority: int
    provisioner: str
    quota: str
    reason: str
    repair: str
    resource: str
    right: str
    scheduler: str
    seconds: int
    selector: str
    state: str
    subject: str
    taint: str
    taints: str
    type: str
