"""The exact text of the plan report."""

import io

from kubestow.models.plan import Plan
from kubestow.reports.rounds.plan import plan_report
from kubestow.reports.terminal.output import show
from kubestow.reports.terminal.page import Layout
from kubestow.reports.terminal.view import View

NO_CPU = "0/2 nodes are available: 2 Insufficient cpu."
PLAN = {
    "instance": "dump.yaml",
    "scheduler": "optimal",
    "status": "OPTIMAL",
    "tiers": [
        {"name": "scheduled[priority=500]", "sense": "max", "value": 2, "bound": 2, "proven": True},
        {"name": "violations[priority=500]", "sense": "min", "value": 1, "bound": 1, "proven": True},
        {"name": "evicted[priority=500,victim=0]", "sense": "min", "value": 1, "bound": 1, "proven": True},
        {"name": "scheduled[priority=0]", "sense": "max", "value": 1, "bound": 1, "proven": True},
        {"name": "violations[priority=0]", "sense": "min", "value": 0, "bound": 0, "proven": True},
    ],
    "steps": [
        {"bind": "shop/a", "node": "n1"},
        {"mark": "shop/v"},
        {"leave": "shop/v"},
        {"bind": "shop/b", "node": "n2"},
    ],
    "bindings": [{"pod": "shop/a", "node": "n1"}, {"pod": "shop/c", "node": "n1"}],
    "nominations": [{"pod": "shop/b", "node": "n2", "victims": ["shop/v"]}],
    "evictions": [{"pod": "shop/v", "node": "n2", "preemptor": "shop/b", "violates": ["shop/keep"]}],
    "fallbacks": [
        {"pod": "shop/c", "topologyKey": "topology.kubernetes.io/zone", "criteria": ["PreemptionFailed"],
         "applied": True, "skew": 2, "maxSkew": 1},
    ],
    "unschedulable": [
        {"pod": "shop/d", "message": NO_CPU, "blockedBy": ["NodeResourcesFit"]},
        {"pod": "shop/e", "message": NO_CPU, "blockedBy": ["NodeResourcesFit"]},
    ],
    "stats": {"wallSeconds": 0.42, "variables": 10, "constraints": 12, "verified": True, "admissible": True},
}  # fmt: skip

REPORT = """\
dump.yaml: 3 of 5 pods scheduled, 1 eviction, 1 PDB violation, 1 fallback applied
proven optimal, 0.4 s, replayed in 4 steps
For the best plan without PDB violations, add --max-violations 0.

Bind now (2 pods)
  shop/a   on n1
  shop/c   on n1
Nominate, bind later (1 pod)
  shop/b   on n2, after evicting shop/v
Evict (1 pod, 1 violating a PDB)
  shop/v   from n2, for shop/b; violates PDB shop/keep
Fall back to ScheduleAnyway (1 pod)
  shop/c   skew 2, maxSkew 1 over topology.kubernetes.io/zone (PreemptionFailed)

Leave pending (2 pods)
  shop/d   rejected by NodeResourcesFit
  shop/e   rejected by NodeResourcesFit

--all lists every pod with its node, and each objective with its bound.
next: `kubestow compare` sets the optimal plan beside kube-scheduler's
"""


def report(*, show_all=False, **changes) -> str:
    file = io.StringIO()
    show(plan_report(Plan.model_validate(PLAN | changes), View(show_all=show_all)), file, Layout(show_all))
    return file.getvalue()


def test_plan_report_matches_expected_text():
    assert report() == REPORT


def test_unproven_plan_names_its_first_gap():
    tiers = [
        {"name": "scheduled[priority=0]", "sense": "max", "value": 12, "bound": 15, "proven": False},
        {"name": "evicted[priority=0,victim=-5]", "sense": "min", "value": 4, "bound": 1, "proven": False},
    ]
    assert report(status="FEASIBLE", tiers=tiers).splitlines()[1] == (
        "best plan found in 0.4 s; scheduled pods of priority 0: 12, the optimum has 12 to 15"
    )


def test_only_an_unproven_plan_suggests_more_time():
    tier = {"name": "scheduled[priority=0]", "sense": "max", "value": 12, "bound": 15, "proven": False}
    assert "a longer --time-limit (or --work-limit) may improve or prove" in report(
        status="FEASIBLE", tiers=[tier]
    )
    assert "--time-limit" not in report()


def test_minimised_tier_shows_lower_bound():
    tier = {"name": "evicted[priority=0,victim=-5]", "sense": "min", "value": 4, "bound": 1, "proven": False}
    assert "pods of priority -5 evicted for priority 0: 4, the optimum has 1 to 4" in report(
        status="FEASIBLE", tiers=[tier]
    )


def test_tier_without_bound_says_so():
    tiers = [{"name": "scheduled[priority=0]", "sense": "max", "value": 12, "bound": None, "proven": False}]
    assert "scheduled pods of priority 0: 12, with no bound yet" in report(status="FEASIBLE", tiers=tiers)


def test_greedy_report_claims_no_proof():
    text = report(scheduler="greedy", status="FEASIBLE", stats=PLAN["stats"] | {"verified": False})
    assert text.splitlines()[1] == "greedy (kube-scheduler's algorithm), 0.4 s"


def test_inadmissible_outcome_is_explained():
    text = report(scheduler="greedy", stats=PLAN["stats"] | {"admissible": False})
    assert "It evicts as no plan may" in text


def test_wasted_eviction_has_no_preemptor():
    eviction = {"pod": "shop/v", "node": "n2", "preemptor": None, "violates": []}
    assert "for no pod (wasted)" in report(evictions=[eviction])


def test_fallback_on_node_without_key_has_no_skew():
    fallback = PLAN["fallbacks"][0] | {"applied": True, "skew": None}
    assert "the node lacks topology.kubernetes.io/zone" in " ".join(report(fallbacks=[fallback]).split())


def test_fallback_that_was_not_applied_is_not_needed():
    fallback = PLAN["fallbacks"][0] | {"applied": False, "skew": 1}
    text = report(fallbacks=[fallback], show_all=True)
    assert "not needed" in text
    assert "fallback applied" not in text


def test_groups_and_devices_have_their_sections():
    text = report(
        placements=[{"podGroup": "shop/ring", "key": "rack", "domain": "r1", "scheduled": 3}],
        allocations=[{"claim": "shop/c", "node": "n1", "devices": [
            {"request": "gpu", "driver": "d", "pool": "p", "device": "card-0"}]}],
    )  # fmt: skip
    assert "shop/ring   3 pods in rack=r1" in text
    assert "shop/c   gpu=p/card-0 on n1" in text


def test_all_rows_add_the_tiers_and_the_schedulers_messages():
    text = " ".join(report(show_all=True).split())
    assert "evicted[priority=500,victim=0] 1 1 proven" in text
    assert f"shop/d, shop/e NodeResourcesFit {NO_CPU}" in text


def test_nomination_without_victims_names_the_pods_that_it_waits_for():
    waits = {"shop/x": "shop/b", "shop/y": "shop/v"}
    text = report(
        nominations=[{"pod": pod, "node": "n1", "waitsFor": [other]} for pod, other in waits.items()]
    )
    assert "shop/x   on n1, waits for shop/b" in text
    assert "shop/y   on n1, after evicting shop/v" in text


def test_rights_that_were_not_counted_are_in_the_verdict():
    assert "no time to check for preemptions" in report(extraRightsUnknown=True).splitlines()[2]


def test_placements_on_many_nodes_are_grouped_by_workload():
    bindings = [{"pod": f"shop/web-{i}", "node": f"n{i:03}"} for i in range(300)]
    text = report(bindings=bindings, nominations=[])
    assert ["web-*", "300", "-"] in map(str.split, text.splitlines())
    assert "n040" not in text
