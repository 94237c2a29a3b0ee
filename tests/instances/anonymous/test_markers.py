"""A marker is planted in every string of every kind; only the documented ones may reach a snapshot."""

import json
import re
from typing import get_origin

import pytest
from click.testing import CliRunner

from kubestow.cli import main
from kubestow.instances.anonymous.roles import holds_text
from kubestow.instances.anonymous.secrets import without_secrets
from kubestow.instances.anonymous.snapshot import Anonymiser, anonymous
from kubestow.instances.anonymous.walk import fields_of
from kubestow.instances.generators.registry import generate
from kubestow.instances.manifests import snapshot_of
from kubestow.instances.parsing.unknown_fields import shape_of
from kubestow.models.kubernetes.annotations import READ_ANNOTATIONS
from kubestow.models.kubernetes.kinds import KINDS
from kubestow.models.kubernetes.upstream_fields import UNREAD_FIELDS

DOCUMENTED_EXCEPTIONS = {
    *("NodeStatus_declaredFeatures", "DeviceAttribute_version", "DeviceAttribute_versions"),
    *("PluginRef_name", "PluginConfig_name", "SnapshotInfo_notes", "SnapshotInfo_gaps"),
}


def marked_object(model, template, parents=()):
    """Return a raw object whose strings are markers, each inserted into the %-format `template`.

    `parents` are the models that enclose this one; they end the recursion if a model contains itself.
    """
    unread = UNREAD_FIELDS.get(model.__name__, ())
    raw = {name: {"secret": [template % "MARK_unread"]} for name in (*unread, "futureField")}
    for spellings, annotation in fields_of(model):
        name = spellings[0]  # the current one
        text = template % f"MARK_{model.__name__}_{name}"
        nested = shape_of(model).nested_fields.get(name)  # None unless the field holds another model
        if nested and model not in parents:
            value = marked_object(nested.shape.model, template, (*parents, model))
        elif holds_text(annotation):
            is_quantity_or_time = re.search("Fraction|datetime", str(annotation))  # these cannot be markers
            value = "1" if is_quantity_or_time else text
        else:
            continue
        if get_origin(annotation) is dict:
            value = {text: value}
        elif get_origin(annotation) is tuple:
            value = [value]
        raw[name] = value
        if name == "annotations":
            raw[name] |= dict.fromkeys(READ_ANNOTATIONS, text)
    return raw


def marked_snapshot(template):
    return without_secrets(
        marked_object(model, template)
        | {"kind": kind, "apiVersion": model.model_fields["api_version"].default}
        for kind, model in KINDS.items()
    )


def markers(objects):
    return set(re.findall(r"MARK_(\w+)", json.dumps(list(objects))))


@pytest.mark.parametrize(
    "template",
    ["%s", "%s.node-restriction.kubernetes.io/x", "kubernetes.io/%s", "%s.k8s.io/zone", "system-%s"],
)
def test_anonymous_snapshot_keeps_only_documented_strings(template):
    # A bare marker in CEL is an identifier. String literals have their own tests.
    assert markers(anonymous(marked_snapshot(template), Anonymiser())) == DOCUMENTED_EXCEPTIONS | {
        "CELDeviceSelector_expression"
    }


def test_unanonymised_snapshot_drops_unread_fields_and_driver_settings():
    surviving = markers(marked_snapshot("%s"))
    assert "ObjectMeta_name" in surviving
    assert not [
        name for name in surviving if re.search("unread|_(parameters|volumeAttributes|config|message)$", name)
    ]


@pytest.mark.parametrize("flags", [[], ["--anonymise"]])
def test_snapshot_command_drops_secrets_and_deep_fields(flags):
    objects = generate("mixed")
    by_kind = {item["kind"]: item for item in objects}
    by_kind["StorageClass"]["parameters"] = {"password": "MARK"}
    by_kind["DeviceClass"]["spec"]["config"] = [
        {"opaque": {"driver": "a.example", "parameters": {"a": "MARK"}}}
    ]
    by_kind["Node"]["deep"] = json.loads("[" * 300 + '"MARK"' + "]" * 300)
    result = CliRunner().invoke(main, ["snapshot", "-", *flags], input=json.dumps(objects))
    assert result.exit_code == 0, result.output
    assert "MARK" not in result.stdout
    configurations = [
        text for each in snapshot_of([json.loads(result.stdout)]).device_classes for text in each.spec.config
    ]
    assert configurations == ([] if flags else ['{"opaque": {}}'])  # no anonymised plan can be applied
