kind: Scenario
name: guarded-training-job
title: Five workers or none
story: >-
  A training job of five workers under a budget of at least five. Urgent pods cannot preempt any of
  them, however long they wait; when the workers finish, all pods fit.
source: "KEP-4664, Story 2"
start: 2026-05-04T08:00:00Z
duration: 3m
cluster:
  objects:
  - apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: guarded}
    value: 100
    allowDisruptionByPriorityGreaterThanOrEqual: 1000
  - apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: urgent}
    value: 500
  - apiVersion: scheduling.k8s.io/v1
    kind: PriorityClass
    metadata: {name: vital}
    value: 1000
  - apiVersion: v1
    kind: Node
    metadata: {name: gpu-0, labels: {kubernetes.io/hostname: gpu-0, topology.kubernetes.io/zone: a}}
    status: {allocatable: {cpu: "2", memory: 8Gi, pods: "110"}}
  - apiVersion: v1
    kind: Node
    metadata: {name: gpu-1, labels: {kubernetes.io/hostname: gpu-1, topology.kubernetes.io/zone: a}}
    status: {allocatable: {cpu: "2", memory: 8Gi, pods: "110"}}
  - apiVersion: v1
    kind: Node
    metadata: {name: gpu-2, labels: {kubernetes.io/hostname: gpu-2, topology.kubernetes.io/zone: a}}
    status: {allocatable: {cpu: "2", memory: 8Gi, pods: "110"}}
  - apiVersion: v1
    kind: Node
    metadata: {name: gpu-3, labels: {kubernetes.io/hostname: gpu-3, topology.kubernetes.io/zone: a}}
    status: {allocatable: {cpu: "2", memory: 8Gi, pods: "110"}}
  - apiVersion: v1
    kind: Node
    metadata: {name: gpu-4, labels: {kubernetes.io/hostname: gpu-4, topology.kubernetes.io/zone: a}}
    status: {allocatable: {cpu: "2", memory: 8Gi, pods: "110"}}
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: train}
    spec: {minAvailable: 5, selector: {matchLabels: {app: train}}}
  - apiVersion: batch/v1
    kind: Job
    metadata: {name: train}
    spec:
      parallelism: 5
      completions: 5
      template:
        metadata: {labels: {app: train}, annotations: {simulate.kubestow/runs-for-ns: "90000000000"}}
        spec:
          priorityClassName: guarded
          terminationGracePeriodSeconds: 5
          restartPolicy: Never
          containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
events:
- at: 10s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: urgent-0, labels: {app: urgent-0}}
    spec:
      priorityClassName: urgent
      containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
- at: 20s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: urgent-1, labels: {app: urgent-1}}
    spec:
      priorityClassName: urgent
      containers: [{name: main, resources: {requests: {cpu: "1", memory: 1Gi}}}]
