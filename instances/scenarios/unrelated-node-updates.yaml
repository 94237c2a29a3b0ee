kind: Scenario
name: unrelated-node-updates
title: Hints skip node updates that cannot help
story: >-
  A pod waits for a cache pod in its zone. Five changes of an unrelated node label each cause a
  useless attempt, unless queueing hints are on.
source: "KEP-4247, Motivation"
start: 2026-05-04T08:00:00Z
duration: 2m
cluster:
  objects:
  - &node
    apiVersion: v1
    kind: Node
    metadata: {name: a-1, labels: {topology.kubernetes.io/zone: a}}
    status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
events:
- at: 0s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: web}
    spec:
      affinity:
        podAffinity:
          requiredDuringSchedulingIgnoredDuringExecution:
          - {topologyKey: topology.kubernetes.io/zone, labelSelector: {matchLabels: {app: cache}}}
      containers: [{name: main}]
- at: 15s
  add: [{<<: *node, metadata: {name: a-1, labels: {topology.kubernetes.io/zone: a, patch: "1"}}}]
- at: 30s
  add: [{<<: *node, metadata: {name: a-1, labels: {topology.kubernetes.io/zone: a, patch: "2"}}}]
- at: 45s
  add: [{<<: *node, metadata: {name: a-1, labels: {topology.kubernetes.io/zone: a, patch: "3"}}}]
- at: 60s
  add: [{<<: *node, metadata: {name: a-1, labels: {topology.kubernetes.io/zone: a, patch: "4"}}}]
- at: 75s
  add: [{<<: *node, metadata: {name: a-1, labels: {topology.kubernetes.io/zone: a, patch: "5"}}}]
- at: 90s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: cache, labels: {app: cache}}
    spec: {containers: [{name: main}]}
