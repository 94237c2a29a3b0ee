"""With extensions, classes are computed exactly or declared with `traits`."""

from functools import partial

import numpy as np
import pytest
from support.docs.extensions import EXAMPLE

import kubestow as ks
from kubestow.encoders import tier_costs
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.framework.plugins.base import Scope, ScorePlugin, StaticFilter
from kubestow.runtime.deadline import Deadline
from kubestow.solver.extension_classes import class_notes, read_tier_costs

CLUSTER = ks.cluster([ks.node(f"n{k}", cpu="2") for k in range(3)], ks.pod("task").req(cpu="1").times(6))
LATENCY = np.where(np.array([2, 0, 0, 1, 2, 1])[:, None] == np.arange(3), 1, 10)
BY_LATENCY = [(0, 4), (1, 2), (3, 5)]
SINGLE = [(i,) for i in range(6)]


def classes():
    return [cls.pods for cls in build_problem(build_cluster(CLUSTER.snapshot)).classes]


def total(cluster, placed, evicted):
    return 7 + sum(LATENCY[i, n] for i, n in placed.items())


def as_terms(ctx):
    terms = ctx.placed([])
    terms.constant = 7
    for cls in ctx.problem.classes:
        for n in np.arange(3, dtype=np.int32):
            terms.extend(ctx.placed([cls], [n]), LATENCY[cls.pod, n])
    return terms


def by_counts(ctx):
    return 7 + sum(int(LATENCY[c.pod, n]) * ctx.count(c, n) for c in ctx.problem.classes for n in range(3))


def by_selection(ctx):
    """Its predicates split the classes of equal costs."""
    terms = ctx.placed([])
    for i, row in enumerate(LATENCY.tolist()):
        terms.extend(ctx.placed(ctx.problem.select(i.__eq__).classes).weighted(row))
    return terms.expression() + 7


def worst_latency(**keywords):
    def encode(ctx):
        worst = ctx.model.new_int_var(0, 10, "worst")
        for cls in ctx.problem.classes:
            for n in range(3):
                ctx.model.add(worst >= int(LATENCY[cls.pod, n]) * ctx.placement_literal(cls, [n]))
        return worst

    def value(cluster, placed, evicted):
        return max((LATENCY[pair] for pair in placed.items()), default=0)

    return ks.tier("worst", "min", value, encode, **keywords)


@pytest.mark.parametrize(
    "encode", [as_terms, by_counts, by_selection, lambda ctx: as_terms(ctx).expression()]
)
def test_linear_tier_groups_pods_by_their_costs(encode):
    with ks.tier("latency", "min", total, encode):
        assert classes() == BY_LATENCY
        solved = ks.solve(CLUSTER, work_limit=2)
    assert (solved.plan.tiers[-1].value, solved.proven, solved.notes) == (13, True, ())


def test_encoder_of_a_linear_tier_runs_once_in_a_round():
    calls = []
    with ks.tier("latency", "min", total, lambda ctx: calls.append(ctx) or as_terms(ctx)):
        ks.solve(CLUSTER, work_limit=2)
    assert len(calls) == 1


@pytest.mark.parametrize("limit, encode", [("_MAX_PAIRS", as_terms), ("_MAX_VARIABLES", by_counts)])
def test_tier_whose_costs_are_too_many_keeps_pods_apart(limit, encode, monkeypatch):
    monkeypatch.setattr(tier_costs, limit, 17)
    with ks.tier("latency", "min", total, encode):
        assert classes() == SINGLE


@pytest.mark.parametrize(
    "traits, expected", [(None, SINGLE), (lambda pod: LATENCY[pod.index].argmin(), BY_LATENCY)]
)
def test_nonlinear_tier_on_a_table_is_proven_at_its_optimum(traits, expected):
    with worst_latency(traits=traits):
        assert classes() == expected
        solved = ks.solve(CLUSTER, work_limit=2)
    assert (solved.plan.tiers[-1].value, solved.proven) == (1, True)
    assert any("declared traits of tier worst" in note for note in solved.notes) == bool(traits)


POWER_FEED = partial(ks.constraint, EXAMPLE.PowerFeed, EXAMPLE.POWER)
KINDS = [
    POWER_FEED,
    worst_latency,
    partial(ks.constraint, EXAMPLE.SolarOnly),
    partial(ks.score_plugin, EXAMPLE.PreferUsed),
    partial(ks.placement_plugin, EXAMPLE.OneFeed),
    partial(ks.reserve_plugin, EXAMPLE.WarmUp),
]


@pytest.mark.parametrize("extension", KINDS)
def test_every_kind_of_extension_takes_traits(extension):
    with extension(traits=lambda pod: pod.index < 2):
        assert classes() == [(0, 1), (2, 3, 4, 5)]


@pytest.mark.parametrize("traits", ["name", lambda pod: [], lambda pod: pod.missing])
def test_invalid_traits_are_reported_under_the_name_of_the_extension(traits):
    with pytest.raises(ks.KubestowError, match="constraint PowerFeed: "), POWER_FEED(traits=traits):
        classes()


def test_answers_with_proofs_name_the_traits_of_a_constraint():
    with POWER_FEED(traits=lambda pod: ()):
        solved = ks.solve(CLUSTER, work_limit=2)
        answers = solved, ks.check(solved), ks.drain(CLUSTER, ["n0"], workers=1), ks.greedy(CLUSTER)
    counts = [sum("traits of constraint PowerFeed" in note for note in each.notes) for each in answers]
    assert counts == [1, 1, 1, 0]


@pytest.mark.parametrize(
    "extension, n_notes",
    [(POWER_FEED, 1), (worst_latency, 1), (partial(ks.tier, "latency", "min", total, as_terms), 0)],
)
def test_slow_round_suggests_traits_if_replicas_are_kept_apart(extension, n_notes):
    with extension():
        cluster = build_problem(build_cluster(CLUSTER.snapshot)).cluster
        assert len(class_notes(cluster, is_slow=True)) == n_notes
        assert not class_notes(cluster, is_slow=False)


def test_unproven_answer_suggests_traits():
    with worst_latency():
        solved = ks.solve(CLUSTER, work_limit=1e-4)
    assert not solved.proven
    assert any("declare its `traits`" in note for note in solved.notes)


@pytest.mark.parametrize("score_scope", Scope)
def test_score_on_a_table_applies_to_each_pod(score_scope):
    class Near(ScorePlugin):
        name, scope = "Near", score_scope

        def score(self, data, state, i, nodes):
            return 100 // LATENCY[i, nodes]

    with ks.score_plugin(Near, alone=True):
        assert list(ks.greedy(CLUSTER).placed.values()) == [f"n{n}" for n in LATENCY.argmin(axis=1)]
        assert len(classes()) == (1 if score_scope is Scope.CLUSTER else 6)


def test_static_filter_that_bypasses_its_verdicts_keeps_pods_apart():
    class Near(StaticFilter):
        name = "Near"

        def verdicts(self, i):
            return None

        def pre_filter(self, state, i):
            return (LATENCY[i] > 1).astype(np.uint8)

    with ks.constraint(Near):
        assert classes() == SINGLE


def test_tier_whose_costs_take_too_long_keeps_pods_apart():
    with ks.tier("latency", "min", total, as_terms):
        cluster = build_cluster(CLUSTER.snapshot)
        read_tier_costs(cluster, Deadline.after(-1))
        assert [cls.pods for cls in build_problem(cluster).classes] == SINGLE
