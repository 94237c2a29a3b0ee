"""A minimal client of a Kubernetes server on 127.0.0.1."""

from __future__ import annotations

import ssl
from contextlib import closing, contextmanager
from copy import copy
from http.client import HTTPException, HTTPSConnection
from typing import TYPE_CHECKING, Any, Final, Self

import orjson

from ..process_group import ProgramFailure

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path

Manifest = dict[str, Any]

_TIMEOUT_SECONDS: Final = 90.0


class Refused(ProgramFailure):
    """The server has answered a request with an error."""

    def __init__(self, message: str, status: int = 0) -> None:
        super().__init__(message)
        self.status = status


class Client:
    """Sends requests with a bearer token, to a server that presents a given certificate."""

    def __init__(self, port: int, certificate: Path, token: str | None) -> None:
        self.port, self._token = port, token
        self._tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self._tls.load_verify_locations(certificate)
        self._connection: HTTPSConnection | None = None

    def _connect(self) -> closing[HTTPSConnection]:
        return closing(HTTPSConnection("127.0.0.1", self.port, context=self._tls, timeout=_TIMEOUT_SECONDS))

    @contextmanager
    def session(self) -> Iterator[Self]:
        """Yield a copy that sends its requests over one connection; for one thread, without long pauses."""
        client = copy(self)
        with self._connect() as connection:
            client._connection = connection  # noqa: SLF001
            yield client

    def send(
        self, method: str, path: str, body: object = None, patch: str = "strategic-merge"
    ) -> tuple[int, bytes]:
        """Return the status code and body of the response; raise ProgramFailure if there is none."""
        if self._connection is None:
            with self.session() as client:
                return client.send(method, path, body, patch)
        syntax = "yaml" if patch == "apply" else "json"  # JSON is also YAML
        content_type = f"application/{patch}-patch+{syntax}" if method == "PATCH" else "application/json"
        headers = {"Content-Type": content_type}
        if self._token:
            headers["Authorization"] = f"Bearer {self._token}"
        try:
            self._connection.request(method, path, None if body is None else orjson.dumps(body), headers)
            response = self._connection.getresponse()
            return response.status, response.read()
        except (OSError, HTTPException) as error:
            self._connection.close()  # the next request connects again
            raise ProgramFailure(f"the control plane did not answer {method} {path}: {error}") from None

    def call(self, method: str, path: str, body: object = None, patch: str = "strategic-merge") -> Manifest:
        """Return the object of a response; raise Refused if it is an error."""
        status, content = self.send(method, path, body, patch)
        if status < 300:
            document: Manifest = orjson.loads(content)
            return document
        message = orjson.loads(content).get("message") if content.startswith(b"{") else None
        raise Refused(message or content.decode(errors="replace"), status)

    def has(self, path: str) -> bool:
        """Whether the server is up and serves a path."""
        try:
            return self.send("GET", path)[0] == 200
        except ProgramFailure:
            return False
