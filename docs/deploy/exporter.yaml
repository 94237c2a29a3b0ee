# kubestow exporter in a cluster: it lists scheduling resources and serves metrics. It writes nothing.
apiVersion: v1
kind: Namespace
metadata:
  name: kubestow
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: kubestow-exporter
  namespace: kubestow
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRole
metadata:
  name: kubestow-exporter
rules:
- apiGroups: [""]
  resources: [nodes, pods, namespaces, services, replicationcontrollers, persistentvolumes,
    persistentvolumeclaims, limitranges, resourcequotas]
  verbs: [list]
- apiGroups: ["scheduling.k8s.io"]
  resources: [priorityclasses, workloads, podgroups, compositepodgroups]
  verbs: [list]
- apiGroups: ["policy"]
  resources: [poddisruptionbudgets]
  verbs: [list]
- apiGroups: ["resource.k8s.io"]
  resources: [resourceslices, resourceclaims, resourceclaimtemplates, deviceclasses, devicetaintrules]
  verbs: [list]
- apiGroups: ["apps"]
  resources: [replicasets, statefulsets, deployments, daemonsets]
  verbs: [list]
- apiGroups: ["batch"]
  resources: [jobs, cronjobs]
  verbs: [list]
- apiGroups: ["storage.k8s.io"]
  resources: [storageclasses, csinodes, csidrivers, csistoragecapacities, volumeattachments]
  verbs: [list]
- apiGroups: ["node.k8s.io"]
  resources: [runtimeclasses]
  verbs: [list]
- apiGroups: ["kueue.x-k8s.io"]
  resources: [workloads, resourceflavors, topologies, localqueues, clusterqueues, cohorts,
    workloadpriorityclasses]
  verbs: [list]
- apiGroups: ["scheduling.volcano.sh"]
  resources: [queues, podgroups]
  verbs: [list]
- apiGroups: ["scheduling.run.ai"]
  resources: [queues, podgroups]
  verbs: [list]
- apiGroups: ["batch.volcano.sh"]
  resources: [jobs, cronjobs]
  verbs: [list]
- apiGroups: ["topology.volcano.sh"]
  resources: [hypernodes]
  verbs: [list]
- apiGroups: ["kai.scheduler"]
  resources: [topologies]
  verbs: [list]
- apiGroups: ["scheduling.x-k8s.io"]
  resources: [podgroups, elasticquotas]
  verbs: [list]
- apiGroups: ["karpenter.sh"]
  resources: [nodepools, nodeclaims, nodeoverlays]
  verbs: [list]
- apiGroups: ["karpenter.k8s.aws"]
  resources: [ec2nodeclasses]
  verbs: [list]
- apiGroups: ["kubevirt.io"]
  resources: [virtualmachineinstances]
  verbs: [list]
- apiGroups: ["jobset.x-k8s.io"]
  resources: [jobsets]
  verbs: [list]
- apiGroups: ["leaderworkerset.x-k8s.io"]
  resources: [leaderworkersets]
  verbs: [list]
- apiGroups: ["kubeflow.org"]
  resources: [pytorchjobs, tfjobs, mpijobs, paddlejobs, jaxjobs, xgboostjobs]
  verbs: [list]
- apiGroups: ["ray.io"]
  resources: [rayclusters, rayjobs, rayservices, raycronjobs]
  verbs: [list]
- apiGroups: ["workload.codeflare.dev"]
  resources: [appwrappers]
  verbs: [list]
- apiGroups: ["agents.x-k8s.io"]
  resources: [sandboxes]
  verbs: [list]
- apiGroups: ["sparkoperator.k8s.io"]
  resources: [sparkapplications, scheduledsparkapplications]
  verbs: [list]
- apiGroups: ["autoscaling"]
  resources: [horizontalpodautoscalers]
  verbs: [list]
- apiGroups: ["keda.sh"]
  resources: [scaledobjects, scaledjobs]
  verbs: [list]
- apiGroups: ["apps.kruise.io"]
  resources: [advancedcronjobs, persistentpodstates, workloadspreads]
  verbs: [list]
- apiGroups: ["actions.github.com"]
  resources: [autoscalingrunnersets]
  verbs: [list]
- apiGroups: ["argoproj.io"]
  resources: [cronworkflows]
  verbs: [list]
- apiGroups: ["serving.knative.dev"]
  resources: [services]
  verbs: [list]
- apiGroups: ["admissionregistration.k8s.io"]
  resources: [mutatingwebhookconfigurations, validatingwebhookconfigurations,
    validatingadmissionpolicies]
  verbs: [list]
- apiGroups: ["trainer.kubeflow.org"]
  resources: [optimizationjobs, trainjobs]
  verbs: [list]
- apiGroups: ["shard.volcano.sh"]
  resources: [nodeshards]
  verbs: [list]
- apiGroups: ["autoscaling.x-k8s.io"]
  resources: [capacitybuffers]
  verbs: [list]
- apiGroups: ["karpenter.azure.com"]
  resources: [aksnodeclasses]
  verbs: [list]
- apiGroups: ["eks.amazonaws.com"]
  resources: [nodeclasses]
  verbs: [list]
- apiGroups: ["quota.openshift.io"]
  resources: [clusterresourcequotas]
  verbs: [list]
- apiGroups: ["config.openshift.io"]
  resources: [schedulers]
  verbs: [list]
- apiGroups: ["policy.kruise.io"]
  resources: [podunavailablebudgets]
  verbs: [list]
- apiGroups: ["rollout-operator.grafana.com"]
  resources: [zoneawarepoddisruptionbudgets]
  verbs: [list]
- apiGroups: ["scheduling.sigs.k8s.io"]
  resources: [elasticquotas]
  verbs: [list]
- apiGroups: ["topology.node.k8s.io"]
  resources: [noderesourcetopologies]
  verbs: [list]
- apiGroups: ["scheduling.koordinator.sh"]
  resources: [reservations]
  verbs: [list]
- apiGroups: ["scheduling.incubator.k8s.io"]
  resources: [queues]
  verbs: [list]
- apiGroups: ["scheduling.sigs.dev"]
  resources: [queues]
  verbs: [list]
---
apiVersion: rbac.authorization.k8s.io/v1
kind: ClusterRoleBinding
metadata:
  name: kubestow-exporter
roleRef:
  apiGroup: rbac.authorization.k8s.io
  kind: ClusterRole
  name: kubestow-exporter
subjects:
- kind: ServiceAccount
  name: kubestow-exporter
  namespace: kubestow
---
apiVersion: apps/v1
kind: Deployment
metadata:
  name: kubestow-exporter
  namespace: kubestow
  labels:
    app.kubernetes.io/name: kubestow-exporter
spec:
  replicas: 1
  strategy:
    type: Recreate
  selector:
    matchLabels:
      app.kubernetes.io/name: kubestow-exporter
  template:
    metadata:
      labels:
        app.kubernetes.io/name: kubestow-exporter
    spec:
      serviceAccountName: kubestow-exporter
      securityContext:
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
      - name: exporter
        # The image needs kubestow, its compiled search and kubectl: see docs/report.md
        image: registry.example.com/kubestow:latest
        command: [kubestow]
        args: [exporter, --live, --listen=:9899, --interval=5m, --time-limit=60, --workers=2]
        ports:
        - name: metrics
          containerPort: 9899
        env:
        - name: HOME
          value: /tmp
        resources:
          requests:
            cpu: 100m
            memory: 512Mi
          limits:
            memory: 4Gi
        securityContext:
          allowPrivilegeEscalation: false
          readOnlyRootFilesystem: true
          capabilities:
            drop: [ALL]
        volumeMounts:
        - name: tmp
          mountPath: /tmp
      volumes:
      - name: tmp
        emptyDir: {}
---
apiVersion: v1
kind: Service
metadata:
  name: kubestow-exporter
  namespace: kubestow
  labels:
    app.kubernetes.io/name: kubestow-exporter
  annotations:
    prometheus.io/scrape: "true"
    prometheus.io/port: "9899"
spec:
  selector:
    app.kubernetes.io/name: kubestow-exporter
  ports:
  - name: metrics
    port: 9899
    targetPort: metrics
