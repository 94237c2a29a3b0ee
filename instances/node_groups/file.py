"""Read node groups from a `NodeGroups` file, a scenario's autoscaler, or Karpenter's catalogue.

The format is detected from the document: a list is a catalogue, a map with `autoscaler` a scenario.

The result is a `Catalogue`: the limits of each group, and an *offer* for each kind of node that it can add in
each zone. An offer's *stock* is how many such nodes the provider has.
"""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

from ...models.errors import InputError
from ...models.inputs.purchases import Catalogue, GroupLimits, Offer, in_millionths
from ...models.kubernetes.field_paths import PathError, map_at
from ...models.kubernetes.karpenter import EC2NodeClass, NodePool
from ...models.kubernetes.node import ZONE
from ...models.notes import first_few
from ..manifests import snapshot_of
from ..parsing.documents import read_documents, single_document
from ..parsing.field_reader import Section, non_negative_integer
from ..parsing.files import read_file
from ..parsing.objects import Objects
from ..parsing.raw_objects import to_json_value
from ..size_limits import MAX_NODES
from .bundled import locate
from .karpenter import offers_of
from .labels import node_name

if TYPE_CHECKING:
    from collections.abc import Sequence
    from pathlib import Path

KIND: Final = "NodeGroups"
_NODE_OBJECT_KINDS: Final = ("ResourceSlice", "CSINode")


def load_catalogue(paths: Sequence[str | Path]) -> Catalogue:
    """Read files of node groups, or bundled ones by name.

    Raises
    ------
    InputError
        For invalid input, naming the file, the group and the field.
    """
    offers: list[Offer] = []
    limits: list[GroupLimits] = []
    objects = Objects()  # the NodePools, which may be in files of their own
    notes: list[str] = []
    for path in paths:
        file, content = read_file(locate(str(path)), "node groups")
        if (b"NodePool" in content or b"EC2NodeClass" in content) and all(
            map(_is_kubernetes_object, read_documents(file, content))
        ):
            objects.add_file(file, content)
            continue
        catalogue = read_catalogue(file, single_document(file, content, "node groups"))
        for kind, new, existing in (
            ("node groups", {item.name for item in catalogue.limits}, {item.name for item in limits}),
            ("nodes", {item.name for item in catalogue.offers}, {item.name for item in offers}),
        ):
            if duplicates := new & existing:
                raise InputError(file, "", "nodeGroups", f"two {kind} are called {min(duplicates)!r}")
        offers += catalogue.offers
        limits += catalogue.limits
        notes += catalogue.notes
    if not offers:
        for file, pool in objects.with_files(NodePool):
            raise InputError(
                file,
                f"NodePool {pool.name}",
                "",
                "has no sizes or prices; also pass a catalogue of instance types",
            )
    return Catalogue(
        tuple(offers),
        tuple(limits),
        pools=objects.of(NodePool),
        notes=(*notes, *objects.notes()),
        node_classes=objects.of(EC2NodeClass),
    )


def _is_kubernetes_object(document: Any) -> bool:
    """Whether a document is a manifest, such as a NodePool, and not node groups. An empty one counts too."""
    return document is None or (
        isinstance(document, dict) and document.get("kind", KIND) != KIND and "autoscaler" not in document
    )


def read_catalogue(file: str, document: Any) -> Catalogue:
    """Read a document of node groups."""
    raw = to_json_value(document)
    if isinstance(raw, list):
        return offers_of(file, raw)
    top = Section(file, "", raw)
    if top.has("autoscaler"):
        groups = top.section("autoscaler").sections("groups")
    else:
        kind = top.text("kind", KIND)
        if kind != KIND:
            raise top.error("kind", f"must be {KIND}, not {kind!r}")
        top.text("apiVersion", "")  # any string is accepted; `close` rejects fields that were not read
        groups = top.sections("nodeGroups")
        top.close()
    if not groups:
        raise top.error("nodeGroups", "required: node groups, or `autoscaler.groups` of a scenario")
    readers = [_GroupReader(section) for section in groups]
    names = [group.limits.name for group in readers]
    offers = tuple(offer for group in readers for offer in group.offers)
    nodes = [offer.name for offer in offers]
    for noun, all_names in (("node groups", names), ("nodes", nodes)):
        for name in all_names:
            if all_names.count(name) > 1:
                raise top.error("nodeGroups", f"two {noun} are called {name!r}")
    # Only for validation: this raises an InputError if a template's Node or devices are invalid.
    snapshot_of([item for offer in offers for item in offer.objects], name=file)
    unpriced = [name for name, section in zip(names, groups, strict=True) if not section.has("price")]
    mixed = 0 < len(unpriced) < len(names)
    notes = (f"node groups without a price in {file} count 1: {first_few(unpriced)}",) if mixed else ()
    return Catalogue(offers, tuple(group.limits for group in readers), notes=notes)


class _GroupReader:
    """Reads one node group of a file into its `limits` and its `offers`, one for each zone."""

    def __init__(self, section: Section) -> None:
        self._section = section
        name = section.text("name")
        template = section.section("template", required=True)
        zone, labels = template.text("zone", ""), template.strings("labels")
        self._allocatable, self._taints = template.mapping("allocatable"), template.list_of("taints")
        template.close()
        if not self._allocatable:
            raise template.error("allocatable", "required")
        self._price = section.parsed("price", in_millionths, in_millionths(1))
        self._name = name
        self._labels = {**({ZONE: zone} if zone else {}), **labels}
        minimum, maximum = section.integer("min", 0), section.parsed("max", non_negative_integer, None)
        if maximum is not None and minimum > maximum:
            raise section.error("min", f"must be between 0 and max, not {minimum}")
        if minimum > MAX_NODES:
            raise section.error("min", f"must be at most {MAX_NODES}, not {minimum}")
        self.limits = GroupLimits(name=name, minimum=minimum, maximum=maximum)
        self._devices = section.list_of("devices")
        zones = section.texts("zones")
        if zones and zone:
            raise section.error("zones", "requires a template without a zone")
        if len({*zones}) < len(zones):
            raise section.error("zones", "names a zone twice")
        stock = self._stock(zones)
        self.offers = tuple(self._offer(zone, stock.get(zone)) for zone in zones or ("",))
        for field in ("provisioning", "refusal"):  # valid in a scenario, and ignored here
            section.parsed(field, lambda value: value, None)
        section.close()

    def _stock(self, zones: Sequence[str]) -> dict[str, int]:
        """Return the stock by zone; a single number applies to every zone."""
        section, places = self._section, zones or ("",)
        if section.flag("soldOut"):
            return dict.fromkeys(places, 0)

        def parse(value: Any) -> dict[str, int]:
            if not isinstance(value, dict):
                return dict.fromkeys(places, non_negative_integer(value))
            for zone in value:
                if zone not in zones:
                    raise ValueError(f"{zone!r} is not one of its zones")
            return {zone: non_negative_integer(number) for zone, number in value.items()}

        default: dict[str, int] = {}
        stock: dict[str, int] = section.parsed("stock", parse, default)
        return stock

    def _offer(self, zone: str, stock: int | None) -> Offer:
        name = node_name(f"{self._name}-{zone}" if zone else self._name)
        labels = {**self._labels, **({ZONE: zone} if zone else {})}
        node = {
            "apiVersion": "v1",
            "kind": "Node",
            "metadata": {"name": name, "labels": labels},
            "spec": {"taints": list(self._taints)},
            "status": {"allocatable": {"pods": "110", **self._allocatable}},
        }
        node_objects = tuple(self._of_node(raw, index, name) for index, raw in enumerate(self._devices))
        return Offer(
            name=name,
            group=self.limits.name,
            zone=labels.get(ZONE, ""),
            objects=(node, *node_objects),
            price=self._price,
            stock=stock,
        )

    def _of_node(self, raw: Any, index: int, node: str) -> dict[str, Any]:
        """Return a template's ResourceSlice or CSINode, renamed for an offer's node."""
        if not isinstance(raw, dict) or raw.get("kind") not in _NODE_OBJECT_KINDS:
            kinds = " or ".join(_NODE_OBJECT_KINDS)
            raise self._section.error(f"devices[{index}]", f"must be a {kinds}")
        try:
            meta, spec, pool = (map_at(raw, path) for path in ("metadata", "spec", "spec.pool"))
        except PathError as error:
            path, message = error.args
            raise self._section.error(f"devices[{index}].{path}", message) from None
        if raw["kind"] == "CSINode":
            return {**raw, "metadata": {**meta, "name": node}}
        pool = {"name": node, "generation": 1, "resourceSliceCount": 1, **pool}
        return {
            **raw,
            "metadata": {**meta, "name": f"{meta.get('name', 'devices')}-{node}"},
            "spec": {**spec, "nodeName": node, "pool": {**pool, "name": f"{pool['name']}-{node}"}},
        }
