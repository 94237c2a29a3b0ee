"""A small stand-in for Kueue and the Job controller: `admission_controller.py PODS` admits that many pods.

It takes the oldest Workloads first, and assigns the first node. A Job also gets pods with generated names.
"""

import sys

from queue_scheduler import PODS, call

WORKLOADS = "/apis/kueue.x-k8s.io/v1beta2/namespaces/default/workloads"


def admit(free):
    assert not call(PODS)["items"]
    node = call("/api/v1/nodes")["items"][0]["metadata"]["name"]
    for workload in sorted(call(WORKLOADS)["items"], key=lambda item: item["metadata"]["creationTimestamp"]):
        meta, [pod_set] = workload["metadata"], workload["spec"]["podSets"]
        free -= pod_set["count"]
        assignment = {"name": pod_set["name"], "count": pod_set["count"]}
        status = {"admission": {"podSetAssignments": [assignment]}}
        if free < 0:
            status = {
                "conditions": [{"type": "QuotaReserved", "status": "False", "message": "no quota left"}]
            }
        elif owners := meta.get("ownerReferences"):
            spec = pod_set["template"]["spec"] | {"nodeName": node}
            for _ in range(pod_set["count"]):
                call(PODS, {"metadata": {"generateName": "pod-", "ownerReferences": owners}, "spec": spec})
        else:
            domains = [{"values": [node], "count": pod_set["count"]}]
            assignment["topologyAssignment"] = {"levels": ["kubernetes.io/hostname"], "domains": domains}
        call(f"{WORKLOADS}/{meta['name']}/status", {"status": status}, "PATCH")


if __name__ == "__main__":
    admit(int(sys.argv[1]))
