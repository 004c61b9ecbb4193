#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""usage: containers.py DEBIAN

Follows the guides of guides.py with the real packages under a real systemd. Each server is a
container, made from the folder DEBIAN as in servers.py. Only scp is a stand-in.
"""
import os
import subprocess
import sys
import tempfile
from pathlib import Path

import guides
from machines import PATIENCE_S, Host
from servers import HUB, INSTALL, Server, hub

SCRIPTS = {"systemctl": 'echo "$*" >>/run/systemctl.log\nexec /bin/systemctl "$@"',
           "scp": f'address=${{1%%:*}}\nexec cp "/site/{HUB}-${{address##*.}}${{1#*:}}" "$2"'}


class Container(Host):
    """A server at 10.0.0.NUMBER on which the packages have just been installed."""

    show_log = "journalctl --quiet --output=cat --unit=torcd"

    def __init__(self, debian: Path, number: int) -> None:
        self.server = Server(debian, number, f"--bind-ro={debian.parent}:/site")
        self.name, root = self.server.address, self.server.root
        self.home, self.etc = root / "root/home", root / "etc/torc"
        try:
            self.server.create(debian)
            self.home.mkdir()
            for name, text in SCRIPTS.items():
                (root / "usr/local/bin" / name).write_text(f"#!/bin/sh\n{text}\n")
                (root / "usr/local/bin" / name).chmod(0o755)
            self.server.boot()
            self.server.shell(f"{INSTALL} /packages/torc-server_*.deb /packages/torc-tools_*.deb "
                              "/packages/torc-redis_*.deb && : >/run/systemctl.log")
            self.group = int(self.run("id --group torc"))
        except BaseException:
            self.destroy()
            raise

    def attempt(self, command: str) -> subprocess.CompletedProcess[str]:
        return subprocess.run(
            ["nsenter", "--all", f"--target={self.server.init()}", "env", "-i",
             "PATH=/usr/local/bin:/usr/sbin:/usr/bin", "sh", "-ec", f"cd /root/home; {command}"],
            stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, timeout=PATIENCE_S, check=False)

    def set_link(self, state: str) -> None:
        subprocess.run(["ip", "-n", self.server.name, "link", "set", "eth0", state], check=True)

    def destroy(self) -> None:
        self.server.remove()


def main() -> None:
    debian = Path(sys.argv[1]).resolve()
    os.umask(0o022)
    with hub(), tempfile.TemporaryDirectory(prefix="torc-guides-") as folder:
        guides.follow_all(guides.Site(Path(folder), lambda number: Container(debian, number)))


if __name__ == "__main__":
    main()
