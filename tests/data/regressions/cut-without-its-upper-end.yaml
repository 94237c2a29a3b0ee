# A lazy cut excluded every larger set of victims as well: the upper end of a variable's domain was read as 0.
apiVersion: v1
kind: Node
metadata:
  name: n1
  labels: {kubernetes.io/hostname: n1, topology.kubernetes.io/zone: z1, disk: hdd}
status:
  allocatable: {cpu: '4', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Node
metadata:
  name: n2
  labels: {kubernetes.io/hostname: n2, topology.kubernetes.io/zone: z2, disk: ssd}
status:
  allocatable: {cpu: '1', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Node
metadata:
  name: n3
  labels: {kubernetes.io/hostname: n3, topology.kubernetes.io/zone: z1, disk: ssd}
status:
  allocatable: {cpu: '1', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Pod
metadata:
  name: v0
  namespace: default
  labels: {app: web, tier: front}
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: '1'}
  nodeName: n2
  priority: -10
status: {phase: Running, startTime: '2026-03-01T11:51:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: v1
  namespace: default
  labels: {app: web, tier: front}
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: '1'}
  nodeName: n1
  priority: 100
status: {phase: Running, startTime: '2026-03-01T11:55:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: v2
  namespace: default
  labels: {app: web, tier: front}
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: '1'}
  nodeName: n1
  priority: -5
status: {phase: Running, startTime: '2026-03-01T11:52:00Z'}
---
apiVersion: v1
kind: Pod
metadata: {name: p1-0, namespace: default, creationTimestamp: '2026-03-01T11:55:00Z'}
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: 1500000000n}
  priority: -5
status:
  conditions:
  - {type: PodScheduled, status: 'False', reason: Unschedulable, lastTransitionTime: '2026-03-01T11:55:00Z'}
---
apiVersion: v1
kind: Pod
metadata: {name: p1-1, namespace: default, creationTimestamp: '2026-03-01T11:55:00Z'}
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: 1500000000n}
  priority: -5
status:
  conditions:
  - {type: PodScheduled, status: 'False', reason: Unschedulable, lastTransitionTime: '2026-03-01T11:55:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: p2-0
  namespace: default
  labels: {app: web, tier: back}
  creationTimestamp: '2026-03-01T11:54:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: '1'}
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: web}
    fallbackCriteria: [NodeProvisioningFailed]
  priority: 100
---
apiVersion: v1
kind: Pod
metadata:
  name: p2-1
  namespace: default
  labels: {app: web, tier: back}
  creationTimestamp: '2026-03-01T11:54:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: '1'}
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: web}
    fallbackCriteria: [NodeProvisioningFailed]
  priority: 100
