"""Suggestions, and proofs that nothing helps, against all combinations of edits made without the menu."""

import random
from itertools import product

import pytest
from support.control_plane.objects import HOST, ZONE, bare_pod, node, selector
from support.sweeps import seeds

import kubestow as ks
from kubestow.framework.runs.explain import explain
from kubestow.instances.manifests import snapshot_of
from kubestow.models.inputs.step_costs import DEFAULT_COSTS, StepCosts

REQUIRED = "requiredDuringSchedulingIgnoredDuringExecution"
KINDS = (
    *("maxSkew", "minDomains", "scheduleAnyway", "nodeTaintsPolicy", "toleration", "nodeSelector"),
    *("nodeAffinity", "podAffinity", "podAntiAffinity", "request", "uncordon"),
)


def objects(seed, edit):
    """Return a cluster with the pending pod `web`. `edit(kind, rule)` says whether to relax a rule."""
    rng, items = random.Random(seed), []
    for name in ("n1", "n2", "n3"):
        item = node(
            name, zone=rng.choice("ab"), taint=rng.choice([None, None, "team"]), disk=rng.choice("xy")
        )
        if rng.random() < 0.4:
            del item["metadata"]["labels"][ZONE]
        item["spec"]["unschedulable"] = rng.random() < 0.15 and not edit("uncordon", name)
        items.append(item)
        for k in range(rng.randrange(3)):
            items.append(bare_pod(f"{name}-{k}", 1000, nodeName=name))
            items[-1]["metadata"]["labels"] = {"app": rng.choice(["web", "web", "db"])}
    spec = {"affinity": {}, "topologySpreadConstraints": []}
    for key in rng.sample([ZONE, HOST], rng.choice([1, 1, 2])):
        spread = {"topologyKey": key, "labelSelector": selector("web"), "whenUnsatisfiable": "DoNotSchedule"}
        spread["maxSkew"] = 1 + edit("maxSkew", key)
        spread["minDomains"] = 4 if rng.random() < 0.5 and not edit("minDomains", key) else None
        spread["nodeTaintsPolicy"] = "Honor" if edit("nodeTaintsPolicy", key) else "Ignore"
        if edit("scheduleAnyway", key):
            spread |= {"whenUnsatisfiable": "ScheduleAnyway", "minDomains": None}
        spec["topologySpreadConstraints"].append(spread)
    if edit("toleration", ""):
        spec["tolerations"] = [{"key": "team", "operator": "Exists"}]
    if rng.random() < 0.4 and not edit("nodeSelector", ""):
        spec["nodeSelector"] = {"disk": "x"}
    terms = {
        "nodeAffinity": {
            "nodeSelectorTerms": [{"matchExpressions": [{"key": ZONE, "operator": "In", "values": ["a"]}]}]
        },
        "podAffinity": [{"topologyKey": ZONE, "labelSelector": selector("db")}],
        "podAntiAffinity": [{"topologyKey": HOST, "labelSelector": selector("web")}],
    }
    for kind, term in terms.items():
        if rng.random() < 0.25 and not edit(kind, ""):
            spec["affinity"][kind] = {REQUIRED: term}
    return [*items, bare_pod("web", 4000 if rng.random() < 0.3 and not edit("request", "") else 2000, **spec)]


def cheapest_cost(seed, kinds):
    """Return the cost of the cheapest edits after which kube-scheduler binds the pod; None if none do."""
    rules = []
    objects(seed, lambda *rule: bool(rules.append(rule)))
    choices = [[(), (rule,)] for rule in rules if rule[0] in kinds]
    sets = sorted(
        (sum(DEFAULT_COSTS[kind] for kind, _ in edits), edits)
        for edits in (sum(c, ()) for c in product(*choices))
    )
    for cost, edits in sets:
        if explain(snapshot_of(objects(seed, lambda *rule, edits=edits: rule in edits)), "web")["node"]:
            return cost
    return None


# With seed 147, a toleration undoes the effect of nodeTaintsPolicy.
@pytest.mark.slow
@pytest.mark.parametrize("seed", sorted({*seeds(30, 300), 147}))
def test_cheapest_suggestion_matches_brute_force_on_manifests(seed):
    kinds = random.Random(seed).sample(KINDS, 7)
    costs = StepCosts(costs={kind: DEFAULT_COSTS[kind] for kind in kinds}, max_skew=1)
    snapshot = snapshot_of(objects(seed, lambda *_: False))
    [answer] = ks.suggest(snapshot, "web", costs=costs, alternatives=1, workers=1).answer.answers
    cost = answer.suggestions[0].cost if answer.suggestions else {"placed": 0, "nothing": None}[answer.answer]
    assert cost == cheapest_cost(seed, kinds)
