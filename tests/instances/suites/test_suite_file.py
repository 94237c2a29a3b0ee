"""Reading suite files, and one-line errors for invalid ones."""

import gzip

import pytest
import yaml
from hypothesis import given, settings
from hypothesis import strategies as st

from kubestow.instances import catalogue
from kubestow.instances.suites.best_known import load_known
from kubestow.instances.suites.file import files_of, load_suite, read_suite
from kubestow.instances.suites.inputs import load_round
from kubestow.models.errors import InputError
from kubestow.models.inputs.suite import KnownInstance, KnownTier
from kubestow.reports.files.suite_file import known_text


def suite_of(text, file="rounds/suite.yaml"):
    return read_suite(file, "rounds/best-known.yaml", yaml.safe_load(text))


def test_sources_resolve_to_relative_paths_or_bundled_names():
    monday, guard = suite_of("instances: [monday.yaml, guard-service]").instances
    assert (monday.name, monday.source) == ("monday.yaml", "rounds/monday.yaml")
    assert (guard.name, guard.source) == ("guard-service", str(catalogue.path("guard-service")))


def test_instance_inherits_suite_options():
    first, second = suite_of(
        """
        kubeVersion: 1.34
        featureGates: {PodLevelResources: false, SidecarContainers: false}
        instances:
        - a.yaml
        - {name: b, source: a.yaml, kubeVersion: "1.37", featureGates: {PodLevelResources: true}}
        """
    ).instances
    assert (first.kube_version, first.gates) == ("1.34", "PodLevelResources=false,SidecarContainers=false")
    assert (second.name, second.kube_version, second.gates) == ("b", "1.37", "SidecarContainers=false")


def test_bundled_instance_defaults_to_its_own_release():
    of_1_37 = next(n for n in catalogue.names() if catalogue.describe(n).kube_version == "1.37")
    default, overridden = suite_of(
        f"instances: [{of_1_37}, {{name: b, source: {of_1_37}, kubeVersion: '1.36'}}]"
    ).instances
    assert (default.kube_version, overridden.kube_version) == ("1.37", "1.36")


def test_the_suite_of_the_catalogue_has_every_bundled_instance():
    assert tuple(each.name for each in load_suite("catalogue").instances) == catalogue.names()


@pytest.mark.parametrize(
    "existing, argument, files",
    [
        pytest.param("", "rounds", ("rounds/suite.yaml", "rounds/best-known.yaml"), id="new folder"),
        pytest.param("", "r.yaml", ("r.yaml", "r.best-known.yaml"), id="new file"),
        pytest.param("x.d/suite.yaml", "x.d", ("x.d/suite.yaml", "x.d/best-known.yaml"), id="a folder"),
        pytest.param(
            "x/suite.yaml", "x/suite.yaml", ("x/suite.yaml", "x/best-known.yaml"), id="suite.yaml in a folder"
        ),
        pytest.param(
            "catalogue/suite.yaml",
            "catalogue",
            ("catalogue/suite.yaml", "catalogue/best-known.yaml"),
            id="a folder comes before the bundled suite",
        ),
    ],
)
def test_argument_resolves_to_suite_and_best_known_files(existing, argument, files, tmp_path, monkeypatch):
    monkeypatch.chdir(tmp_path)
    if existing:
        (tmp_path / existing).parent.mkdir()
        (tmp_path / existing).touch()
    assert tuple(path.as_posix() for path in files_of(argument)) == files


INVALID_SUITES = [
    ("not a map", "[]", "must be a map"),
    ("another kind", "{kind: WhatIf, instances: [a]}", "kind: must be Suite, not 'WhatIf'"),
    ("a misspelt field", "{instance: [a]}", "instance: unknown field"),
    ("no instances", "{seed: 1}", "instances: required: at least one"),
    ("duplicate instance name", "instances: [a, a]", "instances: two have the name 'a'"),
    ("duplicate of a bundled instance", "{catalogue: true, instances: [guard-service]}", "two have the name"),
    ("standard input", "instances: ['-']", "instances[0].source: must be a path or the name"),
    ("an instance without a source", "instances: [{name: a}]", "instances[0].source: required"),
    ("a number for an instance", "instances: [5]", "instances[0]: must be a map"),
    ("unknown release", "{kubeVersion: 1.2, instances: [a]}", "'1.2' is not a supported release"),
    ("unknown gate", "{featureGates: {X: false}, instances: [a]}", "unknown gate 'X'"),
    ("gate value is a string", "{featureGates: {X: 'no'}, instances: [a]}", "X: must be true or false"),
    ("zero time limit", "{timeLimit: 0, instances: [a]}", "timeLimit: must be a positive number of seconds"),
    ("zero workers", "{workers: 0, instances: [a]}", "workers: must be an integer from 1"),
    ("unknown preference", "{prefer: cheap, instances: [a]}", "prefer: must be one of none, scores"),
]  # fmt: skip


@pytest.mark.parametrize(
    "text, message", [row[1:] for row in INVALID_SUITES], ids=[row[0] for row in INVALID_SUITES]
)
def test_invalid_suite_error_names_file_and_field(text, message):
    with pytest.raises(InputError) as error:
        suite_of(text)
    assert str(error.value).startswith("rounds/suite.yaml: ")
    assert message in str(error.value)


def test_missing_suite_error_suggests_regress_init(tmp_path):
    with pytest.raises(InputError, match=r"there is no .*suite.yaml; `kubestow regress init "):
        load_suite(str(tmp_path))


TEXTS = st.text(min_size=1, max_size=8)


@st.composite
def known_tiers(draw):
    """A tier, with a bound that admits its value or with none."""
    sense, value = draw(st.sampled_from(["max", "min"])), draw(st.integers(-(2**40), 2**40))
    slack = draw(st.none() | st.integers(0, 9))
    direction = 1 if sense == "max" else -1
    return KnownTier(
        name=draw(TEXTS),
        sense=sense,
        value=value,
        by=draw(TEXTS),
        bound=None if slack is None else value + direction * slack,
        bound_by="" if slack is None else draw(TEXTS),
    )


TIERS = st.lists(known_tiers(), max_size=3).map(tuple)
KNOWN = st.dictionaries(
    TEXTS,
    st.builds(
        lambda hash_, rules, greedy, optimal: KnownInstance(
            input=f"sha256:{hash_:064x}", rules=rules, tiers={"greedy": greedy, "optimal": optimal}
        ),
        st.integers(0, 2**256 - 1),
        TEXTS,
        TIERS,
        TIERS,
    ),
    max_size=3,
)


@pytest.mark.slow
@settings(max_examples=15)
@given(KNOWN)
def test_best_known_file_round_trips(tmp_path_factory, known):
    path = tmp_path_factory.getbasetemp() / "best-known.yaml"
    path.write_text(known_text(known))
    assert load_known(str(path)) == known


def test_missing_best_known_file_is_empty(tmp_path):
    assert load_known(str(tmp_path / "best-known.yaml")) == {}


def test_best_known_text_has_sorted_instances_and_one_line_per_tier():
    tier = KnownTier(name="scheduled[priority=0]", sense="max", value=2, by="1.0", bound=3, bound_by="2.0")
    greedy = KnownTier(name="fallback", sense="min", value=0, by="1.0")
    item = KnownInstance(input="sha256:00", rules="r", tiers={"optimal": (tier,), "greedy": (greedy,)})
    lines = known_text({"b": item, "a": item}).splitlines()
    assert [line.strip() for line in lines if line.startswith("  ") and line[2] == '"'] == ['"a":', '"b":']
    assert lines[-3:] == [
        '    - {tier: "fallback", sense: min, value: 0, by: "1.0"}',
        "    optimal:",
        '    - {tier: "scheduled[priority=0]", sense: max, value: 2, bound: 3, by: "1.0", boundBy: "2.0"}',
    ]


@pytest.mark.parametrize(
    "tier, message",
    [
        ("{tier: t, sense: up, value: 1, by: v}", "sense: must be max or min, not 'up'"),
        ("{tier: t, sense: max, value: x, by: v}", "value: must be an integer, not 'x'"),
        ("{tier: t, sense: max, by: v}", "value: required"),
        ("{tier: t, sense: max, value: 2, bound: 1, by: v}", "bound: the value 2 violates this bound"),
        ("{tier: t, sense: max, value: 1, by: v, bond: 2}", "bond: unknown field"),
    ],
)
def test_invalid_best_known_tier_error_gives_path(tier, message, tmp_path):
    path = tmp_path / "best-known.yaml"
    path.write_text(f"instances: {{a: {{input: h, rules: r, greedy: [], optimal: [{tier}]}}}}")
    with pytest.raises(InputError) as error:
        load_known(str(path))
    assert str(error.value).startswith(f"{path}: instances.a.optimal[0].{message}")


def test_best_known_entry_without_optimal_raises(tmp_path):
    path = tmp_path / "best-known.yaml"
    path.write_text("instances: {a: {input: h, rules: r, greedy: []}}")
    with pytest.raises(InputError, match=r"instances\.a\.optimal: required"):
        load_known(str(path))


def hash_of(source, folder):
    suite = suite_of(f"instances: [{source}]", str(folder / "suite.yaml"))
    return load_round(suite, suite.instances[0]).input


def test_input_hash_covers_content_and_names_within_folder(tmp_path):
    node = "apiVersion: v1\nkind: Node\nmetadata: {name: n}\nstatus: {allocatable: {cpu: '1'}}\n"
    (tmp_path / "a.yaml").write_text(node)
    (tmp_path / "other.yaml").write_text(node)
    (tmp_path / "packed.yaml.gz").write_bytes(gzip.compress(node.encode()))
    (tmp_path / "changed.yaml").write_text(node.replace("'1'", "'2'"))
    for folder, file in (("one", "a.yaml"), ("two", "b.yaml")):
        (tmp_path / folder).mkdir()
        (tmp_path / folder / file).write_text(node)
    hashes = {name: hash_of(name, tmp_path) for name in (
        "a.yaml", "other.yaml", "packed.yaml.gz", "changed.yaml", "one", "two",
    )}  # fmt: skip
    assert hashes["a.yaml"] == hashes["other.yaml"] == hashes["packed.yaml.gz"]
    assert len({hashes["a.yaml"], hashes["changed.yaml"], hashes["one"], hashes["two"]}) == 4
