"""The support tables of JobSet, LeaderWorkerSet, KubeRay and Kubeflow's training jobs."""

from collections.abc import Mapping
from dataclasses import replace
from typing import Final

from ..kubernetes import jobset
from ..kubernetes.kueue_keys import MULTI_KUEUE
from .table import CLEANUP, FOREIGN, NETWORK, RECORD, RUNTIME, Names, Project

_EDITS: Final = "applies only to an edited template"

JOBSET: Final = Project(
    name="JobSet",
    version="0.12",
    domains=("jobset.x-k8s.io", "jobset.sigs.k8s.io"),
    image="jobset/jobset",
    fields={
        "JobSet.jobset.x-k8s.io": Names(
            modelled="""suspend failurePolicy.maxRestarts startupPolicy.startupPolicyOrder
                volumeClaimPolicies.templates replicatedJobs.{name groupName replicas dependsOn.{name status}
                template.{metadata spec.{completions parallelism template}}}""",
            harmless={
                NETWORK: """coordinator.{jobIndex podIndex replicatedJob}
                    network.{enableDNSHostnames publishNotReadyAddresses subdomain}""",
                CLEANUP: """ttlSecondsAfterFinished volumeClaimPolicies.retentionPolicy.whenDeleted
                    replicatedJobs.template.spec.ttlSecondsAfterFinished""",
                "only names a rule": "failurePolicy.rules.name",
                "read from the Jobs themselves": """replicatedJobs.template.spec.{backoffLimit
                    backoffLimitPerIndex completionMode manualSelector maxFailedIndexes podReplacementPolicy
                    selector suspend podFailurePolicy.rules.{action
                    onExitCodes.{containerName operator values} onPodConditions.{status type}}}""",
            },
            evictions="""failurePolicy.{restartStrategy rules.{action onJobFailureMessagePatterns
                onJobFailureReasons targetReplicatedJobs}}""",
            simulations="""successPolicy.{operator targetReplicatedJobs}
                replicatedJobs.template.spec.{activeDeadlineSeconds successPolicy}""",
            unmodelled="managedBy replicatedJobs.template.spec.managedBy",
            neutral={
                "managedBy": ("jobset.sigs.k8s.io/jobset-controller", MULTI_KUEUE),
                "replicatedJobs.template.spec.managedBy": ("kubernetes.io/job-controller",),
                "failurePolicy.restartStrategy": ("Recreate",),
                "failurePolicy.rules.action": ("FailJobSet", "RestartJobSet", jobset.RESTART_WITHOUT_LIMIT),
                "successPolicy.operator": ("All",),
            },
            values={
                "startupPolicy.startupPolicyOrder": ("AnyOrder", "InOrder"),
                "replicatedJobs.dependsOn.status": ("Ready", "Complete"),
            },
        )
    },
    keys=Names(
        modelled="""alpha.jobset.sigs.k8s.io/{exclusive-topology node-selector namespaced-job no-schedule}
            jobset.sigs.k8s.io/{jobset-name jobset-uid replicatedjob-name replicatedjob-replicas job-index
            job-key job-global-index global-replicas group-name group-replicas job-group-index priority
            restart-attempt}""",
        harmless={
            RECORD: """jobset.sigs.k8s.io/{coordinator in-place-restart-attempt job-restart-attempt
                jobset-controller}""",
            "applies only under restartStrategy": "jobset.sigs.k8s.io/disable-in-place-restart",
        },
    ),
    kinds=Names(harmless={"a file of the controller, not an object": "Configuration.*jobset.x-k8s.io"}),
)

LEADER_WORKER_SET: Final = Project(
    name="LeaderWorkerSet",
    version="0.11",
    domains=("leaderworkerset.x-k8s.io", "leaderworkerset.sigs.k8s.io"),
    image="lws/lws",
    fields={
        "LeaderWorkerSet.leaderworkerset.x-k8s.io": Names(
            modelled="""replicas leaderWorkerTemplate.{leaderTemplate workerTemplate size
                subGroupPolicy.{subGroupPolicyType subGroupSize} volumeClaimTemplates}""",
            harmless={
                NETWORK: "networkConfig.subdomainPolicy",
                _EDITS: """rolloutStrategy.{type
                    rollingUpdateConfiguration.{maxSurge maxUnavailable partition updateOrder}}""",
                "an eviction keeps the claims": """leaderWorkerTemplate.{
                    persistentVolumeClaimRetentionPolicy.{whenDeleted whenScaled}}""",
            },
            evictions="""groupIdentity groupReplacementPolicy podTerminationPolicy
                leaderWorkerTemplate.{maxGroupRestarts restartPolicy}""",
            simulations="startupPolicy leaderWorkerTemplate.restartBackoff",
            unmodelled="scheduling",
            neutral={
                "groupIdentity": ("Ordinal",),
                "groupReplacementPolicy": ("PostTermination",),
                "leaderWorkerTemplate.restartPolicy": ("RecreateGroupOnPodRestart", "None", "Default"),
                "leaderWorkerTemplate.maxGroupRestarts": (),
                "podTerminationPolicy": ("Sequential",),
                "startupPolicy": ("LeaderCreated",),
            },
            values={
                "leaderWorkerTemplate.subGroupPolicy.subGroupPolicyType": ("LeaderWorker", "LeaderExcluded")
            },
        )
    },
    keys=Names(
        modelled="""leaderworkerset.sigs.k8s.io/{exclusive-topology subgroup-exclusive-topology name
            group-index group-key worker-index subgroup-index subgroup-key template-revision-hash}""",
        harmless={
            "a copy of the spec, for the controller": """leaderworkerset.sigs.k8s.io/{replicas role size
                subdomainPolicy subgroup-policy-type subgroup-size}""",
            RUNTIME: "leaderworkerset.sigs.k8s.io/{leader-address leader-name leader-requests-tpus}",
            RECORD: "leaderworkerset.sigs.k8s.io/worker-uids",
        },
        evictions="leaderworkerset.sigs.k8s.io/{experimental-recreate-group-after-start group-identity}",
    ),
)

_RAY_CLUSTER: Final = Names(
    modelled="""enableInTreeAutoscaling autoscalerOptions.resources headGroupSpec.{labels template}
        workerGroupSpecs.{groupName labels maxReplicas minReplicas replicas suspend template}""",
    harmless={
        "adds only an init container of 50m and 64Mi, less than Ray itself needs": "tlsOptions",
        RUNTIME: """authOptions rayVersion autoscalerOptions.{args command env envFrom image
            imagePullPolicy securityContext volumeMounts}
            gcsFaultToleranceOptions.{externalStorageNamespace redisAddress redisPassword redisUsername}
            headGroupSpec.{rayStartParams resources} workerGroupSpecs.{rayStartParams resources}""",
        NETWORK: """headServiceAnnotations networkPolicy
            headGroupSpec.{enableIngress headService ingressOptions serviceType}""",
        "steers Ray's autoscaler, whose decisions show in replicas": """
            autoscalerOptions.{idleTimeoutSeconds upscalingMode version}
            workerGroupSpecs.{idleTimeoutSeconds priority scaleStrategy}""",
        "ignored, as there is one head": "headGroupSpec.replicas",
        _EDITS: "upgradeStrategy",
    },
    evictions="workerGroupSpecs.numOfHosts",  # its pods are counted, but the hosts of a replica go together
    unmodelled="gcsFaultToleranceOptions.{backend storage} historyServerOptions managedBy",
    neutral={
        "gcsFaultToleranceOptions.backend": ("redis",),
        "managedBy": ("ray.io/kuberay-operator", MULTI_KUEUE),
        "workerGroupSpecs.numOfHosts": (0, 1),
    },
)


def _with_ray_cluster(prefix: str, own: Names) -> Names:
    """Return the fields of a kind that has a cluster's spec below `prefix`, and some of its `own`."""

    def merged(own_names: str, cluster_names: str) -> str:
        return f"{own_names} {prefix}{{{cluster_names}}}"

    cluster = _RAY_CLUSTER
    return Names(
        modelled=merged("suspend", cluster.modelled),
        harmless={
            reason: merged(own.harmless.get(reason, ""), cluster.harmless.get(reason, ""))
            for reason in {**cluster.harmless, **own.harmless}
        },
        evictions=merged(own.evictions, cluster.evictions),
        simulations=own.simulations,
        unmodelled=merged(f"managedBy {own.unmodelled}", f"suspend {cluster.unmodelled}"),
        neutral={
            "managedBy": cluster.neutral["managedBy"],
            **{prefix + path: values for path, values in cluster.neutral.items()},
            **own.neutral,
        },
    )


KUBERAY: Final = Project(
    name="KubeRay",
    version="1.7",
    domains=("ray.io",),
    image="kuberay/operator",
    fields={
        "RayCluster.ray.io": replace(_RAY_CLUSTER, modelled=f"suspend {_RAY_CLUSTER.modelled}"),
        "RayJob.ray.io": _with_ray_cluster(
            "rayClusterSpec.",
            Names(
                harmless={
                    RUNTIME: """entrypoint entrypointNumCpus entrypointNumGpus entrypointResources jobId
                        metadata runtimeEnvYAML""",
                    "only delays shutdownAfterJobFinishes": "ttlSecondsAfterFinished",
                    "read from the submitter's Job, which starts once the cluster runs": """submitterConfig
                        submitterPodTemplate""",
                },
                evictions="backoffLimit",
                simulations="""activeDeadlineSeconds preRunningDeadlineSeconds deletionPolicy deletionStrategy
                    shutdownAfterJobFinishes""",
                unmodelled="clusterSelector submissionMode",
                neutral={
                    "clusterSelector": ({},),
                    "submissionMode": ("K8sJobMode", "HTTPMode", "InteractiveMode"),
                },
            ),
        ),
        "RayService.ray.io": _with_ray_cluster(
            "rayClusterConfig.",
            Names(
                harmless={
                    RUNTIME: "serveConfigV2",
                    NETWORK: "excludeHeadPodFromServeSvc serveService",
                    _EDITS: "rayClusterDeletionDelaySeconds upgradeStrategy",
                    "no longer read": "deploymentUnhealthySecondThreshold serviceUnhealthySecondThreshold",
                }
            ),
        ),
    },
    keys=Names(
        modelled="ray.io/{cluster group is-ray-node node-type}",
        harmless={
            RECORD: """ray.io/{*-timestamp cronjob-name *-finalizer identifier job-submission-mode
                hash-without-replicas-and-workers-to-delete kuberay-operator kuberay-version num-worker-groups
                originated-from-* replica-host-index upgrade-strategy-recreate-hash
                worker-group-replica-index}""",
            RUNTIME: "ray.io/{external-storage-namespace ft-enabled overwrite-container-cmd}",
            NETWORK: """ray.io/{cluster-dashboard enable-serve-service headless-worker-svc serve service}
                odh.ray.io/secure-trusted-network""",
            CLEANUP: "ray.io/gcs-ft-deletion-timeout",
            FOREIGN: """ray.io/{accelerator-type availability-* cluster-name compute-image compute-template
                config-type region environment health-state market-type node-group user version job-name
                originated-from} odh.ray.io/pre-upgrade-backup-taken""",
        },
        evictions="ray.io/{disable-provisioned-head-restart worker-group-replica-name}",
        simulations="ray.io/initializing-timeout",
        unmodelled="ray.io/{gang-scheduling-enabled priority-class-name scheduler-name}",
        neutral={"ray.io/disable-provisioned-head-restart": ("false",)},
    ),
    kinds=Names(
        harmless={
            "acts through the RayJobs that it creates": "RayCronJob.ray.io",
            "a file of the operator, not an object": "Configuration.config.ray.io",
        }
    ),
)


def _kubeflow_fields(
    framework: str,
    runtime: str = "",
    simulations: str = "",
    unmodelled: Mapping[str, tuple[object, ...]] = {},
) -> Names:
    """Return the fields of a training job; `unmodelled` has the neutral values of further ones."""
    roles = f"{framework}ReplicaSpecs"
    operators = ("kubeflow.org/training-operator", "kubeflow.org/mpi-operator", MULTI_KUEUE)
    neutral: dict[str, tuple[object, ...]] = {"runPolicy.managedBy": operators, **unmodelled}
    # When the job ends, these delete the pods that still run, such as workers and parameter servers.
    cleanup = ["runPolicy.cleanPodPolicy", *(["cleanPodPolicy"] if framework == "mpi" else [])]
    return Names(
        modelled=f"runPolicy.suspend {roles}.replicas {roles}.template",
        harmless={
            RUNTIME: runtime,
            CLEANUP: "runPolicy.ttlSecondsAfterFinished",
            "read from the pods themselves": f"{roles}.restartPolicy",
            "a gang is bound at once": "runPolicy.schedulingPolicy.scheduleTimeoutSeconds",
        },
        evictions="runPolicy.backoffLimit",
        simulations=f"runPolicy.activeDeadlineSeconds {simulations} {' '.join(cleanup)}",
        unmodelled="runPolicy.schedulingPolicy.{minAvailable minResources priorityClass queue} "
        + " ".join(neutral),
        neutral=neutral | {"runPolicy.backoffLimit": ()} | dict.fromkeys(cleanup, ("None",)),
        maps=(roles,),
    )


_ELASTIC: Final = "elasticPolicy.{maxReplicas metrics}"  # an autoscaler changes the number of workers

KUBEFLOW: Final = Project(
    name="Kubeflow",
    version="1.9",
    domains=("training.kubeflow.org",),  # notebooks and pipelines share kubeflow.org
    fields={
        "PyTorchJob.kubeflow.org": _kubeflow_fields(
            "pytorch",
            """nprocPerNode elasticPolicy.{maxRestarts nProcPerNode standalone
            rdzv{Backend Conf Host Id Port}}""",
            _ELASTIC,
            {"elasticPolicy.minReplicas": ()},
        ),
        "PaddleJob.kubeflow.org": _kubeflow_fields(
            "paddle", "elasticPolicy.maxRestarts", _ELASTIC, {"elasticPolicy.minReplicas": ()}
        ),
        "MPIJob.kubeflow.org": _kubeflow_fields(
            "mpi",
            "mainContainer mpiImplementation runLauncherAsWorker slotsPerWorker sshAuthMountPath",
            unmodelled={"launcherCreationPolicy": ("AtStartup",)},
        ),
        "TFJob.kubeflow.org": _kubeflow_fields("tf", "enableDynamicWorker", "successPolicy"),
        "JAXJob.kubeflow.org": _kubeflow_fields("jax"),
        "XGBoostJob.kubeflow.org": _kubeflow_fields("xgb"),
    },
    keys=Names(
        modelled="training.kubeflow.org/{job-name replica-type}",
        harmless={RECORD: "training.kubeflow.org/{job-role operator-name replica-index}"},
    ),
)

TRAINER: Final = Project(
    name="Trainer",
    version="2.3",
    domains=("trainer.kubeflow.org",),
    keys=Names(
        harmless={
            "describes a runtime, whose effect shows in the JobSet": """trainer.kubeflow.org/{framework
                managed-by support trainjob-ancestor-step webhook-validation}"""
        }
    ),
    kinds=Names(
        harmless={
            "acts only through a TrainJob": """ClusterTrainingRuntime.trainer.kubeflow.org
                TrainingRuntime.trainer.kubeflow.org""",
            "a file of the controller, not an object": "Configuration.config.trainer.kubeflow.org",
        },
        unmodelled="OptimizationJob.trainer.kubeflow.org TrainJob.trainer.kubeflow.org",
    ),
)
"""Kubeflow Trainer 2. A TrainJob's JobSet is read, but is not derived from the TrainJob and its runtime."""
