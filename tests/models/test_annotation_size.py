"""The limit on the total size of a new object's annotations."""

from kubestow.models.kubernetes.meta import ObjectMeta
from kubestow.models.validation.creation.metadata import map_errors


def test_annotation_size_is_counted_in_bytes():
    assert not list(map_errors(ObjectMeta(annotations={"a": "e" * 200_000}), "metadata"))
    assert list(map_errors(ObjectMeta(annotations={"a": "é" * 200_000}), "metadata"))
