"""Queueing hints for spread constraints with fallback criteria (KEP-3990)."""

from datetime import UTC, datetime

import pytest
from support.builders.core import pod

from kubestow.framework.hints.verdicts import judge
from kubestow.models.inputs.recordings import HintCase
from kubestow.models.kubernetes.config import KubeSchedulerConfiguration
from kubestow.models.kubernetes.features import FeatureGates

CREATED, REJECTED = "2026-03-01T08:00:00Z", "2026-03-01T08:10:00Z"
BOTH_CRITERIA = ("PreemptionFailed", "NodeProvisioningFailed")


def condition(kind, status, reason=None, at=REJECTED):
    return {"type": kind, "status": status, "reason": reason, "lastTransitionTime": at}


REJECTION = condition("PodScheduled", "False", "Unschedulable")
GATED = condition("PodScheduled", "False", "SchedulingGated")
PROVISIONING, PROVISIONING_FAILED = (
    condition("NodeProvisioningInProgress", status) for status in ("True", "False")
)


def pending_pod(*conditions, criteria=("NodeProvisioningFailed",), nominated=None):
    """Return a pod whose spread constraint has these fallback criteria; no criteria mean no constraint."""
    builder = pod("p").label(app="x")
    if criteria:
        builder = builder.spread("zone", fallback=criteria)

    def change(document):
        document["metadata"]["creationTimestamp"] = CREATED
        document["status"] |= {"conditions": list(conditions), "nominatedNodeName": nominated}

    return builder.changed(change).build()


def configuration(timeout=None, defaults=()):
    args = {
        "nodeProvisioningTimeout": timeout,
        "defaultConstraints": list(defaults),
        "defaultingType": "List",
    }
    set_args = {name: value for name, value in args.items() if value is not None}
    profile = {"pluginConfig": [{"name": "PodTopologySpread", "args": set_args}]}
    return KubeSchedulerConfiguration.model_validate({"profiles": [profile]})


DEFAULT_CONSTRAINT = {
    "maxSkew": 1,
    "topologyKey": "zone",
    "whenUnsatisfiable": "DoNotSchedule",
    "fallbackCriteria": ["NodeProvisioningFailed"],
}


@pytest.mark.parametrize(
    "old, new, queue",
    [
        pytest.param(
            pending_pod(REJECTION),
            pending_pod(REJECTION, PROVISIONING_FAILED),
            True,
            id="failed provisioning triggers fallback",
        ),
        pytest.param(
            pending_pod(REJECTION),
            pending_pod(REJECTION, PROVISIONING),
            False,
            id="provisioning in progress keeps it waiting",
        ),
        pytest.param(
            pending_pod(REJECTION, PROVISIONING),
            pending_pod(REJECTION, PROVISIONING_FAILED),
            True,
            id="provisioning that fails later triggers fallback",
        ),
        pytest.param(
            pending_pod(REJECTION, PROVISIONING_FAILED),
            pending_pod(REJECTION, PROVISIONING),
            False,
            id="the constraint is hard again",
        ),
        pytest.param(
            pending_pod(REJECTION, PROVISIONING_FAILED),
            pending_pod({**REJECTION, "message": "other"}, PROVISIONING_FAILED),
            False,
            id="earlier fallback does not requeue again",
        ),
        pytest.param(
            pending_pod(criteria=("PreemptionFailed",)),
            pending_pod(REJECTION, criteria=("PreemptionFailed",)),
            True,
            id="own rejection satisfies PreemptionFailed",
        ),
        pytest.param(
            pending_pod(criteria=("PreemptionFailed",)),
            pending_pod(GATED, criteria=("PreemptionFailed",)),
            False,
            id="scheduling gate is not a rejection",
        ),
        pytest.param(
            pending_pod(REJECTION, criteria=BOTH_CRITERIA, nominated="n"),
            pending_pod(REJECTION, PROVISIONING_FAILED, criteria=BOTH_CRITERIA, nominated="n"),
            False,
            id="all criteria have to hold",
        ),
        pytest.param(
            pending_pod(REJECTION, criteria=()),
            pending_pod(REJECTION, PROVISIONING_FAILED, criteria=()),
            False,
            id="no criteria",
        ),
    ],
)
def test_status_update_requeues_pod_when_fallback_starts(old, new, queue):
    case = HintCase("case", "PodTopologySpread", old, old, new)
    assert judge(case).queue == queue
    assert not judge(case, FeatureGates.parse("PodTopologySpreadFallbackMode=false")).queue


def test_default_constraint_fallback_requeues_pod():
    old, new = pending_pod(REJECTION, criteria=()), pending_pod(REJECTION, PROVISIONING_FAILED, criteria=())
    settings = configuration(defaults=[DEFAULT_CONSTRAINT])
    assert judge(HintCase("case", "PodTopologySpread", old, old, new, configuration=settings)).queue


def time_case(item, now, **settings):
    moment = datetime.fromisoformat(now).astimezone(UTC)
    scheduler_configuration = configuration(**settings)
    return HintCase(
        "case", "PodTopologySpread", item, None, None, time=moment, configuration=scheduler_configuration
    )


@pytest.mark.parametrize(
    "item, now, queue",
    [
        pytest.param(pending_pod(REJECTION), "2026-03-01T08:14:59Z", False, id="timeout starts at rejection"),
        pytest.param(pending_pod(REJECTION), "2026-03-01T08:15:00Z", True, id="timeout reached"),
        pytest.param(
            pending_pod(REJECTION, PROVISIONING), "2026-03-01T09:00:00Z", False, id="provisioning in progress"
        ),
        pytest.param(
            pending_pod(REJECTION, PROVISIONING_FAILED),
            "2026-03-01T09:00:00Z",
            False,
            id="already requeued by status",
        ),
        pytest.param(pending_pod(), "2026-03-01T09:00:00Z", False, id="creation time does not start timeout"),
        pytest.param(pending_pod(GATED), "2026-03-01T09:00:00Z", False, id="gated time does not count"),
        pytest.param(
            pending_pod(REJECTION, criteria=("PreemptionFailed",)),
            "2026-03-01T09:00:00Z",
            False,
            id="another criterion",
        ),
    ],
)
def test_provisioning_timeout_requeues_pod(item, now, queue):
    case = time_case(item, now, timeout="5m")
    assert judge(case).queue == queue
    assert not judge(case, FeatureGates.parse("PodTopologySpreadFallbackMode=false")).queue
    assert not judge(time_case(item, now)).queue


def test_provisioning_timeout_applies_to_default_constraints():
    item = pending_pod(REJECTION, criteria=())
    assert judge(time_case(item, "2026-03-01T08:15:00Z", timeout="5m", defaults=[DEFAULT_CONSTRAINT])).queue
