"""The text of suggested commands; tests/cluster runs them."""

import json

import pytest
from support.builders.core import cluster
from support.control_plane.objects import bare_pod, node, workload

import kubestow as ks
from kubestow.models.inputs.changes import COPY_OF_NODE_PREFIX, AddNodes, ChangeSet, CordonNode, DeletePod
from kubestow.planners.suggest.kubectl import kubectl_lines


@pytest.mark.parametrize("name", ["--all", "a\ntouch hit", "a\rb", "$(touch hit)"])
def test_an_invalid_name_appears_only_in_comments(name):
    changes = (
        CordonNode(name, on=False),
        DeletePod(f"pod/shop/{name}"),
        AddNodes(COPY_OF_NODE_PREFIX + name),
    )
    lines = "\n".join(kubectl_lines(cluster(), ChangeSet(name="test", changes=changes))).splitlines()
    assert [line[0] for line in lines] == ["#", "#"]


def test_injected_fields_are_not_written_to_template(tmp_path):
    pod = bare_pod("web-0", 4000, tolerations=[{"key": "injected", "operator": "Exists"}])
    pod["spec"]["containers"].append({"name": "proxy", "resources": {"requests": {"cpu": "1"}}})
    owner = {"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "web", "controller": True}
    pod["metadata"]["ownerReferences"] = [owner]
    file = tmp_path / "cluster.json"
    file.write_text(json.dumps([node("n1", taint="team"), workload("web", 4000, kind="StatefulSet"), pod]))
    line = " ".join(ks.suggest(file, alternatives=1).answer.answers[0].suggestions[0].kubectl)
    assert '"key":"team"' in line
    assert "-c main --requests=cpu=3 " in line
    assert "injected" not in line
    assert "proxy" not in line


def test_label_with_an_empty_value_stays_in_a_selector():
    web = ks.pod("web").req(cpu="1").label(canary="").spread("zone", min_domains=2)
    cluster = ks.cluster(ks.node("a", zone="a"), web.named("old").on("a"), web)
    line = " ".join(ks.suggest(cluster, "web", alternatives=2).answer.answers[0].suggestions[1].kubectl)
    assert '"labelSelector": {"matchLabels": {"canary": ""}}' in line
