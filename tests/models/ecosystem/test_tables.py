"""The support tables classify every name in the stored lists of upstream, and agree with the models."""

import json

import pytest
from support.docs import support_table
from support.upstream import LISTS, field_paths

from kubestow.instances.parsing.unknown_fields import shape_of
from kubestow.models.ecosystem.projects import KUBEFLOW, KUBERAY, OTHERS, PROJECTS
from kubestow.models.ecosystem.table import expanded
from kubestow.models.kubernetes.kinds import CUSTOM_KINDS

# Strings under the projects' prefixes that are gates, finalizers, controllers or resources.
NOT_KEYS = """kueue.x-k8s.io/{admission topology concurrent-admission manager multikueue provisioning-request
    multikueue-dispatcher-{all-at-once incremental} resource-in-use workloadpriorityclass}
    trainer.kubeflow.org/trainjob-controller
    volcano.sh/{gpu-memory gpu-number vgpu-{cores memory memory-percentage number}}"""
each_project = pytest.mark.parametrize(
    "project", [item for item in PROJECTS if item is not OTHERS], ids=lambda item: item.name
)


def upstream(project):
    return json.loads((LISTS / f"{project.name.lower()}.json").read_text())


@each_project
def test_every_upstream_field_is_classified(project):
    fields = upstream(project)["fields"]
    assert fields.keys() == project.fields.keys()
    for kind, names in project.fields.items():
        # Ray and Kubeflow embed whole Kubernetes types, such as Services, which are classified as one.
        whole = names.support if project in (KUBERAY, KUBEFLOW) else expanded(names.unmodelled)
        subtrees = tuple(f"{path}." for path in whole)
        assert [p for p in fields[kind] if p not in names.support and not p.startswith(subtrees)] == []


@each_project
def test_every_upstream_key_and_kind_is_classified(project):
    names = upstream(project)
    assert {key for key in names["keys"] if not project.keys.entry(key)} <= set(expanded(NOT_KEYS))
    assert [
        kind for kind in names["kinds"] if not (project.kinds.entry(kind) or OTHERS.kinds.entry(kind))
    ] == []


@each_project
def test_no_name_has_two_classifications(project):
    for names in (*project.fields.values(), project.keys, project.kinds):
        listed = expanded(f"{names.modelled} {names.partial} {names.harmless} {names.unmodelled}")
        assert sorted(listed) == sorted(names.support)
        assert names.neutral.keys() <= set(expanded(names.unmodelled))


@pytest.mark.parametrize("kind, group", [key for key in CUSTOM_KINDS if key[1] != "kubestow"])
def test_model_reads_every_field_that_its_table_calls_modelled(kind, group):
    [names] = [item.fields[f"{kind}.{group}"] for item in PROJECTS if f"{kind}.{group}" in item.fields]
    for path in expanded(names.modelled):
        *parents, field = f"spec.{path}".split(".")
        shape = shape_of(CUSTOM_KINDS[kind, group])
        for name in parents:
            shape = shape.nested_fields[name].shape
        assert field in shape.known, path


def test_pod_template_is_one_path_of_a_schema():
    template = {"properties": {"spec": {"properties": {"containers": {}}}}}
    schema = {"properties": {"tasks": {"items": {"properties": {"name": {}, "template": template}}}}}
    assert list(field_paths(schema)) == ["tasks.name", "tasks.template"]


def test_support_table_in_the_manual_is_current():
    page = support_table.PAGE.read_text()
    assert support_table.updated_page(page) == page, "run `make support-table`"
