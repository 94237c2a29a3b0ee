"""Functions of earlier releases, called through their released paths."""

import math
from dataclasses import replace

import pytest
from support.builders.core import pod
from support.builders.ecosystem import nodes, obj, pods

from kubestow.api import legacy
from kubestow.commands.inputs import notes_of, with_notes
from kubestow.encoders.build import build_problem
from kubestow.framework.build import build_cluster
from kubestow.instances.generators.device_objects import device_class, resource_slice
from kubestow.instances.manifests import snapshot_of
from kubestow.solver.deadline import OutOfTime, until, use_clock
from kubestow.solver.device_relations import device_relations
from kubestow.solver.model.interrupts import run_or_leave
from kubestow.solver.options import SolveOptions
from kubestow.solver.volume_relations import volume_relations
from kubestow.solver.why.clock import LEAST, Clock


def test_notes_helpers_return_snapshot_notes():
    snapshot = snapshot_of([*nodes(a1x=1), obj("v1", "ConfigMap", "c")])
    assert notes_of(snapshot)[0].endswith("1 ConfigMap")
    assert with_notes({"a": 1}, snapshot) == {"a": 1}
    assert with_notes({"a": 1}, replace(snapshot, notes=("n",))) == {"a": 1, "notes": ["n"]}


def test_until_forwards_progress_and_raises_after_deadline():
    updates = []
    until(math.inf, lambda *update: updates.append(update))("pods", 1, 2)
    assert updates == [("pods", 1, 2)]
    with pytest.raises(OutOfTime):
        until(-math.inf)("pods")


def test_clock_divides_remaining_time():
    now = 0.0
    with use_clock(lambda: now):
        clock = Clock(SolveOptions(time_limit=10))
        now = 4.0
        assert (clock.left, clock.options(0.5).time_limit) == (6, 3)
        now = 11.0
        assert clock.options().time_limit == LEAST


def test_run_or_leave_returns_result_or_raises_interrupt(monkeypatch):
    assert run_or_leave(lambda: 7, lambda: None) == 7
    monkeypatch.setattr(legacy, "run_interruptibly", lambda work, stop: (work(), True))
    with pytest.raises(KeyboardInterrupt):
        run_or_leave(lambda: 7, lambda: None)


def test_device_relations_lists_classes_sharing_claim():
    request = {"name": "gpu", "exactly": {"deviceClassName": "gpu", "adminAccess": True}}
    objects = [
        *nodes(a1x=2),
        device_class("gpu", "gpu.example.com"),
        resource_slice("s", "a1x", "gpu.example.com", devices=[{"name": "d"}]),
        obj("resource.k8s.io/v1", "ResourceClaim", "c", devices={"requests": [request]}),
        *pods("p", 2, resourceClaims=[{"name": "c", "resourceClaimName": "c"}]),
    ]
    problem = build_problem(build_cluster(snapshot_of(objects)))
    assert problem.classes
    assert device_relations(problem) == (list(problem.classes), [])
    assert device_relations(build_problem(build_cluster(snapshot_of(nodes(a1x=1))))) == ([], [])


def test_volume_relations_link_competing_classes():
    storage = {"provisioner": "kubernetes.io/no-provisioner", "volumeBindingMode": "WaitForFirstConsumer"}
    objects = [*nodes(a1x=2), obj("storage.k8s.io/v1", "StorageClass", "local") | storage]
    for name, modes in (("a", ["ReadWriteOnce", "ReadWriteMany"]), ("b", ["ReadWriteOnce"])):
        spec, size = {"storageClassName": "local", "accessModes": modes}, {"storage": "1Gi"}
        objects += [
            obj("v1", "PersistentVolume", name, capacity=size, hostPath={"path": "/d"}, **spec)
            | {"status": {"phase": "Available"}},
            obj("v1", "PersistentVolumeClaim", name, resources={"requests": size}, **spec),
            *pods(name, 1, volumes=[{"name": "v", "persistentVolumeClaim": {"claimName": name}}]),
        ]
    problem = build_problem(build_cluster(snapshot_of(objects)))
    a, b = problem.classes
    assert list(volume_relations(problem)) == [(a, [a, b], []), (b, [a, b], [])]


@pytest.mark.parametrize(
    "old, new, args",
    [
        ("wish_nodes", "prefer_nodes", (5, "zone", "In", "z1")),
        ("wish_beside", "prefer_affinity", (5, "zone", {"app": "web"})),
        ("wish_apart", "prefer_anti", (5, "zone", {"app": "web"})),
    ],
)
def test_earlier_builder_method_builds_same_pod(old, new, args):
    assert getattr(pod("p"), old)(*args).build() == getattr(pod("p"), new)(*args).build()
