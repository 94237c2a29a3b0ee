"""Custom plugins and families may read labels that no selector reads."""

import numpy as np
import pytest
from support.docs.extensions import EXAMPLE

import kubestow as ks
from kubestow.framework.plugins.base import Scope, ScorePlugin


@pytest.mark.parametrize("schedule", [ks.greedy, lambda cluster: ks.solve(cluster, workers=1, work_limit=10)])
def test_custom_constraint_separates_pods_that_differ_only_in_its_label(schedule):
    cluster = ks.cluster(
        ks.node("a", cpu="16").label(feed="left"),
        [ks.pod(app).label(app=app).req(cpu="1").times(3) for app in ("cache", "database", "web")],
    )
    with ks.constraint(EXAMPLE.PowerFeed, EXAMPLE.POWER):
        placed = schedule(cluster).placed
    assert len(placed) == 8
    assert sum("database" in key for key in placed) == 2


@pytest.mark.parametrize("plugin_scope", list(Scope))
def test_custom_score_follows_each_pods_label(plugin_scope):
    class PreferLabelledNode(ScorePlugin):
        name = "PreferLabelledNode"
        scope = plugin_scope

        def depends_only_on_load(self, data):
            return True

        def score(self, data, state, i, nodes):
            return np.where(nodes == int(self.cluster.pods[i].labels["node"]), 100, 0)

    cluster = ks.cluster(
        [ks.node(f"n-{n}", cpu=str(8 + n)) for n in range(3)],
        [ks.pod(f"p-{n}").label(node=str(n)).req(cpu="1") for n in range(3)],
    )
    with ks.score_plugin(PreferLabelledNode, weight=50):
        assert ks.greedy(cluster).placed == {f"default/p-{n}": f"n-{n}" for n in range(3)}
