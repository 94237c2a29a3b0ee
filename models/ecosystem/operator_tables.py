"""The support tables of JobSet, LeaderWorkerSet, KubeRay and Kubeflow's training jobs."""

from collections.abc import Mapping
from typing import Final

from ..kubernetes.kueue import MULTI_KUEUE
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
                "managedBy": ("jobset.sigs.k8s.io/jobset-controller", MULTI_KUEUE),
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
    kinds=Names(harmless="Configuration.*jobset.x-k8s.io"),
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


def _ray_fields(cluster: str = "", harmless: str = "", **unmodelled: tuple[object, ...]) -> Names:
    """Return the fields of a kind with a cluster's spec at the prefix `cluster`, and some of its own."""

    def in_cluster(names: str) -> str:
        return f"{cluster}{{{names}}} " if cluster else names

    operator = "ray.io/kuberay-operator"
    neutral = {f"{cluster}managedBy": (operator,), "managedBy": (operator, MULTI_KUEUE), **unmodelled}
    neutral[f"{cluster}gcsFaultToleranceOptions.backend"] = ("redis",)
    if cluster:
        neutral[f"{cluster}suspend"] = ()
    return Names(
        modelled="suspend " + in_cluster(_RAY_CLUSTER.modelled),
        harmless=in_cluster(_RAY_CLUSTER.harmless) + harmless,
        unmodelled=" ".join((in_cluster(_RAY_CLUSTER.unmodelled), *neutral)),
        neutral=neutral,
    )


_RAY_CLUSTER: Final = Names(
    modelled="""enableInTreeAutoscaling autoscalerOptions.resources headGroupSpec.{labels template}
        workerGroupSpecs.{groupName labels maxReplicas minReplicas numOfHosts replicas suspend template}""",
    harmless="""authOptions headServiceAnnotations networkPolicy rayVersion tlsOptions upgradeStrategy
        autoscalerOptions.{args command env envFrom idleTimeoutSeconds image imagePullPolicy securityContext
        upscalingMode version volumeMounts}
        gcsFaultToleranceOptions.{externalStorageNamespace redisAddress redisPassword redisUsername}
        headGroupSpec.{enableIngress headService ingressOptions rayStartParams replicas resources serviceType}
        workerGroupSpecs.{idleTimeoutSeconds priority rayStartParams resources scaleStrategy}""",
    unmodelled="gcsFaultToleranceOptions.storage historyServerOptions",
)

KUBERAY: Final = Project(
    name="KubeRay",
    version="1.7",
    domains=("ray.io",),
    fields={
        "RayCluster.ray.io": _ray_fields(),
        "RayJob.ray.io": _ray_fields(
            "rayClusterSpec.",
            # The submitter's pod is created only once the cluster runs.
            """activeDeadlineSeconds backoffLimit deletionPolicy deletionStrategy entrypoint entrypointNumCpus
            entrypointNumGpus entrypointResources jobId metadata preRunningDeadlineSeconds runtimeEnvYAML
            shutdownAfterJobFinishes submitterConfig submitterPodTemplate ttlSecondsAfterFinished""",
            clusterSelector=({},),
            submissionMode=("K8sJobMode", "HTTPMode", "InteractiveMode"),
        ),
        "RayService.ray.io": _ray_fields(
            "rayClusterConfig.",
            """deploymentUnhealthySecondThreshold excludeHeadPodFromServeSvc rayClusterDeletionDelaySeconds
            serveConfigV2 serveService serviceUnhealthySecondThreshold upgradeStrategy""",
        ),
    },
    keys=Names(
        modelled="ray.io/{cluster group is-ray-node node-type}",
        harmless="""ray.io/{accelerator-type availability-* cluster-dashboard cluster-name compute-image
            compute-template config-type *-timestamp cronjob-name disable-provisioned-head-restart region
            enable-serve-service environment external-storage-namespace ft-enabled gcs-ft-deletion-timeout
            *-finalizer hash-without-replicas-and-workers-to-delete headless-worker-svc health-state
            identifier initializing-timeout job-submission-mode kuberay-operator kuberay-version market-type
            node-group num-worker-groups originated-from-* overwrite-container-cmd replica-host-index serve
            service upgrade-strategy-recreate-hash user version worker-group-replica-{index name}}""",
        unmodelled="ray.io/{gang-scheduling-enabled priority-class-name scheduler-name}",
    ),
    kinds=Names(harmless="RayCronJob.ray.io Configuration.config.ray.io"),
)


def _kubeflow_fields(
    framework: str, harmless: str = "", unmodelled: Mapping[str, tuple[object, ...]] = {}
) -> Names:
    """Return the fields of a training job; `unmodelled` has the neutral values of further ones."""
    roles = f"{framework}ReplicaSpecs"
    operators = ("kubeflow.org/training-operator", "kubeflow.org/mpi-operator", MULTI_KUEUE)
    neutral = {"runPolicy.managedBy": operators, **unmodelled}
    return Names(
        modelled=f"runPolicy.suspend {roles}.replicas {roles}.template",
        harmless=f"""{harmless} {roles}.restartPolicy runPolicy.{{activeDeadlineSeconds backoffLimit
            cleanPodPolicy schedulingPolicy.scheduleTimeoutSeconds ttlSecondsAfterFinished}}""",
        unmodelled="runPolicy.schedulingPolicy.{minAvailable minResources priorityClass queue} "
        + " ".join(neutral),
        neutral=neutral,
        maps=(roles,),
    )


KUBEFLOW: Final = Project(
    name="Kubeflow",
    version="1.9",
    domains=("training.kubeflow.org",),  # notebooks and pipelines share kubeflow.org
    fields={
        "PyTorchJob.kubeflow.org": _kubeflow_fields(
            "pytorch",
            """nprocPerNode elasticPolicy.{maxReplicas maxRestarts metrics nProcPerNode standalone
            rdzv{Backend Conf Host Id Port}}""",
            {"elasticPolicy.minReplicas": ()},
        ),
        "PaddleJob.kubeflow.org": _kubeflow_fields(
            "paddle", "elasticPolicy.{maxReplicas maxRestarts metrics}", {"elasticPolicy.minReplicas": ()}
        ),
        "MPIJob.kubeflow.org": _kubeflow_fields(
            "mpi",
            """cleanPodPolicy mainContainer mpiImplementation runLauncherAsWorker slotsPerWorker
            sshAuthMountPath""",
            {"launcherCreationPolicy": ("AtStartup",)},
        ),
        "TFJob.kubeflow.org": _kubeflow_fields("tf", "enableDynamicWorker successPolicy"),
        "JAXJob.kubeflow.org": _kubeflow_fields("jax"),
        "XGBoostJob.kubeflow.org": _kubeflow_fields("xgb"),
    },
    keys=Names(
        modelled="training.kubeflow.org/{job-name replica-type}",
        harmless="training.kubeflow.org/{job-role operator-name replica-index}",
    ),
)

TRAINER: Final = Project(
    name="Trainer",
    version="2.3",
    domains=("trainer.kubeflow.org",),
    keys=Names(harmless="trainer.kubeflow.org/{framework managed-by support trainjob-ancestor-step}"),
    kinds=Names(
        harmless="""ClusterTrainingRuntime.trainer.kubeflow.org TrainingRuntime.trainer.kubeflow.org
            Configuration.config.trainer.kubeflow.org""",
        # Patterns are not listed in a live cluster, where the controller has created their JobSets.
        unmodelled="OptimizationJob.* TrainJob.*",
    ),
)
"""Kubeflow Trainer 2. A TrainJob's JobSet is read, but is not derived from the TrainJob and its runtime."""
