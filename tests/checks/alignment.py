#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""alignment.py BUILD: no type that is aligned to a cache line comes from malloc, calloc or realloc.

Those promise only the alignment of max_align_t. A compiler may use aligned vector moves for such a
type, and they crash. The sanitizers miss this, since their allocator aligns large blocks further.
So each source of BUILD is compiled once more, with an assertion beside each sizeof in such a call.
"""
import json
import os
import re
import shlex
import subprocess
import sys
from concurrent.futures import ThreadPoolExecutor
from pathlib import Path

CALL = re.compile(r"(?:malloc|calloc|realloc\w*)\([^;]*;")
SIZE = re.compile(r"sizeof (\*+[\w.\[\]>-]*[\w\]])|sizeof\(((?:struct|union) \w+)\)")
ADVICE = "this type needs aligned_alloc"
WRONG = """#include <stdlib.h>
struct line { _Alignas(64) char first; };
void *make(void) { struct line *line = calloc(1, sizeof *line); return line; }
"""


def asserted(size):
    fits = f"__alignof__({size[1] or size[2]}) <= 2 * sizeof(void *)"
    return f'({size[0]} + 0 * sizeof(struct {{ _Static_assert({fits}, "{ADVICE}"); int i; }}))'


def errors_in(unit, source, text):
    """Returns what the compiler says about `text`, with the flags of that entry of the build."""
    checked = CALL.sub(lambda call: SIZE.sub(asserted, call[0]), text)
    if checked == text:
        return ""
    command = shlex.split(re.sub(r"^\S*ccache | -MD\b| -(MQ|MF|o|c) \S+", "", unit["command"]))
    command += ["-w", "-fdiagnostics-color=never", "-fsyntax-only", "-iquote", source.parent]
    return subprocess.run([*command, "-xc", "-"],
                          input=f'#line 1 "{source}"\n{checked}', cwd=unit["directory"],
                          capture_output=True, text=True, check=False).stderr


def main():
    # This is the only generated header.
    subprocess.run(["ninja", "--quiet", "-C", sys.argv[1], "tools/daemon/http/page.h"], check=True)
    listed = json.loads(Path(sys.argv[1], "compile_commands.json").read_text(encoding="utf-8"))
    units = {Path(unit["directory"], unit["file"]).resolve(): unit for unit in listed}
    sources = [source for source in units if source.suffix == ".c" and source.exists()]
    assert ADVICE in errors_in(units[sources[0]], sources[0], WRONG), "the check notices nothing"
    with ThreadPoolExecutor(len(os.sched_getaffinity(0))) as pool:
        errors = "".join(pool.map(
            lambda source: errors_in(units[source], source, source.read_text(encoding="utf-8")),
            sources))
    print(errors or f"{len(sources)} sources allocate no type with too little alignment")
    sys.exit(1 if errors else 0)


main()
