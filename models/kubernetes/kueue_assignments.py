"""A Kueue Workload's `topologyAssignment`: how many pods of a pod set go to each topology domain.

A domain is the set of nodes with given values of some labels (the *levels*), such as one rack. Version
v1beta1 lists the domains one by one, and v1beta2 compresses them into *slices*.
"""

from collections.abc import Iterator
from itertools import repeat

from .base import Texts, shared
from .custom import Count, CustomPart


class AssignedDomain(CustomPart):
    """A value for each level, and the number of pods."""

    values: Texts = ()
    count: Count = 0


class IndividualValues(CustomPart):
    """Label values in compressed form: each is `prefix + root + suffix`."""

    prefix: str = ""
    suffix: str = ""
    roots: Texts = ()


class LevelValues(CustomPart):
    """One value for all domains of a slice, or one for each."""

    universal: str = ""
    individual: IndividualValues | None = None


class PodCounts(CustomPart):
    """One count for all domains of a slice, or one for each."""

    universal: Count = 0
    individual: tuple[Count, ...] = ()


class AssignedSlice(CustomPart):
    """A list of domains in v1beta2's compressed form."""

    values_per_level: tuple[LevelValues, ...] = ()
    pod_counts: PodCounts = shared(PodCounts)

    def domains(self) -> Iterator[AssignedDomain]:
        """Yield the domains in uncompressed form."""
        size = max(
            (len(item.individual.roots) for item in self.values_per_level if item.individual), default=1
        )
        levels = []  # for each level, its value in each domain
        for item in self.values_per_level:
            if compressed := item.individual:
                levels.append([f"{compressed.prefix}{root}{compressed.suffix}" for root in compressed.roots])
            else:
                levels.append([item.universal] * size)
        counts = self.pod_counts.individual or repeat(self.pod_counts.universal)
        for values, count in zip(zip(*levels, strict=False), counts, strict=False):
            yield AssignedDomain(values=values, count=count)


class TopologyAssignment(CustomPart):
    """The node labels that identify a domain, and the domains."""

    levels: Texts = ()
    domains: tuple[AssignedDomain, ...] = ()
    slices: tuple[AssignedSlice, ...] = ()

    @property
    def all_domains(self) -> list[AssignedDomain]:
        """The domains of either version."""
        return [*self.domains, *(domain for item in self.slices for domain in item.domains())]
