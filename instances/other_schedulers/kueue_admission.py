"""Translate Kueue's admission: eligibility, the quota that each pod uses, priorities and preemption.

Kueue *admits* a Workload (a job) by reserving quota for it in a ClusterQueue. A Workload consists of *pod
sets* of equal pods, and each pod set takes its resources from a *flavor* (a kind of node). A queue owns its
*nominal* quota, and may *borrow* more from its *cohort* (a group of queues).

The results go into each pod's `spec.queueing` (see `Queueing`). A pod's *charge* is the amount that it uses
of each quota. Rules that are not modelled become *caveats*: warnings on the pods whose outcome they could
change. The last argument of `caveat`, "placed" or "pending", is the outcome that may be wrong.

Edits never change a `Pod` object: `pod` stays as in the input, and `translation.current(pod)` has the edits.
"""

from __future__ import annotations

from collections import Counter
from dataclasses import replace
from functools import cache
from itertools import combinations, islice, product
from math import prod
from typing import TYPE_CHECKING, Final, NamedTuple

from ...models.ecosystem.queue_tables import KUEUE
from ...models.ecosystem.releases import installed_releases
from ...models.kubernetes import kueue, kueue_keys
from ...models.kubernetes.gpu_sharing import SHARE_CLAIM
from ...models.kubernetes.kueue_queues import ClusterQueue, LocalQueue, WorkloadPriorityClass
from ...models.kubernetes.queueing import ALL_PRIORITIES, NO_PRIORITY, UNQUEUED, Charge
from ...models.kubernetes.requests import in_units, pod_requests
from ...models.managed_jobs import ManagedJob
from ...models.quota_tree import QuotaUsage, quota_name
from .kueue_evictions import OwnEvictions
from .kueue_exclusions import counts_other_resources, is_shown_to_count, uncounted_resources
from .kueue_preemption import KueueJob, LaterVictims, PreemptionCandidates
from .kueue_quotas import QueueTree, queue_title
from .kueue_status import record_reason
from .kueue_workloads import desired_pod_count
from .queued_jobs import allow_preemption
from .translation import annotation_or_label

if TYPE_CHECKING:
    from collections.abc import Hashable, Mapping, Sequence

    from ...models.kubernetes.pod import Pod
    from .kueue_flavors import FlavorChoice, Flavors
    from .translation import Translation

_DEFAULT_PRIORITY_CLASS: Final = "default"
_CONFIGURED_RESOURCES: Final = "not modelled: resources that Kueue's configuration excludes or transforms"
_FAIR_SHARING: Final = "not modelled: Kueue's fair sharing"
_LATER_RECLAIMING: Final = (
    "not modelled: Kueue may reclaim more once other jobs of this round change who borrows"
)
_MAX_FLAVOR_COMBINATIONS: Final = 64
"""The most alternative requests of one Workload for which victims are sought."""

# The evictions after which a Workload's age counts anew, by default. Source: Kueue's GetQueueOrderTimestamp.
_QUEUED_ANEW = ("PodsReadyTimeout", "AdmissionCheck")


class QueuedSet(NamedTuple):
    """A pod set with its pods and eligible flavors."""

    pod_set: kueue.PodSet
    pods: list[Pod]
    choices: list[FlavorChoice]


class _QueueEntry(NamedTuple):
    """A Workload in a queue that has quotas; `job` is its summary for the preemption rules."""

    workload: kueue.KueueWorkload
    sets: Sequence[QueuedSet]
    queue: ClusterQueue
    job: KueueJob
    managed: ManagedJob


class KueueAdmission:
    """Collects Workloads with `add`. `finish` then derives quotas and preemption from all of them."""

    def __init__(self, translation: Translation, flavors: Flavors) -> None:
        self._translation, self._flavors = translation, flavors
        self._tree = QueueTree(translation)
        self._usage = QuotaUsage(self._tree.quotas())
        self._local_queues = translation.objects(LocalQueue)
        self._queues = translation.objects(ClusterQueue)
        self._priorities = translation.objects(WorkloadPriorityClass)
        self._release = installed_releases(translation.snapshot).get(KUEUE)
        self._namespaces = {item.name: item.metadata.labels for item in translation.snapshot.namespaces}
        self._nodes = {node.name: node.metadata.labels for node in translation.snapshot.nodes}
        self._uncounted = uncounted_resources(translation.objects(kueue.KueueWorkload).values())
        self._own_evictions = OwnEvictions(translation)
        self._admitted: list[_QueueEntry] = []
        self._pending: list[_QueueEntry] = []

    def add(self, workload: kueue.KueueWorkload, sets: Sequence[QueuedSet]) -> None:
        """Add an active Workload."""
        translation = self._translation
        pods = [pod for item in sets for pod in item.pods]
        admitted = bool(workload.status.admission) or any(pod.spec.node_name for pod in pods)
        record_reason(translation, workload, pods)
        queue = self._flavors.queue_of(workload)
        checks = self._flavors.fit_check([choice for item in sets for choice in item.choices])
        cause = (
            self._own_evictions.cause(workload, queue, pods, has_hosts=checks == "hosts") if admitted else ""
        )
        managed = ManagedJob(
            "Kueue",
            workload.key,
            checks,
            is_admitted=admitted,
            own_eviction=cause,
            priority=workload.spec.priority,
        )
        translation.manage(managed, pods)
        if not (admitted and workload.spec.active) and (reason := self._ineligible(workload, queue, pods)):
            translation.keep_pending(reason, pods)
            return
        if not workload.status.admission and (queue is None or not self._flavors.input_has_flavors):
            unstarted = (item.pods for item in sets if not any(pod.spec.node_name for pod in item.pods))
            text = "the input lacks a Kueue queue or its flavors, so any flavor is allowed"
            translation.caveat(text, (pod for members in unstarted for pod in members))
        created = workload.metadata.creation_timestamp or translation.snapshot.now
        requeues = (
            c.last_transition_time
            for c in workload.status.conditions
            if (c.type, c.status) == ("Evicted", "True") and c.reason in _QUEUED_ANEW
        )
        times = (c.last_transition_time for c in workload.status.conditions if c.type == "QuotaReserved")
        job = KueueJob(
            queue_title(queue.name if queue else ""),
            self._priority(workload, pods),
            pods,
            queued_at=next(requeues, None) or created,
            reserved_at=next(times, None) or created,
            uses_topology=checks != "quota",
        )
        managed = replace(managed, priority=job.priority)
        translation.manage(managed, pods)
        # The pods get the job's priority for ordering, but kube-scheduler preempts by their own priority.
        # With topology, Kueue admits a job only onto free capacity, so kube-scheduler evicts nothing for it.
        for pod in job.pending:
            never_evicts = job.uses_topology or pod.spec.preemption_policy == "Never"
            translation.set_queueing([pod], evicts_below=NO_PRIORITY if never_evicts else pod.priority)
        translation.set_priority(job.pending, job.priority)
        if queue and queue.spec.has_quotas:
            entry = _QueueEntry(workload, sets, queue, job, managed)
            (self._admitted if admitted else self._pending).append(entry)
            self._add_caveats(workload, queue, job)
        elif not admitted:
            translation.caveat("not modelled: Kueue's quota, as the input lacks the queue's", pods)

    def _priority(self, workload: kueue.KueueWorkload, pods: list[Pod]) -> int:
        if workload.spec.priority is not None:
            return workload.spec.priority
        name = annotation_or_label(workload, kueue_keys.PRIORITY_CLASS)
        if name in self._priorities:
            return self._priorities[name].value
        if name:
            self._translation.caveat(f"the input lacks WorkloadPriorityClass {name}", pods)
        own_priority = max((pod.priority for pod in pods), default=0)
        default = None if name else self._priorities.get(_DEFAULT_PRIORITY_CLASS)
        if default is None or default.value == own_priority:
            return own_priority
        release = self._release
        if release is None:
            self._translation.caveat(
                "the WorkloadPriorityClass named default applies only from Kueue 0.20", pods
            )
        return default.value if release is None or release >= (0, 20) else own_priority

    def _ineligible(self, workload: kueue.KueueWorkload, queue: ClusterQueue | None, pods: list[Pod]) -> str:
        """Return why Kueue does not admit a Workload, or an empty string."""
        if not workload.spec.active:
            return "its Workload is deactivated (spec.active is false)"
        if gates := workload.metadata.annotations.get(kueue_keys.GATED_BY):
            return f"its admission is gated by {gates} ({kueue_keys.GATED_BY})"
        key = f"{workload.namespace}/{workload.spec.queue_name}"
        if (local := self._local_queues.get(key)) is None:
            return (
                f"LocalQueue {key} does not exist" if self._local_queues and workload.spec.queue_name else ""
            )
        if queue is None:
            return f"ClusterQueue {local.spec.cluster_queue} does not exist" if self._queues else ""
        for item in (local, queue):
            if item.spec.stop_policy != "None":
                return f"{item.kind} {item.key} has the stopPolicy {item.spec.stop_policy}"
        spec, title = queue.spec, queue_title(queue.name)
        if not spec.has_quotas:
            return ""
        if missing := self._flavors.missing(queue):
            return f"{title} is inactive, because {missing} does not exist"
        if not self._accepts_namespace(queue, workload.namespace, pods):
            return f"the namespaceSelector of {title} does not select {workload.namespace}"
        covered = {name for group in spec.resource_groups for name in group.covered_resources}
        uncovered = {name for pod in pods for name, amount in pod_requests(pod).items() if amount} - covered
        uncovered -= self._uncounted
        if not uncovered:
            return ""
        if not any(is_shown_to_count(workload, name) for name in uncovered):
            self._translation.caveat(_CONFIGURED_RESOURCES, pods, "pending")
        return f"{title} has no quota for {', '.join(sorted(uncovered))}"

    def _accepts_namespace(self, queue: ClusterQueue, namespace: str, pods: list[Pod]) -> bool:
        """Whether a queue admits from a namespace. If its labels are unknown, assume so, with a caveat."""
        selector = queue.spec.namespace_selector
        if selector is None:  # Kueue then admits nothing
            return False
        if selector.matches(
            {"kubernetes.io/metadata.name": namespace, **self._namespaces.get(namespace, {})}
        ):
            return True
        if namespace in self._namespaces:
            return False
        self._translation.caveat(f"the input lacks Namespace {namespace}", pods, "placed")
        return True

    def _add_caveats(self, workload: kueue.KueueWorkload, queue: ClusterQueue, job: KueueJob) -> None:
        """Report the unmodelled features of a queue, if the Workload still awaits admission."""
        caveat, spec = self._translation.caveat, queue.spec
        if (
            any(c.type == "Admitted" and c.status == "True" for c in workload.status.conditions)
            or job.running
        ):
            return
        if spec.admission_checks or spec.admission_checks_strategy.admission_checks:
            caveat(f"not modelled: the admission checks of {job.queue}", job.pods, "placed")
        if self._tree.shares_fairly(job.queue):
            caveat(_FAIR_SHARING, job.pods)
        if counts_other_resources(workload, job.pods):
            caveat(_CONFIGURED_RESOURCES, job.pods)
        with_claims = (
            pod for pod in job.pods if any(entry.name != SHARE_CLAIM for entry in pod.spec.resource_claims)
        )
        caveat("not modelled: Kueue's quota for ResourceClaims", with_claims, "placed")

    def finish(self) -> None:
        """Add the quotas, charges and preemption rights."""
        self._warn_of_other_quotas()
        flavors_of = cache(lambda node: self._flavors.names_on(self._nodes.get(node, {})))
        for entry in self._admitted:
            for item in entry.sets:
                self._reserve(entry, item)
            entry.job.node_flavors.update(*(flavors_of(pod.spec.node_name) for pod in entry.job.running))
            self._usage.charge(entry.job.usage.items())
        self._pending.sort(key=lambda entry: (-entry.job.priority, entry.job.queued_at))
        self._charge_pending()
        self._prioritise_admitted()
        self._warn_borrowers()
        self._allow_preemption()
        self._add_quotas()  # last, because it depends on which pods may be preempted

    def _warn_of_other_quotas(self) -> None:
        """Add a caveat if Kueue's charges replace those to a limited queue of Volcano or KAI."""
        translation = self._translation
        if not translation.quotas:
            return
        usage = QuotaUsage(translation.quotas)

        def limits_of(pod: Pod) -> set[str]:
            charges = (translation.current(pod).spec.queueing or UNQUEUED).charges
            names = (name for choice in charges for charge in choice for name, _ in charge.amounts)
            return {limited for name in names for limited, _ in usage.headrooms(name)}

        pods = (pod for entry in (*self._admitted, *self._pending) for pod in entry.job.pods)
        if dropped := set[str]().union(*map(limits_of, pods)):
            text = "not modelled: the quota of Volcano or KAI for pods that Kueue admits"
            translation.caveat(text, (pod for pod in translation.pods if dropped & limits_of(pod)), "placed")

    def _charge_pending(self) -> None:
        """Set the charges of all pending Workloads, in queue order."""
        expected = self._usage.copy()
        heads: dict[str, str] = {}  # the first pending Workload of each queue
        for entry in self._pending:
            self._charge(entry, expected)
            head = heads.setdefault(entry.job.queue, entry.workload.key)
            if entry.queue.spec.queueing_strategy == "StrictFIFO" and head != entry.workload.key:
                text = f"not modelled: StrictFIFO, by which {entry.job.queue} admits {head} first"
                self._translation.caveat(text, entry.job.pods, "placed")

    def _prioritise_admitted(self) -> None:
        """Rank the pending pods of admitted Workloads above those of all Workloads that are not admitted."""
        if not self._pending:
            return
        above_pending = min(self._pending[0].job.priority + 1, ALL_PRIORITIES - 1)
        for entry in self._admitted:
            self._translation.set_priority(entry.job.pending, max(entry.job.priority, above_pending))

    def _add_quotas(self) -> None:
        """Add the quotas to the translation, each with the usage that admitted Workloads have reserved."""
        used = Counter[str]()
        # `_reserve` counted each pod in its job's usage and marked it `reserved`. `_allow_preemption` then
        # unmarked the possible victims, so that evicting one frees quota. The solver charges those pods
        # itself, so they must not also count in `used`.
        for entry in self._admitted:
            reserved = entry.job.usage.copy()
            for pod in map(self._translation.current, entry.job.running):
                if (queueing := pod.spec.queueing) and not queueing.reserved:
                    for [charge] in queueing.charges:  # from `_fixed_charges`, so without alternatives
                        reserved.subtract(dict(charge.amounts))
            used.update(reserved)
            self._translation.manage(
                replace(entry.managed, reserved=tuple((+reserved).items())), entry.job.pods
            )
        # The floor of 0 is a precaution: `_reserve` has added every charge that it put on a running pod.
        self._translation.quotas += [
            replace(quota, used=max(used[name], 0)) for name, quota in self._usage.quotas.items()
        ]

    def _amounts(self, queue: str, flavors: Mapping[str, str], requests: Mapping[str, int]) -> Counter[str]:
        """Return a pod's requests by quota name. `flavors` has the flavor of each resource."""
        amounts = {quota_name(queue, name, flavors[name]): requests.get(name, 0) for name in flavors}
        return Counter({name: n for name, n in amounts.items() if n and name in self._usage.quotas})

    def _reserve(self, entry: _QueueEntry, item: QueuedSet) -> None:
        """Record the quota usage of an admitted pod set, in its job and on its pods."""
        n_reserved, pod_amounts = self._reservation(entry, item)
        entry.job.usage.update(_times(pod_amounts, n_reserved))
        running_first = sorted(item.pods, key=lambda pod: not pod.spec.node_name)
        charges = _fixed_charges(pod_amounts)
        self._translation.set_queueing(running_first[:n_reserved], charges=charges, reserved=True)
        is_elastic = annotation_or_label(entry.workload, kueue_keys.WORKLOAD_SLICE_NAME)
        if is_elastic:  # it may have grown since its admission, and the added pods still need quota
            added = (pod for pod in running_first[n_reserved:] if not pod.spec.node_name)
            self._translation.set_queueing(added, charges=charges)

    def _reservation(self, entry: _QueueEntry, item: QueuedSet) -> tuple[int, Counter[str]]:
        """Return for how many pods of an admitted pod set quota is reserved, and the amounts of one pod."""
        n_desired = desired_pod_count(entry.workload, item.pod_set)
        requests = _requests(item.pods[0]) if item.pods else {}
        admission = entry.workload.status.admission
        assignments = admission.pod_set_assignments if admission else ()
        assignment = next((each for each in assignments if each.name == item.pod_set.name), None)
        if assignment is None:
            # The input does not record Kueue's choice, so infer the flavors from the node of a running pod.
            nodes = (pod.spec.node_name for pod in item.pods + entry.job.running if pod.spec.node_name)
            flavors = self._flavors.of_node(entry.queue, self._nodes.get(next(nodes, ""), {}))
            return n_desired, self._amounts(entry.job.queue, flavors, requests)
        n_admitted = assignment.count or item.pod_set.count
        totals = in_units(assignment.resource_usage)
        requests |= {name: total // max(n_admitted, 1) for name, total in totals.items()}
        return min(n_desired, n_admitted), self._amounts(entry.job.queue, assignment.flavors, requests)

    def _charge(self, entry: _QueueEntry, expected: QuotaUsage) -> None:
        """Set the quota charges of a pending Workload's pods, and its alternative total requests.

        `expected` is the usage if Workloads are admitted in queue order; this updates it.
        """
        job = entry.job
        demands: list[list[Counter[str]]] = []  # the alternative demands of each pod set and resource group
        for item in entry.sets:
            if not item.pods:
                continue
            requests = _requests(item.pods[0])
            if entry.workload.status.resource_requests:
                requests = {name: n for name, n in requests.items() if name not in self._uncounted}
            charges = []
            for choice in item.choices:
                pod_amounts: dict[str, Counter[str]] = {}  # by flavor, the quota that one pod would use
                for flavor in choice.flavors:
                    flavor_by_resource = dict.fromkeys(choice.resources, flavor.name)
                    pod_amounts[flavor.name] = self._amounts(job.queue, flavor_by_resource, requests)
                charges.append(self._alternative_charges(item.pods, choice, pod_amounts, expected))
                demands.append(
                    [
                        _times(amounts, size)
                        for amounts in pod_amounts.values()
                        for size in self._sizes(item, amounts)
                    ]
                )
            self._translation.set_queueing(item.pods, charges=tuple(charges))
        policy = entry.queue.spec.preemption
        may_preempt = (policy.within_cluster_queue, policy.reclaim_within_cohort) != ("Never", "Never")
        if may_preempt and prod(map(len, demands)) > _MAX_FLAVOR_COMBINATIONS:
            text = (
                f"approximated: Kueue's victims are sought for {_MAX_FLAVOR_COMBINATIONS} choices of flavors"
            )
            self._translation.caveat(text, job.pods)
        combined = islice(product(*demands), _MAX_FLAVOR_COMBINATIONS)
        job.alternative_requests = [total for parts in combined if (total := sum(parts, Counter[str]()))]

    def _alternative_charges(
        self,
        pods: list[Pod],
        choice: FlavorChoice,
        pod_amounts: Mapping[str, Counter[str]],
        expected: QuotaUsage,
    ) -> tuple[Charge, ...]:
        """Return a charge for each flavor of a choice, and add the likeliest flavor's total to `expected`.

        A pod pays the first charge whose labels match its node, so the order matters if flavors share nodes.
        """
        totals = {name: _times(amounts, len(pods)).items() for name, amounts in pod_amounts.items()}
        # Kueue takes the first flavor that has enough quota left.
        fitting_first = sorted(
            choice.flavors, key=lambda flavor: bool(expected.exceeded(totals[flavor.name]))
        )
        likeliest_total = totals[fitting_first[0].name]
        if not expected.exceeded(likeliest_total):
            expected.charge(likeliest_total)
        flavors = choice.flavors
        if any(self._flavors.overlap(*pair) for pair in combinations(choice.flavors, 2)):
            text = "approximated: of Kueue flavors that share a node, the first with free quota is used"
            self._translation.caveat(text, pods)
            flavors = fitting_first
        return tuple(
            Charge(tuple(flavor.spec.node_labels.items()), tuple(pod_amounts[flavor.name].items()))
            for flavor in flavors
        )

    def _sizes(self, item: QueuedSet, amounts: Counter[str]) -> list[int]:
        """Return the pod counts with which a pod set may be admitted; `amounts` are those of one pod.

        They are the full count, the largest within the nominal quota, and the minimum.
        """
        full = len(item.pods)
        smallest = min(item.pod_set.min_count or full, full)
        nominal = min([full, *(self._usage.quotas[name].nominal // n for name, n in amounts.items())])
        return list(dict.fromkeys((full, max(nominal, smallest), smallest)))

    def _warn_borrowers(self) -> None:
        """Add a caveat to Workloads that borrow quota which Kueue may keep free for another queue.

        Kueue does so for a Workload that waits for its own quota and cannot always reclaim it. The
        reservation lasts for one cycle, which tries one Workload per queue, so it affects only other queues.
        """
        root_by_waiting_queue = {
            entry.job.queue: self._tree.path(entry.job.queue)[-1]
            for entry in self._pending
            if self._keeps_quota_free(entry)
        }
        for job in (entry.job for entry in self._pending):
            root = self._tree.path(job.queue)[-1]
            waiting_in_cohort = (
                queue
                for queue, its_root in root_by_waiting_queue.items()
                if its_root == root and queue != job.queue
            )
            waiting_queue = next(waiting_in_cohort, None)
            if waiting_queue and any(map(self._needs_to_borrow, job.alternative_requests)):
                text = f"not modelled: the quota that Kueue keeps free for a Workload of {waiting_queue}"
                self._translation.caveat(text, job.pods, "placed")

    def _keeps_quota_free(self, entry: _QueueEntry) -> bool:
        """Whether Kueue may keep other queues from borrowing the quota that a pending Workload waits for."""
        usage, policy, requests = self._usage, entry.queue.spec.preemption, entry.job.alternative_requests
        if policy.reclaim_within_cohort == "Any":  # it can always take its quota back later
            return False
        if not all(usage.exceeded(request.items()) for request in requests):  # it fits now
            return False
        # Kueue keeps quota only for a Workload that is entitled to preempt.
        may_preempt_while_borrowing = policy.borrow_within_cohort.policy != "Never"
        return may_preempt_while_borrowing or any(
            all(amount <= usage.quotas[name].nominal for name, amount in request.items())
            for request in requests
        )

    def _needs_to_borrow(self, request: Counter[str]) -> bool:
        """Whether a request, on top of the current usage, exceeds a nominal quota."""
        usage = self._usage
        return any(
            usage.usage[name] + amount > usage.quotas[name].nominal for name, amount in request.items()
        )

    def _warn_early_preemption(self, entry: _QueueEntry) -> None:
        """Add a caveat if Kueue would preempt rather than admit fewer pods or use another flavor."""
        caveat, pods = self._translation.caveat, entry.job.pods
        if any((item.pod_set.min_count or len(item.pods)) < len(item.pods) for item in entry.sets):
            caveat("not modelled: Kueue preempts before it admits a Workload in part", pods)
        has_choice = any(len(choice.flavors) > 1 for item in entry.sets for choice in item.choices)
        if has_choice and entry.queue.spec.flavor_fungibility.prefers_preemption:
            caveat(f"not modelled: flavorFungibility, by which {entry.job.queue} prefers to preempt", pods)

    def _allow_preemption(self) -> None:
        """Find the possible victims of each pending Workload, once for all equivalent Workloads."""
        candidates = PreemptionCandidates(
            [entry.job for entry in self._admitted], self._usage, [entry.job for entry in self._pending]
        )
        equivalent: dict[Hashable, list[_QueueEntry]] = {}
        for entry in self._pending:
            job = entry.job
            by_age = entry.queue.spec.preemption.within_cluster_queue.startswith("LowerOr")
            queued_at = job.queued_at if by_age else None  # only LowerOrNewerEqualPriority compares ages
            requests = tuple(tuple(request.items()) for request in job.alternative_requests)
            key = (job.queue, job.priority, requests, job.uses_topology, queued_at)
            equivalent.setdefault(key, []).append(entry)
        preemption_rules = []
        reclaiming: dict[str, list[KueueJob]] = {}
        contested: dict[KueueJob, set[str]] = {}
        for entries in equivalent.values():
            jobs = [entry.job for entry in entries]
            victims = candidates.of(jobs[0], entries[0].queue.spec.preemption)
            preemption_rules.append((jobs, [victim for victim in victims if victim.running]))
            for victim, roots in victims.items():
                contested.setdefault(victim, set()).update(roots)
            if victims:
                for entry in entries:
                    self._warn_early_preemption(entry)
            if any(victim.pending or not victim.running for victim in victims):
                text = "not modelled: preemption of admitted Workloads whose pods are not all running"
                self._translation.caveat(text, (pod for job in jobs for pod in job.pods), "preemption")
            if any(victim.queue != jobs[0].queue for victim in victims):
                reclaiming.setdefault(jobs[0].queue, []).extend(jobs)
        self._warn_joint_reclaiming(reclaiming)
        for victim, roots in contested.items():
            self._translation.set_queueing(victim.running, contested=tuple(sorted(roots)))
        later = LaterVictims(candidates, {job for _, victims in preemption_rules for job in victims})
        unmodelled = [
            (jobs, self._unmodelled_victims(entries, later, victims))
            for entries, (jobs, victims) in zip(equivalent.values(), preemption_rules, strict=True)
        ]
        allow_preemption(self._translation, "Kueue", preemption_rules, unmodelled)

    def _unmodelled_victims(
        self, entries: list[_QueueEntry], later: LaterVictims, modelled: list[KueueJob]
    ) -> list[KueueJob]:
        """Return the further victims that Kueue may take for equivalent Workloads, and add their caveat."""
        job, policy = entries[0].job, entries[0].queue.spec.preemption
        shares_fairly = self._tree.shares_fairly(job.queue)
        possible = later.by_policy(job, policy) if shares_fairly else later.of(job, policy)
        known = set(modelled)
        victims = [victim for victim in possible if victim.running and victim not in known]
        takes_more = victims or later.exceed_borrowing(job, [each for each in possible if each.running])
        cause = "" if not takes_more else _FAIR_SHARING if shares_fairly else _LATER_RECLAIMING
        # In a deeper tree, a queue that borrows from its own cohort may still reclaim from others.
        within_nominal = (
            policy.borrow_within_cohort.policy == "Never" and len(self._tree.path(job.queue)) <= 2
        )
        for entry in entries:
            managed = replace(entry.managed, more_victims=cause, reclaims_within_nominal=within_nominal)
            self._translation.manage(managed, entry.job.pods)
            if cause == _LATER_RECLAIMING:
                self._translation.caveat(cause, entry.job.pods, "pending")
        return victims

    def _warn_joint_reclaiming(self, reclaiming: Mapping[str, list[KueueJob]]) -> None:
        """Add a caveat if a queue's Workloads that preempt in others together exceed its nominal quota."""
        for queue, jobs in reclaiming.items():
            demand = sum((job.alternative_requests[0] for job in jobs), Counter[str]())
            if len(jobs) > 1 and self._needs_to_borrow(demand):
                text = f"approximated: each Workload of {queue} reclaims quota as if it were the only one"
                self._translation.caveat(text, (pod for job in jobs for pod in job.pods), "placed")


def _fixed_charges(amounts: Counter[str]) -> tuple[tuple[Charge, ...], ...]:
    """Return the `Queueing.charges` of a pod that uses these amounts on whichever node it runs.

    In general there is a tuple for each resource group of the queue, with an alternative for each flavor.
    """
    only_alternative = Charge(node_labels=(), amounts=tuple(amounts.items()))
    return ((only_alternative,),)


def _times(amounts: Counter[str], factor: int) -> Counter[str]:
    return Counter({name: factor * amount for name, amount in amounts.items()})


def _requests(pod: Pod) -> dict[str, int]:
    return pod_requests(pod) | {"pods": 1}
