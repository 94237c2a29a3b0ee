"""`ks.cluster` applies the defaults of the API server and its controllers, as loading manifests does."""

import pytest

import kubestow as ks
from kubestow.api.builders.rounds import manifest, snapshot_of

HIGH = ks.priority_class("high", 900, guard=950)
DEFAULT_CLASS = ks.priority_class("usual", 10, default=True, preempts=False)
POD = ks.pod("p")
RANKS = {
    "priority of the named class": ([HIGH, POD.of_class("high")], (900, "PreemptLowerPriority", 950)),
    "priority of the default class": ([DEFAULT_CLASS, HIGH, POD], (10, "Never", None)),
    "0 without a class": ([HIGH, POD], (0, "PreemptLowerPriority", None)),
    "explicit priority overrides the default class": (
        [DEFAULT_CLASS, POD.priority(7)],
        (7, "PreemptLowerPriority", None),
    ),
    "explicit preemption policy": ([DEFAULT_CLASS, POD.of_class("usual").never()], (10, "Never", None)),
    "explicit guard": ([HIGH, POD.of_class("high").guard(5)], (900, "PreemptLowerPriority", 950)),
    "system priority class": (
        [POD.of_class("system-node-critical")],
        (2_000_001_000, "PreemptLowerPriority", None),
    ),
}


@pytest.mark.parametrize("objects, rank", RANKS.values(), ids=RANKS)
def test_pod_priority_policy_and_guard_are_resolved(objects, rank):
    [pod] = ks.cluster(*objects).snapshot.pods
    spec = pod.spec
    guard = spec.allow_disruption_by_priority_greater_than_or_equal
    assert (spec.priority, spec.preemption_policy, guard) == rank


def test_unknown_priority_class_raises():
    with pytest.raises(ks.KubestowError, match=r"Pod default/p: spec\.priorityClassName: there is no"):
        ks.cluster(POD.of_class("high"))


def test_group_has_priority_of_its_class():
    [group] = ks.cluster(HIGH, ks.group("g", gang=2, priorityClassName="high")).snapshot.pod_groups
    assert group.spec.priority == 900


WEB = ks.pod("web").label(app="web").on("n").times(4)
PENDING = ks.pod("late").label(app="web")
BUDGETS = {
    "default minAvailable": (ks.budget("b", app="web"), 3),
    "minAvailable": (ks.budget("b", min_available=3, app="web"), 1),
    "maxUnavailable percentage with a pending pod": (ks.budget("b", max_unavailable="40%", app="web"), 1),
    "budget matches no pod": (ks.budget("b", app="db"), 0),
    "explicit status": (ks.budget("b", allowed=2, app="web"), 2),
}


@pytest.mark.parametrize("budget, allowed", BUDGETS.values(), ids=BUDGETS)
def test_pdb_status_computes_allowed_disruptions(budget, allowed):
    [pdb] = ks.cluster(ks.node("n"), WEB, PENDING, budget).snapshot.pod_disruption_budgets
    assert pdb.status.disruptions_allowed == allowed


def test_built_cluster_equals_loaded_manifests(tmp_path):
    objects = (
        *(HIGH, DEFAULT_CLASS, ks.node("n"), WEB, PENDING.of_class("high"), ks.pod("p")),
        *(ks.budget("b", max_unavailable=1, app="web"), ks.group("g", gang=2, priorityClassName="high")),
    )
    file = tmp_path / "cluster.yaml"
    file.write_text(manifest(snapshot_of(*objects)))
    loaded, built = ks.load(file).snapshot, ks.cluster(*objects).snapshot
    for name in ("nodes", "pods", "pod_disruption_budgets", "priority_classes", "pod_groups"):
        assert getattr(loaded, name) == getattr(built, name)


def test_fit_template_resolves_priority_class():
    """Copies of class `high` may evict the running pod; copies of the default class may not."""
    full = ks.cluster(HIGH, ks.node("n", cpu="2"), ks.pod("old").req(cpu="2").priority(1).on("n"))
    copies = [ks.fit(full, pod.req(cpu="1"), evict=True, workers=1) for pod in (POD, POD.of_class("high"))]
    assert [result.fit.optimal.copies for result in copies] == [0, 2]
