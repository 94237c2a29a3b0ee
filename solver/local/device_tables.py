"""The device model as the tables of the compiled local search (`solver.kernel.device_options`)."""

from __future__ import annotations

from typing import TYPE_CHECKING, Any, Final

import numpy as np

from ..device_model.model import MAX_COPIES, n_choices
from ..kernel.search_state import N_OPTION_COLUMNS
from ..kernel.tables import lists_of

if TYPE_CHECKING:
    from ...framework.definitions.arrays import Bools
    from ..arrays.model import ArrayModel
    from ..device_model.cards import CardLayout
    from ..device_model.model import DeviceModel
    from ..kernel.tables import FloatMatrix, FloatVector

# Contention only breaks ties between equally full cards.
_CONTENTION_WEIGHT: Final = 1e-6


def served_nodes(devices: DeviceModel, shape: int) -> Bools:
    """Return the nodes with enough different options for a shape. Local search repeats no shared device."""

    def has_enough(layout: CardLayout, part: int, n_different: int) -> bool:
        exclusions = {layout.options[option].exclusion for option in layout.options_of(part)}
        return -1 in exclusions or len(exclusions) >= n_different

    demands = [(each.part, each.copies if each.of_one_request else 1) for each in devices.shapes[shape]]
    by_layout = [all(has_enough(layout, *each) for each in demands) for layout in devices.layouts]
    return np.array(by_layout)[devices.layout_of]


def meter_scales(devices: DeviceModel) -> FloatMatrix:
    """Return factors by layout and meter that make a mean use about 1. Scaled amounts stay exact."""
    scales = np.ones((max(len(devices.layouts), 1), devices.free.shape[1]))
    for row, layout in zip(scales, devices.layouts, strict=False):
        mantissa, exponent = np.frexp((layout.use > 0).sum(axis=0) / layout.use.sum(axis=0))
        row[: len(mantissa)] = np.ldexp(np.round(8 * mantissa) / 8, exponent)
    return scales


def _contention(layout: CardLayout) -> FloatVector:
    """Measure how many options share each option's meters. The rare options of a part weigh more."""
    is_used, weight = layout.use > 0, 1 / np.diff(layout.first_option)[layout.part_of_option]
    by_meter = (is_used * weight[:, None]).sum(axis=0)
    return np.asarray(_CONTENTION_WEIGHT * (is_used * by_meter).sum(axis=1))


def device_tables(model: ArrayModel, first_card: int) -> dict[str, Any]:
    """Return the fields of `SearchArrays` that describe options. Meters start at dimension `first_card`."""
    devices, scales = model.devices, meter_scales(model.devices)
    n_dimensions = first_card + scales.shape[1]
    first_option = np.zeros((len(scales), len(devices.parts) + 1), dtype=np.int64)
    n_meters = np.zeros(len(scales), dtype=np.int64)
    total_of = np.tile(np.minimum(np.arange(n_dimensions), first_card - 1), (len(scales), 1))
    rows: list[tuple[int, ...]] = []
    meters, amounts = [], [np.zeros(0)]
    for number, layout in enumerate(devices.layouts):
        first_option[number], n_meters[number] = len(rows) + layout.first_option, len(layout.meters)
        bounds = (first_card + layout.first_meter).tolist()
        for option, use, card in zip(layout.options, layout.use, layout.card_of_option, strict=True):
            rows.append((option.rank, option.exclusion, bounds[card], bounds[card + 1]))
            meters.append(first_card + use.nonzero()[0])
        amounts.append((layout.use * scales[number, : n_meters[number]])[layout.use > 0])
    for total, dimension in zip(devices.totals, model.total_dimensions, strict=True):
        for number in total.layouts:
            is_own = [measure == total.measure for measure in devices.layouts[number].measures]
            total_of[number, first_card + np.flatnonzero(is_own)] = dimension
    max_copies = max((each.copies for shape in devices.shapes for each in shape), default=0)
    n_multisets = [
        [1, *(min(n_choices(n_options, copies + 1), 2**62) for copies in range(max_copies))]
        for n_options in range(np.diff(first_option).max(initial=0) + 1)
    ]
    shape = np.pad(devices.shape_of, (0, len(model.problem.victims) + 1))  # with the victims and `NONE`
    return {
        "shape": shape,
        "device_size": (devices.sizes / np.maximum(devices.sizes.max(axis=0), 1)).sum(axis=1)[shape],
        "demands": lists_of(devices.shapes, width=3),
        "layout": devices.layout_of,
        "end_of_meters": first_card + n_meters[devices.layout_of],
        "total_of": total_of,
        "first_option": first_option,
        "options": np.array(rows, dtype=np.int64).reshape(-1, N_OPTION_COLUMNS),
        "option_meters": lists_of(meters),
        "option_amounts": np.concatenate(amounts),
        "option_contention": np.concatenate([np.zeros(0), *map(_contention, devices.layouts)]),
        "n_multisets": np.array(n_multisets, dtype=np.int64),
        "spare": np.zeros(n_dimensions),
        "chosen_options": np.zeros(MAX_COPIES, dtype=np.int64),
    }
