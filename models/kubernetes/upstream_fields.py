"""Fields of the Kubernetes API that kubestow does not read, by model.

Together with the models' fields, they are all that an API server of Kubernetes 1.26 to 1.37 can store there,
so any other field is a misspelling.

Source: the served OpenAPI documents of these releases; k8s.io/kube-scheduler/config/v1 for the configuration.
The reasons come from each field's readers in Kubernetes 1.36 (the scheduler, admission, quota, the kubelet's
admission and the controllers), Cluster Autoscaler and Karpenter, and for newer fields from their API.
"""

from typing import Final

_UNREAD: Final = {
    "not harmless: the support table of Kubernetes makes it a condition": {
        "Device": "nodeAllocatableResourceMappings nodeAllocatableResources",
        "DeviceClassSpec": "suitableNodes",
        "DeviceCounterConsumption": "compatibilityGroups",
        "DeviceRequest": "derivedAttributes",
        "DeviceSubRequest": "derivedAttributes",
        "ExactDeviceRequest": "derivedAttributes",
        "JobSpec": "activeDeadlineSeconds successPolicy",
        "KubeSchedulerConfiguration": "extenders",
        "NodeSpec": "podPreemptionPolicy",
        "PodSpec": "evictionResponders",
        "PodStatus": "nodeAllocatableResourceClaimStatuses",
        "ResourceSliceSpec": "skipNodeOperations",
        "StatefulSetSpec": "persistentVolumeClaimRetentionPolicy",
    },
    "follows from a field that is a condition": {
        "AllocationResult": "availableOnNodes",
        "DeviceRequestAllocationResult": "skipNodeOperations",
    },
    "has another form that is read: an earlier API version, or a type of the same name": {
        "CompositePodGroupSpec": "podGroupTemplateRef",
        "Device": "basic",
        "DeviceRequest": "adminAccess allocationMode capacity count deviceClassName selectors tolerations",
        "PodGroup": "name policy",
        "PodGroupSpec": "podGroupTemplateRef",
        "ResourceClaim": "name request",
        "WorkloadReference": "templateName workloadName",
        "WorkloadTemplateReference": "name podGroup podGroupReplicaKey workload",
    },
    "an alpha field that no supported release has": {
        "AllocationResult": "controller resourceHandle resourceHandles shareable",
        "PodResourceClaim": "source",
        "ResourceClaimSpec": "allocationMode controller parametersRef resourceClassName",
        "ResourceClaimStatus": "deallocationRequested driverName",
        "ResourceSlice": "driverName namedResources nodeName",
        "VolumeResources": "claims",
    },
    "can delay or prevent readiness; replacements are assumed to become ready": {
        "Container": "livenessProbe readinessProbe startupProbe",
        "PodSpec": "imagePullSecrets readinessGates",
    },
    "changes only the set's status; a Deployment overwrites it with its own value, which is read": {
        "ReplicaSetSpec": "minReadySeconds",
        "ReplicationControllerSpec": "minReadySeconds",
    },
    "checked by admission or the kubelet, which are assumed to accept the pod; no filter reads it": {
        "CSIDriverSpec": "volumeLifecycleModes",
        "Container": "securityContext",
        "NodeStatus": "features runtimeHandlers",
        "PodSpec": "hostIPC hostPID securityContext serviceAccount serviceAccountName",
        "RuntimeClass": "handler",
    },
    "configures only what runs in the pod, or how the kubelet starts and stops it": {
        "Container": """args command env envFrom imagePullPolicy lifecycle resizePolicy stdin stdinOnce
            terminationMessagePath terminationMessagePolicy tty volumeDevices workingDir""",
        "ContainerRestartRule": "exitCodes",
        "ImageVolumeSource": "pullPolicy",
        "PodSpec": """automountServiceAccountToken dnsConfig dnsPolicy enableServiceLinks ephemeralContainers
            hostAliases hostname hostnameOverride setHostnameAsFQDN shareProcessNamespace subdomain""",
    },
    "applies only to mounting or preparing a volume or device, once the node is chosen": {
        "AllocatedDeviceStatus": "data networkData",
        "AzureDiskVolumeSource": "cachingMode fsType kind",
        "AzureFileVolumeSource": "secretNamespace",
        "CSIDriverSpec": """fsGroupPolicy podInfoOnMount requiresRepublish seLinuxMount
            serviceAccountTokenInSecrets tokenRequests""",
        "CSIPersistentVolumeSource": """controllerExpandSecretRef controllerPublishSecretRef fsType
            nodeExpandSecretRef nodePublishSecretRef nodeStageSecretRef""",
        "CSIVolumeSource": "nodePublishSecretRef",
        "CinderVolumeSource": "fsType secretRef",
        "DeviceAllocationResult": "config",
        "HostPathVolumeSource": "path type",
        "ISCSIVolumeSource": """chapAuthDiscovery chapAuthSession fsType initiatorName iscsiInterface portals
            secretRef""",
        "LocalVolumeSource": "fsType",
        "PersistentVolumeSpec": "mountOptions",
        "PortworxVolumeSource": "fsType",
        "RBDVolumeSource": "fsType keyring secretRef user",
        "StorageClass": "mountOptions",
        "VolumeMount": "mountPath mountPropagation name readOnly recursiveReadOnly subPath subPathExpr",
        "VsphereVirtualDiskVolumeSource": "fsType storagePolicyID storagePolicyName",
    },
    "enforced by the kubelet, and not counted as a request": {
        "EmptyDirVolumeSource": "mode sizeLimit",
    },
    "a volume type without attach limits, zones or conflicts in kube-scheduler": {
        "PersistentVolumeSpec": """cephfs fc flexVolume flocker glusterfs hostPath nfs photonPersistentDisk
            quobyte scaleIO storageos""",
        "Volume": """cephfs configMap downwardAPI fc flexVolume flocker gitRepo glusterfs nfs
            photonPersistentDisk projected quobyte scaleIO secret storageos""",
    },
    "fills the volume; kube-scheduler reads only its class and the provisioned volume": {
        "PersistentVolumeClaimSpec": "dataSource dataSourceRef",
    },
    "narrows a rule on exit codes, which is assumed to apply to an evicted pod": {
        "ExitCodeRequirement": "containerName",
    },
    "configures only the network": {
        "NodeSpec": "podCIDR podCIDRs",
        "ServiceSpec": """allocateLoadBalancerNodePorts clusterIPs externalIPs externalName
            externalTrafficPolicy healthCheckNodePort internalTrafficPolicy ipFamilies ipFamilyPolicy
            loadBalancerClass loadBalancerIP loadBalancerSourceRanges ports publishNotReadyAddresses
            sessionAffinity sessionAffinityConfig trafficDistribution""",
    },
    "configures the scheduler's process, not its decisions": {
        "KubeSchedulerConfiguration": """clientConnection delayCacheUntilActive enableContentionProfiling
            enableProfiling healthzBindAddress leaderElection metadata metricsBindAddress""",
    },
    "can delay a deletion, which is assumed to finish": {
        "Namespace": "spec",
        "ObjectMeta": "finalizers",
        "OwnerReference": "blockOwnerDeletion",
    },
    "counts only toward a ResourceQuota, whose status has the usage": {
        "ObjectMeta": "deletionGracePeriodSeconds",
        "PersistentVolumeClaimStatus": """allocatedResources currentVolumeAttributesClassName
            modifyVolumeStatus""",
    },
    "delays a volume's attachment elsewhere until it has detached, which is assumed to happen": {
        "NodeStatus": "volumesAttached volumesInUse",
    },
    "counts failures of containers, which no answer predicts, and breaks late ties in a scale-down": {
        "ContainerStatus": "restartCount",
    },
    "the Job controller moves these pods into its counts within one sync": {
        "JobStatus": "uncountedTerminatedPods",
    },
    "applies only to finished Jobs and old revisions": {
        "DaemonSetSpec": "revisionHistoryLimit",
        "DeploymentSpec": "revisionHistoryLimit",
        "JobSpec": "ttlSecondsAfterFinished",
        "StatefulSetSpec": "revisionHistoryLimit",
    },
    "sets or mirrors a value that is read elsewhere": {
        "CSIDriverSpec": "nodeAllocatableUpdatePeriodSeconds",
        "JobSpec": "manualSelector",
        "NodeSystemInfo": "architecture operatingSystem",
        "PodStatus": "qosClass",
        "ResourceQuotaStatus": "hard",
    },
    "a namespace that is being deleted loses its workloads too": {
        "Namespace": "status",
    },
    "a controller's counts, which are derived from its pods instead": {
        "DaemonSet": "status",
        "JobStatus": "completionTime ready startTime terminating",
        "ReplicaStatus": """availableReplicas collisionCount fullyLabeledReplicas observedGeneration
            readyReplicas replicas terminatingReplicas unavailableReplicas updatedReplicas""",
        "StatefulSet": "status",
    },
    "only reports on an object, and decides no placement": {
        "CSINode": "status",
        "Condition": "lastHeartbeatTime lastProbeTime lastUpdateTime observedGeneration",
        "ContainerState": "running terminated",
        "ContainerStatus": """allocatedResourcesStatus containerID image imageID lastState
            started stopSignal user volumeMounts""",
        "DeploymentSpec": "progressDeadlineSeconds",
        "DeviceTaintRule": "status",
        "NodeStatus": "addresses config daemonEndpoints phase",
        "NodeSystemInfo": """bootID containerRuntimeVersion kernelVersion kubeProxyVersion machineID osImage
            runningInUserNamespace swap systemUUID""",
        "PersistentVolumeClaimStatus": "allocatedResourceStatuses conditions healthStatus resizeStatus",
        "PersistentVolumeStatus": "lastPhaseTransitionTime message reason",
        "PodStatus": """ephemeralContainerStatuses hostIP hostIPs message observedGeneration podIP podIPs
            volumeHealth""",
        "Service": "status",
        "VolumeAttachmentStatus": "attachError attachmentMetadata detachError",
    },
    "only describes or identifies an object": {
        "NodeSpec": "configSource externalID",
        "ObjectMeta": "clusterName generateName managedFields resourceVersion selfLink",
        "ObjectReference": "fieldPath resourceVersion",
        "PriorityClass": "description",
        "ResourceSliceSpec": "partitionTypeAttribute",
    },
}
"""The unread fields of each model, by the reason why they change no answer."""


def _fields_by_model() -> dict[str, frozenset[str]]:
    fields: dict[str, frozenset[str]] = {}
    for models in _UNREAD.values():
        for model, names in models.items():
            fields[model] = fields.get(model, frozenset()).union(names.split())
    return fields


UNREAD_FIELDS: Final = _fields_by_model()
"""Name of a model to the names, in the API's spelling, of the other fields that upstream's type has."""

_ACCESS_MODES: Final = "ReadWriteOnce ReadOnlyMany ReadWriteMany ReadWriteOncePod"
_RESTART_POLICIES: Final = "Always OnFailure Never"
_SCOPES: Final = """Terminating NotTerminating BestEffort NotBestEffort PriorityClass
    CrossNamespacePodAffinity VolumeAttributesClass"""
_VOLCANO_ACTIONS: Final = """AbortJob RestartJob RestartTask RestartPod RestartPartition TerminateJob
    CompleteJob ResumeJob"""
_CLAIM: Final = {"accessModes": _ACCESS_MODES, "volumeMode": "Filesystem Block"}

ENUMERATIONS: Final = {
    "Container": {"restartPolicy": _RESTART_POLICIES},
    "DaemonSetStrategy": {"type": "RollingUpdate OnDelete"},
    "DeploymentStrategy": {"type": "RollingUpdate Recreate"},
    "JobSpec": {"completionMode": "NonIndexed Indexed", "podReplacementPolicy": "TerminatingOrFailed Failed"},
    "LifecyclePolicy": {"action": _VOLCANO_ACTIONS},
    "LimitRangeItem": {
        "type": "Container Pod PersistentVolumeClaim openshift.io/Image openshift.io/ImageStream"
    },
    "PersistentVolumeClaimSpec": _CLAIM,
    "PersistentVolumeSpec": _CLAIM,
    "PodDisruptionBudgetSpec": {"unhealthyPodEvictionPolicy": "IfHealthyBudget AlwaysAllow"},
    "PodFailureRule": {"action": "FailJob FailIndex Ignore Count"},
    "PodSpec": {"restartPolicy": _RESTART_POLICIES},
    "PoolDisruption": {"consolidationPolicy": "WhenEmpty WhenEmptyOrUnderutilized WhenUnderutilized"},
    "ResourceQuotaSpec": {"scopes": _SCOPES},
    "ScopeRequirement": {"scopeName": _SCOPES},
    "StatefulSetSpec": {"podManagementPolicy": "OrderedReady Parallel"},
    "StatefulSetStrategy": {"type": "RollingUpdate OnDelete Recreate"},
    "StorageClass": {"volumeBindingMode": "Immediate WaitForFirstConsumer"},
}
"""By model and field, the modelled values of the enumerations that are held as plain text."""
