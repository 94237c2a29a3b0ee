"""A selector is evaluated once for the devices that agree in the attributes that it reads."""

import pytest

from kubestow.framework.dra.cel.reads import attributes_read


@pytest.mark.parametrize(
    "expression, expected",
    [
        ("device.driver == 'device' && size(device.capacity) > 0", ()),
        ("device.attributes['a.io'].model == device.attributes.b[\"size\"]", ("a.io/model", "b/size")),
        ("has(device.attributes['a'].x) // device.attributes", ("a/x",)),
        ("device.attributes[?'a'].?x.orValue(true)", ("a/x",)),
        ("device.attributes['a'].x.startsWith('y')", ("a/x",)),
        ("device.attributes[?'a'].?size()", None),
        ("device.attributes['a'].size() > 1", None),
        ("device.attributes['a'].exists(k, k == 'x')", None),
        ("'x' in device.attributes['a']", None),
        ("'a' in device.attributes", None),
        ("device.attributes[device.driver].x", None),
        ("device.attributes['a']['x' + 'y']", None),
        ("device.attributes['a']['\\x78']", None),
        ("cel.bind(a, device.attributes['a'], a.x)", None),
    ],
)
def test_only_literal_lookups_narrow_the_attributes(expression, expected):
    assert attributes_read(expression) == expected
