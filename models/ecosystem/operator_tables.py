"""The support tables of JobSet and LeaderWorkerSet."""

from typing import Final

from .table import Names, Project

JOBSET: Final = Project(
    name="JobSet",
    version="0.12",
    domains=("jobset.x-k8s.io", "jobset.sigs.k8s.io"),
    fields={
        "JobSet.jobset.x-k8s.io": Names(
            modelled="""suspend failurePolicy.maxRestarts startupPolicy.startupPolicyOrder
                volumeClaimPolicies.templates replicatedJobs.{name groupName replicas dependsOn.{name status}
                template.{metadata spec.{completions parallelism template}}}""",
            harmless="""coordinator.{jobIndex podIndex replicatedJob} ttlSecondsAfterFinished
                failurePolicy.{restartStrategy rules.{action name onJobFailureMessagePatterns
                onJobFailureReasons targetReplicatedJobs}} successPolicy.{operator targetReplicatedJobs}
                network.{enableDNSHostnames publishNotReadyAddresses subdomain}
                volumeClaimPolicies.retentionPolicy.whenDeleted
                replicatedJobs.template.spec.{activeDeadlineSeconds backoffLimit backoffLimitPerIndex
                completionMode manualSelector maxFailedIndexes podReplacementPolicy selector suspend
                ttlSecondsAfterFinished successPolicy.rules.{succeededCount succeededIndexes}
                podFailurePolicy.rules.{action onExitCodes.{containerName operator values}
                onPodConditions.{status type}}}""",
            unmodelled="managedBy replicatedJobs.template.spec.managedBy",
            neutral={
                "managedBy": ("jobset.sigs.k8s.io/jobset-controller", "kueue.x-k8s.io/multikueue"),
                "replicatedJobs.template.spec.managedBy": ("kubernetes.io/job-controller",),
            },
        )
    },
    keys=Names(
        modelled="""alpha.jobset.sigs.k8s.io/{exclusive-topology node-selector namespaced-job no-schedule}
            jobset.sigs.k8s.io/{jobset-name jobset-uid replicatedjob-name replicatedjob-replicas job-index
            job-key job-global-index global-replicas group-name group-replicas job-group-index priority
            restart-attempt}""",
        harmless="""jobset.sigs.k8s.io/{coordinator disable-in-place-restart in-place-restart-attempt
            job-restart-attempt jobset-controller}""",
    ),
    kinds=Names(harmless="Configuration.config.jobset.x-k8s.io"),
)

LEADER_WORKER_SET: Final = Project(
    name="LeaderWorkerSet",
    version="0.10",
    domains=("leaderworkerset.x-k8s.io", "leaderworkerset.sigs.k8s.io"),
    fields={
        "LeaderWorkerSet.leaderworkerset.x-k8s.io": Names(
            modelled="""replicas leaderWorkerTemplate.{leaderTemplate workerTemplate size restartPolicy
                subGroupPolicy.{subGroupPolicyType subGroupSize} volumeClaimTemplates}""",
            harmless="""startupPolicy networkConfig.subdomainPolicy
                rolloutStrategy.{type rollingUpdateConfiguration.{maxSurge maxUnavailable partition}}
                leaderWorkerTemplate.persistentVolumeClaimRetentionPolicy.{whenDeleted whenScaled}""",
        )
    },
    keys=Names(
        modelled="""leaderworkerset.sigs.k8s.io/{exclusive-topology subgroup-exclusive-topology name
            group-index group-key worker-index subgroup-index subgroup-key template-revision-hash}""",
        harmless="""leaderworkerset.sigs.k8s.io/{experimental-recreate-group-after-start leader-name
            leader-requests-tpus replicas size subdomainPolicy subgroup-policy-type subgroup-size}""",
    ),
)
