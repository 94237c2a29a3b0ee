"""A plugin may read only what its pods' classes, and the caches in which it is listed, distinguish."""

import ast
import inspect
from pathlib import Path

import pytest
from support.paths import ROOT

from kubestow.framework.definitions.default_plugins import PLUGINS
from kubestow.framework.definitions.registry import Reads
from kubestow.framework.plugins import FACTORIES
from kubestow.models.kubernetes.pod import PodSpec

READ_ONLY_NODE_RULES = {name for name, entry in PLUGINS.items() if entry.reads is Reads.NODE_RULES}
READ_ONLY_CLASS_FIELDS = {name for name, entry in PLUGINS.items() if entry.reads is not Reads.ANYTHING}
UNLISTED = {Path(inspect.getfile(FACTORIES[name])) for name in PLUGINS.keys() - READ_ONLY_CLASS_FIELDS}
FILES = sorted(
    path for path in (ROOT / "framework/plugins").rglob("*.py") if not any(map(path.samefile, UNLISTED))
)
# These are read before a pod enters the queue, which no class shares.
READ_FOR_EACH_POD = {"scheduling_gates"}
# The plugins that read labels, only by the input's selectors and topology keys.
NODE_LABEL_READERS = {"NodeAffinity", "VolumeZone"}
POD_LABEL_READERS = {"InterPodAffinity"}


def attributes(source):
    return {node.attr for node in ast.walk(ast.parse(source)) if isinstance(node, ast.Attribute)}


IN_CLASSES = attributes((ROOT / "framework/index/signature.py").read_text())
IN_NODE_RULES = attributes((ROOT / "framework/cycle/node_rules.py").read_text())


def source_of(plugin):
    return inspect.getsource(inspect.getmodule(FACTORIES[plugin]))


def fields_outside_classes(source):
    return (attributes(source) & PodSpec.model_fields.keys()) - IN_CLASSES - READ_FOR_EACH_POD


def fields_outside_node_rules(source):
    pod_fields = PodSpec.model_fields.keys() | {"request", "usage", "terms", "labels", "annotations"}
    return (attributes(source) & pod_fields) - IN_NODE_RULES - {"volumes"}  # pods with volumes share nothing


@pytest.mark.parametrize("path", FILES, ids=lambda path: path.stem)
def test_plugin_reads_only_what_classes_distinguish(path):
    assert not fields_outside_classes(path.read_text()), "add these fields to common_signature"


@pytest.mark.parametrize("plugin", sorted(READ_ONLY_NODE_RULES))
def test_filter_that_shares_results_reads_only_node_rules(plugin):
    allowed = {"labels"} if plugin in NODE_LABEL_READERS else set()
    allowed |= {"affinity", "terms"} if plugin == "NodeAffinity" else set()  # its preferred terms only score
    assert not fields_outside_node_rules(source_of(plugin)) - allowed, "widen its entry's `reads`"


@pytest.mark.parametrize("plugin", sorted(READ_ONLY_CLASS_FIELDS & FACTORIES.keys()))
def test_listed_plugin_reads_no_other_metadata(plugin):
    allowed = {"labels"} if plugin in NODE_LABEL_READERS | POD_LABEL_READERS else set()
    metadata = attributes(source_of(plugin)) & {"labels", "annotations", "node_info"}
    assert not metadata - allowed, "widen its entry's `reads`"


def test_filter_on_a_field_that_classes_ignore_is_noticed():
    assert fields_outside_classes("wanted = cluster.pods[i].pod.spec.os") == {"os"}


@pytest.mark.parametrize("field", ["pod.spec.priority", "request", "labels", "pod.metadata.annotations"])
def test_filter_on_a_field_that_node_rules_ignore_is_noticed(field):
    assert fields_outside_node_rules(f"cluster.pods[i].{field}") == {field.rpartition(".")[2]}
