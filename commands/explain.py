"""The command that says why a pod goes where it goes, or nowhere: `kubestow explain`."""

from __future__ import annotations

from dataclasses import replace
from typing import Any, Final

import click
from click.core import ParameterSource

from ..instances.dump import DUMP
from .help import Command
from .inputs import (
    clusters,
    complete_waiting_pod,
    input_options,
    instance_names,
    limits_of,
    search_keywords,
    search_options,
)
from .live import live_options, wants_live
from .printing import Printing, printing
from .voice import news_in_time, observed

_OF_A_SEARCH: Final = ("time_limit", "workers", "seed", "prefer", "engine", "dask")


@click.command(
    cls=Command,
    epilog=f"""\b
Examples:
  kubestow explain zone-spread-dead-end web-5
  kubestow explain zone-spread-dead-end -n shop web-5 -o wide
  kubestow explain cluster.yaml shop/web-5 -o json
  kubestow explain cluster.yaml shop/web-5 --alone
  kubestow explain guard-service promo-0 --why
  kubestow explain zone-spread-dead-end web-5 --why --headline
  kubestow explain rack-gang-dead-end train --why -o json
  kubestow explain why-four-wait render --why --cores 3
  kubestow explain --live shop/web-5
  {DUMP} | kubestow explain - shop/web-5
""",
)
@click.argument("instances", nargs=-1, metavar="INSTANCE", shell_complete=complete_waiting_pod)
@click.argument("pod", metavar="POD", shell_complete=complete_waiting_pod)
@click.option("--alone", is_flag=True, help="Try the pod before all others, with the cluster as it stands.")
@click.option(
    "--why",
    is_flag=True,
    help="Prove why POD, or the pod group of that name, waits: what it would cost, or which rules keep it.",
)
@click.option(
    "--headline",
    is_flag=True,
    help="With --why: stop once it is proven whether any plan places POD, before what that costs others.",
)
@click.option(
    "--cores",
    metavar="N",
    type=click.IntRange(min=1),
    help="With --why: name up to N minimal sets of rules that keep POD waiting.  [default: 1]",
)
@printing(
    *("wide", "name", "json", "yaml"),
    names="the nodes that take it, the best first",
    namespace="The namespace of POD.",
)
@live_options
@search_options
@input_options
def explain(
    instances: tuple[str, ...],
    pod: str,
    alone: bool,
    why: bool,
    headline: bool,
    cores: int | None,
    printing: Printing,
    **choices: Any,
) -> None:
    """Show why a waiting pod goes where it goes, or nowhere.

    POD is a name, with --namespace or as namespace/name; without either it is the only pod of that name, or
    the one in the namespace default. Every filter is asked about every node: what is
    missing there, by how much, and whom preemption would evict; the nearest miss comes first. The pod is
    tried at its turn in the queue, after the pods before it were placed as kube-scheduler would place them.
    With --why the answer is about the best round instead, and comes with its proof.
    """
    from ..api import rounds
    from ..framework.runs.pod_names import full_name

    if not (instances or wants_live(instances, choices)) or len(instance_names(instances, choices)) != 1:
        raise click.UsageError("what is needed is one INSTANCE and one POD, in this order")
    if why:
        if alone:
            raise click.UsageError("--why and --alone do not go together")
        search = search_keywords(choices)
        [(cluster, _)] = clusters(instances, choices)
        in_namespace = printing.namespace is not None and "/" not in pod
        name = f"{printing.namespace}/{pod}" if in_namespace else pod
        with news_in_time() as say, observed(announce=say) as progress:
            result = rounds.why(
                cluster, name, headline=headline, cores=cores or 1, progress=progress, **search
            )
        nodes = sorted(set(result.document.get("placed", {}).values()))
        printing.show(result, cluster, (f"node/{node}" for node in nodes))
        return
    for option, given in (("--headline", headline), ("--cores", cores is not None)):
        if given:
            raise click.UsageError(f"{option} goes with --why only")
    limits = limits_of(choices)
    for name in _OF_A_SEARCH:
        if click.get_current_context().get_parameter_source(name) is ParameterSource.COMMANDLINE:
            raise click.UsageError(f"--{name.replace('_', '-')} goes with --why only")
    [(cluster, _)] = clusters(instances, choices)
    name = full_name(cluster.snapshot, pod, printing.namespace)
    with observed() as progress:
        result = rounds.explain(cluster, name, alone=alone, limits=limits, progress=progress)
    names = (f"node/{node['node']}" for node in result.document["nodes"] if node["fits"])
    printing.show(result, cluster, names, replace(printing, namespace=None).view_of(cluster.snapshot))
