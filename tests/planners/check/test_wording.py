"""Stored answers pass `check` after their rules are reworded."""

from dataclasses import replace

import pytest

import kubestow
from kubestow.diagnosis.why.reasons import reasons_of
from kubestow.planners.check import stored_rules

OLD = "volume disk-of-n-2 of claim archive-data is reached from some nodes only"


@pytest.mark.parametrize("text, holds", [(OLD, True), (OLD.replace("n-2", "n-1"), False)])
def test_an_earlier_text_identifies_the_same_rule(text, holds):
    answer = kubestow.why("why-four-wait", "archive", workers=1).to_dict()
    [rule] = [row for row in answer["core"] if "restricted to specific nodes" in row["text"]]
    rule["text"] = text
    assert kubestow.check(answer, "why-four-wait").holds == holds


def test_key_identifies_a_rule_after_any_rewording(monkeypatch):
    answer = kubestow.why("why-four-wait", "archive", workers=1).to_dict()

    def reworded(subject):
        return [replace(rule, text=rule.text.upper()) for rule in reasons_of(subject)]

    monkeypatch.setattr(stored_rules, "reasons_of", reworded)
    assert kubestow.check(answer, "why-four-wait").holds
    for row in answer["core"]:
        del row["key"]
    assert not kubestow.check(answer, "why-four-wait").holds
