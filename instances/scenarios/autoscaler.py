"""Read the autoscaler of a scenario: its node groups and settings."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, get_args

from ...models.inputs.scenario import Autoscaler, Expander, NodeGroup
from ...models.kubernetes.node import ZONE, Node
from ..parsing.one_object import object_in
from ..size_limits import MAX_NODES
from .cluster import node_manifest

if TYPE_CHECKING:
    from ..parsing.field_reader import Section


def read_autoscaler(section: Section) -> Autoscaler:
    """Read the section `autoscaler`."""
    defaults = Autoscaler(())
    expander: Any = section.text("expander", defaults.expander)
    if expander not in get_args(Expander):
        raise section.error("expander", f"must be one of {', '.join(get_args(Expander))}, not {expander!r}")
    groups = tuple(_group(each) for each in section.sections("groups"))
    names = [group.name for group in groups]
    for name in names:
        if names.count(name) > 1:
            raise section.error("groups", f"two node groups are called {name!r}")
    autoscaler = Autoscaler(
        groups=groups,
        scan=section.duration("scanInterval", defaults.scan),
        expander=expander,
        backoff=section.duration("backoff", defaults.backoff),
        longest_backoff=section.duration("longestBackoff", defaults.longest_backoff),
        unneeded=section.duration("unneeded", defaults.unneeded),
        seed=section.integer("seed", 0),
    )
    section.close()
    if autoscaler.scan <= 0:
        raise section.error("scanInterval", "must be longer than 0s")
    return autoscaler


def _group(section: Section) -> NodeGroup:
    defaults = NodeGroup("", Node())
    name = section.text("name")
    template = section.section("template", required=True)
    labels, allocatable = template.strings("labels"), template.mapping("allocatable")
    zone = template.text("zone", "")
    taints = template.list_of("taints")
    template.close()
    if not allocatable:
        raise template.error("allocatable", "required")
    raw = node_manifest(name, {**({ZONE: zone} if zone else {}), **labels}, taints, allocatable)
    node = object_in(template, raw, "")
    assert isinstance(node, Node)
    group = NodeGroup(
        name=name,
        template=node,
        min_size=section.integer("min", defaults.min_size),
        max_size=section.integer("max", defaults.max_size),
        price=section.number("price", defaults.price),
        provisioning=section.duration("provisioning", defaults.provisioning),
        sold_out=section.flag("soldOut"),
        stockout_delay=section.duration("refusal", defaults.stockout_delay),
    )
    section.close()
    if not 0 <= group.min_size <= group.max_size:
        raise section.error("min", f"must be between 0 and max, not {group.min_size}")
    if group.min_size > MAX_NODES:
        raise section.error("min", f"must be at most {MAX_NODES}, not {group.min_size}")
    return group
