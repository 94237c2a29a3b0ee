# A lazy cut blamed two classes that look at each other for having no order, although a pod of a third class on the
# victim's node would have been its preemptor.
apiVersion: v1
kind: Node
metadata:
  name: n1
  labels: {kubernetes.io/hostname: n1, topology.kubernetes.io/zone: z1, disk: ssd}
status:
  allocatable: {cpu: '2', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Node
metadata:
  name: n2
  labels: {kubernetes.io/hostname: n2, topology.kubernetes.io/zone: z2, disk: ssd}
status:
  allocatable: {cpu: '2', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Node
metadata:
  name: n3
  labels: {kubernetes.io/hostname: n3, topology.kubernetes.io/zone: z1, disk: ssd}
status:
  allocatable: {cpu: '2', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Node
metadata:
  name: n4
  labels: {kubernetes.io/hostname: n4, topology.kubernetes.io/zone: z2, disk: hdd}
status:
  allocatable: {cpu: '1', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Pod
metadata:
  name: v0
  namespace: default
  labels: {app: web, tier: back}
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: '1'}
  nodeName: n2
  priority: -10
status: {phase: Running, startTime: '2026-03-01T11:55:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: v1
  namespace: default
  labels: {app: web, tier: back}
spec:
  containers:
  - {name: main}
  nodeName: n3
  priority: -10
status: {phase: Running, startTime: '2026-03-01T11:58:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: v2
  namespace: default
  labels: {app: web, tier: front}
spec:
  containers:
  - {name: main}
  nodeName: n1
  priority: -5
status: {phase: Running, startTime: '2026-03-01T11:57:00Z'}
---
apiVersion: v1
kind: Pod
metadata: {name: v3, namespace: default}
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: '1'}
  nodeName: n1
  priority: 0
status: {phase: Running, startTime: '2026-03-01T11:59:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: v4
  namespace: default
  labels: {app: web, tier: back}
spec:
  containers:
  - {name: main}
  nodeName: n2
  affinity:
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels: {app: job}
        topologyKey: kubernetes.io/hostname
  priority: 10
status: {phase: Running, startTime: '2026-03-01T11:56:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: p1-0
  namespace: default
  labels: {app: job, tier: front}
  creationTimestamp: '2026-03-01T11:57:00Z'
spec:
  containers:
  - {name: main}
  affinity:
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels: {app: web}
        topologyKey: topology.kubernetes.io/zone
      - labelSelector:
          matchLabels: {tier: front}
        topologyKey: kubernetes.io/hostname
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {tier: front}
  priority: 10
---
apiVersion: v1
kind: Pod
metadata:
  name: p1-1
  namespace: default
  labels: {app: job, tier: front}
  creationTimestamp: '2026-03-01T11:57:00Z'
spec:
  containers:
  - {name: main}
  affinity:
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels: {app: web}
        topologyKey: topology.kubernetes.io/zone
      - labelSelector:
          matchLabels: {tier: front}
        topologyKey: kubernetes.io/hostname
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {tier: front}
  priority: 10
---
apiVersion: v1
kind: Pod
metadata:
  name: p2-0
  namespace: default
  labels: {app: web, tier: back}
  creationTimestamp: '2026-03-01T11:55:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: '2'}
  topologySpreadConstraints:
  - maxSkew: 2
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: web, tier: back}
  priority: 10
---
apiVersion: v1
kind: Pod
metadata:
  name: p2-1
  namespace: default
  labels: {app: web, tier: back}
  creationTimestamp: '2026-03-01T11:55:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: '2'}
  topologySpreadConstraints:
  - maxSkew: 2
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: web, tier: back}
  priority: 10
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: b0, namespace: default}
spec:
  minAvailable: 1
  selector:
    matchLabels: {tier: front}
status:
  disruptionsAllowed: 0
  disruptedPods: {v1: '2026-03-01T11:59:00Z'}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: b1, namespace: default}
spec:
  minAvailable: 1
  selector:
    matchLabels: {app: job}
status: {disruptionsAllowed: 1}
