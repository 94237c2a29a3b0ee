# Many solutions of equal value have no order: a plan is found and proven all the same.
apiVersion: v1
kind: Node
metadata:
  name: n1
  labels: {kubernetes.io/hostname: n1, topology.kubernetes.io/zone: z1, disk: ssd}
status:
  allocatable: {cpu: '2', memory: '4294967296', pods: '110', example.com/gpu: '2'}
---
apiVersion: v1
kind: Node
metadata:
  name: n2
  labels: {kubernetes.io/hostname: n2, topology.kubernetes.io/zone: z1, disk: hdd}
status:
  allocatable: {cpu: '1', memory: '4294967296', pods: '110', example.com/gpu: '1'}
---
apiVersion: v1
kind: Node
metadata:
  name: n3
  labels: {kubernetes.io/hostname: n3, topology.kubernetes.io/zone: z1, disk: hdd}
spec:
  taints:
  - {key: dedicated, value: a, effect: NoSchedule}
status:
  allocatable: {cpu: '3', memory: '4294967296', pods: '110', example.com/gpu: '2'}
---
apiVersion: v1
kind: Node
metadata:
  name: n4
  labels: {kubernetes.io/hostname: n4, topology.kubernetes.io/zone: z1, disk: hdd}
status:
  allocatable: {cpu: '1', memory: '4294967296', pods: '110', example.com/gpu: '1'}
---
apiVersion: v1
kind: Pod
metadata:
  name: p1
  namespace: default
  labels: {app: job, tier: back}
  creationTimestamp: '2026-03-01T11:52:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: '1', example.com/gpu: '1'}
  tolerations:
  - {key: dedicated, operator: Exists}
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {tier: front}
    minDomains: 2
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {tier: front}
    nodeAffinityPolicy: Ignore
  priority: 100
---
apiVersion: v1
kind: Pod
metadata:
  name: p2
  namespace: default
  labels: {app: job, tier: front}
  creationTimestamp: '2026-03-01T11:53:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: 500000000n}
  tolerations:
  - {key: dedicated, value: a}
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: job}
    minDomains: 3
  priority: 10
---
apiVersion: v1
kind: Pod
metadata:
  name: p3-0
  namespace: default
  labels: {app: job, tier: front}
  creationTimestamp: '2026-03-01T11:51:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: 500000000n}
  tolerations:
  - {key: dedicated, value: a}
  topologySpreadConstraints:
  - maxSkew: 2
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: job}
    minDomains: 3
  priority: 10
---
apiVersion: v1
kind: Pod
metadata:
  name: p3-1
  namespace: default
  labels: {app: job, tier: front}
  creationTimestamp: '2026-03-01T11:51:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: 500000000n}
  tolerations:
  - {key: dedicated, value: a}
  topologySpreadConstraints:
  - maxSkew: 2
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: job}
    minDomains: 3
  priority: 10
---
apiVersion: v1
kind: Pod
metadata:
  name: p3-2
  namespace: default
  labels: {app: job, tier: front}
  creationTimestamp: '2026-03-01T11:51:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: 500000000n}
  tolerations:
  - {key: dedicated, value: a}
  topologySpreadConstraints:
  - maxSkew: 2
    topologyKey: topology.kubernetes.io/zone
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: job}
    minDomains: 3
  priority: 10
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: b0, namespace: default}
spec:
  minAvailable: 1
  selector:
    matchLabels: {tier: front}
status: {disruptionsAllowed: 0}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: b1, namespace: default}
spec:
  minAvailable: 1
  selector:
    matchLabels: {tier: back}
status: {disruptionsAllowed: 1}
