"""SimKube traces as scenarios: events, pod lifetimes and errors."""

import os
import sys

import pytest
from support.builders.traces import CRON_JOB, DEPLOYMENT, START, event, pod, write_simkube_trace
from support.paths import EXTERNAL_DATA
from support.runners.simulation import Run

from kubestow import greedy, simulate
from kubestow.instances.scenarios.cluster import ClusterSource
from kubestow.instances.scenarios.loader import load_scenario
from kubestow.instances.scenarios.trace import load_sktrace
from kubestow.instances.scenarios.trace_rounds import objects_at, round_of
from kubestow.models.errors import InputError, KubestowError
from kubestow.models.inputs.scenario import SECOND, Delete, Put
from kubestow.models.kubernetes.annotations import RUNS_FOR

PUBLISHED = EXTERNAL_DATA / "simkube"


@pytest.fixture
def trace(tmp_path):
    return tmp_path / "shop.sktrace"


def test_event_times_are_relative_to_first_event(trace):
    write_simkube_trace(
        trace, event(0), event(0, DEPLOYMENT, pod("a")), event(90, pod("b"), deleted=[DEPLOYMENT])
    )
    loaded = load_sktrace(trace)
    events = [
        (item.at // SECOND, [(applied.kind, applied.key) for applied in item.action.objects])
        if isinstance(item.action, Put)
        else (item.at // SECOND, item.action)
        for item in loaded.events
    ]
    assert events == [
        (0, [("Deployment", "shop/web"), ("Pod", "shop/a")]),
        (90, [("Pod", "shop/b")]),
        (90, Delete("Deployment", "shop/web")),
    ]


def test_finished_pod_keeps_its_duration(trace):
    lifecycles = {
        ("v1.Pod", "shop/a"): [{"Finished": [START + 5, START + 35]}],
        ("v1.Pod", "shop/b"): [{"Running": START + 5}],
        ("apps/v1.Deployment", "shop/web"): [{"Finished": [START, START + 1]}],
        ("v1.Pod", "shop/c"): [{"Finished": [START, None]}],
        ("v1.Pod", 7): [{"Finished": [START, START + 1]}],
        ("v1.Pod",): None,
    }
    write_simkube_trace(trace, event(0, pod("a"), pod("b"), DEPLOYMENT), lifecycles=lifecycles)
    [put] = load_sktrace(trace).events
    times = {item.key: item.metadata.annotations.get(RUNS_FOR) for item in put.action.objects}
    assert times == {"shop/a": str(30 * SECOND), "shop/b": None, "shop/web": None}


def test_recorded_node_and_phase_are_dropped(trace):
    write_simkube_trace(trace, event(0, {**pod("a", nodeName="gone"), "status": {"phase": "Running"}}))
    [put] = load_sktrace(trace).events
    assert not put.action.objects[0].spec.node_name
    assert put.action.objects[0].status.phase == "Pending"


def test_ignored_kinds_are_noted_and_extend_trace(trace):
    write_simkube_trace(
        trace, event(0, {"apiVersion": "v1", "kind": "ConfigMap"}), event(60, deleted=[CRON_JOB])
    )
    loaded = load_sktrace(trace)
    assert loaded.notes == ("the trace has kinds that play no part: 1 ConfigMap",)
    assert (loaded.events, loaded.end) == ((), 60 * SECOND)


def test_ignored_kind_that_is_only_deleted_is_not_noted(trace):
    write_simkube_trace(trace, event(0, deleted=[CRON_JOB]))
    assert load_sktrace(trace).notes == ()


def test_a_scenario_runs_a_trace_to_a_minute_after_its_end(trace):
    lifecycles = {("v1.Pod", "shop/a"): [{"Finished": [START, START + 20]}]}
    write_simkube_trace(trace, event(0, pod("a")), event(30, DEPLOYMENT, CRON_JOB), lifecycles=lifecycles)
    scenario = trace.with_name("s.yaml")
    cluster = 'cluster: {nodes: [{count: 1, allocatable: {cpu: "2"}}]}'
    scaled = "events: [{at: 40s, scale: Deployment shop/web, replicas: 3}]"
    scenario.write_text(f"trace: {trace.name}\n{cluster}\n{scaled}")
    loaded = load_scenario(scenario)
    assert loaded.duration == 90 * SECOND
    assert [item.at // SECOND for item in loaded.events] == [0, 30, 40]
    assert [item.cause for item in simulate(loaded).conditions] == ["not modelled: the trace's kind CronJob"]
    run = Run(loaded)
    [finished] = run.of("PodFinished")
    assert (finished["pod"], int(finished["t"])) == ("shop/a", 21)
    # pod a and two replicas were bound; the third replica does not fit
    assert len(run.of("PodBound")) == 3


@pytest.mark.parametrize("cluster", ["{nodes: []}", "{}", "{objects: []}"])
def test_a_trace_without_any_node_to_run_on_is_refused(trace, cluster):
    write_simkube_trace(trace, event(0, pod("a")))
    scenario = trace.with_name("s.yaml")
    scenario.write_text(f"trace: {trace.name}\ncluster: {cluster}")
    with pytest.raises(InputError, match=r"s\.yaml: cluster\.nodes: no nodes: a trace has no nodes"):
        load_scenario(scenario)
    group = "{groups: [{name: g, template: {allocatable: {cpu: 2}}}]}"
    scenario.write_text(f"trace: {trace.name}\ncluster: {cluster}\nautoscaler: {group}")
    assert not load_scenario(scenario).snapshot.nodes


def write_truncated(path):
    path.write_bytes(write_simkube_trace(path, event(0, DEPLOYMENT)).read_bytes()[:200])


def write_doubled(path):
    path.write_bytes(write_simkube_trace(path, event(0, DEPLOYMENT)).read_bytes() * 2)


POD_WITHOUT_CONTAINERS = pod("a", containers=[])
HUGE_DEPLOYMENT = {**DEPLOYMENT, "spec": {**DEPLOYMENT["spec"], "replicas": 10**6}}
MAP_AS_KEY = b"\x82\xa7version\x02\xa6events\x91\x81\x80\x01"  # {version: 2, events: [{{}: 1}]}
REFUSED = {
    "another version": (
        lambda path: write_simkube_trace(path, version=1),
        "version",
        "must be 2, not version 1",
    ),
    "no version": (
        lambda path: write_simkube_trace(path, version=None),
        "version",
        "not a trace without a version",
    ),
    "time decreases": (
        lambda path: write_simkube_trace(path, event(5), event(0)),
        "events[1].ts",
        "must not be",
    ),
    "an event without a time": (
        lambda path: write_simkube_trace(path, {}),
        "events[0].ts",
        "a time in whole seconds",
    ),
    "entry is not an object": (
        lambda path: write_simkube_trace(path, event(0, "a")),
        "events[0].applied_objs[0]",
        "is no",
    ),
    "pod without containers": (
        lambda path: write_simkube_trace(path, event(0, POD_WITHOUT_CONTAINERS)),
        "Pod shop/a",
        "spec.containers",
    ),
    "too many replicas": (
        lambda path: write_simkube_trace(path, event(0, HUGE_DEPLOYMENT)),
        "spec",
        "the limit is 150000",
    ),
    "truncated file": (write_truncated, "", "ends too early"),
    "two traces in one file": (write_doubled, "", "it has trailing data"),
    "a text file": (lambda path: path.write_text("kind: Scenario"), "", "is not MessagePack"),
    "a map as a key": (lambda path: path.write_bytes(MAP_AS_KEY), "", "is not MessagePack"),
    "no file": (lambda path: None, "", os.strerror(2)),
}


@pytest.mark.parametrize("make, field, message", REFUSED.values(), ids=REFUSED)
def test_invalid_trace_gives_one_line_error(make, field, message, trace):
    make(trace)
    with pytest.raises(InputError) as error:
        load_sktrace(trace)
    assert str(error.value).startswith(str(trace))
    assert field in str(error.value)
    assert message in str(error.value)
    assert "\n" not in str(error.value)


def test_missing_msgpack_error_names_extra(trace, monkeypatch):
    write_simkube_trace(trace, event(0))
    monkeypatch.setitem(sys.modules, "msgpack", None)
    with pytest.raises(KubestowError, match=r"pip install 'kubestow\[traces\]'"):
        load_sktrace(trace)


@pytest.mark.parametrize(
    "name, puts, seconds", [("bare-pods", 4, 162), ("dsb-scaling", 18, 1134), ("cronjob", 0, 205)]
)
def test_a_published_trace_is_read(name, puts, seconds):
    file = PUBLISHED / f"{name}.sktrace"
    if not file.exists():
        pytest.skip(f"there are no traces of SimKube in {PUBLISHED}")
    loaded = load_sktrace(file)
    assert sum(isinstance(item.action, Put) for item in loaded.events) == puts
    assert loaded.end == seconds * SECOND


@pytest.mark.parametrize(
    "kind, version",
    [
        ("CronJob", "batch/v1"),
        ("Workflow", "argoproj.io/v1alpha1"),
        ("TrainJob", "trainer.kubeflow.org/v1alpha1"),
    ],
)
def test_skipped_workload_makes_a_round_conditional(trace, kind, version):
    write_simkube_trace(trace, event(0, pod("a"), CRON_JOB | {"kind": kind, "apiVersion": version}))
    snapshot = round_of(objects_at(trace, None), ClusterSource(()), [], "trace", None)
    assert [item.cause for item in greedy(snapshot).conditions] == [f"not modelled: the trace's kind {kind}"]
