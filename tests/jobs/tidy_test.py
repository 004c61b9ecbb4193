#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""tools/tidy/check.py remembers a clean source, but no change hides behind that."""
import json
import os
import subprocess
import tempfile
from pathlib import Path

CHECK = Path(__file__).resolve().parents[2] / "tools/tidy/check.py"
SOURCE = '#include "a.h"\nint f(int unused) { return 1 / (HEADER - FLAG); }\n'
SETTINGS = "WarningsAsErrors: '*'\nChecks: -*,clang-analyzer-core.DivideZero"


def is_clean(root: Path, *options: str, source: str = SOURCE, header: int = 1, flag: int = 0,
             settings: str = SETTINGS) -> bool:
    unit = {"directory": str(root), "file": "a.c", "command": f"cc -DFLAG={flag} -MD -MQ a.o -MF a.d -o a.o -c a.c"}
    for name, text in {"a.c": source, "a.h": f"#define HEADER {header}\n", ".clang-tidy": settings,
                       "compile_commands.json": json.dumps([unit])}.items():
        (root / name).write_text(text, encoding="utf-8")
    done = subprocess.run([CHECK, root / "compile_commands.json", *options], input="a.c", cwd=root, text=True,
                          env=os.environ | {"XDG_CACHE_HOME": str(root)}, stdout=subprocess.PIPE, check=False)
    assert f"tidy: {1 - done.returncode} of 1 files are clean" in done.stdout, done
    return done.returncode == 0


with tempfile.TemporaryDirectory() as name:
    folder = Path(name)
    assert is_clean(folder)
    [mark] = (folder / "torc/tidy").iterdir()
    os.utime(mark, (0, 0))
    assert is_clean(folder) and mark.stat().st_mtime == 0
    assert not is_clean(folder, source=SOURCE.replace("-", "*"))
    assert not is_clean(folder, source=SOURCE.replace("a.h", "missing.h"))
    assert not is_clean(folder, header=0)
    assert not is_clean(folder, flag=1)
    assert not is_clean(folder, settings=SETTINGS + ",misc-unused-parameters")
    assert not is_clean(folder, "--checks=misc-unused-parameters")
    assert list(mark.parent.iterdir()) == [mark]
