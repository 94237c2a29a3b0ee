# scores-soft-rules: Soft constraints against the emptiest node.
# The story, its source and what to expect are in index.yaml.
apiVersion: v1
kind: Node
metadata: {name: large-a, labels: {kubernetes.io/hostname: large-a, topology.kubernetes.io/zone: a}}
status: {allocatable: {cpu: "64", memory: 256Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata: {name: spot-a, labels: {kubernetes.io/hostname: spot-a, topology.kubernetes.io/zone: a}}
spec: {taints: [{key: spot, effect: PreferNoSchedule}]}
status: {allocatable: {cpu: "256", memory: 1024Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata: {name: small-b, labels: {kubernetes.io/hostname: small-b, topology.kubernetes.io/zone: b, disk: ssd}}
status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata: {name: small-c, labels: {kubernetes.io/hostname: small-c, topology.kubernetes.io/zone: c}}
status: {allocatable: {cpu: "6", memory: 24Gi, pods: "110"}}
---
apiVersion: v1
kind: Pod
metadata:
  name: cache
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:01Z"
  labels: {app: cache}
spec:
  nodeName: small-c
  containers:
    - name: main
      image: registry.example.com/cache:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Running}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-0
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:02Z"
  labels: {app: web}
spec:
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: {matchLabels: {app: web}}
  containers:
    - name: main
      image: registry.example.com/web:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-1
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:03Z"
  labels: {app: web}
spec:
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: {matchLabels: {app: web}}
  containers:
    - name: main
      image: registry.example.com/web:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-2
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:04Z"
  labels: {app: web}
spec:
  topologySpreadConstraints:
    - maxSkew: 1
      topologyKey: topology.kubernetes.io/zone
      whenUnsatisfiable: ScheduleAnyway
      labelSelector: {matchLabels: {app: web}}
  containers:
    - name: main
      image: registry.example.com/web:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: search
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:05Z"
  labels: {app: search}
spec:
  affinity:
    nodeAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          preference: {matchExpressions: [{key: disk, operator: In, values: [ssd]}]}
  containers:
    - name: main
      image: registry.example.com/search:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: api
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:06Z"
  labels: {app: api}
spec:
  affinity:
    podAffinity:
      preferredDuringSchedulingIgnoredDuringExecution:
        - weight: 100
          podAffinityTerm: {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: cache}}}
  containers:
    - name: main
      image: registry.example.com/api:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: billing
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:07Z"
  labels: {app: billing}
spec:
  containers:
    - name: main
      image: registry.example.com/billing:1
      resources: {requests: {cpu: "4", memory: 16Gi}}
status: {phase: Pending}
