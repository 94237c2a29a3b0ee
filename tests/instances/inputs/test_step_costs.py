"""Step cost files: omitted values keep their defaults, and errors name the field."""

from fractions import Fraction

import pytest

from kubestow.instances.inputs.step_costs import load_costs
from kubestow.models.errors import InputError
from kubestow.models.inputs.step_costs import DEFAULT_COSTS, StepCosts


@pytest.fixture
def load(tmp_path):
    def load(text):
        file = tmp_path / "costs.yaml"
        file.write_text(text)
        return load_costs(file)

    return load


def test_omitted_values_keep_defaults(load):
    assert load("kind: StepCosts") == StepCosts()


def test_costs_and_limits_are_read(load):
    costs = load("{costs: {addNode: 3, request: never}, limits: {maxSkew: 5, priority: 9, request: 80%}}")
    assert costs.of("addNode") == 3
    assert costs.of("request") is None
    assert costs.of("uncordon") == DEFAULT_COSTS["uncordon"]
    assert (costs.max_skew, costs.budget, costs.priority, costs.request) == (5, 2, 9, Fraction(4, 5))


@pytest.mark.parametrize(
    "text, message",
    [
        ("{kind: WhatIf}", "kind: must be StepCosts"),
        ("{costs: {request: 0}}", "costs.request: must be an integer from 1 to 1000, or never, not 0"),
        ("{costs: {request: always}}", "costs.request: must be an integer"),
        ("{costs: {requests: 2}}", "costs.requests: unknown field; choose from "),
        ("{limits: {request: 0.5}}", "limits.request: must be a share from 1% to 100%"),
        ("{limits: {skew: 2}}", "limits.skew: unknown field"),
        ("{prices: {}}", "prices: unknown field"),
        ("[]", "must be a map"),
    ],
)
def test_invalid_costs_error_names_field(text, message, load):
    with pytest.raises(InputError, match=r"costs\.yaml") as error:
        load(text)
    assert message in str(error.value)
