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
from ..diagnosis.advice import CHECK
from ..rounds.exposure import exposure_lines, exposure_warnings
from ..terminal.assumptions import assumptions_section
from ..terminal.output import section
from ..terminal.text import count, listed, unchecked_remark
from ..terminal.tiers import tiers_section
from ..terminal.workloads import PodNames


def provision_report(answer: Provision) -> RenderableType:
    """Return the report: the purchase, a row for each group and for each node, tiers, baselines."""
    return Group(
        Text.assemble((answer.instance, "bold"), ": new nodes for the pending pods"),
        *_headlines(answer),
        *(
            Text(f"  some of the pods would fit, but {item.text}; first {CHECK}: {item.remedy}", "yellow")
            for item in answer.repairs
        ),
        *_saving(answer),
        *_exposure(answer),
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
    if answer.greedy_scheduled is None:
        warning = (
            "only if pods are steered to planned nodes: there was no time to try kube-scheduler by itself"
        )
        return [Text(f"  {best}", style="bold"), Text(f"  {warning}", style="bold")]
    if answer.unsteered is None:
        warning = f"only if pods are steered to planned nodes: {greedy}, and no purchase found suits it"
        return [Text(f"  {best}", style="bold"), Text(f"  {warning}", style="bold")]
    unsteered = answer.unsteered.purchase
    placed = f"kube-scheduler then places {count(unsteered.scheduled, 'pending pod')}"
    nodes = _nodes_and_price(answer.purchase) if answer.purchase.nodes else "the existing nodes"
    steered = f"{nodes} would do for {count(answer.purchase.scheduled, 'pod')}"
    return [
        Text(f"  buy {_nodes_and_price(unsteered)}: {placed}", style="bold"),
        Text(f"  alternative: if you steer pods to planned nodes, {steered} ({proof_status(answer.tiers)})"),
    ]


def _is_priced(purchase: Purchase) -> bool:
    """Whether the price says more than the node count: without prices, each node counts 1."""
    return any(item.price != 1 for item in purchase.bought)


def _nodes_and_price(purchase: Purchase) -> str:
    price = f" at a total price of {format_amount(purchase.price)}" if _is_priced(purchase) else ""
    return count(purchase.nodes, "node") + price


def _exposure(answer: Provision) -> list[RenderableType]:
    """Warn of exposed workloads, for each purchase of the headlines."""
    if answer.unsteered is None:
        return exposure_warnings(answer.plan.exposure)
    steered = (f"With steering: {line}" for line in exposure_lines(answer.plan.exposure))
    lines = (*exposure_lines(answer.unsteered.exposure, is_searched=False), *steered)
    return [Text(f"  {line}", "yellow") for line in lines]


def _purchases(answer: Provision) -> list[RenderableType]:
    if answer.unsteered is None:
        return _node_group_table("Nodes to buy", answer.purchase)
    return _node_group_table("Nodes to buy", answer.unsteered.purchase) + _node_group_table(
        "With steering", answer.purchase
    )


def _purchase_summary(answer: Provision) -> str:
    purchase = answer.purchase
    if not (purchase.nodes or purchase.scheduled or answer.waiting):
        return "no nodes to buy: no pod is pending"
    subject = f"buy {_nodes_and_price(purchase)}" if purchase.nodes else "no nodes to buy"
    if answer.waiting and not purchase.nodes:
        subject = "no node on offer helps" if answer.status == "OPTIMAL" else "no helpful purchase was found"
    limit = "" if answer.max_price is None else f" within --max-price {format_amount(answer.max_price)}"
    placed = f"{count(purchase.scheduled, 'pending pod')} placed, {len(answer.waiting)} still pending"
    return f"{subject}{limit}: {placed}, {proof_status(answer.tiers)}"


def proof_status(tiers: tuple[PurchaseTier, ...]) -> str:
    """Return whether all tiers are proven, or the bound of the first that is not."""
    for tier in tiers:
        if not tier.proven:
            if tier.bound is None:
                return f"not proven (no bound on {tier.name} yet)"
            limit = "most" if tier.sense == "max" else "least"
            return f"not proven: {tier.name} at {limit} {format_tier_value(tier.name, tier.bound)}"
    return f"proven optimal{unchecked_remark(tiers)}"


def _saving(answer: Provision) -> list[RenderableType]:
    """Return a line that compares the price with the baselines', if there are any."""
    if answer.unsteered or not (answer.purchase.nodes or answer.saved):  # `saved` is not the headline's
        return []
    if answer.saved is None:
        text = "the Cluster Autoscaler estimates place fewer pods" if answer.heuristics else ""
    elif answer.saved:
        text = f"the price is {format_amount(answer.saved)} below the cheapest Cluster Autoscaler estimate"
    else:
        text = "as cheap as the cheapest Cluster Autoscaler estimate"
    return [Text(f"  {text}")] if text else []


def _node_group_table(title: str, purchase: Purchase) -> list[RenderableType]:
    rows = [
        (item.group, item.zone or "-", str(item.count), format_amount(item.price), format_amount(item.cost))
        for item in sorted(purchase.bought, key=lambda item: -item.cost)  # a short table keeps the first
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
        for item in sorted(purchase.bought, key=lambda item: -item.price)
        for name, pods in item.nodes.items()
    ]
    return section(title, ("node", "pods", "names"), rows, right_aligned=(1,), plural_noun="nodes")


def _tiers(answer: Provision) -> list[RenderableType]:
    title = f"Tiers{' with steering' if answer.needs_steering else ''}, most important first"
    return tiers_section(answer.tiers, format_tier_value, title=title, proof_heading="proof")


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
    parts = (
        f"{item.count} {item.group}{f' in {item.zone}' if item.zone else ''}"
        for item in sorted(new_nodes, key=lambda item: -item.cost)
    )
    return ", ".join(parts) or "-"


def _unscheduled(answer: Provision) -> list[RenderableType]:
    reasons = {item.pod: item.message for item in answer.plan.unschedulable}
    rows = [(pod, reasons.get(pod, "")) for pod in answer.waiting]
    return section("Unscheduled pods", ("pod", "kube-scheduler's message"), rows, plural_noun="pods")


def _rejections(answer: Provision) -> list[RenderableType]:
    rows = []
    for item in answer.refusals:
        lines = (item.reason, item.detail, item.remedy and f"{CHECK}: {item.remedy}")
        rows.append((listed(item.pods, 2), listed(item.offers, 3), "\n".join(filter(None, lines))))
    return section("Why no offer helps them", ("pods", "offers", "reason"), rows, plural_noun="reasons")


def format_tier_value(tier: str, value: float) -> str:
    """Format a tier's value or bound: a price with decimals, anything else as an integer."""
    return format_amount(value) if tier == "price" else f"{value:.0f}"


def format_amount(price: float) -> str:
    """Format a price without trailing zeros."""
    return f"{price:.6f}".rstrip("0").rstrip(".")
