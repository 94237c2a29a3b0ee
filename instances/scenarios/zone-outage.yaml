kind: Scenario
name: zone-outage
title: A zone fails and recovers
story: >-
  Two deployments of twelve replicas in three zones, maxSkew 1 by zone. Zone c fails at 60 s; its
  pods are evicted 90 s later. The dead zone still counts for the web pods: it is empty, and a fifth
  pod in zone a or b would be too many, so their replacements wait until it returns at 240 s. The api
  pods honor taints (nodeTaintsPolicy): for them zone c does not exist, and their replacements run at
  once.
source: "KEP-895 and KEP-3094 (nodeTaintsPolicy)"
start: 2026-05-04T08:00:00Z
duration: 6m
pace: {evictAfter: 90s}
cluster:
  nodes:
  - {count: 6, name: node, zones: [a, b, c], allocatable: {cpu: "8", memory: 32Gi}}
  objects:
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: web}
    spec:
      replicas: 12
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
  - apiVersion: apps/v1
    kind: Deployment
    metadata: {name: api}
    spec:
      replicas: 12
      selector: {matchLabels: {app: api}}
      strategy: {rollingUpdate: {maxSurge: 1, maxUnavailable: 1}}
      template:
        metadata: {labels: {app: api}}
        spec:
          terminationGracePeriodSeconds: 5
          topologySpreadConstraints:
          - maxSkew: 1
            topologyKey: topology.kubernetes.io/zone
            whenUnsatisfiable: DoNotSchedule
            labelSelector: {matchLabels: {app: api}}
            nodeTaintsPolicy: Honor
          containers: [{name: main, image: "web:1", resources: {requests: {cpu: "1", memory: 1Gi}}}]
events:
- {at: 60s, zoneDown: c}
- {at: 240s, zoneUp: c}
