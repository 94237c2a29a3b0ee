"""A fixture that runs the tests of a module under each supported release."""

import pytest

from kubestow.instances import manifests
from kubestow.models.kubernetes.kube_version import DEFAULT_KUBE_VERSION, KubeVersion, detect_release


@pytest.fixture(
    autouse=True,
    params=[
        each if each == DEFAULT_KUBE_VERSION else pytest.param(each, marks=pytest.mark.slow)
        for each in KubeVersion
    ],
    ids=str,
)
def each_release(request, monkeypatch):
    """Make a release the default of manifests that name none."""

    def detect(servers, kubelets):
        release, note = detect_release(servers, kubelets)
        return (release, note) if note else (request.param, "")

    monkeypatch.setattr(manifests, "detect_release", detect)
