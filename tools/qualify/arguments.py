# SPDX-License-Identifier: BSD-3-Clause
"""The command line of torc-qualify. Its manual page is made from this file, too."""
import argparse
import os
import re
import shlex
import time
from collections.abc import Callable

from cluster import PORT
from remote import server

OPTIONAL_STEPS = ["pauses", "wire", "steering", "incast", "loads", "failover", "disk"]
CONFIG = "/etc/torc/torc.yaml"
USAGE = "[OPTION...] NODE NODE NODE... CLIENT"
WHAT = "tests whether servers, their cards and their network are fit for torc"
ABOUT = [
    "torc-qualify logs in to the servers with ssh, and measures them with a temporary cluster. Each of its ten steps "
    "ends with PASS, SLOW or FAIL. It asks before it changes a card, and restores the servers even if it is "
    "interrupted. It loads them fully, so do not use it on servers that are in service.",
    "Each NODE is HOST=ADDRESS or HOST=ADDRESS=DEVICE. HOST is a name for ssh, ADDRESS is the node's IPv4 address on "
    "the fast card, and DEVICE is that card's PCI address, for DPDK. CLIENT is HOST=ADDRESS with an address that the "
    "kernel has. Without DPDK, it may repeat a NODE. All of them need the package torc-server.",
    "Example: torc-qualify root@a=10.0.0.1 root@b=10.0.0.2 root@c=10.0.0.3 root@d=10.0.0.4"]
EXITS = {"0": "all steps that ran have passed", "1": "a step has failed", "2": "the command line is wrong",
         "3": "a step is slow, and none has failed", "130": "interrupted"}


def number(kind: Callable[[str], float], least: float, most: float) -> Callable[[str], float]:
    def read(text: str) -> float:
        try:
            if least <= kind(text) <= most:
                return kind(text)
        except ValueError:
            pass
        raise argparse.ArgumentTypeError(f"must be a {'whole ' * (kind is int)}number from {least} to {most}")
    return read


def quantity(units: str, example: str) -> Callable[[str], str]:
    """Catches a missing unit before any server is touched. torc check judges the value."""
    def read(text: str) -> str:
        if not re.fullmatch(rf"\d+(\.\d+)? ?({units})", text, re.I):
            raise argparse.ArgumentTypeError(f"must be a number with a unit, such as {example}")
        return text
    return read


def steps(text: str) -> list[str]:
    names = text.replace(",", " ").split()
    if not set(names) <= set(OPTIONAL_STEPS):
        raise argparse.ArgumentTypeError(f"choose among {','.join(OPTIONAL_STEPS)}")
    return names


def make_parser() -> argparse.ArgumentParser:
    parser = argparse.ArgumentParser(
        prog="torc-qualify", usage=f"%(prog)s {USAGE}", description=ABOUT[0], allow_abbrev=False,
        epilog=f"Exit status: {'; '.join(f'{status}, {text}' for status, text in EXITS.items())}. {ABOUT[2]}")
    add = parser.add_argument
    add("servers", nargs="+", type=server, metavar="NODE, CLIENT", help=ABOUT[1])
    add("--config", metavar="FILE", help="the file on each node with its settings for processors, memory, card, disk "
        f"and lease; /dev/null for none ({CONFIG}, if it exists)")
    add("--net", choices=["socket", "xdp", "dpdk"], metavar="DRIVER",
        help="socket, xdp or dpdk (dpdk with a DEVICE, else as in the file)")
    add("--workers", type=number(int, 1, 64), metavar="N", help="of each node (as in the file)")
    add("--memory", type=quantity("[kmgt]i?b|%", "16GiB or 80%"), metavar="SIZE",
        help="memory.total of each node, such as 16GiB (as in the file)")
    add("--idle", choices=["poll", "adaptive"], metavar="MODE", help="poll or adaptive (as in the file)")
    add("--lease", type=quantity("ms|s|m", "50ms"), metavar="TIME", help="such as 50ms (as in the first node's file)")
    add("--data-dir", metavar="DIR", help="test the disk that has this directory (data_dir in the file)")
    add("--client-net", choices=["socket", "xdp"], metavar="DRIVER",
        help="socket or xdp (xdp if the nodes bypass the kernel and the client has a server to itself)")
    add("--clients", type=number(int, 1, 64), default=1, metavar="N", help="threads of the client (1)")
    add("--seconds", type=number(float, 0.01, 600), default=5, metavar="S",
        help="of each load; pauses are watched six times as long (5)")
    add("--keys", type=number(int, 1, 10**8), default=100_000, metavar="N", help="of each load (100000)")
    add("--value", type=number(int, 16, 65536), default=64, metavar="BYTES", help="size of each value (64)")
    add("--max-round-trip", type=number(float, 0.1, 10**8), metavar="MICROSECONDS",
        help="a longer median is SLOW (25 between hosts that poll and bypass the kernel, else 250)")
    add("--max-sync", type=number(float, 1, 10**8), default=2000, metavar="MICROSECONDS",
        help="a longer median is SLOW (2000)")
    add("--steps", type=steps, default=OPTIONAL_STEPS, metavar="NAME,...",
        help=f"run only these besides inventory, check and restore: {', '.join(OPTIONAL_STEPS)} (all)")
    add("--yes", action="store_true", help="bind cards, attach XDP programs and take a link down without asking")
    add("--pull-cable", action="store_true",
        help="let you unplug a cable instead of taking a link down, which Linux cannot do for a card that DPDK owns")
    add("--port", type=number(int, 1024, 65000), default=PORT, metavar="N",
        help=f"the first UDP port of each node, and its TCP port on 127.0.0.1 ({PORT})")
    add("--ssh", default="ssh -o BatchMode=yes -o ConnectTimeout=20 -o ServerAliveInterval=10 --", metavar="COMMAND",
        help="takes a host and a command (%(default)s)")
    add("--sudo", action="store_true", help="become root on the servers with sudo, which must need no password")
    add("--output", metavar="NAME", help="write NAME.html and NAME.tar.gz (torc-qualify-DATE-TIME)")
    add("--json", action="store_true", help="print the results as JSON, and the progress to standard error")
    return parser


def parse() -> argparse.Namespace:
    parser = make_parser()
    options = parser.parse_intermixed_args()
    *nodes, client = options.servers
    if not nodes or (len(nodes) < 3 and "failover" in options.steps):
        parser.error("name three nodes or more, and then the client; fewer nodes need --steps without failover")
    if len({node.address for node in nodes}) < len(nodes) or len({node.host for node in nodes}) < len(nodes):
        parser.error("each node needs a HOST and an ADDRESS of its own")
    if client.device:
        parser.error("the last server is the client, which takes no DEVICE: give it an address that its kernel has")
    if options.net in ("socket", "xdp") and any(node.device for node in nodes):
        parser.error("a DEVICE is only for --net dpdk")
    if options.client_net == "xdp" and any(node.address == client.address for node in nodes):
        parser.error("--client-net xdp needs a card that no node uses")
    if any(path and not path.startswith("/") for path in (options.config, options.data_dir)):
        parser.error("--config and --data-dir are paths on the servers, and must begin with /")
    try:
        shlex.split(options.ssh)[0]
    except (ValueError, IndexError):
        parser.error("--ssh must be a command, such as 'ssh -p 2222'")
    options.output = re.sub(r"\.(html|tar\.gz)$", "", options.output or time.strftime("torc-qualify-%Y%m%d-%H%M%S"))
    folder, name = os.path.split(options.output)
    if not name or not os.access(os.path.join(folder, "."), os.W_OK):
        parser.error(f"cannot write {options.output}.html; name a file in a writable directory with --output")
    if any(os.path.lexists(options.output + suffix) for suffix in (".html", ".tar.gz")):
        parser.error(f"a report named {options.output} exists; choose another --output")
    return options
