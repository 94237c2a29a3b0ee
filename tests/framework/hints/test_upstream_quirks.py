"""Gaps and quirks of upstream's queueing hints, which kubestow must reproduce.

A hint decides whether a change from `old` to `new` requeues a pending pod that the plugin rejected. An `old`
of None is a creation, and a `new` of None a deletion.
"""

import pytest
from support.builders.changes import Queue, events, hint, with_uid
from support.builders.core import node, pod

QUEUE, SKIP = "Queue", "QueueSkip"
INVALID_SELECTOR = {"matchExpressions": [{"key": "a", "operator": "In", "values": []}]}


def row(expected, plugin, pending_pod, old=None, new=None, *, description):
    return pytest.param(expected, plugin, pending_pod, old, new, id=description)


def pod_with_label_key(**labels):
    return pod("me").label(labels).spread("zone", select={"app": "web"}, match_label_keys=["v"])


NOMINATED = pod("gone").label(app="web").host_port(80).claim("c").nominated("n")
WEB = pod("other").label(app="web").on("n")
ANTI_AFFINITY_POD = pod("me").anti("zone", {"app": "web"})
SPREAD = pod("me").label(app="web").spread("zone")
OTHER_NAMESPACE_POD = pod("other", namespace="team-a").label(app="web").on("n")
TAINTED = node("n", cpu="1", zone="z1").taint("k")
UNTAINTED = node("n", cpu="1", zone="z1")


@pytest.mark.parametrize(
    "expected, plugin, pending_pod, old, new",
    [
        row(
            QUEUE,
            "InterPodAffinity",
            ANTI_AFFINITY_POD,
            WEB,
            WEB.label(app="db"),
            description="a pod that stops matching the only anti-affinity term requeues",
        ),
        *(
            row(
                QUEUE,
                plugin,
                pod("me").req(cpu="64"),
                UNTAINTED,
                TAINTED,
                description=f"any taint change requeues a pod that {plugin} rejected",
            )
            for plugin in (
                "NodeName",
                "NodePorts",
                "NodeResourcesFit",
                "NodeAffinity",
                "InterPodAffinity",
                "VolumeRestrictions",
                "VolumeBinding",
                "VolumeZone",
                "DynamicResources",
            )
        ),
        row(
            SKIP,
            "NodeVolumeLimits",
            pod("me").claim("c"),
            UNTAINTED,
            TAINTED,
            description="a taint change does not requeue a pod that NodeVolumeLimits rejected",
        ),
        row(
            SKIP,
            "InterPodAffinity",
            pod("me").affinity("zone", {"app": "web"}, namespace_selector={"team": "a"}),
            None,
            OTHER_NAMESPACE_POD,
            description="a namespace selector that requires a label selects no namespace",
        ),
        row(
            QUEUE,
            "InterPodAffinity",
            pod("me").affinity("zone", {"app": "web"}, namespace_selector={}),
            None,
            OTHER_NAMESPACE_POD,
            description="an empty namespace selector selects every namespace",
        ),
        row(
            QUEUE,
            "InterPodAffinity",
            pod("me").affinity(
                "zone",
                {"app": "web"},
                namespace_selector={"matchExpressions": [{"key": "team", "operator": "DoesNotExist"}]},
            ),
            None,
            OTHER_NAMESPACE_POD,
            description="a DoesNotExist namespace selector selects every namespace",
        ),
        row(
            QUEUE,
            "InterPodAffinity",
            pod("me").affinity("zone", {"app": "web"}, namespaces=["team-a"]),
            None,
            OTHER_NAMESPACE_POD,
            description="listed namespaces are selected",
        ),
        row(
            SKIP,
            "InterPodAffinity",
            pod("me"),
            WEB.anti("zone", {}),
            None,
            description="a pod without terms is not requeued when the pod that blocked it is deleted",
        ),
        row(
            SKIP,
            "InterPodAffinity",
            pod("me"),
            None,
            UNTAINTED,
            description="a pod without terms is not requeued by a new node",
        ),
        row(
            QUEUE,
            "InterPodAffinity",
            pod("me"),
            UNTAINTED,
            TAINTED,
            description="a pod without terms is requeued by a taint change",
        ),
        row(
            SKIP,
            "InterPodAffinity",
            ANTI_AFFINITY_POD.anti("zone", {"tier": "front"}),
            WEB,
            None,
            description="a deleted pod that matches one of two anti-affinity terms does not requeue",
        ),
        row(
            QUEUE,
            "InterPodAffinity",
            ANTI_AFFINITY_POD.anti("zone", {"tier": "front"}),
            WEB.label(tier="front"),
            None,
            description="a deleted pod that matches both anti-affinity terms requeues",
        ),
        *(
            row(
                expected,
                plugin,
                pending_pod,
                NOMINATED,
                None,
                description=f"{plugin} and a nominated pod that is deleted: {expected}",
            )
            for expected, plugin, pending_pod in (
                (QUEUE, "NodeResourcesFit", pod("me")),
                (QUEUE, "NodePorts", pod("me").host_port(80)),
                (QUEUE, "VolumeRestrictions", pod("me").claim("c")),
                (QUEUE, "NodeVolumeLimits", pod("me").claim("c")),
                (SKIP, "InterPodAffinity", ANTI_AFFINITY_POD),
                (SKIP, "PodTopologySpread", SPREAD),
            )
        ),
        row(
            QUEUE,
            "NodeResourcesFit",
            pod("me").nominated("n"),
            pod("me").nominated("n"),
            pod("me"),
            description="losing its nomination requeues a pod",
        ),
        row(
            SKIP,
            "NodeUnschedulable",
            pod("me"),
            TAINTED.cordoned(),
            UNTAINTED.cordoned(),
            description="removing the taint of a cordoned node does not requeue",
        ),
        row(
            QUEUE,
            "NodeUnschedulable",
            pod("me"),
            TAINTED.cordoned(),
            TAINTED,
            description="uncordoning requeues although the taint stays",
        ),
        *(
            row(
                QUEUE,
                "TaintToleration",
                old,
                old,
                new,
                description=f"a pod is requeued when a toleration {verb}",
            )
            for verb, old, new in (
                ("is added", pod("me"), pod("me").tolerate("k")),
                ("is removed", pod("me").tolerate("k"), pod("me")),
                ("of a soft taint is added", pod("me"), pod("me").tolerate("k", effect="PreferNoSchedule")),
            )
        ),
        row(
            SKIP,
            "TaintToleration",
            pod("me").tolerate("k"),
            pod("me").tolerate("k"),
            pod("me").tolerate("j"),
            description="replacing a toleration does not requeue",
        ),
        row(
            SKIP,
            "PodTopologySpread",
            SPREAD,
            SPREAD,
            SPREAD.tolerate("k"),
            description="a new toleration does not requeue if the spread constraint ignores taints",
        ),
        row(
            QUEUE,
            "PodTopologySpread",
            pod("me").label(app="web").spread("zone", node_taints="Honor"),
            pod("me").label(app="web").spread("zone", node_taints="Honor"),
            pod("me").label(app="web").spread("zone", node_taints="Honor").tolerate("k"),
            description="a new toleration requeues if the spread constraint honors taints",
        ),
        row(
            QUEUE,
            "PodTopologySpread",
            pod("me"),
            None,
            node("n").without("hostname"),
            description="a pod without constraints is requeued by any new node",
        ),
        row(
            SKIP,
            "PodTopologySpread",
            pod("me").label(app="web"),
            WEB,
            None,
            description="a pod without constraints is not requeued by a deleted pod",
        ),
        row(
            QUEUE,
            "PodTopologySpread",
            pod("me").spread("zone", when="ScheduleAnyway"),
            None,
            node("n"),
            description="a pod with only soft constraints is requeued by any new node",
        ),
        row(
            SKIP,
            "PodTopologySpread",
            pod("me").spread("zone", select=None),
            WEB,
            None,
            description="a constraint without a selector matches no deleted pod",
        ),
        row(
            QUEUE,
            "PodTopologySpread",
            SPREAD,
            UNTAINTED,
            TAINTED.cordoned(),
            description="cordoning and tainting a node requeues a pod with a spread constraint",
        ),
        row(
            QUEUE,
            "PodTopologySpread",
            pod_with_label_key(app="web", v="1"),
            pod_with_label_key(app="web", v="1"),
            pod_with_label_key(app="web", v="2"),
            description="a changed matchLabelKeys value requeues a pod that matches its own selector",
        ),
        row(
            SKIP,
            "PodTopologySpread",
            pod_with_label_key(app="db", v="1"),
            pod_with_label_key(app="db", v="1"),
            pod_with_label_key(app="db", v="2"),
            description="a changed matchLabelKeys value does not requeue a pod outside its selector",
        ),
        *(
            row(
                SKIP,
                plugin,
                pending_pod,
                WEB,
                WEB.terminating(),
                description=f"a pod that begins to terminate requeues nothing that {plugin} rejected",
            )
            for plugin, pending_pod in (("NodeResourcesFit", pod("me")), ("PodTopologySpread", SPREAD))
        ),
        row(
            QUEUE,
            "NodeResourcesFit",
            pod("me").select(zone="z9"),
            pod("other").on("n"),
            None,
            description="a deleted pod requeues even a pod that cannot use its node",
        ),
        row(
            SKIP,
            "NodeResourcesFit",
            pod("me").req(cpu="2"),
            None,
            node("n", cpu="1"),
            description="a new node that is too small does not requeue",
        ),
        row(
            SKIP,
            "NodeResourcesFit",
            pod("me").req(cpu="1"),
            pod("other").req(memory="2Gi").on("n"),
            pod("other").req(memory="1Gi").on("n"),
            description="a scale-down of a resource that the pod does not request does not requeue",
        ),
        row(
            QUEUE,
            "NodeResourcesFit",
            pod("me").req(memory="1Gi"),
            pod("other").req(memory="2Gi").on("n"),
            pod("other").req(memory="1Gi").on("n"),
            description="a scale-down of a resource that the pod requests requeues",
        ),
        row(
            QUEUE,
            "NodeAffinity",
            pod("me").nodes("zone", "In"),
            None,
            UNTAINTED,
            description="a term without values cannot be parsed, so the pod is requeued",
        ),
        row(
            QUEUE,
            "NodeAffinity",
            pod("me").nodes("zone", "In").nodes("zone", "In", "z1"),
            None,
            UNTAINTED,
            description="an invalid term next to a matching one requeues",
        ),
        row(
            QUEUE,
            "InterPodAffinity",
            pod("me").affinity("zone", INVALID_SELECTOR),
            None,
            WEB,
            description="a pod affinity term without values cannot be parsed",
        ),
        row(
            QUEUE,
            "PodTopologySpread",
            pod("me").spread("zone", select=INVALID_SELECTOR),
            None,
            UNTAINTED,
            description="a spread constraint without values cannot be parsed",
        ),
        row(
            SKIP,
            "DefaultPreemption",
            pod("me"),
            WEB,
            None,
            description="DefaultPreemption registers for pod deletions but skips them",
        ),
    ],
)
def test_hint_reproduces_upstream_quirk(expected, plugin, pending_pod, old, new):
    assert hint(plugin, pending_pod, old, new) == expected


def test_uncordon_with_taint_removal_produces_two_taint_events():
    assert events(TAINTED.cordoned(), UNTAINTED) == ["NodeUpdateNodeTaint", "NodeUpdateNodeTaint"]


def test_cordon_without_taint_produces_no_event():
    assert events(UNTAINTED, UNTAINTED.cordoned()) == []


def test_replaced_toleration_is_general_update():
    assert events(pod("me").tolerate("k"), pod("me").tolerate("j")) == ["UnschedulablePodUpdate"]


def test_termination_start_is_general_update():
    assert events(WEB, WEB.terminating()) == ["AssignedPodUpdate"]


@pytest.mark.parametrize("change", [lambda p: p.label(app="db"), lambda p: p.tolerate("k")])
def test_assigned_pod_update_is_offered_across_namespaces(change):
    """The hints of a pending pod are called whichever plugin rejected it and whatever its namespace."""
    queue = Queue(with_uid(pod("me", namespace="far").anti("zone", {"app": "web"}, namespaces=["default"])))
    queue.rejected("InterPodAffinity", "TaintToleration")
    queue.change(WEB, change(WEB))
    assert queue.queue.counts.hints
