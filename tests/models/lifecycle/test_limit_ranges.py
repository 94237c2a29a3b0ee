"""The bounds of a LimitRange."""

import pytest

from kubestow.models.kubernetes.admission_policies import LimitRange
from kubestow.models.kubernetes.pod import Pod
from kubestow.models.lifecycle.limit_ranges import range_violations


@pytest.mark.parametrize("limits, rejected", [({}, False), ({"cpu": 1}, True), ({"cpu": 2}, False)])
def test_a_pods_total_limit_must_reach_the_minimum_too(limits, rejected):
    containers = [
        {"name": "main", "resources": {"requests": {"cpu": 4}}},
        {"name": "sidecar", "resources": {"limits": limits}},
    ]
    pod = Pod.model_validate({"spec": {"containers": containers}})
    bounds = LimitRange.model_validate({"spec": {"limits": [{"type": "Pod", "min": {"cpu": 2}}]}})
    assert any(range_violations(pod, [bounds])) == rejected
