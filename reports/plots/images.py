"""Write matplotlib figures reproducibly as SVG, PNG or PDF."""

from __future__ import annotations

from io import BytesIO
from pathlib import Path
from typing import TYPE_CHECKING, Final

from ...models.errors import KubestowError
from ...runtime.output_file import write_file
from ..html.reading import INSTALL

if TYPE_CHECKING:
    from collections.abc import Callable, Mapping, Sequence

    from matplotlib.artist import Artist
    from matplotlib.figure import Figure

_FORMATS: Final = (".svg", ".png", ".pdf")
_DATES: Final = {".svg": "Date", ".pdf": "CreationDate"}


def save(path: str | Path | None, build_figure: Callable[[], Figure]) -> Figure:
    """Return a figure, and write it to any file, whose extension selects the format.

    Raises
    ------
    KubestowError
        If the extension is unsupported, matplotlib is missing or the file cannot be written.
    """
    check_figure_name(_FORMATS[0] if path is None else str(path))
    figure = build_figure()
    _keep_labels_literal(figure)
    if path is not None:
        write_file(str(path), render_figure(figure, Path(path).suffix.lower()))
    return figure


def _keep_labels_literal(figure: Figure) -> None:
    from matplotlib.text import Text

    for text in figure.findobj(Text):
        if text.get_text():  # labels hold users' names; automatic tick labels are still empty
            text.set_parse_math(False)


def check_figure_name(path: str) -> None:
    """Raise KubestowError if the extension is unsupported, or matplotlib is missing."""
    if not path.lower().endswith(_FORMATS):
        raise KubestowError(f"{path}: the file name must end in {', '.join(_FORMATS[:-1])} or .pdf")
    try:
        import matplotlib  # noqa: F401 - report a missing package before computing anything
    except ImportError:
        raise KubestowError(f"--plot needs matplotlib: {INSTALL}") from None


def render_figure(figure: Figure, suffix: str) -> bytes:
    """Render a figure in the format that a file suffix selects."""
    import matplotlib as mpl

    _keep_labels_literal(figure)
    image = BytesIO()
    # The same input makes the same file: no date, no random ids.
    # Publishers reject the default Type 3 fonts; 42 is TrueType.
    with mpl.rc_context({"svg.hashsalt": "kubestow", "pdf.fonttype": 42}):
        undated = {} if suffix == ".png" else {_DATES[suffix]: None}
        figure.savefig(image, format=suffix[1:], metadata=undated, dpi=200)
    return image.getvalue()


def new_figure(*, width: float, height: float) -> Figure:
    """Return a figure of this size in inches."""
    from matplotlib.figure import Figure

    return Figure(figsize=(width, height), layout="constrained")


def with_extensions(figure: Figure, extensions: Sequence[str]) -> Figure:
    """Name a result's extensions below its figure."""
    if extensions:
        add_footnote(figure, f"Extensions: {', '.join(extensions)}")
    return figure


def add_footnote(figure: Figure, text: str) -> None:
    """Add a line below a figure."""
    figure.supxlabel(f"{figure.get_supxlabel()}\n{text}".strip(), fontsize="small", wrap=True)


def add_legend(figure: Figure, handles: Mapping[str, Artist]) -> None:
    """Put a legend above the panels. Its labels, the keys of `handles`, may be any names chosen by users."""
    longest = max(map(len, handles), default=0)
    entry_inches = 0.7 + 0.08 * longest  # an estimate: the line sample, plus the characters of the name
    columns = max(1, int(figure.get_figwidth() / entry_inches))
    # The names are set afterwards, because matplotlib drops labels that begin with an underscore.
    legend = figure.legend(
        list(handles.values()),
        ["name"] * len(handles),
        loc="outside upper center",
        ncols=columns,
        frameon=False,
    )
    for text, name in zip(legend.get_texts(), handles, strict=True):
        text.set_text(" ".join(name.split()))
