"""Exhaustive searches that answer whether and how a tiny round can place a queried pod.

The queried pods (`Cluster.queried_pods`) are those that `why` or `suggest` is asked about. Each search is a
variant of the one in `exhaustive`, which calls `_record_plan` in every state that is a complete plan.
"""

from support.oracle.exhaustive import _PlanSearch, costs


class _QuerySearch(_PlanSearch):
    """Visits every plan of a round with queried pods. Subclasses decide what to record."""

    def __init__(self, cluster):
        super().__init__(cluster, prefer="none", by_class=True)

    def _equivalence_key(self, i):
        """A queried pod is not interchangeable with one that is not queried."""
        return i in self.cluster.queried_pods, super()._equivalence_key(i)

    def _can_improve(self):
        """Never prune by cost: a plan that places a queried pod may be worse than the best one."""
        return True

    def _places_queried_pod(self):
        return any(i in self.placed for i in self.cluster.queried_pods)


class _PlanFound(Exception):
    """Ends the recursive search early."""


class _FirstPlanSearch(_QuerySearch):
    """Raises `_PlanFound` at the first admissible plan that places a queried pod."""

    def _record_plan(self):
        if self._places_queried_pod() and self._tiers() is not None:
            raise _PlanFound


def places_any(cluster):
    """Whether some admissible plan places at least one queried pod."""
    try:
        _FirstPlanSearch(cluster).visit()
    except _PlanFound:
        return True
    return False


class _QueryFirstSearch(_QuerySearch):
    """Finds the best plan under a new highest tier, "asked": 1 if a queried pod is placed, else 0."""

    def __init__(self, cluster):
        super().__init__(cluster)
        # The search starts from the empty plan, which places no queried pod.
        self.best_tiers = {"asked": ("max", 0), **self.best_tiers}

    def _record_plan(self):
        usual_tiers = self._tiers()
        if usual_tiers is None:  # not admissible
            return
        tiers = {"asked": ("max", 1 if self._places_queried_pod() else 0), **usual_tiers}
        if costs(tiers) < costs(self.best_tiers):
            self.best_tiers = tiers


def best_tiers(cluster):
    """Return the nonzero tier values of the best plan when placing a queried pod is the highest tier."""
    search = _QueryFirstSearch(cluster)
    search.visit()
    return {name: value for name, (_sense, value) in search.best_tiers.items() if value}


class _HelpfulPlanSearch(_QuerySearch):
    """Finds the costs of the best plan, and those of the best helpful plan (see `best_plan_helps`)."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.best_helpful_costs = None

    def _equivalence_key(self, i):
        return i in self.cluster.protected_pods, super()._equivalence_key(i)

    def _record_plan(self):
        tiers = self._tiers()
        if tiers is None:  # not admissible
            return
        plan_costs = costs(tiers)
        self.best_costs = min(self.best_costs, plan_costs)
        is_helpful = self._places_queried_pod() and not self._harms_protected_pod()
        if is_helpful and (self.best_helpful_costs is None or plan_costs < self.best_helpful_costs):
            self.best_helpful_costs = plan_costs

    def _harms_protected_pod(self):
        evicted = self._evicted()
        for i in self.cluster.protected_pods:
            was_pending = self.cluster.pods[i].initial_node < 0
            if i in evicted or (was_pending and i not in self.placed):
                return True
        return False


def best_plan_helps(cluster):
    """Whether one of the round's optimal plans is helpful.

    A plan is helpful if it places a queried pod, and neither evicts a protected pod
    (`Cluster.protected_pods`) nor leaves one pending. "Optimal" means best among all plans, helpful or not.
    """
    search = _HelpfulPlanSearch(cluster)
    search.visit()
    return search.best_helpful_costs == search.best_costs
