"""Assemble a self-contained HTML page from its data, template, style sheet and scripts.

A content security policy blocks all requests and allows only the embedded scripts, by hash. Jinja escapes all
text, and scripts never insert it as markup.
"""

from __future__ import annotations

import base64
import hashlib
import shlex
from functools import cache
from importlib.resources import files
from itertools import groupby
from typing import TYPE_CHECKING, Any, Final

import jinja2
import orjson
from markupsafe import Markup

from ... import __version__
from ...models.extensions import differing_rules
from ...models.moves import conditions_to_accept
from ...models.results.execution import MoveAnswer
from ..changes.execution import to_apply
from ..rounds.conditions import condition_text
from ..rounds.verdict import loss_lines, variant_lines
from ..simulation import outcome_rows
from ..studies.summary import conclusion as study_conclusion
from ..studies.tables import conclusion as statistics_conclusion
from ..studies.tables import tables
from .answers import (
    cause_tables,
    conclusion,
    evictions,
    headlines,
    nominations,
    other_decisions,
    running_tables,
    search_progress,
    source_of,
    tier_rows,
    unscheduled_groups,
)
from .changes import headline_and_blocks
from .cluster import BEFORE, cluster_data, cluster_of_plans, states_of, totals
from .pools import pool_summary
from .rules import budget_rows, groups_and_devices, spread_rows
from .timeline import event_rows

if TYPE_CHECKING:
    from collections.abc import Mapping

    from ...models.results.study import Study
    from ...models.results.study_report import StudyReport
    from ...models.snapshot import Snapshot
    from ...outcomes.outcome import SolvedRound
    from .reading import ChangeAnswer, Rounds, Simulated
    from .timeline import Timeline

_FOLDER: Final = files(__package__)

_SCRIPTS: Final = {
    "round": ("round.js", "map.js", "detail.js"),
    "study": ("study.js",),
    "simulation": (),
    "statistics": (),
    "changes": (),
}
"""The scripts that follow `report.js`, by kind of page."""

_CHART_SCRIPTS: Final = {"round": "progress.js", "simulation": "simulation.js"}
"""Further scripts for pages with charts."""


def round_page(
    rounds: Rounds,
    solved: Mapping[str, SolvedRound] | None = None,
    key: str | None = None,
    whys: Mapping[str, str] | None = None,
    source: str = "",
) -> str:
    """Return the page of one round's plans.

    Parameters
    ----------
    rounds : Rounds
        The plans of one round, by scheduler.
    solved : mapping of SolvedRound, optional
        The same plans on their instance; without it the page has no capacities, constraints and budgets.
    key : str, optional
        The node label whose values are the racks.
    whys : mapping of str, optional
        The `explain --why` headline of each pod (`whys.read_whys`).
    source : str, optional
        The arguments that load the instance in suggested commands; by default its recorded name.
    """
    plans = rounds.plans
    rules = differing_rules(rounds.extensions)
    unchecked = [f"not checked: the claims that depend on {', '.join(rules)}"] if rules else []
    data: dict[str, Any] = {
        "kind": "round",
        "plans": list(plans),
        "evictions": evictions(plans),
        "nominations": nominations(plans),
        "leftOut": unscheduled_groups(plans, whys),
        "progress": search_progress(plans),
        **other_decisions(plans),
    }
    variables: dict[str, Any] = {
        "title": rounds.instance,
        "headlines": headlines(rounds),
        "conclusion": conclusion(rounds),
        "variants": variant_lines(rounds.comparison) if rounds.comparison else [],
        "drawbacks": loss_lines(rounds.comparison) if rounds.comparison else [],
        "tables": [*running_tables(rounds), *cause_tables(plans, source or source_of(rounds.instance))],
        "tiers": tier_rows(rounds),
        "notes": [*rounds.notes, *unchecked],
        "extensions": rounds.extensions,
    }
    if solved is None:
        data |= cluster_of_plans(plans)
    else:
        cluster = next(iter(solved.values())).cluster
        states = states_of(solved)
        topology_data = groups_and_devices(solved, key)
        data |= cluster_data(cluster, states, topology_data["key"])
        data |= {"podGroups": topology_data["groups"], "devices": topology_data["devices"]}
        variables |= {
            "pools": pool_summary(cluster, states),
            "totals": totals(cluster, states),
            # Two releases may evaluate constraints differently.
            "spread": [] if rounds.upgrade else spread_rows(cluster, states),
            "budgets": budget_rows(cluster, plans),
        }
    charts = bool(data["progress"])
    return _page(
        "round.html.j2",
        data,
        variables,
        charts=charts,
        states=[BEFORE, *plans],
        has_instance=solved is not None,
    )


def changes_page(answer: ChangeAnswer, snapshot: Snapshot | None = None, file: str = "-") -> str:
    """Return the page of a drain, rebalancing, purchase, consolidation or what-if answer in `file`."""
    (title, *lines), body = headline_and_blocks(answer, snapshot)
    how = "pipe this answer into" if file == "-" else "run"
    if isinstance(answer, MoveAnswer) and answer.execution:  # a page knows the answer's file
        command = answer.execution.command.replace("ANSWER.json", shlex.quote(file))
        first = "check the conditions, then " if conditions_to_accept(answer.conditions) else ""
        apply = f"To apply, {first}{how}: {command}"
        in_terminal = to_apply(answer, answer.execution.command)
        lines = [apply if line == in_terminal else line for line in lines]
        body = [apply if block == in_terminal else block for block in body]
    variables = {
        "title": title,
        "conclusion": lines[0] if lines else "",
        "lines": lines[1:],
        "notes": answer.notes or (),
        "extensions": answer.extensions,
        # Pairs of (is text, blocks). The template puts consecutive lines of text on one card.
        "body": groupby(body, lambda block: isinstance(block, str)),
    }
    return _page("changes.html.j2", {"kind": "changes"}, variables, has_instance=snapshot is not None)


def study_page(study: Study) -> str:
    """Return the page of a study."""
    variables = {"title": "Study", "conclusion": study_conclusion(study), "extensions": study.extensions}
    rows = [item.model_dump(by_alias=True) for item in study.instances]
    return _page("study.html.j2", {"kind": "study", "instances": rows}, variables)


def statistics_page(report: StudyReport, figures: Mapping[str, bytes], table: str | None = None) -> str:
    """Return the page of a study's statistics, or of one `table`.

    Parameters
    ----------
    report : StudyReport
    figures : mapping
        SVG by title.
    """
    images = {title: base64.b64encode(image).decode() for title, image in figures.items()}
    variables = {
        "title": report.study,
        "conclusion": statistics_conclusion(report),
        "tables": tables(report, table),
        "images": images,
        "extensions": report.extensions,
    }
    return _page("statistics.html.j2", {"kind": "statistics"}, variables)


def simulation_page(simulated: Simulated, timelines: Mapping[str, Timeline] | None = None) -> str:
    """Return the page of a simulation, with charts if its log is given."""
    runs = {name: run.model_dump(by_alias=True) for name, run in simulated.runs.items()}
    timelines = timelines or {}
    series = {name: timeline.document() for name, timeline in timelines.items()}
    notes = list(dict.fromkeys(note for run in simulated.runs.values() for note in run.notes))
    variables = {
        "title": simulated.scenario,
        "conclusion": simulated.title or "",
        "rows": outcome_rows(runs),
        "events": event_rows(timelines),
        "runs": list(runs),
        "seconds": simulated.seconds,
        "seed": simulated.seed,
        "extensions": simulated.extensions,
        "notes": [*(f"conditional: {condition_text(item)}" for item in simulated.conditions), *notes],
    }
    charts = bool(series)
    return _page("simulation.html.j2", {"kind": "simulation", "timelines": series}, variables, charts=charts)


def _page(
    template: str,
    data: Mapping[str, Any],
    variables: Mapping[str, Any],
    *,
    charts: bool = False,
    **extra_variables: Any,
) -> str:
    """Render a template. `data` is embedded as JSON for the scripts; the variables are for the template."""
    kind = data["kind"]
    names = ("report.css", "report.js", *_SCRIPTS[kind])
    if charts:
        names = (*names, "charts.js", _CHART_SCRIPTS[kind])
    styles = [_read_asset(name) for name in names if name.endswith(".css")]
    scripts = [_read_asset(name) for name in names if name.endswith(".js")]
    return (
        _environment()
        .get_template(template)
        .render(
            data=data,
            styles=[Markup(style) for style in styles],
            scripts=[Markup(script) for script in scripts],
            hashes=[_hash(script) for script in scripts],
            version=__version__,
            **variables,
            **extra_variables,
        )
    )


@cache
def _environment() -> jinja2.Environment:
    environment = jinja2.Environment(
        loader=jinja2.FunctionLoader(_read_asset),
        autoescape=True,
        undefined=jinja2.StrictUndefined,
        trim_blocks=True,
        lstrip_blocks=True,
    )
    environment.policies["json.dumps_function"] = _dumps
    environment.policies["json.dumps_kwargs"] = {}
    return environment


def _read_asset(name: str) -> str:
    return _FOLDER.joinpath(name).read_text(encoding="utf-8")


def _dumps(value: Any) -> str:
    return orjson.dumps(value).decode()


def _hash(script: str) -> str:
    return base64.b64encode(hashlib.sha256(script.encode()).digest()).decode()
