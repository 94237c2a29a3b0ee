"""Study files, and the runs planned from them."""

import json

import orjson
import pytest
from support.builders import what_if
from support.builders.traces import DEPLOYMENT, START, event, openb_tables, pod, write_simkube_trace
from support.paths import EXTERNAL_DATA

from kubestow.models.errors import InputError
from kubestow.studies.plan import plan_of
from kubestow.studies.reading import read_study
from kubestow.studies.rows import failed
from kubestow.studies.solving import solve_run

POD = "{apiVersion: v1, kind: Pod, metadata: {name: p}, spec: {containers: [{name: c, image: i}]}}"
NODE = "{apiVersion: v1, kind: Node, metadata: {name: n}, status: {allocatable: {cpu: '4', pods: '9'}}}"
GENERATED = "{generate: contested, seeds: 2, with: {nodes: 1, pods_per_node: 2, preemptors: 10}}"
PROFILE = "{apiVersion: kubescheduler.config.k8s.io/v1, kind: KubeSchedulerConfiguration}"


TRACE = "trace: shop.sktrace, cluster: node.yaml"
FOUR_NODES = "{nodes: [{count: 4, allocatable: {cpu: 4}}]}"
OPENB = "openb: {nodes: nodes.csv, pods: pods.csv}"


def item_of(text):
    """Return an object as kube-scheduler-simulator exports it, without its type."""
    import yaml

    return {key: value for key, value in yaml.safe_load(text).items() if key not in ("apiVersion", "kind")}


@pytest.fixture
def study_dir(tmp_path):
    (tmp_path / "rounds").mkdir()
    for name in ("b", "a"):
        (tmp_path / "rounds" / f"{name}.yaml").write_text(f"{NODE}\n---\n{POD}\n")
    (tmp_path / "cordon.yaml").write_text("changes: [{cordon: n}]")
    (tmp_path / "profile.yaml").write_text(PROFILE)
    (tmp_path / "node.yaml").write_text(NODE)
    pod_lifecycles = {("v1.Pod", "shop/a"): [{"Finished": [START, START + 30]}]}
    write_simkube_trace(
        tmp_path / "shop.sktrace", event(0, pod("a")), event(60, DEPLOYMENT), lifecycles=pod_lifecycles
    )
    openb_tables(tmp_path)
    export = {"nodes": [item_of(NODE)], "pods": [item_of(POD)], "schedulerConfig": None}
    (tmp_path / "export.json").write_bytes(orjson.dumps(export))
    (tmp_path / "broken.yaml").write_text("{apiVersion: v1, kind: Node, metadata: {}}")
    return tmp_path


def plan_runs(study_dir, text):
    (study_dir / "study.yaml").write_text(text)
    file, study = read_study(study_dir / "study.yaml")
    return plan_of(study, file)


def solve_rows(run):
    return solve_run(None, run, lambda progress: None).rows


def test_runs_are_product_of_instances_variants_schedulers_seeds(study_dir):
    """Greedy has no seed and runs once."""
    runs = plan_runs(
        study_dir,
        "{instances: [rounds/*.yaml], variants: [{name: x}, {name: y, prefer: pack}], seeds: [4, 7]}",
    )
    assert [str(run) for run in runs[:6]] == [
        "rounds/a.yaml (optimal, x, seed 4)",
        "rounds/a.yaml (optimal, x, seed 7)",
        "rounds/a.yaml (greedy, x)",
        "rounds/a.yaml (optimal, y, seed 4)",
        "rounds/a.yaml (optimal, y, seed 7)",
        "rounds/a.yaml (greedy, y)",
    ]
    assert len(runs) == 12
    assert len({run.id for run in runs}) == 12


@pytest.mark.parametrize(
    "source, names, family",
    [
        pytest.param("rounds/a.yaml", ["rounds/a.yaml"], "rounds/a.yaml", id="a file"),
        pytest.param("rounds", ["rounds"], "rounds", id="a folder is one instance"),
        pytest.param(
            "rounds/*.yaml", ["rounds/a.yaml", "rounds/b.yaml"], "rounds/*.yaml", id="a pattern, sorted"
        ),
        pytest.param("guard-service", ["guard-service"], "bundled", id="a bundled instance"),
        pytest.param("{path: rounds, family: mine}", ["rounds"], "mine", id="custom family name"),
        pytest.param(
            GENERATED,
            [f"contested nodes=1 pods_per_node=2 preemptors=10 seed={seed}" for seed in (0, 1)],
            "contested",
            id="a generator with seeds",
        ),
        pytest.param(
            "{generate: packing, with: {nodes: 2, pods_per_node: 1, priorities: 1, utilisation: 1}}",
            ["packing nodes=2 pods_per_node=1 priorities=1 utilisation=1.0 seed=0"],
            "packing",
            id="generator with fractional parameters",
        ),
        pytest.param(
            "{generate: one-app, with: {nodes: 1, pods: 1}}",
            ["one-app nodes=1 pods=1 seed=0"],
            "one-app",
            id="a generator with one seed by default",
        ),
        pytest.param(
            f"{{{TRACE}}}", ["shop.sktrace on node.yaml"], "shop.sktrace", id="a trace as one batch"
        ),
        pytest.param(
            f"{{{TRACE}, at: 30s, family: shop}}",
            ["shop.sktrace on node.yaml at 30s"],
            "shop",
            id="a trace at one time",
        ),
        pytest.param(
            f"{{{TRACE}, at: [0s, 1m, 500ms]}}",
            [f"shop.sktrace on node.yaml at {time}" for time in ("0s", "60s", "0.5s")],
            "shop.sktrace",
            id="a trace at times, in their order",
        ),
        pytest.param(
            f"{{{TRACE}, every: 25s}}",
            [f"shop.sktrace on node.yaml at {time}s" for time in (0, 25, 50)],
            "shop.sktrace",
            id="trace at regular intervals until its end",
        ),
        pytest.param(
            f"{{trace: shop.sktrace, cluster: {FOUR_NODES}}}",
            ["shop.sktrace on 4 nodes"],
            "shop.sktrace",
            id="trace with an inline cluster",
        ),
        pytest.param(
            "{trace: shop.sktrace, cluster: {instance: guard-service}, at: 0s}",
            ["shop.sktrace on guard-service.yaml at 0s"],
            "shop.sktrace",
            id="a trace in a bundled instance",
        ),
        pytest.param(f"{{{OPENB}}}", ["pods.csv on nodes.csv"], "pods.csv", id="openb in its own order"),
        pytest.param(
            f"{{{OPENB}, seeds: 2, with: {{nodes: 1, gpus: summed, qos: true}}, family: gpus}}",
            [f"pods.csv on nodes.csv nodes=1 gpus=summed qos=true shuffle={seed}" for seed in (0, 1)],
            "gpus",
            id="openb, shuffled by seeds",
        ),
        pytest.param(
            "export.json", ["export.json"], "export.json", id="an export of kube-scheduler-simulator"
        ),
    ],
)
def test_each_source_gives_named_instances(study_dir, source, names, family):
    runs = plan_runs(study_dir, f"{{instances: [{source}], schedulers: [greedy]}}")
    assert [run.instance.name for run in runs] == names
    assert {run.instance.family for run in runs} == {family}


@pytest.mark.parametrize(
    "source, pods, nodes",
    [
        pytest.param("export.json", 1, 1, id="an export of kube-scheduler-simulator"),
        pytest.param(f"{{{TRACE}}}", 3, 1, id="a trace as one batch"),
        pytest.param(f"{{{TRACE}, at: 29s}}", 1, 1, id="trace before a pod ends"),
        pytest.param(f"{{{TRACE}, at: 60s}}", 2, 1, id="a trace at its end"),
        pytest.param(
            f"{{trace: shop.sktrace, cluster: {FOUR_NODES}}}",
            3,
            4,
            id="trace in an inline cluster",
        ),
        pytest.param(f"{{{OPENB}}}", 2, 2, id="openb"),
        pytest.param(f"{{{OPENB}, with: {{pods: 3}}}}", 3, 2, id="openb, its list repeated"),
    ],
)
def test_trace_is_solved_and_has_hash_that_was_planned(study_dir, source, pods, nodes):
    for run in plan_runs(study_dir, f"{{instances: [{source}], timeLimit: 5}}"):
        row = solve_rows(run)[0]
        assert (row.error, row.pending, row.nodes) == (None, pods, nodes)
        assert row.input_hash == run.instance.digest


TRACED = f"{{instances: [{{{TRACE}, at: 0s}}, {{{OPENB}}}], schedulers: [greedy]}}"
SIMKUBE_RUN, OPENB_RUN = 0, 1  # the positions of its two runs


def with_extra_map_entry(packed):
    """Add the entry `nil: nil` to a small MessagePack map, whose first byte holds its length."""
    nil = b"\xc0"
    return bytes([packed[0] + 1]) + packed[1:] + nil + nil


@pytest.mark.parametrize(
    "file, changed_run",
    [
        ("shop.sktrace", SIMKUBE_RUN),
        ("node.yaml", SIMKUBE_RUN),
        ("nodes.csv", OPENB_RUN),
        ("pods.csv", OPENB_RUN),
    ],
)
def test_changed_trace_file_changes_only_the_id_of_its_run(study_dir, file, changed_run):
    before = ids(study_dir, TRACED)
    runs = plan_runs(study_dir, TRACED)
    content = (study_dir / file).read_bytes()
    (study_dir / file).write_bytes(
        with_extra_map_entry(content) if file.endswith("sktrace") else content + b"\n"
    )
    after = ids(study_dir, TRACED)
    assert len(before) == len(after) == 2
    assert [k for k in (SIMKUBE_RUN, OPENB_RUN) if before[k] != after[k]] == [changed_run]
    assert "has changed since the study started" in solve_rows(runs[changed_run])[0].error


def test_variant_that_edits_a_template_rolls_it_out(study_dir):
    objects = [
        what_if.node("a"),
        what_if.workload("StatefulSet", "web"),
        what_if.pod("web-0", "a", "StatefulSet/web"),
    ]
    edit = {"set": "sts/web", "field": "spec.template.metadata.labels.version", "value": "new"}
    (study_dir / "web.json").write_text(json.dumps(objects))
    (study_dir / "edit.json").write_text(json.dumps({"changes": [edit]}))
    run = plan_runs(study_dir, "{instances: [web.json], variants: [{name: v, changes: [edit.json]}]}")[0]
    assert solve_rows(run)[0].pending == 1


def ids(study_dir, text="{instances: [rounds/a.yaml], variants: [{name: v, changes: [cordon.yaml]}]}"):
    return [run.id for run in plan_runs(study_dir, text)]


def test_same_study_has_same_ids(study_dir):
    assert ids(study_dir) == ids(study_dir)


@pytest.mark.parametrize(
    "file", ["rounds/a.yaml", "cordon.yaml"], ids=["the instance", "the changes of a variant"]
)
def test_changed_input_changes_run_id(study_dir, file):
    before = ids(study_dir)
    (study_dir / file).write_text((study_dir / file).read_text() + "\n# changed\n")
    assert not set(before) & set(ids(study_dir))


@pytest.mark.parametrize(
    "settings",
    [
        "variants: [{name: v}]",
        "variants: [{name: v, changes: [cordon.yaml], timeLimit: 9}]",
        "variants: [{name: v, changes: [cordon.yaml], kubeVersion: '1.34'}]",
        "variants: [{name: v, changes: [cordon.yaml], maxEvictions: 1}]",
        "variants: [{name: v, changes: [cordon.yaml]}], threads: 2",
    ],
)
def test_changed_options_change_run_id(study_dir, settings):
    assert not set(ids(study_dir)) & set(ids(study_dir, f"{{instances: [rounds/a.yaml], {settings}}}"))


INVALID_STUDIES = [
    ("empty file", "{}", "study.yaml: instances: required in a study file (docs/studies.md)"),
    ("no instance", "{instances: []}", "study.yaml: instances: must not be empty"),
    ("instances is not a list", "{instances: rounds}", "instances: must be a list, not 'rounds'"),
    ("a number for an instance", "{instances: [3]}", "instances[0]: must be a map, not 3"),
    ("an empty path", "{instances: [{path: ''}]}", "instances[0].path: must not be empty"),
    (
        "an unknown field",
        "{instances: [rounds], seed: 3}",
        "study.yaml: seed: unknown field; choose from kind, name, instances, schedulers, variants, seeds, "
        "timeLimit, workLimit, threads",
    ),
    (
        "an unknown field in a source",
        "{instances: [{path: rounds, famly: x}]}",
        "instances[0].famly: unknown field; choose from path, generate, openb, trace, scenario, seeds, ",
    ),
    (
        "an unknown field in a table",
        "{instances: [{openb: {nodes: a, pods: b, qos: c}}]}",
        "instances[0].openb.qos: unknown field; choose from nodes, pods",
    ),
    (
        "a nested list for a parameter",
        "{instances: [{generate: spread, with: {nodes: [[3]]}}]}",
        "instances[0].with.nodes: must be a number, a string, true or false, not [3]",
    ),
    (
        "a number for a cluster",
        "{instances: [{trace: a, cluster: 3}]}",
        "instances[0].cluster: must be a path or a map, not 3",
    ),
    ("no variant", "{instances: [rounds], variants: []}", "study.yaml: variants: must not be empty"),
    ("a variant without a name", "{instances: [rounds], variants: [{}]}", "variants[0].name: required"),
    (
        "an unknown scheduler",
        "{instances: [rounds], schedulers: [opt]}",
        "schedulers[0]: must be one of greedy, optimal, fifo",
    ),
    ("zero time limit", "{instances: [rounds], timeLimit: 0}", "timeLimit: must be more than 0, not 0"),
    ("a string for a number", "{instances: [rounds], threads: a}", "threads: must be an integer, not 'a'"),
    ("no seeds", "{instances: [rounds], seeds: 0}", "study.yaml: seeds: must not be empty"),
    ("a string for seeds", "{instances: [rounds], seeds: x}", "study.yaml: seeds: must be a list, not 'x'"),
    (
        "a number for a name",
        "{instances: [rounds], name: 3}",
        "study.yaml: name: must be a string (in quotes)",
    ),
    (
        "missing configuration file",
        "{instances: [rounds], variants: [{name: a, configuration: no.yaml}]}",
        "study.yaml: variants[0].configuration: no.yaml: no such file",
    ),
    (
        "missing changes file",
        "{instances: [rounds], variants: [{name: a, changes: [cordon.yaml, no.yaml]}]}",
        "study.yaml: variants[0].changes[1]: no.yaml: no such file",
    ),
    ("a missing path", "{instances: [round]}", "study.yaml: instances[0]: round: no such file or folder"),
    ("a pattern without matches", "{instances: ['x/*']}", "instances[0]: x/*: nothing matches this pattern"),
    ("duplicate instance", "{instances: [rounds, rounds]}", "study.yaml: instances: rounds appears twice"),
    (
        "two kinds of source in one entry",
        "{instances: [{path: a, generate: b}]}",
        "instances[0]: must specify one of path, generate, openb, trace, scenario; found path and generate",
    ),
    ("an unknown generator", "{instances: [{generate: x}]}", "there is no family 'x'; choose from packing, "),
    (
        "an unknown argument",
        "{instances: [{generate: contested, with: {nodes: 1, podz: 1}}]}",
        "contested has no parameter 'podz'; it has nodes, pods_per_node, preemptors",
    ),
    (
        "a fractional node count",
        "{instances: [{generate: contested, with: {nodes: 1.5}}]}",
        "nodes=1.5: the value must be an integer from 1 to ",
    ),
    (
        "no node",
        "{instances: [{generate: contested, with: {nodes: 0}}]}",
        "nodes=0: the value must be an integer from 1 to ",
    ),
    (
        "seeds of a path",
        "{instances: [{path: rounds, seeds: 2}]}",
        "instances[0]: seeds applies only to generate, openb and scenario",
    ),
    (
        "a negative seed",
        "{instances: [rounds], seeds: [-1]}",
        "study.yaml: seeds[0]: -1 is out of range",
    ),
    ("a trace without a cluster", "{instances: [{trace: a}]}", "set cluster to supply them"),
    (
        "missing trace file",
        "{instances: [{trace: a, cluster: node.yaml}]}",
        "study.yaml: instances[0].trace: a: no such file",
    ),
    (
        "missing cluster file",
        "{instances: [{trace: shop.sktrace, cluster: no.yaml}]}",
        "instances[0]: no.yaml: no such file or folder, and no bundled instance 'no.yaml'",
    ),
    ("an empty cluster", "{instances: [{trace: a, cluster: {}}]}", "instances[0].cluster: must not be empty"),
    (
        "a cluster that an API server would refuse",
        "{instances: [{trace: shop.sktrace, cluster: broken.yaml}]}",
        "broken.yaml: Node",
    ),
    (
        "an inline node that an API server would refuse",
        "{instances: [{trace: shop.sktrace, cluster: {nodes: [{allocatable: {cpu: -1}}]}}]}",
        "study.yaml: Node node-0: status.allocatable",
    ),
    ("no times", f"{{instances: [{{{TRACE}, at: []}}]}}", "instances[0].at: must not be empty"),
    (
        "a number for a time",
        f"{{instances: [{{{TRACE}, at: 30}}]}}",
        "instances[0].at[0]: must be a duration such as 90s, not 30",
    ),
    (
        "a trace that is invalid",
        "{instances: [{trace: node.yaml, cluster: node.yaml}]}",
        "node.yaml: is not a SimKube trace",
    ),
    (
        "both at and every",
        f"{{instances: [{{{TRACE}, at: 0s, every: 1s}}]}}",
        "must specify at or every, not both",
    ),
    (
        "a time beyond the trace",
        f"{{instances: [{{{TRACE}, at: 61s}}]}}",
        "instances[0]: at: 61s is after the end of the trace, 60s",
    ),
    (
        "an invalid time",
        f"{{instances: [{{{TRACE}, at: soon}}]}}",
        "instances[0].at[0]: 'soon' is not a duration (such as 10s, 5m or 1h30m)",
    ),
    ("a time before the trace", f"{{instances: [{{{TRACE}, at: -1s}}]}}", "must be a non-negative duration"),
    ("zero interval", f"{{instances: [{{{TRACE}, every: 0s}}]}}", "every: must be longer than 0s"),
    (
        "interval gives too many rounds",
        f"{{instances: [{{{TRACE}, every: 1ms}}]}}",
        "every: 1ms gives 60001 rounds of 60s",
    ),
    (
        "a cluster that is invalid",
        "{instances: [{trace: shop.sktrace, cluster: {nodes: [{count: 2}]}}]}",
        "study.yaml: instances[0].cluster.nodes[0].allocatable: required",
    ),
    ("at with a path", "{instances: [{path: rounds, at: 0s}]}", "at applies only to trace"),
    (
        "seeds of a trace",
        f"{{instances: [{{{TRACE}, seeds: 2}}]}}",
        "seeds applies only to generate, openb and scenario",
    ),
    (
        "an option that openb does not have",
        f"{{instances: [{{{OPENB}, with: {{gpu: 1}}}}]}}",
        "instances[0]: unknown option 'gpu'; choose from nodes, pods, shuffle, gpus, qos",
    ),
    (
        "openb shuffled twice",
        f"{{instances: [{{{OPENB}, seeds: 2, with: {{shuffle: 1}}}}]}}",
        "instances[0]: must specify seeds or shuffle, not both",
    ),
    (
        "missing openb table",
        "{instances: [{openb: {nodes: nodes.csv, pods: no.csv}}]}",
        "study.yaml: instances[0].openb.pods: no.csv: no such file",
    ),
    ("duplicate seed", "{instances: [rounds], seeds: [1, 1]}", "seeds must be unique"),
    (
        "duplicate variant name",
        "{instances: [rounds], variants: [{name: a}, {name: a}]}",
        "variant names must",
    ),
    (
        "an unknown release",
        "{instances: [rounds], variants: [{name: a, kubeVersion: '1.2'}]}",
        "study.yaml: variants[0].kubeVersion: '1.2' is not a supported release",
    ),
    (
        "an unknown gate",
        "{instances: [rounds], variants: [{name: a, featureGates: X=false}]}",
        "study.yaml: variants[0].featureGates: unknown gate 'X'",
    ),
    (
        "changes that are invalid",
        "{instances: [rounds], variants: [{name: a, changes: [profile.yaml]}]}",
        "profile.yaml: kind: must be WhatIf",
    ),
    (
        "a configuration that is invalid",
        "{instances: [rounds], variants: [{name: a, configuration: cordon.yaml}]}",
        "cordon.yaml: kind: must be KubeSchedulerConfiguration",
    ),
]


@pytest.mark.parametrize(
    "text, message", [row[1:] for row in INVALID_STUDIES], ids=[row[0] for row in INVALID_STUDIES]
)
def test_invalid_study_raises_before_any_run(study_dir, text, message):
    with pytest.raises(InputError) as error:
        plan_runs(study_dir, text)
    assert message in str(error.value)


def test_run_has_row_for_each_tier(study_dir):
    [run] = plan_runs(study_dir, "{instances: [rounds/a.yaml], schedulers: [optimal], timeLimit: 5}")
    rows = solve_rows(run)
    assert [row.number for row in rows] == list(range(len(rows)))
    first = rows[0]
    assert (first.tier, first.value, first.bound, first.proven) == ("scheduled[priority=0]", 1, 1, True)
    assert (first.status, first.nodes, first.pending, first.input_hash) == (
        *("OPTIMAL", 1, 1),
        run.instance.digest,
    )


def test_generated_instance_has_hash_as_well(study_dir):
    [run, other] = plan_runs(study_dir, f"{{instances: [{GENERATED}], schedulers: [greedy]}}")
    assert len(solve_rows(run)[0].input_hash) == 64
    assert solve_rows(run)[0].input_hash != solve_rows(other)[0].input_hash


def test_variant_changes_round(study_dir):
    """On a cordoned node the pod waits, under either scheduler."""
    runs = plan_runs(
        study_dir,
        "{instances: [rounds/a.yaml], timeLimit: 5, variants: [{name: plain, configuration: profile.yaml}, "
        "{name: cordoned, changes: [cordon.yaml]}]}",
    )
    values = {(run.loaded_variant.variant.name, run.scheduler): solve_rows(run)[0].value for run in runs}
    assert values == {
        ("plain", "optimal"): 1,
        ("plain", "greedy"): 1,
        ("cordoned", "optimal"): 0,
        ("cordoned", "greedy"): 0,
    }


def test_unreadable_instance_gives_error_row(study_dir):
    [run] = plan_runs(study_dir, "{instances: [broken.yaml], schedulers: [greedy]}")
    [row] = solve_rows(run)
    assert (row.status, row.tier) == ("ERROR", None)
    assert row.error.startswith(f"{study_dir / 'broken.yaml'}: Node")


def test_feature_gates_accept_string_or_map(study_dir):
    texts = ("MinDomainsInPodTopologySpread=false", "{MinDomainsInPodTopologySpread: false}")
    study = "{instances: [rounds/a.yaml], variants: [{name: v, featureGates: %s}]}"
    assert (
        ids(study_dir, study % texts[0]) == ids(study_dir, study % texts[1]) != ids(study_dir, study % "''")
    )


def test_invalid_openb_table_gives_error_row(study_dir):
    (study_dir / "pods.csv").write_text("name,cpu_milli,memory_mib,num_gpu,gpu_milli\np,x,1,0,0\n")
    [run] = plan_runs(study_dir, f"{{instances: [{{{OPENB}}}], schedulers: [greedy]}}")
    [row] = solve_rows(run)
    assert row.error == f"{study_dir / 'pods.csv'}: row 2: cpu_milli: must be an integer, not 'x'"


def test_instance_that_changes_after_plan_is_not_solved(study_dir):
    [run] = plan_runs(study_dir, "{instances: [rounds/a.yaml], schedulers: [greedy]}")
    (study_dir / "rounds/a.yaml").write_text(NODE)
    [row] = solve_rows(run)
    assert row.error == "rounds/a.yaml: has changed since the study started; start it again"


def test_round_without_pods_still_has_rows(study_dir):
    (study_dir / "empty.yaml").write_text(NODE)
    for run in plan_runs(study_dir, "{instances: [empty.yaml], timeLimit: 5}"):
        assert solve_rows(run)


def test_failure_row_identifies_run(study_dir):
    [run] = plan_runs(study_dir, "{instances: [rounds/a.yaml], schedulers: [greedy]}")
    [row] = failed(run, "killed").rows
    assert (row.run, row.instance, row.status, row.error) == (run.id, "rounds/a.yaml", "ERROR", "killed")


DATA = EXTERNAL_DATA
PUBLISHED = {
    "SimKube": (
        "simkube/bare-pods.sktrace",
        "{trace: PLACE/simkube/bare-pods.sktrace, cluster: node.yaml, every: 50s}",
        [1, 1, 0, 0],
    ),
    "openb": (
        "openb/openb_node_list_all_node.csv",
        "{openb: {nodes: PLACE/openb/openb_node_list_all_node.csv, "
        "pods: PLACE/openb/openb_pod_list_cpu250.csv}, with: {nodes: 2, pods: 5, gpus: summed}}",
        [5],
    ),
}


@pytest.mark.parametrize("file, source, pods", PUBLISHED.values(), ids=PUBLISHED)
def test_published_trace_is_instance(study_dir, file, source, pods):
    if not (DATA / file).exists():
        pytest.skip(f"{DATA} has no {file}")
    text = f"{{instances: [{source.replace('PLACE', str(DATA))}], schedulers: [greedy]}}"
    rows = [solve_rows(run)[0] for run in plan_runs(study_dir, text)]
    assert [(row.error, row.pending) for row in rows] == [(None, number) for number in pods]


def test_folder_of_the_study_is_not_part_of_a_pattern(tmp_path):
    folder = tmp_path / "run[1]"
    folder.mkdir()
    (folder / "a.json").write_text("{}")
    (folder / "study.yaml").write_text("instances: [{path: '*.json'}]")
    file, study = read_study(folder / "study.yaml")
    assert {run.instance.name for run in plan_of(study, file)} == {"a.json"}
