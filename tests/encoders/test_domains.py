"""The domain relaxation: its bounds, equivalent groups and alternative models."""

from collections import Counter
from dataclasses import replace
from itertools import combinations

import pytest
from ortools.sat.python import cp_model
from support.applicable import require, retry_until_applicable
from support.builders.core import cluster, composite, group, node, pod

from kubestow.encoders.build import build_problem
from kubestow.encoders.domains.group_types import _Shapes
from kubestow.encoders.domains.master import domain_masters
from kubestow.encoders.terms import Terms
from kubestow.framework.build import build_cluster
from kubestow.framework.rules.groups import groups
from kubestow.instances.generators.trees import tree
from kubestow.instances.manifests import snapshot_of
from kubestow.models.kubernetes.kube_version import KubeVersion

NODES = [node(name, cpu="3").label(rack=name, block=name[0]) for name in ("a1", "a2", "b1")]


def leaf(name, count, *keys, cpu="1", parent="root"):
    return [group(name, *keys, gang=count, parent=parent), pod(name).req(cpu=cpu).member(name).times(count)]


def masters(*objects):
    """Return the domain relaxation's models for a round."""
    problem = build_problem(build_cluster(cluster(NODES, *objects, release="1.37")))
    return [build_master() for build_master in domain_masters(problem)]


def optimum(master, model=None):
    """Return a model's maximum number of placed members, and the (group, domain) pairs that attain it."""
    model = master.model if model is None else model
    # `placed_members` has a sum for each priority. Only the first is maximised; it is empty without members.
    terms = next(iter(master.placed_members.values()), Terms())
    model.maximize(terms.expression())
    solver = cp_model.CpSolver()
    solver.parameters.num_workers = 1
    assert solver.solve(model) == cp_model.OPTIMAL
    return solver.value(terms.expression()), master.chosen(solver)


def bounds(*objects):
    """Return each model's bound on the placed members."""
    return [optimum(master)[0] for master in masters(*objects)]


PAIR = leaf("p", 3, "rack"), leaf("q", 3, "rack")
PAIR_BELOW = leaf("p", 3, "rack", parent="all"), leaf("q", 3, "rack", parent="all")

# name -> (objects, the bound of each model)
BOUNDS = {
    "one model per root domain, largest capacity first": (
        (composite("root", "block", gang=2), *PAIR),
        [6, 0],
    ),
    "one model without a root key": ((composite("root", gang=2), *PAIR), [6]),
    "tree with other groups in the round": (
        (composite("root", "block", gang=2), *PAIR, leaf("r", 3, "rack", parent=None)),
        [9],
    ),
    "key on a group below the root": (
        (composite("root", gang=1), composite("all", "block", gang=2, parent="root"), *PAIR_BELOW),
        [6, 0],
    ),
    "keyed group has a sibling": (
        (
            composite("root", gang=1),
            composite("all", "block", gang=2, parent="root"),
            *PAIR_BELOW,
            leaf("r", 3),
        ),
        [9],
    ),
    "only whole pods fit a node": ((composite("root", "block", gang=1), leaf("p", 3, cpu="2")), [0, 0]),
    "child with too few members fails its parent": (
        (composite("root", "block", gang=2), leaf("p", 3, "rack"), leaf("q", 4, "rack")),
        [0, 0],
    ),
    "unevictable running member pins the tree": (
        (composite("root", "block", gang=2), *PAIR, pod("runs").member("p").on("b1")),
        [0, 0],
    ),
    "groups pinned to different blocks cannot share one": (
        (
            composite("root", gang=1),
            composite("one", "block", gang=2, parent="root"),
            *(group(name, gang=1, parent="one") for name in ("p", "q")),
            pod("p").req(cpu="1").member("p").select(rack="a1"),
            pod("q").req(cpu="1").member("q").select(rack="b1"),
            leaf("r", 1),
        ),
        [1],
    ),
    "child with running members counts once": (
        (
            composite("root", gang=2),
            group("p", gang=1, parent="root"),
            pod("p").req(cpu="1").member("p"),
            pod("runs").member("p").on("b1"),
            leaf("q", 4, "rack"),
        ),
        [0],
    ),
}


@pytest.mark.parametrize("name", BOUNDS)
def test_domain_models_bound_placed_pods(name):
    objects, expected = BOUNDS[name]
    assert bounds(*objects) == expected


# name -> (objects, the groups of each type)
TYPES = {
    "groups with equal requests are equivalent": ((composite("root"), *PAIR), [["p", "q"]]),
    "equivalent under different parents": (
        (
            composite("root"),
            composite("one", parent="root"),
            composite("two", parent="root"),
            leaf("p", 2, parent="one"),
            leaf("q", 2, parent="two"),
        ),
        [["p", "q"]],
    ),
    "equivalent without a parent": ((leaf("p", 2, parent=None), leaf("q", 2, parent=None)), [["p", "q"]]),
    "different sizes are not equivalent": ((composite("root"), leaf("p", 2), leaf("q", 3)), [["p"], ["q"]]),
    "different requests are not equivalent": (
        (composite("root"), leaf("p", 2), leaf("q", 2, cpu="2")),
        [["p"], ["q"]],
    ),
    "different minCounts are not equivalent": (
        (
            composite("root"),
            leaf("p", 2),
            group("q", gang=1, parent="root"),
            pod("q").req(cpu="1").member("q").times(2),
        ),
        [["p"], ["q"]],
    ),
    "different keys are not equivalent": (
        (composite("root"), leaf("p", 2), leaf("q", 2, "rack")),
        [["p"], ["q"]],
    ),
    "different node selectors are not equivalent": (
        (
            composite("root"),
            leaf("p", 2),
            group("q", gang=2, parent="root"),
            pod("q").req(cpu="1").member("q").times(2).select(rack="a1"),
        ),
        [["p"], ["q"]],
    ),
    "groups under independently placed parents are not equivalent": (
        (
            composite("root"),
            composite("one", "block", parent="root"),
            composite("two", "block", parent="root"),
            leaf("p", 2, "rack", parent="one"),
            leaf("q", 2, "rack", parent="two"),
        ),
        [["p"], ["q"]],
    ),
    "a group with running members is not equivalent": (
        (composite("root"), leaf("p", 2), leaf("q", 2), pod("runs").member("q").on("b1")),
        [["p"], ["q"]],
    ),
    "groups with host ports are not equivalent": (
        (
            composite("root"),
            *(
                (group(name, gang=1, parent="root"), pod(name).host_port(80).member(name))
                for name in ("p", "q")
            ),
        ),
        [["p"], ["q"]],
    ),
}


@pytest.mark.parametrize("name", TYPES)
def test_equivalent_groups_share_a_type(name):
    objects, expected = TYPES[name]
    [master] = masters(*objects)
    assert [[group.name for group in kind.groups] for kind in master.types] == expected


def test_exclusion_applies_to_all_equivalent_groups():
    """Excluding a pair of racks for two groups also excludes the swapped pair."""
    [master] = masters(leaf("p", 1, "rack", parent=None), leaf("q", 1, "rack", parent=None))
    ids = {name: index for index, name in enumerate(group.name for group in groups(master.problem.cluster))}
    model = master.model.clone()
    domains = sorted({domain for _, domain in master.counts})
    for first, second in combinations(domains, 2):
        master.exclude(model, [(ids["p"], first), (ids["q"], second)])
    placed, pairs = optimum(master, model)
    assert placed == 2
    assert len({domain for _, domain in pairs}) == 1
    for domain in domains:
        master.exclude(model, [(ids["p"], domain), (ids["q"], domain)])
    assert optimum(master, model)[0] == 1


@pytest.mark.parametrize("seed", range(12))
@retry_until_applicable
def test_merging_equivalent_groups_keeps_bound(seed):
    """The reference model has one type per group; the chosen domains must be valid in it."""
    snapshot = replace(snapshot_of(tree(seed, nodes=40)), kube_version=KubeVersion.V1_37)
    problem = build_problem(build_cluster(snapshot))
    merged = [build_master() for build_master in domain_masters(problem)]
    with pytest.MonkeyPatch.context() as patch:
        # Groups are merged if their pod classes have equal shapes, so a shape for each class prevents it.
        patch.setattr(_Shapes, "of", lambda self, cls: cls.index)
        separate = [build_master() for build_master in domain_masters(problem)]
    require(merged or separate)
    assert all(kind.n_groups == 1 for master in separate for kind in master.types)
    for merged_master, separate_master in zip(merged, separate, strict=True):
        placed, pairs = optimum(merged_master)
        assert placed == optimum(separate_master)[0]
        assert max(Counter(index for index, _ in pairs).values(), default=1) == 1
        assert {(index, domain) for index, domain in pairs} <= allowed_pairs(separate_master)


def allowed_pairs(master):
    """The (group, domain) pairs of a model with a type for each group."""
    return {(master.types[t].first.index, domain) for t, domain in master.counts}
