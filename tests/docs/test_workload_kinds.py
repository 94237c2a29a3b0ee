"""docs/reference/workload-kind-fields.md matches the code."""

import re

import pytest
from support.paths import ROOT

from kubestow.models.kubernetes.workload_kinds import PodSetPaths, WorkloadKindSpec

PAGE = (ROOT / "docs/reference/workload-kind-fields.md").read_text(encoding="utf-8")
SPEC, _, POD_SETS = PAGE.partition("## Pod sets")


@pytest.mark.parametrize(
    "model, text", [(WorkloadKindSpec, SPEC), (PodSetPaths, POD_SETS)], ids=["spec", "pod set"]
)
def test_table_lists_exactly_the_fields(model, text):
    documented = re.findall(r"`(\w+)`", " ".join(re.findall(r"(?m)^\| (`[^|]+)", text)))
    assert sorted(documented) == sorted(field.alias for field in model.model_fields.values())
