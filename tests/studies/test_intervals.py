"""Confidence intervals: known values, and their coverage in simulations."""

import subprocess
import sys

import numpy as np
import pytest

from kubestow.studies.statistics.intervals import Intervals

DISTRIBUTIONS = {
    "rare wins": (lambda random, size: random.binomial(1, 0.1, size), 0.1),
    "frequent wins": (lambda random, size: random.binomial(1, 0.7, size), 0.7),
    "wins, ties and losses": (lambda random, size: random.choice([-1, 0, 1], size, p=[0.1, 0.6, 0.3]), 0.2),
    "mostly zero counts": (lambda random, size: random.poisson(0.3, size), 0.3),
    "counts": (lambda random, size: random.poisson(1, size), 1),
    "differences of counts": (
        lambda random, size: random.poisson(0.8, size) - random.poisson(0.3, size),
        0.5,
    ),
    "normal": (lambda random, size: random.normal(size=size), 0),
    "exponential": (lambda random, size: random.exponential(size=size), 1),
}


def coverage(samples, mean):
    intervals = [Intervals(resamples=300).of_mean(sample, are_counts=True) for sample in samples]
    return np.mean([low <= mean <= high for low, high in intervals])


@pytest.mark.slow
@pytest.mark.parametrize("n", [5, 10, 30])
@pytest.mark.parametrize("name", DISTRIBUTIONS)
def test_interval_covers_the_mean_as_often_as_it_claims(name, n):
    draw, mean = DISTRIBUTIONS[name]
    share = coverage(draw(np.random.default_rng(0), (1000, n)), mean)
    assert share >= 0.93  # three standard errors of this share are 0.02
    assert share <= 0.99 or n < 30 or name in ("rare wins", "mostly zero counts")


@pytest.mark.slow
def test_interval_of_twenty_values_covers_a_mean_of_rare_large_ones():
    samples = 4 * np.random.default_rng(0).binomial(1, 0.2, (1000, 20))
    assert coverage(samples, 0.8) >= 0.93


def test_seven_wins_and_three_ties_exclude_zero():
    """The lower end is Clopper and Pearson's, and the upper one Student's."""
    assert Intervals().of_mean([1] * 7 + [0] * 3) == pytest.approx((0.348, 1.046), abs=0.001)


def test_interval_of_two_values_is_students_within_the_limits():
    assert Intervals().of_mean([0, 1]) == pytest.approx((0.5 - 12.706 / 2, 0.5 + 12.706 / 2), abs=0.001)
    assert Intervals().of_mean([0, 1], 0, 1) == (0, 1)


@pytest.mark.parametrize("n", [100, 10_000])
def test_large_sample_interval_approximates_normal(n):
    margin = 1.96 * 0.5 / n**0.5
    low, high = Intervals().of_mean([0, 1] * (n // 2))
    assert (0.5 - low, high - 0.5) == pytest.approx((margin, margin), rel=0.1)


def test_interval_depends_only_on_seed():
    values = [0, 1, 5, 7, 20]
    first, again, other = (Intervals(seed=seed, resamples=50).of_mean(values) for seed in (1, 1, 2))
    assert first == again != other


def test_equal_values_have_a_width_only_if_they_are_counts():
    margin = 1 - 0.025 ** (1 / 10)
    assert Intervals().of_mean([4] * 10) == (4, 4)
    assert Intervals().of_mean([4] * 10, are_counts=True) == pytest.approx((4 - margin, 4 + margin))


def test_one_value_has_no_interval():
    assert Intervals().of_mean([4]) == (None, None)


@pytest.mark.slow
def test_solve_does_not_import_scipy_stats():
    code = (
        "import sys; from kubestow.cli import main; "
        "main(['solve', 'guard-service'], standalone_mode=False); assert 'scipy.stats' not in sys.modules"
    )
    subprocess.run([sys.executable, "-c", code], check=True, capture_output=True)
