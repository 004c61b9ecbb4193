# SPDX-License-Identifier: BSD-3-Clause
"""The manual page of a library, from its public header."""
import re

from page import head, roff


def block(lines: str) -> list[str]:
    return [".PP", ".nf", *(roff(line) for line in lines.strip("\n").split("\n")), ".fi"]


def header_page(name: str, what: str, header: str, version: str) -> str:
    """The first comment is the description. Declarations follow as they are, with their comments."""
    comment = re.sub(r"^ \* ?", "", header[header.index("\n") + 1:header.index(" */")], flags=re.M)
    lines = [*head(name, 3, version, what), ".SH DESCRIPTION"]
    for paragraph in comment.strip("\n").split("\n\n"):
        lines += block(paragraph) if paragraph.startswith(" ") else [".PP", roff(" ".join(paragraph.split()))]
    lines += [".SH INTERFACE", *block(header.split("#ifdef __cplusplus")[1].partition("#endif")[2])]
    return "\n".join([*lines, ".SH SEE ALSO", "\\fBtorc\\fR(1)", ""])
