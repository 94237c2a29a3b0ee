"""Reading the cases of `kubestow hints`."""

import json

import pytest
from support.builders.what_if import pod

from kubestow.instances.inputs.recordings import read_cases


@pytest.mark.parametrize("encoding", ["utf-8", "utf-8-sig", "utf-16"])
def test_cases_are_read_as_windows_saves_them(tmp_path, encoding):
    line = json.dumps({"id": "a", "plugin": "NodeAffinity", "pod": pod("p")})
    (tmp_path / "cases.jsonl").write_bytes(f"{line}\r\n{line}\r\n".encode(encoding))
    assert [case.pod.name for case in read_cases([tmp_path / "cases.jsonl"], ["NodeAffinity"])] == ["p", "p"]
