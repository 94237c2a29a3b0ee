"""The names of docs/reference/plugin-inputs.md, and the numbers that plugins return."""

import re

import numpy as np
import pytest
import yaml
from support.builders import devices as dra
from support.paths import ROOT

import kubestow as ks
from kubestow.encoders.build import build_problem
from kubestow.encoders.family import Family
from kubestow.framework.build import build_cluster
from kubestow.framework.plugins.base import LocalFilter, ScorePlugin, StaticFilter, default_normalize
from kubestow.framework.state.state import State

PAGE = (ROOT / "docs" / "reference" / "plugin-inputs.md").read_text(encoding="utf-8")
PROGRAM = {"__name__": "__main__"}
exec("".join(re.findall(r"(?s)```python\n(.*?)```", PAGE)), PROGRAM)
PROFILE = yaml.safe_load(re.search(r"(?s)```yaml\n(.*?)```", PAGE)[1])


def shared_gpus(*shares, **options):
    """Build two nodes with two GPUs of 1000 each, and a pending pod for each share."""
    cards = [dra.gpu(f"g{k}", capacity={"milli": "1000"}, shared=True, model="T4") for k in range(2)]
    objects = [
        dra.device_class(),
        *(ks.node(name) for name in "ab"),
        *(dra.slice_on(n, *cards) for n in "ab"),
    ]
    for k, share in enumerate(shares):
        objects.append(dra.claim(f"c{k}", dra.request("r", capacity={"milli": str(share)})))
        objects.append(dra.pod_with_claims(f"p{k}", f"c{k}").req(cpu="1"))
    return ks.cluster(objects, **options)


def free_fractions(devices):
    return [device.free_fraction for device in devices]


def test_listed_attributes_exist():
    cluster = build_cluster(shared_gpus(300).snapshot)
    for heading, owner in (("cluster", cluster), ("state", State.initial(cluster))):
        table = PAGE.split(f"| `{heading}.` | Content |\n|---|---|\n")[1].partition("\n\n")[0]
        names = [name for row in table.splitlines() for name in re.findall(r"`(\w+)", row.split("|")[1])]
        assert names
        assert [name for name in names if not hasattr(owner, name)] == []


def test_round_view_follows_shares_of_devices():
    view = ks.RoundView(shared_gpus(300, 800, 800))
    node, (first, second, third) = view.nodes[0], view.pending
    [request] = first.device_requests
    assert (request.count, request.capacity, request.fraction(node.devices[0])) == (1, {"milli": 300}, 0.3)
    assert free_fractions(view.devices_after(first, node)) == [0.7, 1]
    assert free_fractions(node.devices) == [1, 1]
    view.bind(first, node)
    view.bind(second, node)
    assert [(gpu.attributes["model"], gpu.free["milli"]) for gpu in node.devices] == [
        ("T4", 700),
        ("T4", 200),
    ]
    assert view.devices_after(third, node) is None
    view.unbind(second)
    assert free_fractions(node.devices) == [0.7, 1]


def test_exclusive_device_and_overlapping_partition_are_not_free():
    sizes = {"half": "1", "whole": "2", "other-half": "1"}
    parts = [dra.gpu(name, takes={"card": {"slots": n}}, model=name) for name, n in sizes.items()]
    choices = dra.first_of("r", dra.alternative("x", dra.model("half")), dra.alternative("y", count=2))
    cluster = ks.cluster(
        ks.node("a"),
        dra.device_class(),
        dra.slice_("parts", *parts, pool="a", of=2, nodeName="a"),
        dra.slice_("counters", pool="a", of=2, counters={"card": {"slots": "2"}}, nodeName="a"),
        dra.claim("c", choices),
        dra.pod_with_claims("p", "c"),
    )
    view = ks.RoundView(cluster)
    [node], [pod] = view.nodes, view.pending
    [request] = pod.device_requests
    assert [request.fraction(device) for device in node.devices] == [1, None, None]
    assert [fallback.count for fallback in request.fallbacks] == [2]
    assert free_fractions(view.devices_after(pod, node)) == [0, 0, 1]


def test_cluster_without_devices_has_empty_views():
    cluster = build_cluster(ks.cluster(ks.node("a"), ks.pod("p")).snapshot)
    state = State.initial(cluster)
    assert ks.devices(cluster, 0) == ks.devices_after(state, 0, 0) == ks.device_requests(cluster, 0) == ()


def test_documented_score_fills_a_used_gpu():
    assert set(ks.greedy(shared_gpus(500, 500)).placed.values()) == {"a", "b"}
    with ks.score_plugin(PROGRAM["FillGpus"], weight=5):
        assert set(ks.greedy(shared_gpus(500, 500)).placed.values()) == {"a"}


@pytest.mark.parametrize(
    "alone, configuration, nodes", [(False, None, "ab"), (True, None, "aa"), (False, PROFILE, "aa")]
)
def test_built_in_scores_decide_ties_unless_the_score_runs_alone(alone, configuration, nodes):
    with ks.score_plugin(PROGRAM["FillGpus"], weight=100, alone=alone):
        placed = ks.greedy(shared_gpus(1000, 1000, configuration=configuration)).placed
    assert "".join(placed.values()) == nodes


def test_static_filter_may_read_device_requests():
    class SmallShares(StaticFilter):
        name = "SmallShares"

        def verdicts(self, i):
            return ks.device_requests(self.cluster, i)[0].capacity["milli"] > 500

        def explain(self, i, n, verdict):
            return ("the share is too large",)

    with ks.constraint(SmallShares):
        assert list(ks.greedy(shared_gpus(300, 800, 200)).placed) == ["default/p0", "default/p2"]


PAIR = ks.cluster(ks.node("a"), ks.node("b"), ks.pod("p").req(cpu="1"))


def scorer(raw, normalize=None):
    members = {"name": "Custom", "score": lambda *_: raw}
    members |= {"normalize": lambda self, data, scores: normalize(scores)} if normalize else {}
    return ks.score_plugin(type("Custom", (ScorePlugin,), members), alone=True)


@pytest.mark.parametrize("normalize", [lambda scores: 100 * scores, default_normalize])
def test_fractional_scores_reach_normalize(normalize):
    with scorer([0.1, 0.9], normalize):
        assert ks.greedy(PAIR).placed == {"default/p": "b"}


@pytest.mark.parametrize("normalize", [None, lambda scores: scores])
def test_fractional_final_scores_are_rounded_with_a_warning(normalize):
    with scorer([0.1, 0.9], normalize), pytest.warns(UserWarning, match="score plugin Custom: "):
        assert ks.greedy(PAIR).placed == {"default/p": "b"}


@pytest.mark.parametrize("normalize", [None, lambda scores: None, lambda scores: [1, 2, 3]])
def test_scores_that_are_no_numbers_name_the_plugin(normalize):
    raw = [1, 2] if normalize else [np.nan, 1]
    with scorer(raw, normalize), pytest.raises(ks.KubestowError, match=r"Custom: .* must return 2 numbers"):
        ks.greedy(PAIR)


@pytest.mark.parametrize("verdict", [0.5, 256])
@pytest.mark.parametrize("base, hook", [(StaticFilter, "verdicts"), (LocalFilter, "filter_nodes")])
def test_verdict_is_not_truncated_to_a_pass(base, hook, verdict):
    members = {"name": "Custom", hook: lambda *_: np.full(2, verdict)}
    members |= {"pre_filter": lambda *_: ()} if base is LocalFilter else {}
    family = Family("Custom", lambda problem: False, lambda ctx: None)
    with (
        ks.constraint(type("Custom", (base,), members), family),
        pytest.raises(ks.KubestowError, match=r"Custom: .* index into `codes`"),
    ):
        ks.greedy(PAIR)


def test_select_tells_apart_pods_with_equal_labels():
    cluster = ks.cluster(
        ks.node("a"),
        [ks.pod(f"run-{p}-{cpu}").priority(p).req(cpu=cpu).on("a") for p in (0, 9) for cpu in ("1m", "2m")],
        [ks.pod(f"new-{cpu}").priority(5).req(cpu=cpu) for cpu in ("1m", "2m")],
    )
    problem = build_problem(build_cluster(cluster.snapshot))
    pods = problem.cluster.pods
    matching = problem.select(lambda i: pods[i].request[0] == 2)
    assert [pods[each.pod].pod.name for each in (*matching.classes, *matching.victims)] == [
        "new-2m",
        "run-0-2m",
    ]
    assert matching.fixed.tolist() == [1]


def test_select_refuses_a_predicate_only_if_traits_are_too_coarse_for_it():
    def is_first(pod):
        return pod.key.endswith("-0")

    def value(cluster, placed, evicted):
        return sum(is_first(cluster.pods[i]) and n == 1 for i, n in placed.items())

    def encode(ctx):
        return ctx.placed(ctx.problem.select(lambda i: is_first(ctx.problem.cluster.pods[i])).classes, [1])

    cluster = ks.cluster(ks.node("a"), ks.node("b"), ks.pod("p").req(cpu="1").times(2))
    with (
        ks.tier("first", "max", value, encode, traits=lambda pod: 0),
        pytest.raises(ks.KubestowError, match=r"tier first: .* select"),
    ):
        ks.solve(cluster, work_limit=1)
    for traits in (None, is_first):
        with ks.tier("first", "max", value, encode, traits=traits):
            solution = ks.solve(cluster, work_limit=1)
        assert (solution.placed["default/p-0"], solution.proven) == ("b", True)
