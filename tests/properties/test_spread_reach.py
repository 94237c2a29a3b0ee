"""The bound on the minimum of spread over several keys holds in every order, and proves the plain case."""

from random import Random

import pytest
from support.assertions.expected_optima import web
from support.assertions.plans import AMPLE_SECONDS, check_optimal
from support.builders.core import cluster, node, pod
from support.sweeps import seeds

import kubestow as ks
from kubestow.framework.build import build_cluster
from kubestow.outcomes.spread_reach import highest_minima

REPLICA = web.req(cpu="1").spread("zone").spread("hostname")
ZONE_CPUS = (2, 5), (2, 4), (1, 2)


def zones(*sizes):
    return [node(f"n{z}-{k}", cpu="8", zone=f"z{z}") for z, size in enumerate(sizes) for k in range(size)]


def nested_spread(seed):
    """Return a tiny round whose replicas spread over hosts, and over zones or regions."""
    random = Random(seed)
    zone_of = random.choice([(0, 0, 1), (0, 0, 0, 1), (0, 0, 1, 2), (0, 0, 1, 1)])
    nodes = [
        node(f"n{k}", cpu=str(random.randint(1, 4)), zone=f"z{zone}").label(
            region=f"r{zone // 2 if random.random() < 0.9 else k % 2}"
        )
        for k, zone in enumerate(zone_of)
    ]
    matching = web.req(cpu="1")
    running = [
        random.choice([matching, matching, pod("other").req(cpu="1")])
        .named(f"old{k}")
        .priority(random.choice([0, 10]))
        .on(f"n{random.randrange(len(nodes))}")
        for k in range(random.choice([0, 0, 1, 2, 3]))
    ]
    replica = matching.priority(10)
    for key in ["hostname", *random.choice([["zone"], ["zone"], ["region"], ["zone", "region"]])]:
        min_domains = random.choice([None] * 6 + [3])
        replica = replica.spread(key, max_skew=random.choice([1, 1, 1, 2]), min_domains=min_domains)
    newcomer = random.choice([matching, matching.spread("zone"), matching.spread("hostname"), replica])
    newcomers = [newcomer.named("new").priority(random.choice([5, 10, 20]))] * (random.random() < 0.4)
    return cluster(*nodes, *running, *newcomers, replica.times(random.randint(4, 6)))


def skewed_spread(seed):
    """Return a tiny round whose replicas spread over zones, and whose running pods exceed that skew."""
    random = Random(seed)
    matching = web.req(cpu="1")
    nodes = [node(f"n{z}", cpu=str(random.randint(*cpus)), zone=f"z{z}") for z, cpus in enumerate(ZONE_CPUS)]
    running = [matching.named(f"old{k}").priority(random.choice([0, 10])).on("n0") for k in range(2)]
    running += [pod("other").req(cpu="1").priority(random.choice([0, 10])).on("n2")] * (random.random() < 0.5)
    newcomers = [matching.named("new").priority(random.choice([5, 10, 20]))] * (random.random() < 0.4)
    replica = matching.priority(10).spread("zone")
    return cluster(*nodes, *running, *newcomers, replica.times(random.randint(4, 6)))


@pytest.mark.parametrize("generate", [nested_spread, skewed_spread])
@pytest.mark.parametrize("seed", seeds(12, 600))
def test_optimum_and_bound_agree_with_the_exhaustive_search(generate, seed):
    check_optimal(generate(seed))


@pytest.mark.parametrize("generate", [nested_spread, skewed_spread])
def test_many_generated_rounds_have_a_bound(generate):
    assert sum(bool(highest_minima(build_cluster(generate(seed)))) for seed in range(60)) >= 15


@pytest.mark.parametrize(
    "others, minima",
    [
        ([], [0, 2]),
        # Without constraints, two matching pods can fill the empty nodes, so the others get a second pod.
        ([web.named("free").req(cpu="1").times(2)], []),
    ],
)
def test_minimum_rises_only_if_every_node_can_get_a_pod(others, minima):
    snapshot = cluster(*zones(4, 4, 2), *others, REPLICA.times(10 + 2 * bool(minima)))
    assert sorted(highest_minima(build_cluster(snapshot)).values()) == minima


@pytest.mark.parametrize(
    "sizes, n_placed", [((32, 32, 16), 50), pytest.param((400, 400, 200), 602, marks=pytest.mark.slow)]
)
def test_deployment_over_unequal_zones_is_proven_and_certified(sizes, n_placed):
    snapshot = cluster(*zones(*sizes), REPLICA.times(2 * sum(sizes)))
    solution = ks.solve(snapshot, workers=1, time_limit=AMPLE_SECONDS)
    plan = solution.plan
    assert (len(plan.placed()), plan.status) == (n_placed, "OPTIMAL")
    assert [certificate.relaxation for certificate in plan.certificates] == [8]
    assert ks.check(solution).holds


@pytest.mark.slow
@pytest.mark.parametrize("replica", [REPLICA, web.req(cpu="5").spread("zone")], ids=["two keys", "one key"])
def test_deployment_whose_running_pods_exceed_the_skew_is_proven(replica):
    running = [replica.named(f"old{k}").on(f"n0-{k}") for k in range(12)]
    solution = ks.solve(cluster(*zones(156, 93, 51), *running, replica.times(270)), work_limit=3)
    # The smallest zone takes 51, so the others end with 52.
    assert (len(solution.plan.placed()), solution.plan.status) == (51 + 52 + 52 - 12, "OPTIMAL")
    assert ks.check(solution).holds


def loose_spread(zone_skew):
    return web.req(cpu="1").priority(10).spread("zone", max_skew=zone_skew).spread("hostname", max_skew=2)


@pytest.mark.parametrize(
    "sizes, n_running, zone_skew, has_victims, n_placed",
    [
        # Every node can get two pods. The small zone then takes four on each, and the others one more.
        ((30, 30, 20), 0, 1, False, 81 + 81 + 80),
        # The running pods are in the last zone. Every node can get one pod, so the small zone takes 3 * 18.
        ((27, 18, 35), 5, 1, False, 55 + 54 + 55 - 5),
        # The first pods must go to different nodes, and each of those needs an eviction.
        ((36, 17, 27), 30, 3, True, 54 + 51 + 54 - 30),
    ],
)
def test_first_search_proves_a_skew_of_two_over_hosts(sizes, n_running, zone_skew, has_victims, n_placed):
    replica = loose_spread(zone_skew)
    names = [f"n{z}-{k}" for z, size in enumerate(sizes) for k in range(size)][::-1]
    running = [replica.named(f"old-{name}").on(name) for name in names[:n_running]]
    victims = [pod(f"batch-{name}").req(cpu="8").on(name) for name in names[n_running:]] * has_victims
    plan = ks.solve(cluster(*zones(*sizes), *running, *victims, replica.times(300)), work_limit=20).plan
    assert (len(plan.placed()), plan.status) == (n_placed, "OPTIMAL")
    assert [(each.name, each.turns) for each in plan.stats.methods if each.name != "final bounds"] == [
        ("CP-SAT", 1)
    ]
