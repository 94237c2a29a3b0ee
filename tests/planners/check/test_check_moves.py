"""`kubestow check` on drain and rebalance answers, and on unsupported documents."""

import copy
import json

import pytest
from click.testing import CliRunner

from kubestow.cli import main

DRAIN = ["drain", "drain-one-order", "--all-nodes", "--rolling", "1"]
ADMIT = ["rebalance", "rebalance-gang", "--goal", "admit"]
REPLAY_CLAIM = "every step passes every filter and keeps every PDB"


@pytest.fixture(scope="module")
def answer_of():
    """Return a function that gives a copy of a command's cached JSON output."""
    cache = {}

    def of(command):
        if tuple(command) not in cache:
            result = CliRunner().invoke(main, [*command, "-q", "-o", "json"])
            assert result.exit_code == 0, result.output
            cache[tuple(command)] = json.loads(result.stdout)
        return copy.deepcopy(cache[tuple(command)])

    return of


def run_check(document):
    """Return the command result and the verdict on each claim."""
    result = CliRunner().invoke(main, ["check", "-", "-q", "-o", "json"], input=json.dumps(document))
    claims = json.loads(result.stdout)["claims"] if result.exit_code != 2 else []
    return result, {item["claim"]: item["holds"] for item in claims}


@pytest.mark.parametrize("command", [DRAIN, ADMIT])
def test_unmodified_moves_pass(command, answer_of):
    result, verdicts = run_check(answer_of(command))
    assert result.exit_code == 0
    assert [
        claim for claim, holds in verdicts.items() if holds is None and "other than the steps" not in claim
    ] == []
    assert any(claim.endswith(REPLAY_CLAIM) for claim in verdicts)


def test_a_drain_that_is_impossible_is_not_checked():
    output = CliRunner().invoke(
        main, ["drain", "drain-no-room", "--all-nodes", "--rolling", "1", "-q", "-o", "json"]
    )
    document = json.loads(output.stdout)
    assert document["verdict"] == "impossible"
    result, verdicts = run_check(document)
    assert result.exit_code == 0
    assert verdicts["the drain is impossible"] is None


@pytest.mark.parametrize(
    "command, change, claim",
    [
        pytest.param(DRAIN, lambda d: d["steps"].pop(), REPLAY_CLAIM, id="omitted step"),
        pytest.param(DRAIN, lambda d: d["steps"].reverse(), REPLAY_CLAIM, id="steps in another order"),
        pytest.param(DRAIN, lambda d: d.update(moves=9), "moves and waits", id="the number of moves"),
        pytest.param(
            DRAIN,
            lambda d: d["stages"].pop(),
            "the stages match the steps",
            id="a stage that is missing",
        ),
        pytest.param(ADMIT, lambda d: d["optimal"]["steps"].pop(0), REPLAY_CLAIM, id="omitted mark"),
        pytest.param(
            ADMIT,
            lambda d: d["optimal"]["moves"].pop(),
            "moves match the steps",
            id="a move not listed",
        ),
        pytest.param(
            ADMIT,
            lambda d: d["optimal"]["bindings"].pop(),
            "bindings match the steps",
            id="a pod not listed",
        ),
        pytest.param(
            ADMIT,
            lambda d: d["unmovable"].append(
                {"pod": d["optimal"]["moves"][0]["pod"], "node": "n", "reason": "said"}
            ),
            "pods listed as staying do not move",
            id="staying pod that moves",
        ),
        pytest.param(
            ADMIT,
            lambda d: next(t for t in d["optimal"]["tiers"] if t["name"] == "moves").update(bound=99),
            "no value is beyond its bound",
            id="a bound that the value beats",
        ),
    ],
)
def test_tampered_moves_fail(command, change, claim, answer_of):
    document = answer_of(command)
    change(document)
    result, verdicts = run_check(document)
    assert result.exit_code == 1
    assert [text for text, holds in verdicts.items() if holds is False and text.endswith(claim)]


@pytest.mark.parametrize(
    "document, command",
    [
        ({"answers": [], "othersMayWait": False}, "suggest"),
        ({"podsPerCopy": 1, "tried": 16}, "fit"),
        ({"before": {}, "scenarios": []}, "what-if"),
        ({"causes": [], "message": "", "queue": 0}, "explain"),
    ],
)
def test_unsupported_document_error_names_its_command(document, command):
    result, _ = run_check({"instance": "drain-one-order", **document})
    assert result.exit_code == 2
    assert f"error: -: output of `kubestow {command}` cannot be checked" in result.stderr
    assert "Traceback" not in result.output


def test_yaml_document_is_accepted():
    output = CliRunner().invoke(main, ["explain", "guard-service", "promo-0", "--why", "-q", "-o", "yaml"])
    result = CliRunner().invoke(main, ["check", "-", "-q", "-o", "json"], input=output.stdout)
    assert json.loads(result.stdout)["holds"] is True
