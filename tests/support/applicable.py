"""Keep a seeded test from passing on a random round in which it has nothing to check."""

from functools import wraps

MAX_ATTEMPTS = 100

SEED_STEP = 1_000_000
"""The distance between a case's seeds. It is large, so that no two cases share a round."""


class NotApplicable(AssertionError):
    """A round lacks the situation that its test is about."""


def require(condition):
    """Reject the current round unless the condition holds, like Hypothesis's `assume`."""
    if not condition:
        raise NotApplicable("the round has nothing to check")


def retry_until_applicable(test):
    """Repeat a test with another `seed` whenever `require` rejects its round; fail if it rejects them all.

    Fixtures are not reset between attempts.
    """

    @wraps(test)
    def with_retries(*, seed, **arguments):
        for attempt in range(MAX_ATTEMPTS):
            attempt_seed = seed + attempt * SEED_STEP
            try:
                test(seed=attempt_seed, **arguments)
            except NotApplicable:
                continue
            except Exception as error:
                error.add_note(f"The round's seed was {attempt_seed}.")
                raise
            return
        raise NotApplicable(f"none of {MAX_ATTEMPTS} rounds has anything to check")

    return with_retries
