"""Read and write a study folder, which holds a manifest and a *part* file for each finished run.

::

    DIR/study.json            the study, its versions, and the ids of all its runs in order
    DIR/runs/<id>.parquet     all rows of one finished run
    DIR/runs/all-<n>.parquet  runs of earlier sessions, compacted into one file

A part is safely on disk before its run is reported. If the process is killed during compaction, a run may be
left in two files. The copies are identical, and the later one is used.
"""

from __future__ import annotations

from contextlib import contextmanager
from pathlib import Path
from typing import TYPE_CHECKING, Any, Final, NamedTuple, cast

import orjson

from ..models.errors import InputError, KubestowError
from ..models.results.study import ERROR
from ..runtime.output_file import remove_drafts, write_file
from .parts import Format, decode, encode, require

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping, Sequence

    from ..models.inputs.study_file import StudyFile
    from ..models.plan import Disruption
    from ..models.results.study_row import StudyRow
    from .plan import Run

MANIFEST: Final = "study.json"
_RUNS: Final = "runs"
_COMPACTED: Final = "all-"
_LAYOUT: Final = 1
"""The version of the folder's layout."""

LOCK: Final = ".lock"


class StudyContents(NamedTuple):
    """The finished runs of a study, from a folder or from memory; the fields are as in `StudyFolder`."""

    name: str
    planned: Sequence[str]
    versions: Mapping[str, str]
    weights: Mapping[str, str]
    rows: Mapping[str, Sequence[StudyRow]]
    control: Mapping[str, object] = {}

    def rows_in_plan_order(self) -> list[StudyRow]:
        """Return the rows of all runs of the study that are done, in the order of its plan."""
        return [row for run in self.planned for row in self.rows.get(run, ())]


class StudyFolder:
    """Read access to a study folder.

    Parameters
    ----------
    path : str or Path

    Raises
    ------
    InputError
        If it holds no study.
    """

    def __init__(self, path: str | Path) -> None:
        self.path = Path(path)
        self.manifest = _manifest(self.path)
        if self.manifest is None:
            raise InputError(str(path), "", "", f"is not a study folder: there is no {MANIFEST}")
        self.row_format = cast("Format", self.manifest["rows"])  # "parquet" or "csv"

    @property
    def name(self) -> str:
        """The study's name."""
        return str(self._stored_manifest["study"].get("name") or self.path.name)

    @property
    def planned(self) -> list[str]:
        """The ids of all runs of the study, in order."""
        return list(self._stored_manifest["runs"])

    @property
    def versions(self) -> dict[str, str]:
        """The versions that last wrote the folder. Each row also records its own."""
        return dict(self._stored_manifest["versions"])

    @property
    def weights(self) -> dict[str, str]:
        """The `weightBy` of each variant."""
        return {
            each["name"]: each.get("weightBy", "pods")
            for each in self._stored_manifest["study"].get("variants", ())
        }

    @property
    def _stored_manifest(self) -> dict[str, Any]:
        assert self.manifest is not None
        return self.manifest

    def rows(self) -> dict[str, list[StudyRow]]:
        """Return the rows of each finished run by id, including runs no longer in the study.

        Raises
        ------
        InputError
            If a part cannot be read.
        """
        while True:
            rows_by_run: dict[str, list[StudyRow]] = {}
            try:
                for part in self._parts():
                    rows_by_run |= self._read_part(part)
            except FileNotFoundError:
                continue  # a writer has compacted the parts meanwhile
            return rows_by_run

    def _read_part(self, part: Path) -> dict[str, list[StudyRow]]:
        rows_by_run: dict[str, list[StudyRow]] = {}
        try:
            for row in decode(part.read_bytes(), self.row_format):
                rows_by_run.setdefault(row.run, []).append(row)
        except OSError as error:
            if isinstance(error, FileNotFoundError) and not part.is_symlink():
                raise  # `rows` lists the parts again; a dangling link would be listed for ever
            raise InputError(str(part), "", "", f"cannot be read: {error.strerror}") from None
        except ValueError as error:
            raise InputError(str(part), "", "", f"is not a valid study file: {error}") from None
        return rows_by_run

    def rows_in_plan_order(self) -> list[StudyRow]:
        """Return the rows of all runs of the study that are done, in the order of its plan."""
        return self.contents().rows_in_plan_order()

    def contents(self) -> StudyContents:
        """Read the folder's current contents."""
        control = self._stored_manifest["study"].get("control", {})
        return StudyContents(self.name, self.planned, self.versions, self.weights, self.rows(), control)

    def _parts(self) -> list[Path]:
        """Return the part files: compacted ones first, oldest first."""
        files = list((self.path / _RUNS).glob(f"[!.]*.{self.row_format}"))
        compacted = [file for file in files if file.name.startswith(_COMPACTED)]
        return [*sorted(compacted, key=_compaction_number), *sorted(set(files) - set(compacted))]


class StudyWriter(StudyFolder):
    """Write access to a study folder; `writing` opens one."""

    def add(self, rows: Sequence[StudyRow]) -> None:
        """Save a run durably.

        Raises
        ------
        KubestowError
            If it cannot be written.
        """
        write_file(self.path / _RUNS / f"{rows[0].run}.{self.row_format}", encode(rows, self.row_format))

    def compact(self) -> None:
        """Merge all parts into one file. If this is interrupted, some runs may be stored twice."""
        parts = self._parts()
        if len(parts) < 2:
            return
        number = 1 + max(
            (_compaction_number(part) for part in parts if part.name.startswith(_COMPACTED)), default=0
        )
        rows = [row for run in self.rows().values() for row in run]
        write_file(
            self.path / _RUNS / f"{_COMPACTED}{number:06d}.{self.row_format}", encode(rows, self.row_format)
        )
        for part in parts:
            part.unlink()

    def done(self, *, errors: bool) -> set[str]:
        """Return the ids of the finished runs, including failed ones if `errors` is set."""
        return {
            run for run, rows in self.rows().items() if errors or not any(row.status == ERROR for row in rows)
        }


@contextmanager
def writing(
    path: str | Path,
    study: StudyFile,
    runs: Sequence[Run],
    row_format: Format,
    versions: Mapping[str, str],
    *,
    resume: bool = False,
) -> Iterator[StudyWriter]:
    """Lock and open a new or existing study folder.

    An edited study continues in the same folder and keeps its unchanged runs.

    Parameters
    ----------
    resume : bool
        Require an existing study, and accept one started by other versions.

    Raises
    ------
    KubestowError
        If the folder holds other files, is locked, or was started with other versions or another format.
    """
    directory = Path(path)
    require(row_format)
    if resume and _manifest(directory) is None:
        raise KubestowError(f"{path}: there is no study to resume")
    try:
        (directory / _RUNS).mkdir(parents=True, exist_ok=True)
    except OSError as error:
        raise KubestowError(f"{path}: cannot be used as a study folder: {error.strerror}") from None
    with locked(directory):
        remove_drafts(directory)
        remove_drafts(directory / _RUNS)
        stored = _manifest(directory)
        if stored is None:
            _reject_unrelated_files(directory)
        else:
            _reject_incompatible(directory, stored, row_format, {} if resume else versions)
        manifest = {
            "layout": _LAYOUT,
            "rows": row_format,
            "detectsRelease": uses_release_detection(directory),
            "versions": dict(versions),
            "study": _study_document(study),
            "runs": [run.id for run in runs],
        }
        write_file(directory / MANIFEST, orjson.dumps(manifest, option=orjson.OPT_INDENT_2))
        folder = StudyWriter(directory)
        folder.compact()
        yield folder
        folder.compact()


def _study_document(study: StudyFile) -> dict[str, Any]:
    """Return a study as JSON, without a `kubeVersion` in the variants that do not set one.

    Such a variant takes the release from each instance, so storing the field's default would be wrong.
    """
    document = study.model_dump(mode="json", by_alias=True)
    for variant, stored in zip(study.variants, document["variants"], strict=True):
        if "kube_version" not in variant.model_fields_set:
            stored.pop("kubeVersion", None)
    return document


def uses_release_detection(path: str | Path) -> bool:
    """Whether a variant without `kubeVersion` takes the Kubernetes release from each instance.

    In a folder without `detectsRelease`, it uses the default release instead.
    """
    stored = _manifest(Path(path)) if Path(path).is_dir() else None
    return stored is None or bool(stored.get("detectsRelease"))


def uses_warm_start(path: str | Path) -> bool:
    """Whether a study without `warmStart` has it. It is part of the run ids, so a folder keeps its own."""
    stored = _manifest(Path(path)) if Path(path).is_dir() else None
    return stored is None or bool(stored["study"].get("warmStart"))


def with_disruption(study: StudyFile, path: str | Path | None, default: Disruption = "greedy") -> StudyFile:
    """Give each variant without `disruption` the default, or `any` if all runs of its folder have that.

    A folder that records no setting was filled without default limits.
    """
    stored = _manifest(Path(path)) if path is not None and Path(path).is_dir() else None
    if stored and all(each.get("disruption") != "greedy" for each in stored["study"].get("variants", ())):
        default = "any"
    variants = (each.model_copy(update={"disruption": each.disruption or default}) for each in study.variants)
    return study.model_copy(update={"variants": tuple(variants)})


def _manifest(path: Path) -> dict[str, Any] | None:
    file = path / MANIFEST
    try:
        manifest = orjson.loads(file.read_bytes())
    except FileNotFoundError:
        return None
    except OSError as error:
        raise InputError(str(file), "", "", f"cannot be read: {error.strerror}") from None
    except orjson.JSONDecodeError as error:
        raise InputError(str(file), "", "", f"is not JSON: {error}") from None
    if not isinstance(manifest, dict) or manifest.get("layout") != _LAYOUT:
        raise InputError(
            str(file), "", "layout", f"must be {_LAYOUT}; check that kubestow created this folder"
        )
    return manifest


def _reject_unrelated_files(directory: Path) -> None:
    unrelated = [entry.name for entry in directory.iterdir() if entry.name not in (LOCK, _RUNS)]
    unrelated += [f"{_RUNS}/{entry.name}" for entry in (directory / _RUNS).iterdir()]
    if unrelated:
        raise KubestowError(f"{directory}: contains {min(unrelated)} but no study; use a new folder")


def _reject_incompatible(
    directory: Path, stored: Mapping[str, Any], row_format: Format, versions: Mapping[str, str]
) -> None:
    if stored["rows"] != row_format:
        raise KubestowError(f"{directory}: was started with --rows {stored['rows']}")
    for name, version in versions.items():
        if stored["versions"].get(name) != version:
            previous = f"{name} {stored['versions'].get(name)}"
            raise KubestowError(
                f"{directory}: was started with {previous}, this is {version}; "
                "--resume continues it with both"
            )


def _compaction_number(part: Path) -> int:
    digits = part.name.removeprefix(_COMPACTED).partition(".")[0]
    return int(digits) if digits.isdigit() else 0


@contextmanager
def locked(folder: Path) -> Iterator[None]:
    """Lock a folder until the block or the process ends.

    The lock is a POSIX file lock, so a crash releases it.

    Child processes do not inherit the lock, so an orphaned worker does not keep it.

    Raises
    ------
    KubestowError
        If another process holds the lock, or the system has no POSIX locks.
    """
    try:
        import fcntl
    except ImportError:
        raise KubestowError("--into requires POSIX file locks") from None
    with (folder / LOCK).open("a") as file:
        try:
            fcntl.lockf(file, fcntl.LOCK_EX | fcntl.LOCK_NB)
        except BlockingIOError:
            raise KubestowError(f"{folder}: another process is writing this study") from None
        except OSError as error:
            raise KubestowError(f"{folder}: cannot be locked: {error.strerror}") from None
        yield
