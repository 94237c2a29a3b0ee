# Alternatives of which the first wants all devices, which differ in the attribute that they have to share: an error,
# and no reason to go on to the next alternative. Nobody saw that such a pod fits in no order.
apiVersion: v1
kind: Node
metadata:
  name: n1
  labels: {kubernetes.io/hostname: n1, topology.kubernetes.io/zone: z1, disk: ssd, rack: r1}
status:
  allocatable: {cpu: '2', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Node
metadata:
  name: n2
  labels: {kubernetes.io/hostname: n2, topology.kubernetes.io/zone: z2, disk: ssd, rack: r2}
status:
  allocatable: {cpu: '2', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Node
metadata:
  name: n3
  labels: {kubernetes.io/hostname: n3, topology.kubernetes.io/zone: z1, disk: ssd, rack: r1}
status:
  allocatable: {cpu: '1', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Pod
metadata:
  name: p1-0
  namespace: default
  labels: {app: db, tier: back}
  creationTimestamp: '2026-03-01T11:53:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: '1'}
  priority: 100
  resourceClaims:
  - {name: e0, resourceClaimName: own-1}
---
apiVersion: v1
kind: Pod
metadata:
  name: p1-1
  namespace: default
  labels: {app: db, tier: back}
  creationTimestamp: '2026-03-01T11:53:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: '1'}
  priority: 100
  resourceClaims:
  - {name: e0, resourceClaimName: own-2}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata: {name: b0, namespace: default}
spec:
  minAvailable: 1
  selector:
    matchLabels: {tier: back}
status: {disruptionsAllowed: 2}
---
apiVersion: scheduling.k8s.io/v1alpha2
kind: PodGroup
metadata: {name: g, namespace: default}
spec:
  schedulingPolicy:
    gang: {minCount: 1}
---
apiVersion: scheduling.k8s.io/v1alpha2
kind: PodGroup
metadata: {name: h, namespace: default}
spec:
  schedulingPolicy:
    gang: {minCount: 1}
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
      link: {int: 1}
  - name: g1
    attributes:
      link: {int: 0}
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
      link: {int: 0}
  - name: g1
    attributes:
      link: {int: 1}
  - name: g2
    attributes:
      link: {int: 0}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: common-0, namespace: default}
spec:
  devices:
    requests:
    - name: r
      exactly: {deviceClassName: gpu}
status:
  allocation:
    devices:
      results:
      - {request: r, driver: gpu.example.com, pool: n3, device: g2}
    nodeSelector:
      nodeSelectorTerms:
      - matchFields:
        - key: metadata.name
          operator: In
          values: [n3]
  reservedFor:
  - {resource: pods, name: p1-0}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: common-1, namespace: default}
spec:
  devices:
    requests:
    - name: r0
      exactly: {deviceClassName: gpu}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: own-1, namespace: default}
spec:
  devices:
    requests:
    - name: r0
      firstAvailable:
      - {name: a0, deviceClassName: gpu, allocationMode: All}
      - {name: a1, deviceClassName: gpu, allocationMode: All}
      - {name: a2, deviceClassName: gpu}
    constraints:
    - {matchAttribute: gpu.example.com/link}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: own-2, namespace: default}
spec:
  devices:
    requests:
    - name: r0
      firstAvailable:
      - {name: a0, deviceClassName: gpu, allocationMode: All}
      - {name: a1, deviceClassName: gpu, allocationMode: All}
      - {name: a2, deviceClassName: gpu}
    constraints:
    - {matchAttribute: gpu.example.com/link}
