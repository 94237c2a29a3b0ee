"""Test that users' filters and tiers answer the same when the pods of each class are permuted.

The guard sees the fields that such code reads, but not a pod's index in arithmetic, or as the key of a table
or cache. So the code judges random plans twice, the second time with permuted pods, and any difference keeps
all pods apart. The plans are a sample, which can miss a rare difference.
"""

from collections import defaultdict
from collections.abc import Callable, Hashable, Iterator
from contextlib import contextmanager
from functools import partial
from itertools import count
from math import ceil
from random import Random
from time import thread_time
from types import MappingProxyType
from typing import TYPE_CHECKING, Final, NamedTuple

from ...models.checkpoints import with_checkpoints
from ...models.errors import ExtensionError
from ...models.extensions import attributed
from ...models.pod_reads import IDENTITY, TEST_NUMBERS
from ...models.tiers import CUSTOM_TIERS, CustomTier
from ..definitions.plugin_reads import unrestricted_plugins
from ..definitions.status import Status
from ..index.real_names import overlay
from ..plugins import FACTORIES, FilterPlugin, StaticFilter
from ..state.state import State
from .guard import call_guarded, too_coarse

if TYPE_CHECKING:
    from ..index.cluster import Cluster

_PLANS_PER_PAIR: Final = 8  # of a pod and a node
_MAX_PLANS: Final = 256

# The limit on CPU time, which all rules share.
_MIN_SECONDS: Final = 0.2
_SECONDS_PER_POD: Final = 1e-4
_MAX_SECONDS: Final = 1.0


class _RandomPlan(NamedTuple):
    placed: dict[int, int]
    evicted: list[int]


_Rule = Callable[[_RandomPlan], Iterator[object]]
"""Yields a filter's or tier's answers about a plan."""


def require_interchangeable_pods(cluster: "Cluster") -> None:
    """Raise `ClassesTooCoarse` if a filter or tier is found to tell apart the pods of a class."""
    if label := call_guarded(cluster, partial(_distinguishing_rule, cluster)):
        raise too_coarse(f"{label} tells apart pods of one class", {IDENTITY})


def _distinguishing_rule(cluster: "Cluster", view: "Cluster") -> str | None:
    rules = dict(_rules(cluster, view))
    if not rules or next(_plan_pairs(cluster, 1), None) is None:
        return None
    # A planner builds hundreds of similar indices, so the n-th test gets an n-th of the effort.
    share = 1 / next(TEST_NUMBERS.get() or count(1))
    seconds = share * min(_MIN_SECONDS + _SECONDS_PER_POD * len(cluster.pods), _MAX_SECONDS)
    for label, rule in rules.items():
        deadline = thread_time() + seconds / len(rules)
        plan_pairs = _plan_pairs(cluster, ceil(share * _MAX_PLANS))
        answers = (pair for plans in plan_pairs for pair in zip(*map(rule, plans), strict=True))
        for original, permuted in with_checkpoints(answers):
            if original != permuted:
                return label
            if thread_time() > deadline:
                break
    return None


def _rules(cluster: "Cluster", view: "Cluster") -> Iterator[tuple[str, _Rule]]:
    """Yield the rules that proofs rely on, except static filters, whose classes are exact (`plugin_keys`)."""
    for name in unrestricted_plugins():
        factory = FACTORIES.get(name)
        profile = next((each for each in cluster.profiles.values() if each.filters(name)), None)
        if (
            profile
            and factory
            and issubclass(factory, FilterPlugin)
            and not issubclass(factory, StaticFilter)
        ):
            yield f"constraint {name}", partial(_verdicts, factory(view, profile.args(name)), cluster, view)
    for tier in CUSTOM_TIERS.values():
        if tier.needs_guard and not cluster.snapshot.ignores_custom_tiers:
            yield f"tier {tier.name}", partial(_tier_value, tier, view)


def _plan_pairs(cluster: "Cluster", max_plans: int) -> Iterator[tuple[_RandomPlan, _RandomPlan]]:
    """Yield random plans, which need not be feasible, each with a copy in which the pods are permuted."""
    pending = list(cluster.pending)
    if not pending:
        return
    victims = _potential_victims(cluster)
    classes: dict[Hashable, list[int]] = defaultdict(list)
    for i in pending + victims:
        info = cluster.pods[i]
        classes[info.cls, info.initial_node, info.terminating].append(i)
    n_pods = len(pending) + len(victims)
    if len(classes) == n_pods:
        return
    rng = Random(0)
    for number in range(min(_PLANS_PER_PAIR * n_pods * cluster.n_nodes, max_plans)):
        # Sparse plans expose a maximum or a threshold, and runs on one node a rule about neighbours.
        n_placed = rng.randint(1, len(pending)) if number % 2 else len(pending)
        n, jump_probability = rng.randrange(cluster.n_nodes), rng.random()
        placed = {}
        for i in rng.sample(pending, n_placed):
            placed[i] = n
            if rng.random() < jump_probability:
                n = rng.randrange(cluster.n_nodes)
        evicted = rng.sample(victims, rng.randint(0, len(victims)))
        permutation: dict[int, int] = {}
        for members in classes.values():
            permutation.update(zip(members, rng.sample(members, len(members)), strict=True))
        yield (
            _RandomPlan(placed, evicted),
            _RandomPlan({permutation[i]: n for i, n in placed.items()}, [permutation[i] for i in evicted]),
        )


def _potential_victims(cluster: "Cluster") -> list[int]:
    if cluster.snapshot.quotas or cluster.snapshot.real_names:  # reclaiming and moving ignore priorities
        return list(cluster.bound)
    max_priority = max(cluster.pods[i].priority for i in cluster.pending)
    return [i for i in cluster.bound if cluster.pods[i].priority < max_priority]


def _tier_value(tier: CustomTier, view: "Cluster", plan: _RandomPlan) -> Iterator[object]:
    def value() -> str:  # a string, because a mistaken result may not be comparable
        return str(tier.value(view, MappingProxyType(plan.placed), frozenset(plan.evicted)))

    yield _answer(value)


def _verdicts(
    plugin: FilterPlugin, cluster: "Cluster", view: "Cluster", plan: _RandomPlan
) -> Iterator[object]:
    """Evict a plan's victims, then yield the verdict on each binding, and apply it if it passes and fits."""
    state = State.initial(cluster)
    watched_state = overlay(state, cluster=view)
    with _without_reservations(state):
        for i in plan.evicted:
            state.remove(i)
    for i, n in plan.placed.items():
        verdict = _answer(partial(_verdict, plugin, watched_state, i, n))
        yield verdict
        fits = (cluster.usage[i] + state.requested[:, n] <= cluster.allocatable[:, n]).all()
        if verdict == 0 and fits and state.pod_count[n] < cluster.allowed_pods[n]:
            with _without_reservations(state):
                state.place(i, n)


def _verdict(plugin: FilterPlugin, state: State, i: int, n: int) -> object:
    data = plugin.pre_filter(state, i)
    if isinstance(data, Status):
        return data.code.name
    return 0 if data is None else plugin.check(plugin.fork(data, state, i, n))


def _answer(question: Callable[[], object]) -> object:
    """Return None if a user's code raises, as correct code may for an infeasible plan."""
    try:
        return attributed("a rule", question)()
    except ExtensionError:
        return None


@contextmanager
def _without_reservations(state: State) -> Iterator[None]:
    """Leave volumes, devices and quotas unchanged, because only a feasible binding can reserve them."""
    saved = state.volumes, state.claims, state.quotas
    state.volumes, state.claims, state.quotas = None, None, None
    yield
    state.volumes, state.claims, state.quotas = saved
