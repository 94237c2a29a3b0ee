"""Deciding whether any plan places a pod."""

from dataclasses import replace

import pytest
from support.builders.core import cluster, node, pod
from support.generators.why import OPTIONS

from kubestow.diagnosis.why import placeable


def test_interrupt_of_search_with_likely_enablers_is_raised(monkeypatch):
    search_round = placeable.search_round

    def interrupted_with_other_pods(cluster, *arguments):
        return replace(search_round(cluster, *arguments), interrupted=len(cluster.pending) == 2)

    monkeypatch.setattr(placeable, "search_round", interrupted_with_other_pods)
    monkeypatch.setattr(placeable, "_FIRST_ENABLERS", 1)
    subject = pod("p").req(cpu="1").affinity("zone", {"app": "q"})
    enablers = pod("q").req(cpu="2").label(app="q").times(3)
    snapshot = replace(cluster(node("n", cpu="2", zone="z"), subject, enablers), asked=("default/p",))
    with pytest.raises(KeyboardInterrupt):
        placeable.placeable(snapshot, OPTIONS)
