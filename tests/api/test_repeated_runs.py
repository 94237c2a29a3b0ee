"""`compare` says how often it runs a user's scheduler."""

from dataclasses import replace

from support.builders.ecosystem import nodes, pods

import kubestow as ks
from kubestow.api.observer import SILENT
from kubestow.instances.manifests import snapshot_of
from kubestow.studies.external import ExternalScheduler


def test_progress_and_result_count_the_runs():
    phases = []
    progress = replace(SILENT, watch=lambda phase, *_: phases.append(phase))
    scheduler = ExternalScheduler.of("sh -c 'echo pod,node; echo p-0,a1x'", 60)
    scheduler = replace(scheduler, name="mine", repeats=3)
    result = ks.compare(snapshot_of([*nodes(a1x=1), *pods("p", 1)]), scheduler=scheduler, progress=progress)
    assert phases[:3] == [f"your scheduler, run {k} of 3" for k in (1, 2, 3)]
    assert "scheduler mine: all 3 runs have the same value in every tier" in result.notes
