"""Exhaustive searches for plans of a tiny round that place one of the queried pods."""

from support.oracle.exhaustive import MARKED, NEEDS_PREEMPTOR, PREEMPTED, _PlanSearch, costs
from support.oracle.valuation import tiers_of


class _PlanFound(Exception):
    """A plan that places one of the pods."""


class _PlacementSearch(_PlanSearch):
    def __init__(self, cluster):
        self._queried = cluster.queried_pods
        super().__init__(cluster, "none", by_class=True)

    def _equivalence_key(self, i):
        return i in self._queried, super()._equivalence_key(i)

    def _can_improve(self):
        for k, v in enumerate(self.victims):
            started = (
                self.started_gangs[k]
                if self.status[k] == NEEDS_PREEMPTOR
                else self._gangs_with_bound_member()
            )
            if self.status[k] in (MARKED, NEEDS_PREEMPTOR) and not self._has_preemptor(
                v, self.n_pending, started
            ):
                return False
        return True

    def _record_plan(self):
        if self._queried.isdisjoint(self.placed):
            return
        evicted = {v for k, v in enumerate(self.victims) if self.status[k] == PREEMPTED}
        if tiers_of(self.cluster, self.placed, evicted, "none", self.allocations) is not None:
            raise _PlanFound


def places_any(cluster):
    """Whether some plan places a pod that `Snapshot.asked` names."""
    try:
        _PlacementSearch(cluster).visit()
    except _PlanFound:
        return True
    return False


class _QuerySearch(_PlacementSearch):
    """Finds the best plan when placing one of the queried pods is the highest tier."""

    def __init__(self, cluster):
        super().__init__(cluster)
        self.best_costs = (0, *self.best_costs)

    def _record_plan(self):
        evicted = {v for k, v in enumerate(self.victims) if self.status[k] == PREEMPTED}
        tiers = tiers_of(self.cluster, self.placed, evicted, "none", self.allocations)
        if tiers is None:
            return
        placed = int(not self._queried.isdisjoint(self.placed))
        vector = (-placed, *costs(tiers))
        if vector < self.best_costs:
            self.best_costs, self.best = vector, {"asked": ("max", placed), **tiers}


def best_tiers(cluster):
    """Return the nonzero tier values of the best plan when placing a queried pod is the highest tier."""
    search = _QuerySearch(cluster)
    search.visit()
    return {name: value for name, (_, value) in search.best.items() if value}


class _SuggestionSearch(_PlacementSearch):
    """Finds the best plan, and the best one that places a queried pod and harms no protected pod."""

    def __init__(self, cluster):
        self._protected = cluster.protected_pods
        super().__init__(cluster)
        self.best_helpful = None

    def _equivalence_key(self, i):
        return i in self._protected, super()._equivalence_key(i)

    def _record_plan(self):
        evicted = {v for k, v in enumerate(self.victims) if self.status[k] == PREEMPTED}
        tiers = tiers_of(self.cluster, self.placed, evicted, "none", self.allocations)
        if tiers is None:
            return
        vector = costs(tiers)
        if vector < self.best_costs:
            self.best_costs = vector
        pending = {i for i in self._protected if self.cluster.pods[i].initial_node < 0}
        places_required_pods = not self._queried.isdisjoint(self.placed) and pending <= self.placed.keys()
        if places_required_pods and self._protected.isdisjoint(evicted):
            self.best_helpful = vector if self.best_helpful is None else min(vector, self.best_helpful)


def best_plan_helps(cluster):
    """Whether some optimal plan places a pod of `Snapshot.asked` and harms no pod of `Snapshot.kept`.

    A protected pod is harmed if it is evicted or stays pending. This is not a constraint of the search:
    optimality refers to the round without it.
    """
    search = _SuggestionSearch(cluster)
    search.visit()
    return search.best_helpful is not None and search.best_helpful <= search.best_costs
