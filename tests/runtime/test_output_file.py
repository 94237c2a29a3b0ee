"""Output files that cannot be written."""

import errno

import pytest

from kubestow.models.errors import KubestowError
from kubestow.runtime.output_file import require_writable, write_file


def test_a_folder_is_rejected_as_an_output_file(tmp_path):
    with pytest.raises(KubestowError, match="cannot be written"):
        require_writable(str(tmp_path))


def test_failure_to_copy_permissions_leaves_only_the_old_file(tmp_path, monkeypatch):
    def refuse(source, target):
        raise PermissionError(errno.EPERM, "Operation not permitted")

    monkeypatch.setattr("kubestow.runtime.output_file.copymode", refuse)
    target = tmp_path / "plan.json"
    target.write_text("old", encoding="utf-8")
    with pytest.raises(KubestowError, match="cannot be written: Operation not permitted"):
        write_file(target, "new")
    assert list(tmp_path.iterdir()) == [target]
    assert target.read_text(encoding="utf-8") == "old"
