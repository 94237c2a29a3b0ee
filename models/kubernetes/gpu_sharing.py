"""Read the annotations in which KAI, HAMi and Volcano describe GPU cards and shares of them.

A *share* is the part of one card's memory and cores that a pod uses.

Sources: KAI-Scheduler pkg/scheduler/api/{node_info,pod_info}; HAMi's protocol documentation; volcano
pkg/scheduler/api/devices/nvidia/vgpu.
"""

import re
from typing import Final, NamedTuple

import orjson

GPU: Final = "nvidia.com/gpu"
DRIVER_SUFFIX: Final = ".gpu.kubestow"
"""Ends the names of the drivers and DeviceClasses into which shared cards are translated."""
SHARE_CLAIM: Final = "kubestow-gpu"
"""The entry of `resourceClaims` that stands for a pod's shares."""
COUNTED_CLAIM: Final = "kubestow-cards"
"""The entry of `resourceClaims` for cards whose shares a replayed pod also requests as a resource."""

KAI_FRACTION: Final = "gpu-fraction"
KAI_MEMORY: Final = "gpu-memory"
KAI_DEVICES: Final = "gpu-fraction-num-devices"
KAI_MARKS: Final = (KAI_FRACTION, KAI_MEMORY, KAI_DEVICES)
KAI_FRACTION_PATTERN: Final = r"\+?([0-9]{1,40}(\.[0-9]{0,40})?|\.[0-9]{1,40})([eE][-+]?[0-9]{1,3})?"
"""A pattern for the values of `KAI_MARKS`: the decimal spellings of Go's ParseFloat."""
KAI_CONTAINER_MEMORY: Final = re.compile(r"nvidia\.com/container\.(.+)\.gpu-memory\.(request|limit)")
"""The annotations that give one container's GPU memory as a quantity."""
KAI_CARD: Final = "runai-gpu-group"
"""The pod label that names a shared card; with several cards, the prefix of labels."""
CARD_MEMORY: Final = "nvidia.com/gpu.memory"
HAMI_OPT_OUT: Final = ("hami.io/webhook", "ignore")
HAMI_CORDON: Final = "hami.io/device-cordon"
"""The node annotation that lists the cards that take no new pod."""
HAMI_SCHEDULER: Final = "hami-scheduler"


class Plugin(NamedTuple):
    """The annotations and resources of a device plugin that registers its cards on the Node.

    Attributes
    ----------
    cards_annotation, allocated : str
        The node annotation that lists the cards, and the pod annotation that lists the pod's shares.
    card_count, memory, percentage, cores : str
        The resources that request a number of cards and, on each, MiB, a percentage of memory, and cores.
    """

    name: str
    cards_annotation: str
    allocated: str
    card_count: str
    memory: str
    percentage: str
    cores: str


HAMI: Final = Plugin(
    name="hami",
    cards_annotation="hami.io/node-nvidia-register",
    allocated="hami.io/vgpu-devices-allocated",
    card_count=GPU,
    memory="nvidia.com/gpumem",
    percentage="nvidia.com/gpumem-percentage",
    cores="nvidia.com/gpucores",
)
VOLCANO: Final = Plugin(
    name="volcano",
    cards_annotation="volcano.sh/node-vgpu-register",
    allocated="volcano.sh/vgpu-ids-new",
    card_count="volcano.sh/vgpu-number",
    memory="volcano.sh/vgpu-memory",
    percentage="volcano.sh/vgpu-memory-percentage",
    cores="volcano.sh/vgpu-cores",
)
PLUGINS: Final = (HAMI, VOLCANO)


class Card(NamedTuple):
    """A GPU: memory in MiB, cores in percent, and the most shares at once (0 for any number)."""

    id: str
    memory: int
    cores: int = 100
    slots: int = 0
    healthy: bool = True
    is_mig: bool = False


class Holding(NamedTuple):
    """A running pod's share of a card."""

    card: str
    memory: int
    cores: int


def read_cards(plugin: Plugin, text: str) -> list[Card]:
    """Read a register annotation, in JSON or as comma-separated fields; raise ValueError."""
    try:
        if text.lstrip().startswith("["):
            cards = [
                Card(
                    str(item["id"]),
                    memory=int(item.get("devmem", 0)),
                    cores=int(item.get("devcore", 0)),
                    slots=int(item.get("count", 0)),
                    healthy=bool(item.get("health")),
                    is_mig=item.get("mode") == "mig",
                )
                for item in orjson.loads(text)
            ]
        else:
            cards = [_card(plugin, row.strip().split(",")) for row in text.split(":") if "," in row]
    except (KeyError, IndexError, TypeError, AttributeError, OverflowError) as error:
        raise ValueError(text) from error
    if any(not 0 <= number < 2**31 for card in cards for number in (card.memory, card.cores, card.slots)):
        raise ValueError(text)
    return cards


def _card(plugin: Plugin, fields: list[str]) -> Card:
    """Read the comma-separated fields of one card.

    HAMi writes `id,slots,memory,cores,type,numa,health,...` and Volcano `id,slots,memory,type,health,...`.
    """
    if plugin is HAMI:
        cores, health = int(fields[3]), fields[6]
    else:
        cores, health = 100, fields[4]
    return Card(
        id=fields[0],
        slots=int(fields[1]),
        memory=int(fields[2]),
        cores=cores,
        healthy=health.lower() == "true",
        is_mig="mig" in fields[5:],
    )


def cards_text(cards: list[Card]) -> str:
    """Write cards as `read_cards` reads them."""
    return orjson.dumps(
        [
            {
                "id": name,
                "devmem": memory,
                "devcore": cores,
                "count": slots,
                "health": healthy,
                "mode": "mig" if mig else "",
            }
            for name, memory, cores, slots, healthy, mig in cards
        ]
    ).decode()


def read_holdings(text: str) -> list[Holding]:
    """Read a pod's allocation annotation, skipping entries that name no share.

    An entry is `card,type,memory,cores`. Colons separate a container's entries, and semicolons containers.
    """
    holdings = []
    for entry in text.replace(";", ":").split(":"):
        fields = entry.strip().split(",")
        if len(fields) < 4:
            continue
        card, _, memory, cores = fields[:4]
        # Fewer than 10 digits always fit in 32 bits.
        if all(amount.isdecimal() and len(amount) < 10 for amount in (memory, cores)):
            holdings.append(Holding(card.partition("[")[0], int(memory), int(cores)))
    return holdings
