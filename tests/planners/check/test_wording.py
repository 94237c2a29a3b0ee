"""Stored answers pass `check` after their rules are reworded."""

import pytest

import kubestow

OLD = "volume disk-of-n-2 of claim archive-data is reached from some nodes only"


@pytest.mark.parametrize("text, holds", [(OLD, True), (OLD.replace("n-2", "n-1"), False)])
def test_an_earlier_text_identifies_the_same_rule(text, holds):
    answer = kubestow.why("why-four-wait", "archive", workers=1).to_dict()
    [rule] = [row for row in answer["core"] if "restricted to specific nodes" in row["text"]]
    rule["text"] = text
    assert kubestow.check(answer, "why-four-wait").holds == holds
