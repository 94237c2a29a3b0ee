"""The ClusterRoles and dump commands in the manual, from the kinds that a live read lists.

To update them:

    PYTHONPATH=tests python -m support.docs.cluster_role
"""

import re
from collections import defaultdict
from textwrap import fill, indent

from kubestow.instances.dump import DUMP_TO_FILE, REQUESTED_KINDS
from support.paths import ROOT

PAGES = (ROOT / "docs/live.md", ROOT / "docs/deploy/exporter.yaml")


def rules():
    by_group = defaultdict(list)
    for kind in REQUESTED_KINDS:
        by_group[kind.group].append(kind.resource)
    lines = []
    for group, resources in by_group.items():
        listed = fill(f"  resources: [{', '.join(resources)}]", width=105, subsequent_indent="    ")
        lines += [f'- apiGroups: ["{group}"]', listed, "  verbs: [list]"]
    return "\n".join(["rules:", *lines, ""])


def updated_page(page):
    """Return a page with the rules of its ClusterRole up to date."""
    return re.sub(r"(?m)^rules:\n(?:[- ] .*\n)+", rules(), page, count=1)


if __name__ == "__main__":
    for path in PAGES:
        path.write_text(updated_page(path.read_text(encoding="utf-8")), encoding="utf-8")
    path, commands = ROOT / "docs/input.md", "".join(indent(f"{line}\n", "    ") for line in DUMP_TO_FILE)
    page = re.sub(
        r"(?m)^    kubectl get.*\n(?:^    .*\n)*", lambda _: commands, path.read_text(encoding="utf-8")
    )
    path.write_text(page, encoding="utf-8")
