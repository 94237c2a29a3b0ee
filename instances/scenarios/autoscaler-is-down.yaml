kind: Scenario
name: autoscaler-is-down
title: An autoscaler that does not answer
story: >-
  As with the sold-out zone, but the condition is never set. The scheduler's nodeProvisioningTimeout of
  five minutes runs out; the queue's time event, every 30 seconds, notices at 330 s.
source: "KEP-3990, Story 2"
start: 2026-05-04T08:00:00Z
duration: 6m
scheduler:
  configuration:
    apiVersion: kubescheduler.config.k8s.io/v1
    kind: KubeSchedulerConfiguration
    profiles:
    - schedulerName: default-scheduler
      pluginConfig:
      - {name: PodTopologySpread, args: {nodeProvisioningTimeout: 5m}}
cluster:
  objects:
  - apiVersion: v1
    kind: Node
    metadata: {name: a-1, labels: {kubernetes.io/hostname: a-1, topology.kubernetes.io/zone: a}}
    status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
  - apiVersion: v1
    kind: Node
    metadata: {name: b-1, labels: {kubernetes.io/hostname: b-1, topology.kubernetes.io/zone: b}}
    status: {allocatable: {cpu: "1", memory: 4Gi, pods: "110"}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: mart-0, labels: {app: mart}}
    spec:
      nodeName: a-1
      containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
    status: {phase: Running, startTime: "2026-05-04T07:00:00Z"}
events:
- at: 0s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: mart-1, labels: {app: mart}}
    spec:
      containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        fallbackCriteria: [NodeProvisioningFailed]
        labelSelector: {matchLabels: {app: mart}}
