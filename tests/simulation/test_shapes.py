"""The cache of pod specifications."""

import kubestow as ks
from kubestow.simulation import shapes


def test_cluster_with_more_pods_than_the_cache_holds_is_simulated(monkeypatch, tmp_path):
    monkeypatch.setattr(shapes, "_MAX_CACHED_SPECS", 2)
    pods = [ks.pod(f"p{k}").req(cpu=f"{k + 1}m") for k in range(8)]
    (tmp_path / "cluster.yaml").write_text(ks.cluster(ks.node("a", cpu="2"), *pods).to_manifest())
    scenario = tmp_path / "scenario.yaml"
    scenario.write_text("kind: Scenario\nname: large\nduration: 5s\ncluster: {files: [cluster.yaml]}\n")
    assert ks.simulate(scenario).to_dict()["runs"]["greedy"]["pods"]["scheduled"] == 8
