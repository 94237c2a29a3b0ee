"""Shortcuts for known kinds of pod change give the same run as the general path."""

import random
from contextlib import ExitStack, contextmanager
from unittest.mock import patch

import pytest
from support.builders.core import NOW, node, pod
from support.runners.simulation import Run, bundled

from kubestow.framework.queue.handlers import EventHandlers
from kubestow.models.inputs.scenario import (
    SECOND,
    Arrivals,
    ArrivalType,
    Cordon,
    Delete,
    Scenario,
    TimedEvent,
)
from kubestow.models.snapshot import Snapshot
from kubestow.simulation.index_updater import IndexUpdater, PodChange
from kubestow.simulation.prometheus import prometheus
from kubestow.simulation.world import World


@contextmanager
def without_shortcuts():
    """Disable the shortcuts, so that every change takes the general path."""

    def finish(world, item):
        world.remove_pod(world.edit(item, phase="Succeeded"))

    record_change = IndexUpdater.record_pod_change
    patches = (
        patch.object(EventHandlers, "pod_added", lambda self, new: self.change(None, new)),
        patch.object(EventHandlers, "pod_bound", EventHandlers.change),
        patch.object(EventHandlers, "pod_updated", EventHandlers.change),
        patch.object(EventHandlers, "pod_removed", lambda self, old: self.change(old, None)),
        patch.object(
            IndexUpdater,
            "record_pod_change",
            lambda self, key, step: record_change(self, key, PodChange.OTHER),
        ),
        patch.object(World, "finish", finish),
    )
    with ExitStack() as stack:
        for each in patches:
            stack.enter_context(each)
        yield


def outcome(scenario):
    run = Run(scenario)
    return run.log, prometheus({"greedy": run.simulation}), run.simulation.world.index.rebuilds


def crowded(seed):
    """Return a scenario with 30 seconds of node changes, in which more pods arrive than fit."""
    rng = random.Random(seed)
    spread = pod("s").req(cpu="1").label(app="s").spread("zone", max_skew=1)
    kinds = (
        pod("a").req(cpu="1"),
        pod("b").req(cpu="3").priority(10),
        spread,
        pod("here").req(cpu="1").on("n0"),
    )
    arriving = tuple(ArrivalType(kind.build(), 1.0, rng.choice((2, 9)) * SECOND) for kind in kinds)
    events = [TimedEvent(0, Arrivals(1.5, 30 * SECOND, arriving))]
    for _ in range(6):
        name = f"n{rng.randrange(3)}"
        change = rng.choice((Cordon(name, on=True), Cordon(name, on=False), Delete("Node", name)))
        events.append(TimedEvent(rng.randrange(30 * SECOND), change))
    nodes = tuple(node(f"n{k}", zone=f"z{k % 2}", cpu="4").build() for k in range(4))
    ordered = tuple(sorted(events, key=lambda event: event.at))
    return Scenario(
        "crowded", Snapshot(name="c", now=NOW, nodes=nodes), 40 * SECOND, seed=seed, events=ordered
    )


@pytest.mark.parametrize("seed", range(6))
def test_random_run_is_identical_without_shortcuts(seed):
    scenario = crowded(seed)
    with_shortcuts = outcome(scenario)
    with without_shortcuts():
        assert outcome(scenario) == with_shortcuts
    events = {entry["event"] for entry in with_shortcuts[0]}
    assert {"PodCreated", "PodBound", "PodFinished", "PodCondition"} <= events


def test_group_run_is_identical_without_shortcuts():
    scenario = bundled("guarded-training-job")
    with_shortcuts = outcome(scenario)
    with without_shortcuts():
        assert outcome(scenario) == with_shortcuts
