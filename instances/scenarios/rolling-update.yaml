kind: Scenario
name: rolling-update
title: A rollout under spread
story: >-
  Nine replicas in three zones, maxSkew 1, capacity for one more pod in each zone. At 30 s the image
  changes: one pod is surged, one may be missing. Old and new replicas count together, so that the new
  ones can end up uneven; matchLabelKeys would tell them apart.
source: "KEP-895 and KEP-3243, Motivation"
start: 2026-05-04T08:00:00Z
duration: 3m
cluster:
  nodes:
  - {count: 3, name: web, zones: [a, b, c], allocatable: {cpu: "4", memory: 16Gi}}
  objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 9
      selector: {matchLabels: {app: web}}
      strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 1}}
      template:
        metadata: {labels: {app: web}}
        spec:
          terminationGracePeriodSeconds: 5
          topologySpreadConstraints:
          - maxSkew: 1
            topologyKey: topology.kubernetes.io/zone
            whenUnsatisfiable: DoNotSchedule
            labelSelector: {matchLabels: {app: web}}
          containers: [{name: main, image: "web:1", resources: {requests: {cpu: "1", memory: 1Gi}}}]
events:
- at: 30s
  add:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 9
      selector: {matchLabels: {app: web}}
      strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 1}}
      template:
        metadata: {labels: {app: web}}
        spec:
          terminationGracePeriodSeconds: 5
          topologySpreadConstraints:
          - maxSkew: 1
            topologyKey: topology.kubernetes.io/zone
            whenUnsatisfiable: DoNotSchedule
            labelSelector: {matchLabels: {app: web}}
          containers: [{name: main, image: "web:2", resources: {requests: {cpu: "1", memory: 1Gi}}}]
