"""A minimal client of the Kubernetes API."""

import json
import ssl
import time
from contextlib import closing, contextmanager
from copy import copy
from http.client import HTTPSConnection

NAMESPACE = "shop"
CLUSTER_SCOPED = {
    *("Node", "Namespace", "PersistentVolume", "PriorityClass", "StorageClass", "DeviceClass"),
    *("ResourceSlice", "RuntimeClass", "MutatingAdmissionPolicy", "MutatingAdmissionPolicyBinding"),
}


def poll_until(condition, seconds=90):
    """Poll until a condition holds, and return its value. The timeout only ends a test that has failed."""
    deadline = time.monotonic() + seconds
    while not (value := condition()):
        assert time.monotonic() < deadline, f"the condition did not hold within {seconds} seconds"
        time.sleep(0.1)
    return value


def collection(kind, version="v1", namespace=NAMESPACE):
    """Return the API path of all objects of a kind."""
    name = kind.lower()
    if name.endswith("y"):
        plural = f"{name[:-1]}ies"
    elif name.endswith("s"):
        plural = f"{name}es"
    else:
        plural = f"{name}s"
    scope = "" if kind in CLUSTER_SCOPED or not namespace else f"namespaces/{namespace}/"
    return f"/{'api' if version == 'v1' else 'apis'}/{version}/{scope}{plural}"


def pod_path(pod):
    return f"{collection('Pod', namespace=pod['metadata']['namespace'])}/{pod['metadata']['name']}"


class Client:
    """Sends requests with a bearer token to one HTTPS port on 127.0.0.1."""

    def __init__(self, port, certificate, token):
        self.port, self._token = port, token
        self._tls = ssl.create_default_context(cafile=certificate)
        self._session_connection = None

    def _connect(self):
        return closing(HTTPSConnection("127.0.0.1", self.port, context=self._tls, timeout=90))

    @contextmanager
    def session(self):
        """Yield a copy of this client that sends all its requests over one connection.

        Use it from one thread only, and without long pauses: it does not reconnect if the server closes an
        idle connection.
        """
        client = copy(self)
        with self._connect() as connection:
            client._session_connection = connection  # noqa: SLF001
            yield client

    def send(self, method, path, body=None):
        """Return the status code and the body of the response."""
        if self._session_connection is not None:
            return self._send_over(self._session_connection, method, path, body)
        with self._connect() as connection:
            return self._send_over(connection, method, path, body)

    def _send_over(self, connection, method, path, body):
        content_type = "application/strategic-merge-patch+json" if method == "PATCH" else "application/json"
        headers = {"Content-Type": content_type}
        if self._token:
            headers["Authorization"] = f"Bearer {self._token}"
        connection.request(method, path, None if body is None else json.dumps(body), headers)
        response = connection.getresponse()
        return response.status, response.read()

    def call(self, method, path, body=None):
        """Return the object of a request that has to succeed."""
        status, text = self.send(method, path, body)
        assert status < 300, f"{method} {path}: {text}"
        return json.loads(text)

    def has(self, path):
        try:
            return self.send("GET", path)[0] == 200
        except OSError:
            return False

    def list(self, kind, version="v1"):
        return self.call("GET", collection(kind, version, namespace=None))["items"]

    def create(self, item):
        """Create an object. Retry on 403: admission briefly refuses one that refers to a new object."""
        path, deadline = collection(item["kind"], item["apiVersion"]), time.monotonic() + 30
        while (response := self.send("POST", path, item))[0] == 403 and time.monotonic() < deadline:
            time.sleep(0.1)
        assert response[0] < 300, response
