"""kubestow's control plane, with RBAC, the controllers, kube-scheduler and a stand-in for kubelets."""

import json
import os
from contextlib import contextmanager

from kubestow.models.kubernetes.kube_version import KubeVersion
from kubestow.studies.control_plane import servers
from support.control_plane.client import Client
from support.control_plane.kubelet import Kubelet
from support.paths import ROOT

VERSION = os.environ.get("KUBE_VERSION", "1.34.3")
ADMISSION_POLICIES = (
    "--feature-gates=MutatingAdmissionPolicy=true",
    "--runtime-config=admissionregistration.k8s.io/v1beta1=true",
)


def programs_of(version=VERSION):
    folder = ROOT / ".venv" / "control-plane" / version / "bin"
    assert folder.is_dir(), f"run: make .venv/control-plane/{version}/.installed"
    return folder


class ControlPlane(servers.ControlPlane):
    """A context manager.

    `version` is installed by `make .venv/control-plane/VERSION/.installed`. `scheduler_config` has fields of
    a KubeSchedulerConfiguration, and `flags` maps a program's name to additional flags.
    """

    def __init__(self, version=VERSION, scheduler_config=None, flags=None):
        self.release, self._bin = KubeVersion.parse(version).value, programs_of(version)
        self._own_flags = {
            "kube-apiserver": ADMISSION_POLICIES if self.release >= "1.34" else (),
            **(flags or {}),
        }
        self._scheduler_config, self.kubelet = scheduler_config or {}, None
        api_flags = ["--authorization-mode=RBAC", *self._own_flags["kube-apiserver"]]
        super().__init__(api_flags, lambda program: str(self._bin / program))
        self.environment = {
            "PATH": f"{self._bin}{os.pathsep}{os.environ['PATH']}",
            "KUBECONFIG": str(self.admin_kubeconfig),
            "KUBECACHEDIR": str(self.folder / "cache"),
            "GOGC": "400",
        }
        try:
            self._start_controllers()
            self.start_scheduler()
            self._start_kubelet(set())
        except BaseException:
            self.close()
            raise

    def close(self):
        if self.kubelet:
            self.kubelet.stop()
        super().close()

    def client(self, port):
        return Client(port, self.certificate, self._token)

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

        def start(port):
            self._start("kube-scheduler", *self.serving_flags(port), "--config=scheduler.json")
            self.wait_for("kube-scheduler", lambda: self.client(port).has("/readyz"))

        servers.on_free_port(start)

    def stop_scheduler(self):
        self.stop("kube-scheduler")

    @contextmanager
    def api_server_down(self):
        """Kill kube-apiserver, and start it again after the block."""
        self.kubelet.stop()
        self.stop("kube-apiserver")
        try:
            yield
        finally:
            self.start_api_server(self.api.port)
            self._start_kubelet(self.kubelet.frozen)

    def _start_controllers(self):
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
        account = "/api/v1/namespaces/default/serviceaccounts/default"
        self.wait_for("kube-controller-manager", lambda: self.api.has(account))

    def _start_kubelet(self, frozen):
        self.kubelet = Kubelet(self.api, frozen)
        self.kubelet.start()

    def _start(self, program, *flags):
        self.start(program, [str(self._bin / program), *flags, *self._own_flags.get(program, ())])
