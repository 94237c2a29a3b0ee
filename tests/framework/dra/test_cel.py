"""CEL device selectors: device variables, the Kubernetes libraries and errors."""

import pytest

from kubestow.framework.dra.cel.program import CompileError, EvaluationError, Program, device_values
from kubestow.framework.dra.cel.rewriting import rewrite
from kubestow.framework.dra.cel.values import read_quantity, read_version

DEVICE = device_values(
    "d.io",
    {
        "d.io": {"model": "h100", "slots": 3, "ok": True, "version": read_version("1.2.3+build")},
        "other.io": {"model": "x"},
    },
    {"d.io": {"memory": read_quantity("40Gi")}},
    shared=False,
)
ATTRS = 'device.attributes["d.io"]'
MEMORY = 'device.capacity["d.io"].memory'
LONG_LIST = str(list(range(30)))


def matches_device(expression):
    return Program(expression).matches(DEVICE)


@pytest.mark.parametrize(
    "expression",
    [
        # the device
        'device.driver == "d.io"',
        f'{ATTRS}.model == "h100"',
        f'{ATTRS}["model"] in ["h100", "a100"]',
        f"{ATTRS}.ok",
        f"{ATTRS}.slots < 4 && {ATTRS}.slots > 2.5",
        f'{ATTRS}.model.startsWith("h") || {ATTRS}.nothing == 1',
        f'"model" in {ATTRS} && !("nothing" in {ATTRS})',
        f"has({ATTRS}.model) && !has({ATTRS}.nothing)",
        "!device.allowMultipleAllocations",
        'cel.bind(own, device.attributes["d.io"], own.ok && own.model.matches("^h1"))',
        f'{ATTRS}.?model.orValue("") == "h100" && {ATTRS}.?nothing.orValue("none") == "none"',
        'device.attributes[device.driver].model == "h100"',
        f'{ATTRS}.slots == 3 ? {ATTRS}.model != "" : false',
        'device.attributes.exists(domain, domain == "other.io") && device.attributes.size() == 2',
        f'{ATTRS}.model != 3 && {ATTRS}.slots != "3"',
        # number literals
        "1e-3 < 0.002 && 1.5e+9 == 1.5E9 && .5 == 5e-1 && -.25e1 == -2.5",
        "0x1e-3 == 27 && 0xFFu == 255u && 3-1 == 2",
        # domains that the device lacks
        '!has(device.attributes["no.io"].model)',
        '!("no.io" in device.attributes) && !("model" in device.attributes["no.io"])',
        'device.attributes[?"no.io"][?"model"].orValue("none") == "none"',
        'device.attributes[?"no.io"].hasValue()',
        'device.attributes["no.io"].size() == 0 && device.capacity["no.io"].size() == 0',
        "device.attributes.no.size() == 0 && !has(device.attributes.no.model)",
        "has(device.driver) && has(device.attributes.no)",
        'cel.bind(none, device.attributes["no.io"], !has(none.model))',
        # quantities
        f'{MEMORY}.compareTo(quantity("40960Mi")) == 0 && {MEMORY} == quantity("40Gi")',
        f'{MEMORY}.isGreaterThan(quantity("39Gi")) && {MEMORY}.isLessThan(quantity("42949672960001m"))',
        f'{MEMORY}.sub(quantity("38Gi")).add(1).asInteger() == 2147483649',
        'quantity("-1").sign() == -1 && quantity("0").sign() == 0 && !quantity("1m").isInteger()',
        'quantity("1500m").asApproximateFloat() == 1.5 && isQuantity("1Ki") && !isQuantity("1ki")',
        # versions
        f'{ATTRS}.version.compareTo(semver("1.2.0")) > 0 && {ATTRS}.version == semver("1.2.3")',
        f'{ATTRS}.version.isLessThan(semver("2.0.0-rc.1"))',
        f'{ATTRS}.version.isGreaterThan(semver("1.2.3-rc.1"))',
        f"{ATTRS}.version.major() == 1 && {ATTRS}.version.minor() == 2 && {ATTRS}.version.patch() == 3",
        'semver("v1.2", true) == semver("1.2.0") && isSemver("1.2.3")',
        '!isSemver("1.2") && isSemver("1.2", true)',
        # strings, lists, sets, regular expressions
        f'{ATTRS}.model.upperAscii() == "H100" && "a,b".split(",").size() == 2 && "abc".charAt(1) == "b"',
        "[1, 2].isSorted() && ![2, 1].isSorted()",
        "[1, 2].sum() == 3 && [3, 1].min() == 1 && [3, 1].max() == 3",
        "sets.contains([1, 2], [2]) && sets.intersects([1], [1, 2]) && sets.equivalent([1, 1], [1])",
        '"a1b22".find("[0-9]+") == "1" && "a1b22".findAll("[0-9]+", 1) == ["1"] && "ab".find("x") == ""',
        f'"{40 * "a"}".find("(a*)*(a*)*b") == ""',  # very slow in a backtracking engine
        '"baaab".findAll("a*") == ["", "aaa", ""] && "é1".findAll("") == ["", "", ""]',
        '"abab".findAll("a|b", -1).size() == 4 && "ab".findAll("a|b", 0).size() == 0',
        r'"a1".find("[[:alpha:]]\\pN\\z") == "a1"',
        # addresses and URLs
        'ip("10.0.0.1") == ip("10.0.0.1") && isIP("::1") && !isIP("10.0.0.01") && !isIP("::ffff:10.0.0.1")',
        'ip("10.0.0.1").family() == 4 && ip("::1").family() == 6',
        'ip.isCanonical("::1") && ip("::").isUnspecified()',
        'ip("127.0.0.1").isLoopback()',
        'ip("224.0.0.1").isLinkLocalMulticast() && ip("fe80::1").isLinkLocalUnicast()',
        'ip("ff12::1").isLinkLocalMulticast() && !ip("ff05::1").isLinkLocalMulticast()',
        'ip("10.0.0.1").isGlobalUnicast() && !ip("255.255.255.255").isGlobalUnicast()',
        'cidr("10.0.0.0/8").containsIP("10.1.2.3") && cidr("10.0.0.0/8").containsIP(ip("10.1.2.3"))',
        'cidr("10.0.0.0/8").containsCIDR("10.1.0.0/16")',
        '!cidr("10.0.0.0/8").containsCIDR(cidr("10.0.0.0/7"))',
        'cidr("10.0.0.1/8").ip() == ip("10.0.0.1") && cidr("10.0.0.1/8").masked().prefixLength() == 8',
        'isCIDR("::1/128") && !isCIDR("10.0.0.0") && !isCIDR("10.0.0.0/08")',
        'url("https://h:80/a%20b?c=d").getHost() == "h:80"',
        'url("https://h:80/a%20b").getEscapedPath() == "/a%20b"',
        'url("/path with spaces/").getEscapedPath() == "/path%20with%20spaces/"',
        'url("/a%2Fb(c)").getEscapedPath() == "/a%2Fb(c)"',
        'url("https://Example.COM:80/").getHostname() == "Example.COM"',
        'url("https://h:80/").getScheme() == "https" && url("https://h:80/").getPort() == "80"',
        'url("https://[::1]:80/?c=d&c=").getHostname() == "::1"',
        'url("/x?c=d&c=").getQuery()["c"] == ["d", ""]',
        'isURL("/path") && !isURL("path") && !isURL("https://h:99999/")',
    ],
)
def test_true_expression_matches_device(expression):
    assert matches_device(expression) is True


@pytest.mark.parametrize(
    "expression, text",
    [
        pytest.param(
            f"{ATTRS}.nothing == 1", "no such key: nothing", id="an attribute that the device lacks"
        ),
        pytest.param(
            'device.attributes["no.io"].x == 1', "no such key: x", id="attribute in a missing domain"
        ),
        pytest.param(f"{ATTRS}.model > 3", "no such overload", id="a comparison of different types"),
        pytest.param(f"{ATTRS}.slots / 0 == 1", "division by zero", id="a division by zero"),
        pytest.param(
            f"{ATTRS}.model",
            "CEL result of type string could not be converted to bool",
            id="result is not a bool",
        ),
        pytest.param('quantity("40GB") == quantity("1")', "'40GB' is not a quantity", id="invalid quantity"),
        pytest.param('semver("1") == semver("1.0.0")', "'1' is not a semantic version", id="invalid version"),
        pytest.param(
            f'{ATTRS}.model.isGreaterThan(quantity("1"))', "no such overload", id="unknown string method"
        ),
        pytest.param(
            'quantity("0.5").asInteger() == 0', "cannot convert value to integer", id="not an integer"
        ),
        pytest.param(
            'ip("1.2.3.4").compareTo(quantity("1")) == 0',
            "no such overload",
            id="address instead of quantity",
        ),
        pytest.param("[].min() == 1", "min called on empty list", id="min of empty list"),
        pytest.param('"x".find("[") == ""', "Illegal regex", id="invalid regular expression"),
        pytest.param(
            '"x".find("(?=x)") == ""',
            "Illegal regex: invalid perl operator: (?=",
            id="unsupported regular expression",
        ),
        pytest.param('url("path").getPort() == ""', "URL parse error", id="URL is not absolute"),
        pytest.param(
            f"{LONG_LIST}.all(x, {LONG_LIST}.all(y, {LONG_LIST}.all(z, x + y + z >= 0)))",
            "Iteration budget exceeded",
            id="iteration limit exceeded",
        ),
    ],
)
def test_runtime_failure_raises_evaluation_error(expression, text):
    program = Program(expression)
    with pytest.raises(EvaluationError) as raised:
        program.matches(DEVICE)
    assert str(raised.value).startswith(text)


@pytest.mark.parametrize(
    "expression, text",
    [
        pytest.param("", "Syntax error", id="empty expression"),
        pytest.param("device.driver ==", "column 17: Syntax error", id="incomplete comparison"),
        pytest.param("device.attributes[", "Syntax error", id="incomplete lookup"),
        pytest.param('devices.driver == "x"', "undeclared reference to 'devices", id="no such variable"),
        pytest.param("device.name == 1", "undeclared reference to 'device.name'", id="no such field"),
        pytest.param("device.driver == 1", "no matching overload for '_==_'", id="string used as number"),
        pytest.param(
            f'{MEMORY} > quantity("1")', "no matching overload for '_>_'", id="quantities have no >"
        ),
        pytest.param(
            f'{MEMORY}.compareTo(semver("1.0.0")) == 0',
            "no matching overload",
            id="a quantity is not a version",
        ),
        pytest.param(
            "device.driver",
            "must evaluate to bool or the unknown type, not string",
            id="result is not a bool",
        ),
    ],
)
def test_invalid_expression_raises_one_line_compile_error(expression, text):
    with pytest.raises(CompileError) as raised:
        Program(expression)
    assert text in str(raised.value)
    assert "\n" not in str(raised.value)


DEEP = {
    "sums": "+".join(["1"] * 60) + " == 60",
    "parentheses": "(" * 60 + "true" + ")" * 60,
    "conditions": "true ? true : " * 60 + "true",
    "lists": "[" * 60 + "]" * 60 + ".size() == 1",
    "calls": "string(" * 60 + "'a'" + ")" * 60 + " == 'a'",
}


@pytest.mark.parametrize("expression", DEEP.values(), ids=DEEP)
def test_deep_nesting_error_names_the_limit(expression):
    with pytest.raises(CompileError) as raised:
        Program(expression)
    message = "nested deeper than the CEL runtime's limit of 32 levels (docs/reference/dra.md)"
    assert str(raised.value) == message


@pytest.mark.parametrize("operator", ["&&", "||"])
def test_long_condition_chain_compiles(operator):
    assert Program(operator.join(["true"] * 300))


@pytest.mark.parametrize(
    "expression, rewritten",
    [
        pytest.param("a == b // device.attributes.x", "a == b", id="comments are removed"),
        pytest.param(
            "'device.attributes.x' != \"]\"", "'device.attributes.x' != \"]\"", id="strings are unchanged"
        ),
        pytest.param(
            r'r"\" + b"\"" + """"]"""', r'r"\" + b"\"" + """"]"""', id="raw and byte strings are unchanged"
        ),
        pytest.param(
            "x.device.attributes.y", "x . device . attributes . y", id="fields of other objects are unchanged"
        ),
        pytest.param(
            "device.attributes[f(device.attributes.a)]",
            'device . attributes [ ? f ( device . attributes [ ? "a" ] . orValue ( { } ) ) ] '
            ". orValue ( { } )",
            id="nested lookups",
        ),
        pytest.param(
            "device.attributes.all(x, true)",
            "device . attributes . all ( x , true )",
            id="loops are unchanged",
        ),
        pytest.param("a ? [1][0] : b", "a ? [ 1 ] [ 0 ] : b", id="expression without device is unchanged"),
    ],
)
def test_rewrite_makes_only_device_lookups_optional(expression, rewritten):
    assert rewrite(expression) == rewritten


@pytest.mark.slow
def test_cel_runtime_is_imported_lazily():
    import subprocess
    import sys

    code = "import sys, kubestow.framework.runs.trace; sys.exit('cel_expr_python' in sys.modules)"
    assert subprocess.run([sys.executable, "-c", code], check=False).returncode == 0
