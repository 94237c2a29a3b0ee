"""A write that fails gives one line and exit code 2, and leaves the earlier file as it was."""

import os
import resource
import signal
import subprocess
import sys

import pytest
from click.testing import CliRunner

from kubestow.cli import main
from kubestow.models.errors import KubestowError
from kubestow.runtime.output_file import OutputFile, remove_drafts, write_file


def fill_disk():
    signal.signal(signal.SIGXFSZ, signal.SIG_IGN)
    resource.setrlimit(resource.RLIMIT_FSIZE, (256, 256))


def run_on_full_disk(line, folder):
    return subprocess.run(
        [sys.executable, "-m", "kubestow", *line.split()],
        cwd=folder,
        env={**os.environ, "PYTHONDONTWRITEBYTECODE": "1"},
        preexec_fn=fill_disk,
        capture_output=True,
        text=True,
        check=False,
    )


@pytest.mark.slow
@pytest.mark.parametrize(
    "line",
    [
        "solve zone-spread-dead-end -q --export-model out.pbtxt",
        "solve zone-spread-dead-end -q --export-model out.pb",
        "solve zone-spread-dead-end -q --export-model out.mps",
        "report plan.json --plot out.png",
        "report plan.json -o out.html",
    ],
)
def test_full_disk_keeps_earlier_file(line, tmp_path):
    pytest.importorskip("matplotlib.font_manager")  # writes its cache before the disk is full
    plan = CliRunner().invoke(main, ["solve", "guard-service", "-o", "json"]).stdout
    (tmp_path / "plan.json").write_text(plan)
    target = tmp_path / line.split()[-1]
    target.write_text("earlier")
    result = run_on_full_disk(line, tmp_path)
    assert result.returncode == 2
    assert f"{target.name}: cannot be written" in result.stderr.splitlines()[-1]
    assert target.read_text() == "earlier"
    assert {file.name for file in tmp_path.iterdir()} == {"plan.json", target.name}


def test_draft_of_killed_writer_does_not_block_next(tmp_path):
    target = tmp_path / "out.txt"
    killed = OutputFile(str(target))
    write_file(target, "new")
    remove_drafts(tmp_path)
    assert [(file.name, file.read_text()) for file in tmp_path.iterdir()] == [("out.txt", "new")]
    killed.discard()


def test_link_and_permissions_survive_write(tmp_path):
    target, link = tmp_path / "target", tmp_path / "link"
    target.touch(mode=0o600)
    link.symlink_to(target)
    write_file(link, b"new")
    assert (link.is_symlink(), target.read_text(), target.stat().st_mode & 0o777) == (True, "new", 0o600)


def test_missing_folder_is_error_that_names_file(tmp_path):
    with pytest.raises(KubestowError, match=r"none/out: cannot be written"):
        write_file(tmp_path / "none/out", "")
