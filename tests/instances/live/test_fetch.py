"""Fetching a live cluster gives complete lists despite pagination and failures."""

import math
import re
from datetime import UTC, datetime

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st
from support.builders.ecosystem import template
from support.docs import cluster_role
from support.fakes.list_server import (
    FakeCluster,
    cut_connection,
    expired,
    expired_with_token,
    invalid_json,
    no_fault,
    raw_objects,
    serving,
    too_many_requests,
)
from support.paths import ROOT

from kubestow.instances import catalogue
from kubestow.instances.dump import REQUESTED_KINDS
from kubestow.instances.live import pages, proxy
from kubestow.instances.live.client import LONGEST_WAIT, MAX_ATTEMPTS, Client, Response
from kubestow.instances.live.fetch import ClusterReader
from kubestow.instances.live.pages import _MAX_RESTARTS
from kubestow.instances.manifests import load_snapshot, snapshot_of
from kubestow.models.errors import KubestowError
from kubestow.models.kubernetes.kinds import KINDS

NAME = "zone-spread-dead-end"
PODS = "pods"


class Fetched:
    """One fetch from a fake cluster: its objects, progress reports and waits."""

    def __init__(self, cluster, namespace=""):
        self.waits = []
        self.progress = []
        client = Client(cluster.connect, self.waits.append)
        self.reader = ClusterReader(client, namespace, lambda *report: self.progress.append(report))
        try:
            self.objects = list(self.reader.objects())
        finally:
            client.close()

    @property
    def names(self):
        *cluster_objects, _snapshot_info = self.objects
        return [(item["kind"], item["metadata"]["name"]) for item in cluster_objects]


def fake_cluster(name=NAME, **more):
    return FakeCluster(raw_objects(catalogue.path(name)), **more)


@pytest.fixture
def small_pages(monkeypatch):
    """Three objects a page, so that small lists have several."""
    monkeypatch.setattr(pages, "LIMIT", 3)


def fields_of(snapshot):
    return {name: value for name, value in vars(snapshot).items() if name not in ("name", "now", "documents")}


# The fake server has no custom resources.
BUILT_IN_ONLY = [name for name in catalogue.names() if name not in ("kueue-free-a-rack", "queued-jobs")]


@pytest.mark.parametrize("name", BUILT_IN_ONLY[::5])
def test_fetched_cluster_equals_its_source_file(name):
    with serving(fake_cluster(name)) as cluster:
        objects = Fetched(cluster).objects
    live, file = snapshot_of(objects), load_snapshot(catalogue.path(name))
    for field, value in fields_of(file).items():
        actual = getattr(live, field)
        if isinstance(value, tuple) and value and hasattr(value[0], "key"):
            actual, value = (
                {item.key: without_annotations(item) for item in side} for side in (actual, value)
            )
        # An API server has neither of the first two, and a file cannot show the last.
        if field not in ("configuration", "ignored", "lists_runtime_classes"):
            assert actual == value


def without_annotations(item):
    return item.model_copy(update={"metadata": item.metadata.model_copy(update={"annotations": {}})})


def test_irrelevant_fields_are_dropped():
    with serving(fake_cluster()) as cluster:
        text = str(Fetched(cluster).objects)
    assert "noise" not in text
    assert "managedFields" not in text


def test_progress_is_reported_for_every_page():
    with serving(fake_cluster()) as cluster:
        fetched = Fetched(cluster)
    lists = [
        (f"listing {item.resource}, page 1: objects",)
        for item in REQUESTED_KINDS
        if item.model in KINDS.values()
    ]
    assert [report[:1] for report in fetched.progress] == [("discovering API resources",), *lists]
    assert sum(report[1] for report in fetched.progress[1:]) == len(fetched.names)


def test_long_list_is_fetched_in_pages(small_pages):
    with serving(fake_cluster()) as cluster:
        fetched = Fetched(cluster)
        paths = cluster.lists(PODS)
    pods = sum(kind == "Pod" for kind, _ in fetched.names)
    assert len(paths) == math.ceil(pods / 3) > 2
    assert all("limit=3" in path for path in paths)
    assert all("continue=" in path for path in paths[1:])


def test_only_discovery_and_list_requests_are_sent():
    with serving(fake_cluster()) as cluster:
        Fetched(cluster)
        requests = cluster.requests
    resources = {item.resource for item in REQUESTED_KINDS if item.model in KINDS.values()}
    lists = [path for _, path, _ in requests if "?" in path]
    assert {method for method, _, _ in requests} == {"GET"}
    assert {path.partition("?")[0].rpartition("/")[2] for path in lists} == resources
    assert "secrets" not in resources
    assert all(
        re.fullmatch(r"/version|/apis|/api/v1|/apis/[^/]+/v[^/]+", p)
        for _, p, _ in requests
        if p not in lists
    )


RECOVERABLE = [
    pytest.param([too_many_requests("7")], [7.0], "", id="Busy server is retried after Retry-After"),
    pytest.param([too_many_requests()], [0.2], "", id="Busy server without Retry-After is retried soon"),
    pytest.param([too_many_requests("86400")], [LONGEST_WAIT], "", id="Retry-After is capped"),
    pytest.param([too_many_requests("soon")], [0.2], "", id="Non-numeric Retry-After is ignored"),
    pytest.param([cut_connection], [0.2], "", id="Truncated first page is retried"),
    pytest.param(
        [no_fault, cut_connection, cut_connection],
        [0.2, 0.4],
        "",
        id="Later page truncated twice is retried",
    ),
    pytest.param(
        [no_fault, expired("3:")],
        [],
        "pages may be inconsistent",
        id="An expired list continues with the offered token",
    ),
    pytest.param(
        [no_fault, no_fault, expired()],
        [],
        "pages may be inconsistent",
        id="An expired list restarts without duplicates",
    ),
]


@pytest.mark.parametrize("faults, waits, note", RECOVERABLE)
def test_list_is_complete_after_recoverable_failure(small_pages, faults, waits, note):
    with serving(fake_cluster()) as cluster:
        expected = Fetched(cluster).names
        cluster.faults[PODS] += faults
        fetched = Fetched(cluster)
        assert not cluster.faults[PODS]
    assert fetched.names == expected
    assert fetched.waits == waits
    assert [note in line for line in fetched.reader.notes] == ([True] if note else [])


def always_expired(handler):
    """Expire the token of every continued list."""
    return "continue=" in handler.path and expired()(handler)


@pytest.mark.slow
@settings(max_examples=8)
@given(
    st.lists(
        st.sampled_from([no_fault, cut_connection, too_many_requests(), expired_with_token, always_expired]),
        max_size=8,
    )
)
def test_any_failure_gives_complete_list_or_error(faults):
    with pytest.MonkeyPatch.context() as patch, serving(fake_cluster()) as cluster:
        patch.setattr(pages, "LIMIT", 3)
        expected = Fetched(cluster).names
        cluster.faults[PODS] += faults
        try:
            actual = Fetched(cluster).names
        except KubestowError:
            assert len(faults) >= min(MAX_ATTEMPTS, _MAX_RESTARTS)  # fewer must be survived
        else:
            assert actual == expected


def sending(items, token=""):
    """Return a handler that sends these items and this continue token."""

    def fault(handler):
        handler.answer({"metadata": {"continue": token}, "items": items})
        return True

    return fault


def endless_pages(handler):
    """A server that always has one more page, and nothing in it."""
    page = int(handler.path.partition("continue=")[2] or 0)
    return sending([], str(page + 1))(handler)


UNRECOVERABLE = [
    pytest.param(
        [too_many_requests("1")] * MAX_ATTEMPTS,
        "does not answer .* after 6 tries: too many",
        id="A server stays busy",
    ),
    pytest.param(
        [cut_connection] * MAX_ATTEMPTS,
        "does not answer .* the connection was lost",
        id="Page is always truncated",
    ),
    # Every restart gets its first page, and the token for the second has expired.
    pytest.param([no_fault, expired()] * 5, "token expired 5 times", id="The token always expires"),
    pytest.param(
        [sending(["x", 3])],
        r"/pods: page 1: items\[0\] must be an object",
        id="An item is not an object",
    ),
    pytest.param(
        [no_fault, sending([{"metadata": {"name": "p"}}, None])],
        r"/pods: page 2: items\[1\] must be an object",
        id="An item of a later page is not an object",
    ),
    pytest.param([sending("xyz")], "/pods: page 1: items must be a list", id="Items are not a list"),
    pytest.param(
        [sending([{"metadata": {"name": f"p-{n}"}}], "7") for n in range(9)],
        "/pods: pagination loops: page 2 leads back",
        id="A server repeats a token",
    ),
    pytest.param([endless_pages] * 500, "/pods: pagination loops", id="Server returns new tokens endlessly"),
    pytest.param([invalid_json], "is not a JSON object; check the API", id="The response is not JSON"),
]


@pytest.mark.parametrize("faults, message", UNRECOVERABLE)
def test_unrecoverable_failure_raises_clear_error(small_pages, monkeypatch, faults, message):
    monkeypatch.setattr(pages, "_MAX_RESTARTS", 5)
    cluster = fake_cluster()
    cluster.faults[PODS] += faults
    with serving(cluster), pytest.raises(KubestowError, match=message):
        Fetched(cluster)


def test_unserved_kind_is_skipped_without_note():
    cluster = fake_cluster()
    cluster.unserved |= {"PodGroup", "Workload", "CompositePodGroup", "DeviceTaintRule"}
    with serving(cluster):
        fetched = Fetched(cluster)
    assert fetched.reader.unserved == ["Workload", "PodGroup", "CompositePodGroup", "DeviceTaintRule"]
    assert fetched.reader.notes == []


@pytest.mark.parametrize("kind", ["Node", "Pod"])
def test_server_without_nodes_or_pods_raises(kind):
    cluster = fake_cluster()
    cluster.unserved.add(kind)
    with serving(cluster), pytest.raises(KubestowError, match="does not list both nodes and pods"):
        Fetched(cluster)


def test_alpha_version_is_used_if_no_other_is_served():
    cluster = fake_cluster()
    cluster.versions["PodGroup"] = "scheduling.k8s.io/v1alpha2"
    with serving(cluster):
        Fetched(cluster)
    assert cluster.lists("podgroups") == ["/apis/scheduling.k8s.io/v1alpha2/podgroups?limit=500"]


ROLE = yaml.safe_load(
    re.search(r"```yaml\n(.*?)```", (ROOT / "docs/live.md").read_text(encoding="utf-8"), re.DOTALL)[1]
)


def grants(role):
    return sorted(
        (group, name) for rule in role["rules"] for group in rule["apiGroups"] for name in rule["resources"]
    )


def test_documented_cluster_role_matches_requested_kinds():
    assert grants(ROLE) == sorted((item.group, item.resource) for item in REQUESTED_KINDS), "run `make roles`"
    assert all(rule["verbs"] == ["list"] for rule in ROLE["rules"])


@pytest.mark.parametrize("path", cluster_role.PAGES, ids=lambda path: path.name)
def test_make_roles_restores_a_missing_rule(path):
    page = path.read_text(encoding="utf-8")
    shortened = re.sub(r'- apiGroups: \["policy"\]\n.*\n.*\n', "", page)
    assert "[poddisruptionbudgets]" not in shortened
    assert cluster_role.updated_page(shortened) == cluster_role.updated_page(page)
    assert grants(yaml.safe_load(cluster_role.rules())) == grants(ROLE)


def test_documented_cluster_role_is_sufficient():
    with serving(fake_cluster(rules=ROLE["rules"])) as cluster:
        fetched = Fetched(cluster)
    assert fetched.reader.notes == []
    assert fetched.reader.forbidden == []


def rules_without(resource):
    return [{**rule, "resources": [r for r in rule["resources"] if r != resource]} for rule in ROLE["rules"]]


def test_forbidden_kind_is_noted_in_snapshot():
    with serving(fake_cluster(rules=rules_without("poddisruptionbudgets"))) as cluster:
        fetched = Fetched(cluster)
    [note] = snapshot_of(fetched.objects).notes
    assert note.startswith(
        "the kubectl user may not list poddisruptionbudgets.policy, so the snapshot omits them"
    )
    assert "grant the list verb" in note
    assert fetched.reader.forbidden == ["poddisruptionbudgets.policy"]


@pytest.mark.parametrize("resource", ["nodes", "pods"])
def test_forbidden_nodes_or_pods_raise(resource):
    message = f"may not list {resource}: grant the list verb on {resource} .docs/live.md has the ClusterRole"
    with (
        serving(fake_cluster(rules=rules_without(resource))) as cluster,
        pytest.raises(KubestowError, match=message),
    ):
        Fetched(cluster)


def test_single_namespace_fetch_is_noted():
    with serving(fake_cluster()) as cluster:
        fetched = Fetched(cluster, "shop")
        assert cluster.lists(PODS) == ["/api/v1/namespaces/shop/pods?limit=500"]
        assert cluster.lists("nodes") == ["/api/v1/nodes?limit=500"]
    assert "only one namespace was listed" in fetched.reader.notes[0]


def test_snapshot_time_is_server_time():
    with serving(fake_cluster()) as cluster:
        before = datetime.now(UTC).replace(microsecond=0)
        fetched = Fetched(cluster)
    assert before <= snapshot_of(fetched.objects).now <= datetime.now(UTC)


def test_wrong_credentials_raise():
    with (
        serving(fake_cluster(token="right")) as cluster,
        pytest.raises(KubestowError, match="does not accept"),
    ):
        Fetched(cluster)


SECRET = "eyJhbGciOi.J9-_x/y+z="


@pytest.mark.parametrize(
    "message, redacted",
    [
        pytest.param(
            f"bad token Bearer {SECRET} here", "bad token Bearer … here", id="Bearer token within a message"
        ),
        pytest.param(f"authorization: bearer {SECRET}", "authorization: bearer …", id="In lower case"),
        pytest.param(
            f"map[Authorization:[Bearer {SECRET}]]", "map[Authorization:[Bearer …", id="As Go prints it"
        ),
        pytest.param(f"Basic {SECRET}", "Basic …", id="A password"),
        pytest.param("invalid bearer token, no such key", "invalid bearer token, no such key", id="No token"),
    ],
)
@pytest.mark.parametrize("status", [401, 403, 503])
def test_credentials_in_server_error_are_redacted(message, redacted, status):
    def respond_with_message(handler):
        handler.refuse(status, "Refused", message)
        return True

    cluster = fake_cluster()
    cluster.faults[PODS] += [respond_with_message] * MAX_ATTEMPTS
    with serving(cluster), pytest.raises(KubestowError) as caught:
        Fetched(cluster)
    assert SECRET not in str(caught.value)
    assert status == 403 or str(caught.value).endswith(redacted)


@pytest.mark.parametrize(
    "line, from_kubectl",
    [
        pytest.param(
            "2026/11/28 23:28:12 httputil: ReverseProxy read error during body copy: unexpected EOF",
            True,
            id="Proxy read error",
        ),
        pytest.param("2026/11/28 23:28:12 http: proxy error: EOF", True, id="Proxy connection error"),
        pytest.param("E1128 23:28:12.000000   12 proxy.go:77] gone", True, id="klog line"),
        pytest.param("error: no such context", True, id="An error"),
        pytest.param(
            "2026/11/28 23:28:12 please look at your browser",
            False,
            id="Timestamped credential plugin output",
        ),
        pytest.param("please look at your browser", False, id="Credential plugin prompt"),
    ],
)
def test_kubectl_log_lines_are_recognised(line, from_kubectl):
    assert proxy.split_by_origin(line, 12, is_serving=False) == (("", line) if from_kubectl else (line, ""))


PROXY_ERROR = "E1128 23:28:12.000000   12 proxy_server.go:147] Error while proxying request"


@pytest.mark.parametrize(
    "from_plugin, from_kubectl",
    [
        ("error: get-token: the session has expired", ""),
        ("Error: not logged in", ""),
        ("F1128 23:28:12.000000   34 cred.go:145] print credential failed", ""),
        ("Token expired", PROXY_ERROR),
        ("", "W1128 23:28:12.000000   12 transport.go:356] Unable to cancel request"),
    ],
)
def test_plugin_errors_are_told_from_those_of_a_serving_proxy(from_plugin, from_kubectl):
    assert proxy.split_by_origin(from_plugin + from_kubectl, 12, is_serving=True) == (
        from_plugin,
        from_kubectl,
    )


class KueueDown:
    """A client whose cluster has a JobSet, and fails to list Kueue's Workloads."""

    def get(self, path, query=None, retry=True):
        lists = {
            "/api/v1": [("nodes", "Node"), ("pods", "Pod")],
            "/apis/kueue.x-k8s.io/v1beta2": [("workloads", "Workload")],
            "/apis/jobset.x-k8s.io/v1alpha2": [("jobsets", "JobSet")],
        }
        if path.endswith("/workloads"):
            raise KubestowError("the conversion webhook has no endpoints")
        versions = [root.removeprefix("/apis/") for root in lists if root.startswith("/apis/")]
        job = {"template": {"spec": {"parallelism": 2, "template": template()}}}
        job_set = {"metadata": {"name": "j"}, "spec": {"replicatedJobs": [{"name": "w", **job}]}}
        document = {
            "groups": [{"name": v.partition("/")[0], "versions": [{"groupVersion": v}]} for v in versions],
            "resources": [{"name": n, "kind": kind, "verbs": ["list"]} for n, kind in lists.get(path, ())],
            "items": [job_set] if path.endswith("/jobsets") else [],
        }
        return Response(document, None)


def test_failing_list_of_a_custom_kind_is_a_note():
    snapshot = snapshot_of(ClusterReader(KueueDown()).objects())
    assert "may omit workloads.kueue.x-k8s.io: the conversion webhook has no endpoints" in snapshot.notes[0]
    assert len(snapshot.pods) == 2
