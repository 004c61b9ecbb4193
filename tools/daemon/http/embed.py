#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""Writes a file as a C array: embed.py FILE NAME OUTPUT"""
import sys
from pathlib import Path


def main(path: str, name: str, output: str) -> None:
    data = Path(path).read_bytes()
    rows = (data[i:i + 16] for i in range(0, len(data), 16))
    lines = "\n".join("    " + " ".join(f"{byte}," for byte in row) for row in rows)
    Path(output).write_text(f"static const unsigned char {name}[{len(data)}] = {{\n{lines}\n}};\n", encoding="ascii")


if __name__ == "__main__":
    if len(sys.argv) != 4:
        sys.exit(__doc__)
    main(*sys.argv[1:])
