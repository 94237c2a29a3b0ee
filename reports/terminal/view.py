"""Row filters and extra columns for tables of pods.

A view affects only rows, never the round or its totals.
"""

from collections.abc import Collection, Iterable, Iterator, Mapping, Sequence
from dataclasses import field
from itertools import zip_longest
from typing import Any, Final

from rich.console import RenderableType
from rich.text import Text

from ...framework.index.shortfalls import format_condition, format_rounded_amount
from ...models.kubernetes.features import FeatureGates
from ...models.kubernetes.label_selectors import CompiledSelector
from ...models.kubernetes.node import ZONE, Node
from ...models.kubernetes.pod import Pod
from ...models.kubernetes.requests import held_requests, pod_requests
from ...models.lazy_dataclass import dataclass
from .output import section
from .section import RowGroup
from .text import listed
from .workloads import listed_pods

_POD_COLUMNS: Final = ("priority", "class", "requests")


@dataclass(frozen=True, kw_only=True)
class View:
    """The pods and columns to show.

    Attributes
    ----------
    pods, nodes : mapping
        Those of the input, by key and by name.
    namespace : str or None
        Show only pods of this namespace.
    selector : CompiledSelector or None
        Show only pods that match.
    wide : bool
        Whether priorities, requests, zones and the like are shown.
    show_all : bool
        Whether lists of names are never truncated.
    source : str
        The command-line arguments that select the input, for suggested commands.
    gates : FeatureGates
        The release's feature gates, which determine a resizing pod's requests.
    """

    pods: Mapping[str, Pod] = field(default_factory=dict)
    nodes: Mapping[str, Node] = field(default_factory=dict)
    namespace: str | None = None
    selector: CompiledSelector | None = None
    wide: bool = False
    show_all: bool = False
    source: str = "INSTANCE"
    gates: FeatureGates = field(default_factory=FeatureGates)

    def shows(self, key: str) -> bool:
        """Whether a pod (`namespace/name`) has a row."""
        if not self.shows_namespace(key):
            return False
        if self.selector is None:
            return True
        pod = self.pods.get(key)
        return self.selector.matches({} if pod is None else pod.metadata.labels)

    def shows_namespace(self, key: str) -> bool:
        """Whether another namespaced object, such as a group or a claim, has a row."""
        return self.namespace is None or key.partition("/")[0] == self.namespace

    def shown(self, keys: Iterable[str]) -> list[str]:
        """Filter pod keys to those that have rows."""
        return [key for key in keys if self.shows(key)]

    def listed(self, names: Iterable[str], limit: int = 6) -> str:
        """Join names with commas, truncated to `limit` unless `show_all` is set."""
        return ", ".join(names) if self.show_all else listed(names, limit)

    def pod_list(self, pods: Iterable[str]) -> str:
        """Join pod names; a long list is grouped by workload unless `show_all` is set."""
        return ", ".join(pods) if self.show_all else listed_pods(pods)

    @property
    def filter(self) -> str:
        """A description of the filter; empty if there is none."""
        parts = [] if self.namespace is None else [f"in namespace {self.namespace}"]
        if self.selector is not None:
            parts.append("with " + ",".join(format_condition(item) for item in self.selector.requirements))
        return " ".join(parts)

    @property
    def filter_note(self) -> list[RenderableType]:
        """A reminder that rows are filtered but totals are not."""
        return (
            [Text(f"(showing pods {self.filter}; totals include all pods)", style="dim")]
            if self.filter
            else []
        )

    def table(
        self,
        title: str,
        columns: Sequence[str],
        rows: Sequence[Sequence[str | Text]],
        plural_noun: str = "pods",
        *,
        nodes: Collection[int] = (),
        kinds: Sequence[tuple[str, ...]] = (),
    ) -> list[RenderableType]:
        """Return a section of the rows whose `pod` or `preemptor` is shown, with any wide columns.

        Names are strings. A `Text` in their place is a remark, such as "pending".

        Parameters
        ----------
        nodes : collection of int
            The columns that name a node.
        kinds : sequence of tuples
            For each row, the last cells of its `RowGroup`; the others are blank.
        """
        pod = columns.index("pod")
        subjects = [k for k, heading in enumerate(columns) if heading in ("pod", "preemptor")]

        def widened(row: Sequence[Any], *, is_heading: bool = False) -> Iterator[Any]:
            for k, cell in enumerate(row):
                yield cell
                if self.wide and k == pod:
                    yield from _POD_COLUMNS if is_heading else self.pod_cells(cell)
                elif k in nodes:
                    name = cell if isinstance(cell, str) else None
                    yield from self.node_columns if is_heading else self.node_cells(name)

        shown, groups = [], []
        for row, kind in zip_longest(rows, kinds):
            if any(isinstance(name := row[k], str) and self.shows(name) for k in subjects):
                shown.append(tuple(widened(row)))
                if kind:
                    _, *cells = widened(("",) * (len(row) - len(kind)) + kind)
                    groups.append(RowGroup([str(row[0])], tuple(cells)))
        headings = tuple(widened(columns, is_heading=True))
        numeric = [k for k, heading in enumerate(headings) if heading in ("priority", "score")]
        return section(title, headings, shown, numeric, plural_noun, row_groups=groups, noun=columns[0])

    # -- extra columns of wide tables --

    @property
    def node_columns(self) -> tuple[str, ...]:
        """Headings of the extra node columns."""
        return ("zone",) if self.wide else ()

    def pod_cells(self, key: str) -> tuple[str, ...]:
        """Return the extra cells of a pod in a wide table: its priority, priority class and requests."""
        pod = self.pods.get(key)
        if pod is None:
            return ("",) * len(_POD_COLUMNS)
        spec = pod.spec
        amounts = held_requests(pod, self.gates) if spec.node_name else pod_requests(pod)
        requests = [
            f"{format_rounded_amount(resource, number)} {resource}" for resource, number in amounts.items()
        ]
        priority = "" if spec.priority is None else str(spec.priority)
        return priority, spec.priority_class_name or "", ", ".join(requests)

    def node_cells(self, name: str | None) -> tuple[str, ...]:
        """Return the extra cells of a node in a wide table: its zone."""
        if not self.wide:
            return ()
        node = self.nodes.get(name or "")
        return ("" if node is None else node.metadata.labels.get(ZONE, ""),)


EVERYTHING: Final = View()
"""The default view: all pods, without extra columns."""
