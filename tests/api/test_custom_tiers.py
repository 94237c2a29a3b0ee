"""Custom tiers and non-linear constraints: against exhaustive search, on large rounds, and in results."""

import random
from collections import Counter

import pytest
from support.docs.extensions import EXAMPLE, PAGE, updated_page
from support.generators.groups import tiny_groups
from support.generators.rounds import tiny
from support.oracle.exhaustive import _Enumeration, costs
from support.runners.search_params import set_search_parameters
from support.sweeps import seeds

import kubestow as ks
from kubestow.encoders.family import Family
from kubestow.framework.build import build_cluster
from kubestow.solver.search.params import DEFAULT

SEARCH = {"workers": 1, "work_limit": 20}
# Each of 36 classes fits each of 40 nodes. The three feeds have 1, 19 and 20 nodes.
NODES = [
    ks.node(f"n-{k}", cpu="2").label(feed="grid" if k >= 20 else "solar" if k else "wind") for k in range(40)
]
LARGE = ks.cluster(NODES, [EXAMPLE.database.named(f"p-{k}").req(cpu=f"{900 + k}m") for k in range(36)])


def on_grid(encode=EXAMPLE.encode_on_grid, value=EXAMPLE.on_grid, **options):
    return ks.tier("onGrid", "min", value, encode, **options)


def tier_of(solution, name="onGrid"):
    return next(tier for tier in solution.plan.tiers if tier.name == name)


def priced(rng, n_nodes):
    """Return the value and encoder of a linear tier with prices of both signs."""
    eviction, constant, *prices = (rng.randint(-3, 3) for _ in range(n_nodes + 2))

    def encode(ctx):
        placed = sum(prices[n] * count for (_, n), count in ctx.counts.items())
        return constant + placed + eviction * sum(ctx.evictions.values())

    return (
        lambda _, placed, evicted: (
            constant + sum(prices[n] for n in placed.values()) + eviction * len(evicted)
        ),
        encode,
    )


def peak(rng, n_nodes):
    """Return those of a non-linear tier: the most new pods on one node, less 2."""

    def encode(ctx):
        highest = ctx.model.new_int_var(-2, 99, "highest")
        loads = [ctx.placed(ctx.problem.classes, [n]).expression() - 2 for n in range(n_nodes)]
        ctx.model.add_max_equality(highest, loads)
        return highest

    return lambda _, placed, evicted: max(Counter(placed.values()).values(), default=0) - 2, encode


@pytest.mark.parametrize("seed", seeds(5, 100, first=1))
@pytest.mark.parametrize("as_large", [False, True])
@pytest.mark.parametrize("generate, functions", [(tiny, priced), (tiny, peak), (tiny_groups, priced)])
def test_custom_tier_equals_exhaustive_search(generate, functions, as_large, seed, monkeypatch):
    rng, snapshot = random.Random(seed), generate(seed)
    sense, before = rng.choice(["min", "max"]), rng.choice(["scheduled", "evicted", "fallback", None])
    value, encode = functions(rng, len(snapshot.nodes))

    class Enumeration(_Enumeration):
        def _tiers(self):
            tiers = super()._tiers()
            return tiers and {**tiers, "own": (sense, value(None, self.placed, self._evicted()))}

    search = Enumeration(build_cluster(snapshot))
    search.plans[0]["own"] = sense, value(None, {}, ())  # the empty plan
    search.visit()
    if as_large:
        set_search_parameters(monkeypatch, small_model=0)
    with ks.tier("own", sense, value, encode, before=before):
        result = ks.compare(snapshot, **SEARCH)
    plan = result.optimal.plan
    vectors = [costs({t.name: tiers.get(t.name, ("min", 0)) for t in plan.tiers}) for tiers in search.plans]
    assert plan.vector() == min(*vectors, result.greedy.plan.vector())
    assert result.optimal.proven
    assert ks.check(result).holds


@pytest.mark.parametrize(
    "before, following",
    [
        ("scheduled", "scheduled[priority=0]"),
        ("scheduled[priority=-5]", "fallback"),
        ("pack", "pack"),
        (None, None),
    ],
)
def test_position(before, following):
    with on_grid(before=before):
        result = ks.solve(EXAMPLE.hall, prefer="pack", **SEARCH)
    names = [*(tier.name for tier in result.plan.tiers), None]
    assert names[names.index("onGrid") + 1] == following
    assert result.proven
    assert ks.check(result).holds
    assert "onGrid" in str(result)


@pytest.mark.parametrize("before", ["scheduled", None])
def test_tier_without_encoder_is_measured_but_not_proven(before):
    with on_grid(None, before=before):
        result = ks.compare(EXAMPLE.hall, placements={"default/database-0": "n-0"}, **SEARCH)
    assert not result.optimal.proven
    assert (tier_of(result.optimal).bound, tier_of(result.given).value) == (None, 1)
    assert ks.check(result).holds


@pytest.mark.parametrize(
    "mistake",
    [
        {"value": lambda *_: 0.5},
        {"value": lambda *_: {}["key"]},
        {"encode": lambda ctx: None},
        {"encode": lambda ctx: 0.5 * sum(ctx.counts.values())},
        {"encode": lambda ctx: EXAMPLE.encode_on_grid(ctx).expression() + 1},
        {"encode": lambda ctx: EXAMPLE.encode_on_grid(ctx).expression() - 1},
        {"before": "nothing"},
    ],
)
def test_mistake_names_the_tier(mistake):
    with pytest.raises(ks.KubestowError, match="tier onGrid: "), on_grid(**mistake):
        ks.solve(EXAMPLE.hall, **SEARCH)


def test_traits_separate_pods_of_one_class():
    def encode(ctx):
        return sum(c.pod * ctx.placed([c]).expression() for c in ctx.problem.classes)

    with ks.tier(
        "newest", "max", lambda _, placed, evicted: sum(placed), encode, traits=lambda pod: pod.index
    ):
        result = ks.solve(ks.cluster(ks.node("n", cpu="1"), EXAMPLE.database.times(3)), **SEARCH)
    assert list(result.placed) == ["default/database-2"]


def test_planner_with_its_own_objective_notes_the_tier():
    with on_grid(before="scheduled"):
        result = ks.fit(ks.cluster(EXAMPLE.nodes), EXAMPLE.database, workers=1)
    assert len(result.fit.optimal.nodes) == 4
    assert "tier onGrid is ignored" in " ".join(result.notes)


def encode_feeds_by_maximum(ctx):
    feeds = EXAMPLE.feeds(ctx.problem.cluster)
    loads = [
        ctx.placed(ctx.problem.classes, (feeds == f).nonzero()[0]).expression() for f in sorted(set(feeds))
    ]
    ctx.model.add_max_equality(ctx.model.new_int_var(0, 2, "peak"), loads)


@pytest.mark.slow
@pytest.mark.parametrize("encode", [EXAMPLE.encode_feeds, encode_feeds_by_maximum])
def test_constraint_on_large_round(encode):
    assert len(NODES) * len(LARGE.snapshot.pods) > DEFAULT.small_model
    with ks.constraint(EXAMPLE.PowerFeed, Family("PowerFeed", lambda problem: True, encode)):
        result = ks.solve(LARGE, **SEARCH)
    assert (len(result.placed), result.proven) == (6, True)


@pytest.mark.slow
@pytest.mark.parametrize("before", ["scheduled", "fallback", None])
def test_tier_on_large_round(before):
    with on_grid(before=before):
        result = ks.compare(LARGE, **SEARCH)
    assert (len(result.optimal.placed), tier_of(result.optimal).value, result.optimal.proven) == (36, 0, True)
    assert tier_of(result.greedy).value > 0


@pytest.mark.slow
def test_plugins_on_large_round():
    members = [ks.pod(f"p-{k}").req(cpu=f"{900 + k}m").member("g") for k in range(70)]
    cluster = ks.cluster(NODES, ks.group("g", gang=2), members)
    with (
        ks.constraint(EXAMPLE.SolarOnly),
        ks.score_plugin(EXAMPLE.PreferUsed),
        ks.placement_plugin(EXAMPLE.OneFeed),
    ):
        result = ks.solve(cluster, **SEARCH)
    assert (len(result.placed), result.proven) == (38, True)


def test_mps_export_refuses_a_non_linear_rule(tmp_path):
    rule = ks.constraint(
        EXAMPLE.PowerFeed, Family("PowerFeed", lambda problem: True, encode_feeds_by_maximum)
    )
    with rule, pytest.raises(ks.KubestowError, match="constraint PowerFeed is not linear"):
        ks.solve(EXAMPLE.hall, export_model=tmp_path / "model.mps", **SEARCH)


@pytest.mark.slow
def test_manual_page_runs_and_is_current(tmp_path):
    assert updated_page(tmp_path) == PAGE.read_text(encoding="utf-8"), "make examples"
    assert "mine" in (tmp_path / "extend-sweep.svg").read_text()
