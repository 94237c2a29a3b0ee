"""`Cluster.to_manifest` keeps the quotas of job queues."""

import kubestow as ks

QUEUED_JOB = """
{apiVersion: v1, kind: Node, metadata: {name: a}, status: {allocatable: {cpu: "8", pods: "10"}}}
---
{apiVersion: kueue.x-k8s.io/v1beta1, kind: ResourceFlavor, metadata: {name: any}}
---
apiVersion: kueue.x-k8s.io/v1beta1
kind: ClusterQueue
metadata: {name: team}
spec:
  namespaceSelector: {}
  resourceGroups:
  - {coveredResources: [cpu], flavors: [{name: any, resources: [{name: cpu, nominalQuota: "1"}]}]}
---
{apiVersion: kueue.x-k8s.io/v1beta1, kind: LocalQueue, metadata: {name: q}, spec: {clusterQueue: team}}
---
apiVersion: batch/v1
kind: Job
metadata: {name: j, labels: {kueue.x-k8s.io/queue-name: q}}
spec:
  parallelism: 2
  suspend: true
  template:
    spec: {restartPolicy: Never, containers: [{name: c, image: i, resources: {requests: {cpu: "1"}}}]}
"""


def test_manifest_of_a_loaded_cluster_keeps_its_queue_quotas(tmp_path):
    file = tmp_path / "cluster.yaml"
    file.write_text(QUEUED_JOB)
    cluster = ks.load(file)
    file.write_text(cluster.to_manifest())
    reloaded = ks.load(file)
    assert cluster.snapshot.quotas
    assert reloaded.snapshot.quotas == cluster.snapshot.quotas
    assert [pod.key for pod in reloaded.snapshot.pods] == [pod.key for pod in cluster.snapshot.pods]
