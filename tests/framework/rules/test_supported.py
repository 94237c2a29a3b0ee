"""Which inputs and profiles are refused as unsupported."""

import pytest
from support.builders.core import cluster, node, pod
from support.builders.devices import claim, device_class, pod_with_claims, request
from support.runners.filters import profile

from kubestow.framework.build import build_cluster
from kubestow.framework.rules.supported import require_supported, unsupported
from kubestow.framework.runs.trace import trace
from kubestow.models.errors import KubestowError


def spec(**fields):
    return pod("p").changed(lambda d: d["spec"].update(fields))


DEVICE_POD = spec(resourceClaims=[{"name": "gpu", "resourceClaimName": "c"}])


@pytest.mark.parametrize(
    "p",
    [
        pytest.param(pod("p"), id="an ordinary pod"),
        pytest.param(
            spec(volumes=[{"name": "data", "persistentVolumeClaim": {"claimName": "c"}}]),
            id="volumes are supported",
        ),
        pytest.param(pod("p").member("g"), id="pod groups are supported"),
        pytest.param(pod("p").replica("w", "g"), id="Workload groups are supported"),
        pytest.param(DEVICE_POD, id="devices are supported"),
    ],
)
def test_default_profile_supports_pod_features(p):
    assert unsupported(build_cluster(cluster(node("a"), p))) == []


NEVER_RESERVED = profile(reserve={"disabled": [{"name": "DynamicResources"}]})


def test_profile_without_device_reserve_is_unsupported():
    objects = (node("a"), device_class(), claim("c", request("r")), pod_with_claims("p", "c"))
    snapshot = cluster(*objects, name="dump", configuration=NEVER_RESERVED)
    message_start = (
        "KubeSchedulerConfiguration: profile default-scheduler: plugins.reserve: DynamicResources is off here"
    )
    [text] = unsupported(build_cluster(snapshot))
    assert text.startswith(message_start)
    with pytest.raises(KubestowError, match=rf"^dump: {message_start}"):
        trace(snapshot)
    require_supported(build_cluster(cluster(node("a"), pod("p"), configuration=NEVER_RESERVED)))
