"""Run the steps of the Containerfile without a container: `make container-test`.

No base image is needed. Each stage gets its own folder and virtual environment: COPY copies into that folder,
and RUN uses a shell with the environment's Python first on its PATH. Paths in the image are mapped into the
folder, and `useradd` is replaced by a no-op.
"""

import re
import shlex
import shutil
import subprocess
import sys
import tempfile
from dataclasses import dataclass, field
from pathlib import Path

from support.paths import ROOT

FILE = ROOT / "Containerfile"
PATHS = ("/src", "/wheels", "/tmp")
# Succeeds only if both kernels are in the cache: a miss returns None.
LOAD_KERNELS = (
    "from kubestow.solver.kernel.compiler import load_kernel, relaxation, search; "
    "from kubestow.runtime.deadline import Deadline; "
    "assert all(load_kernel(module, Deadline.after(60)) for module in (search, relaxation))"
)


@dataclass
class Stage:
    """A build stage: its base image, its name and its instructions."""

    image: str
    name: str
    steps: list[tuple[str, str]] = field(default_factory=list)

    @property
    def environment(self) -> dict[str, str]:
        """The variables that its ENV instructions set, one each."""
        return dict(rest.split("=", 1) for instruction, rest in self.steps if instruction == "ENV")


def stages(text: str) -> list[Stage]:
    """Parse the syntax that our Containerfile uses: comments, continuations and instructions."""
    lines = [line for line in text.splitlines() if line.strip() and not line.startswith("#")]
    joined = "\n".join(lines).replace("\\\n", " ").splitlines()
    parsed: list[Stage] = []
    for line in joined:
        instruction, _, rest = line.partition(" ")
        if instruction == "FROM":
            image, _, name = rest.partition(" AS ")
            parsed.append(Stage(image, name or str(len(parsed))))
        else:
            parsed[-1].steps.append((instruction, rest.strip()))
    return parsed


def run_stages(folder: Path) -> Path:
    """Run all stages below a folder, and return the last stage's bin directory."""
    roots: dict[str, Path] = {}
    for stage in stages(FILE.read_text()):
        root = roots[stage.name] = folder / stage.name
        for path in PATHS:
            (root / path[1:]).mkdir(parents=True)
        subprocess.run([sys.executable, "-m", "venv", root / "env"], check=True)
        useradd = root / "env/bin/useradd"
        useradd.write_text("#!/bin/sh\n")
        useradd.chmod(0o755)
        workdir = root
        for instruction, rest in stage.steps:
            print(f"{stage.name}: {instruction} {rest}", flush=True)
            if instruction == "WORKDIR":
                workdir = root / rest[1:]
            elif instruction == "COPY":
                _copy(rest, roots, root, workdir)
            elif instruction == "RUN":
                _run(rest, root, workdir, stage.environment)
    return root / "env/bin"


def _copy(arguments: str, roots: dict[str, Path], root: Path, workdir: Path) -> None:
    *options, source, target = shlex.split(arguments)
    destination = workdir if target == "." else root / target[1:]
    if options:
        [option] = options
        shutil.copytree(roots[option.removeprefix("--from=")] / source[1:], destination, dirs_exist_ok=True)
    elif source == ".":
        ignored = [line.removeprefix("**/") for line in (ROOT / ".dockerignore").read_text().split()]
        shutil.copytree(ROOT, destination, ignore=shutil.ignore_patterns(*ignored), dirs_exist_ok=True)
    else:
        shutil.copy(ROOT / source, destination)


def _run(arguments: str, root: Path, workdir: Path, variables: dict[str, str]) -> None:
    image_paths = "|".join(PATHS)
    arguments = re.sub(rf"(?<![\w./])(?=({image_paths})\b)", str(root), arguments)
    environment = {**variables, "PATH": f"{root}/env/bin:/usr/bin:/bin", "HOME": str(root)}
    subprocess.run(["/bin/sh", "-ec", arguments], cwd=workdir, env=environment, check=True)


def main() -> None:
    """Run the stages, then smoke-test the installation."""
    with tempfile.TemporaryDirectory() as folder:
        programs = run_stages(Path(folder))
        environment = {**stages(FILE.read_text())[-1].environment, "PATH": f"{programs}:/bin"}
        for line in (
            f"python -c '{LOAD_KERNELS}'",
            "kubestow --version",
            "kubestow compare",
            "kubestow compare -o json > plan.json",
            "kubestow report plan.json --instance none -o page.html",
            "printf 'instances: [guard-service]' > study.yaml",
            "kubestow study study.yaml --into results",
            "python -c 'import distributed, msgpack, prometheus_client'",
        ):
            print(line, flush=True)
            subprocess.run(["/bin/sh", "-ec", line], cwd=folder, env=environment, check=True)


if __name__ == "__main__":
    main()
