"""The text of `explain --why`: stored examples and headlines."""

import io
import re
from pathlib import Path

import pytest
from click.testing import CliRunner
from support.builders.core import cluster, group, node, pod
from support.generators.why import OPTIONS

import kubestow
from kubestow.cli import main
from kubestow.diagnosis.why.question import why
from kubestow.reports.diagnosis.why import why_report
from kubestow.reports.terminal.output import show

PAGE = (Path(kubestow.__file__).parent / "tests/data/why-examples.md").read_text(encoding="utf-8")
EXAMPLES = dict(
    block.partition("```")[0].split("\n", 1) for block in PAGE.split("```console\n$ kubestow ")[1:]
)
P = pod("p").req(cpu="2").priority(10)


def test_examples_file_has_enough_examples():
    assert len(EXAMPLES) >= 8


def mask_witness_node(text):
    """Mask the witness's node, since several nodes are equally good."""
    return re.sub(r"(goes to|would be on|plan, on) \w-\d\b", r"\1 a node", text)


@pytest.mark.parametrize("command", EXAMPLES)
def test_stored_examples_match_output(command):
    assert mask_witness_node(CliRunner().invoke(main, command.split()).stdout) == mask_witness_node(
        EXAMPLES[command]
    )


def headline(*objects, name="p"):
    file = io.StringIO()
    show(why_report(why(cluster(*objects), name, OPTIONS)), file)
    return file.getvalue().splitlines()[:3]


MEMBER = pod("m").req(cpu="2").member("g")


@pytest.mark.parametrize(
    "objects, name, lines",
    [
        pytest.param(
            [node("n", cpu="1"), P, P.named("q")],
            "p",
            [
                "test: default/p cannot run in any plan (priority 10)",
                "2 cpu requested, at most 1 can be freed on n.",
            ],
            id="a request",
        ),
        pytest.param(
            [node("n", cpu="2"), pod("v").req(cpu="2").on("n"), P.never()],
            "p",
            [
                "test: default/p cannot run in any plan (priority 10)",
                "2 cpu requested, at most 0 can be freed on n; "
                "Pod default/p: preemptionPolicy Never: it may evict no pod.",
            ],
            id="preemptionPolicy blocks evictions",
        ),
        pytest.param(
            [node("n", cpu="2"), P.priority(50), P.named("q").priority(5)],
            "q",
            [
                "test: default/q can run, but at a cost to other pods (priority 5)",
                "default/p would be left unscheduled.",
                "scheduled[priority=50]: 1 at best, 0 with it.",
            ],
            id="higher-priority pod would be displaced",
        ),
        pytest.param(
            [
                node("n", cpu="4").label(rack="r1"),
                node("o", cpu="8").label(rack="r2"),
                group("g", "rack", gang=2),
                MEMBER.named("a").on("n"),
                MEMBER.named("b").on("n"),
                MEMBER.named("c"),
            ],
            "g",
            [
                "test: group default/g cannot start in any plan (priority 0)",
                "The group runs in rack=r1, which has no capacity (cpu) for one more.",
            ],
            id="a group that runs in a full rack",
        ),
        pytest.param(
            [node("n"), P.gated("example.com/quota")],
            "p",
            [
                "test: default/p cannot run in any plan (priority 10)",
                "Scheduling gate example.com/quota.",
            ],
            id="a gate",
        ),
    ],
)
def test_headline_states_verdict_and_cause(objects, name, lines):
    assert headline(*objects, name=name)[: len(lines)] == lines


@pytest.mark.parametrize(
    "options, line",
    [
        (["--why", "--alone"], "--why and --alone cannot be combined"),
        (["--seed", "3"], "--seed requires --why"),
    ],
)
def test_conflicting_options_are_rejected(options, line):
    result = CliRunner().invoke(main, ["explain", "guard-service", "promo-0", *options])
    assert result.exit_code == 2
    assert line in result.stderr
