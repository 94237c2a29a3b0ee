"""Encode VolumeBinding: there must be enough PersistentVolumes for the unbound claims of placed pods.

This is a flow from volumes to PersistentVolumeClaims. Volumes that are accessible from the same nodes and
satisfy the same claims form a *cell* q. Claims with equal requirements have the same kind k. Nodes that can
access the same cells for k form a *region* R. f[k,q,R] volumes of q serve claims of kind k in R, and y[c,n]
pods of class c are placed on node n:

    Σ_q f[k,q,R] >= Σ_{n in R} Σ_c claims_k(c)·y[c,n]        over nodes where k cannot be provisioned
    Σ_k Σ_R f[k,q,R] + Σ_x u[x,q] <= |q|

A claim x that several pods share takes a volume of one cell (u[x,q]), or is provisioned for one node
(s[x,n]):

    Σ_q u[x,q] + Σ_n s[x,n] <= 1
    a user of x is placed on n -> Σ_{q accessible from n} u[x,q] + s[x,n] >= 1

Such a matching is necessary but not sufficient. kube-scheduler gives each claim the smallest volume that
fits, so success can depend on the order of steps, which the ordering checks. The class's node mask already
covers bound claims, allowed topologies and storage capacity.

Source: kube-scheduler 1.34.1 plugins/volumebinding/binder.go.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING

import numpy as np

from ..framework.definitions import names
from ..framework.volumes.claims import ANY_NODE, Unbound, claims_of
from ..framework.volumes.pod_volumes import uses_of
from ..framework.volumes.provisioning import provisioning_verdicts
from ..framework.volumes.unbound_volumes import VolumeRequirements, unbound_volumes_of
from ..models.disjoint_sets import DisjointSets
from ..models.lazy_dataclass import dataclass
from .family import Family, Relation, Tie
from .terms import Terms

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ortools.sat.python import cp_model

    from ..framework.definitions.arrays import Bools
    from .context import Context
    from .problem import PodClass, Problem

name = names.VOLUME_BINDING


def applies(problem: Problem) -> bool:
    """Whether a pending pod has a claim to bind."""
    return any(open_claims(problem, c) for c in problem.classes)


def open_claims(problem: Problem, cls: PodClass) -> list[Unbound]:
    """Return the claims of one member that will be bound to a volume or provisioned."""
    return _filtered_claims(problem, cls) if problem.cluster.profile(cls.pod).binds_volumes else []


def _filtered_claims(problem: Problem, cls: PodClass) -> list[Unbound]:
    """Return the claims of one member for which the filter looks for a volume.

    These are the `open_claims`, unless the profile runs the filter but does not bind volumes.
    """
    claims = claims_of(problem.cluster).of(cls.pod)
    if claims is None or claims.rejection_reason or not problem.cluster.profile(cls.pod).filters(name):
        return []
    # Claims that already have a selected node or a reserved volume do not compete for volumes.
    return [claim for claim in claims.unbound if claim.selected == ANY_NODE and claim.reserved is None]


def encode(ctx: Context) -> None:
    """Add the flow of volumes to claims."""
    problem = ctx.problem
    private: dict[int, Counter[VolumeRequirements]] = {}  # class index -> one pod's unshared claims
    shared: dict[str, _SharedClaim] = {}
    for cls in problem.classes:
        for claim in open_claims(problem, cls):
            if claim.shared:
                shared.setdefault(claim.key, _SharedClaim(claim, [])).users.append(cls)
            else:
                private.setdefault(cls.index, Counter())[claim.requirements] += 1
    all_requirements = [requirements for counter in private.values() for requirements in counter]
    cells = _VolumeCells(
        ctx, dict.fromkeys([*all_requirements, *(item.claim.requirements for item in shared.values())])
    )
    for requirements in dict.fromkeys(all_requirements):
        users = [
            (problem.classes[c], counts[requirements])
            for c, counts in private.items()
            if requirements in counts
        ]
        cells.supply_private_claims(requirements, users)
    for item in shared.values():
        cells.supply_shared_claim(item)
    cells.limit_usage()


def _provisionable_nodes(problem: Problem, requirements: VolumeRequirements) -> Bools:
    """Return the mask of the nodes for which a new volume can be provisioned."""
    failure_reasons = provisioning_verdicts(problem.cluster, requirements)  # 0 for none
    return np.asarray(failure_reasons == 0)


@dataclass(frozen=True)
class _SharedClaim:
    """A claim that several pods use, and their classes."""

    claim: Unbound
    users: list[PodClass]


class _VolumeCells:
    """Volumes grouped into cells by accessible nodes and matching claims, with each cell's usage."""

    def __init__(self, ctx: Context, all_requirements: dict[VolumeRequirements, None]) -> None:
        self._ctx = ctx
        self._volumes = unbound_volumes_of(ctx.problem.cluster)
        # An *access group* holds the volumes that are accessible from the same nodes.
        access_group_of_volume: dict[int, int] = {}
        satisfied_by_volume: dict[int, list[VolumeRequirements]] = {}
        for requirements in all_requirements:
            for access_group, volumes in self._volumes.matching_volumes_by_group(requirements).items():
                for volume in volumes:
                    access_group_of_volume[volume] = access_group
                    satisfied_by_volume.setdefault(volume, []).append(requirements)
        # Each distinct key is a cell, numbered q in this order.
        sizes = Counter(
            (access_group_of_volume[volume], tuple(satisfied))
            for volume, satisfied in satisfied_by_volume.items()
        )
        self._nodes_of_cell = [self._volumes.nodes_of_group[access_group] for access_group, _ in sizes]
        self._sizes = list(sizes.values())
        self._compatible_cells: dict[VolumeRequirements, list[int]] = {
            requirements: [] for requirements in all_requirements
        }
        for q, (_, matched) in enumerate(sizes):
            for requirements in matched:
                self._compatible_cells[requirements].append(q)
        self._usage = [Terms() for _ in sizes]

    def supply_private_claims(
        self, requirements: VolumeRequirements, classes: list[tuple[PodClass, int]]
    ) -> None:
        """Require existing volumes for unshared claims on the nodes where none can be provisioned.

        `classes` pairs each class with the number of claims with these requirements that one of its pods has.
        """
        ctx = self._ctx
        provisionable = _provisionable_nodes(ctx.problem, requirements)
        needing = [
            (cls, n, n_claims)
            for cls, n_claims in classes
            for n in np.flatnonzero(cls.mask & ~provisionable).tolist()
        ]
        regions: dict[
            tuple[int, ...], Terms
        ] = {}  # the claims to serve, by the cells that the node can access
        for cls, node, n_claims in needing:
            cells = tuple(q for q in self._compatible_cells[requirements] if self._nodes_of_cell[q][node])
            regions.setdefault(cells, Terms()).extend(ctx.placed([cls], [node]), n_claims)
        for number, (cells, demand) in enumerate(regions.items()):
            supply = Terms()
            for q in cells:
                upper = min(self._sizes[q], demand.high)
                flow = ctx.model.new_int_var(0, upper, f"volumes[{requirements.storage_class},{q},{number}]")
                supply.add(flow, upper)
                self._usage[q].add(flow, upper)
            ctx.model.add(demand.expression() <= supply.expression())

    def supply_shared_claim(self, item: _SharedClaim) -> None:
        """Give a claim that several pods use one volume, which the nodes of all placed users can access."""
        ctx, claim = self._ctx, item.claim
        provisionable = _provisionable_nodes(ctx.problem, claim.requirements)
        chosen: dict[int, cp_model.IntVar] = {}
        for q in self._compatible_cells[claim.requirements]:
            chosen[q] = ctx.model.new_bool_var(f"volume[{claim.key},{q}]")
            self._usage[q].add(chosen[q], 1)
        provisioned_on: dict[int, cp_model.IntVar] = {}
        for cls in {c.index: c for c in item.users}.values():
            for node in np.flatnonzero(cls.mask).tolist():
                if provisionable[node] and node not in provisioned_on:
                    provisioned_on[node] = ctx.model.new_bool_var(f"made[{claim.key},{node}]")
                is_placed = ctx.placement_literal(cls, [node])
                if is_placed is not None:
                    ctx.model.add_bool_or(
                        [is_placed.negated(), *self._accessible(chosen, provisioned_on, node)]
                    )
        ctx.model.add_at_most_one([*chosen.values(), *provisioned_on.values()])

    def _accessible(
        self, chosen: dict[int, cp_model.IntVar], provisioned_on: dict[int, cp_model.IntVar], node: int
    ) -> Iterator[cp_model.IntVar]:
        """Yield the literals u[x,q] and s[x,n] that give a shared claim a volume the node can access."""
        for q, literal in chosen.items():
            if self._nodes_of_cell[q][node]:
                yield literal
        if node in provisioned_on:
            yield provisioned_on[node]

    def limit_usage(self) -> None:
        """Use no volume twice."""
        for q, usage in enumerate(self._usage):
            if usage.high > self._sizes[q]:
                self._ctx.model.add(usage.expression() <= self._sizes[q]).with_name(f"volumes[{q}]")


def couplings(problem: Problem) -> Iterator[Tie]:
    """Couple the pods that use the same claim. `order_sensitive` relates those that compete for a volume."""
    class_of = {p: c for c in problem.classes for p in c.pods}
    victim_of = {p: v for v in problem.victims for p in v.pods}
    for users in uses_of(problem.cluster).users.values():
        if len(users) > 1:
            pending = [class_of[p] for p in users if p in class_of]
            yield Tie(pending, [victim_of[p] for p in users if p in victim_of])


def order_sensitive(problem: Problem) -> Iterator[Relation]:
    """Relate classes that may take one volume or share an unbound claim, if their order matters.

    Which pod takes the smallest volume, and where the first of several users of a claim has it bound, depends
    on the order.
    """
    for classes in _competing_classes(problem):
        if not _is_order_independent(problem, classes):
            for cls in classes:
                yield Relation(cls, classes)


def _competing_classes(problem: Problem) -> list[list[PodClass]]:
    """Group the classes that compete for a volume or share an unbound claim into components."""
    unbound = unbound_volumes_of(problem.cluster)
    sets = DisjointSets(len(problem.classes))
    first: dict[object, int] = {}  # volume or shared claim -> the first class that may take it
    for cls in problem.classes:
        for claim in _filtered_claims(problem, cls):
            volumes = (
                v
                for members in unbound.matching_volumes_by_group(claim.requirements).values()
                for v in members
            )
            for item in (*volumes, *([claim.key] if claim.shared else ())):
                sets.union(cls.index, first.setdefault(item, cls.index))
    components: dict[int, list[PodClass]] = {}
    roots = {sets.find(c) for c in first.values()}
    for cls in problem.classes:
        if sets.find(cls.index) in roots:
            components.setdefault(sets.find(cls.index), []).append(cls)
    return list(components.values())


def _is_order_independent(problem: Problem, classes: list[PodClass]) -> bool:
    """Whether taking the smallest fitting volume succeeds in every order, if a matching exists at all.

    This holds if each node can access only one group of volumes, the claims differ only in size, and none of
    them can be provisioned instead. Taking the smallest volume that fits then never harms a larger claim.
    """
    unbound = unbound_volumes_of(problem.cluster)
    claims = [claim for cls in classes for claim in open_claims(problem, cls)]
    for cls in classes:
        if _filtered_claims(problem, cls) and not problem.cluster.profile(cls.pod).binds_volumes:
            return False  # it needs a free volume but takes none, so it may pass only before the others
    if any(claim.shared or _provisionable_nodes(problem, claim.requirements).any() for claim in claims):
        return False
    compatible: dict[int, list[tuple[int, ...]]] = {}
    for requirements in {claim.requirements for claim in claims}:
        for access_group, volumes in unbound.matching_volumes_by_group(requirements).items():
            compatible.setdefault(access_group, []).append(volumes)
    n_accessible_groups = np.zeros(problem.cluster.n_nodes, dtype=np.int64)
    for access_group, volume_lists in compatible.items():
        n_accessible_groups += unbound.nodes_of_group[access_group]
        longest = max(volume_lists, key=len)
        # Volumes are sorted by size, so claims that differ only in size match suffixes of one list.
        if any(volumes != longest[len(longest) - len(volumes) :] for volumes in volume_lists):
            return False
    return bool((n_accessible_groups <= 1).all())


FAMILY = Family(name, applies, encode, ties=couplings, order_sensitive=order_sensitive)
