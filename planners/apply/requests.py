"""From a plan to API requests, in the order of the plan's steps (docs/apply.md).

Every request names the object by its uid, so that nothing happens to another one of the same name.

In a step, `mark` starts a pod's eviction, `leave` waits until it is gone, and `bind` places a pod. *Deferred*
pods get no request: they stay pending until Kueue or Volcano admits them, and kube-scheduler binds them.
`number` is always the index in `plan.steps` of the step to which a request belongs.

Sources: policy/v1 Eviction (registry/core/pod/storage/eviction.go); kube-scheduler framework/preemption
(prepareCandidate) for deletions and nominations; plugins/defaultbinder for the binding.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from ...outcomes.applying.deferred import deferred_pods
from .claims import Claims
from .forms import status_patch, wait_request
from .places import Place
from .request import Request
from .volumes import volume_binding_requests

if TYPE_CHECKING:
    from collections.abc import Iterator

    from ...models.plan import Plan, Step
    from ...models.plan_objects import TouchedPod

_PODS = "pods"


def requests_of(plan: Plan) -> list[Request]:
    """Return the requests that apply a plan: checks first, then its steps.

    Parameters
    ----------
    plan : Plan
        A plan that `plan_in` accepts.
    """
    return list(_RequestBuilder(plan).requests())


class _RequestBuilder:
    def __init__(self, plan: Plan) -> None:
        assert plan.objects is not None
        self._plan = plan
        self._deferred = deferred_pods(plan)
        self._pods = {pod.pod: pod for pod in plan.objects.pods}
        self._volumes = {claim.claim: claim for claim in plan.objects.volume_claims}
        self._claims = Claims(plan.objects)
        self._unsent_nominations = {nomination.pod: nomination.node for nomination in plan.nominations}
        self._nominee_of_victim = {
            victim: nomination.pod for nomination in plan.nominations for victim in nomination.victims
        }
        self._preemptors = {eviction.pod: eviction.preemptor for eviction in plan.evictions}
        self._numbers = {id(step): number for number, step in enumerate(plan.steps)}
        bound = [step.bind for step in plan.steps if step.bind and step.bind not in self._deferred]
        self._gang_of = {key: k for k, members in enumerate(plan.objects.held_gangs) for key in members}
        self._last_member = {self._gang_of[key]: key for key in bound if key in self._gang_of}
        self._budgets = {budget.budget: budget for budget in plan.budget_preconditions}
        self._evictions_by_budget: Counter[str] = Counter()
        self._held_bindings: dict[int, list[Request]] = {}

    def requests(self) -> Iterator[Request]:
        placed = self._plan.placed()
        for pod in self._pods.values():
            if pod.pod not in self._deferred:
                yield self._check(pod, is_pending=pod.pod in placed)
            if pod.needs_deletion:
                yield self._check_budgets(None, pod)
        for node in self._plan.preconditions:
            place = Place.of("nodes", node.node)
            yield Request(
                step=None,
                action="check",
                description=f"check that node {node.node} and its pods are as planned",
                verb="get",
                expect={"metadata": {"name": node.node}},
                precondition=node,
                place=place,
            )
        for step in self._plan.asked():  # the steps in the order in which they are requested
            yield from self._step(self._numbers[id(step)], step)

    def _step(self, number: int, step: Step) -> Iterator[Request]:
        if step.mark is not None:
            yield from self._nominate(number, self._nominee_of_victim.get(step.mark))
            yield from self._evict(number, self._pods[step.mark])
            self._evictions_by_budget.update(self._pods[step.mark].budgets)
        elif step.leave is not None:
            yield from self._nominate(number, self._nominee_of_victim.get(step.leave))
            yield from self._await_gone(number, self._pods[step.leave])
        elif step.deallocate is not None:
            yield from self._claims.deallocate(number, step.deallocate)
        elif step.bind is not None and step.node is not None and step.bind not in self._deferred:
            pod = self._pods[step.bind]
            yield from self._nominate(number, pod.pod)
            yield from self._claims.before_binding(number, pod)
            yield from volume_binding_requests(number, tuple(self._volumes[key] for key in pod.volume_claims))
            yield from self._permit(pod.pod, self._bind(number, pod, step.node))

    def _permit(self, key: str, binding: Request) -> list[Request]:
        """Return the Bindings to send at a pod's step. Like kube-scheduler's Permit, this holds a gang's."""
        if (gang := self._gang_of.get(key)) is None:
            return [binding]
        self._held_bindings.setdefault(gang, []).append(binding)
        return self._held_bindings[gang] if key == self._last_member[gang] else []

    def _check(self, pod: TouchedPod, *, is_pending: bool) -> Request:
        place = Place.of(_PODS, pod.pod)
        expect: dict[str, Any] = {"metadata": {"uid": pod.uid}}
        if is_pending:
            expect["spec"] = {"nodeName": None}
        return Request(
            step=None,
            action="check",
            description=f"check that pod {pod.pod} has the planned UID"
            + (" and is pending" if is_pending else ""),
            verb="get",
            expect=expect,
            place=place,
        )

    def _check_budgets(self, number: int | None, pod: TouchedPod) -> Request:
        """Return the check that a pod's deletion harms its PDBs no more than planned."""
        return Request(
            step=number,
            action="check",
            description=f"check that the PDBs of pod {pod.pod} are no worse than planned",
            verb="get",
            budgets=tuple(self._budgets[key].after(self._evictions_by_budget[key]) for key in pod.budgets),
            only_if_eviction_refused=number is not None and len(pod.budgets) == 1,
            place=Place.of(_PODS, pod.pod),
        )

    def _nominate(self, number: int, key: str | None) -> Iterator[Request]:
        """Yield the request that nominates the pod `key`, if the plan has one and it has not been sent.

        It thus precedes the first step of one of the pod's victims, or else the pod's own binding.
        """
        node = self._unsent_nominations.pop(key, None) if key is not None else None
        if key is None or node is None or key in self._deferred:
            return
        place, uid = Place.of(_PODS, key), self._pods[key].uid
        description = f"nominate pod {key} to node {node}"
        yield status_patch(number, "nominate", description, place, uid, {"nominatedNodeName": node})

    def _evict(self, number: int, pod: TouchedPod) -> Iterator[Request]:
        """Call the eviction API; if it refuses as the plan predicts, delete the pod as preemption does.

        The eviction API returns 500 for a pod under several budgets, so it is not called for those. A
        deletion ignores PDBs, so they are read again first.
        """
        place = Place.of(_PODS, pod.pod)
        options = {"preconditions": {"uid": pod.uid}}
        uses_eviction_api = len(pod.budgets) <= 1
        if uses_eviction_api:
            yield Request(
                step=number,
                action="evict",
                description=f"evict pod {pod.pod}"
                + (f", which {pod.budgets[0]} refuses" if pod.refused else ""),
                verb="create",
                body={
                    "apiVersion": "policy/v1",
                    "kind": "Eviction",
                    "metadata": {"name": place.name, "namespace": place.namespace},
                    "deleteOptions": options,
                },
                may_refuse=pod.refused,
                place=place,
                subresource="eviction",
            )
        if not pod.needs_deletion:
            return
        yield self._check_budgets(number, pod)
        preemptor = self._preemptors.get(pod.pod)
        description = f"preempting to accommodate pod {preemptor}" if preemptor else "preempting"
        condition = {
            "type": "DisruptionTarget",
            "status": "True",
            "reason": "PreemptionByScheduler",
            "message": f"kubestow: {description}",
        }
        summary = f"mark pod {pod.pod} as preempted"
        status = {"conditions": [condition]}
        # The action "mark" only sets this condition, and is not the `mark` of a step.
        yield status_patch(
            number, "mark", summary, place, pod.uid, status, only_if_eviction_refused=uses_eviction_api
        )
        yield Request(
            step=number,
            action="delete",
            description=f"delete pod {pod.pod}"
            + ("" if uses_eviction_api else f" of {len(pod.budgets)} PDBs"),
            verb="delete",
            body={"apiVersion": "v1", "kind": "DeleteOptions", **options},
            only_if_eviction_refused=uses_eviction_api,
            place=place,
        )

    def _await_gone(self, number: int, pod: TouchedPod) -> Iterator[Request]:
        yield wait_request(
            number, f"wait until pod {pod.pod} is gone", Place.of(_PODS, pod.pod), "gone", pod.uid
        )
        yield from self._claims.after_departure(number, pod)

    def _bind(self, number: int, pod: TouchedPod, node: str) -> Request:
        place = Place.of(_PODS, pod.pod)
        return Request(
            step=number,
            action="bind",
            description=f"bind pod {pod.pod} to node {node}",
            verb="create",
            body={
                "apiVersion": "v1",
                "kind": "Binding",
                "metadata": {"name": place.name, "namespace": place.namespace, "uid": pod.uid},
                "target": {"apiVersion": "v1", "kind": "Node", "name": node},
            },
            place=place,
            subresource="binding",
        )
