kind: Scenario
name: a-matching-node-comes
title: Only a matching node requeues the pod
story: >-
  A pod needs a node with a local disk. Adding or changing other nodes does not requeue it; a
  label on an existing node, and for a second pod a new node, does.
source: "KEP-4247, Story 1"
start: 2026-05-04T08:00:00Z
duration: 2m
cluster:
  objects:
  - apiVersion: v1
    kind: Node
    metadata: {name: plain-1, labels: {kubernetes.io/hostname: plain-1, topology.kubernetes.io/zone: a}}
    status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
events:
- at: 0s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: on-flash, labels: {app: store}}
    spec:
      nodeSelector: {disk: flash}
      containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
- at: 1s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: on-tape, labels: {app: store}}
    spec:
      nodeSelector: {disk: tape}
      containers: [{name: main, resources: {requests: {cpu: "2", memory: 1Gi}}}]
- at: 10s
  add:
  - apiVersion: v1
    kind: Node
    metadata: {name: plain-2, labels: {kubernetes.io/hostname: plain-2, topology.kubernetes.io/zone: a}}
    status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
- at: 20s
  add:
  - apiVersion: v1
    kind: Node
    metadata: {name: plain-3, labels: {kubernetes.io/hostname: plain-3, topology.kubernetes.io/zone: b}}
    status: {allocatable: {cpu: "16", memory: 32Gi, pods: "110"}}
- at: 30s
  add:
  - apiVersion: v1
    kind: Node
    metadata: {name: plain-1, labels: {kubernetes.io/hostname: plain-1, topology.kubernetes.io/zone: a, disk: flash}}
    status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
- at: 40s
  add:
  - apiVersion: v1
    kind: Node
    metadata: {name: tape-1, labels: {kubernetes.io/hostname: tape-1, topology.kubernetes.io/zone: b, disk: tape}}
    status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
