"""A small scheduler in two processes, which know only KUBECONFIG.

`choose` admits as many pods as the Queue in their annotation allows, and writes a BindRequest for each.
`bind` carries those out.
"""

import json
import os
import ssl
import sys
import time
from pathlib import Path
from urllib.request import HTTPSHandler, ProxyHandler, Request, build_opener

CUSTOM = "/apis/example.com/v1"
PODS = "/api/v1/namespaces/default/pods"


def call(path, body=None, method=None):
    config = json.loads(Path(os.environ["KUBECONFIG"]).read_text())
    server, token = config["clusters"][0]["cluster"], config["users"][0]["user"]["token"]
    tls = ssl.create_default_context(cafile=server["certificate-authority"])
    content_type = "application/merge-patch+json" if method == "PATCH" else "application/json"
    headers = {"Authorization": f"Bearer {token}", "Content-Type": content_type}
    request = Request(server["server"] + path, body and json.dumps(body).encode(), headers, method=method)
    with build_opener(ProxyHandler({}), HTTPSHandler(context=tls)).open(request) as response:
        return json.load(response)


def choose(reserve):
    free = {queue["metadata"]["name"]: queue["spec"]["pods"] for queue in call(f"{CUSTOM}/queues")["items"]}
    node = call("/api/v1/nodes")["items"][0]["metadata"]["name"]
    for pod in call(PODS)["items"]:
        name, queue = pod["metadata"]["name"], pod["metadata"]["annotations"]["example.com/queue"]
        assert pod["spec"]["schedulerName"] == "queues"
        free[queue] -= 1
        if free[queue] >= int(reserve):
            head = {"apiVersion": "example.com/v1", "kind": "BindRequest", "metadata": {"name": name}}
            call(f"{CUSTOM}/bindrequests", head | {"spec": {"node": node}})
        else:
            condition = {"type": "PodScheduled", "status": "False", "message": f"queue {queue} is full"}
            call(f"{PODS}/{name}/status", {"status": {"conditions": [condition]}}, "PATCH")
            print(f"rejected {name}", flush=True)


def bind():
    bound = set()
    while True:
        for request in call(f"{CUSTOM}/bindrequests")["items"]:
            if (name := request["metadata"]["name"]) not in bound:
                binding = {"metadata": {"name": name}, "target": {"name": request["spec"]["node"]}}
                call(f"{PODS}/{name}/binding", binding)
                bound.add(name)
        time.sleep(0.1)


if __name__ == "__main__":
    {"choose": choose, "bind": bind}[sys.argv[1]](*sys.argv[2:])
