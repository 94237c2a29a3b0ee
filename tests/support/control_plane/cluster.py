"""Arrange a cluster on a control plane, run kubestow and its scripts, and inspect the result."""

import json
import subprocess
from contextlib import contextmanager

from click.testing import CliRunner

from kubestow.cli import main
from support.control_plane.client import NAMESPACE, collection, poll_until
from support.control_plane.objects import DRA, resource, shared_objects

SETTINGS = {"APPLY": "1", "POLL_SECONDS": "0.1", "WAIT_SECONDS": "90"}
WORKLOADS = {
    "apps/v1": ("Deployment", "StatefulSet", "DaemonSet", "ReplicaSet"),
    "batch/v1": ("Job",),
    "v1": ("ReplicationController",),
}
OTHER_OBJECTS = {
    "policy/v1": ("PodDisruptionBudget",),
    "v1": ("Pod", "PersistentVolumeClaim", "PersistentVolume", "Node", "LimitRange", "ResourceQuota"),
    DRA: ("ResourceSlice", "ResourceClaim"),
}


class Cluster:
    """The objects in a running control plane, and the commands that a test runs against them."""

    def __init__(self, plane):
        self.plane, self.api, self.folder = plane, plane.api, plane.folder
        self._unserved = () if self.api.has(f"/apis/{DRA}") else (DRA,)
        shared = [item for item in shared_objects() if item["apiVersion"] not in self._unserved]
        self.add(resource("v1", "Namespace", NAMESPACE), *shared)
        poll_until(lambda: self.api.has(f"{collection('ServiceAccount')}/default"))

    def reset(self):
        """Delete workloads in the foreground first, so that no controller recreates a pod afterwards."""

        def remove(kinds, propagation):
            options = {"gracePeriodSeconds": 0, "propagationPolicy": propagation}
            paths = [
                collection(kind, version)
                for version, names in kinds.items()
                if version not in self._unserved
                for kind in names
            ]
            return [path for path in paths if self.api.call("DELETE", path, options)["items"]]

        self.plane.kubelet.frozen.clear()
        paths = remove(WORKLOADS, "Foreground")
        poll_until(lambda: not any(self.api.call("GET", path)["items"] for path in paths))
        poll_until(lambda: not remove(OTHER_OBJECTS, "Background"))

    def add(self, *objects):
        """Create objects, and wait until new nodes are schedulable and budgets are computed."""
        for item in objects:
            self.api.create(item)
        poll_until(
            lambda: "node.kubernetes.io/not-ready" not in str([n["spec"] for n in self.api.list("Node")])
        )
        poll_until(
            lambda: all(
                b["status"]["currentHealthy"] >= b["status"]["expectedPods"] > 0
                for b in self.api.list("PodDisruptionBudget", "policy/v1")
            )
        )

    def run(self, *workloads):
        """Create workloads and wait until they run. Add nodes in between to decide where."""
        self.add(*workloads)
        for item in workloads:
            self.await_running(item["metadata"]["name"], item["spec"].get("replicas", 1))

    def await_running(self, app, count=1):
        poll_until(lambda: [pod["status"]["phase"] for pod in self.pods(app)] == ["Running"] * count)

    def await_unschedulable(self, app, count=1):
        poll_until(lambda: sum("Unschedulable" in str(pod["status"]) for pod in self.pods(app)) == count)

    def pods(self, app=None):
        pods = self.api.call("GET", collection("Pod") + (f"?labelSelector=app={app}" if app else ""))["items"]
        return [
            p for p in pods if "deletionTimestamp" not in p["metadata"] and p["status"]["phase"] != "Failed"
        ]

    def uids(self, app=None):
        return {pod["metadata"]["uid"] for pod in self.pods(app)}

    def nodes_of(self, app):
        return sorted(pod["spec"].get("nodeName", "") for pod in self.pods(app))

    def cordoned(self):
        return [
            node["metadata"]["name"] for node in self.api.list("Node") if node["spec"].get("unschedulable")
        ]

    def nodes_with_hold_taint(self):
        """Return the nodes that have a script's `kubestow/hold` taint."""
        return [n["metadata"]["name"] for n in self.api.list("Node") if "kubestow/hold" in str(n["spec"])]

    def leftovers(self):
        """Return the names of the objects on which a script has left a label, a taint or another change."""
        items = [*self.pods(), *self.api.list("Node"), *self.api.list("Deployment", "apps/v1")]
        for kind in ("MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding"):
            if self.api.has(path := collection(kind, "admissionregistration.k8s.io/v1beta1")):
                items += self.api.call("GET", path)["items"]
        return [
            i["metadata"]["name"] for i in items if "kubestow" in f"{i['spec']}{i['metadata'].get('labels')}"
        ]

    def kubestow(self, *arguments, code=0):
        """Run a kubestow command, check its exit code, and return its output."""
        result = CliRunner().invoke(main, list(map(str, arguments)), env=self.plane.environment)
        assert result.exit_code == code, result.output
        return result.stdout

    def ask(self, *arguments, code=0):
        """Run a kubestow command on the live cluster, and return its answer as a JSON document."""
        live = ("--live", "--kube-version", self.plane.release, "-o", "json")
        return json.loads(self.kubestow(*arguments, *live, code=code))

    def save(self, document, name="answer.json"):
        (self.folder / name).write_text(json.dumps(document))
        return self.folder / name

    def shell(self, command, code=0, **variables):
        """Run a shell command; `code` None accepts any exit code."""
        result = subprocess.run(
            ["sh", "-ec", command],
            cwd=self.folder,
            env=self._environment(variables),
            capture_output=True,
            text=True,
            timeout=300,
        )
        assert code in (None, result.returncode), f"{command}\n{result.stdout}{result.stderr}"
        return result

    def apply(self, answer, *flags, code=0, **variables):
        """Run the script of an answer, which finds its own process id in $SCRIPT_PID."""
        self._write_script("plan.sh", answer, flags)
        return self.shell("export SCRIPT_PID=$$; exec sh plan.sh", code, **SETTINGS | variables)

    @contextmanager
    def applying(self, answer, *flags, code=0, **variables):
        """Run the script during a block, which gets a function that waits for a text in the script's output.

        After the block, the kubelet resumes on frozen nodes, and the script has to exit with `code`.
        """
        self._write_script("running.sh", answer, flags)
        log, environment = self.folder / "running.log", self._environment(SETTINGS | variables)

        def await_output(text):
            poll_until(lambda: process.poll() is not None or text in log.read_text())
            assert text in log.read_text()
            return log.read_text()

        with log.open("w") as file:
            process = subprocess.Popen(
                ["sh", "running.sh"], cwd=self.folder, env=environment, stdout=file, stderr=file
            )
        try:
            yield await_output
            self.plane.kubelet.frozen.clear()
            assert process.wait(300) == code, log.read_text()
        finally:
            process.terminate()
            process.wait(300)

    def _write_script(self, name, answer, flags):
        (self.folder / name).write_text(
            self.kubestow("apply-plan", self.save(answer), "-o", "script", *flags)
        )

    def _environment(self, variables):
        return {**self.plane.environment, "TMPDIR": str(self.folder), **variables}

    def kubectl_with_write_hook(self, pattern, command):
        """Return a KUBECTL that runs a command after each write whose arguments match a shell pattern.

        It is for the administrator, and so confirms each permission without a request.
        """
        cases = f"get*|config*|*dryRun*) ;; {pattern}) {command} ;;"
        (self.folder / "hook.sh").write_text(
            f'[ "$1" != auth ] || exit 0\nkubectl "$@" || exit\ncase "$*" in {cases} esac\n'
        )
        return "sh hook.sh"

    def account(self, name, role):
        """Bind a ClusterRole to a new service account, and return the account's kubeconfig."""
        role = {**role, "metadata": {"name": name}}
        self.shell(
            f"kubectl create -f {self.save(role, 'role.json').name}; kubectl create serviceaccount {name};"
            f"kubectl create clusterrolebinding {name} --clusterrole {name} --serviceaccount default:{name}"
        )
        config = str(self.plane.kubeconfig(name, self.shell(f"kubectl create token {name}").stdout.strip()))
        poll_until(lambda: self.shell("kubectl get nodes", None, KUBECONFIG=config).returncode == 0)
        return config
