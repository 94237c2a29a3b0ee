"""The support tables of HAMi and Karpenter."""

from typing import Final

from .table import Names, Project

HAMI: Final = Project(
    name="HAMi",
    version="2.10",
    domains=("hami.io",),
    scheduler="hami-scheduler",
    keys=Names(
        modelled="hami.io/{node-nvidia-register vgpu-devices-allocated device-cordon}",
        partial="hami.io/vgpu-mig-allocations",
        harmless="""hami.io/{bind-phase bind-time device-scoring-weights mutex.lock node-handshake*
            node-nvidia-score node-scheduler-policy scheduler-role vgpu-node vgpu-time webhook
            *-devices-to-allocate}""",
        unmodelled="""nvidia.com/{use-gputype nouse-gputype use-gpuuuid nouse-gpuuuid numa-bind vgpu-mode}
            hami.io/{gpu-scheduler-policy *use-*-uuid *-allocated node-*register*}""",
        neutral={
            "hami.io/gpu-scheduler-policy": ("binpack", "spread", "topology-aware"),
            "nvidia.com/numa-bind": ("false",),
        },
    ),
)

KARPENTER: Final = Project(
    name="Karpenter",
    version="1.14",
    domains=("karpenter.sh",),
    fields={
        "NodePool.karpenter.sh": Names(
            modelled="""limits replicas disruption.{consolidateAfter consolidationPolicy
                budgets.{nodes reasons}} template.{metadata
                spec.{requirements.{key operator values minValues} taints.{key value effect}}}""",
            # The catalogue of instance types stands for the node class.
            harmless="""weight disruption.{expireAfter budgets.{duration schedule}} template.spec.{expireAfter
                terminationGracePeriod nodeClassRef.{apiVersion group kind name} taints.timeAdded
                startupTaints.{key value effect timeAdded}}""",
        )
    },
    keys=Names(
        modelled="karpenter.sh/{nodepool capacity-type do-not-disrupt}",
        harmless="""compatibility.karpenter.sh/* test.karpenter.sh/*
            karpenter.sh/{capacity-buffer-{fake-pod name namespace}
            discovery disrupted do-not-sync-taints initialized managed-by nodeclaim-min-values-relaxed
            nodeclaim-termination-timestamp nodepool-hash nodepool-hash-version provisioner-name registered
            requested-dra-drivers reservation-id stored-version-migrated unregistered}""",
        unmodelled="karpenter.sh/{capacity-overlay-applied price-overlay-applied}",
    ),
    kinds=Names(
        harmless="NodeClaim.karpenter.sh *.test.karpenter.sh",
        unmodelled="NodeOverlay.karpenter.sh CapacityBuffer.autoscaling.x-k8s.io",
    ),
)
