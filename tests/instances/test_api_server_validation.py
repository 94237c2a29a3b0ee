"""Validation agrees with a real API server, except for the listed leniencies."""

import gzip
import json

import pytest
from support.paths import DATA

from kubestow.instances.manifests import parse_snapshot
from kubestow.models.errors import InputError

FILE = DATA / "validation" / "verdicts.jsonl.gz"
ROWS = [json.loads(line) for line in gzip.decompress(FILE.read_bytes()).splitlines()]
ACCEPTED = [row for row in ROWS if row["accepted"]]
REFUSED = [row for row in ROWS if not row["accepted"]]

# docs/reference/deviations.md, "Lenient validation".
LENIENT = {
    "dc-cel-authz": "CEL is compiled once a pending pod needs devices",
    "name-upper": "names in capitals",
    "node-name-upper": "names in capitals",
    "prc-badclaim": "names in capitals",
    "csinode-noid": "a CSINode driver without a nodeID",
    "overhead": "overhead without a RuntimeClass",
    "overhead-empty": "overhead without a RuntimeClass",
    "owner-nouid": "an owner without a UID",
    "pclass-system-prio": "an explicit priority as well as a class",
    "pclass-unknown-prio": "an explicit priority as well as a class",
    "pg-prio": "an explicit priority as well as a class",
    "preempt-never": "an explicit preemption policy as well as a class",
    "pg-dm-union": "another version's spelling of a group",
    "pg-topo-two": "several levels of topology",
    "pv-nosource": "a volume without a source",
    "res-ext-nolimit": "an extended resource without a limit",
    "rs-policy-max-gt-value": "a policy beyond the capacity",
    "rs-policy-nomulti": "a policy of a device that is not shared",
    "vol-azuredisk": "the fields of a volume source are not checked",
    "vol-hostpath-relative-dots": "the fields of a volume source are not checked",
}


def load(item):
    return parse_snapshot([("f.json", json.dumps(item).encode())], name="f")


@pytest.mark.parametrize("row", ACCEPTED, ids=[row["id"] for row in ACCEPTED])
def test_accepted_object_loads_as_posted_and_as_stored(row):
    load(row["object"])
    load(row["stored"])


@pytest.mark.parametrize("row", REFUSED, ids=[row["id"] for row in REFUSED])
def test_rejected_object_raises_unless_listed_as_lenient(row):
    if row["id"] in LENIENT:
        load(row["object"])
    else:
        with pytest.raises(InputError):
            load(row["object"])


def test_every_leniency_has_a_rejected_object():
    assert LENIENT.keys() <= {row["id"] for row in REFUSED}
