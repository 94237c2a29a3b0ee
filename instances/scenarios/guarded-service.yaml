kind: Scenario
name: guarded-service
title: A guarded service must keep three replicas
story: >-
  A service of four replicas under a budget of at least three; no pod below priority 1000 may break
  it. An urgent pod evicts one replica through the eviction API, and the replacement does not fit. A
  second urgent pod would break the budget and waits. A node is added at 60 s: the replacement and the
  urgent pod share it. Four vital pods, at the guard's value, follow: the first evicts a replica, the
  next two preempt the urgent pods, and the last one breaks the budget: the API refuses,
  and the replica is deleted.
source: "KEP-4664, Story 1"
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
    metadata: {name: n-1, labels: {kubernetes.io/hostname: n-1, topology.kubernetes.io/zone: a}}
    status: {allocatable: {cpu: "4", memory: 16Gi, pods: "110"}}
  - apiVersion: v1
    kind: Node
    metadata: {name: n-2, labels: {kubernetes.io/hostname: n-2, topology.kubernetes.io/zone: b}}
    status: {allocatable: {cpu: "4", memory: 16Gi, pods: "110"}}
  - apiVersion: policy/v1
    kind: PodDisruptionBudget
    metadata: {name: service}
    spec: {minAvailable: 3, selector: {matchLabels: {app: service}}}
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: service}
    spec:
      replicas: 4
      selector: {matchLabels: {app: service}}
      template:
        metadata: {labels: {app: service}}
        spec:
          priorityClassName: guarded
          terminationGracePeriodSeconds: 5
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
- at: 30s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: urgent-1, labels: {app: urgent-1}}
    spec:
      priorityClassName: urgent
      containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
- at: 60s
  add:
  - apiVersion: v1
    kind: Node
    metadata: {name: n-3, labels: {kubernetes.io/hostname: n-3, topology.kubernetes.io/zone: a}}
    status: {allocatable: {cpu: "4", memory: 16Gi, pods: "110"}}
- at: 120s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: vital-0, labels: {app: vital-0}}
    spec:
      priorityClassName: vital
      containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
- at: 130s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: vital-1, labels: {app: vital-1}}
    spec:
      priorityClassName: vital
      containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
- at: 140s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: vital-2, labels: {app: vital-2}}
    spec:
      priorityClassName: vital
      containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
- at: 150s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: vital-3, labels: {app: vital-3}}
    spec:
      priorityClassName: vital
      containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
