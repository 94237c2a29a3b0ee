"""Priority admission: pods and PodGroups get their priority fields from PriorityClasses."""

import pytest

from kubestow.models.errors import InputError
from kubestow.models.kubernetes.admission import PriorityClasses, admit
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.kubernetes.scheduling import PodGroup, PriorityClass


def priority_class(name, value, **fields):
    return PriorityClass.model_validate({"metadata": {"name": name}, "value": value, **fields})


def pod(**spec):
    return Pod.model_validate({"metadata": {"name": "p"}, "spec": spec})


GUARDED = priority_class(
    "guarded", 100, preemptionPolicy="Never", allowDisruptionByPriorityGreaterThanOrEqual=1000
)
DEFAULT = priority_class("usual", 7, globalDefault=True, preemptionPolicy="Never")
GUARD = "allow_disruption_by_priority_greater_than_or_equal"

CASES = [
    ("no class at all means 0", [], {}, (0, "PreemptLowerPriority", None, None)),
    ("the global default", [DEFAULT], {}, (7, "Never", None, "usual")),
    (
        "lowest of several default classes",
        [priority_class("top", 9, globalDefault=True), DEFAULT],
        {},
        (7, "Never", None, "usual"),
    ),
    (
        "the named class",
        [GUARDED, DEFAULT],
        {"priorityClassName": "guarded"},
        (100, "Never", 1000, "guarded"),
    ),
    (
        "a system class need not be in the input",
        [],
        {"priorityClassName": "system-node-critical"},
        (2_000_001_000, "PreemptLowerPriority", None, "system-node-critical"),
    ),
    ("an empty class name means no class", [DEFAULT], {"priorityClassName": ""}, (7, "Never", None, "usual")),
    (
        "an explicit priority overrides the default class",
        [DEFAULT],
        {"priority": 3},
        (3, "PreemptLowerPriority", None, None),
    ),
    (
        "an explicit priority overrides the named class",
        [GUARDED],
        {"priorityClassName": "guarded", "priority": 50},
        (50, "Never", 1000, "guarded"),
    ),
    (
        "the pod's own policy overrides the class, but its guard does not",
        [GUARDED],
        {
            "priorityClassName": "guarded",
            "preemptionPolicy": "PreemptLowerPriority",
            "allowDisruptionByPriorityGreaterThanOrEqual": 5,
        },
        (100, "PreemptLowerPriority", 1000, "guarded"),
    ),
    (
        "a missing class does not matter once the priority is set",
        [],
        {"priorityClassName": "gone", "priority": 4},
        (4, "PreemptLowerPriority", None, "gone"),
    ),
]


@pytest.mark.parametrize("classes, spec, expected", [row[1:] for row in CASES], ids=[row[0] for row in CASES])
def test_pod_gets_priority_fields_from_class(classes, spec, expected):
    admitted = admit(pod(**spec), PriorityClasses(classes)).spec
    assert (
        admitted.priority,
        admitted.preemption_policy,
        getattr(admitted, GUARD),
        admitted.priority_class_name,
    ) == expected


def test_missing_priority_class_raises():
    with pytest.raises(InputError, match=r"f.yaml: Pod default/p: spec.priorityClassName: there is no"):
        admit(pod(priorityClassName="gone"), PriorityClasses([]), "f.yaml")


def test_complete_pod_is_returned_unchanged():
    complete = pod(priority=1, preemptionPolicy="Never")
    assert admit(complete, PriorityClasses([DEFAULT])) is complete


@pytest.mark.parametrize(
    "classes, spec, priority",
    [
        pytest.param([], {}, None, id="unset without a default class"),
        pytest.param([DEFAULT], {}, 7, id="unset with a default class"),
        pytest.param([DEFAULT], {"priority": 0}, 0, id="an explicit 0 is kept"),
    ],
)
def test_pod_group_without_class_gets_default_priority(classes, spec, priority):
    group = PodGroup.model_validate({"metadata": {"name": "g"}, "spec": spec})
    assert admit(group, PriorityClasses(classes)).spec.priority == priority


def test_pod_group_gets_priority_from_class():
    group = PodGroup.model_validate({"metadata": {"name": "g"}, "spec": {"priorityClassName": "guarded"}})
    admitted = admit(group, PriorityClasses([GUARDED])).spec
    assert (admitted.priority, admitted.preemption_policy) == (100, "Never")
