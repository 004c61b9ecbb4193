# SPDX-License-Identifier: BSD-3-Clause
"""Configures the builds of jobs.py, and reads which tests they have."""
import functools
import json
import os
import shlex
import shutil
import subprocess
from dataclasses import dataclass
from pathlib import Path

from jobs import PACKAGE, RELEASE, Build

ROOT = Path(__file__).resolve().parents[2]


class Failed(Exception):
    """A build failed. The text is the end of its output."""


@dataclass
class Test:
    name: str
    suites: set[str]
    command: list[str]
    needs: list[str]  # targets of ninja


def quietly(command: list[str], tree: Path, **variables: str) -> None:
    # ccache reuses objects of any checkout. In its depend mode it does not preprocess a new file twice.
    cache = {"CCACHE_BASEDIR": str(tree), "CCACHE_NOHASHDIR": "1", "CCACHE_DEPEND": "1", "CCACHE_NOCOMPRESS": "1"}
    done = subprocess.run(command, cwd=tree, env=os.environ | cache | variables, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, text=True, errors="replace", check=False)
    if done.returncode != 0:
        lines = [line[:300] for line in done.stdout.splitlines() if not line.startswith("[")]
        raise Failed("\n".join(lines[-60:]))


def make(build: Build, targets: list[str], tree: Path = ROOT) -> None:
    quietly(["ninja", "-C", build.folder, "-k", "10", *targets], tree)


@functools.cache
def configure(build: Build, tree: Path = ROOT) -> None:
    options = ["-Dwerror=true", "-Dtests=true", "-Ddebug=false", *shlex.split(build.options)]
    if build.more_options:
        options += shlex.split(subprocess.check_output(build.more_options.split(), cwd=tree, text=True))
    if (tree / build.folder / "build.ninja").exists():
        try:
            # Packages may have been installed since.
            return quietly(["meson", "setup", "--reconfigure", build.folder, *options], tree)
        except Failed:
            pass
    shutil.rmtree(tree / build.folder, ignore_errors=True)
    # Builds that nobody ships link with lld, which is faster.
    linker = "lld" if build not in (RELEASE, PACKAGE) and shutil.which("ld.lld") else "bfd"
    compiler = ("ccache " if shutil.which("ccache") else "") + build.compiler
    return quietly(["meson", "setup", build.folder, *options], tree, CC=compiler, CC_LD=linker)


def introspect(build: Build, subject: str, tree: Path = ROOT) -> list[dict]:
    """The build must be configured."""
    return json.loads((tree / build.folder / f"meson-info/intro-{subject}.json").read_text(encoding="utf-8"))


def tests_of(build: Build) -> list[Test]:
    folder = (ROOT / build.folder).resolve()
    files = {target["id"]: target["filename"] for target in introspect(build, "targets")}
    return [Test(test["name"], {suite.removeprefix("torc:") for suite in test["suite"]}, test["cmd"],
                 [os.path.relpath(name, folder) for target in test["depends"] for name in files[target]])
            for test in introspect(build, "tests")]


def targets_of(build: Build) -> list[str]:
    folder = (ROOT / build.folder).resolve()
    return [os.path.relpath(name, folder) for target in introspect(build, "targets")
            if target["type"] not in ("run", "alias") for name in target["filename"]]
