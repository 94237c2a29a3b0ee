"""A plan without UIDs gives plain Kubernetes objects, with the refusals of a script."""

import json

import pytest
import yaml
from click.testing import CliRunner

import kubestow as ks
from kubestow.cli import main

OBJECTS = (
    ks.node("a", cpu="1"),
    ks.node("b", cpu="2"),
    ks.pod("batch").label(app="batch").req(cpu="2").priority(0).on("b"),
    ks.pod("small").req(cpu="1").priority(0),
    ks.pod("large").req(cpu="2").priority(100),
)
EXPECTED = [
    {
        "apiVersion": "v1",
        "kind": "Binding",
        "metadata": {"name": "small", "namespace": "default"},
        "target": {"apiVersion": "v1", "kind": "Node", "name": "a"},
    },
    {
        "apiVersion": "v1",
        "kind": "Pod",
        "metadata": {"name": "large", "namespace": "default"},
        "status": {"nominatedNodeName": "b"},
    },
    {"apiVersion": "policy/v1", "kind": "Eviction", "metadata": {"name": "batch", "namespace": "default"}},
]


def objects_in(text):
    return list(yaml.safe_load_all(text))


def apply_plan(document, *options):
    return CliRunner().invoke(main, ["apply-plan", "-", *options], json.dumps(document))


def test_plan_without_uids_gives_binding_nomination_and_eviction():
    solution = ks.solve(ks.cluster(OBJECTS), work_limit=1)
    assert objects_in(solution.to_manifest()) == EXPECTED
    for options in ((), ("-o", "yaml"), ("-o", "manifest")):
        result = apply_plan(solution.to_dict(), *options)
        assert objects_in(result.stdout) == EXPECTED
        assert ("has no UIDs" in result.stderr) == ("manifest" not in options)
    assert json.loads(apply_plan(solution.to_dict(), "-o", "json").stdout)["items"] == EXPECTED


def test_script_still_needs_uids():
    result = apply_plan(ks.greedy(ks.cluster(OBJECTS)).to_dict(), "-o", "script")
    assert (result.exit_code, result.stdout) == (2, "")
    assert "the input has no UIDs" in result.stderr


def test_plain_objects_keep_known_uids():
    pods = [
        pod.changed(lambda raw: raw["metadata"].update(uid=raw["metadata"]["name"] + "-1"))
        for pod in OBJECTS[2:]
    ]
    binding, nomination, eviction = objects_in(
        ks.greedy(ks.cluster(OBJECTS[:2], pods)).to_manifest(plain=True)
    )
    assert (binding["metadata"]["uid"], nomination["metadata"]["uid"]) == ("small-1", "large-1")
    assert eviction["deleteOptions"] == {"preconditions": {"uid": "batch-1"}}


def test_pdb_bypass_is_refused_unless_requested():
    solution = ks.greedy(ks.cluster(OBJECTS, ks.budget("keep", allowed=0, app="batch")))
    with pytest.raises(ks.KubestowError, match="PDB default/keep refuses its eviction"):
        solution.to_manifest()
    assert apply_plan(solution.to_dict(), "-o", "manifest").exit_code == 2
    assert solution.to_manifest(bypass_pdbs=True).startswith("# the Eviction API refuses default/batch")


def test_conditional_plan_is_refused_unless_accepted():
    document = ks.greedy(ks.cluster(OBJECTS)).to_dict()
    document["conditions"] = [{"cause": "not modelled: a rule", "pods": ["default/small"]}]
    assert "--accept-conditions" in apply_plan(document, "-o", "manifest").stderr
    accepted = apply_plan(document, "-o", "manifest", "--accept-conditions").stdout
    assert accepted.startswith("# Accepted conditions: not modelled: a rule")


def test_devices_and_volumes_precede_bindings():
    claim, *_, last = objects_in(ks.greedy("rack-linked-cards").to_manifest(plain=True))
    assert (claim["kind"], last["kind"]) == ("ResourceClaim", "Binding")
    assert claim["status"]["allocation"]["devices"]["results"]
    assert claim["status"]["reservedFor"]


def test_move_answer_has_no_manifest():
    result = apply_plan(ks.rebalance("rebalance-half-used", "pack", workers=1).to_dict(), "-o", "manifest")
    assert result.exit_code == 2
