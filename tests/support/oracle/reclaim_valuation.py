"""A second definition of the rule that a queue or cohort loses jobs only while it borrows."""

from itertools import permutations

from kubestow.framework.state.state import State


def reclaims_too_much(cluster, placed, removed):
    """Whether the jobs that some queue or cohort loses to others have no order in which it always borrows."""
    queueings = {i: cluster.pods[i].pod.spec.queueing for i in (*placed, *removed)}
    quotas = {quota.name: quota for quota in cluster.snapshot.quotas}
    jobs = {}
    for v in removed:
        if quotas and queueings[v] and queueings[v].contested and not cluster.pods[v].terminating:
            jobs.setdefault(cluster.snapshot.managed_jobs[cluster.pods[v].key].key, []).append(v)

    def lineage(pod):
        """Return the quotas on the paths from a pod's charges to their roots."""
        charges = queueings[pod].charges if queueings[pod] else ()
        path = [quotas[name] for choice in charges for charge in choice for name, _ in charge.amounts]
        for quota in path:
            path += [quotas[quota.parent]] if quota.parent else []
        return path

    def borrows_throughout(owner, roots, order):
        kinds = {(quotas[root].resource, quotas[root].flavor) for root in roots}
        own = [q for q in quotas.values() if q.owner == owner and (q.resource, q.flavor) in kinds]
        state = State.initial(cluster)
        for pods in order:
            if not any(state.quotas.usage.usage[quota.name] > quota.nominal for quota in own):
                return False
            for v in pods:
                state.remove(v)
        return True

    lost = {}
    for pods in jobs.values():
        for owner in {quota.owner for quota in lineage(pods[0]) if quota.parent}:
            members = [i for i in placed if any(quota.owner == owner for quota in lineage(i))]
            if not any(queueings[pods[0]].victim_class in queueings[i].preempts for i in members):
                lost.setdefault(owner, []).append(pods)
    for owner, owners_jobs in lost.items():
        for roots in {frozenset(queueings[pods[0]].contested) for pods in owners_jobs}:
            concerned = [pods for pods in owners_jobs if roots.issuperset(queueings[pods[0]].contested)]
            if not any(borrows_throughout(owner, roots, order) for order in permutations(concerned)):
                return True
    return False
