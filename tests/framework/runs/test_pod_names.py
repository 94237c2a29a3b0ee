"""Which pod a name means, with and without a namespace."""

import re

import pytest
from support.builders.core import cluster, pod

from kubestow.framework.runs.pod_names import full_name
from kubestow.models.errors import KubestowError

PODS = [
    pod("web"),
    pod("web", namespace="shop"),
    pod("db", namespace="shop"),
    pod("x", namespace="a"),
    pod("x", namespace="b"),
    pod("odd", namespace="pod"),
]


@pytest.mark.parametrize(
    "name, namespace, expected",
    [
        pytest.param("shop/web", None, "shop/web", id="a name with its namespace"),
        pytest.param("db", None, "db", id="unique name is unchanged"),
        pytest.param("web", None, "default/web", id="ambiguous name prefers the default namespace"),
        pytest.param("x", None, "x", id="ambiguous name outside default is unchanged"),
        pytest.param("nothing", None, "nothing", id="unknown name is unchanged"),
        pytest.param("web", "shop", "shop/web", id="in a namespace"),
        pytest.param("web", "default", "default/web", id="in default"),
        pytest.param("nothing", "shop", "shop/nothing", id="unknown name with a namespace"),
        pytest.param("shop/web", "shop", "shop/web", id="the namespace twice"),
        pytest.param("pod/db", None, "db", id="pod/ prefix"),
        pytest.param("pods/db", "shop", "shop/db", id="pods/ prefix"),
        pytest.param("pod/odd", None, "pod/odd", id="a namespace called pod"),
    ],
)
def test_full_name_resolves_namespace(name, namespace, expected):
    assert full_name(cluster(*PODS), name, namespace) == expected


@pytest.mark.parametrize(
    "name, namespace, message",
    [
        pytest.param(
            "shop/db",
            "default",
            "--namespace default: the pod 'shop/db' is in namespace shop",
            id="two namespaces",
        ),
        pytest.param(
            "db",
            "default",
            "test: there is no pod 'default/db'; did you mean shop/db?",
            id="another namespace",
        ),
    ],
)
def test_a_name_in_the_wrong_namespace_is_refused(name, namespace, message):
    with pytest.raises(KubestowError, match=f"^{re.escape(message)}$"):
        full_name(cluster(*PODS), name, namespace)
