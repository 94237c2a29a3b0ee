"""The terminal report of `kubestow provision`.

A *purchase* is a set of new nodes, and an *offer* is a node group in one zone. A purchase *needs steering* if
it works only when pods are bound to their planned nodes, and not when kube-scheduler ("greedy") chooses the
nodes itself. The answer may then also have an `unsteered` purchase, which works without that.

The objective is a list of *tiers* that are compared in order. The `heuristics` are the baselines: Cluster
Autoscaler's estimates with each expander.
"""

from rich.console import Group, RenderableType
from rich.text import Text

from ...models.results.provision import BoughtNodes, Provision, Purchase, PurchaseTier
from ..terminal.assumptions import assumptions_section
from ..terminal.output import section
from ..terminal.text import count, listed, proven_text
from ..terminal.workloads import PodNames


def provision_report(answer: Provision) -> RenderableType:
    """Return the report: the purchase, a row for each group and for each node, tiers, baselines."""
    return Group(
        Text.assemble((answer.instance, "bold"), ": nodes to buy"),
        *_headlines(answer),
        *_saving(answer),
        *_purchases(answer),
        *_new_node_table(answer),
        *_tiers(answer),
        *_baseline_table(answer),
        *_unscheduled(answer),
        *_rejections(answer),
        *assumptions_section(answer.assumptions),
    )


def _headlines(answer: Provision) -> list[RenderableType]:
    """Lead with the purchase that works under kube-scheduler."""
    best = _purchase_summary(answer)
    greedy = f"kube-scheduler by itself places {answer.greedy_scheduled}"
    if answer.greedy_scheduled is not None and answer.greedy_scheduled >= answer.purchase.scheduled:
        greedy = "kube-scheduler by itself places fewer of the higher priorities"
    if not answer.needs_steering:
        return [Text(f"  {best}", style="bold")]
    if answer.unsteered is None:
        warning = f"only if pods are steered: {greedy}, and no purchase was found that suits it"
        return [Text(f"  {best}", style="bold"), Text(f"  {warning}", style="bold")]
    unsteered = answer.unsteered.purchase
    placed = f"kube-scheduler places {count(unsteered.scheduled, 'pending pod')}"
    return [
        Text(
            f"  {count(unsteered.nodes, 'node')} for {format_amount(unsteered.price)}: {placed}", style="bold"
        ),
        Text(f"  with steering, {best}"),
        Text(f"  on those nodes, {greedy}"),
    ]


def _purchases(answer: Provision) -> list[RenderableType]:
    if answer.unsteered is None:
        return _node_group_table("Nodes to buy", answer.purchase)
    return _node_group_table("Nodes to buy", answer.unsteered.purchase) + _node_group_table(
        "With steering", answer.purchase
    )


def _purchase_summary(answer: Provision) -> str:
    purchase = answer.purchase
    new_nodes = f"{count(purchase.nodes, 'node')} for {format_amount(purchase.price)}"
    limit = "" if answer.max_price is None else f" of at most {format_amount(answer.max_price)}"
    placed = f"{count(purchase.scheduled, 'pending pod')} placed, {len(answer.waiting)} left"
    subject = new_nodes + limit if purchase.nodes else "no nodes to buy"
    return f"{subject}: {placed}, {proof_status(answer.tiers)}"


def proof_status(tiers: tuple[PurchaseTier, ...]) -> str:
    """Return whether all tiers are proven, or the bound of the first that is not."""
    for tier in tiers:
        if not tier.proven:
            if tier.bound is None:
                return f"not proven (no bound on {tier.name} yet)"
            limit = "most" if tier.sense == "max" else "least"
            return f"not proven: {tier.name} at {limit} {format_tier_value(tier, tier.bound)}"
    return "proven"


def _saving(answer: Provision) -> list[RenderableType]:
    """Return a line that compares the price with the baselines', if there are any."""
    if answer.saved is None:
        text = "the baselines below place fewer pods" if answer.heuristics else ""
    elif answer.saved:
        text = f"{format_amount(answer.saved)} less than the cheapest baseline below"
    else:
        text = "as cheap as the cheapest baseline below"
    return [Text(f"  {text}")] if text else []


def _node_group_table(title: str, purchase: Purchase) -> list[RenderableType]:
    rows = [
        (item.group, item.zone or "-", str(item.count), format_amount(item.price), format_amount(item.cost))
        for item in purchase.bought
    ]
    return section(
        title,
        ("group", "zone", "nodes", "each", "price"),
        rows,
        right_aligned=(2, 3, 4),
        plural_noun="groups",
    )


def _new_node_table(answer: Provision) -> list[RenderableType]:
    purchase = answer.purchase
    title = "Pods on new nodes" + (", with steering" if answer.needs_steering else "")
    rows = [
        (name, str(len(pods)), PodNames(", ".join(pods) or "-"))
        for item in purchase.bought
        for name, pods in item.nodes.items()
    ]
    return section(title, ("node", "pods", "names"), rows, right_aligned=(1,), plural_noun="nodes")


def _tiers(answer: Provision) -> list[RenderableType]:
    rows = [
        (
            tier.name,
            format_tier_value(tier, tier.value),
            "-" if tier.bound is None else format_tier_value(tier, tier.bound),
            proven_text(tier.proof) if tier.proven else "",
        )
        for tier in answer.tiers
    ]
    title = f"Tiers{' with steering' if answer.needs_steering else ''}, most important first"
    return section(title, ("tier", "value", "bound", "proof"), rows, right_aligned=(1, 2))


def _baseline_table(answer: Provision) -> list[RenderableType]:
    rows = [
        (
            item.expander,
            format_amount(item.purchase.price),
            str(item.purchase.nodes),
            str(item.purchase.scheduled),
            _purchase_text(item.purchase.bought),
        )
        for item in answer.heuristics
    ]
    columns = ("expander", "price", "nodes", "pods placed", "order")
    return section("Cluster Autoscaler estimate", columns, rows, right_aligned=(1, 2, 3))


def _purchase_text(new_nodes: tuple[BoughtNodes, ...]) -> str:
    parts = (f"{item.count} {item.group}{f' in {item.zone}' if item.zone else ''}" for item in new_nodes)
    return ", ".join(parts) or "-"


def _unscheduled(answer: Provision) -> list[RenderableType]:
    reasons = {item.pod: item.message for item in answer.plan.unschedulable}
    rows = [(pod, reasons.get(pod, "")) for pod in answer.waiting]
    return section("Unscheduled pods", ("pod", "kube-scheduler's message"), rows, plural_noun="pods")


def _rejections(answer: Provision) -> list[RenderableType]:
    rows = [(listed(item.pods, 2), listed(item.offers, 3), item.reason) for item in answer.refusals]
    return section("Why no offer helps them", ("pods", "offers", "reason"), rows, plural_noun="reasons")


def format_tier_value(tier: PurchaseTier, value: float) -> str:
    """Format a tier's value or bound: a price with decimals, anything else as an integer."""
    return format_amount(value) if tier.name == "price" else f"{value:.0f}"


def format_amount(price: float) -> str:
    """Format a price without trailing zeros."""
    return f"{price:.6f}".rstrip("0").rstrip(".")
