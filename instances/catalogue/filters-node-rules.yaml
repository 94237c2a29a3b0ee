# filters-node-rules: Four pods, each kept out by one filter.
# The story, its source and what to expect are in index.yaml.
apiVersion: v1
kind: Node
metadata: {name: general, labels: {kubernetes.io/hostname: general, pool: general}}
status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata: {name: old, labels: {kubernetes.io/hostname: old, pool: old}}
spec: {unschedulable: true}
status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata: {name: reserved, labels: {kubernetes.io/hostname: reserved, pool: reserved}}
spec: {taints: [{key: team, value: research, effect: NoSchedule}]}
status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
---
apiVersion: v1
kind: Pod
metadata:
  name: ingress-0
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:01Z"
  labels: {app: ingress}
spec:
  nodeName: general
  containers:
    - name: main
      image: registry.example.com/ingress:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
      ports: [{containerPort: 443, hostPort: 443}]
status: {phase: Running}
---
apiVersion: v1
kind: Pod
metadata:
  name: db-0
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:02Z"
  labels: {app: db}
spec:
  nodeName: general
  containers:
    - name: main
      image: registry.example.com/db:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Running}
---
apiVersion: v1
kind: Pod
metadata:
  name: web
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:03Z"
  labels: {app: web}
spec:
  containers:
    - name: main
      image: registry.example.com/web:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: ingress-1
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:04Z"
  labels: {app: ingress}
spec:
  nodeSelector: {pool: general}
  containers:
    - name: main
      image: registry.example.com/ingress:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
      ports: [{containerPort: 443, hostPort: 443}]
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: db-1
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:05Z"
  labels: {app: db}
spec:
  nodeSelector: {pool: general}
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
        - {topologyKey: kubernetes.io/hostname, labelSelector: {matchLabels: {app: db}}}
  containers:
    - name: main
      image: registry.example.com/db:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: legacy
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:06Z"
  labels: {app: legacy}
spec:
  nodeSelector: {pool: old}
  containers:
    - name: main
      image: registry.example.com/legacy:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: report
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:07Z"
  labels: {app: report}
spec:
  nodeSelector: {pool: reserved}
  containers:
    - name: main
      image: registry.example.com/report:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
