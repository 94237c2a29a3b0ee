"""Apply a plan to the fake API server, and compare the resulting cluster with the plan."""

import json
import os
import subprocess
import uuid
from contextlib import closing
from http.client import HTTPConnection
from urllib.parse import urlsplit

from kubestow.instances.manifests import load_snapshot
from kubestow.instances.parsing.documents import read_documents
from kubestow.outcomes.applying.preconditions import budget_preconditions

METHODS = {"get": "GET", "create": "POST", "delete": "DELETE", "patch": "PATCH"}
MAX_POLLS = 20
"""The maximum number of polls per wait; the fake server needs fewer."""


def with_uids(documents):
    """Give every object a UID, as an API server does, and fill in the references to it."""
    documents = list(documents)
    for item in documents:
        meta = item.setdefault("metadata", {})
        name = f"{item['kind']} {meta.get('namespace', 'default')}/{meta['name']}"
        meta.setdefault("uid", str(uuid.uuid5(uuid.NAMESPACE_URL, name)))
    uids = {}
    for item in documents:
        meta = item["metadata"]
        uids[item["kind"].lower() + "s", meta.get("namespace", "default"), meta["name"]] = meta["uid"]
    for item in documents:
        namespace = item["metadata"].get("namespace", "default")
        for user in (item.get("status") or {}).get("reservedFor", ()):
            user["uid"] = uids.get((user["resource"], namespace, user["name"]), user.get("uid", "other"))
        for owner in item["metadata"].get("ownerReferences", ()):
            owner["uid"] = uids.get(
                (owner["kind"].lower() + "s", namespace, owner["name"]), owner.get("uid", "")
            )


def cluster_of(text, folder, **options):
    """Return the objects of a manifest with uids and computed budgets, and the snapshot read from them."""
    documents = list(filter(None, read_documents("cluster.yaml", text.encode())))
    with_uids(item for item in documents if item["kind"] != "KubeSchedulerConfiguration")
    file = folder / "cluster.json"
    file.write_text("\n".join(map(json.dumps, documents)))
    snapshot = load_snapshot(file, **options)
    pdb_statuses = {b.key: b.status for b in snapshot.pod_disruption_budgets}
    for item in documents:
        if item["kind"] == "PodDisruptionBudget":
            status = pdb_statuses[
                f"{item['metadata'].get('namespace', 'default')}/{item['metadata']['name']}"
            ]
            item.setdefault("status", {}).update(
                disruptionsAllowed=status.disruptions_allowed,
                currentHealthy=status.current_healthy,
                desiredHealthy=status.desired_healthy,
            )
    return documents, snapshot


def with_budget_preconditions(plan, snapshot):
    """Add only the preconditions on PDBs, since the fake server cannot serve the checks of nodes."""
    return plan.model_copy(update={"budget_preconditions": budget_preconditions(snapshot, plan.objects)})


class UnexpectedResponse(Exception):
    """The server's response differs from the one that the request's document expects."""


class Client:
    """Sends the requests that `apply-plan` describes, in order."""

    def __init__(self, address):
        self._connection = HTTPConnection(urlsplit(address).netloc, timeout=30)
        self.refused = []

    def send(self, verb, path, content_type=None, body=None):
        headers = {"Content-Type": content_type} if content_type else {}
        text = None if body is None else json.dumps(body)
        self._connection.request(METHODS[verb], path, text, headers)
        response = self._connection.getresponse()
        return response.status, json.loads(response.read())

    def execute(self, documents):
        with closing(self._connection):
            self._execute(documents)

    def _execute(self, documents):
        last_eviction_code = None
        for item in documents:
            if item.get("onlyAfter", last_eviction_code) != last_eviction_code:
                continue
            if item["wait"] is not None:
                self._wait(item)
                continue
            code, response = self.send(item["verb"], item["path"], item.get("contentType"), item["body"])
            if item["action"] == "evict":
                last_eviction_code = code
            if code == item.get("mayAnswer"):
                self.refused.append(item["path"])
            elif code >= 300 or not _contains(response, item.get("expect") or {}):
                raise UnexpectedResponse(f"{item['about']}: {code} {response.get('message')}")

    def _wait(self, item):
        for _ in range(MAX_POLLS):
            code, response = self.send("get", item["path"])
            if _wait_is_over(item["wait"], code, response):
                return
        raise UnexpectedResponse(f"{item['about']}: it does not happen")


def _wait_is_over(wait, code, response):
    if wait["until"] == "gone":
        return code == 404 or response["metadata"]["uid"] != wait["uid"]
    if wait["until"] == "deallocated":
        return code == 404 or not response.get("status", {}).get("allocation")
    return "pv.kubernetes.io/bind-completed" in response["metadata"].get("annotations", {})


def _contains(response, expect):
    return all(
        _contains(response.get(name, {}), value) if isinstance(value, dict) else response.get(name) == value
        for name, value in expect.items()
    )


def run_script(text, address, folder, kubectl, *, apply):
    """Run a script with the real kubectl; without `apply`, it is a dry run."""
    config = {
        "apiVersion": "v1",
        "kind": "Config",
        "clusters": [{"name": "c", "cluster": {"server": address}}],
        "contexts": [{"name": "c", "context": {"cluster": "c", "user": ""}}],
        "current-context": "c",
    }
    (folder / "kubeconfig").write_text(json.dumps(config))
    (folder / "plan.sh").write_text(text)
    environment = {
        "PATH": os.environ["PATH"],
        "HOME": str(folder),
        "KUBECONFIG": str(folder / "kubeconfig"),
        "KUBECTL": kubectl,
        "POLL_SECONDS": "0",
        "WAIT_SECONDS": "120",
        "APPLY": str(int(apply)),
    }
    return subprocess.run(
        ["sh", folder / "plan.sh"], env=environment, capture_output=True, text=True, timeout=300, check=False
    )


def differences_from_plan(server, plan, before):
    """Yield each difference between the cluster and the plan's end state."""
    placed, removed = plan.placed(), {step.leave for step in plan.steps if step.leave}
    for item in before:
        if item["kind"] != "Pod":
            continue
        key = f"{item['metadata'].get('namespace', 'default')}/{item['metadata']['name']}"
        current = server.get("Pod", key)
        if (current is None) != (key in removed):
            yield f"{key} is {'gone' if current is None else 'still there'}"
        elif current is not None and current["spec"].get("nodeName") != placed.get(
            key, item["spec"].get("nodeName")
        ):
            yield f"{key} is on {current['spec'].get('nodeName')}"
    for nomination in plan.nominations:
        if server.get("Pod", nomination.pod)["status"].get("nominatedNodeName") != nomination.node:
            yield f"{nomination.pod} is not nominated to {nomination.node}"
    devices_by_claim = {}
    for claim in server.all("ResourceClaim"):
        results = claim.get("status", {}).get("allocation", {}).get("devices", {}).get("results", ())
        devices_by_claim[_name_in_plan(claim)] = [(r["driver"], r["pool"], r["device"]) for r in results]
    for allocation in plan.allocations:
        devices = [(d["driver"], d["pool"], d["device"]) for d in allocation["devices"]]
        if devices_by_claim.get(allocation["claim"]) != devices:
            yield f"{allocation['claim']} has {devices_by_claim.get(allocation['claim'])}, not {devices}"
    for claim in plan.objects.volume_claims:
        volume = server.get("PersistentVolumeClaim", claim.claim)["spec"].get("volumeName")
        if claim.volume is not None and volume != claim.volume:
            yield f"{claim.claim} has {volume}, not {claim.volume}"
        if claim.node is not None and server.get("PersistentVolume", volume)["spec"]["madeFor"] != claim.node:
            yield f"{claim.claim}: its volume is made for another node than {claim.node}"


def _name_in_plan(claim):
    """Return a claim's name in the plan; a claim for extended resources is named after its pod."""
    meta = claim["metadata"]
    if "resource.kubernetes.io/extended-resource-claim" in meta.get("annotations", {}):
        return f"{meta['namespace']}/{meta['ownerReferences'][0]['name']}-extended-resources"
    return f"{meta['namespace']}/{meta['name']}"
