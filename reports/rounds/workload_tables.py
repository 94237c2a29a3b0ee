"""Summarise a plan's decisions by workload, for a round whose pods do not all fit on the screen."""

from collections import Counter, defaultdict
from collections.abc import Iterable, Iterator, Sequence
from functools import cached_property

from ...framework.index.group_names import group_name
from ...models.plan import Eviction, Fallback, Plan, ReliantPod
from ..terminal.summaries import Rank, Row, Summary
from ..terminal.text import count
from ..terminal.view import View
from ..terminal.workloads import workload_of
from .decisions import PROTECTIONS, gang_text, ranked_causes, rejection, shown_evictions


class WorkloadTables:
    """The tables of one plan. Those on pending pods say how many of them `greedy` schedules."""

    def __init__(self, plan: Plan, view: View, greedy: Plan | None = None) -> None:
        self._plan, self._view, self._greedy = plan, view, greedy

    def all(self) -> list[Summary]:
        """Return the tables of victims, of workloads and of causes."""
        return [self.victims(), self.workloads(), self.pending()]

    def victims(self, heading: str = "EVICT") -> Summary:
        """Return the victims; first those that violate a PDB, break a gang or are protected."""
        evictions: dict[str, list[Eviction]] = defaultdict(list)
        for each in shown_evictions(self._plan, self._view):
            evictions[self._workload[each.pod]].append(each)
        protected = {each.pod: each.protection for each in self._plan.protected_victims}
        broken = {
            self._group(each.pod_group): f"gang broken: {gang_text(each)}"
            for each in self._plan.broken_gangs
            if self._view.shows_namespace(each.pod_group)
        }
        rows = []
        for name in dict.fromkeys([*evictions, *broken]):
            victims = evictions[name]
            pdbs = Counter(pdb for each in victims for pdb in each.violates)
            kinds = {protected[each.pod] for each in victims if each.pod in protected}
            harm = {
                "with a violated PDB": [
                    f"{n} {'violates' if n == 1 else 'violate'} PDB {self._short(pdb)}"
                    for pdb, n in pdbs.items()
                ],
                "with a broken gang": [broken[name]] if name in broken else [],
                "with protected pods": [PROTECTIONS[kind] for kind in PROTECTIONS if kind in kinds],
            }
            labels = [label for label, texts in harm.items() if texts]
            preemptors = self._names(each.preemptor for each in victims if each.preemptor)
            cells = (
                self._short(name),
                self._priority(each.pod for each in victims),
                len(victims),
                preemptors or ("no pod (wasted)" if victims else ""),
                "; ".join(text for texts in harm.values() for text in texts),
            )
            # Pods without a controller can be so many that they would displace all other decisions.
            is_harm = pdbs or name in broken or kinds - {"noController"}
            row = Row(cells, Rank.HARM if is_harm else Rank.VICTIMS, labels)
            rows.append(((row.rank, not pdbs, name not in broken, not kinds, -len(victims)), row))
        return Summary(
            (heading, "PRIORITY", "PODS", "FOR", "HARM"), _ordered(rows), optional=("FOR", "PRIORITY")
        )

    def workloads(self) -> Summary:
        """Return each workload's counts; first those with a fallback or a domain, then by priority."""
        plan, view = self._plan, self._view
        pods: dict[str, list[str]] = defaultdict(list)
        counts: Counter[tuple[str, int]] = Counter()
        by_column = (
            [each.pod for each in plan.bindings],
            [each.pod for each in plan.nominations],
            [each.pod for each in plan.unschedulable],
        )
        for column, keys in enumerate(by_column):
            for pod in view.shown(keys):
                pods[self._workload[pod]].append(pod)
                counts[self._workload[pod], column] += 1
        fallbacks: dict[str, list[Fallback]] = defaultdict(list)
        for each in plan.fallbacks:
            if each.applied and view.shows(each.pod):
                fallbacks[self._workload[each.pod]].append(each)
        domains = self._domains(pods)
        rows = []
        for name in dict.fromkeys([*pods, *domains]):
            texts = [*_fallback_texts(fallbacks[name]), *domains[name].values()]
            rank = Rank.FALLBACK if fallbacks[name] else Rank.DOMAIN if texts else Rank.COUNTS
            labels = ["with a fallback"] if fallbacks[name] else []
            labels += [f"kept in one {_key_name(key)}" for key in domains[name]]
            numbers = (counts[name, column] for column in range(3))
            cells: list[str | int] = [
                self._short(name),
                self._priority(pods[name]),
                *numbers,
                "; ".join(texts),
            ]
            priority = max(self._priorities(pods[name]), default=0)
            rows.append(((rank, -priority, -len(pods[name])), Row(cells, rank, labels)))
        headings = ("WORKLOAD", "PRIORITY", "BIND", "NOMINATE", "PENDING", "DECISION")
        return Summary(headings, _ordered(rows), optional=("PRIORITY",))

    def pending(self, heading: str = "LEAVE PENDING") -> Summary:
        """Return the pending pods by cause."""
        scheduled = self._greedy.placed() if self._greedy else {}
        causes: dict[str, list[str]] = defaultdict(list)
        for cause in ranked_causes(self._plan, self._view, scheduled):
            causes[cause.text] += cause.pods
        for each in () if causes else self._plan.unschedulable:
            if self._view.shows(each.pod):
                causes[rejection(each, self._view)].append(each.pod)
        rows = []
        for text, pods in causes.items():
            n_lost = sum(pod in scheduled for pod in pods)
            remark = f"(greedy schedules {n_lost} of these) " if n_lost else ""
            rows.append(Row((self._names(pods), len(pods), remark + text), Rank.CAUSE))
        return Summary((heading, "PODS", "CAUSE"), rows, "cause")

    def without_evictions(self, pods: Sequence[ReliantPod]) -> Summary:
        """Return how many of the pods that need a preemption are scheduled if nothing is evicted."""
        shown = [each for each in pods if self._view.shows(each.pod)]
        totals = Counter(self._workload[each.pod] for each in shown)
        lost = Counter(self._workload[each.pod] for each in shown if each.without_evictions is None)
        rows = [
            Row((self._short(name), totals[name] - lost[name], lost[name], ""), Rank.CAUSE)
            for name in sorted(totals, key=lambda name: -lost[name])
        ]
        return Summary(("PREEMPTORS, WITH NO EVICTIONS", "SCHEDULED", "PENDING", ""), rows)

    def _domains(self, pods: dict[str, list[str]]) -> dict[str, dict[str, str]]:
        """Describe each pod group's domain by topology key, with its size if its members are unknown."""
        plan = self._plan
        places = [(each.pod_group, each.key, each.domain, each.scheduled) for each in plan.placements]
        places += [(p.composite_pod_group, p.key, p.domain, p.scheduled) for p in plan.composite_placements]
        texts: dict[str, dict[str, str]] = defaultdict(dict)
        for group, key, domain, n_pods in places:
            if self._view.shows_namespace(group):
                subject = "placed" if (name := self._group(group)) in pods else count(n_pods, "pod")
                texts[name][key] = f"{subject} in {_key_name(key)} {domain}"
        return texts

    @cached_property
    def _workload(self) -> dict[str, str]:
        """The name of each pod's row: its pod group, its workload's pattern, or its own if it is alone."""
        plan = self._plan
        pods = [*plan.placed(), *(each.pod for each in plan.unschedulable)]
        pods += [pod for each in plan.evictions for pod in (each.pod, each.preemptor) if pod]
        pods += [each.pod for each in plan.fallbacks]
        pods += [pod for cause in plan.pending_causes for pod in cause.pods]
        patterns = {pod: workload_of(pod) for pod in pods}
        sizes = Counter(patterns.values())
        return {
            pod: self._group_of(pod) or (name if sizes[name] > 1 else pod) for pod, name in patterns.items()
        }

    def _group_of(self, key: str) -> str | None:
        group = group_name(pod) if (pod := self._view.pods.get(key)) else None
        return group.key if group else None

    @cached_property
    def _row_names(self) -> set[str]:
        return set(self._workload.values())

    def _group(self, key: str) -> str:
        """Return the name of a pod group's row. Without the input, its members are known only by name."""
        return f"{key}-*" if key not in self._row_names and f"{key}-*" in self._row_names else key

    @cached_property
    def _shared_namespace(self) -> str:
        """The prefix to omit: the view's namespace, or that of all pods."""
        if self._view.namespace is not None:
            return f"{self._view.namespace}/"
        pods = [*self._workload, *(each.pod for each in (self._greedy.evictions if self._greedy else ()))]
        namespaces = {pod.partition("/")[0] for pod in pods}
        return f"{namespaces.pop()}/" if len(namespaces) == 1 else ""

    def _short(self, name: str) -> str:
        return name.removeprefix(self._shared_namespace)

    def _names(self, pods: Iterable[str]) -> str:
        """Name the workload with the most of some pods, and count the other workloads."""
        sizes = Counter(self._workload[pod] for pod in pods)
        others = f", {len(sizes) - 1} more" if len(sizes) > 1 else ""
        return self._short(sizes.most_common(1)[0][0]) + others if sizes else ""

    def _priorities(self, keys: Iterable[str]) -> set[int]:
        return {pod.spec.priority or 0 for key in keys if (pod := self._view.pods.get(key))}

    def _priority(self, keys: Iterable[str]) -> str:
        priorities = sorted(self._priorities(keys))
        return " to ".join(map(str, dict.fromkeys(priorities[:1] + priorities[-1:])))


def _ordered(rows: Iterable[tuple[tuple[int, ...], Row]]) -> list[Row]:
    return [row for _, row in sorted(rows, key=lambda pair: pair[0])]


def _key_name(topology_key: str) -> str:
    return topology_key.rpartition("/")[2]


def _fallback_texts(fallbacks: Sequence[Fallback]) -> Iterator[str]:
    """Yield how many pods fall back for each topology key, with the largest skew."""
    for key in dict.fromkeys(each.topology_key for each in fallbacks):
        group = [each for each in fallbacks if each.topology_key == key]
        worst, name = max(group, key=lambda each: (each.skew or 0) - each.max_skew), _key_name(key)
        skew = (
            f"no {name} label"
            if worst.skew is None
            else f"{name} skew {worst.skew}, maxSkew {worst.max_skew}"
        )
        yield f"{len(group)} {'falls' if len(group) == 1 else 'fall'} back: {skew}"
