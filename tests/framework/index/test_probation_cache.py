"""The cache that drops a value early unless it was needed before."""

from kubestow.framework.index.caches import ProbationCache


def test_values_in_rotation_are_made_twice_at_most():
    cache, made = ProbationCache(16), []
    for key in [*range(10)] * 5:
        assert cache.get(key, lambda key=key: made.append(key) or -key) == -key
    assert max(map(made.count, range(10))) == 2


def test_values_that_are_needed_once_are_not_kept():
    cache = ProbationCache(16)
    for key in range(100):
        assert cache.get(key, object) is cache.get(key, object)
    assert len(cache) == 4
