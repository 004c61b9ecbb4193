#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""usage: firewall.py TORCD TORC

How clients find and reach the servers of a growing cluster: behind real firewalls, and on a server
whose node is down. Needs root and nft.
"""
import json
import shutil
import subprocess
import sys
import tempfile
from pathlib import Path

from machines import Machine, enter_namespaces

TORC = Path(sys.argv[2]).resolve()
JOIN = "torc server join 10.0.0.1 --keys ../../10.0.0.1/etc/torc/keys --workers 2 --accept-shrink"
FIREWALL = """nft flush ruleset; nft 'table inet filter { chain input { type filter hook input priority 0; policy drop;
    iif lo accept; ct state established,related accept; %s; }; }'"""


def members(machine: Machine) -> list[int]:
    return [member["node"] for member in json.loads(machine.attempt("torc status --json").stdout)["members"]]


def main(site: Path) -> None:
    first, second, third = (Machine(site, TORC.parents[1], number) for number in (1, 2, 3))
    first.repeat("torc count")
    first.run("torc server listen 10.0.0.1")
    first.repeat("torc put fruit apple")

    # The second port admits only the members. The refusal leaves the first node alone, and writable.
    second.run(FIREWALL % "udp dport 7400 accept; udp sport 7400-7401 accept")
    second.repeat("torc count")
    refused = second.attempt(JOIN)
    assert refused.returncode == 1 and " 7401/udp" in refused.stdout and "7400/udp" not in refused.stdout, refused
    assert members(first) == [1]
    first.run("torc put fruit pear")

    second.run(FIREWALL % "udp dport 7400-7401 accept")
    second.run(JOIN)
    third.repeat("torc count")
    third.run(JOIN)

    # The first server's file still lists only its own node.
    first.repeat("grep -q 10.0.0.3 /var/lib/torc/members")
    first.run("systemctl stop torcd")
    assert first.repeat("torc get fruit").strip() == "pear"


if shutil.which("nft") is None or subprocess.run(["nft", "list", "ruleset"], check=False).returncode != 0:
    print("skipped: it needs nft")
    sys.exit(77)
enter_namespaces()
with tempfile.TemporaryDirectory() as folder:
    Path(folder).chmod(0o755)
    main(Path(folder))
