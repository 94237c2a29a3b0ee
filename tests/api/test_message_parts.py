"""Errors and notes carry their option or input as data, so the rest of their text is never rewritten."""

import json

import pytest
from support.builders.dumps import pod

import kubestow as ks
from kubestow.api.search import search_options
from kubestow.commands.inputs import write_notes


@pytest.mark.parametrize(
    "search, message",
    [({"time_limit": 0}, "^time_limit: 0 "), ({"prefer": "--bin-pack"}, "^prefer: '--bin-pack' ")],
)
def test_option_error_names_the_keyword_and_keeps_the_value(search, message):
    with pytest.raises(ks.KubestowError, match=message):
        search_options(search)


def test_note_on_an_unknown_field_names_its_file_once(tmp_path, capsys):
    file = tmp_path / "typo.json"
    file.write_text(json.dumps(pod("shop/web", nodeSelektor={"a": "b"})))
    cluster = ks.load(file)
    write_notes(cluster.name, [note for note in cluster.notes if "did you mean" in note])
    assert capsys.readouterr().err.count("typo.json") == 1
