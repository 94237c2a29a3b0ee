"""Encode the DynamicResources plugin: choose the devices for every ResourceClaim of the placed pods.

A *private* claim is unallocated and has one pending user. `devices.assignment` chooses its devices for all
pods of a class on a node together. Any other claim C is *common*, and has these constraints:

- It is newly allocated for at most one node n, the node of its first user: allocated[C,n].
- A user can be placed on node m only if C's new devices, or the old ones that it keeps, are accessible from
  m.
- It may be deallocated at no cost (released[C]), but only if every running consumer is evicted and it has at
  most one pending consumer: PostFilter frees a claim for a pod only if no other pod has reserved it. If the
  profiles disable that PostFilter, all consumers must be running pods, whose eviction then releases it.

A *user* is a pending pod that needs the claim. A *consumer* is an entry of the claim's `status.reservedFor`.
`devices.capacity` limits the total consumption of devices, capacities and counters.

Source: docs/reference/dra.md; KEP-4381, KEP-4815, KEP-5075, KEP-5729.
"""

from __future__ import annotations

from typing import TYPE_CHECKING

import numpy as np

from ...framework.definitions import names
from ...models import tiers
from ...runtime.checkpoints import with_checkpoints
from ..family import Family
from ..terms import Terms
from .capacity import add_device_capacities
from .order import couplings, may_deallocate, order_sensitive
from .variables import DeviceVariables

if TYPE_CHECKING:
    from ortools.sat.python import cp_model

    from ...framework.definitions.arrays import Ints
    from ..context import Context
    from ..device_problem import DeviceProblem
    from ..problem import PodClass, Problem

name = names.DYNAMIC_RESOURCES

MAX_CONSUMERS = 256  # the API's limit on the entries of a claim's `status.reservedFor`


def applies(problem: Problem) -> bool:
    """Whether there are pending pods. Without claims, the tier `firstAvailable` is the constant 0."""
    return bool(problem.classes)


def encode(ctx: Context) -> None:
    """Add the device assignments, the device capacity rows, and the tier `firstAvailable`."""
    ranks = Terms()  # the sum of the chosen alternatives' positions in their `firstAvailable` lists
    devices = ctx.problem.devices
    if devices is not None:
        variables = ctx.extras[name] = DeviceVariables()
        encoder = _ClaimEncoder(ctx, devices, variables)
        encoder.add_release_literals()
        encoder.add_private_claims()
        encoder.add_common_claims()
        add_device_capacities(ctx, devices, variables)
        for assignment in variables.assignments():
            ranks.extend(assignment.ranks())
    ctx.goal(tiers.FIRST_AVAILABLE, "min", ranks)


class _ClaimEncoder:
    """Adds the variables and rows of all claims, and records the variables in `DeviceVariables`."""

    def __init__(self, ctx: Context, devices: DeviceProblem, variables: DeviceVariables) -> None:
        self._ctx = ctx
        self._devices = devices
        self._variables = variables
        self._class_of = {i: c for c in ctx.problem.classes for i in c.pods}

    # -- claims --

    def add_release_literals(self) -> None:
        """Add a literal for each allocated claim that may be deallocated."""
        ctx, claims = self._ctx, self._devices.claims
        victim_of = {p: v for v in ctx.problem.victims for p in v.pods}
        pending_pods = self._devices.index.queued
        for key in with_checkpoints(claims.allocations):
            consumers = claims.reserved.get(key, frozenset())
            must_be_evicted = [i for i in consumers if i not in pending_pods]
            n_pending_consumers = len(consumers) - len(must_be_evicted)
            if n_pending_consumers > 1 or any(i not in victim_of for i in must_be_evicted):
                continue
            if not self._devices.can_be_deallocated_when_unused(key):
                continue
            literal = ctx.model.new_bool_var(f"released[{key}]")
            for i in must_be_evicted:
                assert isinstance(i, int)  # it is a victim, so a pod and not another kind of consumer
                ctx.model.add_implication(literal, ctx.all_evicted(victim_of[i]))
            self._variables.released[key] = literal

    def add_private_claims(self) -> None:
        """Choose devices for the private claims of each class on each node."""
        from .assignment import assign_devices, forbid_admin_reuse

        ctx, devices = self._ctx, self._devices
        for cls in ctx.problem.classes:
            if cls.pod in devices.blocked:  # one of its claims does not exist
                _forbid_placement(ctx, cls)
                continue
            if not devices.index.needs_devices(cls.pod):
                continue
            for node in np.flatnonzero(cls.mask).tolist():
                n_placed = ctx.placed([cls], [node])
                label = f"{ctx.problem.cluster.pods[cls.pod].key},{ctx.problem.cluster.node_names[node]}"
                assignments = [
                    assign_devices(ctx, devices, spec, node, n_placed, f"{label},{k}")
                    for k, spec in enumerate(devices.private_specs(cls.pod, node))
                ]
                forbid_admin_reuse(ctx, assignments)
                self._variables.private[cls.index, node] = assignments

    def add_common_claims(self) -> None:
        """Reallocate common claims or keep their devices, and place their users accordingly."""
        for key, users in with_checkpoints(self._devices.common.items()):
            users = [i for i in users if i in self._class_of]
            if not users:
                continue
            classes = list({self._class_of[i].index: self._class_of[i] for i in users}.values())
            released = self._variables.released.get(key)
            was_allocated = key in self._devices.claims.allocations
            allocated: dict[int, cp_model.IntVar] = {}
            if not was_allocated or released is not None:
                allocated = self._allocate(key, classes)
                total = Terms()
                for literal in allocated.values():
                    total.add(literal, upper=1)
                # At most one new allocation, and none while the old one remains.
                self._ctx.model.add(total.expression() <= (1 if released is None else released))
            self._restrict_user_nodes(key, classes, allocated)
            self._limit_consumers(key, classes)

    def _allocate(self, key: str, classes: list[PodClass]) -> dict[int, cp_model.IntVar]:
        """Add a new allocation of a common claim, and return the literals allocated[C,n] by node.

        The claim can be allocated only for a node that receives a pod of `classes`, its users.
        """
        from .assignment import assign_devices, forbid_admin_reuse

        ctx = self._ctx
        allocated: dict[int, cp_model.IntVar] = {}
        spec = self._devices.spec(key)
        for node in np.flatnonzero(np.logical_or.reduce([c.mask for c in classes])).tolist():
            if self._devices.is_rejected(spec, node):
                continue
            node_name = ctx.problem.cluster.node_names[node]
            literal = ctx.model.new_bool_var(f"allocated[{key},{node_name}]")
            ctx.model.add(literal <= ctx.placed(classes, [node]).expression())
            is_allocated = Terms().add(literal, upper=1)
            assignment = assign_devices(ctx, self._devices, spec, node, is_allocated, f"{key},{node_name}")
            forbid_admin_reuse(ctx, [assignment])
            self._variables.common[key, node] = (assignment, literal)
            allocated[node] = literal
        return allocated

    def _restrict_user_nodes(
        self, key: str, classes: list[PodClass], allocated: dict[int, cp_model.IntVar]
    ) -> None:
        """Restrict a claim's users to the nodes from which its devices are accessible.

        `allocated` has the literal allocated[C,n] of each node n for which C may be newly allocated.
        """
        ctx, devices = self._ctx, self._devices
        old = devices.claims.allocations.get(key)
        old_nodes = None if old is None else devices.index.accessible_nodes(old)
        released = self._variables.released.get(key)
        multi_node = {node for node in allocated if self._may_use_multi_node_devices(key, node)}
        for cls in classes:
            for node in np.flatnonzero(cls.mask).tolist():
                is_placed = ctx.placement_literal(cls, [node])
                if is_placed is None:
                    continue
                # The other nodes whose allocation could also serve a user on this node.
                remote = [n for n in multi_node if n != node and self._may_be_accessible(key, n, node)]
                # First, a user needs an allocation: one for this node, a remote one, or the old one.
                n_usable = Terms()
                for allocated_for in (node, *remote):
                    if allocated_for in allocated:
                        n_usable.add(allocated[allocated_for], upper=1)
                if old is not None and (old_nodes is None or old_nodes[node]):
                    if released is None:  # the claim keeps its old allocation in every plan
                        continue
                    n_usable.extend(Terms(constant=1).add(released, upper=1, coefficient=-1))
                ctx.model.add(is_placed <= n_usable.expression())
                # Second, a remote allocation must then choose only devices that this node can access.
                for allocated_for in remote:
                    self._exclude_inaccessible(key, allocated_for, node, is_placed)

    def _may_use_multi_node_devices(self, key: str, allocated_for: int) -> bool:
        """Whether a claim's allocation for one node may include devices that other nodes can access too."""
        assignment, _ = self._variables.common[key, allocated_for]
        return any(device_count.kind.is_multi_node for device_count in assignment.device_counts)

    def _may_be_accessible(self, key: str, allocated_for: int, node: int) -> bool:
        """Whether an allocation for one node can consist of devices that another node can access."""
        assignment, _ = self._variables.common[key, allocated_for]
        # The alternatives, as (request, position in `firstAvailable`), that have an accessible device.
        servable = {
            (device_count.request, device_count.rank)
            for device_count in assignment.device_counts
            if device_count.kind.is_accessible_from(node)
        }
        return all(
            any((r, rank) in servable for rank in range(len(request.alternatives)))
            for r, request in enumerate(assignment.spec.requests)
        )

    def _exclude_inaccessible(
        self, key: str, allocated_for: int, node: int, is_placed: cp_model.IntVar
    ) -> None:
        """Exclude the devices that a node cannot access, if a user of the claim is placed there."""
        assignment, _ = self._variables.common[key, allocated_for]
        for device_count in with_checkpoints(assignment.device_counts):
            count = device_count.count
            if not device_count.kind.is_accessible_from(node) and count.high:
                # is_placed -> count = 0, with the count's upper bound as the big-M
                self._ctx.model.add(count.expression() <= count.high - count.high * is_placed)

    def _limit_consumers(self, key: str, classes: list[PodClass]) -> None:
        """Keep the number of pods and pod groups that reserve a claim within `MAX_CONSUMERS`."""
        ctx = self._ctx
        reserved = self._devices.claims.reserved.get(key, frozenset())
        if len(reserved) + sum(c.size for c in classes) <= MAX_CONSUMERS:
            return
        running = {i for i in reserved if isinstance(i, int) and i not in self._class_of}
        victims = [v for v in ctx.problem.victims if not running.isdisjoint(v.pods)]
        consumers = Terms(constant=len(running)).extend(ctx.evicted(victims), -1)
        classes_by_group: dict[str, list[PodClass]] = {}
        for cls in classes:
            # A pod reserves the claim for itself or its group; in a profile without PreBind, not at all.
            consumer = dict(self._devices.index.consumers_of(cls.pod, ())).get(key)
            if isinstance(consumer, int):  # the pod's own index; a group has a name instead
                consumers.extend(ctx.placed([cls]))
            elif consumer is not None:
                classes_by_group.setdefault(consumer, []).append(cls)
        for group, members in classes_by_group.items():
            placed = ctx.placed(members)
            reserves = ctx.model.new_bool_var(f"reserves[{key},{group}]")
            # A placed member implies `reserves`.
            ctx.at_most(placed.add(reserves, upper=1, coefficient=-placed.high), 0)
            consumers.add(reserves, upper=1)
        ctx.at_most(consumers, MAX_CONSUMERS)


def _forbid_placement(ctx: Context, cls: PodClass) -> None:
    for variable in ctx.placed([cls]).variables:
        ctx.model.add(variable == 0)


def limit(problem: Problem, cls: PodClass) -> Ints | None:
    """Bound the class's pods on each node by the devices that are available to their private claims."""
    devices = problem.devices
    if devices is None or not devices.index.needs_devices(cls.pod):
        return None
    return devices.max_pods(cls.pod, cls.limit)


FAMILY = Family(
    name,
    applies,
    encode,
    limit=limit,
    ties=couplings,  # the classes that decomposition must keep together
    order_sensitive=order_sensitive,
    own_moves=may_deallocate,  # the classes that may need steps other than bindings and evictions
)
