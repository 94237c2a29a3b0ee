"""Translate Kueue's ClusterQueues and Cohorts (groups of queues) into a quota tree.

There is one `Quota` for each resource and *flavor* (kind of node). Its *nominal* amount is its own plus what
its children lend to it. It may borrow from its parent up to its `limit`, and never lends its `retained`
amount.

Source: kueue pkg/cache/scheduler/resource_node.go.
"""

from collections import Counter

from ...models.kubernetes.kueue_queues import ClusterQueue, Cohort, FlavorQuota
from ...models.kubernetes.requests import amount
from ...models.quota_tree import Quota, quota_name
from .queued_jobs import MAX_QUEUE_DEPTH
from .translation import Translation


def queue_title(name: str) -> str:
    """Return a ClusterQueue's title (kind and name), which is the `owner` of its quotas."""
    return f"ClusterQueue {name}"


class QueueTree:
    """The tree of queues and cohorts, each identified by its title, such as `Cohort research`."""

    def __init__(self, translation: Translation) -> None:
        queues = {queue_title(name): item for name, item in translation.objects(ClusterQueue).items()}
        cohorts = {f"Cohort {name}": item for name, item in translation.objects(Cohort).items()}
        self._objects: dict[str, ClusterQueue | Cohort] = {**queues, **cohorts}
        names = {title: item.spec.cohort_name for title, item in queues.items()}
        names |= {title: item.spec.parent_name for title, item in cohorts.items()}
        self._parents = {title: f"Cohort {name}" for title, name in names.items() if name}
        for title, item in self._objects.items():
            if len(self.path(title)) > MAX_QUEUE_DEPTH:
                message = f"must form a tree of at most {MAX_QUEUE_DEPTH} cohorts; remove the cycle"
                raise translation.error(
                    item, "spec.parentName" if title in cohorts else "spec.cohortName", message
                )
        self._shared_fairly = {
            self.path(title)[-1]
            for title, item in self._objects.items()
            if item.spec.fair_sharing or (isinstance(item, ClusterQueue) and item.status.fair_sharing)
        }

    def path(self, title: str) -> list[str]:
        """Return a queue or cohort and its ancestors."""
        path = [title]
        while path[-1] in self._parents and len(path) <= MAX_QUEUE_DEPTH:
            path.append(self._parents[path[-1]])
        return path

    def shares_fairly(self, title: str) -> bool:
        """Whether a queue is in a cohort that shows signs of fair sharing."""
        return title in self._parents and self.path(title)[-1] in self._shared_fairly

    def quotas(self) -> list[Quota]:
        """Return a quota for each flavor and resource of each queue and cohort, children first."""
        # By (title, resource, flavor): the entry and its field path; None for a cohort that only inherits.
        declared: dict[tuple[str, str, str], tuple[FlavorQuota, str] | None] = {}
        for title, item in self._objects.items():
            for g, group in enumerate(item.spec.resource_groups):
                for f, flavor in enumerate(group.flavors):
                    for r, entry in enumerate(flavor.resources):
                        field = f"spec.resourceGroups[{g}].flavors[{f}].resources[{r}].nominalQuota"
                        declared[title, entry.name, flavor.name] = entry, field
                        for ancestor in self.path(title):
                            declared.setdefault((ancestor, entry.name, flavor.name), None)
        quotas = []
        lent = Counter[str]()  # by quota, the amount that its children lend to it
        for title, resource, flavor_name in sorted(declared, key=lambda key: -len(self.path(key[0]))):
            declared_quota, field = declared[title, resource, flavor_name] or (None, "")
            nominal = lent[quota_name(title, resource, flavor_name)]
            nominal += amount(resource, declared_quota.nominal_quota) if declared_quota else 0
            parent = ""
            limit = None
            retained = 0
            if title in self._parents:
                parent = quota_name(self._parents[title], resource, flavor_name)
                if declared_quota and declared_quota.borrowing_limit is not None:
                    limit = nominal + amount(resource, declared_quota.borrowing_limit)
                if declared_quota and declared_quota.lending_limit is not None:
                    retained = max(nominal - amount(resource, declared_quota.lending_limit), 0)
                lent[parent] += nominal - retained
            quotas.append(
                Quota(
                    owner=title,
                    resource=resource,
                    flavor=flavor_name,
                    field=field,
                    parent=parent,
                    limit=limit if parent else nominal,
                    retained=retained,
                    nominal=nominal,
                )
            )
        return quotas
