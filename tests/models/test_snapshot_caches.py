"""What a snapshot caches must not reach a snapshot with other objects."""

from dataclasses import replace

import kubestow as ks
from kubestow.models.round_snapshot import RoundSnapshot
from kubestow.models.snapshot import derived


def pod_keys(snapshot):
    return [pod.key for pod in snapshot.pods]


def test_round_snapshot_inherits_no_cache_of_its_base():
    base = ks.cluster(ks.node("n", cpu="1"), ks.pod("a"), ks.pod("b")).snapshot
    assert len(base.pending_pods) == len(base.pod_positions) == len(derived(base, pod_keys)) == 2
    later = RoundSnapshot.of(base, lambda: base.pods[1:], {})
    assert later.pending_pods == base.pods[1:]
    assert derived(later, pod_keys) == list(later.pod_positions) == ["default/b"]


def test_derived_value_is_computed_once_for_each_snapshot():
    snapshot = ks.cluster(ks.pod("a")).snapshot
    assert derived(snapshot, pod_keys) is derived(snapshot, pod_keys)
    assert derived(replace(snapshot, pods=()), pod_keys) == []
