"""The role of each string field, by model: it decides how the anonymiser rewrites the string.

`_ROLES` maps the class name of a pydantic model to entries of the form `field=role`. A role is one of:

- a category of pseudonyms (`pseudonyms.CATEGORIES`), such as `name` or `node`;
- `keep` or `drop`;
- a rule for a map: `labels`, `annotations`, `amounts` (by resource), `quotas`, `flavors`, `named` (by object
  name) or `qualified` (by device attribute name);
- `values` or `tolerated`, for the label or taint values that belong to the `key` field beside them;
- another rule of `strings.StringRewriter`, such as `enum`, which keeps only the API's own values.

A string field without a role here is omitted from an anonymous snapshot, so that a new field is never
disclosed by accident. Numbers, times, quantities and enumerations need none. A test checks that every string
has one.
"""

from collections.abc import Iterator
from functools import cache
from typing import Any, Final, Literal, get_args, get_origin

from pydantic import BaseModel

KEEP: Final = "keep"
"""Text that stays as it is: kinds, versions, and names of plugins and features."""

DROP: Final = "drop"
"""A string that no rule reads."""

_ROLES: Final = {
    "KubeObject": "apiVersion=group kind=kind",
    "ObjectMeta": "name=name namespace=namespace uid=uid labels=labels annotations=annotations",
    "OwnerReference": "apiVersion=group kind=kind name=name uid=uid",
    "ObjectReference": "apiVersion=group kind=kind namespace=namespace name=name uid=uid",
    "ControllerReference": "apiGroup=group kind=kind name=name",
    "Condition": "type=condition status=enum reason=reason message=drop",
    # nodes
    "NodeSpec": "providerID=drop",
    "NodeStatus": "capacity=amounts allocatable=amounts declaredFeatures=keep",
    "NodeSystemInfo": "kubeletVersion=release",
    "VolumeMount": "bindMountOptions=enum",
    "ContainerImage": "names=image",
    "Taint": "key=key value=tolerated",
    # pods
    "PodSpec": (
        "nodeName=node nodeSelector=labels schedulerName=scheduler priorityClassName=priority "
        "overhead=amounts restartPolicy=enum runtimeClassName=name"
    ),
    "Queueing": "victimClass=drop preempts=drop contested=drop held=drop status=drop",
    "Container": "name=name image=pod_image restartPolicy=enum",
    "ContainerPort": "hostIP=ip name=drop",
    "ContainerResourceClaim": "name=name request=request",
    "ContainerRestartRule": "action=enum",
    "ResourceRequirements": "requests=amounts limits=amounts",
    "Toleration": "key=key value=tolerated",
    "TopologySpreadConstraint": "topologyKey=key matchLabelKeys=key",
    "PodAffinityTerm": "namespaces=namespace topologyKey=key matchLabelKeys=key mismatchLabelKeys=key",
    "NodeSelectorRequirement": "key=key values=values",
    "LabelSelector": "matchLabels=labels",
    "LabelSelectorRequirement": "key=key values=values",
    "PodSchedulingGate": "name=name",
    "PodResourceClaim": "name=name resourceClaimName=name resourceClaimTemplateName=name",
    "WorkloadReference": "name=name podGroup=name podGroupReplicaKey=name",
    "PodSchedulingGroup": "podGroupName=name",
    "PodStatus": "phase=enum reason=reason nominatedNodeName=node allocatedResources=amounts resize=enum",
    "ContainerStatus": "name=name allocatedResources=amounts",
    "ContainerStateWaiting": "reason=reason message=drop",
    "PodResourceClaimStatus": "name=name resourceClaimName=name",
    "PodExtendedResourceClaimStatus": "resourceClaimName=name",
    "ContainerExtendedResourceRequest": "containerName=name resourceName=resource requestName=name",
    # volumes
    "Volume": "name=name sources=drop",
    "EmptyDirVolumeSource": "medium=enum",
    "ImageVolumeSource": "reference=pod_image",
    "GCEPersistentDiskVolumeSource": "pdName=name fsType=drop",
    "AWSElasticBlockStoreVolumeSource": "volumeID=ebs fsType=drop",
    "ISCSIVolumeSource": "targetPortal=name iqn=iqn",
    "RBDVolumeSource": "monitors=name image=name pool=name",
    "AzureDiskVolumeSource": "diskName=name diskURI=name",
    "AzureFileVolumeSource": "secretName=name shareName=name",
    "CinderVolumeSource": "volumeID=name",
    "VsphereVirtualDiskVolumeSource": "volumePath=name",
    "PortworxVolumeSource": "volumeID=name",
    "PersistentVolumeClaimVolumeSource": "claimName=name",
    "CSIVolumeSource": "driver=driver fsType=drop volumeAttributes=drop",
    "VolumeResources": "requests=amounts limits=amounts",
    "PersistentVolumeClaimSpec": (
        "accessModes=enum volumeName=name storageClassName=name volumeMode=enum "
        "volumeAttributesClassName=name"
    ),
    "PersistentVolumeClaimStatus": "phase=enum accessModes=enum capacity=amounts",
    "PersistentVolumeSpec": (
        "capacity=amounts accessModes=enum storageClassName=name volumeMode=enum "
        "persistentVolumeReclaimPolicy=enum volumeAttributesClassName=name sources=drop"
    ),
    "CSIPersistentVolumeSource": "driver=driver volumeHandle=name volumeAttributes=drop",
    "LocalVolumeSource": "path=name",
    "PersistentVolumeStatus": "phase=enum",
    "StorageClass": "provisioner=driver parameters=drop reclaimPolicy=enum volumeBindingMode=enum",
    "TopologySelectorLabelRequirement": "key=key values=values",
    "CSINodeDriver": "name=driver nodeID=drop topologyKeys=key",
    "CSIStorageCapacity": "storageClassName=name",
    "VolumeAttachmentSpec": "attacher=driver nodeName=node",
    "VolumeAttachmentSource": "persistentVolumeName=name",
    # budgets, priorities, groups, workloads
    "PodDisruptionBudgetSpec": "minAvailable=enum maxUnavailable=enum unhealthyPodEvictionPolicy=enum",
    "PodDisruptionBudgetStatus": "disruptedPods=named",
    "GroupSpec": "priorityClassName=priority",
    "PodGroupTemplate": "name=name",
    "CompositePodGroupTemplate": "name=name",
    "PodGroupSpec": "parentCompositePodGroupName=name",
    "TopologyConstraint": "key=key",
    "WorkloadTemplateReference": "workloadName=name templateName=name",
    "ServiceSpec": "selector=labels type=enum clusterIP=drop",
    "ReplicationControllerSpec": "selector=labels",
    "StatefulSetSpec": "serviceName=name podManagementPolicy=enum",
    "StatefulSetStrategy": "type=enum",
    "DaemonSetStrategy": "type=enum",
    "DaemonSetRollingUpdate": "maxSurge=enum maxUnavailable=enum",
    "DeploymentStrategy": "type=enum",
    "StatefulSetRollingUpdate": "maxUnavailable=enum",
    "RollingUpdate": "maxSurge=enum maxUnavailable=enum",
    "JobSpec": "managedBy=enum completionMode=enum podReplacementPolicy=enum",
    "JobStatus": "completedIndexes=indexes failedIndexes=indexes",
    "PodFailureRule": "action=enum",
    "PodConditionPattern": "type=condition status=enum",
    # admission
    "LimitRangeItem": (
        "type=enum min=amounts max=amounts default=amounts defaultRequest=amounts "
        "maxLimitRequestRatio=amounts"
    ),
    "ResourceQuotaSpec": "hard=quotas scopes=enum",
    "ResourceQuotaStatus": "used=quotas",
    "ScopeRequirement": "scopeName=enum values=priority",
    "RuntimeOverhead": "podFixed=amounts",
    "RuntimeScheduling": "nodeSelector=labels",
    # devices
    "ResourceSliceSpec": "driver=driver nodeName=node",
    # Devices are tried in the order of their pools, and many pools are named after a node.
    "ResourcePool": "name=node",
    "Device": (
        "name=name attributes=qualified capacity=qualified nodeName=node "
        "bindingConditions=condition bindingFailureConditions=condition"
    ),
    "DeviceAttribute": "string=attribute strings=attribute version=keep versions=keep",
    "CounterSet": "name=name counters=named",
    "DeviceCounterConsumption": "counterSet=name counters=named",
    "DeviceTaint": "key=key value=tolerated",
    "DeviceToleration": "key=key value=tolerated",
    "DeviceRequest": "name=name",
    "DeviceSubRequest": "name=name deviceClassName=name",
    "ExactDeviceRequest": "deviceClassName=name",
    "CELDeviceSelector": "expression=expression",
    "CapacityRequirements": "requests=qualified",
    "DeviceClaim": "config=drop",
    "DeviceConstraint": "requests=request matchAttribute=attribute_name distinctAttribute=attribute_name",
    "DeviceRequestAllocationResult": (
        "request=request driver=driver pool=node device=name shareID=uid consumedCapacity=qualified "
        "bindingConditions=condition bindingFailureConditions=condition"
    ),
    "ResourceClaimConsumerReference": "apiGroup=group resource=consumer name=name uid=uid",
    "AllocatedDeviceStatus": "driver=driver pool=node device=name shareID=uid",
    "DeviceClassSpec": "extendedResourceName=resource config=drop",
    "DeviceTaintSelector": "deviceClassName=name driver=driver pool=node device=name",
    # custom resources
    "TopologyLevel": "nodeLabel=key alias=key",
    "CoschedulingSpec": "minResources=amounts",
    "SliceLayer": "topology=key",
    "TopologyRequest": "required=key preferred=key podSetGroupName=name podSetSliceRequiredTopology=key",
    "PodSet": "name=name",
    "PodSetStatus": "name=name flavors=flavors resourceUsage=amounts",
    "PodSetRequest": "name=name resources=amounts",
    "AdmissionCheckState": "state=enum",
    "KueueAdmission": "clusterQueue=name",
    "TopologyAssignment": "levels=key",
    "AssignedDomain": "values=value",
    "LevelValues": "universal=value",
    "IndividualValues": "prefix=value suffix=value roots=value",
    "FlavorQuota": "name=resource",
    "CohortSpec": "parentName=name",
    "ClusterQueueSpec": "cohortName=name admissionChecks=name",
    "AdmissionCheckRule": "name=name",
    "VolcanoQueueSpec": "parent=name capability=amounts",
    "QueueGuarantee": "resource=amounts",
    "VolcanoQueueStatus": "state=enum",
    "VolcanoVolume": "volumeClaimName=name",
    "KaiQueueSpec": "parentQueue=name preemptMinRuntime=enum",
    "KueueWorkloadSpec": "queueName=name",
    "KueueWorkloadStatus": "clusterName=name",
    "ResourceFlavorSpec": "nodeLabels=labels topologyName=name",
    "LocalQueueSpec": "clusterQueue=name",
    "FlavorReference": "name=name",
    "ResourceGroup": "coveredResources=resource",
    "NetworkTopology": "highestTierName=name",
    "SubGroupPolicy": "name=name matchLabelKeys=key",
    "VolcanoGroupSpec": "minTaskMember=named queue=name priorityClassName=priority",
    "LifecyclePolicy": "action=enum event=enum events=enum",
    "VolcanoTask": "name=name",
    "VolcanoJobSpec": "queue=name schedulerName=scheduler priorityClassName=priority",
    "VolcanoJobState": "phase=enum",
    "VolcanoGroupStatus": "phase=enum",
    "HyperNodeSpec": "tierName=name",
    "ExactMatch": "name=name",
    "RegexMatch": "pattern=node_pattern",
    "KaiConstraint": "topology=name requiredTopologyLevel=key preferredTopologyLevel=key",
    "KaiSubGroup": "name=name parent=name",
    "KaiGroupSpec": "queue=name priorityClassName=priority",
    "CustomPodSet": "name=name templatePath=name groupName=name podAnnotations=annotations dependsOn=named",
    "CustomWorkloadSpec": "starting=name",
    "UnmodelledKindSpec": "kind=keep group=project_group namespace=namespace",
    "JobSetReference": "namespace=namespace name=name",
    "ScaleTarget": "kind=kind name=name",
    "InterceptedPods": "podLabel=key",
    "PodOS": "name=value",
    "MachineSpec": "evictionStrategy=enum",
    "PodSetPaths": (
        "each=drop name=drop namePath=drop template=drop count=drop atMost=drop minReplicas=drop "
        "maxReplicas=drop suspend=drop"
    ),
    "WorkloadKindSpec": (
        "group=group kind=kind wraps=drop submitsFrom=drop units=drop restartPolicy=drop restartsAlone=drop "
        "nameLabel=key unitLabel=key revisionLabel=key maxSurge=drop maxUnavailable=drop partition=drop "
        "policyObject=kind"
    ),
    "NodePoolSpec": "limits=amounts",
    "NodeClassReference": "kind=kind name=name",
    "NodeClaimStatus": "nodeName=node",
    "NodeClassKubelet": "maxPods=enum",
    "Subnet": "zone=zone",
    "PoolDisruption": "consolidationPolicy=enum consolidateAfter=keep",
    "PoolBudget": "nodes=keep reasons=enum schedule=keep",
    # configuration
    "KubeSchedulerConfiguration": "apiVersion=keep kind=keep",
    "KubeSchedulerProfile": "schedulerName=scheduler",
    "PluginRef": "name=keep",
    "PluginConfig": "name=keep",
    "NodeResourcesFitArgs": "ignoredResources=resource ignoredResourceGroups=resource_domain",
    "ResourceSpec": "name=resource",
    # written by kubestow itself
    "SnapshotInfo": "notes=keep gaps=keep departedNodes=node serverVersion=release",
}

_BY_MODEL: Final = {model: dict(entry.split("=") for entry in text.split()) for model, text in _ROLES.items()}

NAME_ROLES: Final = {
    "Node": "node",
    "CSINode": "node",
    "HyperNode": "node",
    "Namespace": "namespace",
    "PriorityClass": "priority",
    "CSIDriver": "driver",
}
"""The role of object names for each kind whose role is not `name`."""


@cache
def role_of(model: type[BaseModel], field: str) -> str | None:
    """Return the role of a field in the API's spelling, that of a base class where the model has none."""
    for base in model.__mro__:
        role = _BY_MODEL.get(base.__name__, {}).get(field)
        if role is not None:
            return role
    return None


def holds_text(annotation: Any) -> bool:
    """Whether a field of this type can hold free text, as opposed to an enumeration."""
    if annotation is str:
        return True
    if get_origin(annotation) is Literal:
        return False
    return any(holds_text(part) for part in _parts(annotation))


def _parts(annotation: Any) -> Iterator[Any]:
    if hasattr(annotation, "__metadata__"):  # the type inside Annotated, without its metadata
        yield annotation.__origin__
    else:
        yield from get_args(annotation)
