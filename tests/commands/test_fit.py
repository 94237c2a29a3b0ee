"""`kubestow fit`: output, and errors for invalid templates."""

import json

import pytest
from click.testing import CliRunner
from support.builders.core import cluster, group, manifest, node, pod
from support.builders.devices import pod_with_claims

from kubestow.cli import main

TEMPLATE = pod("x").req(cpu="1").priority(50)
FAST = {
    "accessModes": ["ReadWriteOnce"],
    "storageClassName": "fast",
    "resources": {"requests": {"storage": "1Gi"}},
}


@pytest.fixture
def run_fit(tmp_path):
    """Write an instance and templates; return a function that runs the command on them.

    In its arguments, "@name" stands for the path of the file `name` below.
    """
    contents = {
        "cluster": cluster(node("a", cpu="2"), node("b", cpu="1"), pod("v").req(cpu="1").on("b")),
        "pod": cluster(TEMPLATE),
        "gang": cluster(TEMPLATE.member("g"), group("g", gang=2)),
        "basic-group": cluster(TEMPLATE.member("g"), group("g")),
        "missing-group": cluster(TEMPLATE.member("g")),
        "other-group": cluster(TEMPLATE.member("h"), group("g", gang=2)),
        "two-pods": cluster(TEMPLATE, TEMPLATE.named("y")),
        "no-pod": cluster(node("a")),
        "missing-claim-template": cluster(pod_with_claims("x", made=[("cards",)])),  # from the template t
        "missing-storage-class": cluster(
            TEMPLATE.volume(name="scratch", ephemeral={"volumeClaimTemplate": {"spec": FAST}})
        ),
    }
    for name, snapshot in contents.items():
        (tmp_path / name).write_text(manifest(snapshot))

    def run(template, *options, code=0, stdin=None):
        arguments = ["fit", str(tmp_path / "cluster"), "--pod", template, *options]
        result = CliRunner().invoke(main, [a.replace("@", f"{tmp_path}/") for a in arguments], input=stdin)
        assert result.exit_code == code, result.output
        return result

    return run


def test_table_shows_optimal_and_greedy_counts(run_fit):
    lines = [line.rstrip() for line in run_fit("@pod").stdout.splitlines()]
    assert [line for line in lines[:10] if line] == [
        lines[0],
        "  most:   2 copies, proven",
        "  greedy: 2 copies (kube-scheduler's algorithm)",
        "  why further copies stay pending: not enough free cpu on eligible nodes",
        "  check (unconfirmed): with --evict, more may fit by preemption",
        "New pods per node",
        "  node   most   greedy",
        "  ────────────────────",
        "  a         2        2",
    ]
    assert lines[0].endswith("/cluster: further copies of default/x that fit")
    assert any("0/2 nodes are available: 2 Insufficient cpu." in line for line in lines)


def test_evictions_are_named(run_fit):
    text = run_fit("@pod", "--evict").stdout
    assert "most:   3 copies with 1 eviction, proven" in text
    assert "default/v" in text


@pytest.mark.parametrize("name", ["v", "default/v"])
def test_running_pod_can_be_template(name, run_fit):
    text = run_fit(name).stdout
    assert "copies of default/v that fit" in text
    assert "most:   2 copies, proven" in text


def test_count_option_caps_copies(run_fit):
    assert "most:   1 copy, as many as requested" in run_fit("@pod", "--count", "1").stdout


def test_gang_counts_as_one_copy(run_fit):
    assert "copies of default/g that fit (2 pods each)" in " ".join(run_fit("@gang").stdout.split())


def test_document_has_every_field(run_fit):
    document = json.loads(run_fit("@gang", "-o", "json", "--evict", "--max-violations", "0").stdout)
    assert list(document) == [
        "formatVersion", "notes",
        "instance", "template", "podsPerCopy", "waiting", "evict", "tried", "enough", "rejected",
        "quotas", "cause", "optimal", "greedy", "limits", "assumptions", "stats",
    ]  # fmt: skip
    assert list(document["optimal"]) == [
        "copies", "bound", "proven", "waitingScheduled", "nodes", "evictions", "next",
    ]  # fmt: skip
    assert document["limits"] == {
        "maxEvictions": None,
        "maxViolations": 0,
        "neverEvict": [],
        "disruption": {"pdbEvictions": {}, "protectedVictims": []},
    }


def test_name_output_lists_nodes(run_fit):
    assert run_fit("@pod", "-o", "name").stdout == "node/a\n"


def test_template_comes_from_standard_input(run_fit):
    assert "most:   2 copies" in run_fit("-", stdin=manifest(cluster(TEMPLATE))).stdout


@pytest.mark.parametrize(
    "template, options, message",
    [
        pytest.param("@two-pods", (), "has 2 Pods or workloads; exactly one is needed", id="two pods"),
        pytest.param("@no-pod", (), "has 0 Pods or workloads; exactly one is needed", id="no pod"),
        pytest.param("@basic-group", (), "is not a gang; set minCount", id="a group without minCount"),
        pytest.param(
            "@missing-group",
            (),
            "names PodGroup default/g, which is missing",
            id="a member without its group",
        ),
        pytest.param("@other-group", (), "set podGroupName to g", id="a member of another group"),
        pytest.param("@no-such.yaml", (), "no such file or folder", id="no file"),
        pytest.param("w", (), "--pod: 'w' is neither a file nor a pod of ", id="pod is not in the instance"),
        pytest.param("@pod", ("--count", "0"), "0 is not in the range x>=1", id="no copies"),
        pytest.param(
            "@pod", ("--evict", "--no-evictions"), "cannot be combined", id="--evict with --no-evictions"
        ),
        pytest.param("web", ("guard-service",), "takes one INSTANCE", id="two instances"),
    ],
)
def test_invalid_template_is_one_line_error(template, options, message, run_fit):
    result = run_fit(template, *options, code=2)
    assert message in result.stderr
    assert len(result.stderr.splitlines()) == 1


@pytest.mark.parametrize(
    "template, field, message",
    [
        pytest.param(
            "@missing-claim-template",
            "spec.resourceClaims[0].resourceClaimTemplateName",
            "names ResourceClaimTemplate default/t, which",
            id="missing ResourceClaimTemplate",
        ),
        pytest.param(
            "@missing-storage-class",
            "spec.volumes[0].ephemeral.volumeClaimTemplate.spec.storageClassName",
            "names StorageClass fast, which",
            id="missing StorageClass",
        ),
    ],
)
def test_template_with_missing_reference_is_rejected(template, field, message, run_fit):
    [line] = run_fit(template, code=2).stderr.splitlines()
    assert f"Pod default/x: {field}: {message}" in line
