"""Derive the Jobs and pods that a CronJob or a workflow would submit first.

`row` is the kind's entry in the table of workload kinds. In a field path, `|` separates alternatives.

Sources: Argo Workflows' field reference; volcano pkg/controllers/jobflow.
"""

import re
from collections.abc import Iterator, Mapping
from typing import Any, Final

from ...models.errors import InputError
from ...models.kubernetes.field_paths import PathError, entries_at, map_at, value_at
from ...models.kubernetes.meta import generated_name_expression
from ...models.kubernetes.workload_kinds import WorkloadKindSpec
from ...models.name_patterns import NamePattern
from .documents import read_documents

Raw = dict[str, Any]
JOB_TEMPLATE: Final = ("JobTemplate", "flow.volcano.sh/v1alpha1")
_MAX_DEPTH: Final = 16
_MAX_STEPS: Final = 10_000
_POD_FIELDS: Final = ("nodeSelector", "affinity", "tolerations", "schedulerName", "priorityClassName")
_VARIABLE: Final = re.compile(r"\{\{\s*([^{}\s]*)\s*\}\}")
_UNKNOWN: Final = "UNKNOWN"
"""Stands for a variable in a name, which cannot have capitals."""


def submitted_by(
    raw: Raw, row: WorkloadKindSpec, job_templates: Mapping[str, Raw], own: NamePattern | None
) -> list[tuple[Raw, NamePattern]]:
    """Return the raw objects of the next run, or none if they are unknown; raise PathError.

    `row.submits` selects the rule: Argo's steps, Volcano's flows, or else a CronJob's Job template.
    `job_templates` are Volcano's JobTemplates by `namespace/name`. Each object comes with the pattern of the
    real one that will own its pods; `own` is the submitter's, if its name is made up too.
    """
    name = value_at(raw, "metadata.name")
    own = own or NamePattern(*identity(raw), re.escape(str(name)))

    def submitted(child: Raw, suffix: object, expression: str | None) -> tuple[Raw, NamePattern]:
        child = _named(child, f"{name}-{suffix}", raw)
        return child, own if expression is None else NamePattern(*identity(child), expression)

    if row.submits == "argo-steps":
        workflow = _Workflow(raw)
        arguments = _parameters(raw, "spec.arguments.parameters", prefix="inputs.parameters")
        children = list(enumerate(workflow.first_objects(value_at(raw, "spec.entrypoint"), arguments), 1))
        return [submitted(child, number, expression) for number, (child, expression) in children]
    if row.submits == "volcano-flows":
        flows = _values_at(raw, row.submits_from)
        names = [value_at(flow, "name") for flow in flows if not value_at(flow, "dependsOn.targets")]
        namespace = value_at(raw, "metadata.namespace") or "default"
        specs = {flow: value_at(job_templates.get(f"{namespace}/{flow}"), "spec") for flow in map(str, names)}
        head = {"apiVersion": "batch.volcano.sh/v1alpha1", "kind": "Job"}
        jobs = [
            submitted(head | {"spec": spec}, flow, f"{own.expression}-{re.escape(flow)}")
            for flow, spec in specs.items()
        ]
        return jobs if all(specs.values()) else []
    template = map_at(raw, row.submits_from)
    head = {"apiVersion": raw["apiVersion"], "kind": "Job"}
    return [submitted(head | template, "next", None)] if template.get("spec") else []


def identity(raw: Raw) -> tuple[str, str]:
    """Return the kind and key of a namespaced object."""
    namespace = value_at(raw, "metadata.namespace") or "default"
    return str(raw.get("kind")), f"{namespace}/{value_at(raw, 'metadata.name')}"


def _values_at(raw: Any, path: str = "") -> list[Any]:
    """Return the values of the list or map at a path; by default, those of `raw` itself."""
    return [value for _path, _key, value in entries_at(raw, path)]


def _named(child: Raw, name: str, parent: Raw) -> Raw:
    """Return a submitted object with a name, its labels and annotations, and a namespace."""
    labels_and_annotations = {
        field: map_at(child, f"metadata.{field}") for field in ("labels", "annotations")
    }
    namespace = value_at(child, "metadata.namespace") or value_at(parent, "metadata.namespace")
    return child | {
        "metadata": {"name": name, **labels_and_annotations} | ({"namespace": namespace} if namespace else {})
    }


def _parameters(raw: Any, path: str, *, prefix: str) -> dict[str, str]:
    """Return an Argo parameter list as variables, each named `prefix.name`."""
    return {
        f"{prefix}.{value_at(item, 'name')}": str(value)
        for item in _values_at(raw, path)
        if (value := value_at(item, "value|default")) is not None
    }


def _substituted(value: Any, variables: Mapping[str, str]) -> Any:
    if isinstance(value, dict):
        return {key: _substituted(item, variables) for key, item in value.items()}
    if isinstance(value, list):
        return [_substituted(item, variables) for item in value]
    if isinstance(value, str):
        return _VARIABLE.sub(lambda match: variables.get(match[1], match[0]), value)
    return value


class _Workflow:
    """An Argo Workflow. Steps that use other objects, or values known only at run time, are omitted."""

    def __init__(self, raw: Raw) -> None:
        self._raw = raw
        self._steps = 0  # the templates visited so far, to stop a workflow that explodes
        self._templates = {str(value_at(item, "name")): item for item in _values_at(raw, "spec.templates")}
        self._globals = _parameters(raw, "spec.arguments.parameters", prefix="workflow.parameters")

    def first_objects(
        self, name: object, arguments: Mapping[str, str], depth: int = 0
    ) -> Iterator[tuple[Raw, str | None]]:
        """Yield the pods and objects that a template starts at once, without waiting for another step.

        Each has a regular expression for its name, or None if it is a pod of the workflow itself.
        """
        self._steps += 1
        if depth > _MAX_DEPTH or self._steps > _MAX_STEPS:
            limits = f"{_MAX_STEPS} steps and {_MAX_DEPTH} levels"
            raise PathError("spec.templates", f"must start with at most {limits}")
        template = self._templates.get(str(name))
        defaults = _parameters(template, "inputs.parameters", prefix="inputs.parameters")
        template = _substituted(template, defaults | self._globals | dict(arguments))
        # `steps` is a list of stages that run in sequence, each a list of parallel steps.
        stages = _values_at(template, "steps")
        steps = _values_at(stages[0]) if stages else []
        tasks = _values_at(template, "dag.tasks")
        steps += [task for task in tasks if not value_at(task, "dependencies|depends")]
        for step in steps:
            for _ in range(_copies(step)):
                step_arguments = _parameters(step, "arguments.parameters", prefix="inputs.parameters")
                yield from self.first_objects(value_at(step, "template"), step_arguments, depth + 1)
        if value_at(template, "container|script"):
            pod = self._pod(template)
            if "{{" not in str(pod):  # otherwise it has a variable that is known only at run time
                yield pod, None
        elif value_at(template, "resource.action") in ("create", "apply"):
            text = str(value_at(template, "resource.manifest"))
            marked = _manifest(text, _UNKNOWN)
            for item in _manifest(text, "x"):
                yield item, _name_expression(next(marked, item))

    def _pod(self, template: Raw) -> Raw:
        settings = {key: value for key, value in map_at(self._raw, "spec").items() if key != "templates"}
        workflow = _substituted(settings, self._globals)  # the defaults for all pods of the workflow
        resources = value_at(template, "container.resources|script.resources") or {}
        spec = {
            field: value for field in _POD_FIELDS if (value := template.get(field) or workflow.get(field))
        }
        metadata = {
            field: map_at(workflow, f"podMetadata.{field}") | map_at(template, f"metadata.{field}")
            for field in ("labels", "annotations")
        }
        spec["containers"] = [{"name": "main", "image": "step", "resources": resources}]
        return {"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "spec": spec}


def _copies(step: Any) -> int:
    """Return how many times a step runs; 0 if that is known only at run time."""
    if value_at(step, "when|withParam"):
        return 0
    if sequence := value_at(step, "withSequence"):
        return _sequence_length(sequence)
    return len(_values_at(step, "withItems")) or 1


def _sequence_length(sequence: Any) -> int:
    """Return `count`, or how many numbers lie from `start` to `end`, inclusive and in either direction."""
    if value_at(sequence, "end") is None:
        return max(_integer(value_at(sequence, "count")) or 0, 0)
    start, end = _integer(value_at(sequence, "start") or 0), _integer(value_at(sequence, "end"))
    return 0 if start is None or end is None else abs(end - start) + 1


def _integer(value: object) -> int | None:
    return int(str(value)) if re.fullmatch(r"[-+]?\d{1,18}", str(value)) else None


def _name_expression(raw: Raw) -> str:
    """Return a regular expression for the name that a manifest gets."""
    name, base = (str(value_at(raw, f"metadata.{field}") or "") for field in ("name", "generateName"))
    expression = re.escape(name) if name else generated_name_expression(base)
    return re.sub(f"{_UNKNOWN}(.*{_UNKNOWN})?", ".*", expression)  # one wildcard cannot backtrack for long


def _manifest(text: str, placeholder: str) -> Iterator[Raw]:
    """Yield the objects in a step's inline manifest, with a placeholder for each unresolved variable."""
    try:
        documents = list(read_documents("manifest", _VARIABLE.sub(placeholder, text).encode()))
    except InputError:
        return
    yield from (
        item for item in documents if isinstance(item, dict) and {"kind", "apiVersion"} <= item.keys()
    )
