"""The cheapest suggestions are validated against exhaustive search on tiny rounds."""

import pytest
from support.applicable import require, retry_until_applicable
from support.generators.suggestions import answer_errors, suggestion_question
from support.sweeps import few_or_all

SAMPLE = (14, 17, 117, 200, 205, 206, 213, 215, 221, 225, 230, 232, 235)
"""Seeds that need one, two or three steps, no step, or cannot be helped."""

REST = [seed for seed in range(260) if seed not in SAMPLE]


@pytest.mark.slow
@pytest.mark.parametrize("seed", [*SAMPLE, *REST][: few_or_all(len(SAMPLE), 260)])
@retry_until_applicable
def test_cheapest_steps_match_exhaustive_search(seed):
    question = suggestion_question(seed)
    require(question is not None)
    assert answer_errors(question)[0] == []
