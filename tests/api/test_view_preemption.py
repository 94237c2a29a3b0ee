"""`RoundView.preempt` gives a Python scheduler kube-scheduler's preemption."""

import pytest

import kubestow as ks
from kubestow.instances import catalogue


def schedule(snapshot):
    view = ks.RoundView(snapshot)
    for pod in view.pending:
        if nodes := view.feasible(pod):
            view.bind(pod, nodes[0])
        else:
            view.preempt(pod)
    return view.placements


@pytest.mark.parametrize(
    "name", [name for name in catalogue.names() if name.startswith(("guard-", "budget-"))]
)
def test_victims_equal_greedys(name):
    victims = {pod for pod, node in schedule(name).items() if node is None}
    assert victims == set(ks.greedy(name).evicted)


def test_earlier_victims_use_up_pdb():
    cluster = ks.cluster(
        [ks.node(name, cpu="1") for name in "abc"],
        [ks.pod(f"db-{node}").label(app="db").req(cpu="1").priority(0).on(node) for node in "ab"],
        ks.pod("batch").req(cpu="1").priority(5).on("c"),
        ks.budget("db", allowed=1, app="db"),
        ks.pod("web").req(cpu="1").priority(9).times(2),
    )
    solution = ks.solve(cluster, scheduler=schedule)
    assert "default/batch" in solution.evicted
    assert solution >= ks.greedy(cluster)


def test_own_binding_is_no_victim_and_feasible_pod_cannot_preempt():
    pods = ks.pod("high").req(cpu="1").priority(9), ks.pod("low").req(cpu="1").priority(0)
    batch = ks.pod("batch").req(cpu="1").priority(5).on("b")
    view = ks.RoundView(ks.cluster(ks.node("a", cpu="1"), ks.node("b", cpu="1"), batch, pods))
    high, low = view.pending
    with pytest.raises(ks.KubestowError, match="has a feasible node"):
        view.preempt(high)
    view.bind(low, view.nodes[0])
    assert view.preempt(high).name == "b"
    assert view.placements == {"default/low": "a", "default/batch": None, "default/high": "b"}


def test_profile_without_preemption_evicts_nothing():
    objects = (
        ks.node("a", cpu="1"),
        ks.pod("batch").req(cpu="1").on("a"),
        ks.pod("web").req(cpu="1").priority(9),
    )
    profile = {"plugins": {"postFilter": {"disabled": [{"name": "*"}]}}}
    assert schedule(ks.cluster(objects, configuration={"profiles": [profile]})) == {}


def test_preemption_works_in_simulation(tmp_path):
    objects = (
        ks.node("a", cpu="1"),
        ks.pod("batch").req(cpu="1").on("a"),
        ks.pod("web").req(cpu="1").priority(9),
    )
    (tmp_path / "c.yaml").write_text(ks.cluster(objects).to_manifest())
    (tmp_path / "day.yaml").write_text("{duration: 5m, cluster: {files: [c.yaml]}}")
    decisions = []

    def recording(snapshot):
        decisions.append(schedule(snapshot))
        return decisions[-1]

    ks.simulate(tmp_path / "day.yaml", scheduler=recording)
    assert decisions[0] == {"default/batch": None, "default/web": "a"}
