#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Which files clang-tidy has to look at: for tools/lint.

usage: files.py ROOT COMPILE_COMMANDS RECORD --changed|--all
       files.py ROOT COMPILE_COMMANDS RECORD --record BEGUN FILE...

RECORD holds a hash of .clang-tidy and of each file content that was found clean, one a line. Without --record, prints the
sources whose content is not among them, and for each such header one source that includes it (--changed), or every
source (--all). With --record, adds the given sources and the headers that they include, but for what was written
after the file BEGUN, and forgets contents that no file has any more.
"""
import functools
import hashlib
import json
import re
import sys
from pathlib import Path

TOPS = ("engine", "drivers", "lib", "tools", "bench", "tests", "include")
INCLUDE = re.compile(r'^\s*#\s*include\s+[<"]([^>"]+)[>"]', re.M)


class Tree:
    def __init__(self, root: Path, commands: Path) -> None:
        self.root = root
        self.checks = (root / ".clang-tidy").read_bytes()
        units = json.loads(commands.read_text(encoding="utf-8"))
        names = {(Path(unit["directory"]) / unit["file"]).resolve() for unit in units}
        self.sources = sorted(name.relative_to(root).as_posix() for name in names
                              if name.suffix == ".c" and name.is_relative_to(root) and
                              name.relative_to(root).parts[0] in TOPS)
        self.headers = sorted(path.relative_to(root).as_posix() for top in TOPS for path in (root / top).rglob("*.h"))

    @functools.lru_cache(maxsize=None)
    def content(self, name: str) -> str:
        return hashlib.sha256(self.checks + (self.root / name).read_bytes()).hexdigest()[:16]

    @functools.lru_cache(maxsize=None)
    def included(self, name: str) -> frozenset[str]:
        """The headers that a file includes by itself."""
        text = (self.root / name).read_text(encoding="utf-8")
        places = (Path(name).parent, Path("."), Path("include"))
        found = ((place / header).as_posix() for header in INCLUDE.findall(text) for place in places)
        return frozenset(path for path in found if (self.root / path).is_file())

    @functools.lru_cache(maxsize=None)
    def reached(self, name: str) -> frozenset[str]:
        """All headers that a source includes."""
        found: set[str] = set()
        left = [name]
        while left:
            new = self.included(left.pop()) - found
            found |= new
            left += new
        return frozenset(found)


def to_look_at(tree: Tree, clean: set[str]) -> list[str]:
    chosen = [name for name in tree.sources if tree.content(name) not in clean]
    seen = {header for name in chosen for header in tree.reached(name)}
    for header in tree.headers:
        if header in seen or tree.content(header) in clean:
            continue
        # The source that includes the least beside it is looked at soonest.
        users = [name for name in tree.sources if header in tree.reached(name)]
        if users:
            chosen.append(min(users, key=lambda name: (len(tree.reached(name)), name)))
            seen |= tree.reached(chosen[-1])
    return chosen


def main() -> None:
    if sys.argv[1:] in (["-h"], ["--help"]):
        print(__doc__.strip())
        return
    if len(sys.argv) < 4:
        sys.exit(__doc__)
    tree, record = Tree(Path(sys.argv[1]).resolve(), Path(sys.argv[2])), Path(sys.argv[3])
    clean = set(record.read_text(encoding="ascii").split()) if record.exists() else set()
    if sys.argv[4:5] != ["--record"]:
        print("\n".join(tree.sources if "--all" in sys.argv[4:] else to_look_at(tree, clean)))
        return
    begun = Path(sys.argv[5]).stat().st_mtime_ns
    for name in sys.argv[6:]:
        clean |= {tree.content(file) for file in (name, *tree.reached(name))
                  if (tree.root / file).stat().st_mtime_ns < begun}
    clean &= {tree.content(name) for name in (*tree.sources, *tree.headers)}
    record.write_text("".join(f"{line}\n" for line in sorted(clean)), encoding="ascii")


if __name__ == "__main__":
    main()
