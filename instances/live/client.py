"""GET requests to an API server, with a bounded number of retries for transient failures.

Truncated pages, busy responses (429 and 5xx, after their `Retry-After`) and missing responses are retried.
Any other error raises `ApiError` at once.
"""

import time
from collections.abc import Callable, Mapping
from datetime import UTC, datetime
from email.utils import parsedate_to_datetime
from http.client import HTTPConnection, HTTPException, HTTPResponse
from typing import Any, Final, NamedTuple
from urllib.parse import urlencode

import orjson

from ...models.errors import KubestowError
from ..parsing.compression import unpack
from .redaction import redacted

MAX_ATTEMPTS: Final = 6
MAX_INITIAL_ATTEMPTS: Final = 3
"""Attempts before the server's first successful response; fewer, because it may not exist."""

LONGEST_WAIT: Final = 30.0
"""The longest wait before a retry, in seconds, even if the server requests more."""

_FIRST_WAIT: Final = 0.2
_RETRYABLE: Final = frozenset((429, 500, 502, 503, 504))
_HEADERS: Final = {"Accept": "application/json", "Accept-Encoding": "gzip", "User-Agent": "kubestow"}
_NO_CREDENTIALS: Final = "getting credentials: "  # client-go plugin/pkg/client/auth/exec
_SHOWN: Final = 300  # the most characters of a server's message that an error quotes


class Response(NamedTuple):
    """A server's response, and the time on its clock (None if it sent none)."""

    document: dict[str, Any]
    time: datetime | None


class ApiError(Exception):
    """An error response.

    Attributes
    ----------
    status : int
        The HTTP status code.
    document : dict
        The server's `Status` object, empty if it sent none.
    """

    def __init__(self, status: int, document: dict[str, Any], message: str) -> None:
        super().__init__(message)
        self.status = status
        self.document = document


class UnavailableError(KubestowError):
    """All attempts at a request have failed."""


class Client:
    """Sends GET requests to one API server.

    Parameters
    ----------
    connect : callable
        Makes a new connection to the server.
    sleep : callable, optional
        Waits that many seconds.
    """

    def __init__(
        self, connect: Callable[[], HTTPConnection], sleep: Callable[[float], object] = time.sleep
    ) -> None:
        self._connect = connect
        self._sleep = sleep
        self._connection: HTTPConnection | None = None
        self._max_attempts = MAX_INITIAL_ATTEMPTS

    def close(self) -> None:
        """Close the connection, if there is one."""
        if self._connection is not None:
            self._connection.close()
            self._connection = None

    def get(self, path: str, query: Mapping[str, str] | None = None, *, retry: bool = True) -> Response:
        """Return the response to a GET request; without `retry`, after a single attempt.

        Raises
        ------
        ApiError
            If the server responds with an error that is not retried.
        UnavailableError
            If all attempts fail; there are fewer if no request has succeeded yet.
        KubestowError
            If kubectl's credential plugin fails.
        """
        target = f"{path}?{urlencode(query)}" if query else path
        wait, attempts = _FIRST_WAIT, self._max_attempts if retry else 1
        for retries_left in reversed(range(attempts)):
            try:
                response, body = self._request(target)
            except (OSError, HTTPException) as error:
                self.close()
                problem, retry_after = f"the connection was lost: {str(error) or type(error).__name__}", ""
            else:
                if response.status == 200:
                    self._max_attempts = MAX_ATTEMPTS
                    return _parse_response(path, response, body)
                api_error = _api_error(response, body)
                if response.status not in _RETRYABLE:
                    raise api_error
                problem, retry_after = str(api_error), response.headers.get("Retry-After", "")
            # A plugin that has never worked is not run again, because it may prompt the user each time.
            if problem.startswith(_NO_CREDENTIALS) and (attempts < MAX_ATTEMPTS or not retries_left):
                reason = problem.removeprefix(_NO_CREDENTIALS).partition(" It looks like")[0]
                raise KubestowError(
                    f"kubectl's credential plugin failed: {reason}; log in, or check the kubeconfig"
                )
            if retries_left:
                self._sleep(min(float(retry_after), LONGEST_WAIT) if retry_after.isdecimal() else wait)
                wait *= 2
        raise UnavailableError(f"the cluster does not answer {path} after {attempts} tries: {problem}")

    def _request(self, target: str) -> tuple[HTTPResponse, bytes]:
        if self._connection is None:
            self._connection = self._connect()
        self._connection.request("GET", target, headers=_HEADERS)
        response = self._connection.getresponse()
        return response, response.read()


def _parse_response(path: str, response: HTTPResponse, body: bytes) -> Response:
    try:
        document = orjson.loads(unpack(path, body))
    except orjson.JSONDecodeError:
        document = None
    if not isinstance(document, dict):
        raise KubestowError(f"the response to {path} is not a JSON object; check the API server address")
    return Response(document, _time(response.headers.get("Date", "")))


def _time(text: str) -> datetime | None:
    try:
        moment = parsedate_to_datetime(text)
    except ValueError:
        return None
    return moment.replace(tzinfo=UTC) if moment.tzinfo is None else moment.astimezone(UTC)


def _api_error(response: HTTPResponse, body: bytes) -> ApiError:
    """Return the server's error: a Status object, or a line of text such as the proxy writes."""
    try:
        document = orjson.loads(unpack("", body))
    except orjson.JSONDecodeError, KubestowError:
        document = None
    if isinstance(document, dict) and document.get("kind") == "Status":
        return ApiError(response.status, document, redacted(str(document.get("message", "")))[:_SHOWN])
    text = redacted(" ".join(body.decode(errors="replace").split()))
    return ApiError(response.status, {}, text[:_SHOWN] or f"{response.status} {response.reason}")
