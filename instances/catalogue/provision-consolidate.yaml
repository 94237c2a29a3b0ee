# provision-consolidate: Dear nodes, each a third used.
# The story, its source and what to expect are in index.yaml; docs/consolidate.md walks through it.
#
#   large-1   8 cpu  api-0 2, web-0 1
#   large-2   8 cpu  api-1 2, web-1 1
#   medium-1  4 cpu  db 1500m, which nothing makes again; web-2 1
#   waiting          web-3 1
apiVersion: v1
kind: Node
metadata: {name: large-1, labels: {kubernetes.io/hostname: large-1, topology.kubernetes.io/zone: a, pool: large}}
status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata: {name: large-2, labels: {kubernetes.io/hostname: large-2, topology.kubernetes.io/zone: b, pool: large}}
status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata: {name: medium-1, labels: {kubernetes.io/hostname: medium-1, topology.kubernetes.io/zone: a, pool: medium}}
status: {allocatable: {cpu: "4", memory: 16Gi, pods: "110"}}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: web, namespace: shop}
spec: {minAvailable: 2, selector: {matchLabels: {app: web}}}
status: {disruptionsAllowed: 1, currentHealthy: 3, desiredHealthy: 2, expectedPods: 4}
---
apiVersion: v1
kind: Pod
metadata:
  name: api-0
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:01Z"
  labels: {app: api}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: api, uid: api, controller: true}]
spec:
  nodeName: large-1
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: api}}}
  containers: [{name: main, image: registry.example.com/api:1, resources: {requests: {cpu: "2", memory: 2Gi}}}]
status: {phase: Running, startTime: "2026-05-04T08:00:01Z", conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: api-1
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:02Z"
  labels: {app: api}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: api, uid: api, controller: true}]
spec:
  nodeName: large-2
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: api}}}
  containers: [{name: main, image: registry.example.com/api:1, resources: {requests: {cpu: "2", memory: 2Gi}}}]
status: {phase: Running, startTime: "2026-05-04T08:00:02Z", conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-0
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:03Z"
  labels: {app: web}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: web, controller: true}]
spec:
  nodeName: large-1
  containers: [{name: main, image: registry.example.com/web:1, resources: {requests: {cpu: "1", memory: 2Gi}}}]
status: {phase: Running, startTime: "2026-05-04T08:00:03Z", conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-1
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:04Z"
  labels: {app: web}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: web, controller: true}]
spec:
  nodeName: large-2
  containers: [{name: main, image: registry.example.com/web:1, resources: {requests: {cpu: "1", memory: 2Gi}}}]
status: {phase: Running, startTime: "2026-05-04T08:00:04Z", conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-2
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:05Z"
  labels: {app: web}
  ownerReferences: [{apiVersion: apps/v1, kind: ReplicaSet, name: web, uid: web, controller: true}]
spec:
  nodeName: medium-1
  containers: [{name: main, image: registry.example.com/web:1, resources: {requests: {cpu: "1", memory: 2Gi}}}]
status: {phase: Running, startTime: "2026-05-04T08:00:05Z", conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: db
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:06Z"
  labels: {app: db}
spec:
  nodeName: medium-1
  containers: [{name: main, image: registry.example.com/db:1, resources: {requests: {cpu: 1500m, memory: 2Gi}}}]
status: {phase: Running, startTime: "2026-05-04T08:00:06Z", conditions: [{type: Ready, status: "True"}]}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-3
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:07Z"
  labels: {app: web}
spec:
  containers: [{name: main, image: registry.example.com/web:1, resources: {requests: {cpu: "1", memory: 2Gi}}}]
status: {phase: Pending}
