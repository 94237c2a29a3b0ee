"""Modules that are imported on first use."""

import sys

from kubestow.models.deferred import DeferredModule
from kubestow.models.kubernetes.kinds import CUSTOM_KINDS


def test_module_is_imported_at_the_first_read_and_then_shares_its_names(tmp_path, monkeypatch):
    (tmp_path / "rarely_needed.py").write_text("value = 1\n")
    monkeypatch.syspath_prepend(tmp_path)
    module = DeferredModule("rarely_needed")
    assert "rarely_needed" not in sys.modules
    assert module.value == 1
    sys.modules.pop("rarely_needed").value = 2
    assert module.value == 2
    assert not hasattr(module, "other")
    sys.modules.pop("rarely_needed")


def test_table_of_custom_kinds_agrees_with_its_models():
    for key, model in CUSTOM_KINDS.items():
        fields = model.model_fields
        assert key == (fields["kind"].default, fields["api_version"].default.partition("/")[0])
