# SPDX-License-Identifier: BSD-3-Clause
"""Keeps the results of tests in ~/.cache/torc/results/TREE, with one file for each step of a job.

TREE is git's hash of the sources as they are on disk, with all uncommitted changes. In a clean
checkout it equals `git rev-parse HEAD^{tree}`. So a result never counts for other sources than
those that were tested, and it counts in every clone that has them.
"""
import contextlib
import json
import os
import re
import shutil
import subprocess
import tempfile
from pathlib import Path
from typing import NamedTuple

Result = tuple[str, str]  # passed, failed, skipped or missing, and why
Results = dict[str, Result]  # of one step, by the names of its tests
MISSING = "missing", ""
RESULTS = Path(os.environ.get("XDG_CACHE_HOME") or Path.home() / ".cache") / "torc/results"


class Times(NamedTuple):
    """What a step has cost, in seconds."""
    elapsed: float  # from the end of the previous step to its own end
    background: float  # processor time of its build or its check


def tree_hash(root: Path) -> str | None:
    """None if git is not installed. It writes nothing into a clone's .git, and works in a tarball too."""
    if not shutil.which("git"):
        return None
    with tempfile.TemporaryDirectory() as folder:
        def git(*arguments: str, names: bytes = b"") -> bytes:
            own = {"GIT_DIR": folder, "GIT_WORK_TREE": str(root), "GIT_INDEX_FILE": f"{folder}/index"}
            return subprocess.check_output(["git", *arguments], input=names, cwd=root, env=os.environ | own)

        git("init", "--quiet")
        git("update-index", "--add", "--info-only", "-z", "--stdin",
            names=git("ls-files", "-z", "--others", "--exclude-standard"))
        return git("write-tree", "--missing-ok").decode().strip()


class Record:
    def __init__(self, root: Path) -> None:
        self.root = root
        self.tree = tree_hash(root)
        self.has_changed = False

    def __str__(self) -> str:
        if self.tree is None:
            return "results are not recorded, since git was not installed"
        if self.has_changed:
            return f"the sources changed during this run, so only earlier results are recorded for tree {self.tree}"
        return f"tree {self.tree}"

    def path(self, title: str) -> Path:
        return RESULTS / str(self.tree) / (re.sub(r"\W+", "-", title) + ".json")

    def read(self, title: str) -> Results:
        """A file that a crash has cut short counts as no result."""
        with contextlib.suppress(FileNotFoundError, ValueError):
            recorded = json.loads(self.path(title).read_text(encoding="utf-8"))
            return {name: (outcome, why) for name, (outcome, why) in recorded.items()}
        return {"": MISSING}

    def times(self, title: str) -> Times | None:
        """Those of the last run of that step."""
        with contextlib.suppress(FileNotFoundError, ValueError):
            elapsed, background = self.path(title).with_suffix(".seconds").read_text(encoding="ascii").split()
            return Times(float(elapsed), float(background))
        return None

    def write(self, title: str, results: Results, times: Times) -> None:
        self.has_changed = self.has_changed or tree_hash(self.root) != self.tree
        if self.tree is not None and not self.has_changed:
            self.path(title).parent.mkdir(parents=True, exist_ok=True)
            self.path(title).write_text(json.dumps(results, indent=1), encoding="utf-8")
            self.path(title).with_suffix(".seconds").write_text("{:.1f} {:.1f}".format(*times), encoding="ascii")
