"""Hints are evaluated once per group of equivalent pods, with the same results as per pod."""

import pytest
from hypothesis import given
from hypothesis import strategies as st
from support.builders.changes import Queue, built, with_uid
from support.builders.core import node, pod

from kubestow.framework.definitions.profile import profiles_of
from kubestow.framework.definitions.releases import RELEASES
from kubestow.framework.events.changes import Audience, Occurrence, occurrences
from kubestow.framework.events.objects import ObjectStore
from kubestow.framework.hints.registry import HINT_PLUGINS, HintMap
from kubestow.framework.queue.metrics import QueueCounts
from kubestow.framework.queue.queued_pod import QueuedPod
from kubestow.framework.queue.requeue import HintEvaluator
from kubestow.framework.queue.unschedulable import UnschedulablePods
from kubestow.models.kubernetes.features import FeatureGates
from kubestow.models.kubernetes.kube_version import DEFAULT_KUBE_VERSION


def copies(builder, count):
    """Make pods that differ in their names only; much cheaper than building each."""
    first = built(builder)
    return [
        first.model_copy(
            update={
                "metadata": first.metadata.model_copy(update={"name": f"{first.name}-{i}", "uid": f"u{i}"})
            }
        )
        for i in range(count)
    ]


@pytest.mark.slow
def test_hint_is_evaluated_once_per_pod_kind():
    driver = Queue(*(p for k in range(10) for p in copies(pod(f"kind{k}").req(cpu=str(8 + k)), 2000)))
    while (popped := driver.queue.pop()) is not None:
        driver.queue.fail(popped.item, ["NodeResourcesFit"])
    driver.add(node("n", cpu="4"))
    counts = driver.queue.counts
    assert counts.evaluations == 10  # 10 kinds of 2000 pods each
    assert counts.hints == {("NodeResourcesFit", "NodeAdd", "QueueSkip"): 20_000}
    driver.add(node("m", cpu="8"))  # fits only the smallest kind
    assert driver.queue.lengths() == {"active": 0, "backoff": 2000, "unschedulable": 18_000, "gated": 0}


def test_unregistered_event_evaluates_no_hint():
    driver = Queue(*copies(pod("p"), 100))
    while (popped := driver.queue.pop()) is not None:
        driver.queue.fail(popped.item, ["NodeAffinity"])
    driver.remove(pod("gone").on("n")).change(node("n"), node("n").offer(cpu="9"))
    assert driver.queue.counts.evaluations == 0


LABELS = st.dictionaries(st.sampled_from("ab"), st.sampled_from("12"), max_size=2)


@st.composite
def pods(draw, name):
    item = pod(name, namespace=draw(st.sampled_from(["default", "far"]))).label(draw(LABELS))
    item = item.priority(draw(st.integers(0, 2))).req(cpu=draw(st.sampled_from("126")))
    if draw(st.booleans()):
        item = item.tolerate("k")
    if draw(st.booleans()):
        item = item.select(a=draw(st.sampled_from("12")))
    if draw(st.booleans()):
        item = item.host_port(draw(st.sampled_from([80, 81])))
    if draw(st.booleans()):
        item = item.spread("zone", node_taints=draw(st.sampled_from(["Honor", "Ignore"])))
    if draw(st.booleans()):
        item = getattr(item, draw(st.sampled_from(["affinity", "anti"])))("zone", {"a": "1"})
    if draw(st.booleans()):
        item = item.claim("c") if draw(st.booleans()) else item.ephemeral("c")
    return item


@st.composite
def nodes(draw):
    item = node("n", cpu=draw(st.sampled_from("126")), zone=draw(st.sampled_from([None, "z1", "z2"])))
    item = item.label(draw(LABELS))
    return item.taint("k") if draw(st.booleans()) else item


def in_default_namespace(builder):
    return builder.changed(lambda doc: doc["metadata"].update(namespace="default"))


@st.composite
def changes(draw):
    """Draw (old, new) for a node, a running pod or a nominated pod; None marks a creation or deletion."""
    kind = draw(st.sampled_from(["node", "running", "nominated"]))
    if kind == "node":
        old, new = draw(st.none() | nodes()), draw(nodes())
    else:
        old, new = in_default_namespace(draw(pods("changed"))), in_default_namespace(draw(pods("changed")))
        if kind == "running":
            old, new = old.on("n"), new.on("n")
        else:
            old = old.nominated("n")
        old = draw(st.sampled_from([None, old]))
    if old is not None and draw(st.booleans()):
        new = None
    return built(old), built(new)


@pytest.mark.slow
@given(st.data())
def test_grouped_hints_match_per_pod_hints(data):
    old, new = data.draw(changes())
    store = ObjectStore()
    profiles = profiles_of(None, RELEASES[DEFAULT_KUBE_VERSION], FeatureGates())
    hints = {name: HintMap(profile, store, FeatureGates()) for name, profile in profiles.items()}
    grouped_counts, single_counts = QueueCounts(), QueueCounts()
    unschedulable = UnschedulablePods(hints)
    items = []
    for number in range(data.draw(st.integers(1, 8))):
        name = "changed" if number == 0 and data.draw(st.booleans()) else f"p{number}"
        item = QueuedPod(with_uid(data.draw(pods(name))), timestamp=0, sequence=number)
        rejectors = data.draw(st.sets(st.sampled_from(sorted(HINT_PLUGINS)), min_size=1, max_size=3))
        item.pending_plugins = data.draw(st.sets(st.sampled_from(sorted(rejectors))))
        item.unschedulable_plugins = rejectors - item.pending_plugins
        if data.draw(st.booleans()):
            item.gating_plugin = data.draw(st.sampled_from(["DefaultPreemption", "DynamicResources"]))
            item.unschedulable_plugins.add(item.gating_plugin)
        items.append(item)
        unschedulable.put(item)
    store.apply(old, new)
    for occurrence in occurrences(*map(with_uid_if_pod, (old, new))):
        strategies = HintEvaluator(hints, grouped_counts).pods_to_requeue(unschedulable, occurrence)
        assert {item: strategy for item, strategy in strategies.items() if strategy} == {
            item: strategy
            for item in items
            if (strategy := per_pod_strategy(hints, single_counts, item, occurrence))
        }
        assert grouped_counts.hints == single_counts.hints


def with_uid_if_pod(version):
    return with_uid(version) if version is not None and version.kind == "Pod" else version


def per_pod_strategy(hints, counts, item, occurrence: Occurrence):
    """Return the requeue strategy of one pod, evaluated without grouping; None if it gets no event."""
    # `pods_to_requeue` checks only this audience, a limit on priority. The event handlers do the rest.
    if occurrence.audience is Audience.LOWER_OR_EQUAL and not occurrence.is_evaluated_for(item.pod):
        return None
    if item.gated and not hints[item.scheduler].is_registered(item.gating_plugin, occurrence.event):
        return None
    return HintEvaluator(hints, counts).requeue_strategy(item, occurrence)
