# A claim with adminAccess that several pods have looks past other claims, but not past those that its first pod
# brings in the same step. Which device it got was chosen without regard to that; the same counts with another
# device had an order, and were excluded together with a plan that was known.
apiVersion: v1
kind: Node
metadata:
  name: n1
  labels: {kubernetes.io/hostname: n1, topology.kubernetes.io/zone: z1, disk: ssd, rack: r1, block: b1}
status:
  allocatable: {cpu: '3', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Node
metadata:
  name: n2
  labels: {kubernetes.io/hostname: n2, topology.kubernetes.io/zone: z1, disk: ssd, rack: r2, block: b1}
status:
  allocatable: {cpu: '1', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Node
metadata:
  name: n3
  labels: {kubernetes.io/hostname: n3, topology.kubernetes.io/zone: z1, disk: hdd, rack: r1, block: b1}
status:
  allocatable: {cpu: '5', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Pod
metadata:
  name: v0
  namespace: default
  labels: {app: job, tier: back}
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: 500000000n}
  nodeName: n2
  priority: -10
status: {phase: Running, startTime: '2026-03-01T11:51:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: v1
  namespace: default
  labels: {app: job, tier: back}
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: '2'}
  nodeName: n1
  priority: -10
  resourceClaims:
  - {name: e0, resourceClaimName: of-v1}
status: {phase: Running, startTime: '2026-03-01T11:53:00Z'}
---
apiVersion: v1
kind: Pod
metadata:
  name: p1-0
  namespace: default
  labels: {app: job, tier: back}
  creationTimestamp: '2026-03-01T11:55:00Z'
spec:
  containers:
  - {name: main}
  topologySpreadConstraints:
  - maxSkew: 2
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: job, tier: back}
    minDomains: 2
  priority: 100
  resourceClaims:
  - {name: e0, resourceClaimName: common-1}
  - {name: e1, resourceClaimName: own-1}
---
apiVersion: v1
kind: Pod
metadata:
  name: p1-1
  namespace: default
  labels: {app: job, tier: back}
  creationTimestamp: '2026-03-01T11:55:00Z'
spec:
  containers:
  - {name: main}
  topologySpreadConstraints:
  - maxSkew: 2
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: job, tier: back}
    minDomains: 2
  priority: 100
  resourceClaims:
  - {name: e0, resourceClaimName: common-1}
  - {name: e1, resourceClaimName: own-2}
---
apiVersion: v1
kind: Pod
metadata:
  name: p1-2
  namespace: default
  labels: {app: job, tier: back}
  creationTimestamp: '2026-03-01T11:55:00Z'
spec:
  containers:
  - {name: main}
  topologySpreadConstraints:
  - maxSkew: 2
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: job, tier: back}
    minDomains: 2
  priority: 100
  resourceClaims:
  - {name: e0, resourceClaimName: common-1}
  - {name: e1, resourceClaimName: own-3}
---
apiVersion: v1
kind: Pod
metadata:
  name: p2-0
  namespace: default
  labels: {app: job, tier: back}
  creationTimestamp: '2026-03-01T11:55:00Z'
spec:
  containers:
  - {name: main}
  nodeSelector: {disk: hdd}
  topologySpreadConstraints:
  - maxSkew: 2
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: job, tier: back}
    minDomains: 2
  priority: 100
  resourceClaims:
  - {name: e0, resourceClaimName: common-0}
  schedulingGroup: {podGroupName: g}
---
apiVersion: v1
kind: Pod
metadata:
  name: p2-1
  namespace: default
  labels: {app: job, tier: back}
  creationTimestamp: '2026-03-01T11:55:00Z'
spec:
  containers:
  - {name: main}
  nodeSelector: {disk: hdd}
  topologySpreadConstraints:
  - maxSkew: 2
    topologyKey: kubernetes.io/hostname
    whenUnsatisfiable: DoNotSchedule
    labelSelector:
      matchLabels: {app: job, tier: back}
    minDomains: 2
  priority: 100
  resourceClaims:
  - {name: e0, resourceClaimName: common-0}
---
apiVersion: scheduling.k8s.io/v1alpha2
kind: PodGroup
metadata: {name: g, namespace: default}
spec:
  schedulingPolicy:
    basic: {}
  schedulingConstraints:
    topology:
    - {key: rack}
---
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: {name: gpu}
spec:
  selectors:
  - cel: {expression: device.driver == "gpu.example.com"}
---
apiVersion: resource.k8s.io/v1
kind: DeviceClass
metadata: {name: fine}
spec:
  selectors:
  - cel: {expression: 'device.driver == "gpu.example.com" && "gpu.example.com" in device.attributes && "model" in device.attributes["gpu.example.com"] &&
        device.attributes["gpu.example.com"].model in ["a"]'}
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: n1-gpu.example.com}
spec:
  driver: gpu.example.com
  pool: {name: n1, generation: 1}
  nodeName: n1
  devices:
  - name: g0
    attributes:
      model: {string: a}
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: n2-gpu.example.com}
spec:
  driver: gpu.example.com
  pool: {name: n2, generation: 1}
  nodeName: n2
  devices:
  - name: g0
    attributes:
      model: {string: b}
  - name: g1
    attributes:
      model: {string: a}
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: n3-gpu.example.com}
spec:
  driver: gpu.example.com
  pool: {name: n3, generation: 1}
  nodeName: n3
  devices:
  - name: g0
    attributes:
      model: {string: a}
  - name: g1
    attributes:
      model: {string: a}
  - name: g2
    attributes:
      model: {string: a}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: common-0, namespace: default}
spec:
  devices:
    requests:
    - name: r0
      exactly: {deviceClassName: gpu}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: common-1, namespace: default}
spec:
  devices:
    requests:
    - name: r0
      exactly:
        deviceClassName: gpu
        selectors:
        - cel: {expression: '"gpu.example.com" in device.attributes && "model" in device.attributes["gpu.example.com"] && device.attributes["gpu.example.com"].model
              in ["a"]'}
        adminAccess: true
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: of-v1, namespace: default}
spec:
  devices:
    requests:
    - name: r
      exactly: {deviceClassName: gpu}
status:
  allocation:
    devices:
      results:
      - {request: r, driver: gpu.example.com, pool: n1, device: g0}
    nodeSelector:
      nodeSelectorTerms:
      - matchFields:
        - key: metadata.name
          operator: In
          values: [n1]
  reservedFor:
  - {resource: pods, name: v1}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: own-1, namespace: default}
spec:
  devices:
    requests:
    - name: r0
      exactly: {deviceClassName: gpu, count: 2}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: own-2, namespace: default}
spec:
  devices:
    requests:
    - name: r0
      exactly: {deviceClassName: gpu, count: 2}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: own-3, namespace: default}
spec:
  devices:
    requests:
    - name: r0
      exactly: {deviceClassName: gpu, count: 2}
