"""Group pod names by workload, to shorten long lists.

Controllers name their pods after themselves, so stored results can be grouped by name, without their input. A
group is written as a pattern, such as `shop/web-*`, which matches its members even if they have different
owners.
"""

import re
from collections import defaultdict
from collections.abc import Iterable
from typing import Final

from .text import LongText, listed

_RANDOM: Final = "[bcdfghjklmnpqrstvwxz2456789]"
"""The alphabet of generated names (apimachinery's util/rand)."""

_SUFFIX: Final = re.compile(rf"(?:-{_RANDOM}{{6,10}}|-\d+)?-{_RANDOM}{{5}}$|-\d+$")
"""Five random characters, perhaps after a ReplicaSet's hash or a job's number; or a StatefulSet ordinal."""


def workload_of(pod: str) -> str:
    """Return a pod's name with its ordinal or generated suffix replaced by `*`."""
    return _SUFFIX.sub("-*", pod)


def by_workload(pods: Iterable[str]) -> list[str]:
    """Return `shop/web-* (3)` for each workload, largest first; a single pod keeps its name."""
    members: dict[str, list[str]] = defaultdict(list)
    for pod in pods:
        members[workload_of(pod)].append(pod)
    groups = sorted(members.items(), key=lambda group: -len(group[1]))
    return [f"{name} ({len(names)})" if len(names) > 1 else names[0] for name, names in groups]


def listed_pods(pods: Iterable[str], limit: int = 6) -> str:
    """Join pod names, or their workloads if there are more than `limit`."""
    names = list(pods)
    return listed(names if len(names) <= limit else by_workload(names), limit)


class PodNames(LongText):
    """A table cell with all of some pods' names, which a page shortens unless it shows every row."""

    __slots__ = ()

    def shortened(self) -> str:
        """Return the names, or their workloads if there are many."""
        return listed_pods(self.split(", "))
