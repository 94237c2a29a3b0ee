"""Checking an output path before its content is computed."""

import pytest

from kubestow.models.errors import KubestowError
from kubestow.models.output_file import require_writable


def test_a_folder_is_rejected_as_an_output_file(tmp_path):
    with pytest.raises(KubestowError, match="cannot be written"):
        require_writable(str(tmp_path))
