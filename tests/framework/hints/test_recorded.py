"""Events, registrations and hints recorded from the real kube-scheduler."""

import json

import pytest
from support.paths import DATA

from kubestow.framework.definitions.releases import RELEASES
from kubestow.framework.events.objects import ObjectStore
from kubestow.framework.hints.registry import HINT_PLUGINS, registrations
from kubestow.framework.hints.verdicts import judge
from kubestow.instances.inputs.recordings import read_cases
from kubestow.instances.parsing.files import read_files
from kubestow.models.kubernetes.config import ARGUMENTS, PluginArgs
from kubestow.models.kubernetes.features import FeatureGates
from kubestow.models.kubernetes.kube_version import KubeVersion

QUEUE_DATA = DATA / "queue"
PLUGINS_1_34 = RELEASES[KubeVersion.V1_34].plugins
RECORDED = QUEUE_DATA / "hints.jsonl.gz"
[(_, CONTENT)] = read_files([RECORDED])
ANSWERS = {answer["id"]: answer for answer in map(json.loads, CONTENT.splitlines())}
CASES = list(read_cases([RECORDED], tuple(HINT_PLUGINS)))


@pytest.mark.parametrize(
    "case", [pytest.param(case, id=ANSWERS[case.name].get("what", case.name)) for case in CASES]
)
def test_hint_matches_real_scheduler(case):
    answer = ANSWERS[case.name]
    verdict = judge(case)
    assert verdict.document() == {name: answer[name] for name in ("events", "registered", "hint")}
    assert [
        [str(item.event), item.offered, item.registered, item.answer.text] for item in verdict.events
    ] == answer["perEvent"]
    assert any(item.failed for item in verdict.events) == answer.get("error", False)


def test_every_plugin_is_recorded():
    assert {case.plugin for case in CASES} == HINT_PLUGINS.keys() & PLUGINS_1_34.keys()


def test_plugin_registrations_match_upstream():
    registered = {}
    gates = FeatureGates.parse("PodTopologySpreadFallbackMode=false")  # upstream has no such gate
    for name in HINT_PLUGINS.keys() & PLUGINS_1_34.keys():
        plugin = HINT_PLUGINS[name](ObjectStore(), gates, ARGUMENTS.get(name, PluginArgs)())
        registered[name] = {
            event: ("hint" if item.function else "always") + (" (automatic)" if item.automatic else "")
            for item in registrations(plugin)
            for event in item.event.names
        }
    assert registered == json.loads((QUEUE_DATA / "registered.json").read_text())
