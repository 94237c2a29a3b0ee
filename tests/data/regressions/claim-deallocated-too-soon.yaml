# A claim that nobody holds keeps a shared device short of room: as long as it does, a claim for all devices may go
# without that one. It was deallocated first of all, and an order in which this comes later was never looked at.
apiVersion: v1
kind: Node
metadata:
  name: n2
  labels: {kubernetes.io/hostname: n2, topology.kubernetes.io/zone: z1, disk: ssd}
status:
  allocatable: {cpu: '5', memory: '4294967296', pods: '110'}
---
apiVersion: v1
kind: Pod
metadata:
  name: a
  namespace: default
  labels: {app: job, tier: front}
  creationTimestamp: '2026-03-01T11:52:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: 500m}
  priority: 100
  resourceClaims:
  - {name: e0, resourceClaimName: own-1}
---
apiVersion: v1
kind: Pod
metadata:
  name: b
  namespace: default
  labels: {app: job, tier: front}
  creationTimestamp: '2026-03-01T11:52:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: 500m}
  priority: 100
  resourceClaims:
  - {name: e0, resourceClaimName: own-2}
---
apiVersion: v1
kind: Pod
metadata:
  name: c
  namespace: default
  labels: {app: job, tier: front}
  creationTimestamp: '2026-03-01T11:52:00Z'
spec:
  containers:
  - name: main
    resources:
      requests: {cpu: 500m}
  priority: 100
  resourceClaims:
  - {name: e0, resourceClaimName: own-3}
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
metadata: {name: n2-gpu.example.com}
spec:
  driver: gpu.example.com
  pool: {name: n2, generation: 1}
  nodeName: n2
  devices:
  - name: g0
    attributes:
      model: {string: a}
  - name: g1
    attributes:
      model: {string: a}
    capacity:
      memory:
        value: '4'
        requestPolicy: {default: '1'}
    allowMultipleAllocations: true
---
apiVersion: resource.k8s.io/v1
kind: ResourceSlice
metadata: {name: net}
spec:
  driver: gpu.example.com
  pool: {name: net, generation: 1}
  nodeSelector:
    nodeSelectorTerms:
    - matchExpressions:
      - key: topology.kubernetes.io/zone
        operator: In
        values: [z1]
  devices:
  - name: n0
    attributes:
      model: {string: a}
    capacity:
      memory: {value: '4'}
    allowMultipleAllocations: true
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
      - request: r
        driver: gpu.example.com
        pool: n2
        device: g1
        shareID: share-n2-1
        consumedCapacity: {gpu.example.com/memory: '1'}
    nodeSelector:
      nodeSelectorTerms:
      - matchFields:
        - key: metadata.name
          operator: In
          values: [n2]
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: own-1, namespace: default}
spec:
  devices:
    requests:
    - name: r0
      firstAvailable:
      - name: a0
        deviceClassName: fine
        selectors:
        - cel: {expression: '"gpu.example.com" in device.attributes && "model" in device.attributes["gpu.example.com"] && device.attributes["gpu.example.com"].model
              in ["b"]'}
        count: 2
        capacity:
          requests: {memory: '2'}
      - name: a1
        deviceClassName: gpu
        allocationMode: All
        capacity:
          requests: {memory: '3'}
      - name: a2
        deviceClassName: gpu
        tolerations:
        - {key: worn, operator: Exists}
        - {key: slow, operator: Exists}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: own-2, namespace: default}
spec:
  devices:
    requests:
    - name: r0
      firstAvailable:
      - name: a0
        deviceClassName: fine
        selectors:
        - cel: {expression: '"gpu.example.com" in device.attributes && "model" in device.attributes["gpu.example.com"] && device.attributes["gpu.example.com"].model
              in ["b"]'}
        count: 2
        capacity:
          requests: {memory: '2'}
      - name: a1
        deviceClassName: gpu
        allocationMode: All
        capacity:
          requests: {memory: '3'}
      - name: a2
        deviceClassName: gpu
        tolerations:
        - {key: worn, operator: Exists}
        - {key: slow, operator: Exists}
---
apiVersion: resource.k8s.io/v1
kind: ResourceClaim
metadata: {name: own-3, namespace: default}
spec:
  devices:
    requests:
    - name: r0
      firstAvailable:
      - name: a0
        deviceClassName: fine
        selectors:
        - cel: {expression: '"gpu.example.com" in device.attributes && "model" in device.attributes["gpu.example.com"] && device.attributes["gpu.example.com"].model
              in ["b"]'}
        count: 2
        capacity:
          requests: {memory: '2'}
      - name: a1
        deviceClassName: gpu
        allocationMode: All
        capacity:
          requests: {memory: '3'}
      - name: a2
        deviceClassName: gpu
        tolerations:
        - {key: worn, operator: Exists}
        - {key: slow, operator: Exists}
