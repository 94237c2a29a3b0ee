"""YAML output reads back unchanged under kubectl's scalar rules."""

import pytest
import yaml
from click.testing import CliRunner

import kubestow as ks
from kubestow.cli import main
from kubestow.instances.parsing.documents import single_document
from kubestow.reports.files.document import as_yaml
from kubestow.reports.files.yaml_text import yaml_text

AMBIGUOUS = ["08", "1e3", "+1E3", "1.5e3", ".5e1", "0o17", "0X1F", "0b11", "1_0", "y", "N"]


@pytest.mark.parametrize("text", AMBIGUOUS)
def test_strings_that_look_like_other_types_are_quoted(text):
    written = as_yaml({"value": text})
    assert f"'{text}'" in written
    assert single_document("file", written.encode(), "a map") == {"value": text}


def test_other_values_stay_plain():
    assert (
        as_yaml(["500m", "0.2.0", "n-1", 8, 1.5, True]) == "---\n- 500m\n- 0.2.0\n- n-1\n- 8\n- 1.5\n- true\n"
    )


def test_a_manifest_with_a_numeric_looking_label_loads_again(tmp_path):
    file = tmp_path / "cluster.yaml"
    file.write_text(ks.cluster(ks.node("a", zone="08")).to_manifest())
    assert ks.load(file).snapshot.nodes[0].metadata.labels["topology.kubernetes.io/zone"] == "08"


def test_a_yaml_comparison_is_a_regression_baseline(tmp_path):
    command, file = ["compare", "guard-service", "--workers", "1"], tmp_path / "before.yaml"
    file.write_text(CliRunner().invoke(main, [*command, "-o", "yaml"]).stdout)
    result = CliRunner().invoke(main, [*command, "--fail-on-regression", str(file)])
    assert result.exit_code == 0, result.output


@pytest.mark.parametrize("flow", [False, True])
def test_text_equals_that_of_pyyaml(flow):
    scalars = [1, True, 1.0, None, "1", "", "null", "a: b", "two\nlines\n", "é", "long words " * 20]
    documents = [{"list": scalars, "nested": [{"a": 0, 2: False}, {}, [], [[1]]]}, {"b": "c"}]
    expected = yaml.safe_dump_all(documents, sort_keys=False, default_flow_style=None if flow else False)
    assert yaml.safe_load(yaml_text(documents[0], flow=flow)) == documents[0]
    assert yaml_text(*documents, flow=flow) == expected
