# SPDX-License-Identifier: BSD-3-Clause
"""The manual page of torc-qualify, from its parser of arguments."""
import pathlib
import sys

from page import head, option_term, synopsis, term, text
from program import Option

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "qualify"))
import arguments  # noqa: E402


def qualify_page(version: str) -> str:
    lines = head("torc-qualify", 1, version, arguments.WHAT) + synopsis("torc-qualify", [arguments.USAGE])
    lines += [".SH DESCRIPTION", *text(arguments.ABOUT)[1:], ".SH OPTIONS"]
    for action in arguments.make_parser()._actions:
        if action.option_strings and action.help:
            name, value = action.option_strings[-1], str(action.metavar or "")
            lines += option_term(Option(name, value, action.help % vars(action)))
    lines += [".SH EXIT STATUS", *(line for status in arguments.EXITS.items() for line in term(*status))]
    lines += [".SH SEE ALSO", "\\fBtorc\\fR(1), \\fBtorc.yaml\\fR(5), and the guide qualify.md in torc's manual"]
    return "\n".join(lines) + "\n"
