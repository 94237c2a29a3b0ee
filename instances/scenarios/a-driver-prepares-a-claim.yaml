kind: Scenario
name: a-driver-prepares-a-claim
title: A pod waits for its DRA driver
story: >-
  The pod's claim has to be prepared by its driver, which takes three seconds: Reserve answers
  Pending, and when the claim is allocated the pod skips its backoff.
source: "KEP-4247, Story 2"
start: 2026-05-04T08:00:00Z
duration: 1m
pace: {driver: 3s}
cluster:
  objects:
  - apiVersion: v1
    kind: Node
    metadata: {name: dev-1, labels: {kubernetes.io/hostname: dev-1, topology.kubernetes.io/zone: a}}
    status: {allocatable: {cpu: "4", memory: 16Gi, pods: "110"}}
  - apiVersion: resource.k8s.io/v1
    kind: DeviceClass
    metadata: {name: card.example.com}
    spec: {selectors: [{cel: {expression: 'device.driver == "card.example.com"'}}]}
  - apiVersion: resource.k8s.io/v1
    kind: ResourceSlice
    metadata: {name: dev-1-cards}
    spec:
      driver: card.example.com
      nodeName: dev-1
      pool: {name: dev-1-cards, generation: 1, resourceSliceCount: 1}
      devices: [{name: card-0}]
  - apiVersion: resource.k8s.io/v1
    kind: ResourceClaim
    metadata: {name: draw}
    spec: {devices: {requests: [{name: card, exactly: {deviceClassName: card.example.com, count: 1}}]}}
events:
- at: 0s
  add:
  - apiVersion: v1
    kind: Pod
    metadata: {name: draw, labels: {app: draw}}
    spec:
      resourceClaims: [{name: card, resourceClaimName: draw}]
      containers: [{name: main, resources: {requests: {cpu: "1"}, claims: [{name: card}]}}]
