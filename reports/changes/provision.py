"""The report of `kubestow provision`."""

from rich.console import Group, RenderableType
from rich.text import Text

from ...models.results.provision import BoughtNodes, Provision, Purchase, PurchaseTier
from ..terminal.assumptions import assumptions_section
from ..terminal.output import section
from ..terminal.text import count, listed
from ..terminal.workloads import PodNames


def provision_report(found: Provision) -> RenderableType:
    """Return the report: the purchase, a row for each group and for each node, tiers, baselines."""
    return Group(
        Text.assemble((found.instance, "bold"), ": nodes to buy"),
        *_headlines(found),
        *_saving(found),
        *_purchases(found),
        *_nodes(found),
        *_tiers(found),
        *_heuristics(found),
        *_waiting(found),
        *_refusals(found),
        *assumptions_section(found.assumptions),
    )


def _headlines(found: Provision) -> list[RenderableType]:
    """Lead with the purchase that works under kube-scheduler."""
    best, greedy = _headline(found), f"kube-scheduler by itself places {found.greedy_scheduled}"
    if found.greedy_scheduled is not None and found.greedy_scheduled >= found.purchase.scheduled:
        greedy = "kube-scheduler by itself places fewer of the higher priorities"
    if not found.needs_steering:
        return [Text(f"  {best}", style="bold")]
    if found.unsteered is None:
        warning = f"only if pods are steered: {greedy}, and no purchase was found that suits it"
        return [Text(f"  {best}", style="bold"), Text(f"  {warning}", style="bold")]
    own = found.unsteered.purchase
    placed = f"kube-scheduler places {count(own.scheduled, 'pending pod')}"
    return [
        Text(f"  {count(own.nodes, 'node')} for {money(own.price)}: {placed}", style="bold"),
        Text(f"  with steering, {best}"),
        Text(f"  on those nodes, {greedy}"),
    ]


def _purchases(found: Provision) -> list[RenderableType]:
    if found.unsteered is None:
        return _groups("Nodes to buy", found.purchase)
    return _groups("Nodes to buy", found.unsteered.purchase) + _groups("With steering", found.purchase)


def _headline(found: Provision) -> str:
    purchase = found.purchase
    bought = f"{count(purchase.nodes, 'node')} for {money(purchase.price)}"
    limit = "" if found.max_price is None else f" of at most {money(found.max_price)}"
    placed = f"{count(purchase.scheduled, 'pending pod')} placed, {len(found.waiting)} left"
    return f"{bought + limit if purchase.nodes else 'no nodes to buy'}: {placed}, {proof_of(found.tiers)}"


def proof_of(tiers: tuple[PurchaseTier, ...]) -> str:
    """Return whether all tiers are proven, or the bound of the first that is not."""
    for tier in tiers:
        if not tier.proven:
            if tier.bound is None:
                return f"not proven (no bound on {tier.name} yet)"
            limit = "most" if tier.sense == "max" else "least"
            return f"not proven: {tier.name} at {limit} {value_of(tier, tier.bound)}"
    return "proven"


def _saving(found: Provision) -> list[RenderableType]:
    if found.saved is None:
        text = "the baselines below place fewer pods" if found.heuristics else ""
    elif found.saved:
        text = f"{money(found.saved)} less than the cheapest baseline below"
    else:
        text = "as cheap as the cheapest baseline below"
    return [Text(f"  {text}")] if text else []


def _groups(title: str, purchase: Purchase) -> list[RenderableType]:
    rows = [
        (item.group, item.zone or "-", str(item.count), money(item.price), money(item.cost))
        for item in purchase.bought
    ]
    return section(title, ("group", "zone", "nodes", "each", "price"), rows, (2, 3, 4), "groups")


def _nodes(found: Provision) -> list[RenderableType]:
    purchase, title = (
        found.purchase,
        "Pods on new nodes" + (", with steering" if found.needs_steering else ""),
    )
    rows = [
        (name, str(len(pods)), PodNames(", ".join(pods) or "-"))
        for item in purchase.bought
        for name, pods in item.nodes.items()
    ]
    return section(title, ("node", "pods", "names"), rows, (1,), "nodes")


def _tiers(found: Provision) -> list[RenderableType]:
    rows = [
        (
            tier.name,
            value_of(tier, tier.value),
            "-" if tier.bound is None else value_of(tier, tier.bound),
            "proven" if tier.proven else "",
        )
        for tier in found.tiers
    ]
    title = f"Tiers{' with steering' if found.needs_steering else ''}, most important first"
    return section(title, ("tier", "value", "bound", "proof"), rows, (1, 2))


def _heuristics(found: Provision) -> list[RenderableType]:
    rows = [
        (
            item.expander,
            money(item.purchase.price),
            str(item.purchase.nodes),
            str(item.purchase.scheduled),
            _order(item.purchase.bought),
        )
        for item in found.heuristics
    ]
    heads = ("expander", "price", "nodes", "pods placed", "order")
    return section("Cluster Autoscaler estimate", heads, rows, (1, 2, 3))


def _order(bought: tuple[BoughtNodes, ...]) -> str:
    parts = (f"{item.count} {item.group}{f' in {item.zone}' if item.zone else ''}" for item in bought)
    return ", ".join(parts) or "-"


def _waiting(found: Provision) -> list[RenderableType]:
    reasons = {item.pod: item.message for item in found.plan.unschedulable}
    rows = [(pod, reasons.get(pod, "")) for pod in found.waiting]
    return section("Unscheduled pods", ("pod", "kube-scheduler's message"), rows, (), "pods")


def _refusals(found: Provision) -> list[RenderableType]:
    rows = [(listed(item.pods, 2), listed(item.offers, 3), item.reason) for item in found.refusals]
    return section("Why no offer helps them", ("pods", "offers", "reason"), rows, (), "reasons")


def value_of(tier: PurchaseTier, value: float) -> str:
    """Return a value or a bound of a tier."""
    return money(value) if tier.name == "price" else f"{value:.0f}"


def money(price: float) -> str:
    """Format a price without trailing zeros."""
    return f"{price:.6f}".rstrip("0").rstrip(".")
