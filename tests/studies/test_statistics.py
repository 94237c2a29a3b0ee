"""Each statistic is compared with numbers that were worked out by hand."""

import pytest

from kubestow.models.results.study_row import StudyRow
from kubestow.studies.results import paired_with_best, results_of
from kubestow.studies.statistics.contests import contests, sign_test
from kubestow.studies.statistics.gaps import gaps
from kubestow.studies.statistics.intervals import Intervals
from kubestow.studies.statistics.matchups import holm, matchups
from kubestow.studies.statistics.profiles import profiles
from kubestow.studies.statistics.shares import shares
from kubestow.studies.statistics.survival import survival

TIERS = (("scheduled[priority=10]", "max"), ("evicted[priority=10,victim=0]", "min"))
UNPROVEN = "FEASIBLE"


def run(instance, values, *, variant="v", scheduler="optimal", seed=0, status="OPTIMAL", seconds=1.0, **more):
    """Make the rows of one run whose tiers have these values."""
    fields = {
        "run": f"{instance}/{variant}/{scheduler}/{seed}",
        "instance": instance,
        "family": "f",
        "input_hash": "",
        "scheduler": scheduler,
        "variant": variant,
        "seed": seed if scheduler == "optimal" else None,
        "kube_version": "1.36",
        "time_limit": 1.0,
        "threads": 1,
        "kubestow": "",
        "ortools": "",
        "python": "",
        "nodes": 1,
        "pending": 1,
        "running": 0,
        "status": status,
        "admissible": True,
        "seconds": seconds,
    }
    return [
        StudyRow(
            **{**fields, "number": n, "tier": name, "sense": sense, "value": value, "bound": value}
            | {"proven": status == "OPTIMAL", **more}
        )
        for n, ((name, sense), value) in enumerate(zip(TIERS, values, strict=True))
    ]


def both(instance, best, greedy, status="OPTIMAL", **more):
    return run(instance, best, status=status, **more) + run(
        instance, greedy, scheduler="greedy", status=UNPROVEN, **more
    )


def results(*runs):
    return results_of(row for rows in runs for row in rows)


# -- where greedy is optimal -----------------------------------------------------------


def test_optimal_share_is_bounded_by_proofs_and_refutations():
    """Four instances: greedy equals a proven plan, equals an unproven one, and is behind one of each."""
    [share] = shares(
        paired_with_best(
            results(
                both("proven and equal", (3, 1), (3, 1)),
                both("unproven and equal", (3, 1), (3, 1), status=UNPROVEN),
                both("proven and behind", (3, 1), (2, 0)),
                both("unproven and behind", (3, 1), (3, 2), status=UNPROVEN),
            )
        )
    )
    assert (share.n, share.optimal, share.behind, share.unknown) == (4, 1, 2, 1)
    assert (share.lowest, share.highest) == (0.25, 0.5)


def test_seeds_are_repetitions_of_one_instance():
    """The best plan over all seeds represents the instance, and a proof from one seed is enough."""
    [share] = shares(
        paired_with_best(
            results(
                run("i", (2, 0), seed=0, status=UNPROVEN),
                run("i", (3, 0), seed=1),
                run("i", (2, 0), scheduler="greedy"),
            )
        )
    )
    assert (share.n, share.behind) == (1, 1)


def test_greedys_wasted_eviction_counts_by_its_values():
    rows = run("i", (3, 0)) + run("i", (3, 1), scheduler="greedy", admissible=False)
    [share] = shares(paired_with_best(results(rows)))
    assert (share.n, share.behind, share.failed, share.gap) == (1, 1, 0, 0)


def failed(instance, **more):
    [row, _] = run(instance, (0, 0), status="ERROR", admissible=False, **more)
    return [row.model_copy(update={"tier": None, "value": None})]


def test_failed_and_invalid_runs_stay_in_n_with_whole_gap():
    answers = paired_with_best(
        results(
            *(run(instance, (4, 0)) for instance in "ijkl"),
            run("i", (4, 0), scheduler="mine"),
            run("j", (3, 0), scheduler="mine"),
            failed("k", scheduler="mine"),
            run("l", (5, 1), scheduler="mine", admissible=False),
        )
    )
    [share] = shares(answers)
    assert (share.n, share.optimal, share.behind, share.failed, share.inadmissible) == (4, 1, 3, 2, 0)
    assert share.gap == (0 + 0.25 + 1 + 1) / 4
    assert [(gap.n, gap.mean) for gap in gaps(answers, Intervals())] == [(4, (0 + 1 + 4 + 4) / 4), (1, 0)]


def test_pods_of_low_priority_do_not_close_gap():
    def placing(high, low, **more):
        first, second = run("i", (high, low), **more)
        return [first, second.model_copy(update={"tier": "scheduled[priority=0]", "sense": "max"})]

    [share] = shares(paired_with_best(results(placing(3, 1), placing(2, 9, scheduler="mine"))))
    assert share.gap == 1 / 4


def test_arguments_that_differ_split_family():
    """The first instance has the default of 6 nodes. Seeds and equal arguments do not split a family."""
    names = [
        f"packing{nodes} priorities=1 seed={seed}"
        for nodes, seed in (("", 0), (" nodes=6", 1), (" nodes=8", 0))
    ]
    rows = shares(paired_with_best(results(*(both(name, (1, 0), (1, 0)) for name in names))))
    assert [(share.family, share.axes, share.n) for share in rows] == [
        (None, {}, 3),
        ("f nodes=6", {"nodes": "6"}, 2),
        ("f nodes=8", {"nodes": "8"}, 1),
    ]


# -- schedulers against each other -----------------------------------------------------


def test_each_pair_of_schedulers_is_compared_on_instances_that_both_ran():
    """Against greedy, `mine` wins on i, ties on j, fails alone on k, fails too on l, and has not run m."""
    rows = matchups(
        results(
            *(both(instance, (3, 0), (2, 1)) for instance in "ijkm"),
            run("l", (3, 0)),
            failed("l", scheduler="greedy"),
            run("i", (2, 0), scheduler="mine"),
            run("j", (2, 1), scheduler="mine"),
            *(failed(instance, scheduler="mine") for instance in "kl"),
        )
    )
    assert [(m.first, m.second, m.n, m.wins, m.ties, m.losses, m.p, m.adjusted_p) for m in rows] == [
        ("mine", "greedy", 4, 1, 2, 1, 1.0, 1.0),
        ("mine", "optimal", 4, 0, 0, 4, 0.125, 0.25),
        ("greedy", "optimal", 5, 0, 0, 5, 0.0625, 0.1875),
    ]


def test_holm_multiplies_by_remaining_tests_and_keeps_order():
    assert holm([0.04, 0.01, 0.03, 0.9]) == pytest.approx([0.09, 0.04, 0.09, 0.9])


def test_shares_are_reported_overall_and_per_family():
    rows = shares(
        paired_with_best(
            results(both("i", (1, 0), (1, 0), family="left"), both("j", (1, 0), (0, 0), family="right"))
        )
    )
    assert [(share.family, share.n, share.optimal) for share in rows] == [
        (None, 2, 1),
        ("left", 1, 1),
        ("right", 1, 0),
    ]


# -- how far greedy is behind ----------------------------------------------------------


def test_lower_tier_counts_where_tiers_above_agree():
    """The first tier has gaps of 2 and 0, so the second tier is compared only on the second instance."""
    answers = paired_with_best(results(both("i", (5, 9), (3, 0)), both("j", (5, 1), (5, 4))))
    first, second = gaps(answers, Intervals())
    assert (first.n, first.mean, first.largest, first.priority) == (2, 1.0, 2, 10)
    assert (second.n, second.mean, second.low, second.high, second.priority) == (1, 3.0, None, None, 10)


def test_gap_to_unproven_plan_is_counted_as_unproven():
    answers = paired_with_best(results(both("i", (5, 0), (3, 0), status=UNPROVEN), both("j", (5, 0), (5, 0))))
    assert [(gap.n, gap.unproven) for gap in gaps(answers, Intervals())] == [(2, 1), (1, 0)]


@pytest.mark.parametrize("proofs, unproven", [((False, True), [1, 1]), ((True, False), [0, 1])])
def test_gap_is_unproven_from_the_first_unproven_tier_down(proofs, unproven):
    best = [
        row.model_copy(update={"proven": proven})
        for row, proven in zip(run("i", (5, 0), status=UNPROVEN), proofs, strict=True)
    ]
    answers = paired_with_best(results(best, run("i", (5, 2), scheduler="greedy", status=UNPROVEN)))
    assert [gap.unproven for gap in gaps(answers, Intervals())] == unproven


# -- variants against each other -------------------------------------------------------


@pytest.mark.parametrize(
    "wins, losses, p",
    [
        pytest.param(0, 0, None, id="no decided case"),
        pytest.param(1, 0, 1.0, id="single case is not significant"),
        pytest.param(5, 0, 0.0625, id="five of five: 2 / 32"),
        pytest.param(1, 7, 0.0703125, id="one of eight: 2 · (1 + 8) / 256"),
        pytest.param(4, 4, 1.0, id="even"),
    ],
)
def test_sign_test_gives_two_sided_p_value(wins, losses, p):
    assert sign_test(wins, losses) == pytest.approx(p)


def test_instance_goes_to_variant_that_wins_more_seeds():
    """Variant a has two wins and a loss on i, a win and a loss on j, and ties on k. On l the tiers differ."""
    values = {"i": [(3, 0), (3, 0), (2, 0)], "j": [(3, 0), (2, 0), (2, 1)], "k": [(2, 1)] * 3}
    others = {"i": [(2, 0), (3, 1), (3, 0)], "j": [(2, 0), (3, 0), (2, 1)], "k": [(2, 1)] * 3}
    runs = [
        run(instance, vector, variant=variant, seed=seed)
        for variant, table in (("a", values), ("b", others))
        for instance, vectors in table.items()
        for seed, vector in enumerate(vectors)
    ]
    runs += [run("l", (1, 1), variant="a")[:1], run("l", (1, 1), variant="b")]
    [contest] = contests(results(*runs))
    assert (contest.first, contest.second, contest.n) == ("a", "b", 3)
    assert (contest.wins, contest.ties, contest.losses, contest.incomparable) == (1, 2, 0, 1)
    assert contest.p == 1.0


# -- time to proof ---------------------------------------------------------------------


def test_runs_without_proof_are_censored_when_they_end():
    """Proofs come at 1, 3 and 5 s, and runs are censored at 2 and 3 s. The curve is 4/5, 4/5 · 2/3, 0."""
    times = [(1.0, True), (2.0, False), (3.0, True), (3.0, False), (5.0, True)]
    runs = [
        run(f"i{k}", (1, 0), seconds=seconds, status="OPTIMAL" if proven else UNPROVEN)
        for k, (seconds, proven) in enumerate(times)
    ]
    [curve] = survival(results(*runs))
    assert (curve.n, curve.proven, curve.median) == (5, 3, 5.0)
    assert [(step.seconds, step.at_risk, step.proofs) for step in curve.steps] == [
        (1.0, 5, 1),
        (3.0, 3, 1),
        (5.0, 1, 1),
    ]
    assert [step.unproven for step in curve.steps] == pytest.approx([0.8, 0.8 * 2 / 3, 0.0])


@pytest.mark.parametrize("n", [22, 24, 28, 38])
def test_median_is_the_proof_that_leaves_exactly_half(n):
    runs = [run(f"i{k}", (1, 0), seconds=k + 1.0, status="OPTIMAL") for k in range(n)]
    [curve] = survival(results(*runs))
    assert curve.median == n / 2


def test_curve_without_proof_has_no_median():
    [curve] = survival(results(run("i", (1, 0), status=UNPROVEN)))
    assert (curve.n, curve.proven, curve.median, curve.steps) == (1, 0, None, ())


# -- performance profiles --------------------------------------------------------------


def test_profile_is_share_of_all_problems():
    """Relative to the faster variant, a's proofs take 1 and 4 times as long, and b's 2, 1 and 1 times."""
    times = {"a": [1.0, 4.0, None, None], "b": [2.0, 1.0, 3.0, None]}
    runs = [
        run(
            f"i{k}",
            (1, 0),
            variant=variant,
            seconds=t or 9.0,
            status="OPTIMAL" if t is not None else UNPROVEN,
        )
        for variant, row in times.items()
        for k, t in enumerate(row)
    ]
    a, b = profiles(results(*runs))
    assert (a.n, a.proven, b.n, b.proven) == (4, 2, 4, 3)
    assert [(point.ratio, point.share) for point in a.points] == [(1.0, 0.25), (4.0, 0.5)]
    assert [(point.ratio, point.share) for point in b.points] == [(1.0, 0.5), (2.0, 0.75)]


def test_profiles_skip_instances_missing_from_variant():
    runs = [run("i", (1, 0), variant="a"), run("i", (1, 0), variant="b"), run("j", (1, 0), variant="a")]
    assert [profile.n for profile in profiles(results(*runs))] == [1, 1]


def test_one_variant_has_no_profile():
    assert profiles(results(run("i", (1, 0)))) == ()


def test_failed_search_loses_to_another_variant_and_is_never_proven():
    runs = results(run("i", (1, 0), variant="a"), failed("i", variant="b"))
    assert [(contest.n, contest.wins) for contest in contests(runs)] == [(1, 1)]
    assert [(curve.n, curve.proven) for curve in survival(runs)] == [(1, 1), (1, 0)]
    assert [(profile.n, profile.proven) for profile in profiles(runs)] == [(1, 1), (1, 0)]
