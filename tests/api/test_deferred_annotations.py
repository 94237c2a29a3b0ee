"""Users' annotations may name what only a type checker imports, since Python evaluates them on demand."""

import inspect
import json
from pathlib import Path
from typing import TYPE_CHECKING

from click.testing import CliRunner

import kubestow as ks
from kubestow.cli import main
from kubestow.framework.hints.custom import on
from kubestow.framework.plugins.base import FilterPlugin, ScorePlugin, StaticFilter
from kubestow.solver.engines.shipping import pack, unpack

if TYPE_CHECKING:
    from kubestow.models.kubernetes.pod import Pod

GENERATOR = """
import kubestow as ks

def hall(seed: int) -> Cluster:
    return ks.cluster(ks.node("n", cpu="2"), ks.pod("p").req(cpu="1"))
"""


def test_class_is_sent_to_a_worker():
    class Plugin:
        last: Pod

        def key(self, pod: Pod) -> str:
            return f"key of {pod}"

    assert unpack(pack(Plugin))().key("p") == "key of p"


def test_hint_is_registered():
    def hint(pod: Pod, old, new) -> bool:
        return True

    assert on("Node", "Add", hint).event == on("Node", "Add").event


def test_generator_runs_in_a_study(tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    monkeypatch.syspath_prepend(tmp_path / "restored afterwards")
    Path("annotated_hall.py").write_text(GENERATOR)
    study = {"instances": [{"generate": "annotated_hall:hall"}], "schedulers": ["greedy"]}
    Path("study.yaml").write_text(json.dumps(study))
    result = CliRunner().invoke(main, ["study", "study.yaml", "--into=out", "--rows=csv", "--workers=1"])
    assert result.exit_code == 0, result.output


def test_public_signatures_can_be_inspected():
    public = [*(getattr(ks, name) for name in ks.__all__), FilterPlugin, ScorePlugin, StaticFilter]
    classes = [each for each in public if isinstance(each, type)]
    members = [*public, *(member for cls in classes for member in vars(cls).values())]
    signatures = [inspect.signature(each) for each in members if inspect.isfunction(each)]
    assert len(signatures) > len(classes)
