# scores-leave-capacity: Three scores that each leave capacity for a database.
# The story, its source and what to expect are in index.yaml.
apiVersion: v1
kind: Node
metadata: {name: web-large, labels: {kubernetes.io/hostname: web-large, pool: web}}
status: {allocatable: {cpu: "16", memory: 32Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata: {name: web-ssd, labels: {kubernetes.io/hostname: web-ssd, pool: web, disk: ssd}}
status: {allocatable: {cpu: "4", memory: 16Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata: {name: batch-even, labels: {kubernetes.io/hostname: batch-even, pool: batch}}
status: {allocatable: {cpu: "4", memory: 16Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata: {name: batch-ssd, labels: {kubernetes.io/hostname: batch-ssd, pool: batch, disk: ssd}}
status: {allocatable: {cpu: "32", memory: 10Gi, pods: "110"}}
---
apiVersion: v1
kind: Node
metadata: {name: ml-warm, labels: {kubernetes.io/hostname: ml-warm, pool: ml}}
status:
  allocatable: {cpu: "4", memory: 16Gi, pods: "110"}
  images: [{names: ["registry.example.com/model:1"], sizeBytes: 8000000000}]
---
apiVersion: v1
kind: Node
metadata: {name: ml-ssd, labels: {kubernetes.io/hostname: ml-ssd, pool: ml, disk: ssd}}
status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
---
apiVersion: v1
kind: Pod
metadata:
  name: web
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:01Z"
  labels: {app: web}
spec:
  nodeSelector: {pool: web}
  containers:
    - name: main
      image: registry.example.com/web:1
      resources: {requests: {cpu: "2", memory: 8Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: batch
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:02Z"
  labels: {app: batch}
spec:
  nodeSelector: {pool: batch}
  containers:
    - name: main
      image: registry.example.com/batch:1
      resources: {requests: {cpu: "2", memory: 8Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: model
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:03Z"
  labels: {app: model}
spec:
  nodeSelector: {pool: ml}
  containers:
    - name: main
      image: registry.example.com/model:1
      resources: {requests: {cpu: "2", memory: 8Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: web-db
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:04Z"
  labels: {app: db}
spec:
  nodeSelector: {pool: web, disk: ssd}
  containers:
    - name: main
      image: registry.example.com/db:1
      resources: {requests: {cpu: "4", memory: 8Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: batch-db
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:05Z"
  labels: {app: db}
spec:
  nodeSelector: {pool: batch, disk: ssd}
  containers:
    - name: main
      image: registry.example.com/db:1
      resources: {requests: {cpu: "4", memory: 8Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: ml-db
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:06Z"
  labels: {app: db}
spec:
  nodeSelector: {pool: ml, disk: ssd}
  containers:
    - name: main
      image: registry.example.com/db:1
      resources: {requests: {cpu: "8", memory: 8Gi}}
status: {phase: Pending}
