"""Write a plan's requests as a shell script for kubectl, which is a dry run unless APPLY=1.

The script is POSIX sh. Every string of the plan is quoted with `shlex`, so no name can become a command.

Each request becomes one line, which calls a function of `requests.sh`. If the plan has preconditions on its
nodes, the script is *guarded*: it first checks that the nodes are still as planned (`guard.sh`).

Requests that belong to no step of the plan are *preliminary checks*, which run before anything is changed.
"""

from __future__ import annotations

import json
from shlex import join, quote
from typing import TYPE_CHECKING, Final

from .shell import assignment, awk_program, guarded_library, header, library, node_facts, slot_record

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from .request import Request, Until


# For each kind of wait: the JSONPath to poll, and whether its value must become equal to a text ("is") or
# differ from it ("not"). `_arguments` supplies the text.
_WAIT_CONDITIONS: Final[dict[Until, tuple[str, str]]] = {
    "gone": ("{.metadata.uid}", "not"),
    "deallocated": ("{.status.allocation}", "is"),
    "bound": (r"{.metadata.annotations.pv\.kubernetes\.io/bind-completed}", "is"),
}


def script_of(
    name: str,
    requests: Sequence[Request],
    notes: Mapping[str, Sequence[str]] = {},
    open_nodes: Sequence[str] = (),
) -> str:
    """Return the script that makes requests.

    Parameters
    ----------
    name : str
        The name of the plan's instance.
    requests : sequence of Request
    notes : mapping
        Further sections of the header, by title.
    open_nodes : sequence of str
        The nodes that are never closed to kube-scheduler.
    """
    is_guarded = any(request.precondition for request in requests)
    summary = {**notes, **_summary(requests)}
    if is_guarded:
        lines = _guarded_script(name, requests, summary, open_nodes)
    else:
        lines = _plain_script(name, requests, summary)
    return "\n".join(lines) + "\n"


def _is_preliminary_check(request: Request) -> bool:
    return request.step is None


def _plain_script(
    name: str, requests: Sequence[Request], summary: Mapping[str, Sequence[str]]
) -> Iterator[str]:
    """Yield the lines of a script that only makes the requests."""
    yield header(name, summary)
    yield library("common", "requests")
    yield awk_program("budgets")
    # CLEANUP=1 asks to remove what a killed run left behind. This script leaves nothing, so it just exits.
    yield '[ "${CLEANUP:-0}" != 1 ] || exit 0'
    yield f"printf '%s\\n' {quote(f'plan of {name}')}"
    yield from map(_line, filter(_is_preliminary_check, requests))
    yield "connected=1"  # from here on, requests are retried while the API server is unavailable
    yield from _step_lines(requests)
    yield _epilogue(requests)


def _guarded_script(
    name: str, requests: Sequence[Request], summary: Mapping[str, Sequence[str]], open_nodes: Sequence[str]
) -> Iterator[str]:
    """Yield the lines of a script that checks the nodes first, and holds kube-scheduler back meanwhile."""
    nodes = {node.node: node for request in requests if (node := request.precondition)}
    slots, fit_records = _slots_and_fit_records(requests)
    yield header(name, {**summary, "Target nodes": list(nodes)})
    yield guarded_library("requests", "budgets")
    facts = (*node_facts(nodes.values()), *(("open", node) for node in open_nodes), *fit_records)
    yield assignment("EXPECTED", *map("|".join, facts))
    yield assignment("SLOTS", *slots)
    yield "USES_GATES=0"  # so the cleanup needs no permission to delete the policy that adds scheduling gates
    yield "check_pods() {"
    # Checks with a precondition concern nodes, and `check_cluster` makes those.
    yield from (f"  {_line(r)}" for r in requests if _is_preliminary_check(r) and not r.precondition)
    yield "}"
    yield join(["begin", f"plan of {name}"])
    yield "check_pods"
    yield join(["check_cluster", *nodes])
    for request in requests:  # a refusal is better found before the first eviction than after it
        if request.action == "evict" and not request.may_refuse:
            key = f"{request.place.namespace}/{request.place.name}"
            uid = request.body["deleteOptions"]["preconditions"]["uid"]
            yield join(["in_background", "check_eviction", key, uid])
    yield "join_jobs"
    yield join(["hold_scheduler", *nodes])
    yield from _step_lines(requests)
    yield "finish"


def _step_lines(requests: Sequence[Request]) -> Iterator[str]:
    """Yield the lines of the plan's steps. A second run of the script skips requests that cannot repeat."""
    for request in requests:
        if result := _success_condition(request):
            place = request.place
            yield f"{join(['unless_done', place.namespace, place.argument, *result])} {_line(request)}"
        elif not _is_preliminary_check(request):
            yield _line(request)


def _success_condition(request: Request) -> tuple[str, str] | None:
    """For a request that fails if it is repeated, return a JSONPath and its value after a success."""
    body = request.body
    match request.action, request.place.resource:
        case "bind", _:
            return "{.metadata.uid} {.spec.nodeName}", f"{body['metadata']['uid']} {body['target']['name']}"
        case "create", _:
            return "{.metadata.ownerReferences[0].uid}", body["metadata"]["ownerReferences"][0]["uid"]
        case "deallocate", _:
            uid_test = body[0]  # of the JSON patch; without an allocation, only the uid is printed
            return "{.metadata.uid}{.status.allocation}", uid_test["value"]
        case "reserve", "persistentvolumes":
            claim_reference = body[-1]["value"]  # the last operation of the JSON patch adds it
            return "{.spec.claimRef.uid}", claim_reference["uid"]
    return None


def _summary(requests: Sequence[Request]) -> dict[str, list[str]]:
    """Return the sections of the script's header comment, by title."""
    evictions = (
        r.description for r in requests if r.action in ("evict", "delete") and not r.only_if_eviction_refused
    )
    return {
        "Evictions; the plan does not place replacements, so these pods may stay down": list(evictions),
        "Deletions that bypass PodDisruptionBudgets": [r.description for r in requests if r.verb == "delete"],
        "Bindings": [request.description for request in requests if request.subresource == "binding"],
    }


def _slots_and_fit_records(requests: Sequence[Request]) -> tuple[list[str], list[tuple[str, ...]]]:
    """Return the records from which the script checks that the bindings still fit.

    Each pod that is bound or awaited gets a numbered *slot*. Once joined with "|", the records read:

        step|0|leave|3          the pod in slot 3 frees its capacity
        step|0|bind|4|node-a    the pod in slot 4 needs capacity on node-a

    The 0 is the number of the batch. Only scripts for moves have several.
    """
    slots: list[str] = []
    records: list[tuple[str, ...]] = []
    for request in requests:
        slot, key = len(slots), f"{request.place.namespace}/{request.place.name}"
        if request.subresource == "binding":
            uid, node = request.body["metadata"]["uid"], request.body["target"]["name"]
            slots.append(slot_record(slot, pod=key, uid=uid, role="pending"))
            records.append(("step", "0", "bind", str(slot), node))
        elif request.wait and request.wait.until == "gone" and request.place.resource == "pods":
            slots.append(slot_record(slot, pod=key, uid=request.wait.uid, role="leaving"))
            records.append(("step", "0", "leave", str(slot)))
    return slots, records


def _epilogue(requests: Sequence[Request]) -> str:
    steps = len({request.step for request in requests} - {None})
    done = "1 step is done" if steps == 1 else f"{steps} steps are done"
    return (
        f"if [ \"$APPLY\" = 1 ]; then printf '%s\\n' {quote(done)}; else printf '%s\\n' 'nothing was "
        "changed; set APPLY=1 to apply'; fi"
    )


def _line(request: Request) -> str:
    arguments = [_function(request), request.description, *_arguments(request)]
    if request.only_if_eviction_refused:
        arguments.insert(0, "if_refused")  # a shell function that runs the rest only after such a refusal
    return " ".join(map(quote, arguments))


def _function(request: Request) -> str:
    """Return the name of the shell function (requests.sh) that makes a request."""
    if request.wait is not None:
        return "await"
    if request.verb == "get":
        return "check_budgets" if request.budgets else "check"
    return "evict" if request.action == "evict" else request.verb


def _arguments(request: Request) -> list[str]:
    """Return the arguments of the shell function that makes a request."""
    place = request.place
    target = [place.namespace, place.argument]
    if request.wait is not None:
        path, comparison = _WAIT_CONDITIONS[request.wait.until]
        text = {"gone": request.wait.uid, "deallocated": "", "bound": "yes"}[request.wait.until]
        return [*target, path, comparison, text]
    if request.budgets:
        states = (
            f"{item.budget.partition('/')[2]}|{item.allowed}|{item.surplus}" for item in request.budgets
        )
        return [*target, " ".join(states)]
    if request.verb == "get":
        assert request.expect is not None
        fields = [
            (f"{{.{part}.{name}}}", value or "")
            for part, values in request.expect.items()
            for name, value in values.items()
        ]
        return [*target, " ".join(path for path, _ in fields), " ".join(value for _, value in fields)]
    body = json.dumps(request.body, ensure_ascii=False, separators=(",", ":"))
    if request.verb == "patch":
        return [*target, request.subresource, "json" if isinstance(request.body, list) else "strategic", body]
    # With 1, `evict` goes on if a PodDisruptionBudget refuses, because the plan expects that.
    refusal_flag = [str(int(request.may_refuse))] if request.action == "evict" else []
    return [request.path, body, *refusal_flag]
