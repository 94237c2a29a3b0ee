"""PodTopologySpread: hard and soft constraints, fallback criteria and default constraints."""

from random import Random

import pytest
from support.builders.core import budget, key, node, pod
from support.runners.filters import PodProbe, profile, run_pass

from kubestow.framework.rules.spread import hard_constraints, soft_constraints
from kubestow.models.kubernetes.controllers import ReplicaSet, Service

SKEWED = "U PodTopologySpread: node(s) didn't match pod topology spread constraints"
UNLABELLED = (
    "UAU PodTopologySpread: node(s) didn't match pod topology spread constraints (missing required label)"
)

WEB = {"app": "web"}
P = pod("p").label(WEB)


def zones(*names):
    """Nodes a, b, c ... in these zones; None is a node without one."""
    return [node(chr(97 + k), zone=name) for k, name in enumerate(names)]


def running(node_names, *, labels=WEB, namespace="default"):
    """One pod for each letter: `aab` is two on node a, one on node b."""
    return [pod(f"v{k}", namespace=namespace).label(labels).on(name) for k, name in enumerate(node_names)]


@pytest.mark.parametrize(
    "nodes, others, p, rejected",
    [
        pytest.param(
            zones("z1", "z2"), running("a"), P.spread("zone"), {"a": SKEWED}, id="fuller domain is rejected"
        ),
        pytest.param(
            zones("z1", "z2"),
            running("a"),
            P.spread("zone", max_skew=2),
            {},
            id="larger maxSkew allows the fuller domain",
        ),
        pytest.param(
            zones("z1", "z2"),
            running("aab"),
            P.spread("zone", max_skew=2),
            {},
            id="the minimum is that of the emptiest domain",
        ),
        pytest.param(
            zones("z1", "z2"),
            running("aa"),
            pod("p").label(app="db").spread("zone", select=WEB, max_skew=2),
            {},
            id="a pod that does not match itself adds nothing",
        ),
        pytest.param(
            zones("z1", "z2"),
            running("aaa"),
            pod("p").label(app="db").spread("zone", select=WEB, max_skew=2),
            {"a": SKEWED},
            id="non-matching pod is rejected from an overfull domain",
        ),
        pytest.param(
            zones("z1", None),
            [],
            P.spread("zone"),
            {"b": UNLABELLED},
            id="node without the key is unresolvable",
        ),
        pytest.param(
            zones("z1", "z2"),
            running("a", namespace="other"),
            P.spread("zone"),
            {},
            id="pods of other namespaces do not count",
        ),
        pytest.param(
            zones("z1", "z2"),
            [v.terminating() for v in running("a")],
            P.spread("zone"),
            {},
            id="terminating pods do not count",
        ),
        pytest.param(
            zones("z1", "z2"),
            running("aa"),
            P.spread("zone", select=None),
            {},
            id="missing selector counts no pod",
        ),
        pytest.param(
            zones("z1", "z2"),
            running("aa"),
            P.spread("zone", select={}),
            {},
            id="empty selector counts only the pod itself",
        ),
        pytest.param(
            [node("a", zone="z1"), node("b", zone="z2"), node("c").label(rack="r")],
            running("ac"),
            P.spread("zone").spread("hostname"),
            {"a": SKEWED, "c": UNLABELLED},
            id="node without one key is excluded from all constraints",
        ),
        pytest.param(
            [node("a", zone="z1"), node("b", zone="z1"), node("c", zone="z2")],
            running("ac"),
            P.spread("zone").spread("hostname"),
            {"a": SKEWED, "c": SKEWED},
            id="every constraint must hold",
        ),
    ],
)
def test_filter_enforces_max_skew(nodes, others, p, rejected):
    assert PodProbe(*nodes, others, p).rejected == rejected


@pytest.mark.parametrize(
    "nodes, node_names, p, fits",
    [
        pytest.param(
            zones("z1", "z2"),
            "aabb",
            P.spread("zone", min_domains=3),
            "",
            id="below minDomains the minimum is 0",
        ),
        pytest.param(
            zones("z1", "z2", "z3"),
            "aabb",
            P.spread("zone", min_domains=3),
            "c",
            id="enough domains restore the minimum",
        ),
        pytest.param(
            zones("z1", "z2", "z3"),
            "aabb",
            P.spread("zone", min_domains=3).tolerate("x"),
            "c",
            id="an empty domain counts as one",
        ),
        pytest.param(zones("z1", "z2"), "aabb", P.spread("zone", min_domains=2), "ab", id="enough domains"),
    ],
)
def test_minimum_is_zero_below_min_domains(nodes, node_names, p, fits):
    rejected = PodProbe(*nodes, running(node_names), p).rejected
    assert {n.doc["metadata"]["name"] for n in nodes} - rejected.keys() == set(fits)


def test_min_domains_holds_replicas_back_until_nodes_join():
    replicas = pod("r").label(WEB).spread("hostname", max_skew=2, min_domains=5).times(10)
    cycles = run_pass(zones("z1", "z1", "z1"), replicas)
    assert [cycle["result"] for cycle in cycles.values()] == ["bound"] * 6 + ["unschedulable"] * 4
    assert sorted(cycle["node"] for cycle in cycles.values() if cycle["node"]) == list("aabbcc")
    joined = run_pass(zones(*["z1"] * 5), replicas)
    assert all(cycle["result"] == "bound" for cycle in joined.values())


@pytest.mark.parametrize(
    "c, p, fits",
    [
        pytest.param(
            node("c", zone="z3").taint("x"),
            P.spread("zone"),
            "",
            id="by default a tainted domain without pods holds the minimum at 0",
        ),
        pytest.param(
            node("c", zone="z3").taint("x"),
            P.spread("zone", node_taints="Honor"),
            "ab",
            id="honoured taints exclude the domain",
        ),
        pytest.param(
            node("c", zone="z3").label(pool="other"),
            P.spread("zone").select(pool="mine"),
            "ab",
            id="node affinity excludes a domain by default",
        ),
        pytest.param(
            node("c", zone="z3").label(pool="other"),
            P.spread("zone", node_affinity="Ignore").select(pool="mine"),
            "",
            id="ignored node affinity keeps the domain",
        ),
        pytest.param(
            node("c", zone="z3").cordoned(),
            P.spread("zone"),
            "",
            id="cordoned node without its taint counts",
        ),
    ],
)
def test_inclusion_policies_select_counted_domains(c, p, fits):
    pool_nodes = [node("a", zone="z1").label(pool="mine"), node("b", zone="z2").label(pool="mine")]
    rejected = PodProbe(*pool_nodes, c, running("ab"), p).rejected
    assert {"a", "b"} - rejected.keys() == set(fits)


REVISION = P.label(rev="2").spread("zone", select=WEB, match_label_keys=("rev",))


@pytest.mark.parametrize(
    "gates, p, rejected",
    [
        pytest.param("", REVISION, {}, id="matchLabelKeys narrow the selector to the pod's own value"),
        pytest.param(
            "",
            P.spread("zone", select=WEB, match_label_keys=("rev",)),
            {"a": SKEWED},
            id="a key that the pod lacks is ignored",
        ),
        pytest.param(
            "MatchLabelKeysInPodTopologySpread=false",
            REVISION,
            {"a": SKEWED},
            id="matchLabelKeys are ignored without the gate",
        ),
        pytest.param(
            "",
            P.label(rev="2").spread("zone", select=None, match_label_keys=("rev",)),
            {},
            id="missing selector with matchLabelKeys counts no pod",
        ),
    ],
)
def test_match_label_keys_narrow_selector(gates, p, rejected):
    old = running("a", labels={"app": "web", "rev": "1"})
    assert PodProbe(*zones("z1", "z2"), old, p, gates=gates).rejected == rejected


@pytest.mark.parametrize(
    "gate, p, others, fits",
    [
        pytest.param(
            "MinDomainsInPodTopologySpread",
            P.spread("zone", min_domains=5),
            "ab",
            "ab",
            id="minDomains off: there are never too few domains",
        ),
        pytest.param(
            "NodeInclusionPolicyInPodTopologySpread",
            P.spread("zone", node_taints="Honor"),
            "ab",
            "",
            id="policies off: taints do not exclude a domain",
        ),
    ],
)
def test_spread_field_is_ignored_when_gate_is_off(gate, p, others, fits):
    nodes = zones("z1", "z2")
    if "Inclusion" in gate:
        nodes.append(node("c", zone="z3").taint("x"))
    assert {"a", "b"} - PodProbe(*nodes, running(others), p).rejected.keys() != set(fits)
    assert {"a", "b"} - PodProbe(*nodes, running(others), p, gates=f"{gate}=false").rejected.keys() == set(
        fits
    )


# -- KEP-3990 --

TRIED = P.spread("zone", fallback=("PreemptionFailed",)).unschedulable()
STOCKOUT = P.spread("zone", fallback=("NodeProvisioningFailed",))
BOTH_CRITERIA = P.spread("zone", fallback=("PreemptionFailed", "NodeProvisioningFailed"))
TIMEOUT = profile(args={"PodTopologySpread": {"nodeProvisioningTimeout": "300s", "defaultingType": "List"}})


@pytest.mark.parametrize(
    "p, configuration, soft",
    [
        pytest.param(P.spread("zone").unschedulable(), None, False, id="no criteria never fall back"),
        pytest.param(TRIED, None, True, id="a failed attempt without a nomination is PreemptionFailed"),
        pytest.param(
            P.spread("zone", fallback=("PreemptionFailed",)),
            None,
            False,
            id="the first attempt is always hard",
        ),
        pytest.param(TRIED.nominated("a"), None, False, id="a nomination means that preemption did not fail"),
        pytest.param(
            P.spread("zone", fallback=("PreemptionFailed",)).condition(
                "PodScheduled", "False", reason="SchedulingGated"
            ),
            None,
            False,
            id="a pod that was gated has not been tried",
        ),
        pytest.param(
            STOCKOUT.condition("NodeProvisioningInProgress", "False"),
            None,
            True,
            id="NodeProvisioningInProgress False is NodeProvisioningFailed",
        ),
        pytest.param(
            STOCKOUT.condition("NodeProvisioningInProgress", "True").unschedulable(60),
            TIMEOUT,
            False,
            id="provisioning in progress prevents fallback despite the timeout",
        ),
        pytest.param(
            STOCKOUT.unschedulable(60), None, False, id="no condition and no timeout never falls back"
        ),
        pytest.param(
            STOCKOUT.unschedulable(6),
            TIMEOUT,
            True,
            id="the timeout has passed since it became unschedulable",
        ),
        pytest.param(STOCKOUT.unschedulable(4), TIMEOUT, False, id="the timeout has not passed yet"),
        pytest.param(STOCKOUT.created(6), TIMEOUT, False, id="timeout does not apply before a rejection"),
        pytest.param(BOTH_CRITERIA.unschedulable(), None, False, id="all criteria must hold"),
        pytest.param(
            BOTH_CRITERIA.unschedulable().condition("NodeProvisioningInProgress", "False"),
            None,
            True,
            id="falls back when all criteria hold",
        ),
    ],
)
def test_constraint_falls_back_when_all_criteria_hold(p, configuration, soft):
    probe = PodProbe(*zones("z1", "z2"), running("a"), p, configuration=configuration)
    assert probe.rejected == ({} if soft else {"a": SKEWED})
    assert [c.fallen_back for c in soft_constraints(probe.cluster, probe.pod)] == ([True] if soft else [])
    # Without the gate the criteria are ignored and the constraint stays hard.
    without_gate = PodProbe(
        *zones("z1", "z2"),
        running("a"),
        p,
        configuration=configuration,
        gates="PodTopologySpreadFallbackMode=false",
    )
    assert without_gate.rejected == {"a": SKEWED}


def test_fallen_back_constraint_scores_without_requiring_label():
    probe = PodProbe(*zones("z1", "z2", None), running("a"), TRIED.spread("hostname"))
    # The hostname constraint rejects a. It counts node c although c has no zone.
    assert probe.rejected == {"a": SKEWED}
    assert [c.topology_key for c in hard_constraints(probe.cluster, probe.pod)] == [key("hostname")]
    scores = probe.scores("PodTopologySpread")
    assert scores["a"] < scores["b"]
    assert scores["c"] == 0


# -- scores --

ANYWAY = {"when": "ScheduleAnyway"}


@pytest.mark.parametrize(
    "nodes, node_names, p, scores",
    [
        pytest.param(
            zones("z1", "z2"),
            "aaab",
            P.spread("zone", **ANYWAY),
            [50, 200],
            id="the emptier domain gets all points",
        ),
        pytest.param(
            zones("z1", "z2"),
            "aaab",
            P.spread("zone", max_skew=5, **ANYWAY),
            [124, 200],
            id="a larger maxSkew flattens the difference",
        ),
        pytest.param(
            zones("z1", "z2"), "", P.spread("zone", **ANYWAY), [200, 200], id="no pods at all: all points"
        ),
        pytest.param(
            zones("z1", None),
            "a",
            P.spread("zone", **ANYWAY),
            [200, 0],
            id="a node without the key gets no points",
        ),
        pytest.param(
            zones("z1", "z1"),
            "aab",
            P.spread("hostname", **ANYWAY),
            [66, 200],
            id="for hostname only the node counts",
        ),
        pytest.param(zones("z1", "z2"), "aab", P.spread("zone"), None, id="a hard constraint does not score"),
        pytest.param(
            zones("z1", "z2"),
            "aab",
            P.spread("zone", select={}, **ANYWAY),
            [200, 200],
            id="empty selector counts no pod",
        ),
    ],
)
def test_score_prefers_emptier_domain(nodes, node_names, p, scores):
    actual = PodProbe(*nodes, running(node_names), p).scores("PodTopologySpread")
    assert (None if actual is None else list(actual.values())) == scores


def service(**selector):
    return Service.model_validate(
        {"metadata": {"name": "s", "namespace": "default"}, "spec": {"selector": selector}}
    )


def replica_set(**labels):
    return ReplicaSet.model_validate(
        {"metadata": {"name": "rs", "namespace": "default"}, "spec": {"selector": {"matchLabels": labels}}}
    )


OWNED = P.changed(
    lambda d: d["metadata"].update(
        ownerReferences=[
            {"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "rs", "uid": "u", "controller": True}
        ]
    )
)
HARD_DEFAULT = profile(
    args={
        "PodTopologySpread": {
            "defaultingType": "List",
            "defaultConstraints": [
                {"maxSkew": 1, "topologyKey": key("zone"), "whenUnsatisfiable": "DoNotSchedule"}
            ],
        }
    }
)
NO_DEFAULT = profile(args={"PodTopologySpread": {"defaultingType": "List", "defaultConstraints": []}})


@pytest.mark.parametrize(
    "p, extra, configuration, rejected, scored",
    [
        pytest.param(P, [], None, {}, False, id="a bare pod without a service has no default"),
        pytest.param(P, [service(app="web")], None, {}, True, id="service enables the system defaults"),
        pytest.param(P, [service(app="db")], None, {}, False, id="service of other pods enables no defaults"),
        pytest.param(
            OWNED,
            [replica_set(app="web")],
            None,
            {},
            True,
            id="ReplicaSet enables the system defaults",
        ),
        pytest.param(OWNED, [], None, {}, False, id="missing owner enables no defaults"),
        pytest.param(
            P.spread("hostname", max_skew=9),
            [service(app="web")],
            None,
            {},
            False,
            id="explicit constraint disables the defaults",
        ),
        pytest.param(
            P,
            [service(app="web")],
            HARD_DEFAULT,
            {"a": SKEWED},
            False,
            id="profile defaults may be hard",
        ),
        pytest.param(P, [service(app="web")], NO_DEFAULT, {}, False, id="empty list disables the defaults"),
        pytest.param(
            OWNED.label(rev="2"),
            [service(app="web"), replica_set(rev="2")],
            HARD_DEFAULT,
            {},
            False,
            id="service and owner select together",
        ),
    ],
)
def test_default_constraints_apply_via_service_or_owner(p, extra, configuration, rejected, scored):
    probe = probe_with(*zones("z1", "z2"), running("a"), p, extra=extra, configuration=configuration)
    assert probe.rejected == rejected
    assert (probe.scores("PodTopologySpread") is not None) == scored


def probe_with(*objects, extra, configuration=None):
    """Return a probe of a cluster that also has the Services and ReplicaSets in `extra`."""
    services = tuple(item for item in extra if isinstance(item, Service))
    sets = tuple(item for item in extra if isinstance(item, ReplicaSet))
    return PodProbe(*objects, configuration=configuration, services=services, replica_sets=sets)


def test_system_defaults_score_node_without_zone():
    probe = probe_with(*zones("z1", None), running("a"), P, extra=[service(app="web")])
    scores = probe.scores("PodTopologySpread")
    assert scores["b"] == 200 > scores["a"]


def test_preemption_counts_terminating_victims_through_its_hooks():
    # As upstream, z1 counts 0 with the terminating victim, and -1 after the hook removes it.
    cycle = run_pass(
        node("a", zone="z1", cpu="1"),
        node("b", zone="z2", cpu="1"),
        pod("v").label(WEB).req(cpu="1").on("a").terminating(),
        pod("w").label(WEB).req(cpu="1").priority(20).on("b"),
        P.req(cpu="1").priority(10).spread("zone"),
        budget("keep", allowed=0, app="web"),
    )["p"]
    assert cycle["result"] == "nominated"
    assert cycle["victims"] == ["default/v"]


@pytest.mark.parametrize("threshold", [0, 32], ids=["many domains", "few domains"])
def test_per_node_and_array_filters_agree(threshold, monkeypatch):
    monkeypatch.setattr("kubestow.framework.definitions.domains._FEW_DOMAINS", threshold)
    rng = Random(7)
    for _ in range(30):
        node_names = rng.choices("abcdef", k=rng.randrange(9))
        p = P.spread("zone", max_skew=rng.choice((1, 2)), min_domains=rng.choice((1, 4)))
        p = p.spread("hostname", max_skew=3)
        probe = PodProbe(*zones("z1", "z2", "z1", None, "z3", "z2"), running(node_names), p)
        state, i = probe.state, probe.pod
        [(plugin, data)] = [
            entry
            for entry in probe.framework.pre_filter(state, i).active_filters
            if entry[0].name == "PodTopologySpread"
        ]
        per_node = [plugin.check(plugin.fork(data, state, i, n)) == 0 for n in range(6)]
        assert (plugin.filter_all(data, state, i) == 0).tolist() == per_node
        for _ in range(2):  # the second result comes from the cache
            assert plugin.passing(data, state, i).tolist() == per_node
