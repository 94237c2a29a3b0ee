"""Reading the documents that earlier commands wrote."""

import pytest

from kubestow.models.errors import InputError
from kubestow.reports.files.document import read_document


@pytest.mark.parametrize("value", ["2024-13-45", "0x_", "!!int x", "!!bool x", "!!timestamp x"])
def test_yaml_value_that_cannot_be_converted_is_an_input_error(value):
    with pytest.raises(InputError, match=r"plan\.yaml.*is neither JSON nor YAML: .*not a valid"):
        read_document("plan.yaml", f"a: {value}".encode())
