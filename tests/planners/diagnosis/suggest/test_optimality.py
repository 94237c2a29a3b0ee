"""The cheapest steps, held against every set of steps and all plans of tiny rounds."""

import pytest
from support.generators.suggestions import faults, suggestion_question
from support.sweeps import few_or_all

SAMPLE = (14, 17, 200, 205, 206, 213, 215, 221, 225, 230, 232, 235)
"""Answers of every sort: a step, two, three, none that helps, none that is needed."""

REST = [seed for seed in range(260) if seed not in SAMPLE]
UNDECIDED = {117}
"""Rounds in which it stays open whether others that wait could help."""


@pytest.mark.slow
@pytest.mark.parametrize("seed", [*SAMPLE, *REST][: few_or_all(len(SAMPLE), 260)])
def test_the_cheapest_steps_are_what_all_sets_and_all_plans_say(seed):
    question = suggestion_question(seed)
    if question is None or seed in UNDECIDED:
        pytest.skip("no pod is left unscheduled that could be asked about")
    assert faults(question)[0] == []
