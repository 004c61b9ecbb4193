#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""usage: make.py FOLDER SETTINGS TORC TORCD [TORC-REDIS]

Writes manual pages and completion into FOLDER, from what the programs say of themselves and from SETTINGS,
which is docs/torc.yaml. Nothing of it is written by hand anywhere else.
"""
import pathlib
import sys

from completion import bash, fish, zsh
from header import header_page
from page import daemon_page, torc_page
from program import Item, read_daemon, read_verbs
from qualify_page import qualify_page
from settings import settings_page

TABLE_HEADER = pathlib.Path(__file__).resolve().parents[2] / "include/torc/table.h"
CONFIG = Item("/etc/torc/torc.yaml", "the configuration: see torc.yaml(5)")
REDIS_CONFIG = Item("/etc/torc/redis.yaml", "the options without --, one on a line, as in \"port: 6379\"")


def main() -> None:
    folder, settings, torc_path, torcd_path, *redis_path = sys.argv[1:]
    torc, torcd = read_verbs(torc_path), read_daemon(torcd_path)
    redis = [read_daemon(path) for path in redis_path]
    files = {
        "torc.1": torc_page(torc),
        "torc-qualify.1": qualify_page(torc.version),
        "torcd.8": daemon_page(torcd, CONFIG, "\\fBtorc.yaml\\fR(5), \\fBtorc\\fR(1)"),
        "torc.yaml.5": settings_page(pathlib.Path(settings).read_text("utf-8"), torc.version),
        "torc-table.3": header_page("torc-table", "tables of JSON documents in a torc cluster",
                                    TABLE_HEADER.read_text("utf-8"), torc.version),
        "_torc": zsh(torc, [torcd, *redis]),
        **{f"{program.name}.bash": bash(program) for program in (torc, torcd, *redis)},
        **{f"{program.name}.fish": fish(program) for program in (torc, torcd, *redis)},
        **{"torc-redis.8": daemon_page(program, REDIS_CONFIG, "\\fBtorcd\\fR(8), \\fBtorc\\fR(1)") for program in redis},
    }
    for name, text in files.items():
        pathlib.Path(folder, name).write_text(text, "utf-8")


if __name__ == "__main__":
    main()
