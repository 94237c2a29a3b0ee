"""Start and stop etcd, kube-apiserver, kube-controller-manager and kube-scheduler."""

import json
import os
import secrets
import socket
import subprocess
from contextlib import ExitStack, contextmanager

from support.control_plane.client import Client, poll_until
from support.control_plane.kubelet import Kubelet
from support.paths import ROOT

VERSION = os.environ.get("KUBE_VERSION", "1.34.3")
ADMISSION_POLICIES = (
    "--feature-gates=MutatingAdmissionPolicy=true",
    "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
)
SERVING = ("--bind-address=127.0.0.1", "--tls-cert-file=tls.crt", "--tls-private-key-file=tls.key")


def free_ports(count):
    with ExitStack() as stack:
        return [
            stack.enter_context(socket.create_server(("127.0.0.1", 0))).getsockname()[1] for _ in range(count)
        ]


class ControlPlane:
    """A context manager. Data, logs and the kubeconfig are kept in `folder`.

    `version` is installed by `make .venv/control-plane/VERSION/.installed`. `scheduler_config` has fields of
    a KubeSchedulerConfiguration, and `flags` maps a program's name to additional flags.
    """

    def __init__(self, folder, version=VERSION, scheduler_config=None, flags=None):
        self.folder, self.release = folder, version.rpartition(".")[0]
        self._bin = ROOT / ".venv" / "control-plane" / version / "bin"
        assert self._bin.is_dir(), f"run: make .venv/control-plane/{version}/.installed"
        self._flags = {
            "kube-apiserver": ADMISSION_POLICIES if self.release >= "1.34" else (),
            **(flags or {}),
        }
        self._scheduler_config, self._processes = scheduler_config or {}, {}
        self.environment = {
            "PATH": f"{self._bin}{os.pathsep}{os.environ['PATH']}",
            "KUBECONFIG": str(folder / "admin.kubeconfig"),
            "KUBECACHEDIR": str(folder / "cache"),
            "GOGC": "400",
        }

    def __enter__(self):
        with ExitStack() as stack:
            stack.callback(self._stop_all)
            self._start_api_server()
            self._start(
                "kube-controller-manager",
                "--kubeconfig=admin.kubeconfig",
                "--secure-port=0",
                "--leader-elect=false",
                "--kube-api-qps=500",
                "--kube-api-burst=1000",
                "--node-monitor-grace-period=24h",  # the nodes send no heartbeats
                "--flex-volume-plugin-dir=flex",
                "--controllers=*,-persistentvolume-attach-detach-controller,-ttl-controller",
            )
            self.start_scheduler()
            self._await(self.api, "/api/v1/namespaces/default/serviceaccounts/default")
            self._start_kubelet(set())
            stack.callback(lambda: self.kubelet.stop())
            self._cleanup = stack.pop_all()
        return self

    def __exit__(self, *error):
        self._cleanup.close()

    def kubeconfig(self, user, token):
        server = {"server": f"https://127.0.0.1:{self.api.port}", "certificate-authority": "tls.crt"}
        config = {
            "apiVersion": "v1",
            "kind": "Config",
            "current-context": "test",
            "clusters": [{"name": "test", "cluster": server}],
            "users": [{"name": user, "user": {"token": token}}],
            "contexts": [{"name": "test", "context": {"cluster": "test", "user": user}}],
        }
        path = self.folder / f"{user}.kubeconfig"
        path.write_text(json.dumps(config))
        return path

    def start_scheduler(self, config=None):
        """Start or restart kube-scheduler, optionally with another configuration."""
        self.stop_scheduler()
        document = {
            "apiVersion": "kubescheduler.config.k8s.io/v1",
            "kind": "KubeSchedulerConfiguration",
            "podMaxBackoffSeconds": 1,
            **(self._scheduler_config if config is None else config),
            "leaderElection": {"leaderElect": False},
            "clientConnection": {"kubeconfig": "admin.kubeconfig", "qps": 500, "burst": 1000},
        }
        (self.folder / "scheduler.json").write_text(json.dumps(document))
        [port] = free_ports(1)
        self._start("kube-scheduler", *SERVING, "--config=scheduler.json", f"--secure-port={port}")
        self._await(Client(port, self.folder / "tls.crt", None), "/readyz")

    def stop_scheduler(self):
        self._stop("kube-scheduler")

    @contextmanager
    def api_server_down(self):
        """Kill kube-apiserver, and start it again after the block."""
        command = self._processes["kube-apiserver"].args
        self.kubelet.stop()
        self._stop("kube-apiserver")
        try:
            yield
        finally:
            self._start("kube-apiserver", *command[1:])
            self._await(self.api, "/readyz")
            self._start_kubelet(self.kubelet.frozen)

    def _start_kubelet(self, frozen):
        self.kubelet = Kubelet(self.api, frozen)
        self.kubelet.start()

    def _start_api_server(self):
        request = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 2 -subj /CN=test"
        request += " -keyout tls.key -out tls.crt"
        command = [self._bin / "openssl", *request.split(), "-addext", "subjectAltName=IP:127.0.0.1"]
        subprocess.run(command, cwd=self.folder, check=True, capture_output=True)
        token = secrets.token_hex(16)
        (self.folder / "tokens.csv").write_text(f"{token},admin,admin,system:masters\n")
        port, *others = free_ports(3)
        clients, peers = (f"http://127.0.0.1:{other}" for other in others)
        self.api = Client(port, self.folder / "tls.crt", token)
        self.kubeconfig("admin", token)
        self._start(
            "etcd",
            "--data-dir=etcd",
            "--unsafe-no-fsync",
            f"--listen-client-urls={clients}",
            f"--advertise-client-urls={clients}",
            f"--listen-peer-urls={peers}",
            f"--initial-advertise-peer-urls={peers}",
            f"--initial-cluster=default={peers}",
        )
        self._start(
            "kube-apiserver",
            *SERVING,
            f"--secure-port={port}",
            f"--etcd-servers={clients}",
            "--advertise-address=127.0.0.1",
            "--endpoint-reconciler-type=none",
            "--authorization-mode=RBAC",
            "--token-auth-file=tokens.csv",
            "--service-cluster-ip-range=10.96.0.0/24",
            "--service-account-issuer=https://127.0.0.1",
            "--service-account-key-file=tls.crt",
            "--service-account-signing-key-file=tls.key",
        )
        self._await(self.api, "/readyz")

    def _start(self, program, *flags):
        command = [self._bin / program, *flags, *self._flags.get(program, ())]
        with (self.folder / f"{program}.log").open("a") as log:
            self._processes[program] = subprocess.Popen(
                command, cwd=self.folder, env=self.environment, stdout=log, stderr=log
            )

    def _await(self, client, path):
        def ready():
            for program, process in self._processes.items():
                assert process.poll() is None, (self.folder / f"{program}.log").read_text()[-2000:]
            return client.has(path)

        poll_until(ready, 180)

    def _stop(self, program):
        if process := self._processes.pop(program, None):
            process.kill()
            process.wait()

    def _stop_all(self):
        for program in reversed(list(self._processes)):
            self._stop(program)
