"""A seeded test passes only after a round that meets its requirements."""

import pytest

from support.applicable import SEED_STEP, NotApplicable, require, retry_until_applicable


def test_rejected_round_is_replaced_until_one_applies():
    tried = []

    @retry_until_applicable
    def check(seed):
        tried.append(seed)
        require(len(tried) == 2)

    check(seed=7)
    assert tried == [7, 7 + SEED_STEP]


def test_check_fails_if_no_round_applies():
    with pytest.raises(NotApplicable, match="none of 100 rounds"):
        retry_until_applicable(lambda seed: require(False))(seed=0)


def test_failed_assertion_is_not_retried():
    @retry_until_applicable
    def check(seed):
        assert seed != 0, "first round"

    with pytest.raises(AssertionError, match="first round"):
        check(seed=0)
