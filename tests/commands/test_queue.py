"""`kubestow hints` and `kubestow queue`: documents, tables and error messages."""

import gzip
import json

import pytest
from click.testing import CliRunner

from kubestow.cli import main

POD = {"apiVersion": "v1", "kind": "Pod", "metadata": {"name": "me"}, "spec": {"containers": [{"name": "c"}]}}
NODE = {"apiVersion": "v1", "kind": "Node", "metadata": {"name": "n"}}
CASE = {"id": "one", "plugin": "NodeName", "pod": POD, "old": None, "new": NODE, "objects": []}
STAYS = {**CASE, "id": "two", "plugin": "NodeVolumeLimits"}
TRACE = [
    {"at": 0, "op": "event", "new": POD},
    {"at": 0, "op": "pop"},
    {"at": 0.5, "op": "fail", "pod": "me", "plugins": ["NodeName"]},
    {"at": 0.7, "op": "event", "new": NODE},
    {"at": 3, "op": "wait"},
]
SCRIPT = {"name": "short", "what": "a pod fails and backs off", "objects": [], "trace": TRACE}


def run(*arguments, text=None):
    return CliRunner().invoke(main, [str(argument) for argument in arguments], input=text)


def lines(*documents):
    return "".join(json.dumps(document) + "\n" for document in documents)


def test_hints_prints_one_json_line_per_case(tmp_path):
    (tmp_path / "a.jsonl").write_text(lines(CASE))
    (tmp_path / "b.jsonl.gz").write_bytes(gzip.compress(lines(STAYS).encode()))
    result = run("hints", tmp_path / "a.jsonl", tmp_path / "b.jsonl.gz", "-o", "json")
    assert result.exit_code == 0
    assert [json.loads(line) for line in result.stdout.splitlines()] == [
        {"formatVersion": 1, "id": "one", "events": ["NodeAdd"], "registered": True, "hint": "Queue"},
        {"formatVersion": 1, "id": "two", "events": ["NodeAdd"], "registered": False, "hint": "QueueSkip"},
    ]


def test_hints_shows_which_pods_are_requeued_and_why():
    result = run("hints", "-", text=lines(CASE, STAYS))
    assert "2 cases: 1 requeued, 1 skipped" in result.stdout
    assert "NodeAdd: every event of this type requeues the pod" in result.stdout
    assert "NodeAdd: the plugin is not registered for this event" in result.stdout


def test_hints_reads_malformed_selectors_without_complaint():
    term = {"matchExpressions": [{"key": "a", "operator": "In", "values": []}]}
    affinity = {
        "nodeAffinity": {"requiredDuringSchedulingIgnoredDuringExecution": {"nodeSelectorTerms": [term]}}
    }
    pod = {**POD, "spec": {**POD["spec"], "affinity": affinity}}
    result = run("hints", "-", "-o", "json", text=lines({**CASE, "plugin": "NodeAffinity", "pod": pod}))
    assert json.loads(result.stdout)["hint"] == "Queue"


def test_queue_json_has_state_after_each_step(tmp_path):
    (tmp_path / "s.json").write_text(json.dumps([SCRIPT]))
    [document] = json.loads(run("queue", tmp_path / "s.json", "-o", "json").stdout)
    assert [(step["at"], step["op"], step.get("auto")) for step in document["trace"]] == [
        (0, "event", None),
        (0, "pop", None),
        (0.5, "fail", None),
        (0.7, "event", None),
        (2, "tick", True),
        (3, "wait", None),
    ]
    assert document["trace"][3] == {
        "at": 0.7,
        "op": "event",
        "new": NODE,
        "events": ["NodeAdd"],
        "active": [],
        "backoff": ["default/me"],
        "unschedulable": [],
        "gated": [],
        "inFlight": [],
        "backoffExpiration": {"default/me": 1},
        "counts": {"default/me": [1, 1, 0]},  # attempts, unschedulable attempts, consecutive errors
    }


def test_queue_table_describes_each_step():
    text = run("queue", "-", text=json.dumps(SCRIPT)).stdout
    assert "short: a pod fails and backs off" in text
    for expected in ("Pod me: UnschedulablePodAdd", "pop me", "me fails: NodeName", "me until 1", "tick"):
        assert expected in text


def test_queue_reads_yaml_and_keeps_its_numbers():
    script = (
        "name: s\ntrace:\n- {at: 0.25, op: event, new: {apiVersion: v1, kind: Node, metadata: {name: n}}}\n"
    )
    result = run("queue", "-", "-o", "json", text=script)
    assert json.loads(result.stdout)[0]["trace"][0]["at"] == 0.25


def test_gates_change_queue():
    assert '"tick"' in run("queue", "-", "-o", "json", text=json.dumps(SCRIPT)).stdout
    trace = [*TRACE[:-1], {"at": 0.8, "op": "pop"}]
    for gates, source in (("", "backoff"), ("SchedulerPopFromBackoffQ=false", "nothing")):
        text = json.dumps({**SCRIPT, "trace": trace})
        result = run("queue", "-", "-o", "json", "--feature-gates", gates, text=text)
        assert json.loads(result.stdout)[0]["trace"][-1]["poppedFrom"] == source


def test_plugin_without_hints_is_named():
    trace = [*TRACE[:2], {"at": 0.5, "op": "fail", "pod": "me", "plugins": ["NodeNome"]}]
    result = run("queue", "-", text=json.dumps({**SCRIPT, "trace": trace}))
    assert result.exit_code == 0
    assert (
        result.stderr == "kubestow: note: NodeNome has no queueing hints, so every event requeues its pods\n"
    )


def without(document, field):
    return {name: value for name, value in document.items() if name != field}


@pytest.mark.parametrize(
    "text, message",
    [
        pytest.param("nonsense", "-: line 1: column 1: is not JSON: ", id="no JSON"),
        pytest.param(
            "[]", "-: line 1: must be a map with id, plugin, pod, old, new and objects", id="no case"
        ),
        pytest.param(lines(without(CASE, "id")), "-: line 1: id: required, as a string", id="no name"),
        pytest.param(
            lines({**CASE, "plugin": "NodeNome"}),
            "-: case one: plugin: unknown plugin 'NodeNome'; choose from SchedulingGates, ",
            id="an unknown plugin",
        ),
        pytest.param(
            lines(without(CASE, "pod")), "-: case one: pod: must be a Kubernetes object", id="no pod"
        ),
        pytest.param(
            lines({**CASE, "pod": NODE}),
            "-: case one: pod: must be the pending Pod",
            id="node given instead of a pod",
        ),
        pytest.param(
            lines({**CASE, "old": {**NODE, "metadata": {"name": "m"}}}),
            "-: case one: new: must be the same object as old: Node m",
            id="two objects",
        ),
        pytest.param(
            lines({**CASE, "objects": [{**NODE, "spec": {"unschedulable": "yes"}}]}),
            "-: case one: objects[0].spec.unschedulable: must be true or false, not 'yes'",
            id="nested field of the wrong type",
        ),
        pytest.param(lines({**CASE, "objects": {}}), "-: case one: objects: must be a list", id="no list"),
    ],
)
def test_invalid_case_is_one_line_error(text, message):
    result = run("hints", "-", text=text)
    assert result.exit_code == 2
    assert result.stderr.startswith(f"kubestow: error: {message}")
    assert result.stderr.count("\n") == 1


def script(*steps):
    return json.dumps([{"name": "s", "trace": list(steps)}])


@pytest.mark.parametrize(
    "text, message",
    [
        pytest.param("7", "-: script 1: must be a map with name, objects and trace", id="no script"),
        pytest.param(json.dumps([{"name": "s"}]), "-: s: trace: must be a list", id="no steps"),
        pytest.param(
            script({"op": "pop"}), "-: s: step 1: at: must be a non-negative number of seconds", id="no time"
        ),
        pytest.param(
            script({"at": 0, "op": "jump"}), "-: s: step 1: op: must be one of event, pop", id="no step"
        ),
        pytest.param(
            script({"at": 2, "op": "wait"}, {"at": 1, "op": "wait"}),
            "-: s: step 2: at: must not go back in time",
            id="time decreases",
        ),
        pytest.param(script({"at": 0, "op": "event"}), "-: s: step 1: old: an event needs", id="no object"),
        pytest.param(
            script({"at": 0, "op": "bound"}), "-: s: step 1: pod: required, as a string", id="no pod"
        ),
        pytest.param(
            script({"at": 0, "op": "fail", "pod": "me"}),
            "-: s: step 1: pod: default/me is not in flight",
            id="a pod that was not popped fails",
        ),
        pytest.param(
            script({"at": 0, "op": "fail", "pod": "me", "plugins": "NodeName"}),
            "-: s: step 1: plugins: must be a list",
            id="string instead of a plugin list",
        ),
    ],
)
def test_invalid_script_is_one_line_error(text, message):
    result = run("queue", "-", text=text)
    assert result.exit_code == 2
    assert result.stderr.startswith(f"kubestow: error: {message}")
    assert result.stderr.count("\n") == 1


def test_missing_file_is_one_line():
    for command in ("hints", "queue"):
        result = run(command, "nowhere.json")
        assert result.exit_code == 2
        assert result.stderr == "kubestow: error: nowhere.json: no such file or folder\n"


SPREAD = {
    "maxSkew": 1,
    "topologyKey": "zone",
    "whenUnsatisfiable": "DoNotSchedule",
    "labelSelector": {},
    "fallbackCriteria": ["NodeProvisioningFailed"],
}
SPREADING = {**POD, "spec": {**POD["spec"], "topologySpreadConstraints": [SPREAD]}}
REJECTED = {
    "type": "PodScheduled",
    "status": "False",
    "reason": "Unschedulable",
    "lastTransitionTime": "2026-01-01T00:00:05Z",
}
TIMEOUT = {
    "apiVersion": "kubescheduler.config.k8s.io/v1",
    "kind": "KubeSchedulerConfiguration",
    "profiles": [
        {"pluginConfig": [{"name": "PodTopologySpread", "args": {"nodeProvisioningTimeout": "1m"}}]}
    ],
}


def rejected(pod):
    return {**pod, "status": {"conditions": [REJECTED]}}


def test_queue_fires_time_event_after_provisioning_timeout():
    # Rejected at 5 s with a minute's timeout: the time event at 60 s is too early, the one at 90 s is not.
    trace = [
        {"at": 0, "op": "event", "new": SPREADING},
        {"at": 5, "op": "pop"},
        {"at": 5, "op": "fail", "pod": "me", "plugins": ["PodTopologySpread"]},
        {"at": 5, "op": "event", "old": SPREADING, "new": rejected(SPREADING)},
        {"at": 120, "op": "wait"},
    ]
    timed = {"name": "time", "objects": [TIMEOUT], "start": "2026-01-01T00:00:00Z", "trace": trace}

    def automatic_steps(document, *options):
        """Return the time and the operation of each step that the queue takes by itself."""
        [answer] = json.loads(run("queue", "-", "-o", "json", *options, text=json.dumps(document)).stdout)
        return [(step["at"], step["op"]) for step in answer["trace"] if step.get("auto")]

    # The timeout expires at 00:01:05, and is checked every 30 s from the start.
    assert automatic_steps(timed) == [(90, "time")]
    assert automatic_steps({**timed, "start": "2026-01-01T00:00:30Z"}) == [(60, "time")]
    assert automatic_steps(timed, "--feature-gates", "PodTopologySpreadFallbackMode=false") == []
    assert automatic_steps({**timed, "objects": []}) == []


def test_hints_requeues_after_provisioning_timeout():
    case = {"id": "t", "plugin": "PodTopologySpread", "pod": rejected(SPREADING), "objects": [TIMEOUT]}
    early, late = ({**case, "time": f"2026-01-01T00:01:{second}Z"} for second in ("04", "05"))
    answers = run("hints", "-", "-o", "json", text=lines(early, late)).stdout.splitlines()
    assert [json.loads(answer)["hint"] for answer in answers] == ["QueueSkip", "Queue"]


@pytest.mark.parametrize(
    "change, expected",
    [
        pytest.param({"time": "noon"}, "time: must be a time such as", id="no time"),
        pytest.param(
            {"time": "2026-01-01T00:00:00Z", "new": NODE}, "time: cannot be combined with old", id="both"
        ),
        pytest.param(
            {"pod": {**POD, "spec": {**POD["spec"], "schedulerName": "mine"}}, "objects": [TIMEOUT]},
            "pod.spec.schedulerName: unknown profile 'mine'; choose from default-scheduler",
            id="pod without a scheduler profile",
        ),
    ],
)
def test_hints_refuses_in_one_line(change, expected):
    result = run("hints", "-", text=lines({**CASE, "new": None, **change}))
    assert result.exit_code == 2
    [line] = result.stderr.splitlines()
    assert expected in line


def test_pop_takes_whole_group():
    gang = {"gang": {"minCount": 2}}
    group = {
        "apiVersion": "scheduling.k8s.io/v1alpha2",
        "kind": "PodGroup",
        "metadata": {"name": "g"},
        "spec": {"schedulingPolicy": gang},
    }

    def member(name):
        spec = {**POD["spec"], "schedulingGroup": {"podGroupName": "g"}}
        return {**POD, "metadata": {"name": name}, "spec": spec}

    trace = [
        {"at": 0, "op": "event", "new": member("a")},
        {"at": 1, "op": "event", "new": member("b")},
        {"at": 2, "op": "event", "new": group},
        {"at": 2, "op": "pop"},
        {"at": 3, "op": "fail", "pod": "a", "plugins": ["NodeName"]},
        {"at": 3, "op": "bound", "pod": "b"},
        {"at": 4, "op": "event", "new": member("c")},
        {"at": 4, "op": "pop"},
    ]

    def steps(trace, *options):
        script = json.dumps({"name": "gang", "objects": [], "trace": trace})
        [document] = json.loads(run("queue", "-", "-o", "json", *options, text=script).stdout)
        return [step for step in document["trace"] if not step.get("auto")]

    states = steps(trace)
    gated = ["default/a:GangScheduling", "default/b:GangScheduling"]
    assert [step["gated"] for step in states[:3]] == [gated[:1], gated, []]
    assert (states[3]["popped"], states[3]["poppedWith"]) == ("default/a", ["default/b"])
    assert (states[7]["popped"], states[7]["poppedWith"]) == ("default/c", ["default/a"])
    assert "poppedWith" not in steps(trace[:4], "--feature-gates", "GenericWorkload=false")[3]
