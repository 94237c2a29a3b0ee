"""The support tables of Kueue, Volcano, KAI and coscheduling."""

from typing import Final

from .table import Names, Project

_QUOTAS: Final = """resourceGroups.{coveredResources
    flavors.{name resources.{name nominalQuota borrowingLimit lendingLimit}}}"""

KUEUE: Final = Project(
    name="Kueue",
    version="0.19",
    domains=("kueue.x-k8s.io",),
    fields={
        "Workload.kueue.x-k8s.io": Names(
            modelled="""active priority queueName podSets.{name count minCount template
                topologyRequest.{required preferred unconstrained podSetGroupName podSetSliceSize
                podSetSliceRequiredTopology podsetSliceRequiredTopologyConstraints.{size topology}}}""",
            harmless="""maximumExecutionTimeSeconds priorityClass{Name Source Ref.{group kind name}}
                podSets.topologyRequest.{podIndexLabel subGroupCount subGroupIndexLabel}""",
            unmodelled="preemptionGates",
        ),
        "LocalQueue.kueue.x-k8s.io": Names(
            modelled="clusterQueue stopPolicy",
            harmless="fairSharing.weight",  # it counts only under the ClusterQueue's admissionScope
        ),
        "ClusterQueue.kueue.x-k8s.io": Names(
            modelled=_QUOTAS
            + """ cohort cohortName namespaceSelector stopPolicy preemption.{withinClusterQueue
                reclaimWithinCohort borrowWithinCohort.{policy maxPriorityThreshold}}""",
            partial="""admissionChecks admissionChecksStrategy.admissionChecks.{name onFlavors}
                fairSharing.weight queueingStrategy flavorFungibility.{preference whenCanPreempt}""",
            harmless="flavorFungibility.whenCanBorrow",
            unmodelled="admissionScope.admissionMode concurrentAdmissionPolicy",
            neutral={"admissionScope.admissionMode": ("NoAdmissionFairSharing",)},
        ),
        "Cohort.kueue.x-k8s.io": Names(modelled=f"{_QUOTAS} parentName", partial="fairSharing.weight"),
        "ResourceFlavor.kueue.x-k8s.io": Names(
            modelled="""nodeLabels topologyName nodeTaints.{key value effect}
                tolerations.{key operator value effect tolerationSeconds}""",
            harmless="nodeTaints.timeAdded",
        ),
        "Topology.kueue.x-k8s.io": Names(modelled="levels.nodeLabel"),
        "WorkloadPriorityClass.kueue.x-k8s.io": Names(),
    },
    keys=Names(
        modelled="""kueue.x-k8s.io/{queue-name workload prebuilt-workload-name priority-class podset role-hash
            admission-gated-by pod-group-name pod-group-total-count job-min-parallelism elastic-job
            workload-slice-name podset-{group-name required-topology preferred-topology unconstrained-topology
            slice-size slice-required-topology slice-required-topology-constraints}}""",
        harmless="""provreq.kueue.x-k8s.io/* kueue.x-k8s.io/{auto-generated cluster-queue-name managed tas
            local-queue-name component-workload-index is-group-workload job-completions-equal-parallelism
            job-owner-gvk job-owner-name job-uid max-exec-time-seconds multikueue-origin multikueue-origin-uid
            multikueue-worker-workload-pod pod-group-pod-index pod-group-pod-index-label pod-group-serving
            pod-index-offset pod-suspending-parent raycluster-generation raycluster-podset-replica-sizes
            retriable-in-group safe-to-forcefully-delete safe-to-forcefully-terminate stopping
            workload-slice-replacement-for}""",
        unmodelled="""kueue.x-k8s.io/{concurrent-admission-parent pod-group-fast-admission priority-boost
            workload-allowed-resource-flavors}""",
        neutral={
            "kueue.x-k8s.io/priority-boost": ("0",),
            "kueue.x-k8s.io/pod-group-fast-admission": ("false",),
        },
    ),
    kinds=Names(
        # These act only through the admission checks of a ClusterQueue.
        harmless="""AdmissionCheck.kueue.x-k8s.io ProvisioningRequestConfig.kueue.x-k8s.io
            MultiKueueCluster.kueue.x-k8s.io MultiKueueConfig.kueue.x-k8s.io *.visibility.kueue.x-k8s.io"""
    ),
)

_NETWORK: Final = " networkTopology.{mode highestTierAllowed highestTierName} "

VOLCANO: Final = Project(
    name="Volcano",
    version="1.15",
    domains=("volcano.sh",),
    scheduler="volcano",
    fields={
        "Job.batch.volcano.sh": Names(
            modelled=f"""minAvailable priorityClassName queue schedulerName volumes.volumeClaimName {_NETWORK}
                policies.{{action event events}} tasks.{{name replicas minAvailable template
                policies.{{action event events}}
                partitionPolicy.{{minPartitions partitionSize {_NETWORK}}}}}""",
            partial="volumes.volumeClaim",
            harmless="""maxRetry minSuccess plugins runningEstimate ttlSecondsAfterFinished volumes.mountPath
                policies.{exitCode timeout}
                tasks.{maxRetry partitionPolicy.totalPartitions policies.{exitCode timeout}}""",
            unmodelled="tasks.{dependsOn topologyPolicy}",
            neutral={"tasks.topologyPolicy": ("none",)},
        ),
        "PodGroup.scheduling.volcano.sh": Names(
            modelled=f"""minMember minTaskMember priorityClassName queue {_NETWORK}
                subGroupPolicy.{{name labelSelector matchLabelKeys minSubGroups subGroupSize {_NETWORK}}}""",
            partial="minResources",
        ),
        "Queue.scheduling.volcano.sh": Names(
            modelled="capability parent",
            partial="deserved guarantee.resource priority reclaimable weight",
            harmless="type extendClusters.{capacity name weight}",
            unmodelled="affinity dequeueStrategy",
            neutral={"dequeueStrategy": ("traverse",)},
        ),
        "HyperNode.topology.volcano.sh": Names(
            modelled="tier tierName members.{type selector.{exactMatch.name regexMatch.pattern labelMatch}}"
        ),
    },
    keys=Names(
        modelled="""scheduling.k8s.io/group-name
            scheduling.volcano.sh/{group-name group-min-member queue-name}
            volcano.sh/{task-spec partition-id preemptable job-name job-namespace node-vgpu-register
            vgpu-ids-new}""",
        partial="volcano.sh/{hierarchy hierarchy-weights}",
        harmless="""volcano.sh/{bind-phase bind-time burst-name closed-by-parent colocation colocation-config
            colocation-config-name controller-out-of-sync createdByJobFlow createdByJobTemplate
            cronjob-scheduled-timestamp devices-to-allocate enable-quota-burst quota-burst-time
            *evicting-*-watermark gpu-index job-allocated-hypernode job-retry-count job-type job-version
            network-bandwidth-rate network-topology-source node-vgpu-handshake nodegroup-name predicate-time
            qos-level queue-name resource-strategy-scoring-type resource-strategy-weight
            scheduling-priority scheduling-priority-reason scheduling-priority-timestamp task-index
            task-priority task-topology-task-order template-uid topology-decision vgpu-node vgpu-time}""",
        unmodelled="""scheduling.volcano.sh/{group-min-resources queue-allocation-gate} node.volcano.sh/warmup
            volcano.sh/{cooldown-time forward-cluster job-forwarding gpu-unhealthy-ids jdb-max-unavailable
            jdb-min-available network-topology-highest-tier network-topology-mode nodegroup-resource-limits
            numa-topology-policy offline-job-evicting oversubscription oversubscription-{cpu memory types}
            resource-group revocable-zone silo-resource sla-waiting-time task-topology task-topology-affinity
            task-topology-anti-affinity vgpu-{mode use-gpuuuid nouse-gpuuuid podgroup-policy}}""",
        neutral={
            "volcano.sh/numa-topology-policy": ("none",),
            "volcano.sh/oversubscription": ("false",),
            "volcano.sh/offline-job-evicting": ("false",),
        },
    ),
    kinds=Names(
        modelled="CronJob.batch.volcano.sh JobFlow.flow.volcano.sh JobTemplate.flow.volcano.sh",
        # A Numatopology acts through a pod's topology policy.
        harmless="""Command.bus.volcano.sh ColocationConfiguration.config.volcano.sh
            Numatopology.nodeinfo.volcano.sh""",
        unmodelled="NodeShard.shard.volcano.sh",
    ),
)

_KAI_GROUP: Final = (
    "minMember minSubGroup topologyConstraint.{topology requiredTopologyLevel preferredTopologyLevel}"
)

KAI: Final = Project(
    name="KAI",
    version="0.17",
    domains=("kai.scheduler", "scheduling.run.ai"),
    scheduler="kai-scheduler",
    fields={
        "PodGroup.scheduling.run.ai": Names(
            modelled=f"""preemptibility preemptionDelay priorityClassName queue {_KAI_GROUP}
                subGroups.{{name parent {_KAI_GROUP}}}""",
            harmless="markUnschedulable stalenessGracePeriod backoffLimit completions parallelism",
            unmodelled="schedulingBackoff",
            neutral={"schedulingBackoff": (-1,)},
        ),
        "Queue.scheduling.run.ai": Names(
            modelled="parentQueue resources.{cpu.{quota limit} gpu.{quota limit} memory.{quota limit}}",
            partial="""preemptMinRuntime reclaimMinRuntime priority
                resources.{cpu.overQuotaWeight gpu.overQuotaWeight memory.overQuotaWeight}""",
            harmless="displayName",
        ),
        "Topology.kai.scheduler": Names(modelled="levels.{nodeLabel alias}"),
    },
    keys=Names(
        modelled="""pod-group-name gpu-fraction gpu-memory gpu-fraction-num-devices
            nvidia.com/container.*.gpu-memory.{request limit} kai.scheduler/{queue node-pool subgroup-name
            batch-min-member preemptibility preemption-delay last-eviction-timestamp topology
            topology-required-placement topology-preferred-placement}""",
        partial="kai.scheduler/skip-podgrouper",
        harmless="""kai.scheduler/{accounting last-start-timestamp numa-placement-observed
            numa-placement-predicted stale-podgroup-timestamp staleness-grace-period task-priority
            top-owner-metadata type segment-topology-preferred-placement}""",
        unmodelled="""nvidia.com/container.*.gpu-compute.mode
            kai.scheduler/{segment-size segment-topology-required-placement}""",
        neutral={"nvidia.com/container.*.gpu-compute.mode": ("time-slicing",)},
    ),
    # Every installation has the last two. As for the other systems, the default configuration is assumed.
    kinds=Names(harmless="BindRequest.scheduling.run.ai Config.kai.scheduler SchedulingShard.kai.scheduler"),
)

COSCHEDULING: Final = Project(
    name="Coscheduling",
    version="0.34",
    domains=("scheduling.x-k8s.io",),
    fields={
        "PodGroup.scheduling.x-k8s.io": Names(
            modelled="minMember",
            harmless="scheduleTimeoutSeconds",
            unmodelled="minResources",
            neutral={"minResources": ({},)},
        )
    },
    keys=Names(
        modelled="scheduling.x-k8s.io/pod-group",
        unmodelled="pod-group.scheduling.sigs.k8s.io pod-group.scheduling.sigs.k8s.io/name",
    ),
)
