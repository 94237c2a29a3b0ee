"""Each kind of failure gives its documented exit code and message."""

import errno
import gzip
import json
import os
import signal
import subprocess
import sys
import tomllib
from pathlib import Path

import click
import pytest
from click.testing import CliRunner

import kubestow
from kubestow.cli import main
from kubestow.commands.group import Cli
from kubestow.models.errors import InputError, InternalError, KubestowError


def failing_cli(error: BaseException) -> Cli:
    group = Cli()

    @group.command()
    def run() -> None:
        click.echo("half an answer")
        raise error

    return group


def import_error_from(cause: BaseException) -> ImportError:
    error = ImportError("initialization failed")
    error.__cause__ = cause
    return error


@pytest.mark.parametrize(
    "error, code, line",
    [
        pytest.param(KubestowError("no such thing"), 2, "kubestow: error: no such thing", id="user error"),
        pytest.param(
            InputError("a.yaml", "Pod default/p", "spec.priority", "'x' is not a number"),
            2,
            "kubestow: error: a.yaml: Pod default/p: spec.priority: 'x' is not a number",
            id="input error names file, object and field",
        ),
        pytest.param(
            import_error_from(KeyboardInterrupt()),
            130,
            "kubestow: interrupted",
            id="Ctrl-C while a module is loaded",
        ),
        pytest.param(KeyboardInterrupt(), 130, "kubestow: interrupted", id="Ctrl-C"),
        pytest.param(click.Abort(), 130, "kubestow: interrupted", id="Ctrl-C as click.Abort"),
    ],
)
def test_expected_failures_are_one_line(error, code, line):
    result = CliRunner().invoke(failing_cli(error), ["run"])
    assert result.exit_code == code
    assert result.stderr == line + "\n"


def test_bug_keeps_its_traceback():
    result = CliRunner().invoke(failing_cli(ZeroDivisionError("by zero")), ["run"])
    assert result.exit_code == 70
    assert "Traceback" in result.stderr
    assert "ZeroDivisionError: by zero" in result.stderr
    assert result.stderr.endswith("kubestow: this is a bug in kubestow, not in your input\n")


def test_internal_error_writes_private_dump(monkeypatch, tmp_path):
    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    result = CliRunner().invoke(
        failing_cli(InternalError("the bound is wrong", {"tier": "fallback"})), ["run"]
    )
    assert result.exit_code == 70
    [dump] = tmp_path.glob("*/*")
    assert dump.parent.stat().st_mode & 0o077 == 0
    assert str(dump) in result.stderr
    assert json.loads(Path(dump).read_text()) == {"tier": "fallback"}


def test_dump_on_full_disk_leaves_no_file_and_keeps_exit_code(monkeypatch, tmp_path):
    def full_disk(_):
        raise OSError(errno.ENOSPC, "No space left on device")

    monkeypatch.setattr("tempfile.tempdir", str(tmp_path))
    monkeypatch.setattr("os.fsync", full_disk)
    result = CliRunner().invoke(
        failing_cli(InternalError("the bound is wrong", {"tier": "fallback"})), ["run"]
    )
    assert result.exit_code == 70
    assert "was not saved" in result.stderr
    assert "No space left on device" in result.stderr
    assert list(tmp_path.iterdir()) == []


@pytest.mark.parametrize(
    "arguments, message",
    [
        (["solve", "--no-such-option"], "No such option"),
        (["no-such-command"], "No such command"),
        (["solv"], "Did you mean 'solve'?"),
        (["solve", "--no-header"], "'--no-headers'"),
        (["solve", "-n", "Shop"], "a namespace must be a DNS label"),
        (["snapshot", "-n", "a/../b?x"], "a namespace must be a DNS label"),
        (["solve", "-l", "app=web,"], "'app=web,': found the end but expected a label key"),
        (["explain", "-n", "default", "zone-spread-dead-end", "web-5"], "did you mean shop/web-5"),
        (["solve", "--prefer", "everything"], "'everything' is not one of"),
        (["solve", "--no-evictions", "--max-evictions", "3"], "--max-evictions 3 cannot be combined"),
        (["solve", "--max-violations", "-1"], "-1 is not in the range x>=0"),
        (["compare", "--never-evict", "app=web,"], "found the end but expected a label key"),
        (["study", "-", "--never-evict", "Shop:app=web"], "a namespace must be a DNS label"),
        (
            ["solve", "--never-evict", ""],
            "the selector is empty; specify labels, such as app=db, or a namespace",
        ),
        (["solve", "--now", "0001-01-01T00:00:00+05:00"], "is not a time such as 2026-05-04T08:00:00Z"),
        (["solve", "--now", "yesterday"], "'yesterday' is not a time such as 2026-05-04T08:00:00Z"),
        (["compare", "--fail-on-regression", "no-such-file.json"], "does not exist"),
        (
            ["solve", "--kube-version", "1.20"],
            "--kube-version: '1.20' is not a supported release; choose from",
        ),
        (["compare", "--against", "next"], "--against: 'next' is not a supported release; choose from"),
        (
            ["compare", "--kube-version", "1.36", "--against", "1.36"],
            "--against must differ from --kube-version 1.36",
        ),
        (
            ["compare", "--against", "1.34", "--fail-on-regression", __file__],
            "--against and --fail-on-regression cannot be combined",
        ),
        (["study", "-", "-"], "standard input (-) can be read only once (try 'main study --help')"),
        (["solve", "-", "guard-service", "-"], "standard input (-) can be read only once"),
        (["hints", "-", "-"], "standard input (-) can be read only once"),
        (["trace", "--format", "openb", "-", "-"], "standard input (-) can be read only once"),
        (["instances", "guard-servise"], "did you mean 'guard-service'?"),
        (["explain", "web-5"], "expected one INSTANCE and one POD, in this order"),
        (["explain", "zone-spread-dead-end", "web-55"], "no pod 'web-55'; did you mean web-5?"),
    ],
)
def test_bad_usage_exits_2_with_one_line_and_no_output(arguments, message):
    result = CliRunner().invoke(main, arguments)
    assert result.exit_code == 2
    assert message in result.stderr
    assert result.stdout == ""
    assert result.stderr.startswith("kubestow: error: ")
    assert result.stderr.count("\n") == 1


@pytest.mark.parametrize(
    "arguments, help_of",
    [
        (["--no-such-option"], "kubestow"),
        (["no-such-command"], "kubestow"),
        (["compare", "guard-service", "guard-training-job"], "kubestow compare"),
        (["compare", "-l"], "kubestow compare"),
        (["solve", "-q", "-v"], "kubestow solve"),
        (["hints"], "kubestow hints"),
        (["simulate", "--scheduler", "best"], "kubestow simulate"),
    ],
)
def test_bad_usage_points_to_help(arguments, help_of):
    result = CliRunner().invoke(main, arguments, prog_name="kubestow")
    assert result.stderr.endswith(f"(try '{help_of} --help')\n")


def test_missing_command_prints_help():
    result = CliRunner().invoke(main, [])
    assert result.exit_code == 0
    assert result.stdout == CliRunner().invoke(main, ["--help"]).stdout


COMMANDS = [
    ["solve"],
    ["solve", "--scheduler", "greedy"],
    ["compare"],
    ["trace"],
    ["study"],
    ["hints"],
    ["queue"],
    ["simulate"],
]


@pytest.mark.parametrize("command", COMMANDS, ids=" ".join)
@pytest.mark.parametrize("content", ["", "\n\n"], ids=["nothing", "blank lines"])
def test_empty_input_is_one_line_error(command, content, tmp_path):
    file = tmp_path / "empty.yaml"
    file.write_text(content)
    for name, text in ((str(file), None), ("-", content)):
        result = CliRunner().invoke(main, [*command, name], input=text)
        assert result.exit_code == 2
        assert result.stdout == ""
        assert result.stderr.startswith(f"kubestow: error: {name}: is empty; expected ")
        assert result.stderr.count("\n") == 1


@pytest.mark.parametrize(
    "command", [*COMMANDS, ["explain"], ["instances"], ["instances", "--path"]], ids=" ".join
)
def test_empty_argument_is_bad_usage(command, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    (tmp_path / "pod.yaml").write_text("{apiVersion: v1, kind: Pod, metadata: {name: p}}")
    pod = ["p"] if command == ["explain"] else []
    result = CliRunner().invoke(main, [*command, "", *pod])
    assert result.exit_code == 2
    assert result.stdout == ""
    assert result.stderr.startswith("kubestow: error: ")
    assert result.stderr.count("\n") == 1


@pytest.mark.parametrize("command", COMMANDS, ids=" ".join)
def test_dangling_symlink_is_one_line_error(command, tmp_path):
    link = tmp_path / "cluster.yaml"
    link.symlink_to("gone.yaml")
    result = CliRunner().invoke(main, [*command, str(link)])
    assert result.exit_code == 2
    assert result.stdout == ""
    message = "is a link to a file or folder that does not exist"
    assert result.stderr == f"kubestow: error: {link}: {message}\n"


ALIAS_BOMB = "\n".join(f"a{n}: &a{n} [{', '.join([f'*a{n - 1}'] * 10)}]" for n in range(1, 9))
PATHOLOGICAL_INPUTS = [
    ("nested YAML aliases", b"a0: &a0 [x]\n" + ALIAS_BOMB.encode()),
    ("70 MiB of compressed zeros", gzip.compress(bytes(70 * 2**20))),
    ("70 MiB of compressed spaces", gzip.compress(b" " * (70 * 2**20))),
    ("deeply nested lists", b"[" * 100_000),
    ("deeply nested maps", b"{a: " * 5000 + b"}" * 5000),
    ("indented lists", b"- " * 5000 + b"x"),
    ("truncated gzip file", gzip.compress(bytes(1000))[:20]),
    ("binary data", bytes(range(256))),
]


@pytest.mark.parametrize("command", COMMANDS, ids=" ".join)
@pytest.mark.parametrize(
    "content", [row[1] for row in PATHOLOGICAL_INPUTS], ids=[row[0] for row in PATHOLOGICAL_INPUTS]
)
@pytest.mark.slow
def test_oversized_or_binary_input_is_one_line_error(command, content, tmp_path):
    file = tmp_path / "f.yaml"
    file.write_bytes(content)
    for name, stream in ((str(file), None), ("-", content)):
        result = CliRunner().invoke(main, [*command, name], input=stream)
        assert result.exit_code == 2
        assert result.stdout == ""
        assert result.stderr.startswith(f"kubestow: error: {name}: ")
        assert result.stderr.count("\n") == 1
        assert len(result.stderr) < 400


EXPANDING = [["solve"], ["compare"], ["trace"], ["study"], ["explain"]]


@pytest.mark.parametrize("command", EXPANDING, ids=" ".join)
def test_billion_replicas_are_rejected(command):
    template = {"metadata": {"labels": {"a": "b"}}, "spec": {"containers": [{"name": "c", "image": "i"}]}}
    deployment = {
        "apiVersion": "apps/v1",
        "kind": "Deployment",
        "metadata": {"name": "d"},
        "spec": {"replicas": 10**9, "selector": {"matchLabels": {"a": "b"}}, "template": template},
    }
    pod = ["d-0"] if command == ["explain"] else []
    result = CliRunner().invoke(main, [*command, "--expand", "-", *pod], input=json.dumps(deployment))
    assert result.exit_code == 2
    assert result.stdout == ""
    assert result.stderr == (
        "kubestow: error: -: Deployment default/d: spec.replicas: "
        "would bring the created pods to 1000000000; the limit is 150000\n"
    )


def run(*arguments, **options):
    command = [sys.executable, "-m", "kubestow", *arguments]
    return subprocess.run(command, check=False, text=True, stderr=subprocess.PIPE, timeout=60, **options)


FULL = Path("/dev/full")
NO_SPACE = "kubestow: error: output: No space left on device\n"


@pytest.mark.slow
@pytest.mark.skipif(not FULL.exists(), reason="no /dev/full here")
@pytest.mark.parametrize(
    "arguments", [["--help"], ["version"], ["instances"], ["snapshot", "zone-spread-dead-end"]]
)
def test_full_stdout_is_one_line_error(arguments):
    with FULL.open("w") as full:
        result = run(*arguments, stdout=full)
    assert (result.returncode, result.stderr) == (2, NO_SPACE)


@pytest.mark.slow
@pytest.mark.skipif(os.name != "posix", reason="the size of files is limited by the system")
@pytest.mark.parametrize("unbuffered", ["", "1"], ids=["buffered", "unbuffered"])
def test_truncated_stdout_is_one_line_error(tmp_path, unbuffered):
    import resource

    file = tmp_path / "instances.json"
    with file.open("w") as limited_file:
        result = run(
            "instances",
            "-o",
            "json",
            stdout=limited_file,
            preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (1000, 1000)),
            env={**os.environ, "PYTHONUNBUFFERED": unbuffered, "PYTHONDONTWRITEBYTECODE": "1"},
        )
    assert file.stat().st_size == 1000
    assert (result.returncode, result.stderr) == (2, "kubestow: error: output: File too large\n")


@pytest.mark.skipif(os.name != "posix", reason="a shell closes the output")
def test_closed_stdout_is_one_line_error():
    result = run("instances", preexec_fn=lambda: os.close(1))
    assert (result.returncode, result.stderr) == (2, "kubestow: error: output: is closed\n")


@pytest.mark.skipif(not FULL.exists(), reason="no /dev/full here")
@pytest.mark.parametrize("unbuffered", ["", "1"], ids=["buffered", "unbuffered"])
def test_unwritable_stderr_keeps_exit_code(unbuffered):
    """Python flushes its buffers at exit, and exits with 120 if that fails."""
    environment = {**os.environ, "PYTHONUNBUFFERED": unbuffered}
    with FULL.open("w") as full:
        command = [sys.executable, "-m", "kubestow", "no-such-command"]
        result = subprocess.run(command, check=False, stderr=full, timeout=60, env=environment)
    assert result.returncode == 2


@pytest.mark.slow
@pytest.mark.parametrize("arguments", [["instances"], ["instances", "-o", "json"], ["--help"]])
def test_broken_pipe_exits_141_silently(arguments):
    command = [sys.executable, "-m", "kubestow", *arguments]
    with subprocess.Popen(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE) as process:
        process.stdout.close()
        assert process.wait(60) == 141
        assert process.stderr.read() == b""


SIGNAL_AT_EXIT = """
import atexit, os, signal, sys

number = getattr(signal, sys.argv.pop(1))

def interrupt():
    for _ in range(3):
        os.kill(os.getpid(), number)

class Last:
    def __del__(self, kill=os.kill, me=os.getpid(), number=number):
        kill(me, number)  # when Python has taken its own handlers down

signal.signal(signal.SIGINT, signal.default_int_handler)
atexit.register(interrupt)
sys.last_of_all = Last()
from kubestow.entry import main
main()
"""


@pytest.mark.slow
@pytest.mark.skipif(os.name != "posix", reason="signals are sent from within")
@pytest.mark.parametrize(
    "arguments, code, signal_name",
    [
        pytest.param(["instances", "-o", "json"], 0, "SIGINT", id="after an answer"),
        pytest.param(["instances", "-o", "json"], 0, "SIGTERM", id="after an answer, by SIGTERM"),
        pytest.param(["no-such-command"], 2, "SIGINT", id="after an error about bad usage"),
        pytest.param(["no-such-command"], 2, "SIGTERM", id="after an error about bad usage, by SIGTERM"),
        pytest.param(
            ["study", "no-such-file", "-o", "csv"], 2, "SIGINT", id="after an error about bad input"
        ),
        pytest.param(["--help"], 0, "SIGINT", id="after the help"),
    ],
)
def test_signal_during_shutdown_is_ignored(arguments, code, signal_name):
    quiet, signalled = (
        subprocess.run(
            [sys.executable, *program, *arguments], check=False, capture_output=True, text=True, timeout=60
        )
        for program in (["-m", "kubestow"], ["-c", SIGNAL_AT_EXIT, signal_name])
    )
    assert quiet.returncode == code
    # The program calls itself `-c` if started that way. Its name is in the hint of a usage error, as in
    # "Try '-c --help'", and in the first line of the help.
    assert signalled.stderr.replace("'-c ", "'python -m kubestow ") == quiet.stderr
    assert signalled.stdout.splitlines()[1:] == quiet.stdout.splitlines()[1:]
    assert signalled.returncode == code


def test_embedded_cli_preserves_sigint_handler():
    before = signal.getsignal(signal.SIGINT)
    assert CliRunner().invoke(main, ["instances"]).exit_code == 0
    assert signal.getsignal(signal.SIGINT) == before


# The entry point is a function of `kubestow.entry`, or "module" for `python -m kubestow`.
SIGNAL_AT_IMPORT = """
import os, runpy, signal, sys

entry_point, signal_name = sys.argv[1:3]
sys.argv[1:] = ["instances"]

class Finder:
    def find_spec(self, name, path, target=None):
        if name == "kubestow.commands.plugin":
            os.kill(os.getpid(), getattr(signal, signal_name))

signal.signal(signal.SIGINT, signal.default_int_handler)
sys.meta_path.insert(0, Finder())
if entry_point == "module":
    runpy.run_module("kubestow", run_name="__main__", alter_sys=True)
else:
    import kubestow.entry
    getattr(kubestow.entry, entry_point)()
"""


@pytest.mark.skipif(os.name != "posix", reason="signals are sent from within")
@pytest.mark.parametrize("signal_name", ["SIGINT", "SIGTERM"])
@pytest.mark.parametrize("entry_point", ["main", "plugin", "complete_plugin", "module"])
def test_signal_while_command_line_is_imported_is_one_line(entry_point, signal_name):
    command = [sys.executable, "-c", SIGNAL_AT_IMPORT, entry_point, signal_name]
    result = subprocess.run(command, check=False, capture_output=True, text=True, timeout=60)
    assert (result.returncode, result.stdout, result.stderr) == (130, "", "kubestow: interrupted\n")


def test_every_script_uses_entry_module():
    scripts = tomllib.loads((Path(kubestow.__file__).parent / "pyproject.toml").read_text())["project"][
        "scripts"
    ]
    assert {target.partition(":")[0] for target in scripts.values()} == {"kubestow.entry"}


@pytest.mark.parametrize(
    "error",
    [
        MemoryError(),
        OSError(errno.ENOMEM, "Cannot allocate memory"),
        import_error_from(MemoryError()),
        ImportError("libortools.so.9: failed to map segment from shared object"),
        RuntimeError("can't start new thread"),
    ],
    ids=repr,
)
def test_lack_of_memory_is_one_line(error):
    result = CliRunner().invoke(failing_cli(error), ["run"])
    assert result.exit_code == 2
    [line] = result.stderr.splitlines()
    assert line.startswith("kubestow: error: out of memory;")
