kind: Scenario
name: stockout-falls-back
title: The zone that is sold out
story: >-
  One replica runs in zone a, the second must go to zone b, where every node is full. The autoscaler
  orders a machine for zone b at 10 s, the cloud answers at 40 s that there is none, and the scan at
  50 s finds no group that could help: the condition turns False, the constraint falls back, and the
  pod runs in zone a.
source: "KEP-3990, Story 1"
start: 2026-05-04T08:00:00Z
duration: 2m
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
autoscaler:
  groups:
  - {name: zone-b, template: {zone: b, allocatable: {cpu: "8", memory: 32Gi}}, max: 5, soldOut: true, refusal: 30s}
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
