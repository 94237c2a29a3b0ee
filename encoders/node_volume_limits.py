"""Encode NodeVolumeLimits: each CSI driver attaches a limited number of distinct volumes to a node.

A volume is *exclusive* if only one pod uses it, and otherwise *shared*. For each node n and driver D with a
limit, own_D counts a pod's exclusive volumes, and attached[s,n] is true if the shared volume s is attached in
the final state. y[c,n] counts the pods of class c placed on n, and is_placed(c,n) is true if there are any:

    Σ_c own_D(c)·y[c,n] + Σ_s attached[s,n] - Σ_v own_D(v)·evicted[v] <= limit - attached now
    is_placed(c,n) -> attached[s,n]         for a class c that uses s
    attached[s,n] or all of v are evicted   for victims v that use s; "attached now" then excludes s

A class is *unfiltered* if its profile lacks this filter. The model gives such pods whichever order helps, so
that it excludes no valid plan. They do not count towards the limit, since they could be bound last. They
may also supply a shared volume, since they could be bound first:

    is_placed(c,n) -> attached[s,n] or is_placed(d,n)  for classes d that use s and lack the filter

A node already over its limit rejects only pods that need a new attachment, so its row is enforced only if
such a pod is placed there.

A volume's *identity* is its driver and handle.

Source: kube-scheduler 1.34.1 plugins/nodevolumelimits/csi.go.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

from ..framework.definitions import names
from ..framework.volumes.attachments import UNLIMITED, Attached, attachments_of
from ..framework.volumes.pod_volumes import uses_of
from ..models.lazy_dataclass import dataclass
from .family import Family, Relation, lacks_filter
from .linear import add_at_most
from .terms import Terms

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from ortools.sat.python import cp_model

    from .context import Context
    from .problem import PodClass, Problem, VictimClass

name = names.NODE_VOLUME_LIMITS


def applies(problem: Problem) -> bool:
    """Whether a pending pod uses a volume of a driver with a limit."""
    attachments = attachments_of(problem.cluster)
    return any(attachments.limited_volumes(c.pod) for c in problem.classes)


def encode(ctx: Context) -> None:
    """Add a row for each node and limited driver to which a pending pod could attach a volume."""
    problem = ctx.problem
    attachments = attachments_of(problem.cluster)
    with_volumes = [
        c for c in problem.classes_filtered_by(name, problem.classes) if attachments.limited_volumes(c.pod)
    ]
    for node in range(problem.cluster.n_nodes):
        on_node = [c for c in with_volumes if ctx.count(c, node) is not None]
        for driver, limits in attachments.limits.items():
            if limits[node] != UNLIMITED and any(
                v.driver == driver for c in on_node for v in attachments.limited_volumes(c.pod)
            ):
                _DriverLimit(ctx, node, driver).encode(on_node, int(limits[node]))


@dataclass
class _DriverLimit:
    """The volumes that one driver attaches to one node."""

    ctx: Context
    node: int
    driver: str

    def encode(self, classes: list[PodClass], limit: int) -> None:
        """Add the row that keeps the volumes of the classes and of the running pods within `limit`."""
        problem = self.ctx.problem
        assert problem.state.volumes is not None
        free = limit - int(problem.state.volumes.counts[self.driver][self.node])
        over_limit = free < 0
        terms = Terms()
        pending_users: dict[tuple[str, str], list[PodClass]] = {}
        attaching: list[PodClass] = []  # the classes whose placement certainly needs a new attachment
        for cls in classes:
            n_exclusive, shared = self._volumes_of(cls.pod)
            if n_exclusive:
                terms.extend(self.ctx.placed([cls], [self.node]), n_exclusive)
                attaching.append(cls)
            for volume in shared:
                pending_users.setdefault(volume.identity, []).append(cls)
        evictable_users: dict[tuple[str, str], list[VictimClass]] = {}
        for victim in problem.victims_on.get(self.node, ()):
            n_exclusive, shared = self._volumes_of(victim.pod)
            if n_exclusive:
                terms.extend(self.ctx.evicted([victim]), -n_exclusive)
            for volume in shared:
                evictable_users.setdefault(volume.identity, []).append(victim)
        always_attached = self._always_attached()
        for identity in dict.fromkeys((*pending_users, *evictable_users)):
            if identity in always_attached:  # `free` already allows for it
                continue
            users, victims = pending_users.get(identity, []), evictable_users.get(identity, [])
            terms.add(self._attached(identity, users, victims), upper=1)
            is_attached_now = bool(victims)
            if is_attached_now:
                free += 1  # its literal counts it instead
            # If a victim or an unfiltered pod has the volume, it may be attached when a user is bound.
            may_be_attached_already = is_attached_now or bool(self._unfiltered_users(identity))
            if not may_be_attached_already:
                attaching += users
        self._add_row(terms, free, over_limit=over_limit, attaching=attaching)

    def _volumes_of(self, pod: int) -> tuple[int, list[Attached]]:
        """Return the number of a pod's exclusive volumes of this driver, and its shared ones.

        `counts_on` omits the volumes of an in-tree plugin on a node where its CSI driver does not count them.
        """
        attachments = attachments_of(self.ctx.problem.cluster)
        pod_volumes = attachments.exclusive_and_shared(pod)
        n_exclusive = sum(
            count
            for driver, plugin, count in pod_volumes.exclusive
            if driver == self.driver and attachments.counts_on(plugin, self.node)
        )
        shared = [
            v
            for v in pod_volumes.shared
            if v.driver == self.driver and attachments.counts_on(v.plugin, self.node)
        ]
        return n_exclusive, shared

    def _always_attached(self) -> set[tuple[str, str]]:
        """Return the volumes that a non-evictable pod or a VolumeAttachment keeps attached in every plan."""
        problem = self.ctx.problem
        attachments = attachments_of(problem.cluster)
        # `held` lists the handles that VolumeAttachments name, by driver and node.
        attached = {
            (self.driver, handle) for handle in attachments.held.get(self.driver, {}).get(self.node, ())
        }
        for p in problem.state.pods_on(self.node):
            if p in problem.staying_pods:
                attached.update(
                    v.identity
                    for v in attachments.limited_volumes(p)
                    if attachments.counts_on(v.plugin, self.node)
                )
        return attached

    def _attached(
        self, identity: tuple[str, str], users: list[PodClass], victims: list[VictimClass]
    ) -> cp_model.IntVar:
        """Return attached[s,n] for a shared volume, given its pending `users` and its evictable ones."""
        model = self.ctx.model
        _, handle = identity
        literal = model.new_bool_var(f"attached[{handle},{self.ctx.problem.cluster.node_names[self.node]}]")
        attached_by_unfiltered = self._unfiltered_users(identity) if users else []
        for cls in users:
            is_placed = self.ctx.placement_literal(cls, [self.node])
            if is_placed is not None:
                model.add_bool_or([is_placed.negated(), literal, *attached_by_unfiltered])
        for victim in victims:
            model.add_bool_or([literal, self.ctx.all_evicted(victim)])
        return literal

    def _unfiltered_users(self, identity: tuple[str, str]) -> list[cp_model.IntVar]:
        """Return literals of pending pods that attach the volume and whose profile has no limit filter."""
        problem = self.ctx.problem
        attachments = attachments_of(problem.cluster)
        return [
            is_placed
            for cls in self.ctx.classes_on(self.node)
            if not problem.cluster.profile(cls.pod).filters(name)
            and any(volume.identity == identity for volume in attachments.limited_volumes(cls.pod))
            and (is_placed := self.ctx.placement_literal(cls, [self.node])) is not None
        ]

    def _add_row(self, terms: Terms, free: int, *, over_limit: bool, attaching: list[PodClass]) -> None:
        """Add `terms <= free`; on a node over its limit, only if a class of `attaching` is placed."""
        label = f"{self.driver}[{self.ctx.problem.cluster.node_names[self.node]}]"
        args = (self.ctx.model, terms.coefficients, terms.variables, terms.uppers, free)
        if not over_limit:
            add_at_most(*args, name=label)
            return
        for cls in {c.index: c for c in attaching}.values():
            add_at_most(*args, when=self.ctx.placement_literal(cls, [self.node]), name=label)


def order_sensitive(problem: Problem) -> Iterator[Relation]:
    """Relate a class to the other users of its driver, if one of them may attach its volume first."""
    attachments = attachments_of(problem.cluster)
    with_volumes = [
        c for c in problem.classes_filtered_by(name, problem.classes) if attachments.limited_volumes(c.pod)
    ]
    if with_volumes:
        yield from _relations_to_unfiltered(problem, with_volumes)
        yield from _relations_by_driver(problem, with_volumes)


def _relations_to_unfiltered(problem: Problem, filtered_classes: list[PodClass]) -> Iterator[Relation]:
    """Relate each class to the unfiltered classes that may attach one of its volumes without a check."""
    attachments = attachments_of(problem.cluster)
    filtered = frozenset(filtered_classes)
    unfiltered_classes = [
        c for c in problem.classes if c not in filtered and attachments.limited_volumes(c.pod)
    ]
    for cls in filtered_classes:
        identities = {volume.identity for volume in attachments.limited_volumes(cls.pod)}
        sharing = [
            other
            for other in unfiltered_classes
            if any(volume.identity in identities for volume in attachments.limited_volumes(other.pod))
        ]
        if sharing:
            yield Relation(cls, sharing)


def _relations_by_driver(problem: Problem, filtered_classes: list[PodClass]) -> Iterator[Relation]:
    """Relate a class to all users of a driver, if one of its volumes of that driver is already attached.

    A pod that needs no new attachment passes the filter even on a node over its limit, so its result depends
    on what is attached at its own step. This covers volumes that a VolumeAttachment names, and those that a
    victim uses on a node over its limit.
    """
    attachments = attachments_of(problem.cluster)
    victims = [v for v in problem.victims if attachments.limited_volumes(v.pod)]
    on_nodes_over_limit = {
        volume.identity
        for v in victims
        for volume in attachments.limited_volumes(v.pod)
        if _is_over_limit(problem, v.node, volume.driver)
    }

    def uses_any(drivers: frozenset[str], pod: int) -> bool:
        return any(volume.driver in drivers for volume in attachments.limited_volumes(pod))

    users_by_drivers: dict[frozenset[str], tuple[list[PodClass], list[VictimClass]]] = {}
    for cls in filtered_classes:
        drivers = frozenset(
            volume.driver
            for volume in attachments.limited_volumes(cls.pod)
            if attachments.has_any_attachment(volume) or volume.identity in on_nodes_over_limit
        )
        if not drivers:
            continue
        if drivers not in users_by_drivers:
            users_by_drivers[drivers] = (
                [c for c in filtered_classes if uses_any(drivers, c.pod)],
                [v for v in victims if uses_any(drivers, v.pod)],
            )
        pending_users, evictable_users = users_by_drivers[drivers]
        # `supporting`: the class may pass only while a victim still runs and keeps its volume attached.
        yield Relation(cls, pending_users, evictable_users, supporting=True)


def _is_over_limit(problem: Problem, node: int, driver: str) -> bool:
    """Whether a node already exceeds a driver's attachment limit."""
    state = problem.state.volumes
    limit = attachments_of(problem.cluster).limits[driver][node]
    return state is not None and bool(state.counts[driver][node] > limit)


def must_bind_last(problem: Problem, cls: PodClass, others: Sequence[PodClass]) -> bool:
    """Whether a class has volumes and is unfiltered, while one of `others` has the filter.

    If it were bound first, its volumes could use up the limit for the others. Bound last, it still passes,
    because nothing checks it.
    """
    uses = uses_of(problem.cluster).of(cls.pod)
    return bool(uses.claims or uses.inline) and lacks_filter(problem, name, cls, others)


# `heedless` is the hook for classes that must be bound last.
FAMILY = Family(name, applies, encode, order_sensitive=order_sensitive, heedless=must_bind_last)
