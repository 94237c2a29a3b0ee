"""The terminal report of `kubestow explain --why`, rendered from its JSON document (docs/explain.md).

The *subject* is the pod or pod group that was asked about. The document's `answer` selects the report:

- `placed`: the subject runs in the best plan.
- `atACost`: it can run, but at a cost to other pods. `tier` is the first level of the objective that gets
  worse, and is `certain` if the bounds prove that there is some cost.
- `placeable`: it can run, and the cost is not known.
- `impossible`: a *core*, which is a minimal set of rules, keeps it pending.
- `open`: time ran out. If `beside` is set, the core is proven for a round without the other pending pods.

A *counting* proof compares totals of requests and capacity, by node or by topology domain. The fields of the
document are listed in `models.results.documents.WhyAnswer`.
"""

from __future__ import annotations

from collections import Counter
from typing import TYPE_CHECKING, Any

from rich.console import Group, RenderableType
from rich.text import Text

from ...framework.index.shortfalls import format_rounded_amount
from ...models.kubernetes.quantity import parse_quantity
from ..terminal.output import section
from ..terminal.text import count, listed
from ..terminal.view import EVERYTHING, View
from .pending import root_cause_lines

if TYPE_CHECKING:
    from collections.abc import Mapping, Sequence

_VICTIM_RULES = ("preemptionPolicy", "guard", "budget", "terminating")
"""Kinds of rules that decide which running pods stay. A `guard` is the priority needed to violate a PDB."""

_RULE_COLUMNS = ("rule", "of", "without it")

_STYLES = {"placed": "green", "atACost": "yellow", "placeable": "green"}


def why_report(document: Mapping[str, Any], view: View = EVERYTHING) -> RenderableType:
    """Return the report of an answer (`kubestow explain --why`)."""
    match document["answer"]:
        case "placed":
            parts = _placed_report(document)
        case "atACost":
            parts = _at_a_cost_report(document)
        case "placeable":
            parts = [
                Text(f"{_placement_text(document)}."),
                Text("The cost to other pods was not computed.", "dim"),
            ]
        case _:
            summary, *details = _core_report(document)
            subject = document["subject"].partition(" ")[2]
            parts = [summary, *root_cause_lines(document, subject, view), *details]
    return Group(_title(document), *parts)


def headline(document: Mapping[str, Any]) -> str:
    """Return the verdict and its reason in one line."""
    match document["answer"]:
        case "placed":
            sentence = ""
        case "atACost":
            sentence = _displaced_text(document)
        case "placeable":
            sentence = f"{_placement_text(document)}."
        case _:
            sentence = _core_summary(document) if document.get("core") else ""
    claim = f"{_subject_name(document)} {_verdict(document)}"
    return f"{claim}: {sentence}" if sentence else f"{claim}."


def _title(document: Mapping[str, Any]) -> Text:
    return Text.assemble(
        (f"{document['instance']}: {_subject_name(document)}", "bold"),
        (f" {_verdict(document)}", _STYLES.get(document["answer"], "red")),
        f" (priority {document['priority']})",
    )


def _subject_name(document: Mapping[str, Any]) -> str:
    kind, _, key = document["subject"].partition(" ")
    return key if kind == "Pod" else f"group {key}"


def _verdict(document: Mapping[str, Any]) -> str:
    is_group = not document["subject"].startswith("Pod ")
    verb = "start" if is_group else "run"
    match document["answer"]:
        case "placed":
            nodes = sorted(set(document["placed"].values()))
            plan_name = "the optimal plan" if document["status"] == "OPTIMAL" else "the best plan found"
            return f"{'starts' if is_group else 'runs'} in {plan_name}, on {listed(nodes, 4)}"
        case "atACost":
            if document["status"] == "OPTIMAL" or (document["tier"] or {}).get("certain"):
                return f"can {verb}, but at a cost to other pods"
            return f"can {verb}; the cost to other pods is not proven"
        case "placeable":
            return f"can {verb}"
        case "impossible":
            return f"cannot {verb} in any plan"
        case _:
            if document.get("beside"):
                return (
                    "does not fit with the running pods; whether other pending pods could help is undecided"
                )
            return "is pending; time ran out before the cause was proven"


# -- placed --


def _placed_report(document: Mapping[str, Any]) -> list[RenderableType]:
    lines: list[RenderableType] = []
    terminating = document.get("terminating", ())
    if evicted := [pod for pod in document["victims"] if pod not in terminating]:
        lines.append(Text(f"{listed(evicted)} would be evicted for it."))
    if terminating:
        lines.append(Text(f"It waits for {listed(terminating)} to finish terminating."))
    unplaced = [pod for pod, node in document["greedy"].items() if node is None]
    if not unplaced:
        lines.append(Text("kube-scheduler also places it."))
    else:
        lines.append(Text(f"kube-scheduler does not place {listed(unplaced)}."))
    lines += [Text(f"  {message}") for message in dict.fromkeys(document["greedyMessages"].values())]
    return lines


# -- at a cost --


def _at_a_cost_report(document: Mapping[str, Any]) -> list[RenderableType]:
    lines: list[RenderableType] = [Text(_displaced_text(document), "bold")]
    lines.append(Text(_cost_text(document["status"], document["tier"])))
    if custom := document.get("customConstraints"):
        lines.append(Text(f"Custom constraints involved: {listed(custom)}."))
    nodes = sorted(set(document["placed"].values()))
    lines.append(Text(f"It would be on {listed(nodes, 4)}."))
    return lines


def _displaced_text(document: Mapping[str, Any]) -> str:
    """Name the pods that a placement displaces."""
    unscheduled, evicted = document["leftOut"], document["evicted"]
    effects = []
    if unscheduled:
        effects.append(f"{listed(unscheduled)} would be left unscheduled")
    if evicted:
        effects.append(f"{listed(evicted)} would be evicted")
    return f"{', and '.join(effects) or 'Others would move'}."


def _cost_text(status: str, tier: Mapping[str, Any] | None) -> str:
    """Describe the cost of the placement and its proof status."""
    if tier is None and status == "OPTIMAL":
        return "No tier gets worse: an equally good plan places it instead."
    if tier is None:
        return "No tier of the best plan found gets worse; time ran out before that plan was proven optimal."
    name, best, with_pod = tier["name"], tier["best"], tier["with"]
    if tier["proven"]:
        return f"{name}: {best} at best, {with_pod} with it."
    bound = "" if tier["withBound"] is None else f" (bound {tier['withBound']})"
    suffix = "; a nonzero cost is proven" if tier["certain"] else ""
    return f"{name}: {best} in the best plan found, {with_pod} with it{bound}: time ran out{suffix}."


def describe_placement(document: Mapping[str, Any]) -> str:
    """Describe a placement whose cost is not yet known."""
    return f"{_subject_name(document)} {_verdict(document)}: {_placement_text(document)}"


def _placement_text(document: Mapping[str, Any]) -> str:
    nodes = sorted(set(document["placed"].values()))
    evicted = f", {listed(document['evicted'], 3)} evicted" if document["evicted"] else ""
    return f"a plan places it on {listed(nodes, 4)}{evicted}"


# -- impossible or open --


def _time_advice(document: Mapping[str, Any]) -> str:
    if document.get("timedOut", True):
        return "Raise --time-limit to search longer."
    return "The search ended undecided before its time limit."


def _core_report(document: Mapping[str, Any]) -> list[RenderableType]:
    core = document.get("core", [])
    if not core and document["answer"] == "open":
        return [Text(_time_advice(document), "dim")]
    if not core:
        return [Text("No removable rule blocks it: see `kubestow explain` without --why.")]
    lines: list[RenderableType] = [Text(_core_summary(document), "bold")]
    rows = [(_rule_text(row), row.get("origin", row["object"]), _outcome_without_rule(row)) for row in core]
    title = "Blocking rules"
    if len(core) > 1:
        each_suffices = all(row["without"]["placed"] and row["without"]["others"] != "lifted" for row in core)
        title += "; lifting any one lets it run" if each_suffices else "; together they keep it pending"
    parts = section(title, _RULE_COLUMNS, rows, plural_noun="rules")
    all_cores = [core, *(other["core"] for other in document.get("otherCores", ()))]
    if any(row["without"]["others"] == "lifted" for rules in all_cores for row in rules):
        parts.append(Text("  * only if the rules not listed here are also lifted", "dim"))
    for row in core:
        if "counts" in row:
            parts += _spread_count_table(row["counts"])
    return [
        *lines,
        *parts,
        *_other_cores(document),
        *_domain_table(document),
        *_capacity_table(document),
        _proof_line(document),
    ]


def _other_cores(document: Mapping[str, Any]) -> list[RenderableType]:
    """Show further minimal sets of rules, if requested."""
    parts: list[RenderableType] = []
    for number, other in enumerate(document.get("otherCores", ()), start=2):
        rows = [
            (_rule_text(row), row.get("origin", row["object"]), _outcome_without_rule(row))
            for row in other["core"]
        ]
        parts += section(f"Set {number} of blocking rules", _RULE_COLUMNS, rows, plural_noun="rules")
    if "allCores" in document:
        more = "There is no other set." if document["allCores"] else "There may be other sets."
        parts.append(Text(f"\n{more}", "dim"))
    return parts


def _rule_text(row: Mapping[str, Any]) -> str:
    return f"{row['text']} ({row['location']})" if "location" in row else str(row["text"])


def _outcome_without_rule(row: Mapping[str, Any]) -> str:
    placed, evicted = row["without"]["placed"], row["without"]["evicted"]
    nodes = sorted(set(placed.values()))
    if not nodes:
        return "undecided at the time limit"
    evictions = f", {listed(evicted, 3)} would be evicted" if evicted else ""
    footnote_mark = " *" if row["without"]["others"] == "lifted" else ""
    return f"goes to {listed(nodes, 3)}{evictions}{footnote_mark}"


def _core_summary(document: Mapping[str, Any]) -> str:
    """Summarise the counting proof if there is one, or else the rules."""
    core, proof = document["core"], document["proof"]
    if proof["kind"] == "counting" and (sentence := _counting_summary(core, proof)):
        return sentence
    if proof["kind"] == "countingByDomain":
        table = document.get("domains") or ()  # it may split the proof's domains by further keys
        return _domain_summary(table if table and "," in table[0]["key"] else proof["domains"])
    return f"{_rules_summary(core)}."


def _domain_summary(domains: Sequence[Mapping[str, Any]]) -> str:
    """Describe the topology domain that is the fewest pods short of holding the group."""
    nearest = min(domains, key=lambda row: (row["short"], row["domain"]))
    labels = zip(nearest["key"].split(","), nearest["domain"].split("/"), strict=False)
    location = ",".join(map("=".join, labels)) if nearest["key"] else "the whole cluster"
    limit = f" ({nearest['limitedBy']})" if nearest["limitedBy"] else ""
    if nearest["running"] >= nearest["needed"]:
        return f"The group runs in {location}, which has no capacity{limit} for one more."
    suffix = f" in addition to the {nearest['running']} running there" if nearest["running"] else ""
    location = f"the best domain, {location}," if nearest["key"] else location
    return (
        f"{nearest['needed']} pods must start together; {location} has capacity{limit} for "
        f"{nearest['room']}{suffix}: {nearest['short']} short."
    )


def _rules_summary(core: Sequence[Mapping[str, Any]]) -> str:
    texts = [f"{_rule_text(row)}{_spread_minimum_text(row)}" for row in core]
    joined = "; and ".join(texts)
    return joined[0].upper() + joined[1:]


def _spread_minimum_text(row: Mapping[str, Any]) -> str:
    """Give a spread constraint's smallest count and where it is; empty for other rules."""
    counts = row.get("counts")
    if counts is None or not counts["domains"]:
        return ""
    emptiest_domains = counts["minimumAt"]
    location = (
        f"in {listed(emptiest_domains, 3)}"
        if emptiest_domains
        else f"as there are fewer than {counts['minDomains']} domains"
    )
    return f" (the minimum is {counts['minimum']} now, {location})"


def _counting_summary(core: Sequence[Mapping[str, Any]], proof: Mapping[str, Any]) -> str:
    """Compare the request with the capacity that can be freed; empty if the proof has no amounts."""
    shortfalls = [row for row in proof["nodes"] if "free" in row]
    if not shortfalls:
        return ""
    sentences = []
    for resource in dict.fromkeys(row["resource"] for row in shortfalls):
        rows = [row for row in shortfalls if row["resource"] == resource]
        free = max(parse_quantity(row["free"]) for row in rows)
        available = _amount(resource, free)
        requested = _amount(resource, parse_quantity(rows[0]["wanted"]))
        nodes = f"{rows[0]['node']}" if len(rows) == 1 else f"any of {count(len(rows), 'node')}"
        sentences.append(f"{requested} {resource} requested, at most {available} can be freed on {nodes}")
    sentences += [f"{row['object']}: {row['text']}" for row in core if row["kind"] in _VICTIM_RULES]
    # The `reason` of a node without amounts is the index in the core of the rule that excludes it.
    others = Counter(row["reason"] for row in proof["nodes"] if "free" not in row)
    other_reasons = [
        f"{count(number, 'other node')}: {core[index]['text']}{_spread_minimum_text(core[index])}"
        for index, number in sorted(others.items())
    ]
    return f"{'; '.join((*sentences, *other_reasons))}."


def _amount(resource: str, value: Any) -> str:
    """Format a parsed quantity, which for CPU is in cores."""
    return format_rounded_amount(resource, int(value * 1000) if resource == "cpu" else int(value))


def _spread_count_table(counts: Mapping[str, Any]) -> list[RenderableType]:
    rows = [
        (
            row["domain"],
            str(row["pods"]),
            "<- the minimum" if row["domain"] in counts["minimumAt"] else "",
        )
        for row in counts["domains"]
    ]
    title = f"Matching pods by {counts['topologyKey']} (maxSkew {counts['maxSkew']}"
    if len(counts["domains"]) < counts["minDomains"]:
        title += f"; fewer than {counts['minDomains']} domains: the minimum is 0"
    return section(f"{title})", ("domain", "pods", ""), rows, right_aligned=(1,), plural_noun="domains")


def _domain_table(document: Mapping[str, Any]) -> list[RenderableType]:
    rows = [
        (
            row["domain"],
            str(row["running"]),
            str(row["room"]),
            str(row["needed"]),
            str(row["short"]) if row["short"] else "enough by counting",
            row["limitedBy"] or "",
        )
        for row in document.get("domains", ())
    ]
    columns = ("domain", "running", "capacity", "needed", "short", "limited by")
    return section(
        "Domains, nearest miss first", columns, rows, right_aligned=(1, 2, 3), plural_noun="domains"
    )


def _capacity_table(document: Mapping[str, Any]) -> list[RenderableType]:
    """List the amounts of a counting proof, by descending free capacity."""
    rows = [row for row in document["proof"].get("nodes", ()) if "free" in row]
    rows.sort(key=lambda row: (-parse_quantity(row["free"]), row["node"]))
    cells = [
        (row["node"], row["resource"], row["wanted"], row["allocatable"], row["held"], row["free"])
        for row in rows
    ]
    columns = ("node", "resource", "requested", "allocatable", "held by pods that stay", "can be free")
    return section("Capacity", columns, cells, right_aligned=(2, 3, 4, 5), plural_noun="nodes", max_rows=10)


def _proof_line(document: Mapping[str, Any]) -> RenderableType:
    if document["answer"] == "open" and not document.get("beside"):
        return Text(f"\nThese rules are not proven to be a minimal cause. {_time_advice(document)}", "dim")
    rounds = count(document["roundsAsked"], "round")
    phrase = {
        "counting": "Proven by counting",
        "countingByDomain": "Proven by counting per domain",
        "search": "Proven by the solver",
    }[document["proof"]["kind"]]
    return Text(f"\n{phrase}; {rounds} solved to show that the set is minimal.", "dim")
