"""Scripts that were run on the real queue: every step ends in the same state."""

import json
import re
from pathlib import Path

import pytest
from support.paths import DATA

import kubestow
from kubestow.framework.queue.replay import replay
from kubestow.instances.inputs.recordings import read_timelines
from kubestow.instances.parsing.files import read_files

FILE = DATA / "queue" / "timelines.json.gz"
[(_, CONTENT)] = read_files([FILE])
RECORDED = json.loads(CONTENT)
TIMELINES = read_timelines(FILE)
PAIRS = list(zip(TIMELINES, RECORDED, strict=True))


@pytest.mark.parametrize("timeline, recorded", [pytest.param(*pair, id=pair[0].what) for pair in PAIRS])
def test_replay_matches_real_queue(timeline, recorded):
    assert replay(timeline) == recorded


@pytest.mark.parametrize("timeline, recorded", [pytest.param(*pair, id=pair[0].what) for pair in PAIRS])
def test_ticks_and_flushes_need_not_be_listed(timeline, recorded, tmp_path):
    without_ticks = {**recorded, "trace": [step for step in recorded["trace"] if not step.get("auto")]}
    file = tmp_path / "bare.json"
    file.write_text(json.dumps(without_ticks))
    [timeline] = read_timelines(file)
    assert replay(timeline) == recorded


def test_replay_is_deterministic():
    assert json.dumps(list(map(replay, TIMELINES))) == json.dumps(list(map(replay, TIMELINES)))


def test_documented_script_gives_documented_trace(tmp_path):
    text = (Path(kubestow.__path__[0]) / "docs/reference/queue.md").read_text(encoding="utf-8")
    file = tmp_path / "script.yaml"
    file.write_text(re.search(r"```yaml\n(.*?)```", text, re.DOTALL)[1])
    [timeline] = read_timelines(file)
    trace = replay(timeline)["trace"]
    assert [(step["at"], step["op"], step["active"], step["backoff"]) for step in trace[-3:]] == [
        (0.7, "event", [], ["default/web"]),
        (2, "tick", ["default/web"], []),
        (3, "wait", ["default/web"], []),
    ]
