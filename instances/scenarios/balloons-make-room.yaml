kind: Scenario
name: balloons-make-room
title: Balloons in one zone, none in the other
story: >-
  No autoscaler; a pod of negative priority reserves capacity in zone b. The second replica must go to
  zone b and preempts the balloon, which takes ten seconds to stop: no fallback. The third would have to
  go to zone c, where there is neither capacity nor a balloon: preemption fails, and the constraint falls
  back.
source: "KEP-3990, Story 3"
start: 2026-05-04T08:00:00Z
duration: 2m
cluster:
  objects:
  - apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: balloon}
    value: -10
  - apiVersion: v1
    kind: Node
    metadata: {name: a-1, labels: {kubernetes.io/hostname: a-1, topology.kubernetes.io/zone: a}}
    status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
  - apiVersion: v1
    kind: Node
    metadata: {name: b-1, labels: {kubernetes.io/hostname: b-1, topology.kubernetes.io/zone: b}}
    status: {allocatable: {cpu: "2", memory: 8Gi, pods: "110"}}
  - apiVersion: v1
    kind: Node
    metadata: {name: c-1, labels: {kubernetes.io/hostname: c-1, topology.kubernetes.io/zone: c}}
    status: {allocatable: {cpu: "1", memory: 8Gi, pods: "110"}}
  - apiVersion: v1
    kind: Pod
    metadata: {name: mart-0, labels: {app: mart}}
    spec:
      nodeName: a-1
      containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
    status: {phase: Running, startTime: "2026-05-04T07:00:00Z"}
  - apiVersion: v1
    kind: Pod
    metadata: {name: balloon-b, labels: {app: balloon}}
    spec:
      nodeName: b-1
      priorityClassName: balloon
      containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
      terminationGracePeriodSeconds: 10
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
        fallbackCriteria: [PreemptionFailed]
        labelSelector: {matchLabels: {app: mart}}
- at: 30s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: mart-2, labels: {app: mart}}
    spec:
      containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
      topologySpreadConstraints:
      - maxSkew: 1
        topologyKey: topology.kubernetes.io/zone
        whenUnsatisfiable: DoNotSchedule
        fallbackCriteria: [PreemptionFailed]
        labelSelector: {matchLabels: {app: mart}}
