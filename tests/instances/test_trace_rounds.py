"""Rounds from a SimKube trace, at one instant or for the whole trace."""

import hashlib
import tracemalloc

import pytest
from support.builders.traces import CRON_JOB, DEPLOYMENT, START, event, pod, write_simkube_trace
from support.paths import EXTERNAL_DATA

from kubestow.instances.scenarios.cluster import ClusterSource
from kubestow.instances.scenarios.trace_rounds import objects_at, round_of, scan
from kubestow.models.errors import InputError
from kubestow.models.inputs.scenario import SECOND
from kubestow.models.kubernetes.features import FeatureGates

PUBLISHED = EXTERNAL_DATA / "simkube"
NODE = {
    "apiVersion": "v1",
    "kind": "Node",
    "metadata": {"name": "n"},
    "status": {"allocatable": {"cpu": "4", "memory": "8Gi", "pods": "9"}},
}
THREE_REPLICAS = {**DEPLOYMENT, "spec": {**DEPLOYMENT["spec"], "replicas": 3}}


@pytest.fixture
def trace(tmp_path):
    """Pod a runs from 5s to 35s, b never ends, and web has two pods, then three, then none."""
    lifecycles = {
        ("v1.Pod", "shop/a"): [{"Finished": [START + 5, START + 35]}],
        ("v1.Pod", "shop/b"): [{"Running": START + 25}],
    }
    return write_simkube_trace(
        tmp_path / "shop.sktrace",
        event(0, pod("a", nodeName="gone"), DEPLOYMENT, CRON_JOB),
        event(20, pod("b")),
        event(40, THREE_REPLICAS),
        event(60, deleted=[THREE_REPLICAS]),
        lifecycles=lifecycles,
    )


def pods_at(trace, seconds):
    time = None if seconds is None else seconds * SECOND
    cluster = ClusterSource((), (NODE,))
    return round_of(objects_at(trace, time), cluster, [], str(trace), FeatureGates())


PODS_BY_TIME = {
    "at the start": (0, ["a", "web-0", "web-1"]),
    "just before an arrival": (19, ["a", "web-0", "web-1"]),
    "at an arrival": (20, ["a", "b", "web-0", "web-1"]),
    "after a pod has ended": (35, ["b", "web-0", "web-1"]),
    "with the last version of a workload": (40, ["b", "web-0", "web-1", "web-2"]),
    "when a workload is deleted": (60, ["b"]),
    "one batch includes deleted pods": (None, ["a", "b", "web-0", "web-1", "web-2"]),
}


@pytest.mark.parametrize("seconds, names", PODS_BY_TIME.values(), ids=PODS_BY_TIME)
def test_round_has_pods_that_exist_at_given_time(trace, seconds, names):
    snapshot = pods_at(trace, seconds)
    assert sorted(item.name for item in snapshot.pods) == names
    assert not any(item.spec.node_name for item in snapshot.pods)
    assert [item.name for item in snapshot.nodes] == ["n"]
    assert snapshot.now.timestamp() == START + (60 if seconds is None else seconds)
    assert snapshot.notes[-1:] == ("not modelled: the trace's kind CronJob",)


def test_recreated_pod_is_not_treated_as_finished(tmp_path):
    """The first pod finished before the second was created."""
    trace = write_simkube_trace(
        tmp_path / "t.sktrace",
        event(0, pod("a")),
        event(20, deleted=[pod("a")]),
        event(40, pod("a")),
        lifecycles={("v1.Pod", "shop/a"): [{"Finished": [START, START + 10]}, {"Running": START + 41}]},
    )
    assert [[item.name for item in pods_at(trace, time).pods] for time in (5, 10, 40)] == [["a"], [], ["a"]]


def test_digest_covers_whole_file_at_any_time(trace):
    file_digest = hashlib.sha256(trace.read_bytes()).digest()
    assert scan(trace) == (file_digest, 60 * SECOND)
    assert objects_at(trace, 0).digest == objects_at(trace, None).digest == file_digest


def test_a_long_trace_is_read_event_by_event(tmp_path):
    """Memory holds only the objects that exist at one time."""
    heavy = pod("a")
    heavy["metadata"]["annotations"]["of/ballast"] = "x" * 100_000
    trace = write_simkube_trace(tmp_path / "t.sktrace", *(event(k, heavy) for k in range(100)))
    tracemalloc.start()
    try:
        assert len(objects_at(trace, 50 * SECOND).objects) == 1
        peak = tracemalloc.get_traced_memory()[1]
    finally:
        tracemalloc.stop()
    assert peak < trace.stat().st_size / 2


NAMELESS = {**pod("a"), "metadata": {"namespace": "shop"}}
REFUSED = {
    "an object without a name": (event(0, NAMELESS), "Pod: metadata.name: required in a trace"),
    "a pod that an API server would refuse": (event(0, pod("a", containers=[])), "spec.containers"),
}


@pytest.mark.parametrize("bad_event, message", REFUSED.values(), ids=REFUSED)
def test_invalid_trace_object_raises(tmp_path, bad_event, message):
    trace = write_simkube_trace(tmp_path / "t.sktrace", bad_event)
    with pytest.raises(InputError) as error:
        pods_at(trace, 0)
    assert str(error.value).startswith(str(trace))
    assert message in str(error.value)


@pytest.mark.parametrize(
    "name, seconds, pods",
    [
        ("bare-pods", 0, 1),
        ("bare-pods", 162, 1),
        ("bare-pods", None, 4),
        ("dsb-scaling", 0, 27),
        ("dsb-scaling", 1134, 42),
    ],
)
def test_round_of_published_trace_has_expected_pod_count(name, seconds, pods):
    file = PUBLISHED / f"{name}.sktrace"
    if not file.exists():
        pytest.skip(f"there are no traces of SimKube in {PUBLISHED}")
    assert len(pods_at(file, seconds).pods) == pods
