"""The input and search options that commands share, their shell completion, and loading the inputs.

An INSTANCE is a file, a folder, `-` for standard input, or the name of a bundled example. Several of them are
one cluster if at most one has nodes. `cli_options` holds
the parsed options of the current command, by click's parameter names.
"""

from __future__ import annotations

import time
from contextlib import contextmanager
from typing import TYPE_CHECKING, Any, Final

import click

from ..models.notes import Note
from .group import reporting_early_interrupt
from .live import target_of, wants_live
from .options import Duration, options
from .stderr import is_verbose, note, observed, progress_display, status

if TYPE_CHECKING:
    from collections.abc import Iterable, Iterator, Mapping, Sequence
    from datetime import datetime

    from click.shell_completion import CompletionItem

    from ..api.clusters import Cluster
    from ..models.eviction_limits import EvictionLimits, PodSelector
    from ..models.kubernetes.kube_version import KubeVersion
    from ..models.snapshot import Snapshot
    from ..solver.options import SolveOptions

OPENB: Final = "openb"
_GROUPS_KEY: Final = "kubestow.source_groups"


def names_or_files(names: Iterable[str], incomplete: str) -> list[CompletionItem]:
    """Complete bundled names, and leave paths to the shell."""
    from click.shell_completion import CompletionItem

    matches = [CompletionItem(name) for name in names if name.startswith(incomplete)]
    return [*matches, CompletionItem(incomplete, type="file")]


def complete_instance(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Complete a bundled instance or a path."""
    from ..instances import catalogue

    return names_or_files(catalogue.names(), incomplete)


def complete_pending_pod(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Complete an instance as the first argument, and its pending pods as the second."""
    from click.shell_completion import CompletionItem

    arguments = _typed_arguments(ctx)
    if not arguments:
        return complete_instance(ctx, param, incomplete)
    snapshot = _load_for_completion(arguments[0])
    if snapshot is None:
        return []
    pending = snapshot.pending_pods
    namespace = ctx.params.get("namespace")
    if namespace is None:
        names = [pod.key for pod in pending]
    else:
        names = [pod.name for pod in pending if pod.namespace == namespace]
    return [CompletionItem(name) for name in names if name.startswith(incomplete)]


def complete_node(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[CompletionItem]:
    """Complete an instance as the first argument, and after it the nodes that are not named yet."""
    from click.shell_completion import CompletionItem

    arguments = _typed_arguments(ctx)
    if not arguments or ctx.params.get("input_format") == OPENB:
        return complete_instance(ctx, param, incomplete)
    snapshot = _load_for_completion(arguments[0])
    if snapshot is None:
        return []
    names = [node.name for node in snapshot.nodes if node.name not in arguments[1:]]
    return [CompletionItem(name) for name in names if name.startswith(incomplete)]


def _typed_arguments(ctx: click.Context) -> list[str]:
    """Return the positional arguments before the one that is being completed."""
    arguments: list[str] = []
    for param in ctx.command.params:
        if isinstance(param, click.Argument) and (value := ctx.params.get(param.name or "")):
            arguments += [value] if param.nargs == 1 else value
    return arguments


def _load_for_completion(instance: str) -> Snapshot | None:
    """Load an instance; return None for standard input or an unreadable instance."""
    from ..instances import catalogue
    from ..instances.manifests import load_snapshot
    from ..models.errors import KubestowError

    if instance == "-":
        return None
    try:
        return load_snapshot(catalogue.locate(instance))
    except KubestowError:  # reported when the command runs
        return None


def complete_kube_version(ctx: click.Context, param: click.Parameter, incomplete: str) -> list[str]:
    """Complete the supported releases; `--against` omits that of `--kube-version`."""
    from ..models.kubernetes.kube_version import KubeVersion

    current = None if param.name == "kube_version" else ctx.params.get("kube_version")
    versions = [version.value for version in KubeVersion if version != current]
    return [value for value in versions if value.startswith(incomplete)]


def stdin_once(ctx: click.Context, param: click.Parameter, value: tuple[str, ...]) -> tuple[str, ...]:
    """Refuse arguments that would read standard input twice."""
    reject_repeated_stdin(value, ctx)
    return value


def reject_repeated_stdin(paths: Sequence[str], ctx: click.Context | None = None) -> None:
    """Refuse paths that name standard input more than once."""
    if paths.count("-") > 1:
        raise click.UsageError("standard input (-) can be read only once", ctx)


def parse_now(ctx: click.Context, param: click.Parameter, value: str | None) -> datetime | None:
    """Parse ``--now`` as an RFC 3339 time."""
    from datetime import UTC, datetime

    if value is None:
        return None
    try:
        timestamp = datetime.fromisoformat(value)
        return timestamp.replace(tzinfo=UTC) if timestamp.tzinfo is None else timestamp.astimezone(UTC)
    except ValueError, OverflowError:
        raise click.BadParameter(f"'{value}' is not a time such as 2026-05-04T08:00:00Z") from None


def parse_kube_version(ctx: click.Context, param: click.Parameter, value: str | None) -> KubeVersion | None:
    """Parse the release of ``--kube-version`` or ``--against``."""
    from ..models.kubernetes.kube_version import KubeVersion

    return None if value is None else KubeVersion.parse(value, option=param.opts[0])


def parse_profiles(ctx: click.Context, param: click.Parameter, value: tuple[str, ...]) -> dict[str, str]:
    """Parse ``--scheduler-profile``."""
    pairs = [text.partition("=") for text in value]
    if not all(name for name, _, _ in pairs):
        raise click.BadParameter("the scheduler name is missing; write NAME or NAME=PROFILE")
    for text in (text for pair in pairs for text in pair[::2] if text):
        from ..instances.profiles import names_configuration

        if names_configuration(text) or "/" in text:
            remedy = f"to run a KubeSchedulerConfiguration, pass --scheduler {text}, or add it to the input"
            raise click.BadParameter(f"{text} is a file, not a name; {remedy}")
    return {name: profile or "default-scheduler" for name, _, profile in pairs}


kube_version_option = click.option(
    "--kube-version",
    metavar="VERSION",
    default="1.36",
    show_default=True,
    callback=parse_kube_version,
    shell_complete=complete_kube_version,
    help="Release: 1.33, 1.34, 1.35, 1.36, 1.37, 1.38, or a patch such as 1.36.2 (docs/releases.md).",
)
detected_version_option = click.option(
    "--kube-version",
    metavar="VERSION",
    callback=parse_kube_version,
    shell_complete=complete_kube_version,
    help="Release: 1.33, 1.34, 1.35, 1.36, 1.37, 1.38 or a patch.  [default: the cluster's, else 1.36]",
)
gates_option = click.option(
    "--feature-gates", metavar="NAME=false,...", default="", help="Set feature gates, such as Name=false."
)
profiles_option = click.option(
    "--scheduler-profile",
    "scheduler_profiles",
    metavar="NAME=PROFILE",
    multiple=True,
    callback=parse_profiles,
    help="Schedule the pods of another scheduler with this profile. May be repeated.",
)
harmless_option = click.option(
    "--assume-harmless",
    metavar="NAME",
    multiple=True,
    help="Raise no condition for this unmodelled key, field or kind (docs/limitations.md). May be repeated.",
)
input_options = options(
    click.option(
        "--now", metavar="TIME", callback=parse_now, help="Time of the round.  [default: newest in the input]"
    ),
    click.option(
        "--expand",
        is_flag=True,
        callback=lambda _ctx, _param, value: value or None,
        help="Create the missing pods of all workloads.  [default: of hand-written ones that have no pod]",
    ),
    click.option("--ignore-quotas", is_flag=True, help="Ignore the quotas of Kueue, Volcano and KAI queues."),
    harmless_option,
    gates_option,
    detected_version_option,
    profiles_option,
    click.option(
        "--format",
        "--input-format",
        "input_format",
        type=click.Choice(["manifests", OPENB]),
        default="manifests",
        show_default=True,
        help="Input format. openb takes two files, NODES.csv and PODS.csv (docs/input.md).",
    ),
    click.option(
        "--format-options",
        metavar="NAME=VALUE,...",
        default="",
        help="For openb: nodes=N, pods=N, shuffle=SEED, gpus=devices|summed, qos=true.",
    ),
)


def parse_pods(ctx: click.Context, param: click.Parameter, value: tuple[str, ...]) -> tuple[PodSelector, ...]:
    """Parse ``[NAMESPACE:]SELECTOR`` values."""
    from ..models.eviction_limits import PodSelector

    try:
        return tuple(PodSelector.parse(text) for text in value)
    except ValueError as error:
        raise click.BadParameter(str(error)) from None


limit_options = options(
    click.option("--no-evictions", is_flag=True, help="Evict no pod: the same as --max-evictions 0."),
    click.option(
        "--max-evictions",
        type=click.IntRange(min=0),
        metavar="N",
        help="Evict at most N pods in the whole round.  [default: any number]",
    ),
    click.option(
        "--max-violations",
        type=click.IntRange(min=0),
        metavar="N",
        help="Let at most N evictions violate a PodDisruptionBudget.  [default: see --disruption]",
    ),
    click.option(
        "--never-evict",
        metavar="[NAMESPACE:]SELECTOR",
        multiple=True,
        callback=parse_pods,
        help="Never evict pods that match this selector; NAMESPACE: matches a whole namespace. May be "
        "repeated.",
    ),
    click.option(
        "--disruption",
        type=click.Choice(("greedy", "any")),
        default="greedy",
        show_default=True,
        help="Let the optimum violate PDBs and evict protected pods only as far as greedy does, or freely.",
    ),
    click.option(
        "--rights",
        type=click.Choice(("full", "kube-scheduler")),
        default="full",
        show_default=True,
        help="Let the optimum make any admissible preemption, or only those that kube-scheduler makes.",
    ),
)
effort_options = options(
    click.option(
        "--time-limit",
        type=Duration(),
        metavar="DURATION",
        default=60.0,
        show_default=True,
        help="Return the best plan found in this time, such as 30, 30s or 5m. Excludes loading.",
    ),
    click.option("--workers", type=int, metavar="N", help="CPUs to use.  [default: available CPUs]"),
    click.option(
        "--seed", type=int, metavar="N", default=0, show_default=True, help="Random seed of the search."
    ),
)
work_limit_option = click.option(
    "--work-limit",
    type=float,
    metavar="UNITS",
    help="Limit the search by deterministic work instead of time, for the same plan under any load.",
)
methods_option = click.option(
    "--methods",
    metavar="NAME,...",
    help="Search with these methods only, such as cp-sat (docs/algorithms.md).  [default: all]",
)
prefer_option = click.option(
    "--prefer",
    type=click.Choice(["none", "scores", "pack", "spread"]),
    default="none",
    show_default=True,
    help="Tie-breaker among otherwise equal plans.",
)
weight_option = click.option(
    "--weight-by",
    metavar="WHAT",
    help="Weight placed pods by a resource, DeviceClass[:CAPACITY] or annotation:KEY, or count gangs.  "
    "[default: pods]",
)

search_options = options(
    effort_options,
    prefer_option,
    click.option(
        "--engine",
        type=click.Choice(["local", "dask"]),
        default="local",
        show_default=True,
        help="Solve independent components in local processes or on Dask (docs/studies.md).",
    ),
    click.option(
        "--dask",
        metavar="ADDRESS",
        help="A Dask scheduler, such as tcp://host:8786.  [default: one is started]",
    ),
    limit_options,
)
several_instances = click.argument(
    "instances",
    nargs=-1,
    metavar="[INSTANCE]...",
    callback=stdin_once,
    shell_complete=complete_instance,
)


def source_groups(arguments: Sequence[str], cli_options: Mapping[str, Any]) -> list[tuple[str, ...]]:
    """Return the sources of each cluster that the arguments name; by default the first bundled instance."""
    if wants_live(arguments, cli_options):
        return [("live",)]
    if cli_options["input_format"] == OPENB:
        if len(arguments) != 2:
            raise click.UsageError(
                f"--format openb takes two files, NODES.csv and PODS.csv, not {len(arguments)}"
            )
        return [tuple(arguments)]
    if cli_options["format_options"]:
        raise click.UsageError("--format-options requires --format openb")
    from ..instances import catalogue
    from ..instances.sources import group_sources

    # Grouping reads the sources, which a pipe allows only once.
    meta = click.get_current_context().meta
    known: dict[tuple[str, ...], list[tuple[str, ...]]] = meta.setdefault(_GROUPS_KEY, {})
    if (key := tuple(arguments)) not in known:
        known[key] = group_sources(arguments or [catalogue.DEFAULT])
    return known[key]


def require_one_cluster(arguments: Sequence[str], cli_options: Mapping[str, Any]) -> None:
    """Refuse arguments that name several clusters."""
    if len(source_groups(arguments, cli_options)) > 1:
        raise click.UsageError(
            f"{click.get_current_context().command.name} takes one INSTANCE, but several arguments have "
            "nodes; to combine them, pass their folder"
        )


def single_cluster(arguments: Sequence[str], cli_options: Mapping[str, Any]) -> tuple[Cluster, float]:
    """Load a command's only cluster, as `clusters` does."""
    require_one_cluster(arguments, cli_options)
    [loaded] = clusters(arguments, cli_options)
    return loaded


def names_one_input(arguments: Sequence[str], cli_options: Mapping[str, Any]) -> bool:
    """Whether the arguments and options select exactly one input, without falling back on the default."""
    if not arguments and not wants_live(arguments, cli_options):
        return False
    return len(source_groups(arguments, cli_options)) == 1


def clusters(arguments: Sequence[str], cli_options: Mapping[str, Any]) -> Iterator[tuple[Cluster, float]]:
    """Load each instance in turn, write its notes to stderr, and yield it with the seconds that this took."""
    from ..api.clusters import live, load, openb, weighted

    load_options = {name: cli_options[name] for name in ("kube_version", "now", "expand", "feature_gates")}
    load_options["scheduler_profiles"] = cli_options.get("scheduler_profiles")
    scheduler = cli_options.get("own_scheduler")
    needs_documents = bool(scheduler and scheduler.is_binary)
    for sources in source_groups(arguments, cli_options):
        start = time.monotonic()
        with progress_display() as progress:
            if wants_live(arguments, cli_options):
                target = target_of(cli_options)
                cluster = live(
                    context=target.context,
                    kubeconfig=target.kubeconfig,
                    kinds=target.kinds,
                    annotations=_annotations(cli_options),
                    **load_options,
                    watch=progress.watch,
                )
            elif cli_options["input_format"] == OPENB:
                settings = {name: cli_options[name] for name in ("kube_version", "now", "feature_gates")}
                cluster = openb(arguments, cli_options["format_options"], **settings, watch=progress.watch)
            else:
                cluster = load(sources, **load_options, watch=progress.watch, keep_documents=needs_documents)
        if scheduler:
            from ..api.regressions import served_by

            cluster = served_by(cluster, scheduler, scheduler.timeout)
        if cli_options.get("ignore_quotas"):
            cluster = cluster.without_quotas()
        if harmless := cli_options.get("assume_harmless"):
            cluster = cluster.assuming_harmless(*harmless)
        write_notes(cluster.name, cluster.notes)
        log_loaded(cluster.snapshot)
        yield weighted(cluster, cli_options.get("weight_by")), time.monotonic() - start


def _annotations(cli_options: Mapping[str, Any]) -> list[str]:
    """Return the annotations that `--weight-by` and `--price` name."""
    weight = (cli_options.get("weight_by") or "").partition("annotation:")[2]
    return [key for key in (weight, cli_options.get("price")) if key]


@contextmanager
def operation(
    arguments: Sequence[str], cli_options: Mapping[str, Any]
) -> Iterator[tuple[Cluster, dict[str, Any]]]:
    """Load a command's only instance; yield it with the search and progress keywords for the API."""
    search = search_keywords(cli_options)
    with reporting_early_interrupt():
        cluster, load_seconds = single_cluster(arguments, cli_options)
        with observed(load_seconds) as progress:
            yield cluster, {**search, "progress": progress}


def log_loaded(snapshot: Snapshot) -> None:
    """With --verbose, log the object counts of the input."""
    if is_verbose():
        from ..reports.terminal.verbose_log import describe_input

        status(describe_input(snapshot))


def write_notes(name: str, notes: Iterable[str], *, waits: bool = False) -> None:
    """Write an input's notes to stderr; `waits` is as in `note`."""
    for line in notes:
        note(Note.of(line).with_source(name), waits=waits)


def limits_of(cli_options: Mapping[str, Any]) -> EvictionLimits:
    """Read the limits on evictions."""
    from ..models.eviction_limits import EvictionLimits

    evictions = cli_options["max_evictions"]
    if cli_options["no_evictions"]:
        if evictions:
            raise click.UsageError(f"--no-evictions and --max-evictions {evictions} cannot be combined")
        evictions = 0
    return EvictionLimits(
        evictions, *(cli_options[name] for name in ("max_violations", "never_evict", "rights", "disruption"))
    )


def search_keywords(cli_options: Mapping[str, Any]) -> dict[str, Any]:
    """Return the search options as keywords for the API, validated here so that errors name flags."""
    from ..api.search import TYPES

    search = read_search_options(cli_options)
    return {name: getattr(search, name) for name in TYPES}


def read_search_options(cli_options: Mapping[str, Any]) -> SolveOptions:
    """Read the search options that a command has."""
    from ..api.search import usable_options

    given = {
        name: cli_options.get(name)
        for name in ("time_limit", "work_limit", "workers", "seed", "prefer", "engine", "dask", "methods")
    }
    given["limits"] = limits_of(cli_options) if "max_evictions" in cli_options else None
    return usable_options({name: value for name, value in given.items() if value is not None})
