"""The support tables in docs/reference/support.md.

To update them:

    PYTHONPATH=tests python -m support.docs.support_table --write
"""

from kubestow.models.ecosystem.platform_tables import KUBERNETES, KUBERNETES_KINDS
from kubestow.models.ecosystem.projects import PROJECTS
from support.docs.marked_page import replace_between_marks, run_generator
from support.paths import ROOT

PAGE = ROOT / "docs/reference/support.md"
MARK = "support"
HEADINGS = {
    "unmodelled": "Conditional if set",
    "partial": "Conditional in some states",
    "evictions": "Conditional in evictions",
    "purchases": "Conditional in purchases",
    "simulations": "Conditional in simulations",
}


def project_names(project, level):
    """Group a project's names of one level of support: fields by kind, keys by prefix, then kinds."""
    groups = {kind.partition(".")[0]: names.listed(level) for kind, names in project.fields.items()}

    # Fields that all kinds have, perhaps below a prefix, are listed once.
    def is_covered(path, others):
        return path in others or path.partition(".")[2] in others

    first = next(iter(groups.values()), [])
    common = [p for p in first if all(any(is_covered(q, [p]) for q in paths) for paths in groups.values())]
    if len(groups) > 1:
        groups = {"Every kind": common} | {
            k: [p for p in v if not is_covered(p, common)] for k, v in groups.items()
        }
    for key in project.keys.listed(level):
        prefix, slash, name = key.rpartition("/")
        groups.setdefault(f"Keys under `{prefix}/`" if slash else "Keys", []).append(name)
    return groups | {"Kinds": project.kinds.listed(level)}


def lists(groups_by_level):
    """Yield the lines of a list for each level of support that has names."""
    for level, groups in groups_by_level.items():
        if items := [f"- {title}: `{'`, `'.join(names)}`" for title, names in groups.items() if names]:
            yield from (f"{HEADINGS[level]}:", "", *items, "")


def sections():
    lines = ["", f"## Kubernetes {KUBERNETES_KINDS.version}", ""]
    lines += lists({level: {"Fields": KUBERNETES.listed(level)} for level in HEADINGS})
    for project in (item for item in PROJECTS if item is not KUBERNETES_KINDS):
        levels = [
            level
            for names in (*project.fields.values(), project.keys, project.kinds)
            for level in names.support.values()
        ]
        lines += [f"## {project.name} {project.version}".strip(), ""]
        if "modelled" in levels or "harmless" in levels:
            lines += [
                f"Modelled names: {levels.count('modelled')}. Harmless: {levels.count('harmless')}.",
                "",
            ]
        lines += lists({level: project_names(project, level) for level in HEADINGS})
    return "\n".join([*lines, ""])


def updated_page(page):
    """Return the page with its tables up to date."""
    return replace_between_marks(page, MARK, sections())


if __name__ == "__main__":
    run_generator(PAGE, __doc__.partition("\n")[0], updated_page)
