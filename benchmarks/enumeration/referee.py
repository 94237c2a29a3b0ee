"""Judge a planner's claims by ordinary rounds on changed manifests."""

from __future__ import annotations

from collections import Counter
from dataclasses import dataclass, field, replace
from typing import TYPE_CHECKING, Any, Final, NamedTuple

from kubestow.instances.manifests import snapshot_of
from kubestow.models.eviction_limits import EvictionLimits
from kubestow.solver.api import solve_round
from kubestow.solver.options import SolveOptions

from .manifests import NAMESPACE, cluster_manifests, round_manifests

if TYPE_CHECKING:
    from collections.abc import Callable, Collection, Iterable, Iterator, Mapping, Sequence
    from random import Random

    from kubestow.models.moves import Move, MoveStep

    from .world import Pod, World

MAX_CHANGES: Final = 40
"""The most changes that are tried against one answer. If more could refute it, they are sampled."""

_REPLACEMENT_PRIORITY: Final = 50  # above all pending pods, so that a round places the replacements first


class ConditionalAnswer(Exception):
    """A planner says that it does not model something about the pods of new nodes, so it claims nothing."""


class Claim(NamedTuple):
    """A tier of an answer. The bound holds for plans with the answer's values in the tiers above."""

    name: str
    sense: str
    value: int
    bound: int | None


def claims_of(tiers: Iterable[Any], price_scale: int = 1) -> list[Claim]:
    """Return the claims of an answer's tiers. A tier that is called proven has its value as its bound."""
    claims = []
    for tier in tiers:
        scale = price_scale if tier.name == "price" else 1
        bound = tier.value if tier.proven else tier.bound
        value = round(tier.value * scale)
        claims.append(Claim(tier.name, tier.sense, value, None if bound is None else round(bound * scale)))
    return claims


def beaten_bound(claims: Sequence[Claim], values: Mapping[str, int]) -> str:
    """Describe the first bound that a plan with these values beats; empty if there is none."""
    for name, sense, claimed, bound in claims:
        if name not in values:
            break
        if bound is not None and (values[name] > bound if sense == "max" else values[name] < bound):
            return f"{name} has the bound {bound}, but {values[name]} is reached"
        if values[name] != claimed:
            break
    return ""


def scheduled_tiers(world: World, placed: Collection[str]) -> dict[str, int]:
    """Count the pending pods that are among `placed`, by tier."""
    counts: Counter[str] = Counter()
    for pod in world.pending:
        counts[f"scheduled[priority={pod.workload.priority}]"] += pod.name in placed
    return dict(counts)


@dataclass(frozen=True)
class Change:
    """A candidate answer: new nodes, moves, and nodes that must end up empty.

    Attributes
    ----------
    world : World
        The cluster with the new nodes.
    costs : mapping
        The values of the tiers that do not count placed pods.
    moves : mapping
        The nodes to which each moved pod may go.
    closed : frozenset of str
        The nodes that take no pending pod.
    """

    text: str
    world: World
    costs: Mapping[str, int]
    moves: Mapping[str, frozenset[str]] = field(default_factory=dict)
    closed: frozenset[str] = frozenset()

    def placeable(self, n_pending: int = 0) -> list[str] | None:
        """Return the pending pods that some node may take, by simple conditions that save most rounds.

        None means that the moved pods and `n_pending` others cannot all fit.
        """
        world = self.world
        nodes = [node for node in world.nodes if node.name not in self.closed and not node.cordoned]
        free = {node.name: max(world.capacity(node), 0) for node in nodes}
        for pod in world.pods:
            if pod.node in free and pod.name not in self.moves:
                free[pod.node] -= pod.workload.cpu

        def fits(pod: Pod) -> bool:
            workload = pod.workload
            return any(
                workload.cpu <= free[node.name]
                and node.name in self.moves.get(pod.name, free)
                and workload.selects(node)
                and workload.devices <= node.shape.devices
                and (node.shape.cards or not workload.share)
                and pod.volume_zone in ("", node.zone)
                for node in nodes
            )

        moved, pending = list(map(world.pod, self.moves)), list(filter(fits, world.pending))
        smallest = sorted(pod.workload.cpu for pod in pending)[:n_pending]
        has_cpu = sum(smallest) + sum(pod.workload.cpu for pod in moved) <= sum(free.values())
        is_plausible = has_cpu and len(pending) >= n_pending and all(map(fits, moved))
        return [pod.name for pod in pending] if is_plausible else None


class Referee:
    """Runs the planners and the rounds of one seed, and counts them in `totals`."""

    def __init__(self, rng: Random, totals: Counter[str]) -> None:
        self.rng = rng
        self.totals = totals

    def ask(self, planner: Callable[..., Any], world: World, *arguments: Any, **options: Any) -> Any:
        """Return a planner's document. A short time limit exposes bounds that a good plan would refute."""
        options.setdefault("time_limit", self.rng.choice((0.1, 0.5, 1, 1)))
        items = cluster_manifests(world)
        self.rng.shuffle(items)
        snapshot = snapshot_of(items)
        self.totals["answers"] += 1
        result = planner(snapshot, *arguments, workers=1, **options)
        document = result.fit if hasattr(result, "fit") else result.answer
        if any(condition.cause.endswith("on new nodes") for condition in document.conditions):
            raise ConditionalAnswer
        return document

    def solve(
        self,
        world: World,
        priorities: Mapping[str, int] | None = None,
        targets: Mapping[str, Collection[str]] | None = None,
        *,
        evict: bool = False,
    ) -> dict[str, str]:
        """Load a cluster's manifests, solve the round, and return the nodes of the pods that it places."""
        if not world.pending:
            return {}
        self.totals["rounds"] += 1
        snapshot = snapshot_of(round_manifests(world, priorities, targets))
        limits = EvictionLimits(evictions=None if evict else 0)
        plan = solve_round(snapshot, SolveOptions(limits=limits, work_limit=5)).plan
        return {_name(key): node for key, node in plan.placed().items()}

    def sample(self, items: Sequence[Any], limit: int = MAX_CHANGES) -> list[Any]:
        """Return the items in their order, or a random subset if there are too many."""
        self.totals["sampled searches" if len(items) > limit else "exhaustive searches"] += bool(items)
        return [items[k] for k in sorted(self.rng.sample(range(len(items)), min(limit, len(items))))]

    def refute(self, claims: Sequence[Claim], changes: Iterable[Change]) -> Iterator[str]:
        """Try the changes that could beat a bound, and describe the first that does."""
        self.totals["bounds"] += sum(claim.bound is not None for claim in claims)
        placed = {claim.name: claim.value for claim in claims if claim.name.startswith("scheduled")}
        n_placed = sum(placed.values())
        cheaper, others = [], []
        for change in changes:
            if beaten_bound(claims, {**placed, **change.costs}) and change.placeable(n_placed) is not None:
                cheaper.append(change)
            elif n_placed < len(change.world.pending) and (pods := change.placeable(1)):
                most = scheduled_tiers(change.world, pods)
                if any(claim.bound is not None and most.get(claim.name, 0) > claim.bound for claim in claims):
                    others.append(change)
        for change in (*self.sample(cheaper), *self.sample(others, MAX_CHANGES // 2)):
            if (end := self.apply(change)) is not None:
                running = {pod.name for pod in end.pods if pod.node}
                if fault := beaten_bound(claims, {**scheduled_tiers(change.world, running), **change.costs}):
                    yield f"{fault} by: {change.text}"
                    return

    def apply(self, change: Change) -> World | None:
        """Move the pods in as few batches as their PDBs allow, or else singly; None if both fail."""
        world = change.world
        batches: dict[int, list[str]] = {}
        counts: Counter[str] = Counter()
        for name in change.moves:
            workload = world.pod(name).workload
            number = counts[workload.name] // (workload.max_unavailable or len(change.moves))
            batches.setdefault(number, []).append(name)
            counts[workload.name] += 1
        end = self._in_batches(change, list(batches.values()) or [[]])
        if end is None and len(change.moves) > 1 and any(workload.rules for workload in world.workloads):
            order = self.rng.sample(list(change.moves), len(change.moves))
            return self._in_batches(change, [[name] for name in order])
        return end

    def _in_batches(self, change: Change, batches: Sequence[Sequence[str]]) -> World | None:
        world: World | None = change.world.without_pending()
        priorities = {pod.name: _REPLACEMENT_PRIORITY for pod in change.world.pods if pod.node}
        for batch in batches:
            assert world is not None
            targets = {name: change.moves[name] for name in batch}
            for name in batch:
                world = world.evicting(name)
            if batch is batches[-1]:
                world = replace(world, pods=(*world.pods, *change.world.pending))
                if change.closed:
                    targets |= {pod.name: world.node_names - change.closed for pod in change.world.pending}
            placed = self.solve(world, priorities, targets)
            if not placed.keys() >= set(batch) or (world := _bound(world, placed)) is None:
                return None
        return world

    def replay(self, world: World, steps: Sequence[MoveStep], moves: Iterable[Move]) -> World | str:
        """Apply an answer's steps, with a round for each run of bindings; return the end state or a fault."""
        original: dict[str, str] = {}  # the pod that each replacement stands for
        for move in moves:
            original[move.replacement] = original.get(move.pod, move.pod)
        pods = {pod.name: pod for pod in world.pods}
        bindings: dict[str, str] = {}
        steps = _with_pending_gangs_together(world, steps)
        for step, following in zip(steps, (*steps[1:], None), strict=True) if steps else ():
            key = step.mark or step.leave or step.bind or ""
            name = _name(original.get(key, key))
            if step.cordon or step.uncordon:
                world = world.with_cordons({step.cordon or step.uncordon or "": bool(step.cordon)})
            elif step.mark:
                world = world.with_pod(replace(world.pod(name), terminating=True))
                workload = pods[name].workload
                down = sum(pod.terminating or not pod.node for pod in world.pods if pod.workload == workload)
                if not pods[name].is_movable or down > (workload.max_unavailable or down):
                    return f"{name} may not be evicted"
            elif step.leave:
                world = world.evicting(name)
            elif step.bind and step.node:
                bindings[name] = step.node
            if bindings and (following is None or not following.bind):
                present = tuple(pod for pod in world.pods if pod.node or pod.name in bindings)
                targets = {name: (node,) for name, node in bindings.items()}
                placed = self.solve(replace(world, pods=present), targets=targets)
                if placed != bindings or (after := _bound(world, bindings)) is None:
                    return f"no round makes the bindings {bindings}"
                world, bindings = after, {}
        if lost := [pod.name for pod in world.pending if pods[pod.name].node]:
            return f"{lost[0]} is evicted and not replaced"
        return world


def wrong_values(claims: Sequence[Claim], values: Mapping[str, int]) -> Iterator[str]:
    """Compare an answer's values with those that are counted after applying it."""
    for claim in claims:
        if values.get(claim.name, claim.value) != claim.value:
            yield f"{claim.name} is given as {claim.value}, but the answer attains {values[claim.name]}"


def _with_pending_gangs_together(world: World, steps: Sequence[MoveStep]) -> list[MoveStep]:
    """Delay the bindings of each pending gang until its last, since kube-scheduler binds none before."""
    gang_of = {pod.name: pod.workload.pod_group for pod in world.pending}
    gangs = [gang_of.get(_name(step.bind or "")) for step in steps]
    last = {gang: position for position, gang in enumerate(gangs) if gang}
    return [steps[k] for k in sorted(range(len(steps)), key=lambda k: last.get(gangs[k] or "", k))]


def _name(key: str) -> str:
    return key.removeprefix(f"{NAMESPACE}/")


def _bound(world: World, placed: Mapping[str, str]) -> World | None:
    for name, node in placed.items():
        if (after := world.binding(name, node)) is None:
            return None
        world = after
    return world
