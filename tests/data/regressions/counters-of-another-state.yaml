# The order search asked filters that answered from another state's host ports, and called a possible order
# impossible.
apiVersion: v1
kind: Node
metadata:
  name: n1
  labels: {kubernetes.io/hostname: n1, topology.kubernetes.io/zone: z1, disk: ssd}
status:
  allocatable: {cpu: '4', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Node
metadata:
  name: n2
  labels: {kubernetes.io/hostname: n2, topology.kubernetes.io/zone: z2, disk: hdd}
status:
  allocatable: {cpu: '1', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Node
metadata:
  name: n3
  labels: {kubernetes.io/hostname: n3, topology.kubernetes.io/zone: z3, disk: ssd}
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
    ports:
    - {containerPort: 80, hostPort: 80}
    resources:
      requests: {cpu: '1'}
  nodeName: n2
  priority: 100
  allowDisruptionByPriorityGreaterThanOrEqual: 5
status: {phase: Running, startTime: '2026-03-01T11:51:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: p1-0
  namespace: default
  labels: {app: web, tier: back}
  creationTimestamp: '2026-03-01T11:55:00Z'
spec:
  containers:
  - name: main
    ports:
    - {containerPort: 80, hostPort: 80, hostIP: 10.0.0.1}
  affinity:
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels: {app: web}
        topologyKey: topology.kubernetes.io/zone
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels: {app: web, tier: back}
        topologyKey: kubernetes.io/hostname
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: web}
    fallbackCriteria: [PreemptionFailed]
  priority: 100
status:
  conditions:
  - {type: PodScheduled, status: 'False', reason: Unschedulable, lastTransitionTime: '2026-03-01T11:55:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: p1-1
  namespace: default
  labels: {app: web, tier: back}
  creationTimestamp: '2026-03-01T11:55:00Z'
spec:
  containers:
  - name: main
    ports:
    - {containerPort: 80, hostPort: 80, hostIP: 10.0.0.1}
  affinity:
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels: {app: web}
        topologyKey: topology.kubernetes.io/zone
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels: {app: web, tier: back}
        topologyKey: kubernetes.io/hostname
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: web}
    fallbackCriteria: [PreemptionFailed]
  priority: 100
status:
  conditions:
  - {type: PodScheduled, status: 'False', reason: Unschedulable, lastTransitionTime: '2026-03-01T11:55:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: p1-2
  namespace: default
  labels: {app: web, tier: back}
  creationTimestamp: '2026-03-01T11:55:00Z'
spec:
  containers:
  - name: main
    ports:
    - {containerPort: 80, hostPort: 80, hostIP: 10.0.0.1}
  affinity:
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels: {app: web}
        topologyKey: topology.kubernetes.io/zone
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels: {app: web, tier: back}
        topologyKey: kubernetes.io/hostname
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: web}
    fallbackCriteria: [PreemptionFailed]
  priority: 100
status:
  conditions:
  - {type: PodScheduled, status: 'False', reason: Unschedulable, lastTransitionTime: '2026-03-01T11:55:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: p2
  namespace: default
  labels: {app: web, tier: back}
  creationTimestamp: '2026-03-01T11:53:00Z'
spec:
  containers:
  - name: main
    ports:
    - {containerPort: 80, hostPort: 80, hostIP: 10.0.0.1}
    resources:
      requests: {cpu: '1'}
  affinity:
    podAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels: {app: web}
        topologyKey: topology.kubernetes.io/zone
    podAntiAffinity:
      requiredDuringSchedulingIgnoredDuringExecution:
      - labelSelector:
          matchLabels: {app: web, tier: back}
        topologyKey: kubernetes.io/hostname
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: web}
    fallbackCriteria: [PreemptionFailed]
  priority: 100
status:
  conditions:
  - {type: PodScheduled, status: 'False', reason: Unschedulable, lastTransitionTime: '2026-03-01T11:55:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: p3
  namespace: default
  labels: {app: web, tier: back}
  creationTimestamp: '2026-03-01T11:58:00Z'
spec:
  containers:
  - name: main
    ports:
    - {containerPort: 443, hostPort: 443}
    resources:
      requests: {cpu: 500000000n}
  topologySpreadConstraints:
  - maxSkew: 1
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: web, tier: back}
    minDomains: 2
    fallbackCriteria: [NodeProvisioningFailed]
  priority: 0
status:
  conditions:
  - {type: PodScheduled, status: 'False', reason: Unschedulable, lastTransitionTime: '2026-03-01T11:55:00Z'}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: b0, namespace: default}
spec:
  minAvailable: 1
  selector:
    matchLabels: {tier: front}
status: {disruptionsAllowed: 2}
