# filters-volumes: Four pods, each kept out by its volume.
# The story, its source and what to expect are in index.yaml.
apiVersion: v1
kind: Node
metadata: {name: n-a, labels: {kubernetes.io/hostname: n-a, topology.kubernetes.io/zone: a}}
status: {allocatable: {cpu: "8", memory: 32Gi, pods: "110"}}
---
apiVersion: storage.k8s.io/v1
kind: CSINode
metadata: {name: n-a}
spec:
  drivers:
    - {name: disk.example.com, nodeID: n-a, allocatable: {count: 1}}
    - {name: file.example.com, nodeID: n-a}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: ledger}
spec:
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOncePod]
  csi: {driver: disk.example.com, volumeHandle: ledger}
  claimRef: {namespace: shop, name: ledger}
status: {phase: Bound}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: ledger
  namespace: shop
  annotations: {pv.kubernetes.io/bind-completed: "yes"}
spec:
  accessModes: [ReadWriteOncePod]
  resources: {requests: {storage: 10Gi}}
  volumeName: ledger
status: {phase: Bound}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: index}
spec:
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  csi: {driver: disk.example.com, volumeHandle: index}
  claimRef: {namespace: shop, name: index}
status: {phase: Bound}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: index
  namespace: shop
  annotations: {pv.kubernetes.io/bind-completed: "yes"}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Gi}}
  volumeName: index
status: {phase: Bound}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: uploads}
spec:
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  csi: {driver: file.example.com, volumeHandle: uploads}
  claimRef: {namespace: shop, name: uploads}
status: {phase: Bound}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: uploads
  namespace: shop
  annotations: {pv.kubernetes.io/bind-completed: "yes"}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Gi}}
  volumeName: uploads
status: {phase: Bound}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: archive, labels: {topology.kubernetes.io/zone: b}}
spec:
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  csi: {driver: file.example.com, volumeHandle: archive}
  claimRef: {namespace: shop, name: archive}
status: {phase: Bound}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: archive
  namespace: shop
  annotations: {pv.kubernetes.io/bind-completed: "yes"}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Gi}}
  volumeName: archive
status: {phase: Bound}
---
apiVersion: v1
kind: PersistentVolume
metadata: {name: media}
spec:
  capacity: {storage: 10Gi}
  accessModes: [ReadWriteOnce]
  csi: {driver: file.example.com, volumeHandle: media}
  claimRef: {namespace: shop, name: media}
  nodeAffinity:
    required:
      nodeSelectorTerms:
        - matchExpressions: [{key: topology.kubernetes.io/zone, operator: In, values: [b]}]
status: {phase: Bound}
---
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: media
  namespace: shop
  annotations: {pv.kubernetes.io/bind-completed: "yes"}
spec:
  accessModes: [ReadWriteOnce]
  resources: {requests: {storage: 10Gi}}
  volumeName: media
status: {phase: Bound}
---
apiVersion: v1
kind: Pod
metadata:
  name: ledger-0
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:01Z"
  labels: {app: ledger}
spec:
  nodeName: n-a
  volumes: [{name: data, persistentVolumeClaim: {claimName: ledger}}]
  containers:
    - name: main
      image: registry.example.com/ledger:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Running}
---
apiVersion: v1
kind: Pod
metadata:
  name: web
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:02Z"
  labels: {app: web}
spec:
  volumes: [{name: data, persistentVolumeClaim: {claimName: uploads}}]
  containers:
    - name: main
      image: registry.example.com/web:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: ledger-1
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:03Z"
  labels: {app: ledger}
spec:
  volumes: [{name: data, persistentVolumeClaim: {claimName: ledger}}]
  containers:
    - name: main
      image: registry.example.com/ledger:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: index
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:04Z"
  labels: {app: index}
spec:
  volumes: [{name: data, persistentVolumeClaim: {claimName: index}}]
  containers:
    - name: main
      image: registry.example.com/index:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: archive
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:05Z"
  labels: {app: archive}
spec:
  volumes: [{name: data, persistentVolumeClaim: {claimName: archive}}]
  containers:
    - name: main
      image: registry.example.com/archive:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
---
apiVersion: v1
kind: Pod
metadata:
  name: media
  namespace: shop
  creationTimestamp: "2026-05-04T08:00:06Z"
  labels: {app: media}
spec:
  volumes: [{name: data, persistentVolumeClaim: {claimName: media}}]
  containers:
    - name: main
      image: registry.example.com/media:1
      resources: {requests: {cpu: "1", memory: 4Gi}}
status: {phase: Pending}
