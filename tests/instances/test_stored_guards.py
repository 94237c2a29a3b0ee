"""A stored pod does not silently take a guard that its PriorityClass gained later (KEP-4664)."""

from kubestow.instances.manifests import snapshot_of

GUARD = "allowDisruptionByPriorityGreaterThanOrEqual"
CLASS = {
    "apiVersion": "scheduling.k8s.io/v1",
    "kind": "PriorityClass",
    "metadata": {"name": "low"},
    "value": 1,
    GUARD: 9,
}


def stored(name, **spec):
    spec |= {"containers": [{"name": "main"}], "priority": 1, "priorityClassName": "low"}
    return {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": name, "uid": name}, "spec": spec}


def guards_and_notes(*pods):
    snapshot = snapshot_of([CLASS, *pods])
    guards = [pod.spec.allow_disruption_by_priority_greater_than_or_equal for pod in snapshot.pods]
    return guards, [note for note in snapshot.notes if GUARD in note]


def test_stored_pod_keeps_no_guard_if_its_cluster_has_the_feature():
    assert guards_and_notes(stored("old"), stored("new", **{GUARD: 9})) == ([None, 9], [])


def test_stored_pods_of_a_cluster_without_the_feature_take_their_class_guard_with_a_note():
    guards, [note] = guards_and_notes(stored("old"))
    assert guards == [9]
    assert note.endswith("only to new pods: low")
